/** Command lines that run another file of this package. */

/** With this, V8 has no threads that could hold a lock while the process is cloned. */
export const QUIET = "--v8-flags=--single-threaded";

/** For a process that is cloned often: each clone would otherwise compile the same functions anew. */
export const PRECOMPILED = `${QUIET},--no-lazy,--no-flush-bytecode,--no-opt,--no-maglev`;

/** Returns Deno's arguments for a module, which finds its imports where this process does. */
export function denoArguments(module: string, ...flags: string[]): string[] {
  const ownFile = (path: string): string =>
    decodeURIComponent(new URL(`../../../${path}`, import.meta.url).pathname);
  const isClone = import.meta.url.startsWith("file:") && import.meta.url.endsWith(".ts");
  const needsStd = isClone && module.endsWith("/supervisor.ts");
  const imports = !needsStd
    ? ["--no-config", ...isClone ? ["--no-npm"] : []]
    : Deno.env.has(WITHOUT_JSR)
    ? [`--config=${ownFile("deno.json")}`, `--import-map=${ownFile(".ci/std_npm.json")}`]
    : [`--config=${ownFile("deno.json")}`];
  return ["run", "-A", "-q", "--no-check", "--no-lock", ...imports, ...flags, module];
}

/** Set for the supervisor in a clone that gets `@std` through the import map of `.ci/`. */
export const WITHOUT_JSR = "GROUNDWORK_WITHOUT_JSR";

export function ownEnvironment(): string[] {
  return Object.entries({ ...Deno.env.toObject(), DENO_NO_UPDATE_CHECK: "1" })
    .map(([name, value]) => `${name}=${value}`);
}

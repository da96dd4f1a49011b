/** Command lines that run another file of this package. */

/**
 * V8's flags for a process that is cloned. It has no threads that could hold a lock at that moment.
 * All bytecode comes from Deno's cache, which holds one set of flags, and nothing is compiled later:
 * each clone would do that anew, for code that it runs once.
 */
export const QUIET =
  "--v8-flags=--single-threaded,--no-lazy,--no-flush-bytecode,--no-opt,--no-maglev,--no-sparkplug";

/** Returns Deno's arguments for a module, which finds its imports where this process does. */
export function denoArguments(module: string, ...flags: string[]): string[] {
  const ownFile = (path: string): string =>
    decodeURIComponent(new URL(`../../../${path}`, import.meta.url).pathname);
  const isClone = import.meta.url.startsWith("file:") && import.meta.url.endsWith(".ts");
  const needsStd = isClone && module.endsWith("/supervisor.ts");
  const imports = !needsStd
    ? ["--no-config", ...isClone ? ["--no-npm"] : []]
    : Deno.env.has(WITHOUT_JSR)
    ? [`--config=${ownFile("deno.json")}`, `--import-map=${ownFile("import_map.json")}`]
    : [`--config=${ownFile("deno.json")}`];
  return ["run", "-A", "-q", "--no-check", "--no-lock", ...imports, ...flags, module];
}

/** Set for the supervisor in a clone that gets `@std` through `import_map.json`. */
export const WITHOUT_JSR = "GROUNDWORK_WITHOUT_JSR";

export function ownEnvironment(): string[] {
  return Object.entries({ ...Deno.env.toObject(), DENO_NO_UPDATE_CHECK: "1" })
    .map(([name, value]) => `${name}=${value}`);
}

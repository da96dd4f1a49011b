#!/usr/bin/env node
/** npm's `groundwork`. The command lines need Deno, so this finds one and runs them with it. */
import { spawn, spawnSync } from "node:child_process";
import { constants } from "node:os";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** The version that is fetched from npm where `PATH` has none as new. */
const DENO_VERSION = "2.9.6";
const IS_WINDOWS = process.platform === "win32";

/** Returns the path of the executable behind a command that runs Deno, if it is new enough. */
function probe(command: string, ...args: string[]): string | undefined {
  const script = "console.log(Deno.version.deno,Deno.execPath())";
  const { status, stdout } = spawnSync(command, [
    ...args,
    "eval",
    "--no-config",
    "--unstable-net",
    script,
  ], {
    encoding: "utf8",
    // npm's commands are batch files there.
    shell: IS_WINDOWS,
    stdio: ["ignore", "pipe", args.length > 0 ? "inherit" : "ignore"],
  });
  const [, version, path] = status === 0 && /^(\S+) (.+)$/m.exec(stdout) || [];
  const isNewEnough = (version?.localeCompare(DENO_VERSION, "en", { numeric: true }) ?? -1) >= 0;
  return isNewEnough ? path : undefined;
}

// The executable itself is started, not npx, which would keep signals from it.
const deno = process.versions["deno"] !== undefined
  ? process.execPath
  : probe("deno") ?? probe("npx", "--yes", "--prefer-offline", `deno@${DENO_VERSION}`);
if (deno === undefined) {
  console.error(
    `Cannot run groundwork: it needs Deno ${DENO_VERSION} or newer, and npx could not fetch it. ` +
      "Install it with: npm install --save-dev deno",
  );
  process.exit(1);
}

const entry = fileURLToPath(new URL("../../cloud/groundwork.ts", import.meta.url));
const flags = ["-A", "--no-config", "--unstable-net", "--unstable-lazy-dynamic-imports"];
const typed = process.env["npm_command"] === "exec" ? "npx groundwork" : "groundwork";
const child = spawn(deno, ["run", ...flags, entry, ...process.argv.slice(2)], {
  stdio: "inherit",
  env: { ...process.env, GROUNDWORK_COMMAND: typed },
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  // On Windows the console tells the child itself, and `kill()` would end it at once.
  process.on(signal, () => IS_WINDOWS || child.kill(signal));
}
child.on("exit", (code, signal) => process.exit(code ?? 128 + constants.signals[signal!]));

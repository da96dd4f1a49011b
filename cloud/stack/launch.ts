/** How a program of ours is run, on the runtime that runs this one. */
import { fileURLToPath } from "node:url";
import { isWindows } from "../../_internal/platform.ts";
import { isDeno, runtimePath } from "../../_internal/runtime.ts";
import { denoArguments } from "./program.ts";
import { shellWord } from "./shell_word.ts";

type Env = Readonly<Record<string, string>>;

/** Returns the executable and the arguments that run a module. */
export function commandOf(module: URL): [program: string, ...args: string[]] {
  const path = module.protocol === "file:" ? fileURLToPath(module) : module.href;
  // Node.js would warn of its experimental modules among the tests' output.
  if (!isDeno()) return [runtimePath(), "--no-warnings", path];

  // The project in the working directory has no say in how the package's own files load.
  const flags = /\.c?js$/.test(path) ? ["--no-config", "--unstable-lazy-dynamic-imports"] : [];
  const run = denoArguments("cloud").slice(0, -1);
  return [Deno.execPath(), ...run, "--quiet", "--no-check", "--no-lock", ...flags, path];
}

function shellScript(command: readonly string[], env: Env): string {
  const exports = Object.entries(env).map(([name, value]) => `export ${name}=${shellWord(value)}`);
  return ["#!/bin/sh", ...exports, `exec ${command.map(shellWord).join(" ")} "$@"`, ""].join("\n");
}

/** Both cmd and PowerShell find such a file. The first line makes `cmd.exe` read the paths as UTF-8. */
function batchFile(command: readonly string[], env: Env): string {
  const escape = (text: string) => text.replaceAll("%", "%%");
  const settings = Object.entries(env).map(([name, value]) => `@set "${name}=${escape(value)}"`);
  const line = `@${command.map((word) => `"${escape(word)}"`).join(" ")} %*`;
  const isAscii = /^[ -~]*$/.test([line, ...settings].join());
  return [...isAscii ? [] : ["@chcp 65001 >nul"], "@setlocal", ...settings, line, ""].join("\r\n");
}

/** Returns the files that make a command a program in `PATH`. On Windows, Git's bash runs the first. */
export function scriptsOf(
  name: string,
  command: readonly string[],
  env: Env,
): [file: string, text: string][] {
  const script: [string, string] = [name, shellScript(command, env)];
  return isWindows() ? [script, [`${name}.cmd`, batchFile(command, env)]] : [script];
}

/** The programs `docker` and `docker-compose`: scripts that run `_docker_main.ts`. */
import { Buffer } from "node:buffer";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { isWindows } from "../../_internal/platform.ts";
import type { EngineAddress } from "../host/container_spec.ts";
import { shellWord } from "../stack/program.ts";
import { commandOf } from "./_launch.ts";

const DOCKER_MAIN = new URL("./_docker_main.ts", import.meta.url);

/** The host that the programs use: one at an address, or that of a project's folder, which they start if need be. */
export type ProgramsHost = EngineAddress | { readonly projectFolder: string };

type Env = Readonly<Record<string, string>>;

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

/** Writes the scripts. They carry their variables, since a test may run them with an environment of its own. */
export function writePrograms(folder: string, host: ProgramsHost, variables: Env): void {
  // A test runner's options would load its transpiler and its debugger.
  const env = { ...variables, NODE_OPTIONS: "" };
  // Hexadecimal digits pass through every shell unchanged.
  const docker = [...commandOf(DOCKER_MAIN), Buffer.from(JSON.stringify(host)).toString("hex")];
  const commands = { docker, "docker-compose": [...docker, "compose"] };

  makePrivateFolder(folder);
  for (const [name, command] of Object.entries(commands)) {
    // On Windows, Git's bash runs the shell script.
    replaceSharedContents(join(folder, name), shellScript(command, env));
    chmodSync(join(folder, name), 0o700);
    if (isWindows()) replaceSharedContents(join(folder, `${name}.cmd`), batchFile(command, env));
  }
}

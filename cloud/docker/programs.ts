/** The programs `docker` and `docker-compose`: scripts that run `_docker_main.ts`. */
import { Buffer } from "node:buffer";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { programName } from "../../_internal/cli/command_name.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import type { EngineAddress } from "../host/container_spec.ts";
import { commandOf, scriptsOf } from "../stack/launch.ts";

const DOCKER_MAIN = new URL("./_docker_main.ts", import.meta.url);

/** The host that the programs use: one at an address, or that of a project's folder, which they start if need be. */
export type ProgramsHost = EngineAddress | { readonly projectFolder: string };

type Env = Readonly<Record<string, string>>;

/** Writes the scripts. They carry their variables, since a test may run them with an environment of its own. */
export function writePrograms(folder: string, host: ProgramsHost, variables: Env): void {
  // A test runner's options would load its transpiler and its debugger.
  const env = { ...variables, NODE_OPTIONS: "", GROUNDWORK_COMMAND: programName() };
  // Hexadecimal digits pass through every shell unchanged.
  const docker = [...commandOf(DOCKER_MAIN), Buffer.from(JSON.stringify(host)).toString("hex")];
  const commands = { docker, "docker-compose": [...docker, "compose"] };

  makePrivateFolder(folder);
  for (const [name, command] of Object.entries(commands)) {
    for (const [file, text] of scriptsOf(name, command, env)) {
      replaceSharedContents(join(folder, file), text);
      chmodSync(join(folder, file), 0o700);
    }
  }
}

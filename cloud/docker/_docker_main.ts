/** The program behind `docker` and `docker-compose`. Its first argument names the host. */
import { Buffer } from "node:buffer";
import process from "node:process";
import { runCommand } from "../../_internal/cli/command_line.ts";
import { programName, setProgramName, setStandInName } from "../../_internal/cli/command_name.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { runAsProgram } from "../../_internal/node/run_as_program.ts";
import type { EngineAddress } from "../host/container_spec.ts";
import { dockerHostOf } from "./_address.ts";
import type { ProgramsHost } from "./programs.ts";

/** URLs, so that each command loads only its own code. */
const COMPOSE = new URL("./compose_cli.ts", import.meta.url);
const FOLDER_HOST = new URL("../compose/folder_host.ts", import.meta.url);
const COMMANDS = new URL("./_docker_commands.ts", import.meta.url);
/** Docker's options before the command. They only tune its client, or choose the daemon. */
const GLOBAL_OPTION =
  /^(?:(?<flag>-D|--debug)|(?<name>-[Hcl]|--host|--context|--log-level|--config)(?:=(?<value>.*))?)$/;

/** Takes Docker's own options off the arguments, and returns the daemon that they name, if any. */
function takeOptions(args: string[]): string | undefined {
  let daemon: string | undefined;
  for (let match; (match = GLOBAL_OPTION.exec(args[0] ?? ""));) {
    args.shift();
    const { flag, name = "", value = flag ?? args.shift() } = match.groups!;
    if (/^(?:-[Hc]|--host|--context)$/.test(name)) daemon = value;
  }
  return daemon;
}

/** The address of a pipe has either kind of slash, depending on the folder. */
function isSameDaemon(given: string, own: string | undefined): boolean {
  return given.replaceAll("\\", "/") === own?.replaceAll("\\", "/");
}

async function main([hostText = "", ...args]: string[]): Promise<number> {
  setStandInName("docker");
  setProgramName(process.env["GROUNDWORK_COMMAND"] ?? programName());
  // A program that this one starts may call groundwork in another way.
  delete process.env["GROUNDWORK_COMMAND"];

  const host: ProgramsHost = JSON.parse(Buffer.from(hostText, "hex").toString());
  const ownDaemon = "projectFolder" in host ? undefined : dockerHostOf(host);
  const daemon = takeOptions(args);
  if (daemon !== undefined && daemon !== "default" && !isSameDaemon(daemon, ownDaemon)) {
    console.error(`Cannot use ${daemon}: this docker is groundwork's, and uses only its servers`);
    return 1;
  }
  if (args[0] === "compose") return await (await import(COMPOSE.href)).runProgram(args.slice(1));
  if (/^(?:push|login)$/.test(args[0] ?? "")) {
    console.error(`Not supported: docker ${args[0]}, since groundwork runs only its own servers`);
    return 1;
  }

  const { dockerCommands, VERSION_LINE }: typeof import("./_docker_commands.ts") = await import(
    COMMANDS.href
  );
  if (args[0] === "--version" || args[0] === "-v") {
    console.log(VERSION_LINE);
    return 0;
  }

  if (!("projectFolder" in host)) return await runCommands(dockerCommands(host), args, undefined);
  const { findOtherEngines, withEngine }: typeof import("../compose/folder_host.ts") = await import(
    FOLDER_HOST.href
  );
  const findOthers = () => findOtherEngines(host.projectFolder);
  const run = (address: EngineAddress) =>
    runCommands(dockerCommands(address, findOthers), args, undefined);
  return await runCommand(() => withEngine(host.projectFolder, run));
}

runAsProgram(() => main([...Deno.args]));

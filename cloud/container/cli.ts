/**
 * Containers with Docker's commands and flags, an OCI runtime, and a socket for Docker's clients.
 * It needs `-A`.
 *
 * @module
 */
import { resolve } from "node:path";
import {
  didYouMean,
  isBrokenPipe,
  printable,
  readArguments,
  runCommand,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { EngineClient } from "./_engine_client.ts";
import { FlagError, Flags, table } from "./_flags.ts";
import type { Commands } from "./commands/command.ts";
import { CONTAINER_COMMANDS } from "./commands/container_commands.ts";
import { doctor } from "./commands/doctor.ts";
import { IMAGE_COMMANDS } from "./commands/image_commands.ts";
import { repair } from "./commands/repair.ts";
import { ContainerError } from "./container_error.ts";
import { install } from "./runtime/install.ts";
import { executeSealed } from "./runtime/seal.ts";

const COMMANDS: Commands = { ...CONTAINER_COMMANDS, ...IMAGE_COMMANDS };
const OWN_COMMANDS = {
  serve: "--socket PATH  Serve Docker's Engine API on a Unix socket",
  doctor: "  Show what works here, and how to allow the rest",
  repair: "  Give up what the data folder has lost, so that it can be used again",
  runtime: "COMMAND…  Be an OCI runtime with runc's command line",
};

function usage(): string {
  const rows = [
    ...Object.entries(COMMANDS).map(([name, { usage }]) => [name, usage] as const),
    ...Object.entries(OWN_COMMANDS),
  ];
  return `Usage: ${commandName("container")} COMMAND [--data DIR] [FLAGS] [ARGUMENTS]

${table(rows.map(([name, text]) => [`  ${name} ${text.split("  ")[0]}`, text.split("  ")[1]!]))}

COMMAND --help lists a command's flags, which mean what they do in Docker. --data is the folder of
images and containers: $GROUNDWORK_CONTAINER_DATA, or groundwork/containers in /var/lib for root and
in ~/.local/share for others. It needs Linux and all of Deno's permissions.`;
}

function runtime(args: readonly string[]): number {
  const command = new URL("./runtime/command.ts", import.meta.url).href;
  if (args[0] !== "--install") return executeSealed(command, args);
  if (args.length !== 2) throw new UsageError("--install needs a path.");
  install(args[1]!, command);
  return 0;
}

/** Keeps the supervisor listening on the socket, also a new one after a crash. */
async function serve(data: string | undefined, socket: string): Promise<number> {
  const stopped = Promise.withResolvers<"stopped">();
  using _listeners = onStopSignal(() => stopped.resolve("stopped"));
  for (let isFirst = true;; isFirst = false) {
    await using client = await EngineClient.connect(data, { socket });
    if (isFirst) console.log(`export DOCKER_HOST=unix://${socket}`);
    if (await Promise.race([stopped.promise, client.ended()]) === "stopped") return 0;
  }
}

function runOwn(name: string, args: readonly string[]): Promise<number> {
  return runCommand(async () => {
    if (name === "runtime") return runtime(args);
    const read = readArguments(args, {
      text: name === "serve" ? ["data", "socket"] : ["data"],
      words: [0, 0],
    });
    if (typeof read === "string") return console.log(read === "help" ? usage() : VERSION) ?? 0;
    if (name === "doctor") return doctor(read.text.data);
    if (name === "repair") {
      console.log((await repair(read.text.data)).join("\n") || "Nothing needs repair.");
      return 0;
    }
    if (read.text.socket === undefined || /^\w+:\/\//.test(read.text.socket)) {
      throw new UsageError("--socket needs the path of a Unix socket.");
    }
    return serve(read.text.data, resolve(read.text.socket));
  });
}

/** Docker's `run` keeps 125 to 127 for its own failures, to tell them from the program's. */
function exitCodeOf(name: string, error: unknown): number {
  const code = error instanceof ContainerError ? error.code : undefined;
  if (name !== "run") return error instanceof FlagError ? 2 : 1;
  return code === "no_program" ? 127 : code === "not_executable" ? 126 : 125;
}

/** Runs the command line as this process's program, and returns the exit code. */
export async function runProgram(given: readonly string[]): Promise<number> {
  const args = [...given],
    early = /^--data(?:=|$)/.test(args[0] ?? "")
      ? args.splice(0, args[0] === "--data" ? 2 : 1)
      : [];
  let name = args.shift() ?? "";
  if (name === "network" || name === "volume") name = `${name} ${args.shift() ?? ""}`;
  if (Object.hasOwn(OWN_COMMANDS, name)) return await runOwn(name, [...early, ...args]);
  if (/(?:^| )(?:--help|-h|help|--version)$/.test(name)) {
    return console.log(name === "--version" ? VERSION : usage()) ?? 0;
  }
  if (!Object.hasOwn(COMMANDS, name)) {
    const names = Object.keys({ ...COMMANDS, ...OWN_COMMANDS });
    console.error(
      name === ""
        ? `A command is missing.\n\n${usage()}`
        : `Unknown command "${printable(name)}".${didYouMean(name, names)} See --help`,
    );
    return 2;
  }
  const command = COMMANDS[name]!, known = `data= ${command.flags ?? ""}`.trim();
  try {
    const flags = new Flags([...early, ...args], known, command.takesCommand ? 1 : Infinity);
    if (flags.has("help")) {
      const lines = known.split(/\s+/).map((flag) =>
        `  ${
          flag.replace(/[\w-]+/g, (word) => word.length > 1 ? `--${word}` : `-${word}`).replaceAll(
            ",",
            ", ",
          ).replace("=", " VALUE")
        }`
      );
      console.log(
        `Usage: ${commandName("container")} ${name} [FLAGS] ${
          command.usage.replace("  ", "\n\n")
        }\n\n${lines.join("\n")}`,
      );
      return 0;
    }
    await using client = await EngineClient.connect(flags.text("data"));
    return await command.run(client, flags) ?? 0;
  } catch (error) {
    if (isBrokenPipe(error)) return 0;
    console.error(printable(messageOf(error)));
    return exitCodeOf(name, error);
  }
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

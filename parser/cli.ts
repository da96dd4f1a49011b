/**
 * The command lines of `parser`: `json` here, `lua` and `monkey` in their own folders.
 *
 * @module
 */
import { commandName } from "../_internal/cli/command_name.ts";
import { Output, writeAll } from "./_output.ts";
import { VERSION } from "../_internal/cli/command_line.ts";
import { replaceFile } from "../_internal/platform.ts";
import { type CommandIo, runJsonCommand } from "./json/_cli.ts";
import { runLuaCommand } from "./lua/_cli.ts";
import { runMonkeyCommand } from "./monkey/_cli.ts";

const USAGE = `Parse JSON, run Lua and Monkey.

Usage: ${commandName("parser")} <command> [options]

Commands:
  json [...]      read, check, query and format JSON
  lua [...]       run programs of Lua 5.1
  monkey [...]    run programs of the Monkey language

Each has its own --help.
`;

async function runJson(args: readonly string[]): Promise<number> {
  const output = new Output(Deno.stdout);
  const io: CommandIo = {
    stdin: () => Deno.stdin.readable,
    async open(path) {
      const file = await Deno.open(path);
      return { readable: file.readable, sizeBytes: (await file.stat()).size };
    },
    async replace(path, bytes) {
      const target = await Deno.realPath(path); // a link stays one
      const { mode } = await Deno.stat(target);
      const temporary = `${target}.${crypto.randomUUID().slice(0, 8)}.tmp`;
      try {
        await Deno.writeFile(temporary, bytes, {
          createNew: true,
          ...(mode === null ? {} : { mode }),
        });
        if (mode !== null) await Deno.chmod(temporary, mode); // the umask has taken bits away
        replaceFile(temporary, target);
      } catch (error) {
        await Deno.remove(temporary).catch(() => {});
        throw error;
      }
    },
    write: (text) => output.write(text),
    writeError(text) {
      output.flush();
      writeAll(Deno.stderr, text);
    },
    color: Deno.stdout.isTerminal() && !Deno.noColor,
    progress: Deno.stderr.isTerminal(),
  };
  try {
    const code = await runJsonCommand(args, io);
    output.flush();
    return code;
  } catch (error) {
    if (error instanceof Deno.errors.BrokenPipe) return 0; // the reader has seen enough
    throw error;
  }
}

/** Runs the command line; returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const [command, ...rest] = args;
  switch (command) {
    case "json":
      return await runJson(rest);
    case "lua":
      return runLuaCommand(rest);
    case "monkey":
      return await runMonkeyCommand(rest);
    case "--version":
      console.log(VERSION);
      return 0;
    case "-h":
    case "--help":
    case "help":
      console.log(USAGE);
      return 0;
    default:
      console.error(
        command === undefined
          ? `Which one? Choose json, lua or monkey.\n\n${USAGE}`
          : `Unknown command ${command}: choose json, lua or monkey.`,
      );
      return 2;
  }
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

/**
 * The command lines of `parser`: `json`, `lua` and `monkey`, each in its own folder.
 *
 * @module
 */
import type { Group } from "../_internal/cli/commands.ts";
import { runCommands } from "../_internal/cli/run_commands.ts";
import { isBrokenPipe } from "../_internal/cli/command_line.ts";
import { replaceFile } from "../_internal/platform.ts";
import { Output, writeAll } from "./_output.ts";
import type { CommandIo } from "./json/internal.ts";

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<CommandIo> = {
  name: "parser",
  summary: "Parse JSON, and run Lua and Monkey.",
  commands: {
    json: {
      name: "json",
      summary: "Check, query, format and edit JSON.",
      load: async () => (await import("./json/internal.ts")).JSON_COMMANDS,
    },
    lua: {
      name: "lua",
      summary: "Run programs of Lua 5.1.",
      load: async () => (await import("./lua/internal.ts")).LUA,
    },
    monkey: {
      name: "monkey",
      summary: "Run, check, format and debug programs of the Monkey language.",
      load: async () => (await import("./monkey/internal.ts")).MONKEY,
    },
  },
};

/** Runs the command line; returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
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
    const code = await runCommands(COMMANDS, args, io);
    output.flush();
    return code;
  } catch (error) {
    if (isBrokenPipe(error)) return 0; // the reader has seen enough
    throw error;
  }
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

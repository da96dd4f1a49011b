/** The command line of Lua; `parser/cli.ts lua` calls it. */
import { readFileSync, writeSync } from "node:fs";
import { memoryUsage } from "node:process";
import { printable, readNumber, readSize, UsageError } from "../../_internal/cli/command_line.ts";
import type { Given, LazyCommand, Outcome } from "../../_internal/cli/commands.ts";
import { readCommand } from "../../_internal/cli/run_commands.ts";
import { encodeLua, Lua, LuaError, LuaLimitError, type LuaOptions, LuaTable } from "./mod.ts";

const OPTIONS = {
  "--sandbox": "Leave out io, os, debug and other files: what Redis gives to scripts.",
  "--max-steps <number>": "End after about this many calls and turns of loops.",
  "--max-memory <size>": "End once the program has taken that much memory, such as 512mb.",
} as const;

export const LUA: LazyCommand<unknown> = {
  usage: "[FILE [ARG...]]",
  options: OPTIONS,
  isRaw: true,
  details: `FILE may be - for standard input. Its arguments, options too, are ... and the table arg.
Without FILE, lines are read and run in a loop, and one that begins with = is printed.

Permissions: --allow-read for FILE and for what the program reads; --allow-write, --allow-env and
--allow-run as far as it goes.
Exit codes: 0 done, 1 the program failed, 2 wrong usage.`,
  examples: ["hello.lua world", "--sandbox --max-steps 1000000 hello.lua"],
  run,
};

const STDIN = 0;
const STDOUT = 1;

function writeLine(line: string): void {
  const bytes = Uint8Array.from(`${line}\n`, (char) => char.charCodeAt(0));
  for (let at = 0; at < bytes.length;) at += writeSync(STDOUT, bytes, at);
}

function optionsOf({ text, flags }: Given): LuaOptions {
  const maxSteps = readNumber("max-steps", text["max-steps"], 1);
  const maxBytes = readSize("max-memory", text["max-memory"]);
  return {
    print: writeLine,
    system: !flags.sandbox,
    memoryUsage: () => memoryUsage().heapUsed,
    limits: {
      ...(maxSteps === undefined ? {} : { maxSteps }),
      ...(maxBytes === undefined ? {} : { maxBytes }),
    },
  };
}

/** The options, and apart from them the file and what it gets: options after the file are its own. */
function split(argv: readonly string[]): [readonly string[], readonly string[]] {
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at]!;
    if (word === "--max-steps" || word === "--max-memory") at++;
    else if (word === "-" || !word.startsWith("-")) return [argv.slice(0, at), argv.slice(at)];
  }
  return [argv, []];
}

function run({ args: argv }: Given): Outcome {
  const [own, [file, ...rest]] = split(argv);
  const args = readCommand({ options: OPTIONS }, own);
  if (typeof args === "string") return args;
  try {
    const lua = new Lua(optionsOf(args));
    if (file === undefined) return repl(lua);
    const words = [file, ...rest].map(encodeLua);
    const given = LuaTable.of(words.slice(1));
    given.set(0, words[0]);
    lua.globals.set("arg", given);
    const source = readFileSync(file === "-" ? STDIN : file);
    lua.run(lua.load(source, file === "-" ? "=stdin" : `@${file}`), words.slice(1));
    return 0;
  } catch (error) {
    return report(error);
  }
}

function report(error: unknown): number {
  if (!(error instanceof Error) || error instanceof UsageError) throw error;
  console.error(`lua: ${printable(error.message)}`);
  if (error instanceof LuaError) {
    for (const place of error.trace) {
      console.error(`  in ${place}`);
    }
  }
  return 1;
}

/** Whether a program is only the beginning of one. */
function isIncomplete(lua: Lua, source: string): boolean {
  try {
    lua.load(source, "=stdin");
    return false;
  } catch (error) {
    return error instanceof LuaError && error.incomplete;
  }
}

function repl(lua: Lua): number {
  const print = lua.globals.get("print") as (...values: unknown[]) => unknown;
  for (;;) {
    let source = prompt(">");
    if (source === null) return 0;
    if (source.startsWith("=")) source = `return ${source.slice(1)}`;
    while (isIncomplete(lua, source)) {
      const more = prompt(">>");
      if (more === null) return 0;
      source += `\n${more}`;
    }
    try {
      const results = lua.run(lua.load(source, "=stdin"));
      if (results.length > 0) print(...results);
    } catch (error) {
      if (!(error instanceof LuaError || error instanceof LuaLimitError)) throw error;
      report(error);
    }
  }
}

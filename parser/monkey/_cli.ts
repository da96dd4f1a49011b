/** The command line of Monkey; `parser/cli.ts monkey` calls it. */
import { decodeText, pieceDecoder, TextEncodingError } from "../../_internal/decode_text.ts";
import { systemClock } from "../../_internal/time.ts";
import { writeAll } from "../internal.ts";
import {
  readChoice,
  readDuration,
  readNumber,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import {
  type Command,
  command,
  type Given,
  type Group,
  showOnly,
} from "../../_internal/cli/commands.ts";
import { SourceText } from "../mod.ts";
import { MonkeyDebugger } from "./debugger.ts";
import { Interrupt } from "./_interrupt.ts";
import { MonkeyError, MonkeySyntaxError } from "./errors.ts";
import { LineEditor } from "./_line_editor.ts";
import { Monkey, type MonkeyOptions } from "./monkey.ts";
import { parseMonkey } from "./parser.ts";
import { formatMonkey } from "./format.ts";
import { highlightMonkey, MonkeyRepl } from "./repl.ts";
import { checkTypes } from "./types.ts";
import { inspect } from "./values.ts";

/** Every command accepts all of these, and shows those that it uses. */
const OPTIONS = {
  "--engine <name>": "auto, eval, vm, jit or wasm. [default: auto]",
  "--disassemble": "Print the bytecode instead of running.",
  "--max-steps <number>": "End after this many calls and turns of loops.",
  "--max-depth <number>": "The calls that may be open. [default: 10000]",
  "--max-cells <number>": "The live memory in cells. [default: 8388608]",
  "--timeout <duration>": "End after this time; a number is milliseconds.",
  "--allow-files":
    'Let programs read and write files (module "files") and import modules from files.',
} as const;
const LIMITS = ["max-steps", "max-depth", "max-cells", "timeout", "allow-files"] as const;
const ENGINES = ["auto", "eval", "vm", "jit", "wasm"] as const;

type Flags = Given<typeof OPTIONS>;

/** The 35th Fibonacci number by double recursion, which mostly measures calls. */
export const FIBONACCI = `let fibonacci = fn(n) {
  if (n < 2) { n } else { fibonacci(n - 2) + fibonacci(n - 1) }
};
fibonacci(35);
`;

function define(
  shown: Parameters<typeof showOnly<typeof OPTIONS>>[1],
  run: (given: Flags, options: MonkeyOptions) => number | Promise<number>,
  definition: Omit<Command<unknown>, "run" | "options">,
): Command<unknown> {
  return command({
    usage: "FILE",
    words: [1, 1],
    ...definition,
    options: showOnly(OPTIONS, shown),
    async run(given) {
      try {
        return await run(given, readOptions(given));
      } catch (error) {
        return report(error);
      }
    },
  });
}

export const MONKEY: Omit<Group<unknown>, "summary"> = {
  fallback: "run",
  commands: {
    run: define(["engine", "disassemble", ...LIMITS], runFile, {
      summary: "Run a file, or without one the REPL. This is the default command.",
      usage: "[FILE]",
      words: [0, 1],
      examples: ["", "--engine vm --timeout 5s fibonacci.monkey"],
    }),
    check: define([], async ({ words }) => check(await read(words[0]!)), {
      summary: "Report type errors without running.",
      examples: ["fibonacci.monkey"],
    }),
    format: define([], async ({ words }) => format(await read(words[0]!)), {
      summary: "Print the program formatted.",
      examples: ["fibonacci.monkey"],
    }),
    debug: define(LIMITS, async ({ words }, options) => debug(await read(words[0]!), options), {
      summary:
        "Step through a file: break, step, next, finish, continue, print, locals, backtrace.",
      examples: ["fibonacci.monkey"],
    }),
    bench: define(["engine"], (_, options) => bench(options), {
      summary: "Time fibonacci(35).",
      usage: "",
      words: [0, 0],
      examples: ["--engine vm"],
    }),
  },
  details: `FILE may be - for standard input.

Permissions: --allow-read for FILE; --allow-files needs --allow-read and --allow-write as far as the program goes.
Exit codes: 0 done, 1 the program failed, 2 wrong usage.`,
};

async function runFile({ words: [file], flags }: Flags, options: MonkeyOptions): Promise<number> {
  if (file === undefined) return await repl(options);
  const source = await read(file);
  if (flags.disassemble) console.log(new Monkey(options).disassemble(source));
  else new Monkey(options).run(source);
  return 0;
}

function report(error: unknown): number {
  if (error instanceof Deno.errors.BrokenPipe) return 0; // the reader has seen enough
  const color = Deno.stderr.isTerminal() && !Deno.noColor;
  if (
    error instanceof TextEncodingError || error instanceof Deno.errors.IsADirectory ||
    error instanceof Deno.errors.PermissionDenied
  ) {
    console.error(`monkey: ${error.message}`);
    return 1;
  }
  if (error instanceof MonkeySyntaxError) {
    console.error(error.render({ color }));
    return 1;
  }
  if (error instanceof MonkeyError) {
    console.error(error.render());
    return 1;
  }
  if (error instanceof Deno.errors.NotFound || error instanceof Deno.errors.NotCapable) {
    const remedy = error instanceof Deno.errors.NotFound
      ? "check the path"
      : "give the permission with --allow-read";
    console.error(`monkey: ${error.message}; ${remedy}`);
    return 1;
  }
  throw error;
}

function readOptions({ text, flags }: Flags): MonkeyOptions {
  const engine = readChoice("engine", text.engine, ENGINES) ?? "auto";
  const limits = {
    maxSteps: readNumber("max-steps", text["max-steps"], 1),
    maxDepth: readNumber("max-depth", text["max-depth"], 1),
    maxCells: readNumber("max-cells", text["max-cells"], 1),
    timeoutMs: readDuration("timeout", text.timeout, "ms"),
  };
  const given = Object.fromEntries(
    Object.entries(limits).filter(([, value]) => value !== undefined),
  );
  const readText = (path: string) => decodeText(Deno.readFileSync(path), path);
  const files = flags["allow-files"]
    ? { files: { read: readText, write: writeText }, readModule: readText }
    : {};
  try {
    return new Monkey(given) && { engine, output, ...given, ...files };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

/** Prints a line; unlike `console.log`, it throws when the reader has left. */
function output(line: string): void {
  writeAll(Deno.stdout, `${line}\n`);
}

function writeText(path: string, text: string): void {
  if (!text.isWellFormed()) throw new TypeError("Cannot write the text: it has half a character");
  Deno.writeTextFileSync(path, text);
}

async function read(path: string): Promise<SourceText> {
  const isInput = path === "-";
  const bytes = isInput
    ? await new Response(Deno.stdin.readable).bytes()
    : await Deno.readFile(path);
  const name = isInput ? "<stdin>" : path;
  return new SourceText(decodeText(bytes, name), name);
}

function bench(options: MonkeyOptions): number {
  const monkey = new Monkey(options);
  const start = systemClock.monotonic();
  const result = inspect(monkey.run(FIBONACCI));
  const duration = formatDuration(systemClock.monotonic() - start);
  console.log(`engine=${options.engine}, result=${result}, duration=${duration}`);
  return 0;
}

/** Writes a duration as Go does: `3.907876125s`, `45.3ms`. */
export function formatDuration(milliseconds: number): string {
  const trim = (value: number, digits: number) => String(Number(value.toFixed(digits)));
  return milliseconds >= 1000 ? `${trim(milliseconds / 1000, 9)}s` : `${trim(milliseconds, 6)}ms`;
}

function check(source: SourceText): number {
  const { program, diagnostics } = parseMonkey(source);
  const found = diagnostics.length > 0 ? diagnostics : checkTypes(program);
  if (found.length === 0) return 0;
  throw new MonkeySyntaxError(found, source);
}

function format(source: SourceText): number {
  writeAll(Deno.stdout, formatMonkey(source));
  return 0;
}

/** Lines of standard input: from an editor on a terminal, else as they come. */
async function* lines(prompt: () => string, history: readonly string[]): AsyncGenerator<string> {
  if (Deno.stdin.isTerminal()) {
    const editor = new LineEditor(history, Deno.noColor ? (text) => text : highlightMonkey);
    for (;;) {
      const line = await editor.read(prompt());
      if (line === undefined) return;
      yield line;
    }
  }
  const decode = pieceDecoder("<stdin>");
  let rest = "";
  for await (const chunk of Deno.stdin.readable) {
    const parts = (rest + decode(chunk)).split(/\r?\n|\r(?!$)/);
    rest = parts.pop()!;
    yield* parts;
  }
  rest += decode();
  if (rest !== "") yield rest;
}

async function repl(options: MonkeyOptions): Promise<number> {
  const terminal = Deno.stdin.isTerminal();
  const session = new MonkeyRepl({ ...options, color: terminal && !Deno.noColor });
  if (terminal) console.log("Monkey. :help shows the commands, Ctrl-D leaves.");
  using interrupt = terminal ? new Interrupt() : undefined;
  await interrupt?.ready;
  let incomplete = false;
  for await (const line of lines(() => incomplete ? ".. " : ">> ", session.history)) {
    const answer = session.feed(line, interrupt ? { signal: interrupt.next() } : {});
    if (answer.text !== "") output(answer.text);
    incomplete = answer.incomplete;
    if (answer.quit) break;
  }
  if (incomplete) {
    const answer = session.feed("");
    if (answer.text !== "") output(answer.text);
  }
  return terminal || session.failures === 0 ? 0 : 1;
}

const DEBUG_HELP =
  "break LINE, clear LINE, step, next, finish, continue, print EXPRESSION, locals, backtrace, quit";

async function debug(source: SourceText, options: MonkeyOptions): Promise<number> {
  const session = new MonkeyDebugger(source, options);
  const show = () => {
    const { state } = session;
    if (state.status === "paused") {
      console.log(
        `${state.functionName}, line ${state.line}: ${source.lineText(state.line).trim()}`,
      );
    } else if (state.status === "done") console.log(`done: ${inspect(state.value)}`);
    else console.log(state.error.render());
  };
  show();
  for await (const line of lines(() => "(debug) ", [])) {
    const [command = "", ...words] = line.trim().split(/\s+/);
    const rest = words.join(" ");
    if (command === "quit" || command === "q") break;
    if (command === "") continue;
    try {
      if (!debugCommand(session, command, rest)) show();
    } catch (error) {
      if (!(error instanceof MonkeyError || error instanceof MonkeySyntaxError)) throw error;
      console.log(error.render());
    }
  }
  return session.state.status === "failed" ? 1 : 0;
}

/** Runs one command; false where the place has to be shown. */
function debugCommand(session: MonkeyDebugger, command: string, rest: string): boolean {
  switch (command) {
    case "break":
    case "b":
      if (/^\d+$/.test(rest)) session.breakAt(Number(rest));
      console.log(`breakpoints: ${session.breakpoints.join(", ") || "none"}`);
      return true;
    case "clear":
      session.clear(Number(rest));
      return true;
    case "step":
    case "s":
      session.step();
      return false;
    case "next":
    case "n":
      session.next();
      return false;
    case "finish":
      session.finish();
      return false;
    case "continue":
    case "c":
      session.continue();
      return false;
    case "print":
    case "p":
      console.log(session.print(rest));
      return true;
    case "locals":
      for (const [name, value] of session.locals()) console.log(`${name} = ${value}`);
      return true;
    case "backtrace":
    case "bt":
      session.backtrace().forEach((frame, i) =>
        console.log(`#${i} ${frame.functionName}, line ${frame.line}`)
      );
      return true;
    default:
      console.log(DEBUG_HELP);
      return true;
  }
}

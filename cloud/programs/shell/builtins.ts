/** The commands that change the shell itself. */
import { constants } from "node:os";
import type { Input } from "../_io.ts";
import { readOptions } from "../_options.ts";
import { isImageScript, type Process } from "../_process.ts";
import { decode } from "../_text.ts";
import { EXIT_CODE, Failure, Unsupported } from "../errors.ts";
import { type BuiltinName, isBuiltin, programOf } from "../names.ts";
import { calculate } from "./arithmetic.ts";
import { separatorOf } from "./expansion.ts";
import { applyOptions } from "./options.ts";
import { DEFAULT_IFS, type Scope } from "./scope.ts";

/** Leaves loops, a function or the shell. `value` is the number of loops, or the exit code. */
export class Jump {
  constructor(readonly kind: "break" | "continue" | "return" | "exit", readonly value: number) {}
}

/** The parts of a shell that a builtin needs. */
export interface BuiltinHost {
  readonly scope: Scope;
  /** The commands for `EXIT` and `ERR`. */
  readonly traps: Map<string, string>;
  /** Runs a script in this shell. */
  evaluate(text: string): Promise<number>;
  /** Runs a script in this shell, with `return` as its way out. */
  source(text: string, path: string, args: readonly string[]): Promise<number>;
  /** Runs a builtin or a program, but no function. */
  invoke(argv: readonly string[]): Promise<number>;
  /** The jobs that run, by their process IDs. The reason of an abort is the exit code. */
  readonly runningJobs: ReadonlyMap<number, AbortController>;
  /** Waits for some background jobs, or without IDs for all. Returns the exit code of `wait`. */
  waitForJobs(ids: readonly number[], isOneEnough?: boolean): Promise<number>;
}

type Builtin = (process: Process, shell: BuiltinHost) => number | void | Promise<number | void>;

function numberOf(text: string | undefined, otherwise: number): number {
  if (text === undefined) return otherwise;
  if (/^-?\d+$/.test(text)) return Number(text);
  throw new Failure(`${text}: numeric argument required`, EXIT_CODE.usage);
}

const leave: Builtin = ({ name, args }, { scope }) => {
  throw new Jump(name as "exit" | "return", numberOf(args[0], scope.status) & 0xff);
};

const leaveLoop: Builtin = ({ name, args }) => {
  throw new Jump(name as "break" | "continue", numberOf(args[0], 1));
};

const declare: Builtin = (process, { scope }) => {
  const options = readOptions("declare", process);
  const isExported = process.name === "export" || options.has("export");
  const isLocal = !["export", "readonly"].includes(process.name) && !options.has("global");
  for (const operand of options.operands) {
    const { name, value } = /^(?<name>[A-Za-z_]\w*)(?:=(?<value>.*))?$/s.exec(operand)?.groups ??
      {};
    if (name === undefined) throw new Failure(`\`${operand}': not a valid identifier`);
    if (isLocal && scope.makeLocal(name)) scope.change(name, { values: new Map() });
    if (isExported) scope.change(name, { isExported });
    if (options.has("associative")) scope.change(name, { isAssociative: true });
    if (value !== undefined) scope.set(name, value);
  }
};

const source: Builtin = (process, shell) => {
  const [path = "", ...args] = process.args;
  // Without arguments, a script wants the entry point's functions.
  if (args.length > 0 && isImageScript(process, path)) return shell.invoke(process.args);
  return shell.source(decode(process.files.read(path)), path, args);
};

/** Returns a line without its end, and whether it had one. */
async function readRecord(input: Input, end: string, isRaw: boolean): Promise<[string, boolean]> {
  let text = "";
  for (;;) {
    const line = await input.readLine(end.charCodeAt(0)) ?? "";
    const isContinued = !isRaw && line.endsWith("\\\n");
    text += isContinued ? line.slice(0, -2) : line;
    if (isContinued) continue;
    const record = text.endsWith(end) ? text.slice(0, -1) : text;
    return [isRaw ? record : record.replace(/\\(.)/gs, "$1"), text.endsWith(end)];
  }
}

/** Splits a line into at most `count` fields. The last one takes the rest. */
function splitRecord(record: string, count: number, scope: Scope): string[] {
  const blanks = [...DEFAULT_IFS].filter((blank) => (scope.get("IFS") ?? blank).includes(blank));
  const blank = `[${blanks.join("")}]`;
  const separator = separatorOf(scope);
  const fields: string[] = [];
  let rest = record.replace(new RegExp(`^${blank}+|(?<!${blank})${blank}+$`, "g"), "");
  while (rest !== "") {
    const match = separator.exec(rest);
    const after = match ? rest.slice(match.index + match[0].length) : "";
    if (fields.length === count - 1 && after !== "") return [...fields, rest];
    fields.push(rest.slice(0, match?.index));
    rest = after;
  }
  return fields;
}

const read: Builtin = async (process, { scope }) => {
  const options = readOptions("read", process);
  const end = (options.get("delimiter") ?? "\n") || "\0";
  const [record, isWhole] = await readRecord(process.stdin, end[0]!, options.has("raw"));

  const { operands: names } = options;
  const array = options.get("array");
  if (array !== undefined) scope.setArray(array, splitRecord(record, Infinity, scope));
  else if (names.length === 0) scope.set("REPLY", record);
  const fields = splitRecord(record, names.length, scope);
  for (const [at, name] of names.entries()) scope.set(name, fields[at] ?? "");
  return isWhole ? 0 : 1;
};

const describe: Builtin = async ({ args, stdout }, { scope }) => {
  const name = args.at(-1) ?? "";
  if (scope.functions.has(name) || isBuiltin(name)) await stdout.write(`${name}\n`);
  else if (programOf(name)) await stdout.write(`/usr/bin/${programOf(name)}\n`);
  else return 1;
};

/** Reads a process ID, or a job's number such as `%1`. The shell itself is process 1. */
function processIdOf(word: string): number {
  return word.startsWith("%") ? numberOf(word.slice(1), 0) + 1 : numberOf(word, 0);
}

const wait: Builtin = ({ args }, shell) =>
  shell.waitForJobs(args.filter((arg) => arg !== "-n").map(processIdOf), args.includes("-n"));

/** Reaches only the shell's own jobs. */
const kill: Builtin = (process, { runningJobs }) => {
  if (process.isDryRun) return process.spawn(["kill", ...process.args], process);
  const words = [...process.args];
  const flag = words[0]?.startsWith("-") ? words.shift()! : "-TERM";
  const name = (flag === "-s" ? words.shift() ?? "" : flag.slice(1)).replace(/^SIG/, "");
  if (!/^(?:0|2|9|15|INT|KILL|TERM)$/.test(name)) throw new Unsupported(`kill -${name}`);
  const signal = constants.signals[`SIG${name}` as NodeJS.Signals] ?? Number(name);

  for (const word of words) {
    const job = runningJobs.get(processIdOf(word));
    if (job === undefined) throw new Failure(`(${word}) - No such process`);
    if (signal !== 0) job.abort(EXIT_CODE.afterSignal + signal);
  }
};

export const BUILTINS: Readonly<Record<BuiltinName, Builtin>> = {
  ":": () => 0,
  ".": source,
  source,
  break: leaveLoop,
  continue: leaveLoop,
  exit: leave,
  return: leave,
  declare,
  export: declare,
  local: declare,
  readonly: declare,
  typeset: declare,
  read,
  which: describe,
  type: describe,
  async mapfile(process, { scope }) {
    const options = readOptions("mapfile", process);
    const lines = await Array.fromAsync(process.stdin.lines());
    const end = options.has("trim") ? "" : "\n";
    scope.setArray(options.operands[0] ?? "MAPFILE", lines.map((line) => line + end));
  },
  eval: ({ args }, shell) => shell.evaluate(args.join(" ")),
  wait,
  fg: wait,
  kill,
  jobs: ({ stdout }, { runningJobs }) =>
    stdout.write([...runningJobs.keys()].map((id) => `${id}\n`).join("")),
  let: ({ args }, { scope }) => Number(calculate(args.join(","), scope) === 0n),
  command: (process, shell) =>
    process.args[0] === "-v" ? describe(process, shell) : shell.invoke(process.args),
  async exec({ args }, shell) {
    if (args.length === 0) return;
    shell.traps.clear();
    throw new Jump("exit", await shell.invoke(args));
  },
  cd({ args: [path = "/"], files }, { scope }) {
    if (!files.stat(path)?.isDirectory) throw new Failure(`${path}: No such file or directory`);
    scope.files = files.from(path);
    scope.set("PWD", scope.files.workingDir);
  },
  set({ args }, { scope }) {
    const { rest } = applyOptions(args, scope.options);
    if (rest.length > 0 || args.includes("--")) scope.positional = rest;
  },
  shopt({ args: [flag, ...names] }, { scope }) {
    applyOptions(names.flatMap((name) => [flag === "-s" ? "-o" : "+o", name]), scope.options);
  },
  shift({ args }, { scope }) {
    const count = numberOf(args[0], 1);
    if (count > scope.positional.length) return 1;
    scope.positional = scope.positional.slice(count);
  },
  trap({ args: [action = "-", ...events] }, { traps }) {
    // No signal is ever delivered, so the other events never happen.
    for (const event of events) {
      traps.set(event === "0" ? "EXIT" : event, action.replace(/^-$/, ""));
    }
  },
  unset(process, { scope }) {
    const options = readOptions("unset", process);
    for (const name of options.operands) {
      if (options.has("function")) scope.functions.delete(name);
      else scope.unset(name);
    }
  },
};

/** Finds the command that arguments name in a table, checks them, and runs it. */
import { didYouMean } from "../did_you_mean.ts";
import { messageOf } from "../message_of.ts";
import { readArguments, runCommand, UsageError, VERSION, withHelpHint } from "./command_line.ts";
import { isUnderGroundwork, ownCommandLine } from "./command_name.ts";
import {
  aliasesOf,
  type Command,
  type Entry,
  type Given,
  type Group,
  loadEntry,
  optionsOf,
  shownEntries,
} from "./commands.ts";
import { commandHelp, groupHelp, optionIndex } from "./help.ts";
import { noteIgnoredSignals } from "./ignored_signals.ts";

/** The destinations of help and of errors. */
export interface Output {
  /** Writes text and a line break to standard output. */
  print(text: string): unknown;
  /** Writes a line to standard error. */
  error(line: string): void;
}

const CONSOLE: Output = {
  print: (text) => console.log(text),
  error: (line) => console.error(line),
};

function isHelp(arg: string | undefined): boolean {
  return arg === "--help" || arg === "-h";
}

/**
 * Reads the arguments after a command's name.
 *
 * @throws {UsageError} For an option that it lacks or refuses, and too few or too many words.
 */
export function readCommand(
  definition: Partial<Command<never>>,
  args: readonly string[],
): Given | "help" | "version" {
  if (definition.isRaw) {
    // Docker's -h is the host name.
    const isOwnOption = args[0] === "-h" && "h" in aliasesOf(definition);
    if (isHelp(args[0]) && !isOwnOption) return "help";
    return { words: [...args], args, text: {}, flags: {}, lists: {} };
  }
  const optionArgs = args.includes("--") ? args.slice(0, args.indexOf("--")) : args;
  for (const [name, reason] of Object.entries(definition.refuses ?? {})) {
    const isGiven = optionArgs.some((arg) => arg.split("=")[0] === `--${name}`);
    if (isGiven) throw new UsageError(`--${name} does not apply here: ${reason}.`);
  }
  const options = optionsOf(definition);
  const namesOf = (wanted: string) =>
    options.filter(({ kind }) => kind === wanted).map(({ name }) => name);

  const attached: Record<string, string> = {};
  const detach = (arg: string): string => {
    const option = options.find(({ spec, name }) =>
      spec.endsWith("]") && arg.startsWith(`--${name}=`)
    );
    if (option === undefined) return arg;
    attached[option.name] = arg.slice(arg.indexOf("=") + 1);
    return `--${option.name}`;
  };

  const read = readArguments([...optionArgs.map(detach), ...args.slice(optionArgs.length)], {
    text: namesOf("text"),
    flags: namesOf("flags"),
    lists: namesOf("lists"),
    aliases: aliasesOf(definition),
    mayBeEmpty: definition.mayBeEmpty ?? [],
    words: definition.words ?? [0, 0],
  });
  return typeof read === "string" ? read : { ...read, text: { ...read.text, ...attached }, args };
}

/** Whether an argument is an option that some command below an entry gives a value. */
function takesValue(entry: Entry<never>, arg: string): boolean {
  if ("load" in entry) return false;
  if ("commands" in entry) return Object.values(entry.commands).some((it) => takesValue(it, arg));
  const typed = arg.replace(/^--?/, "");
  const meant = aliasesOf(entry)[typed] ?? typed;
  return optionsOf(entry).some(({ name, kind }) => name === meant && kind !== "flags");
}

/** Returns the place of the first word, or -1. Options may stand before a command's name. */
function indexOfWord(group: Group<never>, args: readonly string[]): number {
  for (let index = 0; index < args.length && args[index] !== "--"; index++) {
    if (!/^-./.test(args[index]!)) return index;
    if (takesValue(group, args[index]!)) index++;
  }
  return -1;
}

function mayExist(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return true;
  } catch (error) {
    return !(error instanceof Deno.errors.NotFound);
  }
}

/** Returns the name of the command that the arguments choose, and the arguments that are left. */
function choose(group: Group<never>, args: readonly string[]): [string, readonly string[]] {
  const index = indexOfWord(group, args);
  const word = args[index];
  const shown = shownEntries(group).map(([name]) => name);
  if (word === undefined) {
    if (group.fallback !== undefined) return [group.fallback, args];
    throw new UsageError(`A command is missing: ${shown.join(", ")}.`);
  }
  if (Object.hasOwn(group.commands, word)) return [word, args.toSpliced(index, 1)];
  const { elsewhere = {} } = group;
  const meant = Object.hasOwn(elsewhere, word)
    ? ` Did you mean "${elsewhere[word]}"?`
    : didYouMean(word, shown);
  if (group.fallback === undefined) throw new UsageError(`Unknown command "${word}".${meant}`);
  // The fallback would take a misspelt command for a path, and might create it.
  if (meant === "" || /[./\\]/.test(word) || mayExist(word)) return [group.fallback, args];
  const fallback = group.commands[group.fallback]!;
  const hint = "load" in fallback || "words" in fallback ? ` For a path, write ./${word}.` : "";
  throw new UsageError(`Unknown command "${word}".${meant}${hint}`);
}

/**
 * Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments.
 * `root.name` holds the words after `groundwork` that reach it, which help and errors show.
 */
export function runCommands<Context>(
  root: Command<Context> | Group<Context>,
  args: readonly string[],
  context: Context,
  output: Output = CONSOLE,
): Promise<number> {
  noteIgnoredSignals();

  let name = root.name ?? "";
  const show = async (text: string): Promise<number> => {
    await output.print(text);
    return 0;
  };
  const run = async (): Promise<number> => {
    let entry = root;
    while ("commands" in entry) {
      if (args[0] === "help") args = [...args.slice(1), "--help"];
      if (args[0] === "--version") return await show(VERSION);
      const hasOnlyFallback = entry.fallback !== undefined && shownEntries(entry).length === 1;
      if (isHelp(args[0]) && !hasOnlyFallback) {
        const index = entry === root && !isUnderGroundwork() ? await optionIndex(entry) : "";
        return await show(`${groupHelp(name, entry)}\n\n${index}`.trimEnd());
      }
      const [word, rest] = choose(entry, args);
      entry = await loadEntry(entry.commands[word]!);
      name = entry.name ?? `${name} ${word}`.trim();
      args = rest;
    }
    const given = readCommand(entry, args);
    const outcome = typeof given === "string" ? given : await entry.run(given, context);
    if (typeof outcome !== "string") return outcome ?? 0;
    return await show(outcome === "help" ? commandHelp(name, entry) : VERSION);
  };
  return runCommand(async () => {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof UsageError)) {
        const advice = "commands" in root ? root.adviseOn?.(error) : undefined;
        throw advice ? new Error(`${messageOf(error)}\n${advice}`, { cause: error }) : error;
      }
      output.error(withHelpHint(error.message, `${ownCommandLine(name)} --help`));
      return 2;
    }
  }, output.error);
}

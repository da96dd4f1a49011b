/**
 * What all command lines share: arguments that are checked, errors in one line, exit codes, and a
 * quiet end when the reader of a pipe has left.
 *
 * @module
 */
import { parseArgs } from "@std/cli";
import { didYouMean } from "../did_you_mean.ts";
import { messageOf } from "../message_of.ts";
import { VERSION } from "../version.ts";
import { suggestOption } from "./similar_option.ts";
import { parseDuration, parseSize } from "./units.ts";

export { didYouMean, VERSION };

/** Arguments that can't be understood; the message says which one, and what to do. */
export class UsageError extends Error {
  /** Always `"UsageError"`. */
  override readonly name = "UsageError";
}

/** The options that a command line knows, by kind, without their dashes. */
export interface ArgumentNames<Text extends string, Flag extends string, List extends string> {
  /** Options with a value. */
  text?: readonly Text[];
  /** Options without a value. `help` (`-h`) and `version` are always known. */
  flags?: readonly Flag[];
  /** Options with a value that may be repeated. */
  lists?: readonly List[];
  /** Short or older names, each with the option that it stands for. */
  aliases?: Readonly<Record<string, string>>;
  /** Options whose value may be empty. */
  mayBeEmpty?: readonly (Text | List)[];
  /** The fewest and the most words beside the options. [default: any number] */
  words?: readonly [least: number, most: number];
}

/** The arguments of a command line, checked. */
export interface Arguments<Text extends string, Flag extends string, List extends string> {
  /** The words that are not options, and all that follow `--`. */
  words: string[];
  /** The values of the options with one; `undefined` where an option isn't given. */
  text: Record<Text, string | undefined>;
  /** Whether each option without a value is given. */
  flags: Record<Flag, boolean>;
  /** The values of the options that may be repeated, in order. */
  lists: Record<List, string[]>;
}

/** Splits short options at the first that takes a value, which is all the rest: `-qeA=1` is `-q -e=A=1`. */
function splitCluster(arg: string, valued: ReadonlySet<string>): string[] {
  const letters = /^-[A-Za-z]+/.exec(arg)?.[0] ?? "";
  const at = [...letters].findIndex((letter) => valued.has(`-${letter}`));
  if (at < 0) return [arg];

  const value = arg.slice(at + 1);
  const option = `-${arg[at]}${value === "" || value.startsWith("=") ? "" : "="}${value}`;
  return at === 1 ? [option] : [arg.slice(0, at), option];
}

/**
 * `--log -`, `--password -x` and `--prefix ""` as one word each: `parseArgs()` takes what is empty or
 * begins with a dash for an option, or an operand, of its own.
 */
function joinDashes(args: readonly string[], valued: ReadonlySet<string>): string[] {
  const joined: string[] = [];
  let isOption = false;
  for (const [index, arg] of args.entries()) {
    if (arg === "--") return [...joined, ...args.slice(index)];
    const isValue: boolean = isOption && /^$|^-(?!-)/.test(arg);
    if (isValue) joined[joined.length - 1] += `=${arg}`;
    else joined.push(...splitCluster(arg, valued));
    isOption = !isValue && valued.has(joined.at(-1)!);
  }
  return joined;
}

/** Dashes before a name that is long enough to be misspelt, or short. */
function dashed(name: string): string {
  return name.length === 1 ? `-${name}` : `--${name}`;
}

/**
 * Reads the arguments of a command. Returns `"help"` or `"version"` where that is asked for,
 * whatever else is given.
 *
 * @throws {UsageError} For an option that isn't known, one without its value, and too few or too
 * many words.
 *
 * @example
 * ```ts
 * import { assert, assertEquals } from "@std/assert";
 *
 * const read = readArguments(["--port", "80", "public"], { text: ["port"], flags: ["quiet"] });
 * assert(typeof read === "object");
 * assertEquals(read.text.port, "80");
 * assertEquals(read.flags.quiet, false);
 * assertEquals(read.words, ["public"]);
 * ```
 */
export function readArguments<
  Text extends string = never,
  Flag extends string = never,
  List extends string = never,
>(
  args: readonly string[],
  names: ArgumentNames<Text, Flag, List>,
): Arguments<Text, Flag, List> | "help" | "version" {
  const { text = [], flags = [], lists = [], aliases = {}, mayBeEmpty = [], words } = names;
  const valued: readonly string[] = [...text, ...lists];
  const spellings = Object.keys(aliases);
  const valuedSpellings = spellings.filter((name) => valued.includes(aliases[name]!));
  const shorts = spellings.filter((name) => name.length === 1);
  const known = [...valued, ...flags, "help", "version", ...shorts];
  let problem: UsageError | undefined;
  // As plain strings, since `parseArgs()` cannot infer its result from type parameters.
  const switches: string[] = [...flags, "help", "version"];
  const repeatable: string[] = [...lists];
  const parsed: { _: (string | number)[]; [name: string]: unknown } = parseArgs(
    joinDashes(args, new Set([...valued, ...valuedSpellings].map(dashed))),
    {
      string: [...valued, "_"],
      boolean: switches,
      collect: repeatable,
      alias: { h: "help", ...aliases },
      unknown: (argument: string, name?: string) => {
        if (name === undefined) return true;
        const option = argument.replace(/=.*$/s, "");
        const meant = /^-\.?\d/.test(option)
          ? ' Write "--" before a negative number.'
          : suggestOption(option, known.map(dashed));
        problem ??= new UsageError(`Unknown option "${option}".${meant}`);
        return false;
      },
    },
  );
  if (parsed.help === true) return "help";
  if (parsed.version === true) return "version";
  if (problem) throw problem;
  for (const name of valued) {
    const empty = [parsed[name]].flat().includes("");
    if (empty && !(mayBeEmpty as readonly string[]).includes(name)) {
      throw new UsageError(`${dashed(name)} needs a value.`);
    }
  }
  for (const name of flags) {
    const value = args.find((argument) => argument.startsWith(`--${name}=`))?.slice(
      name.length + 3,
    );
    if (value !== undefined && value !== "true" && value !== "false") {
      throw new UsageError(`--${name} is given or not: it has no value "${value}".`);
    }
  }
  const rest = parsed._.map(String);
  if (words && rest.length < words[0]) throw new UsageError("An argument is missing.");
  if (words && rest.length > words[1]) {
    throw new UsageError(`Unexpected argument "${rest[words[1]]}".`);
  }
  const pick = (list: readonly string[], read: (value: unknown) => unknown) =>
    Object.fromEntries(list.map((name) => [name, read(parsed[name])]));
  return {
    words: rest,
    text: pick(text, (value) => value) as Record<Text, string | undefined>,
    flags: pick(flags, (value) => value === true) as Record<Flag, boolean>,
    lists: pick(lists, (value) => value ?? []) as Record<List, string[]>,
  };
}

/**
 * Reads the value of an option that is a whole number; `undefined` stays `undefined`.
 *
 * @throws {UsageError} For anything else, and outside of `least` to `most`.
 */
export function readNumber(
  option: string,
  value: string | undefined,
  least = 0,
  most: number = Number.MAX_SAFE_INTEGER,
): number | undefined {
  if (value === undefined) return undefined;
  const number = /^\d{1,16}$/.test(value) ? Number(value) : NaN;
  if (number >= least && number <= most) return number;
  const range = most === Number.MAX_SAFE_INTEGER ? `from ${least} on` : `from ${least} to ${most}`;
  throw new UsageError(`--${option} needs a number ${range}, not "${value}".`);
}

/** Reads the value of an option that is a port; see {@linkcode readNumber}. */
export function readPort(option: string, value: string | undefined): number | undefined {
  return readNumber(option, value, 0, 65_535);
}

/**
 * Reads the value of an option that is one of some words; `undefined` stays `undefined`.
 *
 * @throws {UsageError} For anything else.
 */
export function readChoice<const Choice extends string>(
  option: string,
  value: string | undefined,
  choices: readonly Choice[],
): Choice | undefined {
  if (value === undefined || choices.includes(value as Choice)) return value as Choice | undefined;
  const listed = `${choices.slice(0, -1).join(", ")} or ${choices.at(-1)}`;
  throw new UsageError(`--${option} needs ${listed}, not "${value}".`);
}

/**
 * Reads a size in bytes, such as `512mb`, `64k` or `1G`; `undefined` stays `undefined`.
 *
 * @throws {UsageError} For anything else.
 */
export function readSize(option: string, value: string | undefined): number | undefined {
  if (value === undefined) return undefined;
  const bytes = parseSize(value);
  if (bytes !== undefined) return bytes;
  throw new UsageError(`--${option} needs a size such as 512mb, not "${value}".`);
}

/**
 * Reads a duration in milliseconds, such as `1.5s`, `1h30m` or `15d`; `undefined` stays `undefined`.
 * A number without a unit is refused, unless the option has a `bareUnit`: `--retention 15` must not
 * mean seconds.
 *
 * @throws {UsageError} For anything else.
 */
export function readDuration(
  option: string,
  value: string | undefined,
  bareUnit: "ms" | "s" | "" = "",
): number | undefined {
  if (value === undefined) return undefined;
  const durationMs = parseDuration(/^[\d.]+$/.test(value) ? value + bareUnit : value);
  if (durationMs !== undefined) return durationMs;
  throw new UsageError(`--${option} needs a duration such as 30s or 1h30m, not "${value}".`);
}

/** Whether an error says that nobody reads the output any more. */
export function isBrokenPipe(error: unknown): boolean {
  return error instanceof Error &&
    (error.name === "BrokenPipe" || (error as { code?: string }).code === "EPIPE");
}

/** Text from an error or a name, safe for a terminal: control characters become `\xNN`. */
export function printable(text: string): string {
  return text.replaceAll(
    /[^\P{Cc}\t\n]/gu,
    (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`,
  );
}

/** Returns the message of a {@linkcode UsageError} with the way to the help. */
export function withHelpHint(message: string, help: string): string {
  return `${printable(message).replace(/[^.?]$/, "$&.")} See ${help}`;
}

/**
 * Runs a command and returns its exit code: what `run` returned; 2 for a {@linkcode UsageError};
 * 0 where the reader of the output has left; 1 for any other error, whose message goes to
 * `writeError` in one line, without a stack.
 */
export async function runCommand(
  run: () => number | Promise<number>,
  writeError: (line: string) => void = console.error,
): Promise<number> {
  try {
    return await run();
  } catch (error) {
    if (isBrokenPipe(error)) return 0;
    if (error instanceof UsageError) {
      writeError(withHelpHint(error.message, "--help"));
      return 2;
    }
    writeError(printable(messageOf(error)));
    return 1;
  }
}

/**
 * Command-line options the way Git takes them: bundled short ones, abbreviated long ones, `--no-x`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { parseInt64 } from "../config.ts";
import type { Signing } from "./signing.ts";
import { type Context, die, Exit } from "./context.ts";

/** The parsed options: flags as booleans, counts as numbers, values as text. */
export class Options {
  readonly values: Map<string, boolean | number | ByteString | ByteString[]> = new Map();
  /** Every option in the order given; the value is `false` for `--no-x`. */
  readonly order: [string, ByteString | boolean][] = [];
  /** The arguments that are not options. */
  rest: ByteString[] = [];
  /** How many of {@linkcode rest} came before `--`; -1 without one. */
  dashes = -1;

  /** Whether a flag is on. */
  flag(name: string): boolean {
    const value = this.values.get(name);
    return value !== undefined && value !== false && value !== 0;
  }
  /** On for `--x`, off for `--no-x`, `undefined` when neither was given. */
  toggle(name: string): boolean | undefined {
    return this.given(name) ? this.flag(name) : undefined;
  }
  /** Which of some options was given last. */
  lastOf<T extends string>(...names: T[]): T | undefined {
    return this.order.findLast(([key, value]) => value !== false && names.includes(key as T))
      ?.[0] as T | undefined;
  }
  /** Some of the options as arguments for another command. */
  forward(...names: string[]): ByteString[] {
    return this.order.filter(([key]) => names.includes(key)).map(([key, value]) => {
      if (key.length === 1) return `-${key}${value === true ? "" : value}`;
      return value === false ? `--no-${key}` : value === true ? `--${key}` : `--${key}=${value}`;
    });
  }
  /** Whether it was given at all. */
  given(name: string): boolean {
    return this.values.has(name);
  }
  /** Whether it was given as `--no-x`. */
  negated(name: string): boolean {
    return this.values.get(name) === false;
  }
  /** The text of an option. */
  text(name: string): ByteString | undefined {
    const value = this.values.get(name);
    return typeof value === "string" ? value : undefined;
  }
  /** The text of an option whose value is optional; a boolean where it has none. */
  optional(name: string): ByteString | boolean | undefined {
    return this.text(name) ?? this.toggle(name);
  }
  /** All texts of a repeatable option. */
  list(name: string): ByteString[] {
    const value = this.values.get(name);
    return Array.isArray(value) ? value : [];
  }
  /** Every value of an option, in order. */
  every(name: string): (ByteString | boolean)[] {
    return this.order.filter(([key]) => key === name).map(([, value]) => value);
  }
  /** How often a flag was given. */
  count(name: string): number {
    const value = this.values.get(name);
    return typeof value === "number" ? value : value === true ? 1 : 0;
  }
}

/** An option that a command takes. */
export interface OptionSpec {
  /** Its names without dashes. {@linkcode Options} keeps the value under the last name. */
  readonly names: readonly string[];
  /**
   * What follows the name. The default is `flag`.
   *
   * - `flag`: nothing.
   * - `count`: nothing, and repetitions are counted.
   * - `value`, `number`: a value, of which the last counts.
   * - `list`: a value, and all values are kept.
   * - `optional`: a value only if it is attached, as in `--color=always` or `-M50`.
   * - `last`: a value, unless the option is the last argument.
   */
  readonly kind?: "flag" | "count" | "value" | "number" | "list" | "optional" | "last";
  /** Whether it has a `--no-` form. The default is `true`. */
  readonly negatable?: boolean;
  /**
   * Set if the command does not read the option. A `harmless` option cannot change the result
   * (progress, threads, colors), and a `refused` option is an error.
   */
  readonly unread?: "harmless" | "refused";
}

/** The options of a command, in the order of its help. */
export type OptionSpecs = readonly OptionSpec[];

/** An {@linkcode OptionSpec} with its defaults filled in. */
type Spec = OptionSpec & Required<Pick<OptionSpec, "kind" | "negatable">> & { key: string };

function withDefaults(spec: OptionSpec): Spec {
  return { key: spec.names.at(-1)!, kind: "flag", negatable: true, ...spec };
}

/** How {@linkcode parseOptions} treats what it does not know. */
export interface ParseSettings {
  /** Stop at the first argument that is not an option. */
  stopAtArgument?: boolean;
  /** Leave unknown options in the rest. */
  forwardsOthers?: boolean;
  /** Leave `--` in the rest. */
  keepDashes?: boolean;
  /** A number such as `-5` sets this key. */
  numberKey?: string;
  /** Replaces the usage and the list of options; `asked` is the option that asked for them. */
  help?: (asked?: "-h" | "--help-all") => string;
}

/** Fails when more than one of some options is on. */
export function refuseTogether(o: Options, ...names: string[]): void {
  const [first, second] = names.filter((name) => o.flag(name)).map(optionName);
  if (second !== undefined) die(`Cannot combine ${first} with ${second}`);
}

/** Fails with a usage error when more than one of a command's modes is chosen. */
export function refuseSeveralModes(o: Options, ...names: string[]): void {
  const given = o.order.map(([key]) => key).filter((key) => names.includes(key) && o.flag(key));
  const [first, second] = new Set(given);
  if (second === undefined) return;
  throw new Exit(129, `error: Cannot combine ${optionName(first!)} with ${optionName(second)}\n`);
}

/** An option's name with its dashes. */
export function optionName(key: string): string {
  return key.length === 1 ? `-${key}` : `--${key}`;
}

/** The message and exit of a usage error. */
export function usageError(text: ByteString, usage: string): Exit {
  return new Exit(129, `${text}${text === "" ? "" : "\n"}usage: ${usage}\n`);
}

/** The options of a command, one a line, below its usage. */
function optionList(specs: readonly Spec[]): string {
  const lines = specs.filter((spec) => spec.unread !== "refused").map((spec) => {
    const names = spec.names.map(optionName).join(", ");
    const long = spec.names.some((name) => name.length > 1);
    switch (spec.kind) {
      case "value":
      case "list":
      case "last":
        return `    ${names} <value>\n`;
      case "number":
        return `    ${names} <n>\n`;
      case "optional":
        return `    ${names}${long ? "[=<value>]" : "[<value>]"}\n`;
      default:
        return `    ${names}\n`;
    }
  });
  return lines.length === 0 ? "" : `\n${lines.join("")}\n`;
}

/** One mention of an option. An argument holds one long option, or several short ones. */
interface Mention {
  /** The name as it was typed, with its dashes. */
  readonly typed: string;
  /** `undefined` if the command has no such option. */
  readonly spec: Spec | undefined;
  readonly negated?: boolean;
  /** The value within the same argument. */
  readonly attached?: ByteString | undefined;
}

/** One way to write a long option. */
interface Spelling {
  readonly text: string;
  readonly spec: Spec;
  readonly negated: boolean;
  /** The length of its shortest abbreviation. */
  readonly shortest: number;
}

function spellingsOf(spec: Spec): Spelling[] {
  return spec.names.filter((name) => name.length > 1).flatMap((name) => [
    { text: name, spec, negated: false, shortest: 0 },
    { text: `no-${name}`, spec, negated: true, shortest: "no-x".length },
    ...name.startsWith("no-")
      ? [{ text: name.slice(3), spec, negated: true, shortest: Infinity }]
      : [],
  ]).filter(({ negated }) => spec.negatable || !negated);
}

/** Completes an abbreviation, which must have only one meaning. */
function complete(dictionary: Spelling[], name: string, usage: string): Spelling | undefined {
  const [first, ...others] = dictionary.filter(({ text, shortest }) =>
    name.length >= shortest && text.startsWith(name)
  );
  if (first === undefined) return undefined;

  const strictness = currentProcess().env.get("GIT_TEST_DISALLOW_ABBREVIATED_OPTIONS") ?? "";
  if (/^(1|true|yes|on)$/i.test(strictness)) {
    die(`Write the option '${name}' in full: abbreviations are turned off`);
  }
  if (
    others.every(({ spec, negated }) => spec.key === first.spec.key && negated === first.negated)
  ) return first;
  throw usageError(`error: Several options begin with '${name}'; write more of the name`, usage);
}

function takesValue({ kind }: Spec): boolean {
  return kind !== "flag" && kind !== "count";
}

/** Returns a function that splits an argument that begins with a dash into its mentions. */
function mentionReader(
  specs: Spec[],
  usage: string,
  numberKey: string | undefined,
): (word: ByteString) => Mention[] {
  let dictionary: Spelling[] | undefined;

  return (word) => {
    const { name, attached, digits } =
      /^-(?:-(?<name>[^=]*)(?:=(?<attached>.*))?|(?<digits>\d+))$/s.exec(word)?.groups ?? {};
    if (digits !== undefined && numberKey !== undefined) {
      return [{
        typed: word,
        spec: withDefaults({ names: [numberKey], kind: "value" }),
        attached: digits,
      }];
    }
    if (name === undefined) return bundledMentions(specs, word.slice(1));

    dictionary ??= specs.flatMap(spellingsOf);
    const found = dictionary.find(({ text }) => text === name) ?? complete(dictionary, name, usage);
    return [found ? { ...found, typed: `--${name}`, attached } : { typed: word, spec: undefined }];
  };
}

/** A bundle is some flags, then perhaps one other letter, to which the remainder is attached. */
function bundledMentions(specs: Spec[], letters: string): Mention[] {
  const mentions = letters.split("").map((letter) => ({
    typed: `-${letter}`,
    spec: specs.find(({ names }) => names.includes(letter)),
  }));
  const end = mentions.findIndex(({ spec }) => spec === undefined || takesValue(spec));
  if (end < 0) return mentions;
  return [...mentions.slice(0, end), {
    ...mentions[end]!,
    attached: letters.slice(end + 1) || undefined,
  }];
}

/** The value of a mention, which it may take from the following arguments. */
function valueOf(
  spec: Spec,
  { typed, negated, attached }: Mention,
  following: Iterator<ByteString, undefined>,
): ByteString | boolean {
  const isLong = typed.startsWith("--");
  const refuse = (problem: string): never => {
    throw new Exit(129, `error: The option ${isLong ? `'${typed.slice(2)}'` : typed} ${problem}\n`);
  };
  if (negated || !takesValue(spec)) {
    return attached === undefined ? !negated : refuse("has no value; leave out the '='");
  }

  const text = attached ?? (spec.kind === "optional" ? true : following.next().value);
  return text ?? ((spec.kind === "last" && isLong) || refuse("needs a value"));
}

/** What is stored for an option once another value has been given. */
function accumulated(
  o: Options,
  { key, kind }: Spec,
  value: ByteString | boolean,
  typed: string,
): boolean | number | ByteString | ByteString[] {
  if (kind === "count") return value ? o.count(key) + 1 : 0;
  if (kind === "list") return value === false ? [] : [...o.list(key), String(value)];
  if (kind !== "number" || value === false) return value;

  const number = parseInt64(String(value));
  if (number === undefined) throw new Exit(129, `error: The value of ${typed} must be a number\n`);
  return String(number);
}

function objectIfUnread({ key, unread }: Spec, value: ByteString | boolean): void {
  if (/^(no|false|never)$/.test(String(value))) return;
  if (unread === "refused") die(`${optionName(key)} is not supported by this Git`);
}

/** Parses arguments; fails with 129 on what is not known. */
export function parseOptions(
  cli: Context,
  args: readonly ByteString[],
  table: OptionSpecs,
  usage: string,
  settings: ParseSettings = {},
): Options {
  const specs = table.map(withDefaults);
  const mentionsIn = mentionReader(specs, usage, settings.numberKey);
  const help = settings.help ?? (() => `usage: ${usage}\n${optionList(specs)}`);
  const helpWords = ["--help", "--help-all", ...args.length === 1 ? ["-h"] : []];
  const answerWithHelp = (word: string): never => {
    if (word !== "-h" && !helpWords.includes(word)) {
      throw new Exit(129, `error: Unknown option ${word}\n${help()}`);
    }
    cli.out(help(word === "--help-all" ? word : "-h"));
    throw new Exit(129);
  };

  const o = new Options();
  const words = args.values();
  const record = (mention: Mention): void => {
    const spec = mention.spec ?? answerWithHelp(mention.typed);
    const value = valueOf(spec, mention, words);
    objectIfUnread(spec, value);
    o.order.push([spec.key, value]);
    o.values.set(spec.key, accumulated(o, spec, value, mention.typed));
  };

  for (const word of words) {
    if (helpWords.includes(word)) answerWithHelp(word);
    const isSeparator = word === "--" || word === "--end-of-options";
    const isOperand = !/^-./s.test(word);
    const mentions = isSeparator || isOperand ? [] : mentionsIn(word);
    const isKept = isSeparator
      ? word === "--" && settings.keepDashes
      : isOperand || (settings.forwardsOthers && mentions[0]!.spec === undefined);

    if (word === "--") o.dashes = o.rest.length;
    if (isKept) o.rest.push(word);
    else mentions.forEach(record);
    if (isSeparator || (isOperand && settings.stopAtArgument)) o.rest = [...o.rest, ...words];
  }
  return o;
}

/** The usage error for a subcommand that is missing or unknown. */
export function subcommandError(word: ByteString | undefined, usage: string): Exit {
  if (word === "-h") return usageError("", usage);
  return usageError(
    word === undefined ? "error: Name a subcommand" : `error: There is no subcommand '${word}'`,
    usage,
  );
}

/** Reads `--gpg-sign`. */
export function signingOption(o: Options): Signing {
  return o.text("gpg-sign") ?? o.toggle("gpg-sign");
}

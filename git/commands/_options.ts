/**
 * Command-line options the way Git takes them: bundled short ones, abbreviated long ones, `--no-x`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { parseInt64 } from "../config.ts";
import type { Signing } from "../verbs/signing.ts";
import { type Context, die, Exit } from "../verbs/context.ts";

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
   * (progress, threads), an `ignored` option gets a warning, and a `refused` option is an error.
   */
  readonly unread?: "harmless" | "ignored" | "refused";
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

/** Parses arguments; fails with 129 on what is not known. */
export function parseOptions(
  cli: Context,
  args: readonly ByteString[],
  table: OptionSpecs,
  usage: string,
  settings: ParseSettings = {},
): Options {
  const specs = table.map(withDefaults);
  const help = settings.help ?? (() => `usage: ${usage}\n${optionList(specs)}`);
  const unknown = (text: string): Exit => new Exit(129, `${text}\n${help()}`);
  const out = new Options();
  const set = (spec: Spec, value: ByteString | boolean, shown: string): void => {
    if (value !== false && !/^(no|false|never)$/.test(String(value))) {
      if (spec.unread === "refused") die(`${optionName(spec.key)} is not supported by this Git`);
      if (spec.unread === "ignored") {
        cli.warn(`${optionName(spec.key)} is not supported by this Git and is ignored`);
      }
    }
    out.order.push([spec.key, value]);
    if (value === false) {
      out.values.set(spec.key, spec.kind === "count" ? 0 : spec.kind === "list" ? [] : false);
      if (spec.kind !== "list" && spec.kind !== "count") out.values.set(spec.key, false);
    } else if (spec.kind === "count") out.values.set(spec.key, out.count(spec.key) + 1);
    else if (spec.kind === "list") {
      out.values.set(spec.key, [...out.list(spec.key), value as string]);
    } else if (spec.kind === "number") {
      const n = typeof value === "string" ? parseInt64(value) : undefined;
      if (n === undefined) {
        throw new Exit(129, `error: The value of ${shown} must be a number\n`);
      }
      out.values.set(spec.key, String(n));
    } else out.values.set(spec.key, value);
  };
  let i = 0;
  for (; i < args.length; i++) {
    const argument = args[i]!;
    if (argument === "--") {
      out.dashes = out.rest.length;
      if (settings.keepDashes) out.rest.push("--");
      i++;
      break;
    }
    if (argument === "--end-of-options") {
      i++;
      break;
    }
    if (!argument.startsWith("-") || argument === "-") {
      if (settings.stopAtArgument) break;
      out.rest.push(argument);
      continue;
    }
    if (
      (argument === "-h" && args.length === 1) || argument === "--help-all" || argument === "--help"
    ) {
      cli.out(help(argument === "--help" ? "-h" : argument));
      throw new Exit(129);
    }
    if (argument.startsWith("--")) {
      const equals = argument.indexOf("=");
      const name = equals < 0 ? argument.slice(2) : argument.slice(2, equals);
      const inline = equals < 0 ? undefined : argument.slice(equals + 1);
      const found = findLong(specs, name);
      if (found === "ambiguous") {
        throw new Exit(
          129,
          `error: Several options begin with '${name}'; write more of the name\n` +
            `usage: ${usage}\n`,
        );
      }
      if (found === undefined) {
        if (settings.forwardsOthers) {
          out.rest.push(argument);
          continue;
        }
        throw unknown(`error: Unknown option --${argument.slice(2)}`);
      }
      const { spec, negated } = found;
      if (negated) {
        if (inline !== undefined) {
          throw new Exit(129, `error: The option '${name}' has no value; leave out the '='\n`);
        }
        set(spec, false, `--${name}`);
      } else if (spec.kind === "flag" || spec.kind === "count") {
        if (inline !== undefined) {
          throw new Exit(129, `error: The option '${name}' has no value; leave out the '='\n`);
        }
        set(spec, true, `--${name}`);
      } else if (inline !== undefined) set(spec, inline, `--${name}`);
      else if (spec.kind === "optional") set(spec, true, `--${name}`);
      else if (i + 1 < args.length) set(spec, args[++i]!, `--${name}`);
      else if (spec.kind === "last") set(spec, true, `--${name}`);
      else throw new Exit(129, `error: The option '${name}' needs a value\n`);
      continue;
    }
    if (settings.numberKey !== undefined && /^-\d+$/.test(argument)) {
      out.values.set(settings.numberKey, argument.slice(1));
      out.order.push([settings.numberKey, argument.slice(1)]);
      continue;
    }
    for (let at = 1; at < argument.length; at++) {
      const letter = argument[at]!;
      const spec = specs.find((spec) => spec.names.includes(letter));
      if (spec === undefined) {
        if (settings.forwardsOthers && at === 1) {
          out.rest.push(argument);
          break;
        }
        if (letter === "h") {
          cli.out(help("-h"));
          throw new Exit(129);
        }
        throw unknown(`error: Unknown option -${letter}`);
      }
      if (spec.kind === "flag" || spec.kind === "count") {
        set(spec, true, `-${letter}`);
        continue;
      }
      const tail = argument.slice(at + 1);
      if (tail !== "") set(spec, tail, `-${letter}`);
      else if (spec.kind === "optional") set(spec, true, `-${letter}`);
      else if (i + 1 < args.length) set(spec, args[++i]!, `-${letter}`);
      else throw new Exit(129, `error: The option -${letter} needs a value\n`);
      break;
    }
  }
  for (; i < args.length; i++) out.rest.push(args[i]!);
  return out;
}

function findLong(
  specs: Spec[],
  name: string,
): { spec: Spec; negated: boolean } | "ambiguous" | undefined {
  for (const spec of specs) {
    for (const own of spec.names) {
      if (own.length < 2) continue;
      if (own === name) return { spec, negated: false };
      if (spec.negatable && name === `no-${own}`) return { spec, negated: true };
      if (spec.negatable && own.startsWith("no-") && name === own.slice(3)) {
        return { spec, negated: true };
      }
    }
  }
  const found: { spec: Spec; negated: boolean }[] = [];
  for (const spec of specs) {
    for (const own of spec.names) {
      if (own.length < 2) continue;
      if (own.startsWith(name)) found.push({ spec, negated: false });
      else if (spec.negatable && name.length > 3 && `no-${own}`.startsWith(name)) {
        found.push({ spec, negated: true });
      }
    }
  }
  const keys = new Set(found.map((one) => `${one.spec.key}${one.negated}`));
  if (
    found.length > 0 &&
    /^(1|true|yes|on)$/i.test(
      currentProcess().env.get("GIT_TEST_DISALLOW_ABBREVIATED_OPTIONS") ?? "",
    )
  ) {
    throw new Exit(
      128,
      `fatal: Write the option '${name}' in full: abbreviations are turned off\n`,
    );
  }
  if (keys.size > 1) return "ambiguous";
  return found[0];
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

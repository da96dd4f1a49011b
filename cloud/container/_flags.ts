/**
 * Flags as Go's programs take them, which `readArguments()` does not: short ones in a cluster
 * (`-it`), and an end at the first word, so that the rest can be a container's command.
 */
import type { Options } from "../../_internal/cli/commands.ts";
import { parseSize as parseBytes } from "../../_internal/cli/units.ts";
import { didYouMean } from "../../_internal/did_you_mean.ts";

/** Arguments that cannot be understood. */
export class FlagError extends Error {
  override readonly name = "FlagError";
}

/** A flag. Its name, as in `--name`, is its key in a {@linkcode FlagTable}. */
export interface Flag {
  /** A letter, as in `-d`. */
  readonly short?: string;
  /** A second long name. */
  readonly alias?: string;
  readonly hasValue?: boolean;
  /** Whether it is one of Docker's that we do not support. */
  readonly isRefused?: boolean;
}

export type FlagTable = Readonly<Record<string, Flag>>;

export const SWITCH: Flag = {};
export const VALUE: Flag = { hasValue: true };
export const REFUSED: Flag = { isRefused: true };

/** The flag as it was typed, and what follows it: `=value`, or the rest of a cluster. */
const ARGUMENT = /^(?<typed>--[^=]*|-.)(?<tail>.*)$/s;

function spellingsOf(name: string, { short, alias }: Flag): string[] {
  return [`--${name}`, ...short ? [`-${short}`] : [], ...alias ? [`--${alias}`] : []];
}

/** @throws {FlagError} If the table lacks the flag, or refuses it. */
function findFlag(table: FlagTable, typed: string): [name: string, flag: Flag] {
  const entries = Object.entries(table);
  const found = entries.find(([name, flag]) => spellingsOf(name, flag).includes(typed));
  if (found?.[1].isRefused) throw new FlagError(`Not supported: ${typed}`);
  if (found !== undefined) return found;

  const offered = entries.flatMap(([name, flag]) => flag.isRefused ? [] : spellingsOf(name, flag));
  throw new FlagError(`Unknown flag ${typed}.${didYouMean(typed, offered)}`);
}

export class Flags {
  readonly words: string[] = [];
  readonly #values = new Map<string, string[]>();

  /** Flags end after `wordsWithFlags` words. */
  constructor(args: readonly string[], table: FlagTable, wordsWithFlags = Infinity) {
    const known = { help: SWITCH, ...table };
    const rest = [...args];
    while (rest.length > 0 && this.words.length < wordsWithFlags) {
      const arg = rest.shift()!;
      if (arg === "--") break;
      if (/^-./.test(arg)) this.#readFlag(known, arg, rest);
      else this.words.push(arg);
    }
    this.words.push(...rest);
  }

  /** Takes a value from `rest` if the flag needs one, and puts the remainder of a cluster back there. */
  #readFlag(table: FlagTable, arg: string, rest: string[]): void {
    const { typed = "", tail = "" } = ARGUMENT.exec(arg)!.groups!;
    const [name, { hasValue }] = findFlag(table, typed);

    let value = tail.startsWith("=") ? tail.slice(1) : undefined;
    if (hasValue) {
      value ??= tail || rest.shift();
      if (value === undefined) throw new FlagError(`${typed} needs a value.`);
    } else if (value === undefined) {
      if (tail) rest.unshift(`-${tail}`);
      value = "true";
    } else if (value !== "true" && value !== "false") {
      throw new FlagError(`${typed} is true or false.`);
    }
    this.#values.set(name, [...this.list(name), value]);
  }

  list(name: string): string[] {
    return this.#values.get(name) ?? [];
  }

  text(name: string): string | undefined {
    return this.list(name).at(-1);
  }

  has(name: string): boolean {
    return this.text(name) === "true";
  }

  number(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    if (!/^-?\d+(?:\.\d+)?$/.test(text)) {
      throw new FlagError(`--${name} needs a number, not "${text}".`);
    }
    return Number(text);
  }

  /** Reads bytes such as `512m` or `1.5gb`; -1 means no limit. */
  size(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const size = parseSize(text);
    if (size === undefined) {
      throw new FlagError(`--${name} needs a size such as 512m, not "${text}".`);
    }
    return size;
  }

  /** Returns the words, of which there must be this many. */
  expect(least: number, most = least): string[] {
    if (this.words.length < least) throw new FlagError("An argument is missing.");
    if (this.words.length > most) throw new FlagError(`Unexpected argument "${this.words[most]}".`);
    return this.words;
  }
}

/** Reads a size, where -1 means no limit. */
export function parseSize(text: string): number | undefined {
  return text === "-1" ? -1 : parseBytes(text);
}

/** Returns flags as the help shows them. */
export function helpOf(table: FlagTable): Options {
  const offered = Object.entries(table).filter(([, { isRefused }]) => !isRefused);
  return Object.fromEntries(offered.map(([name, { short, alias, hasValue }]) => {
    const spec = `${short ? `-${short}, ` : ""}--${name}${hasValue ? " <value>" : ""}`;
    return [spec, alias ? `Also --${alias}.` : ""];
  }));
}

/** Compiles a pattern (Lua 5.1's manual, section 5.4.1) to a list of items. */
import type { Machine } from "./_machine.ts";

const MAX_CAPTURES = 32;
/** More than any text has. Unlike `Infinity`, it keeps the arithmetic in small integers. */
const UNBOUNDED = 2 ** 29;
/** Patterns and sets that are kept, and the longest of them. */
const MAX_CACHED = 512;
const MAX_CACHED_BYTES = 256;

/** A flag for each of the 256 bytes. */
export type ByteSet = Uint8Array;

/** From `min` to `max` bytes of a set. */
export interface Repetition {
  /** Whether it prefers many bytes or few. */
  kind: "greedy" | "lazy";
  set: ByteSet;
  min: number;
  max: number;
  /** The bytes that the rest of the pattern can begin with, if known. */
  follow: ByteSet | undefined;
}

/** One step of a pattern. Patterns have no alternatives, so a match passes all items in order. */
export type Item =
  | { kind: "byte"; set: ByteSet }
  | Repetition
  /** Notes the position. Capture `n` lies between the marks `2n` and `2n + 1`. */
  | { kind: "mark"; mark: number }
  | { kind: "backreference"; capture: number }
  | { kind: "balanced"; opener: number; closer: number }
  | { kind: "frontier"; set: ByteSet }
  | { kind: "end" }
  /** A syntax error, which Lua reports only if a match gets that far. */
  | { kind: "error"; message: string };

/** A compiled pattern. */
export interface Pattern {
  readonly items: Item[];
  readonly captures: ("text" | "position" | "unfinished")[];
  /** The bytes that a match can begin with, if known. */
  firstBytes: ByteSet | undefined;
}

const CLASSES: Readonly<Record<string, RegExp>> = {
  a: /[A-Za-z]/,
  c: /[^ -~\x80-\xff]/,
  d: /\d/,
  l: /[a-z]/,
  p: /[!-/:-@[-`{-~]/,
  s: /[\t-\r ]/,
  u: /[A-Z]/,
  w: /[A-Za-z\d]/,
  x: /[A-Fa-f\d]/,
  z: /\0/,
};

const QUANTIFIERS = new Map<string | undefined, ["greedy" | "lazy", min: number, max: number]>([
  ["*", ["greedy", 0, UNBOUNDED]],
  ["+", ["greedy", 1, UNBOUNDED]],
  ["?", ["greedy", 0, 1]],
  ["-", ["lazy", 0, UNBOUNDED]],
]);

const SET_MEMBER = /%(?<escaped>.)|(?<low>.)(?:-(?<high>.))?/gs;

const cachedSets = new Map<string, ByteSet>();
const cachedPatterns = new Map<string, Pattern>();
const cachedAnchoredPatterns = new Map<string, Pattern>();

/** Keeps a value that is costly to make, within a bound. */
function remember<T>(cache: Map<string, T>, key: string, value: T): T {
  if (cache.size >= MAX_CACHED) cache.clear();
  if (key.length <= MAX_CACHED_BYTES) cache.set(key, value);
  return value;
}

/** Adds what `%` and a character stand for: a class, its complement, or the character itself. */
function addEscaped(set: ByteSet, character: string): void {
  const name = character.toLowerCase();
  const members = CLASSES[name];
  if (members === undefined) {
    set[character.charCodeAt(0)] = 1;
    return;
  }

  for (let byte = 0; byte < set.length; byte++) {
    if (members.test(String.fromCharCode(byte)) === (character === name)) set[byte] = 1;
  }
}

/** Returns the bytes of `x`, `.`, `%x` or `[…]`. */
function bytesOf(source: string, machine: Machine): ByteSet {
  const set = new Uint8Array(256);
  if (source === ".") return set.fill(1);

  const isComplement = source.startsWith("[^");
  const members = source[0] === "[" ? source.slice(isComplement ? 2 : 1, -1) : source;
  for (const match of members.matchAll(SET_MEMBER)) {
    const { escaped, low, high = low } = match.groups!;
    if (escaped !== undefined) addEscaped(set, escaped);
    else set.fill(1, low!.charCodeAt(0), high!.charCodeAt(0) + 1);
    machine.spend(32);
  }
  return isComplement ? set.map((flag) => 1 - flag) : set;
}

class Compiler {
  readonly #source: string;
  readonly #machine: Machine;
  readonly #pattern: Pattern = { items: [], captures: [], firstBytes: undefined };
  #at = 0;

  constructor(source: string, machine: Machine) {
    this.#source = source;
    this.#machine = machine;
  }

  compile(): Pattern {
    const { items } = this.#pattern;
    while (this.#at < this.#source.length && items.at(-1)?.kind !== "error") {
      items.push(this.#item());
      this.#machine.spend(4);
    }

    // From the last item to the first: what must come next?
    let follow: ByteSet | undefined;
    for (const item of items.toReversed()) {
      if (item.kind === "greedy" || item.kind === "lazy") {
        item.follow = follow;
        follow = item.min > 0 ? item.set : undefined;
      } else if (item.kind !== "mark") {
        follow = item.kind === "byte" ? item.set : undefined;
      }
    }
    this.#pattern.firstBytes = follow;
    return this.#pattern;
  }

  #take(text: string): boolean {
    const isNext = this.#source.startsWith(text, this.#at);
    if (isNext) this.#at += text.length;
    return isNext;
  }

  #item(): Item {
    if (this.#take("()")) return this.#beginCapture("position");
    if (this.#take("(")) return this.#beginCapture("unfinished");
    if (this.#take(")")) return this.#endCapture();
    if (this.#take("%b")) return this.#balanced();
    if (this.#take("%f")) return this.#frontier();
    if (this.#at === this.#source.length - 1 && this.#take("$")) return { kind: "end" };
    if (/^%\d/.test(this.#source.slice(this.#at, this.#at + 2))) return this.#backreference();
    return this.#repetition();
  }

  #beginCapture(kind: "position" | "unfinished"): Item {
    const { captures } = this.#pattern;
    if (captures.length === MAX_CAPTURES) return { kind: "error", message: "too many captures" };

    captures.push(kind);
    return { kind: "mark", mark: 2 * (captures.length - 1) };
  }

  #endCapture(): Item {
    const { captures } = this.#pattern;
    const innermost = captures.lastIndexOf("unfinished");
    if (innermost < 0) return { kind: "error", message: "invalid pattern capture" };

    captures[innermost] = "text";
    return { kind: "mark", mark: 2 * innermost + 1 };
  }

  #backreference(): Item {
    const capture = Number(this.#source[this.#at + 1]) - 1;
    this.#at += 2;
    const isFinished = (this.#pattern.captures[capture] ?? "unfinished") !== "unfinished";
    if (!isFinished) return { kind: "error", message: "invalid capture index" };
    return { kind: "backreference", capture };
  }

  #balanced(): Item {
    const opener = this.#source.charCodeAt(this.#at++);
    const closer = this.#source.charCodeAt(this.#at++);
    if (this.#at > this.#source.length) return { kind: "error", message: "unbalanced pattern" };
    return { kind: "balanced", opener, closer };
  }

  #frontier(): Item {
    if (this.#source[this.#at] !== "[") {
      return { kind: "error", message: "missing '[' after '%f' in pattern" };
    }
    const set = this.#set();
    return set === undefined ? this.#malformed() : { kind: "frontier", set };
  }

  #repetition(): Item {
    const set = this.#set();
    if (set === undefined) return this.#malformed();

    const quantifier = QUANTIFIERS.get(this.#source[this.#at]);
    if (quantifier === undefined) return { kind: "byte", set };

    this.#at++;
    const [kind, min, max] = quantifier;
    return { kind, set, min, max, follow: undefined };
  }

  /** The error for a set that the end of the pattern cuts short. */
  #malformed(): Item {
    const fault = this.#source[this.#at] === "%" ? "ends with '%'" : "missing ']'";
    return { kind: "error", message: `malformed pattern (${fault})` };
  }

  /** Reads `x`, `.`, `%x` or `[…]`; undefined if it is incomplete. */
  #set(): ByteSet | undefined {
    const source = this.#source;
    const after = (at: number): number => at + (source[at] === "%" ? 2 : 1);
    let end = after(this.#at);
    if (source[this.#at] === "[") {
      // A set is never empty, so its first member may be `]`.
      end = after(source[end] === "^" ? end + 1 : end);
      while (end < source.length && source[end] !== "]") end = after(end);
      end++;
    }
    if (end > source.length) return undefined;

    const text = source.slice(this.#at, end);
    this.#at = end;
    return cachedSets.get(text) ?? remember(cachedSets, text, bytesOf(text, this.#machine));
  }
}

/** Compiles a pattern, without its `^` if that is an anchor, and tells the machine of the work. */
export function compilePattern(source: string, isAnchored: boolean, machine: Machine): Pattern {
  const cache = isAnchored ? cachedAnchoredPatterns : cachedPatterns;
  return cache.get(source) ??
    remember(cache, source, new Compiler(source.slice(Number(isAnchored)), machine).compile());
}

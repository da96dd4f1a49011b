/**
 * Git's wildcard match: `?`, `*`, `[...]` with ranges and classes, and, when `pathname` is set, `*`
 * that stops at slashes and `**` that does not.
 *
 * A pattern is compiled into runs of fixed length with gaps between them. The outer runs are tied
 * to the ends of the text, and each inner run takes the first place where it fits, so nothing is
 * ever undone. The same search works on two levels: on the bytes of a name, where the gap is `*`,
 * and on the names of a path, where it is `**`.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { ByteString } from "../_bytes.ts";

/** Flags of {@linkcode matchesGlob}. */
export interface GlobFlags {
  /** `*` and `?` do not match a slash, `**` does. Default false. */
  pathname?: boolean;
  /** Ignore the case of ASCII letters. Default false. */
  fold?: boolean;
}

function lower(c: number): number {
  return c >= 65 && c <= 90 ? c + 32 : c;
}

const CLASSES: Record<string, (c: number) => boolean> = {
  alnum: (c) => (c >= 48 && c <= 57) || (c >= 65 && c <= 90) || (c >= 97 && c <= 122),
  alpha: (c) => (c >= 65 && c <= 90) || (c >= 97 && c <= 122),
  blank: (c) => c === 32 || c === 9,
  cntrl: (c) => c < 32 || c === 127,
  digit: (c) => c >= 48 && c <= 57,
  graph: (c) => c > 32 && c < 127,
  lower: (c) => c >= 97 && c <= 122,
  print: (c) => c >= 32 && c < 127,
  punct: (c) =>
    (c > 32 && c < 48) || (c > 57 && c < 65) || (c > 90 && c < 97) || (c > 122 && c < 127),
  space: (c) => c === 32 || (c >= 9 && c <= 13),
  upper: (c) => c >= 65 && c <= 90,
  xdigit: (c) => (c >= 48 && c <= 57) || (c >= 65 && c <= 70) || (c >= 97 && c <= 102),
};

/** A pattern with more runs of stars than this matches nothing. */
const MAX_STARS = 1024;

/** A compiled pattern. */
export type Glob = (text: ByteString) => boolean;

/** The bytes that one position accepts: a single byte, or a table with 1 for each. */
type Atom = number | Uint8Array;
type Token = Atom | "*" | "**" | "/" | "\\/";

const ANY_BYTE = new Uint8Array(256).fill(1);
const TOKEN = /(?<stars>\*+)|(?<slash>\\?\/)|\\.|[^\\]/sy;

/** Splits a pattern into tokens; `undefined` if it is malformed or has too many stars. */
function tokenize(pattern: ByteString, flags: GlobFlags): Token[] | undefined {
  const { pathname = false, fold = false } = flags;
  const tokens: Token[] = [];

  for (TOKEN.lastIndex = 0; TOKEN.lastIndex < pattern.length;) {
    const found = TOKEN.exec(pattern);
    if (found === null) return undefined;

    const { stars, slash } = found.groups!;
    const byte = pattern.charCodeAt(TOKEN.lastIndex - 1);
    if (found[0] === "[") {
      const set = parseBracket(pattern, found.index, fold);
      if (set === undefined) return undefined;
      tokens.push(set.members);
      TOKEN.lastIndex += set.span;
    } else if (slash && pathname) tokens.push(slash as Token);
    else if (stars) tokens.push(stars === "*" ? "*" : "**");
    else if (found[0] === "?") tokens.push(ANY_BYTE);
    else tokens.push(fold ? lower(byte) : byte);
  }

  const gaps = tokens.filter((token) => token === "*" || token === "**");
  return gaps.length > MAX_STARS ? undefined : tokens;
}

/** Makes the test of whether a sequence consists of the runs, with anything between them. */
function withGaps<Part, Sequence extends { length: number }>(
  runs: readonly Part[][],
  fits: (run: Part[], sequence: Sequence, at: number) => boolean,
): (sequence: Sequence) => boolean {
  const first = runs[0]!;
  if (runs.length === 1) {
    return (sequence) => sequence.length === first.length && fits(first, sequence, 0);
  }

  const inner = runs.slice(1, -1);
  const last = runs.at(-1)!;
  return (sequence) => {
    const end = sequence.length - last.length;
    if (end < first.length || !fits(last, sequence, end) || !fits(first, sequence, 0)) return false;

    let at = first.length;
    for (const run of inner) {
      while (at + run.length <= end && !fits(run, sequence, at)) at++;
      at += run.length;
    }
    return at <= end;
  };
}

/** Compiles tokens among which there is no separator of names. */
function nameGlob(tokens: readonly Token[], fold: boolean): Glob {
  const runs: Atom[][] = [[]];
  for (const token of tokens) {
    if (typeof token === "string") runs.push([]);
    else runs.at(-1)!.push(token);
  }

  return withGaps(runs, (run, text: ByteString, at) => {
    for (let i = 0; i < run.length; i++) {
      const atom = run[i]!;
      const byte = fold ? lower(text.charCodeAt(at + i)) : text.charCodeAt(at + i);
      if (typeof atom === "number" ? atom !== byte : atom !== ANY_BYTE && !atom[byte]) return false;
    }
    return true;
  });
}

function pathGlob(tokens: readonly Token[], fold: boolean): Glob {
  const ends = tokens.flatMap((token, at) => token === "/" || token === "\\/" ? at : []);
  const runs: Glob[][] = [[]];
  for (const [i, end] of [...ends, tokens.length].entries()) {
    const name = tokens.slice((ends[i - 1] ?? -1) + 1, end);
    const isGap = name.length === 1 && name[0] === "**";
    // Only with a plain slash after it may a gap stand for no name at all.
    if (!isGap || tokens[end] !== "/") runs.at(-1)!.push(nameGlob(name, fold));
    if (isGap) runs.push([]);
  }

  const matches = withGaps(
    runs,
    (run, names: ByteString[], at) => run.every((glob, i) => glob(names[at + i]!)),
  );
  // The last name rules out most paths, which then need not be split.
  const ending = runs.at(-1)!.at(-1) ?? (() => true);
  const isNameAnywhere = runs.length === 2 && runs[0]!.length === 0 && runs[1]!.length === 1;
  return (path) =>
    ending(path.slice(path.lastIndexOf("/") + 1)) && (isNameAnywhere || matches(path.split("/")));
}

/**
 * Compiles a pattern. The time of a match is bounded by the product of the two lengths. A pattern
 * that is malformed, or has more than 1024 runs of stars, matches nothing.
 */
export function compileGlob(pattern: ByteString, flags: GlobFlags = {}): Glob {
  const tokens = tokenize(pattern, flags);
  if (tokens === undefined) return () => false;
  if (!flags.pathname) return nameGlob(tokens, flags.fold ?? false);

  const glob = pathGlob(tokens, flags.fold ?? false);
  const start = flags.fold ? "" : literalStart(pattern);
  return start === "" ? glob : (path) => path.startsWith(start) && glob(path);
}

/** Recent patterns, compiled for each combination of flags, since most are tried on many names. */
const compiled = new Map<ByteString, Glob[]>();
const MAX_COMPILED_BYTES = 65_536;
let compiledBytes = 0;

/** Whether `text` matches `pattern`. See {@linkcode compileGlob} for the limits. */
export function matchesGlob(
  pattern: ByteString,
  text: ByteString,
  flags: GlobFlags = {},
): boolean {
  const variants = getOrInsert(compiled, pattern, () => {
    compiledBytes += pattern.length;
    if (compiledBytes > MAX_COMPILED_BYTES) {
      compiled.clear();
      compiledBytes = pattern.length;
    }
    return [];
  });

  const variant = (flags.pathname ? 2 : 0) + (flags.fold ? 1 : 0);
  const glob = variants[variant] ??= compileGlob(pattern, flags);
  return glob(text);
}

/** One item of a bracket expression: a class, or a character that may begin a range. */
const BRACKET_ITEM = /\[:(?<name>[^\]]*):\]|(?<low>\\.|[^\\])(?:-(?<high>\\.|[^\\\]]))?/sy;

/** A parsed bracket expression. */
interface ByteSet {
  /** For each byte, 1 if it matches. */
  readonly members: Uint8Array;
  /** The distance from `[` to `]`. */
  readonly span: number;
}

/** Parses the bracket expression at `start`; `undefined` if it is open or has an unknown class. */
function parseBracket(pattern: ByteString, start: number, fold: boolean): ByteSet | undefined {
  const isNegated = pattern[start + 1] === "!" || pattern[start + 1] === "^";
  const members = new Uint8Array(256);

  // The first item may be `]`.
  BRACKET_ITEM.lastIndex = start + (isNegated ? 2 : 1);
  do {
    const item = BRACKET_ITEM.exec(pattern)?.groups;
    if (item === undefined) return undefined;

    if (item.name === undefined) {
      const [low, high] = [item.low!, item.high ?? item.low!].map((text) =>
        text.charCodeAt(text.length - 1)
      );
      members.fill(1, low, Math.max(low!, high!) + 1);
    } else {
      if (!Object.hasOwn(CLASSES, item.name)) return undefined;
      for (let byte = 0; byte < 128; byte++) if (CLASSES[item.name]!(byte)) members[byte] = 1;
    }
  } while (pattern[BRACKET_ITEM.lastIndex] !== "]");

  if (fold) { for (let byte = 65; byte <= 90; byte++) members[lower(byte)]! |= members[byte]!; }
  return {
    members: isNegated ? members.map((member) => member ^ 1) : members,
    span: BRACKET_ITEM.lastIndex - start,
  };
}

/** The part of a pattern before its first wildcard. */
export function literalStart(pattern: ByteString): ByteString {
  return /^[^*?[\\]*/.exec(pattern)![0];
}

/** The pattern that matches only a name. */
export function escapeGlob(name: ByteString): ByteString {
  return name.replace(/[*?[\\]/g, "\\$&");
}

/** Whether a pattern has any wildcard. */
export function hasWildcard(pattern: ByteString): boolean {
  return /[*?[\\]/.test(pattern);
}

/**
 * The changes between two texts, line by line.
 *
 * The lines between the equal ends of the texts get numbers, the same for equal lines.
 * `_alignment.ts` pairs the numbers, what is left over are the changes, and `_placement.ts` moves
 * those to where they read best.
 *
 * @module
 */
import { checkOptions, oneOf, type OptionRules } from "../../_internal/options.ts";
import { type ByteString, fromByteString, toByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { align, UNMATCHED } from "./_alignment.ts";
import { placeChanges, type TextPair } from "./_placement.ts";
import { bytesOfLines, equalLines, Lines, linesWithin, wordsOf } from "./lines.ts";

/**
 * The rules for comparing lines and placing changes.
 *
 * @category Diffs and merges
 */
export interface LineDiffOptions {
  /** Ignores all white space, like `-w`. @default {false} */
  ignoreAllSpace?: boolean;
  /** Ignores changes in the amount of white space, like `-b`. @default {false} */
  ignoreSpaceChange?: boolean;
  /** Ignores white space at the end of a line. @default {false} */
  ignoreSpaceAtEol?: boolean;
  /** Ignores a carriage return at the end of a line. @default {false} */
  ignoreCrAtEol?: boolean;
  /** Ignores changes whose lines are all blank. @default {false} */
  ignoreBlankLines?: boolean;
  /** Finds the smallest diff, however long that takes. @default {false} */
  minimal?: boolean;
  /** Place a block that could sit at several lines by its indentation. Default true. */
  indentHeuristic?: boolean;
  /**
   * `myers`, the default, looks for the fewest changed lines. `patience` first pairs the lines that
   * are unique in each text, and `histogram` also pairs rare ones.
   *
   * @default {`"myers"`, or `"patience"` with `anchors`}
   */
  algorithm?: "myers" | "patience" | "histogram";
  /**
   * A line that starts with one of these, and that each text has once, is kept unchanged.
   *
   * @default {none}
   */
  anchors?: readonly ByteString[];
}

/** The rules for {@linkcode LineDiffOptions}. */
export const LINE_DIFF_RULES: OptionRules<LineDiffOptions> = {
  ignoreAllSpace: "boolean",
  ignoreSpaceChange: "boolean",
  ignoreSpaceAtEol: "boolean",
  ignoreCrAtEol: "boolean",
  ignoreBlankLines: "boolean",
  minimal: "boolean",
  indentHeuristic: "boolean",
  algorithm: oneOf("myers", "patience", "histogram"),
  anchors: "strings",
};

/** Makes a wrong option a `GitError`. */
export const USAGE_POLICY = { error: (message: string) => new GitError("usage", message) };

/** The options of {@linkcode compareLines}. */
interface ComparisonOptions extends LineDiffOptions {
  /**
   * The caller follows lines from one text to the other, as merges and `blame` do. Where lines
   * repeat, it gets the likeliest changes, even if others are shorter.
   */
  traces?: boolean;
}

/**
 * One change: `oldCount` lines at `oldStart` become `newCount` lines at `newStart` (0-based).
 *
 * @category Diffs and merges
 */
export interface LineChange {
  /** First line removed. */
  oldStart: number;
  /** How many lines are removed. */
  oldCount: number;
  /** First line added. */
  newStart: number;
  /** How many lines are added. */
  newCount: number;
  /** A change in blank lines only, when those are ignored. */
  ignored: boolean;
}

/** How often a line may occur and still be paired before the others. */
const LANDMARK_OCCURRENCES = { myers: 0, patience: 1, histogram: 4 };

/**
 * The changes between two texts, in order. At least one unchanged line separates two of them.
 *
 * @throws {GitError} With the code `usage` for an unknown option or a wrong value.
 *
 * @example
 * ```ts
 * import { diffLines, fromByteString, Lines } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const after = fromByteString("one\n2\nthree\n");
 * const [change] = diffLines(fromByteString("one\ntwo\nthree\n"), after);
 * assertEquals(new Lines(after).text(change!.newStart), "2\n");
 * ```
 *
 * @category Diffs and merges
 */
export function diffLines(
  before: Uint8Array,
  after: Uint8Array,
  options: LineDiffOptions = {},
): LineChange[] {
  options = checkOptions("diffLines()", options, LINE_DIFF_RULES, USAGE_POLICY);
  return compareLines(new Lines(before), new Lines(after), options);
}

/** {@linkcode diffLines} for texts that are cut into lines already. */
export function compareLines(
  before: Lines,
  after: Lines,
  options: ComparisonOptions = {},
): LineChange[] {
  const texts = { old: before, new: after };
  const isEqual = ignoresSpace(options)
    ? (lines: Lines, i: number, j: number) =>
      withoutIgnoredSpace(lines.text(i), options) === withoutIgnoredSpace(lines.text(j), options)
    : (lines: Lines, i: number, j: number) => equalLines(lines, i, lines, j);
  const changes = placeChanges(
    findChanges(texts, options),
    { ...texts, isEqual },
    options.indentHeuristic !== false,
  );

  if (options.ignoreBlankLines) {
    for (const change of changes) {
      change.ignored = areEmpty(before, change.oldStart, change.oldCount, options) &&
        areEmpty(after, change.newStart, change.newCount, options);
    }
  }
  return changes;
}

function ignoresSpace(options: LineDiffOptions): boolean {
  const { ignoreAllSpace, ignoreSpaceChange, ignoreSpaceAtEol, ignoreCrAtEol } = options;
  return Boolean(ignoreAllSpace || ignoreSpaceChange || ignoreSpaceAtEol || ignoreCrAtEol);
}

/**
 * Takes the white space that the options ignore out of one or more lines. Whether the last ends in
 * a line feed is a matter of white space too, so it always gets one.
 */
export function withoutIgnoredSpace(lines: ByteString, options: LineDiffOptions): ByteString {
  if (!ignoresSpace(options)) return lines;

  const text = lines.endsWith("\n") ? lines : `${lines}\n`;
  if (options.ignoreAllSpace) return text.replace(/[ \t\r]+/g, "");
  if (options.ignoreSpaceChange) {
    return text.replace(/[ \t\r]{2,}|[\t\r]/g, " ").replaceAll(" \n", "\n");
  }
  // The lookbehind keeps a long run of spaces from being tried at each of its places.
  if (options.ignoreSpaceAtEol) return text.replace(/(?<![ \t\r])[ \t\r]+\n/g, "\n");
  return text.replaceAll("\r\n", "\n");
}

function areEmpty(lines: Lines, start: number, count: number, options: LineDiffOptions): boolean {
  for (let i = start; i < start + count; i++) {
    if (withoutIgnoredSpace(lines.text(i), options) !== "\n") return false;
  }
  return true;
}

/** Some lines of a text, as they are compared. */
function excerpt(lines: Lines, start: number, count: number, options: LineDiffOptions): Lines {
  if (!ignoresSpace(options)) {
    return new Lines(lines.data, lines.starts.subarray(start, start + count + 1));
  }
  const text = toByteString(bytesOfLines(lines, start, start + count));
  return new Lines(fromByteString(withoutIgnoredSpace(text, options)));
}

function findChanges(texts: TextPair, options: ComparisonOptions): LineChange[] {
  const { head, tail } = equalEnds(texts);
  const oldCount = texts.old.count - head - tail;
  const newCount = texts.new.count - head - tail;
  if (oldCount === 0 && newCount === 0) return [];
  if (oldCount === 0 || newCount === 0) {
    return [{ oldStart: head, oldCount, newStart: head, newCount, ignored: false }];
  }

  const { anchors, algorithm = anchors?.length ? "patience" : "myers" } = options;
  const table = new LineNumbers(excerpt(texts.old, head, oldCount, options));
  const newNumbers = table.lookUp(excerpt(texts.new, head, newCount, options));
  const partners = align(table.numbers, newNumbers, oldCount + 1, {
    landmarkOccurrences: LANDMARK_OCCURRENCES[algorithm] ?? 0,
    minimal: options.minimal === true,
    traces: options.traces === true,
    isAnchor: anchors && ((x) => anchors.some((text) => texts.old.text(head + x).startsWith(text))),
  });

  const changes: LineChange[] = [];
  let nextX = 0;
  let nextY = 0;
  for (let x = 0; x <= oldCount; x++) {
    const y = x < oldCount ? partners[x]! : newCount;
    if (y === UNMATCHED) continue;
    if (x > nextX || y > nextY) {
      changes.push({
        oldStart: head + nextX,
        oldCount: x - nextX,
        newStart: head + nextY,
        newCount: y - nextY,
        ignored: false,
      });
    }
    nextX = x + 1;
    nextY = y + 1;
  }
  return changes;
}

/** How many lines both texts start with, and how many of the others they end with. */
function equalEnds({ old: a, new: b }: TextPair): { head: number; tail: number } {
  const most = Math.min(a.count, b.count);

  // Most lines of two versions are in their equal ends. Whole words get near their limits quickly.
  const { front, back } = equalWords(a.data, b.data);

  let head = Math.max(0, linesWithin(a, front) - 1);
  while (head < most && equalLines(a, head, b, head)) head++;

  let tail = Math.min(most - head, Math.max(0, a.count - linesWithin(a, a.data.length - back) - 1));
  while (head + tail < most && equalLines(a, a.count - 1 - tail, b, b.count - 1 - tail)) tail++;
  return { head, tail };
}

/** How many bytes, in words of four, both arrays start with and end with. The two may overlap. */
function equalWords(a: Uint8Array, b: Uint8Array): { front: number; back: number } {
  const x = wordsOf(a);
  const y = wordsOf(b);
  const last = Math.min(a.length, b.length) - 4;

  let front = 0;
  while (front <= last && x.getInt32(front) === y.getInt32(front)) front += 4;

  const lastOfA = a.length - 4;
  const lastOfB = b.length - 4;
  let back = 0;
  while (back <= last && x.getInt32(lastOfA - back) === y.getInt32(lastOfB - back)) back += 4;
  return { front, back };
}

/**
 * Numbers the lines of a text and of its later versions, as {@linkcode LineNumbers} does. Only the
 * lines that a version's changes add are looked up.
 */
export function numberVersions(
  text: Lines,
  versions: readonly { lines: Lines; changes: readonly LineChange[] }[],
  options: LineDiffOptions,
): { numbers: Int32Array; versions: Int32Array[] } {
  const table = new LineNumbers(excerpt(text, 0, text.count, options));
  const { numbers } = table;

  const numberVersion = (lines: Lines, changes: readonly LineChange[]): Int32Array => {
    const version = new Int32Array(lines.count);
    let [x, y] = [0, 0];
    for (const { oldStart, oldCount, newStart, newCount } of changes) {
      version.set(numbers.subarray(x, oldStart), y);
      if (newCount > 0) {
        version.set(table.lookUp(excerpt(lines, newStart, newCount, options)), newStart);
      }
      [x, y] = [oldStart + oldCount, newStart + newCount];
    }
    version.set(numbers.subarray(x), y);
    return version;
  };
  return { numbers, versions: versions.map(({ lines, changes }) => numberVersion(lines, changes)) };
}

/** Numbers lines by the place of the first equal line in a text, or its count if it has none. */
class LineNumbers {
  /** The numbers of the text's own lines. */
  readonly numbers: Int32Array;
  readonly #text: Lines;
  /** An open hash table, at most half full, of numbers plus 1. */
  readonly #table: Int32Array;
  readonly #bits: number;

  constructor(text: Lines) {
    this.#text = text;
    this.#bits = 33 - Math.clz32(text.count);
    this.#table = new Int32Array(2 ** this.#bits);
    this.numbers = new Int32Array(text.count);

    const words = wordsOf(text.data);
    for (let x = 0; x < text.count; x++) {
      this.numbers[x] = (this.#table[this.#slotOf(text, words, x)] ||= x + 1) - 1;
    }
  }

  /** Returns the numbers of other lines. */
  lookUp(lines: Lines): Int32Array {
    const numbers = new Int32Array(lines.count);
    const words = wordsOf(lines.data);
    for (let y = 0; y < numbers.length; y++) {
      numbers[y] = (this.#table[this.#slotOf(lines, words, y)]! || this.#text.count + 1) - 1;
    }
    return numbers;
  }

  #slotOf(lines: Lines, words: DataView, i: number): number {
    const table = this.#table;
    let slot = hashBytes(words, lines.starts[i]!, lines.starts[i + 1]!) >>> (32 - this.#bits);
    while (table[slot] !== 0 && !equalLines(this.#text, table[slot]! - 1, lines, i)) {
      slot = (slot + 1) & (table.length - 1);
    }
    return slot;
  }
}

/** A multiplicative hash (Knuth), whose high bits are the good ones. It takes four bytes a step. */
function hashBytes(words: DataView, start: number, end: number): number {
  let hash = 0;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    hash = Math.imul((hash ^ (hash >>> 15)) + words.getInt32(at, true) + 1, 0x9e3779b1);
  }
  for (; at < end; at++) hash = Math.imul(hash + words.getUint8(at) + 1, 0x9e3779b1);
  return hash;
}

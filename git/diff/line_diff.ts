/**
 * The changes between two texts, line by line.
 *
 * The lines between the equal ends of the texts get numbers, the same for equal lines.
 * `_alignment.ts` pairs the numbers, what is left over are the changes, and `_placement.ts` moves
 * those to where they read best.
 *
 * @module
 */
import { type ByteString, fromByteString, toByteString } from "../_bytes.ts";
import { align, UNMATCHED } from "./_alignment.ts";
import { placeChanges, type TextPair } from "./_placement.ts";
import { bytesOfLines, equalLines, Lines, linesWithin } from "./lines.ts";

/** The rules for comparing lines and placing changes. */
export interface LineDiffOptions {
  /** `-w` */
  ignoreAllSpace?: boolean;
  /** `-b` */
  ignoreSpaceChange?: boolean;
  /** `--ignore-space-at-eol` */
  ignoreSpaceAtEol?: boolean;
  /** `--ignore-cr-at-eol` */
  ignoreCrAtEol?: boolean;
  /** `--ignore-blank-lines` */
  ignoreBlankLines?: boolean;
  /** Spend any amount of time on the smallest script. */
  minimal?: boolean;
  /** Place a block that could sit at several lines by its indentation. Default true. */
  indentHeuristic?: boolean;
  /** Has no effect: the equal ends of the texts are always skipped. */
  trimTail?: boolean;
  /**
   * `myers`, the default, looks for the fewest changed lines. `patience` first pairs the lines that
   * each text has once, and `histogram` also those that both have equally seldom.
   */
  algorithm?: "myers" | "patience" | "histogram";
  /** A line that starts with one of these, and that each text has once, is kept unchanged. */
  anchors?: readonly ByteString[];
}

/** One change: `oldCount` lines at `oldStart` become `newCount` lines at `newStart` (0-based). */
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
 * @example
 * ```ts
 * import { diffLines, fromByteString, Lines } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const after = fromByteString("one\n2\nthree\n");
 * const [change] = diffLines(fromByteString("one\ntwo\nthree\n"), after);
 * assertEquals(new Lines(after).text(change!.newStart), "2\n");
 * ```
 */
export function diffLines(
  before: Uint8Array,
  after: Uint8Array,
  options: LineDiffOptions = {},
): LineChange[] {
  return compareLines(new Lines(before), new Lines(after), options);
}

/** {@linkcode diffLines} for texts that are cut into lines already. */
export function compareLines(
  before: Lines,
  after: Lines,
  options: LineDiffOptions = {},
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

function findChanges(texts: TextPair, options: LineDiffOptions): LineChange[] {
  const { head, tail } = equalEnds(texts);
  const oldCount = texts.old.count - head - tail;
  const newCount = texts.new.count - head - tail;
  if (oldCount === 0 && newCount === 0) return [];
  if (oldCount === 0 || newCount === 0) {
    return [{ oldStart: head, oldCount, newStart: head, newCount, ignored: false }];
  }

  const { anchors, algorithm = anchors?.length ? "patience" : "myers" } = options;
  const { a, b } = numberLines(
    excerpt(texts.old, head, oldCount, options),
    excerpt(texts.new, head, newCount, options),
  );
  const partners = align(a, b, oldCount + 1, {
    landmarkOccurrences: LANDMARK_OCCURRENCES[algorithm] ?? 0,
    minimal: options.minimal === true,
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
  const x = new DataView(a.buffer, a.byteOffset, a.length);
  const y = new DataView(b.buffer, b.byteOffset, b.length);
  const last = Math.min(a.length, b.length) - 4;

  let front = 0;
  while (front <= last && x.getInt32(front) === y.getInt32(front)) front += 4;

  const lastOfA = a.length - 4;
  const lastOfB = b.length - 4;
  let back = 0;
  while (back <= last && x.getInt32(lastOfA - back) === y.getInt32(lastOfB - back)) back += 4;
  return { front, back };
}

/** Numbers lines by the place of the first equal line in `before`, or its count if it has none. */
function numberLines(before: Lines, after: Lines): { a: Int32Array; b: Int32Array } {
  // An open hash table, at most half full, of numbers plus 1.
  const bits = 33 - Math.clz32(before.count);
  const table = new Int32Array(2 ** bits);
  const slotOf = (lines: Lines, i: number): number => {
    let slot = hashLine(lines, i) >>> (32 - bits);
    while (table[slot] !== 0 && !equalLines(before, table[slot]! - 1, lines, i)) {
      slot = (slot + 1) & (table.length - 1);
    }
    return slot;
  };

  const a = new Int32Array(before.count);
  for (let x = 0; x < a.length; x++) a[x] = (table[slotOf(before, x)] ||= x + 1) - 1;

  const b = new Int32Array(after.count);
  for (let y = 0; y < b.length; y++) b[y] = (table[slotOf(after, y)]! || before.count + 1) - 1;
  return { a, b };
}

/** A multiplicative hash (Knuth), whose high bits are the good ones. */
function hashLine({ data, starts }: Lines, i: number): number {
  const end = starts[i + 1]!;
  let hash = 0;
  for (let at = starts[i]!; at < end; at++) hash = Math.imul(hash + data[at]! + 1, 0x9e3779b1);
  return hash;
}

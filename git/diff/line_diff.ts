/**
 * The changes between two texts, line by line.
 *
 * The lines between the equal ends of the texts get numbers, the same for equal lines.
 * `_alignment.ts` pairs the numbers, what is left over are the changes, and `_placement.ts` moves
 * those to where they read best.
 *
 * @module
 */
import { type ByteString, fromByteString, trimSpaceEnd } from "../_bytes.ts";
import { align, UNMATCHED } from "./_alignment.ts";
import { placeChanges, type TextPair } from "./_placement.ts";
import { equalLines, Lines } from "./lines.ts";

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

/** The changes between two texts, in order. At least one unchanged line separates two of them. */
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
  const shown = { old: before, new: after };
  const compared = { old: comparableText(before, options), new: comparableText(after, options) };

  const changes = placeChanges(
    findChanges(compared, before, options),
    compared,
    options.indentHeuristic === false ? undefined : shown,
  );

  if (options.ignoreBlankLines) {
    for (const change of changes) {
      change.ignored = areEmpty(compared.old, change.oldStart, change.oldCount) &&
        areEmpty(compared.new, change.newStart, change.newCount);
    }
  }
  return changes;
}

/** The text by which a line is compared under whitespace options. */
export function comparableLine(line: ByteString, options: LineDiffOptions): ByteString {
  if (options.ignoreAllSpace) return line.replace(/[ \t\r\n]+/g, "");
  if (options.ignoreSpaceChange) return trimSpaceEnd(line).replace(/[ \t\r]+/g, " ");
  if (options.ignoreSpaceAtEol) return trimSpaceEnd(line);
  return options.ignoreCrAtEol ? line.replace(/\r?\n$/, "") : line;
}

function comparableText(lines: Lines, options: LineDiffOptions): Lines {
  const { ignoreAllSpace, ignoreSpaceChange, ignoreSpaceAtEol, ignoreCrAtEol } = options;
  if (!(ignoreAllSpace || ignoreSpaceChange || ignoreSpaceAtEol || ignoreCrAtEol)) return lines;

  let text = "";
  for (let i = 0; i < lines.count; i++) text += `${comparableLine(lines.text(i), options)}\n`;
  return new Lines(fromByteString(text));
}

function areEmpty(lines: Lines, start: number, count: number): boolean {
  for (let i = start; i < start + count; i++) if (lines.text(i) !== "\n") return false;
  return true;
}

function findChanges(texts: TextPair, shownOld: Lines, options: LineDiffOptions): LineChange[] {
  const { head, tail } = equalEnds(texts);
  const oldCount = texts.old.count - head - tail;
  const newCount = texts.new.count - head - tail;
  if (oldCount === 0 && newCount === 0) return [];
  if (oldCount === 0 || newCount === 0) {
    return [{ oldStart: head, oldCount, newStart: head, newCount, ignored: false }];
  }

  const { anchors, algorithm = anchors?.length ? "patience" : "myers" } = options;
  const { a, b } = numberLines(texts, head, oldCount, newCount);
  const partners = align(a, b, oldCount + 1, {
    landmarkOccurrences: LANDMARK_OCCURRENCES[algorithm] ?? 0,
    minimal: options.minimal === true,
    isAnchor: anchors && ((x) => anchors.some((text) => shownOld.text(head + x).startsWith(text))),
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

  let head = 0;
  while (head < most && equalLines(a, head, b, head)) head++;

  let tail = 0;
  while (head + tail < most && equalLines(a, a.count - 1 - tail, b, b.count - 1 - tail)) tail++;
  return { head, tail };
}

/**
 * Numbers the lines from `start` on. A line's number is the place of the first old line like it,
 * or `oldCount` if there is none.
 */
function numberLines(texts: TextPair, start: number, oldCount: number, newCount: number) {
  // An open hash table, at most half full, of numbers plus 1.
  const bits = 33 - Math.clz32(oldCount);
  const table = new Int32Array(2 ** bits);
  const slotOf = (lines: Lines, i: number): number => {
    let slot = hashLine(lines, i) >>> (32 - bits);
    while (table[slot] !== 0 && !equalLines(texts.old, start + table[slot]! - 1, lines, i)) {
      slot = (slot + 1) & (table.length - 1);
    }
    return slot;
  };

  const a = new Int32Array(oldCount);
  for (let x = 0; x < oldCount; x++) a[x] = (table[slotOf(texts.old, start + x)] ||= x + 1) - 1;

  const b = new Int32Array(newCount);
  for (let y = 0; y < newCount; y++) {
    b[y] = (table[slotOf(texts.new, start + y)]! || oldCount + 1) - 1;
  }
  return { a, b };
}

/** A multiplicative hash (Knuth), whose high bits are the good ones. */
function hashLine({ data, starts }: Lines, i: number): number {
  const end = starts[i + 1]!;
  let hash = 0;
  for (let at = starts[i]!; at < end; at++) hash = Math.imul(hash + data[at]! + 1, 0x9e3779b1);
  return hash;
}

/**
 * A text cut into lines, which stay in the text's own bytes.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";

const LINE_FEED = 10;

/**
 * A text cut into lines.
 *
 * @example
 * ```ts
 * import { fromByteString, Lines } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(new Lines(fromByteString("one\ntwo\n")).count, 2);
 * ```
 *
 * @category Diffs and merges
 */
export class Lines {
  /** The bytes. */
  readonly data: Uint8Array;
  /** Start of each line, and the length of the text at the end. */
  readonly starts: Int32Array;
  /** How many lines; a last one without a line feed counts. */
  readonly count: number;

  /** Finds the lines of a text; `starts` are their starts where those are known already. */
  constructor(data: Uint8Array, starts?: Int32Array) {
    this.data = data;
    this.starts = starts ?? lineStarts(data);
    this.count = this.starts.length - 1;
  }

  /** A line with its line feed. */
  text(i: number): ByteString {
    return toByteString(this.data, this.starts[i]!, this.starts[i + 1]!);
  }
}

function lineStarts(data: Uint8Array): Int32Array {
  let starts = new Int32Array(16 + (data.length >> 4));
  let count = 1;
  const words = wordsOf(data);
  const lastWord = data.length - 4;

  for (let at = 0; at < data.length; at++) {
    while (at < lastWord && !hasLineFeed(words.getInt32(at, true))) at += 4;
    if (data[at] !== LINE_FEED) continue;
    if (count + 1 === starts.length) {
      const larger = new Int32Array(2 * starts.length);
      larger.set(starts);
      starts = larger;
    }
    starts[count++] = at + 1;
  }

  if (starts[count - 1]! < data.length) starts[count++] = data.length;
  return starts.subarray(0, count);
}

/** Whether one of four bytes is a line feed (Warren, "Hacker's Delight", section 6-1). */
function hasLineFeed(word: number): boolean {
  const differences = word ^ 0x0a0a0a0a;
  return ((differences - 0x01010101) & ~differences & 0x80808080) !== 0;
}

/** Returns a view that reads four bytes at a time. */
export function wordsOf(data: Uint8Array): DataView {
  return new DataView(data.buffer, data.byteOffset, data.length);
}

/** The bytes of the lines from `start` up to `end`. */
export function bytesOfLines(lines: Lines, start: number, end: number): Uint8Array {
  return lines.data.subarray(lines.starts[start]!, lines.starts[end]!);
}

/** Whether line `i` of `a` has the same bytes as line `j` of `b`. */
export function equalLines(a: Lines, i: number, b: Lines, j: number): boolean {
  const startA = a.starts[i]!;
  const startB = b.starts[j]!;
  const length = a.starts[i + 1]! - startA;
  if (length !== b.starts[j + 1]! - startB) return false;

  const dataA = a.data;
  const dataB = b.data;
  let same = 0;
  while (same < length && dataA[startA + same] === dataB[startB + same]) same++;
  return same === length;
}

/** How many lines lie wholly inside the first `byteCount` bytes. */
export function linesWithin({ starts, count }: Lines, byteCount: number): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (starts[middle]! <= byteCount) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** The columns of white space in front of a line's text, or `undefined` for a blank line. */
export function indentationOf({ data, starts }: Lines, i: number): number | undefined {
  let columns = 0;
  for (let at = starts[i]!; at < starts[i + 1]!; at++) {
    const byte = data[at];
    if (byte === 32) columns++;
    else if (byte === 9) columns += 8 - columns % 8;
    else if (byte !== LINE_FEED && byte !== 13) return columns;
  }
  return undefined;
}

/** Whether a line has nothing but white space. */
export function isBlankLine(lines: Lines, i: number): boolean {
  return indentationOf(lines, i) === undefined;
}

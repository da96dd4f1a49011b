/** Ranges of keys as Latin-1 texts, which compare as their bytes do. */
import { Buffer } from "node:buffer";
import { partitionPoint } from "../_internal/partition_point.ts";
import { textOf } from "./_bytes.ts";
import type { Bounds } from "./_range.ts";

export function bytesOf(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "latin1"));
}

/** A range of texts; `from` inclusive, `to` exclusive and undefined for no end. */
export interface TextRange {
  readonly from: string;
  readonly to: string | undefined;
}

export function rangeOf({ from, to }: Bounds): TextRange {
  return { from: from ? textOf(from) : "", to: to && textOf(to) };
}

/** Ranges in order, those that touch joined. */
export function joined(ranges: TextRange[]): TextRange[] {
  ranges.sort((a, b) => a.from < b.from ? -1 : a.from > b.from ? 1 : 0);
  const result: TextRange[] = [];
  for (const range of ranges) {
    const last = result[result.length - 1];
    if (!last || last.to !== undefined && range.from > last.to) result.push(range);
    else if (last.to !== undefined && (range.to === undefined || range.to > last.to)) {
      result[result.length - 1] = { from: last.from, to: range.to };
    }
  }
  return result;
}

/** Puts a range among others that are in order and don't touch. */
export function addRange(ranges: TextRange[], range: TextRange): void {
  const low = partitionPoint(0, ranges.length, (at) => {
    const { to } = ranges[at]!;
    return to !== undefined && to < range.from;
  });
  let end = low;
  while (end < ranges.length && (range.to === undefined || ranges[end]!.from <= range.to)) end++;
  ranges.splice(low, end - low, ...joined([...ranges.slice(low, end), range]));
}

/** Of ranges in order that don't touch, the one that holds `text`. */
export function holding(ranges: readonly TextRange[], text: string): TextRange | undefined {
  const low = partitionPoint(0, ranges.length, (at) => ranges[at]!.from <= text);
  const range = ranges[low - 1];
  return range && (range.to === undefined || text < range.to) ? range : undefined;
}

/** Operations shared by strings of characters, bytes and bits. */
import { SqlError } from "../sql_error.ts";
import { checkLength } from "../types/errors.ts";
import { characterCount, sliceCharacters } from "../types/text.ts";
import type { Value } from "../types/type.ts";
import { checkInt4 } from "./integer.ts";
import type { Library } from "./library.ts";

export interface Sequence<T> {
  length(value: T): number;
  slice(value: T, start: number, end?: number): T;
  concat(parts: T[]): T;
  /** Counts from 1; 0 if `part` does not occur. */
  position(value: T, part: T): number;
}

/** Like `join`, within the limit on lengths. */
export function joinText(parts: readonly string[], separator = ""): string {
  checkLength(parts.reduce((length, part) => length + part.length + separator.length, 0));
  return parts.join(separator);
}

export const CHARACTERS: Sequence<string> = {
  length: characterCount,
  slice: sliceCharacters,
  concat: joinText,
  position(value, part) {
    const at = value.indexOf(part);
    return at < 0 ? 0 : characterCount(value.slice(0, at)) + 1;
  },
};

function checkCount(count: number): number {
  if (count < 0) throw new SqlError("22011", "negative substring length not allowed");
  return count;
}

export function defineSequence<T extends Value>(
  library: Library,
  type: string,
  { length, slice, concat, position }: Sequence<T>,
): void {
  const substring = (value: T, start: number, count = Infinity) =>
    slice(value, Math.max(start - 1, 0), Math.max(start - 1 + checkCount(count), 0));
  library.scalar(`length(${type}) -> int4`, length);
  // That of text depends on the collation.
  if (type !== "text") library.scalar(`position(${type}, ${type}) -> int4`, position);
  library.scalar(
    `substring${type === "bit" ? "" : "|substr"}(${type}, int4 [, int4]) -> ${type}`,
    substring,
  );
  library.scalar(
    `overlay(${type}, ${type}, int4 [, int4]) -> ${type}`,
    (value, part, start, count = length(part)) =>
      concat([substring(value, 1, start - 1), part, substring(value, checkInt4(start + count))]),
  );
}

/** The names of the trimming functions, and whether each trims the start and the end. */
export const TRIMS = [["btrim", true, true], ["ltrim", true, false], [
  "rtrim",
  false,
  true,
]] as const;

/** The range that is left of `items` without the unwanted ones at the chosen ends. */
export function trimmedRange<T>(
  items: ArrayLike<T>,
  unwanted: Iterable<T>,
  leading: boolean,
  trailing: boolean,
): [number, number] {
  const set = new Set(unwanted);
  let start = 0;
  let end = items.length;
  while (leading && start < end && set.has(items[start]!)) start++;
  while (trailing && start < end && set.has(items[end - 1]!)) end--;
  return [start, end];
}

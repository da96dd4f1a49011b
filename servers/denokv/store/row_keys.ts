/**
 * How the rows of keys are named in a store's `kv` database:
 *
 * ```text
 * 0x01 | key, with each 0x00 written as 0x00 0xff | 0x00 0x01 | suffix
 * ```
 *
 * Rows sort by key and then by suffix, and no key's rows begin with those of another. Names that
 * start with 0x00 hold the store's own records.
 */
import type { Span } from "./contract.ts";

const ROWS = 1;
const ROWS_END = Uint8Array.of(ROWS + 1);

/** Returns the name of a row, whose last `suffixBytes` bytes are left for the caller to fill. */
export function rowOf(key: Uint8Array, suffixBytes = 0): Uint8Array<ArrayBuffer> {
  let length = key.length + 3;
  for (let i = 0; i < key.length; i++) if (key[i] === 0) length++;
  const row = new Uint8Array(length + suffixBytes);
  row[0] = ROWS;
  let at = 1;
  for (let i = 0; i < key.length; i++) {
    if ((row[at++] = key[i]!) === 0) row[at++] = 0xff;
  }
  row[at + 1] = 1;
  return row;
}

/** Returns the offset of the suffix in a row's name. */
export function suffixStart(row: Uint8Array): number {
  let at = 1;
  while (at < row.length && (row[at] !== 0 || row[at + 1] !== 1)) at++;
  return at + 2;
}

/** Returns the key that a row belongs to. */
export function keyOf(row: Uint8Array): Uint8Array<ArrayBuffer> {
  const end = suffixStart(row) - 2;
  let length = 0;
  for (let at = 1; at < end; at += row[at] === 0 ? 2 : 1) length++;
  const key = new Uint8Array(length);
  for (let at = 1, i = 0; at < end; at += row[at] === 0 ? 2 : 1) key[i++] = row[at]!;
  return key;
}

/** Returns the bounds of the rows of a span's keys. */
export function rowsOf({ start, end }: Span): { from: Uint8Array; to: Uint8Array } {
  return { from: rowOf(start), to: end.length === 0 ? ROWS_END : rowOf(end) };
}

// The size that PostgreSQL gives an entry of a B-tree, which must fit a third of a page. The engine has no
// such limit of its own, but an entry that passes in a test must not fail in production.
import { baseType, type Expr } from "../plan/expr.ts";
import type { Row } from "../plan/rows.ts";
import { encodeUtf8 } from "../types/binary.ts";
import { bytea, type Type } from "../types/mod.ts";

/** The largest entry of a B-tree. */
export const MAX_BTREE_ENTRY_BYTES = 2704;
/** The largest entry of any index. */
export const MAX_ENTRY_BYTES = 8191;
/** Longer values are compressed. */
const COMPRESSION_THRESHOLD_BYTES = 510;

// The format of pglz, PostgreSQL's default compression (`src/common/pg_lzcompress.c`), is a series of
// literal bytes and references to earlier text, with one bit for each that tells which it is.
const WINDOW_BYTES = 0xfff;
const MAX_MATCH_BYTES = 273;
const MAX_SHORT_MATCH_BYTES = 17;
/** The format allows three bytes, but PostgreSQL seldom finds a repetition that short. */
const MIN_MATCH_BYTES = 4;
/** A value that has no repetition this early is stored as it is. */
const FIRST_MATCH_BY_BYTES = 1024;

/**
 * The length that ends PostgreSQL's search, by the number of places that it has tried: 128 bytes at
 * first and a tenth less each time, down to 9. The sizes in its errors depend on this.
 */
const SUFFICIENT_BYTES = [128];
for (let bytes = 128; bytes >= 10;) SUFFICIENT_BYTES.push(bytes -= Math.floor(bytes / 10));

/** For each position, the distance to the last one that starts with the same four bytes. */
function distancesOf(bytes: Uint8Array): Uint16Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const distances = new Uint16Array(bytes.length).fill(WINDOW_BYTES);
  const inWindow = new Map<number, number>();

  for (let at = 0; at + MIN_MATCH_BYTES <= bytes.length; at++) {
    const start = view.getInt32(at);
    const last = inWindow.get(start);
    if (last !== undefined) distances[at] = at - last;
    inWindow.set(start, at);

    const leaving = at - WINDOW_BYTES;
    if (leaving >= 0 && inWindow.get(view.getInt32(leaving)) === leaving) {
      inWindow.delete(view.getInt32(leaving));
    }
  }

  return distances;
}

/** Yields how many bytes at `at` repeat each earlier place in the window, the nearest first. */
function* repetitions(bytes: Uint8Array, distances: Uint16Array, at: number): Generator<number> {
  const limit = Math.min(MAX_MATCH_BYTES, bytes.length - at);

  for (let back = distances[at]!; back < WINDOW_BYTES; back += distances[at - back]!) {
    let length = MIN_MATCH_BYTES;
    while (length < limit && bytes[at + length] === bytes[at + length - back]) length++;
    yield length;
  }
}

/** The length that PostgreSQL settles for; 0 if there is none. */
function chosenLength(lengths: Iterable<number>): number {
  let longest = 0;
  let tried = 0;

  for (const length of lengths) {
    longest = Math.max(longest, length);
    if (longest >= (SUFFICIENT_BYTES[tried++] ?? SUFFICIENT_BYTES.at(-1)!)) break;
  }

  return longest;
}

/** The length of the bytes under pglz, unless that saves less than a quarter. */
function compressedLength(bytes: Uint8Array): number | undefined {
  const distances = distancesOf(bytes);
  let bits = 0;
  let hasRepetition = false;

  for (let at = 0; at < bytes.length;) {
    if (!hasRepetition && bits >= 8 * FIRST_MATCH_BY_BYTES) return undefined;
    const length = chosenLength(repetitions(bytes, distances, at));
    hasRepetition ||= length > 0;

    const itemBytes = length === 0 ? 1 : length <= MAX_SHORT_MATCH_BYTES ? 2 : 3;
    bits += 1 + 8 * itemBytes;
    at += Math.max(length, 1);
  }

  const size = Math.ceil(bits / 8);
  return size < Math.floor(bytes.length * 0.75) ? size : undefined;
}

function aligned(size: number, unit: number): number {
  return Math.ceil(size / unit) * unit;
}

/** Whether it is a type whose long values are measured: a string or `bytea`. */
export function isMeasured(type: Type): boolean {
  return type.length < 0 && (type.category === "S" || baseType(type) === bytea);
}

/** The bytes of an entry, or 0 if it is certain to fit. Values of other types of varying length count as empty. */
export function entryBytes(keys: readonly Expr[], key: Row): number {
  let bound = 16;
  for (let i = 0; i < keys.length; i++) {
    const { type } = keys[i]!;
    bound += 16 +
      (isMeasured(type) ? 3 * ((key[i] as string | Uint8Array | null)?.length ?? 0) : 64);
  }
  if (bound <= MAX_BTREE_ENTRY_BYTES) return 0;
  let size = key.includes(null) ? 16 : 8;
  for (const [i, { type }] of keys.entries()) {
    const value = key[i] as string | Uint8Array | null;
    if (value === null) continue;
    if (isMeasured(type)) {
      const bytes = typeof value === "string" ? encodeUtf8(value) : value;
      const packed = bytes.length + 4 > COMPRESSION_THRESHOLD_BYTES && compressedLength(bytes);
      size = bytes.length < 127
        ? size + 1 + bytes.length
        : aligned(size, 4) + (packed ? 8 + packed : 4 + bytes.length);
    } else if (type.length > 0) {
      size = aligned(size, type.length > 8 ? 1 : type.length) + type.length;
    }
  }
  return aligned(size, 8);
}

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

// The parameters of PostgreSQL's default compression, from `src/common/pg_lzcompress.c`.
const WINDOW_BYTES = 0xfff;
const MAX_MATCH_BYTES = 273;
const MAX_SHORT_MATCH_BYTES = 17;
const GOOD_MATCH_BYTES = 128;
const FIRST_MATCH_BY_BYTES = 1024;

/** The longest match at `at` among earlier places, which are in ascending order. */
function longestMatch(bytes: Uint8Array, at: number, places: readonly number[]): number {
  let longest = 0;
  let good = GOOD_MATCH_BYTES;
  for (let i = places.length - 1; i >= 0 && at - places[i]! < WINDOW_BYTES; i--) {
    const limit = Math.min(MAX_MATCH_BYTES, bytes.length - at);
    let length = 0;
    while (length < limit && bytes[at + length] === bytes[places[i]! + length]) length++;
    longest = Math.max(longest, length);
    if (longest >= good) break;
    good -= Math.trunc(good / 10);
  }
  return longest;
}

/** The length of the bytes under pglz, unless that saves less than a quarter. */
function compressedLength(bytes: Uint8Array): number | undefined {
  const signed = new Int8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  const history = new Map<number, number[]>();
  const placesLike = (at: number) => {
    const hash =
      (at + 4 > bytes.length
        ? signed[at]!
        : signed[at]! << 6 ^ signed[at + 1]! << 4 ^ signed[at + 2]! << 2 ^ signed[at + 3]!) & 8191;
    return history.get(hash) ?? history.set(hash, []).get(hash)!;
  };
  const limit = Math.trunc(bytes.length * 0.75);
  let length = 0;
  for (let at = 0, items = 0; at < bytes.length && length < limit; items++) {
    if (at === items && length >= FIRST_MATCH_BY_BYTES) return undefined;
    const match = longestMatch(bytes, at, placesLike(at));
    // Eight items share a byte of flags.
    length += (items % 8 === 0 ? 1 : 0) + (match < 3 ? 1 : match <= MAX_SHORT_MATCH_BYTES ? 2 : 3);
    for (const end = at + (match < 3 ? 1 : match); at < end; at++) placesLike(at).push(at);
  }
  return length < limit ? length : undefined;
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

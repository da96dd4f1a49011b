/**
 * Loads the keys of a pipeline into the processor's cache before its commands run.
 *
 * A look-up in a large keyspace misses the cache up to six times, each load waiting for the one before. The loads
 * of different keys are independent, so the processor overlaps them when they are made side by side. This is only a
 * hint: it changes nothing, and bytes that it misreads cost a few loads.
 */
import { type Dict, hashOfBytes } from "./data/dict.ts";

/** A smaller keyspace stays in the cache. */
const MIN_KEYS = 4_096;
/** Longer first arguments are scripts rather than keys. */
const MAX_KEY_BYTES = 128;
const HASHES = new Int32Array(256);
const ASTERISK = 42;
const DOLLAR = 36;

/**
 * Hashes the first argument of each request, up to the first one that is not a whole array of bulk strings.
 *
 * @returns The number of hashes that it has stored.
 */
export function hashKeys(bytes: Uint8Array, end: number, hashes: Int32Array): number {
  let count = 0;
  let at = 0;
  while (at < end && bytes[at] === ASTERISK && count < hashes.length) {
    let items = 0;
    while (++at < end && bytes[at]! >= 48) items = (items * 10 + bytes[at]! - 48) & 0xffffff;
    at += 2;
    for (let item = 0; item < items; item++) {
      if (at >= end || bytes[at] !== DOLLAR) return count;
      let length = 0;
      while (++at < end && bytes[at]! >= 48) length = (length * 10 + bytes[at]! - 48) & 0xffffff;
      const from = at + 2;
      at = from + length + 2;
      if (item === 1 && at <= end && length <= MAX_KEY_BYTES) {
        hashes[count++] = hashOfBytes(bytes, from, from + length);
      }
    }
  }
  return count;
}

/** Prefetches the keys of the requests in the first `end` bytes. */
export function prefetch(keyspace: Dict<unknown>, bytes: Uint8Array, end: number): void {
  if (keyspace.size < MIN_KEYS) return;
  const count = hashKeys(bytes, end, HASHES);
  if (count > 1) keyspace.prefetch(HASHES, count);
}

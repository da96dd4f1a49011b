/** Comparisons of keys and spans. */
import { Buffer } from "node:buffer";
import type { Span } from "./store/contract.ts";

export { after as successor } from "../../kv/internal.ts";

export const EMPTY: Uint8Array = new Uint8Array(0);
export const ALL_KEYS: Span = { start: EMPTY, end: EMPTY };

export function compare(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
}

/** A string that sorts as the key does, for maps. */
export function textOf(key: Uint8Array): string {
  return Buffer.prototype.latin1Slice.call(key as Buffer, 0, key.length);
}

export function holds({ start, end }: Span, key: Uint8Array): boolean {
  return compare(start, key) <= 0 && (end.length === 0 || compare(key, end) < 0);
}

export function isEmpty({ start, end }: Span): boolean {
  return end.length > 0 && compare(start, end) >= 0;
}

export function covers(outer: Span, { start, end }: Span): boolean {
  return compare(outer.start, start) <= 0 &&
    (outer.end.length === 0 || end.length > 0 && compare(end, outer.end) <= 0);
}

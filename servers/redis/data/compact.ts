/**
 * The compact encoding of small hashes, sets and sorted sets: one flat string, like Redis' listpack.
 *
 * The first character is the number of entries. Each entry is one item (a member) or two (a field and its value,
 * or a member and its score), and each item is a character with its length, then its bytes. A hash of five short
 * fields takes about 100 bytes this way, and 800 as a `Dict`. Searches and changes take linear time, which the
 * limits below bound.
 */
import { detach } from "../../../_internal/detach.ts";

/** The most entries of a compact value. */
export const MAX_ENTRIES = 128;
const MAX_ITEM_BYTES = 255;
const MAX_BYTES = 4_096;
/** Estimated bytes of a value beside its characters: the object and the header of the string. */
const OVERHEAD_BYTES = 64;

/** No entries. */
export const EMPTY = "\0";
/** The offset of the first entry. */
export const FIRST = 1;

/** The number of items in an entry. */
export type Width = 1 | 2;

/** The entries of a hash or a sorted set, as parallel arrays. */
export interface Entries<V> {
  readonly keys: readonly string[];
  readonly values: readonly V[];
}

/** Returns the number of entries. */
export function countOf(text: string): number {
  return text.charCodeAt(0);
}

/** Estimates the bytes of a value with this text. */
export function bytesOf(text: string): number {
  return OVERHEAD_BYTES + text.length;
}

/** Returns the offset after the item at an offset. */
export function skip(text: string, at: number): number {
  return at + 1 + text.charCodeAt(at);
}

/** Returns the item at an offset. It keeps the whole text alive, so it must not be stored. */
export function itemAt(text: string, at: number): string {
  return text.substring(at + 1, skip(text, at));
}

/** Tells whether the item at an offset is equal to a string. */
export function isItem(text: string, at: number, item: string): boolean {
  if (text.charCodeAt(at) !== item.length) return false;
  // Names tend to differ at their end.
  let left = item.length;
  while (left > 0 && text.charCodeAt(at + left) === item.charCodeAt(left - 1)) left--;
  return left === 0;
}

/** Returns the offset of the entry that starts with an item, or -1. */
export function find(text: string, key: string, width: Width): number {
  for (let at = FIRST; at < text.length;) {
    if (isItem(text, at, key)) return at;
    at = skip(text, at);
    if (width === 2) at = skip(text, at);
  }
  return -1;
}

/** Returns the offsets of all entries. */
export function offsetsOf(text: string, width: Width): number[] {
  const offsets: number[] = [];
  for (let at = FIRST; at < text.length;) {
    offsets.push(at);
    at = skip(text, at);
    if (width === 2) at = skip(text, at);
  }
  return offsets;
}

/** Returns the item at an offset as a string that may be stored. */
export function copyAt(text: string, at: number): string {
  return detach(itemAt(text, at));
}

/** Tells whether there is room for another entry. */
export function hasRoom(text: string, key: string, value = ""): boolean {
  return countOf(text) < MAX_ENTRIES && key.length <= MAX_ITEM_BYTES &&
    fits(text.length + key.length, value);
}

/** Tells whether there is room for an item beside so many bytes. */
export function fits(bytes: number, item: string): boolean {
  return item.length <= MAX_ITEM_BYTES && bytes + item.length <= MAX_BYTES;
}

/** Returns an item in its encoded form. */
export function encode(item: string): string {
  return String.fromCharCode(item.length) + item;
}

/** Replaces the characters in [from, to), which changes the number of entries by `added`. */
export function splice(
  text: string,
  from: number,
  to: number,
  encoded: string,
  added: number,
): string {
  const count = String.fromCharCode(countOf(text) + added);
  // `+` would make a tree of pieces that keeps the old text alive.
  return [count, text.substring(FIRST, from), encoded, text.substring(to)].join("");
}

// The keys and values of a folder's `kv` database. folder.ts and disk.ts say what they mean.
import { Buffer } from "node:buffer";
import type { Operation } from "../../../kv/mod.ts";

export const HEADER = 0, OBJECT = 1, COUNTER = 2, ROW = 3, CLUSTER = 4, FURTHER_DATABASE = 5;
export const ROOT = 6, LOG = 7, RUNTIME = 8;
export const LAST_TAG = RUNTIME;
export const KEY_BYTES = 13;

/** The format from which a folder may have each feature; see folder.ts. */
export const FORMATS = {
  first: 1,
  garbage: 2,
  shortRows: 3,
  lastWithRows: 6,
  pages: 7,
  currentOids: 10,
  latest: 12,
} as const;

const decoder = new TextDecoder();

/** `prefix` is that of a further database. */
export function keyOf(tag: number, first = 0, second = 0, prefix?: Uint8Array): Uint8Array {
  const start = prefix?.length ?? 0;
  const key = Buffer.allocUnsafe(start + KEY_BYTES);
  if (prefix) key.set(prefix);
  key[start] = tag;
  key.writeUIntBE(first, start + 1, 6);
  key.writeUIntBE(second, start + 7, 6);
  return key;
}

/** The keys of one database that have a tag. */
export function rangeOf(tag: number, prefix: Uint8Array): { gte: Uint8Array; lt: Uint8Array } {
  return { gte: keyOf(tag, 0, 0, prefix), lt: keyOf(tag + 1, 0, 0, prefix) };
}

export function numberAt(key: Uint8Array, offset: number): number {
  let number = 0;
  for (let i = offset; i < offset + 6; i++) number = number * 256 + key[i]!;
  return number;
}

/** The two numbers of a key, with or without a prefix. */
export function numbersOf(key: Uint8Array): [first: number, second: number] {
  return [numberAt(key, key.length - 12), numberAt(key, key.length - 6)];
}

/** Without a value, a deletion. */
export function operation(key: Uint8Array, value?: unknown): Operation {
  return value === undefined
    ? { type: "delete", key }
    : { type: "put", key, value: Buffer.from(JSON.stringify(value)) };
}

export function parseJson(bytes: Uint8Array): ReturnType<typeof JSON.parse> {
  return JSON.parse(decoder.decode(bytes));
}

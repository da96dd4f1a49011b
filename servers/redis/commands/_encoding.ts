/** How Redis would have stored a value. */
import type { Caller } from "./caller.ts";
import { JsonValue } from "../data/json.ts";
import { isInt64 } from "../data/numbers.ts";
import {
  BytesValue,
  HashValue,
  ListValue,
  SetValue,
  type Value,
  ZSetValue,
} from "../data/values.ts";

/** OBJECT ENCODING of a value, as Redis would have stored it. */
export function encodingOf(client: Caller, value: Value): string {
  const { config } = client.engine;
  if (typeof value === "string") {
    if (isInt64(value)) return "int";
    return value.length <= 44 ? "embstr" : "raw";
  }
  if (value instanceof BytesValue || value instanceof JsonValue) return "raw";
  if (value instanceof ListValue) {
    const size = config.number("list-max-listpack-size");
    let bytes = 0;
    if (value.length <= 1024) { for (const item of value) bytes += item.length + 2; }
    else bytes = Infinity;
    const small = size >= 0
      ? value.length <= Math.max(size, 1) && bytes <= 8192
      : bytes <= 2048 * 2 ** Math.min(-size, 5);
    return small ? "listpack" : "quicklist";
  }
  if (value instanceof HashValue) {
    if (value.big || value.size > config.number("hash-max-listpack-entries")) return "hashtable";
    const { keys, values } = value.entries();
    const max = config.number("hash-max-listpack-value");
    const long = keys.some((key) => key.length > max) || values.some((text) => text.length > max);
    return long ? "hashtable" : value.expiries ? "listpackex" : "listpack";
  }
  if (value instanceof SetValue) return value.encoding;
  if (value instanceof ZSetValue) {
    const small = !value.big && value.size <= config.number("zset-max-listpack-entries");
    return small ? "listpack" : "skiplist";
  }
  return value.type === "array" ? "sliced-array" : "stream";
}

/**
 * Notes whether a hash has outgrown a listpack by getting the fields and values from `first` on.
 */
export function noteGrowth(
  { engine: { config } }: Caller,
  hash: HashValue,
  words: readonly string[],
  first: number,
): void {
  if (hash.big) return;

  const maxLength = config.number("hash-max-listpack-value");
  hash.big = hash.size > config.number("hash-max-listpack-entries");
  for (let at = first; at < words.length; at++) hash.big ||= words[at]!.length > maxLength;
}

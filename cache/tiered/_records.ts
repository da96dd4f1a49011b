/**
 * Entries as bytes, for Deno KV and `kv`.
 *
 * Format 1 is the value in the form of `node:v8`, which begins with the byte 0xFF. Format 2 is for an
 * entry with a header: the byte 2, the header's JSON, a line feed, and then the value in that form.
 */
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { readV8Value } from "../../_internal/read_v8_value.ts";
import { isBuiltIn, refusal, tagOf } from "./_plain_data.ts";
import { hasMarks, type Marks } from "./tier.ts";

const WITH_HEADER = 2;
const LINE_FEED = 10;
/** The built-in classes without parts that V8 copies whole, beside views of bytes. */
const LEAVES = new Set(["Date", "RegExp", "ArrayBuffer"]);

/** The facts about an entry. */
export interface Header extends Marks {
  /** The epoch milliseconds at which it ends, in a store that has no lifetimes. */
  readonly expiresAtMs?: number;
}

function v8(): typeof import("node:v8") {
  return requireBuiltIn("node:v8", "keep a cache in Deno KV or a kv database");
}

function checkData(value: unknown, store: string): void {
  const seen = new Set<object>();
  const pending = [value];
  while (pending.length > 0) {
    const part = pending.pop();
    if (typeof part === "function" || typeof part === "symbol") throw refusal(part, store);
    if (typeof part !== "object" || part === null || seen.has(part)) continue;
    seen.add(part);

    const tag = tagOf(part);
    if (!isBuiltIn(part, tag)) throw refusal(part, store);
    if (ArrayBuffer.isView(part) || LEAVES.has(tag)) continue;

    const hasFields = tag === "Object" || tag === "Array";
    if (!hasFields && tag !== "Map" && tag !== "Set") throw refusal(part, store);
    // One by one, since a long list would overflow the stack as arguments.
    for (const item of hasFields ? Object.values(part) : part as Set<unknown>) pending.push(item);
  }
}

/** Returns a value's bytes, or throws a `TypeError` that names the store. */
export function encodeValue(value: unknown, store: string): Uint8Array {
  checkData(value, store);
  try {
    return v8().serialize(value);
  } catch (cause) {
    throw new TypeError(`Cannot keep the value in ${store}: it cannot be serialized`, { cause });
  }
}

/** Reads a value. */
export function decodeValue<V>(bytes: Uint8Array): V {
  return readV8Value(v8().DefaultDeserializer, bytes);
}

/** Puts a header before a value's bytes, if there is anything to say. */
export function toRecord(content: Uint8Array, header: Header): Uint8Array {
  if (!hasMarks(header) && header.expiresAtMs === undefined) return content;

  const json = new TextEncoder().encode(JSON.stringify(header));
  const record = new Uint8Array(json.length + 2 + content.length);
  record[0] = WITH_HEADER;
  record.set(json, 1);
  record[json.length + 1] = LINE_FEED;
  record.set(content, json.length + 2);
  return record;
}

/** Reads a record of either format. */
export function fromRecord<V>(record: Uint8Array): Header & { value: V } {
  if (record[0] !== WITH_HEADER) return { value: decodeValue(record) };

  const end = record.indexOf(LINE_FEED);
  const header: Header = JSON.parse(new TextDecoder().decode(record.subarray(1, end)));
  return { ...header, value: decodeValue(record.subarray(end + 1)) };
}

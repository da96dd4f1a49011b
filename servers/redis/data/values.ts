/** The types of values, and the errors that commands reply with. */
import { Buffer } from "node:buffer";
import { collectGarbage, heapGuard, heapUsedBytes } from "../../../_internal/memory.ts";
import type { ArrayValue } from "./array.ts";
import { HashValue } from "./hash.ts";
import type { JsonValue } from "./json.ts";
import { ListValue } from "./list.ts";
import { SetValue } from "./set.ts";
import { SortedMap } from "./sorted_map.ts";
import type { Group } from "./stream_group.ts";
import { DEFAULT_NODE_LIMITS, type NodeLimits, StreamNodes } from "./stream_nodes.ts";
import type { StreamProducers } from "./stream_producers.ts";
import { ZSetValue } from "./zset.ts";

/** `Buffer` with the byte-to-character methods that its types leave out. */
export interface Latin1Buffer extends Buffer {
  /** Bytes as a string of one character a byte. */
  latin1Slice(start: number, end: number): string;
}

/** A new buffer with undefined contents. */
export function allocate(size: number): Latin1Buffer {
  return Buffer.allocUnsafe(size) as Latin1Buffer;
}

const ENCODER = new TextEncoder();
/** Texts up to this length are written faster by a loop. */
const SHORT_TEXT = 16;

/**
 * Writes a byte string, one byte a character.
 *
 * UTF-8 is the same as long as all is ASCII, and its encoder is several times faster than a loop; it stops
 * short where a character above 127 needs a second byte.
 */
export function writeLatin1(target: Uint8Array, text: string, offset = 0): void {
  const { length } = text;
  let done = 0;
  if (length > SHORT_TEXT) {
    const end = offset + length;
    const space = offset === 0 && target.length === length ? target : target.subarray(offset, end);
    const { read, written } = ENCODER.encodeInto(text, space);
    if (read === length) return;
    // All that was read is ASCII when as many bytes were written.
    if (read === written) done = read;
  }
  for (let i = done; i < length; i++) target[offset + i] = text.charCodeAt(i);
}

/** A view of bytes with the latin1 methods. */
export function viewOf(bytes: Uint8Array): Latin1Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength) as Latin1Buffer;
}

/** Bytes as a byte string. */
export function toByteString(bytes: Uint8Array): string {
  return viewOf(bytes).latin1Slice(0, bytes.length);
}

/** Strings from this size on are worth a look at the heap, or a way around it. */
export const LARGE_STRING_BYTES = 1024 * 1024;

/** How far beyond the heap's limit a read, or a script or a load that has begun, may go. */
export const RESERVE_BYTES: number = heapGuard.limitBytes * 0.15;

/** Tells whether the heap can take more. It measures afresh, since the guard's last figure may include what has been freed. */
export function hasHeapRoom(sizeBytes: number): boolean {
  const allowedBytes = heapGuard.limitBytes + RESERVE_BYTES - sizeBytes;
  if (allowedBytes < 0) return false;
  if (heapUsedBytes() <= allowedBytes) return true;
  collectGarbage();
  return heapUsedBytes() <= allowedBytes;
}

/** Like {@linkcode toByteString}, for bytes of any size. @throws the reply when the heap has no room for them. */
export function toHeapString(bytes: Uint8Array): string {
  if (bytes.length >= LARGE_STRING_BYTES && !hasHeapRoom(bytes.length)) {
    throw new CommandError(
      `OOM a value of ${bytes.length} bytes does not fit in the JavaScript heap`,
    );
  }
  return toByteString(bytes);
}

/** A byte string as bytes. */
export function toBytes(text: string): Latin1Buffer {
  const buffer = allocate(text.length);
  writeLatin1(buffer, text);
  return buffer;
}

/** UTF-8 text as a byte string. */
export function utf8(text: string): string {
  return toByteString(new TextEncoder().encode(text));
}

/** A string value that is written in place: SETBIT, SETRANGE, BITFIELD and HyperLogLogs. */
export class BytesValue {
  /** Tag. */
  readonly type = "string";
  /** Storage; only the first `length` bytes count. */
  buffer: Latin1Buffer;
  /** Bytes in use. */
  length: number;
  /** The bytes that the keyspace has counted for this value. */
  accounted = 0;

  /** @param text The initial contents. */
  constructor(text: string) {
    this.buffer = toBytes(text);
    this.length = text.length;
  }

  /** Estimated bytes. */
  get bytes(): number {
    return this.buffer.length + 48;
  }

  /** Extends with zeros to at least `length` bytes. */
  grow(length: number): void {
    if (length <= this.length) return;
    if (length > this.buffer.length) {
      const next = Buffer.alloc(
        length > 1 << 20 ? length + (1 << 20) : Math.max(length * 2, 32),
      ) as Latin1Buffer;
      next.set(this.buffer.subarray(0, this.length));
      this.buffer = next;
    } else this.buffer.fill(0, this.length, length);
    this.length = length;
  }

  /** The contents; valid until the next change. */
  view(): Uint8Array {
    return this.buffer.subarray(0, this.length);
  }

  /** The contents as a byte string. @throws the reply when the heap has no room for them. */
  toString(): string {
    if (this.length >= LARGE_STRING_BYTES) return toHeapString(this.view());
    return this.buffer.latin1Slice(0, this.length);
  }
}

/** A stream value; ids are `milliseconds << 64 | sequence`. */
export class StreamValue {
  /** Tag. */
  readonly type = "stream";
  /** Fields and values of each entry. */
  readonly entries: SortedMap<string[]> = new SortedMap<string[]>();
  /** Largest id ever given. */
  lastId = 0n;
  /** Largest id that was deleted. */
  maxDeletedId = 0n;
  /** Entries ever added. */
  added = 0;
  /** Where the nodes of a real stream would end. */
  readonly nodes: StreamNodes = new StreamNodes();
  /** Groups by name. */
  readonly groups: Map<string, Group> = new Map<string, Group>();
  /** The bytes that the keyspace has counted for this value. */
  accounted = 0;
  /** Its idempotent producers, once it has had one or has been configured for them. */
  producers: StreamProducers | undefined;
  #entryBytes = 128;
  /** Estimated bytes. */
  get bytes(): number {
    return this.#entryBytes + (this.producers?.bytes ?? 0);
  }
  /** Adds an entry. */
  append(id: bigint, fields: string[], limits: NodeLimits = DEFAULT_NODE_LIMITS): void {
    this.entries.set(id, fields);
    this.nodes.add(id, fields, limits);
    let size = 64;
    for (const text of fields) size += text.length + 24;
    this.#entryBytes += size;
  }
  /** Removes an entry; false when absent. */
  delete(id: bigint): boolean {
    const fields = this.entries.get(id);
    if (fields === undefined) return false;
    let size = 64;
    for (const text of fields) size += text.length + 24;
    this.#entryBytes -= size;
    this.nodes.delete(id);
    return this.entries.delete(id);
  }
  /** Removes an entry as XDEL does, which leaves a gap that groups have to reckon with. */
  erase(id: bigint): boolean {
    if (!this.delete(id)) return false;
    if (id > this.maxDeletedId) this.maxDeletedId = id;
    return true;
  }
  /** Returns an independent copy. */
  clone(): StreamValue {
    const copy = new StreamValue();
    for (const [id, fields] of this.entries) copy.append(id, fields);
    copy.lastId = this.lastId;
    copy.maxDeletedId = this.maxDeletedId;
    copy.added = this.added;
    copy.producers = this.producers?.clone();
    for (const [name, group] of this.groups) copy.groups.set(name, group.clone());
    return copy;
  }
}

/** A value that is not a plain string. */
export type ObjectValue =
  | BytesValue
  | ListValue
  | HashValue
  | SetValue
  | ZSetValue
  | StreamValue
  | ArrayValue
  | JsonValue;
/** Any value. */
export type Value = string | ObjectValue;

/** TYPE of a value. */
export function typeOf(value: Value): ObjectValue["type"] {
  return typeof value === "string" ? "string" : value.type;
}

/** An error reply: the code, a space, the text. */
export class CommandError extends Error {
  /** Always `"CommandError"`. */
  override readonly name = "CommandError";
}

/** The reply for a key of another type. */
export const WRONG_TYPE: CommandError = new CommandError(
  "WRONGTYPE Operation against a key holding the wrong kind of value",
);
/** The reply for options that make no sense. */
export const SYNTAX_ERROR: CommandError = new CommandError("ERR syntax error");
/** The reply for a value that is not an int64. */
export const NOT_INTEGER: CommandError = new CommandError(
  "ERR value is not an integer or out of range",
);
/** The reply for a value that is not a double. */
export const NOT_FLOAT: CommandError = new CommandError("ERR value is not a valid float");
/** The reply for a missing key where one is needed. */
export const NO_SUCH_KEY: CommandError = new CommandError("ERR no such key");
/** The reply for an index beyond a list. */
export const OUT_OF_RANGE: CommandError = new CommandError("ERR index out of range");

export { HashValue, ListValue, SetValue, ZSetValue };

/**
 * Deno KV's keys, which are FoundationDB's tuples, and those of them that hold a database's queue:
 *
 * ```text
 * ["groundwork.queue", 1, "due", epoch ms, id, ...backoff schedule]   when to deliver it next
 * ["groundwork.queue", 1, "message", id, 0]                           its value
 * ["groundwork.queue", 1, "message", id, 1…, ...key]                  a key of `keysIfUndelivered`
 * ["groundwork.queue", 1, "signal"]                                   set to wake the listeners
 * ```
 *
 * The 1 is the format. These keys are stored behind the byte 0xff, at which every client's widest
 * range ends, so only a range inside the queue lists them.
 */
import { Buffer } from "node:buffer";
import { concat, startsWith } from "@std/bytes";
import { checkOptions, type CustomRule, pickOptions } from "../../_internal/options.ts";
import { EMPTY } from "../../kv/internal.ts";

export type Key = readonly (Uint8Array | string | number | bigint | boolean)[];

/** The first byte of a key's part. Integers take the codes around zero's, by their sign and length. */
const [BINARY, STRING, ZERO, DOUBLE, FALSE, TRUE] = [0x01, 0x02, 0x14, 0x21, 0x26, 0x27];
const LONG_INTEGER = 9;

/** Doubles sort as bytes once a negative one is inverted, and a positive one has its sign bit set. */
function flip(bytes: Uint8Array, isNegative: boolean): Buffer {
  return Buffer.from(bytes.map((byte, at) => byte ^ (isNegative ? 0xff : at === 0 ? 0x80 : 0)));
}

export function decodeKey(key: Uint8Array): Key {
  const parts: Key[number][] = [];
  for (let at = 0; at < key.length;) {
    const code = key[at++]!;
    if (code === BINARY || code === STRING) {
      const bytes: number[] = [];
      for (; at < key.length && (key[at] !== 0 || key[at + 1] === 0xff); at += key[at] ? 1 : 2) {
        bytes.push(key[at]!);
      }
      at++;
      parts.push(code === STRING ? Buffer.from(bytes).toString() : Uint8Array.from(bytes));
    } else if (code === DOUBLE) {
      parts.push(flip(key.subarray(at, at + 8), key[at]! < 0x80).readDoubleBE());
      at += 8;
    } else if (Math.abs(code - ZERO) <= LONG_INTEGER) {
      const mask = code < ZERO ? 0xff : 0;
      const length = Math.abs(code - ZERO) < LONG_INTEGER
        ? Math.abs(code - ZERO)
        : key[at++]! ^ mask;
      const size = key.subarray(at, at + length)
        .reduce((sum, byte) => sum << 8n | BigInt(byte ^ mask), 0n);
      parts.push(mask ? -size : size);
      at += length;
    } else parts.push(code === TRUE);
  }
  return parts;
}

/** Encodes strings, numbers and booleans. Bytes stand for parts that are encoded already. */
export function encodeKey(parts: Key): Uint8Array {
  return concat(parts.map((part) => {
    if (part instanceof Uint8Array) return part;
    if (typeof part === "boolean") return Uint8Array.of(part ? TRUE : FALSE);
    if (typeof part === "string") {
      const bytes = [...Buffer.from(part)].flatMap((byte) => byte === 0 ? [0, 0xff] : byte);
      return Uint8Array.from([STRING, ...bytes, 0]);
    }
    const bytes = Buffer.alloc(8);
    bytes.writeDoubleBE(part as number);
    return Uint8Array.of(DOUBLE, ...flip(bytes, bytes[0]! >= 0x80));
  }));
}

const QUEUE = "groundwork.queue";
const FORMAT = 1;
export const DUE: Key = [QUEUE, FORMAT, "due"];
export const MESSAGE: Key = [QUEUE, FORMAT, "message"];
export const SIGNAL: Key = [QUEUE, FORMAT, "signal"];
const QUEUE_START = encodeKey([QUEUE]);
/** In front of a queue's stored keys. */
const HIDDEN: Uint8Array = Uint8Array.of(0xff);
const HIDDEN_START = concat([HIDDEN, QUEUE_START]);

/** Returns the key under which a client's key is stored in the database with this prefix. */
export function storedKey(prefix: Uint8Array, key: Uint8Array): Uint8Array {
  return concat([prefix, startsWith(key, QUEUE_START) ? HIDDEN : EMPTY, key]);
}

/** Undoes {@linkcode storedKey}. */
export function clientKey(stored: Uint8Array, prefixBytes: number): Uint8Array {
  const key = stored.subarray(prefixBytes);
  return startsWith(key, HIDDEN_START) ? key.subarray(HIDDEN.length) : key;
}

function listOf(items: string, test: (item: never) => boolean): CustomRule {
  const isList = (value: unknown) => Array.isArray(value) && value.length <= 10;
  return {
    expected: `up to 10 ${items}`,
    test: (value) => isList(value) && (value as []).every(test),
  };
}

function isUpTo(most: number): (value: unknown) => boolean {
  return (value) => typeof value === "number" && value >= 0 && value <= most;
}

type EnqueueOptions = { delay?: number; keysIfUndelivered?: Key[]; backoffSchedule?: number[] };

/** The bounds are those of denokv's `proto/limits.rs`, and the schedule that of its `sqlite/backend.rs`. */
const ENQUEUE_RULES = {
  delay: { expected: "from 0 to 30 days, in milliseconds", test: isUpTo(30 * 86_400_000) },
  keysIfUndelivered: listOf("keys", (key: Key) => Array.isArray(key) && key.length > 0),
  backoffSchedule: listOf("delays of at most an hour", isUpTo(3_600_000)),
};
const DEFAULT_BACKOFF_MS = [100, 1_000, 5_000, 30_000, 60_000];
let messages = 0;

/** Checks the options of `enqueue()`, and returns the keys of the new message, that of its value first. */
export function messageKeys(options: EnqueueOptions | undefined, nowMs: number): Key[] {
  // Deno ignores other options, and libraries such as kvdex pass theirs along.
  const given = checkOptions("enqueue()", pickOptions(options ?? {}, ENQUEUE_RULES), ENQUEUE_RULES);
  // The ids of one process grow, which orders the messages of one millisecond.
  const id = (messages++).toString(36).padStart(10, "0") + crypto.randomUUID();
  return [
    ...[[], ...given.keysIfUndelivered ?? []].map((key, index) => [...MESSAGE, id, index, ...key]),
    [...DUE, nowMs + (given.delay ?? 0), id, ...given.backoffSchedule ?? DEFAULT_BACKOFF_MS],
  ];
}

/** The messages of KV Connect's data path: `proto/schema/datapath.proto` in denoland/denokv. */
import { varintSize } from "../../_internal/bytes/byte_writer.ts";
import { ProtobufReader } from "../../_internal/bytes/protobuf_reader.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { EMPTY } from "../../kv/internal.ts";
import { clientKey, encodeKey, messageKeys, SIGNAL } from "./_keys.ts";
import type { KvConnectEntry, KvConnectRange } from "./backend.ts";
import { KvConnectError } from "./kv_connect_error.ts";

export const SET = 1;
export const DELETE = 2;
export const SUM = 3;
export const MAX = 4;
export const MIN = 5;
export const SET_VERSIONED_KEY = 9;

export const V8 = 1;
export const LE64 = 2;
export const BYTES = 3;

const SUCCESS = 1;
const CHECK_FAILURE = 2;
/** Field 1, with a length. */
const RANGE_TAG = 0x0a;
const VERSIONSTAMP_BYTES = 10;
/** The tag and the value of an entry's encoding. */
const ENCODING_BYTES = 2;

export interface Mutation {
  readonly key: Uint8Array;
  readonly type: number;
  readonly data: Uint8Array;
  readonly encoding: number;
  readonly expiresAt: number;
  readonly sumMin: Uint8Array;
  readonly sumMax: Uint8Array;
  readonly sumClamp: boolean;
  /** The message as it came. */
  readonly encoded: Uint8Array;
}

export interface AtomicWrite {
  readonly checks: { key: Uint8Array; versionstamp: Uint8Array }[];
  readonly mutations: Mutation[];
}

export function invalid(message: string): KvConnectError {
  return new KvConnectError("invalid_argument", message);
}

function readerOf(message: Uint8Array): ProtobufReader {
  return new ProtobufReader(message, 0, (_, reason) => invalid(reason));
}

/** The fields of one message, by number. */
class Fields {
  readonly #numbers: number[][] = [];
  readonly #lists: Uint8Array[][] = [];

  constructor(message: Uint8Array) {
    const reader = readerOf(message);
    while (reader.pos < reader.end) {
      const tag = reader.tag();
      if (tag >>> 3 > 15) reader.skip(tag);
      else if ((tag & 7) === 0) (this.#numbers[tag >>> 3] ??= []).push(Number(reader.int64()));
      else if ((tag & 7) === 2) (this.#lists[tag >>> 3] ??= []).push(reader.bytes());
      else reader.skip(tag);
    }
  }

  number(field: number): number {
    return this.#numbers[field]?.at(-1) ?? 0;
  }

  /** Returns a repeated number, whether it came packed or not. */
  numbers(field: number): number[] {
    const numbers = [...this.#numbers[field] ?? []];
    for (const packed of this.list(field).map(readerOf)) {
      while (packed.pos < packed.end) numbers.push(Number(packed.int64()));
    }
    return numbers;
  }

  list(field: number): Uint8Array[] {
    return this.#lists[field] ?? [];
  }

  bytes(field: number): Uint8Array {
    return this.#lists[field]?.at(-1) ?? EMPTY;
  }
}

export function decodeRead(message: Uint8Array): KvConnectRange[] {
  return new Fields(message).list(1).map((bytes) => {
    const range = new Fields(bytes);
    const [start, end] = [range.bytes(1), range.bytes(2)];
    return { start, end, limit: range.number(3), reverse: range.number(4) !== 0 };
  });
}

function decodeMutation(encoded: Uint8Array): Mutation {
  const fields = new Fields(encoded);
  const value = new Fields(fields.bytes(2));
  const expiresAt = fields.number(4);
  return {
    key: fields.bytes(1),
    type: fields.number(3),
    data: value.bytes(1),
    encoding: value.number(2),
    expiresAt: expiresAt === -1 ? 0 : Math.min(expiresAt, Number.MAX_SAFE_INTEGER),
    sumMin: fields.bytes(5),
    sumMax: fields.bytes(6),
    sumClamp: fields.number(7) !== 0,
    encoded,
  };
}

/** Returns the mutations that store a message in the queue and wake its listeners. */
function decodeEnqueue(message: Uint8Array): Mutation[] {
  const fields = new Fields(message);
  const backoffSchedule = fields.numbers(4);
  const keysIfUndelivered = fields.list(3).map((key) => key.length > 0 ? [key] : []);
  // As in denokv, an empty schedule stands for the default.
  const options = { keysIfUndelivered, ...backoffSchedule.length > 0 && { backoffSchedule } };
  try {
    const keys = messageKeys(options, fields.number(2));
    return [...keys, SIGNAL].map((key, index) => ({
      ...decodeMutation(EMPTY),
      ...index === 0 ? { encoding: V8, data: fields.bytes(1) } : { encoding: BYTES },
      type: SET,
      key: encodeKey(key),
    }));
  } catch (error) {
    throw invalid((error as Error).message);
  }
}

export function decodeWrite(message: Uint8Array): AtomicWrite {
  const fields = new Fields(message);
  const checks = fields.list(1).map((bytes) => {
    const check = new Fields(bytes);
    return { key: check.bytes(1), versionstamp: check.bytes(2) };
  });
  const enqueued = fields.list(3).flatMap(decodeEnqueue);
  return { checks, mutations: [...fields.list(2).map(decodeMutation), ...enqueued] };
}

/** Encodes an `AtomicWrite` that has only these mutations. */
export function encodeMutations(mutations: readonly Mutation[]): Uint8Array {
  const out = new ProtobufWriter(64);
  for (const { encoded } of mutations) out.bytesField(2, encoded);
  return out.view();
}

export function decodeWatch(message: Uint8Array): Uint8Array[] {
  return new Fields(message).list(1).map((bytes) => new Fields(bytes).bytes(1));
}

/** The version in eight big-endian bytes, then two zeros. */
export function versionstampOf(version: number): Uint8Array {
  const bytes = new Uint8Array(10);
  for (let at = 7; at >= 0; at--, version = Math.floor(version / 256)) bytes[at] = version % 256;
  return bytes;
}

/** A version that no entry has. */
export const NO_SUCH_VERSION: number = Number.MAX_SAFE_INTEGER;

export function versionOf(versionstamp: Uint8Array): number {
  if (versionstamp.length === 0) return 0;
  if (versionstamp.length !== 10) throw invalid("A versionstamp must have 10 bytes");
  const version = versionstamp.subarray(0, 8).reduce((sum, byte) => sum * 256 + byte, 0);
  const isOurs = version > 0 && versionstamp[8] === 0 && versionstamp[9] === 0;
  return isOurs ? Math.min(version, NO_SUCH_VERSION) : NO_SUCH_VERSION;
}

function writeEntry(out: ProtobufWriter, entry: KvConnectEntry, prefixBytes: number): void {
  out.bytesField(1, clientKey(entry.key, prefixBytes));
  out.bytesField(2, entry.value.subarray(1));
  out.uintField(3, entry.value[0] ?? BYTES);
  out.bytesField(4, versionstampOf(entry.version));
}

/** The size of the pieces of a large response. */
const PIECE_BYTES = 256 * 1024;

function fieldSize(lengthBytes: number): number {
  return 1 + varintSize(lengthBytes) + lengthBytes;
}

/** The size of what `writeEntry()` writes. */
function entrySize({ key, value }: KvConnectEntry, prefixBytes: number): number {
  return fieldSize(clientKey(key, prefixBytes).length) + fieldSize(Math.max(0, value.length - 1)) +
    ENCODING_BYTES + fieldSize(VERSIONSTAMP_BYTES);
}

/** Encodes a `SnapshotReadOutput` in pieces. A small one is a single piece. */
export function* encodeRanges(
  ranges: readonly KvConnectEntry[][],
  prefixBytes: number,
): Generator<Uint8Array<ArrayBuffer>> {
  let out = new ProtobufWriter(256);
  for (const entries of ranges) {
    out.tag(RANGE_TAG);
    out.varint(entries.reduce((sum, entry) => sum + fieldSize(entrySize(entry, prefixBytes)), 0));
    for (const entry of entries) {
      out.messageField(1, () => writeEntry(out, entry, prefixBytes));
      if (out.length < PIECE_BYTES) continue;
      yield out.view();
      out = new ProtobufWriter(PIECE_BYTES);
    }
  }
  out.uintField(4, 1);
  out.uintField(8, SUCCESS);
  yield out.view();
}

export function encodeCommitted(version: number): Uint8Array<ArrayBuffer> {
  return Uint8Array.of(0x08, SUCCESS, 0x12, 10, ...versionstampOf(version));
}

export function encodeFailedChecks(indexes: readonly number[]): Uint8Array<ArrayBuffer> {
  const out = new ProtobufWriter(64);
  out.uintField(1, CHECK_FAILURE);
  out.messageField(4, () => indexes.forEach((index) => out.varint(index)));
  return out.view();
}

/**
 * Encodes a `WatchOutput` behind its length. Every key counts as changed: the protocol lets a server
 * leave the others out, but Deno's client and npm's then report them as deleted.
 */
export function encodeWatchFrame(
  entries: readonly (KvConnectEntry | undefined)[],
  prefixBytes: number,
): Uint8Array {
  const out = new ProtobufWriter(256);
  out.append(new Uint8Array(4));
  out.uintField(1, SUCCESS);
  for (const entry of entries) {
    out.messageField(2, () => {
      out.uintField(1, 1);
      if (entry !== undefined) out.messageField(2, () => writeEntry(out, entry, prefixBytes));
    });
  }
  out.dataView.setUint32(0, out.length - 4, true);
  return out.view();
}

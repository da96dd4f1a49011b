/**
 * Kafka's record batch, version 2 (kafka.apache.org/documentation/#recordbatch). Big-endian:
 *
 * ```text
 *  0 base offset i64      8 length of the rest i32   12 leader epoch i32    16 magic i8 (2)
 * 17 CRC-32C of the rest  21 attributes i16          23 last offset delta   27 base timestamp i64
 * 35 max timestamp i64    43 producer id i64         51 producer epoch i16  53 base sequence i32
 * 57 record count i32     61 records, compressed as one
 * record: length, attributes i8, timestamp delta, offset delta, key, value, header count, headers
 * ```
 *
 * The numbers of a record are zigzag varints, and its byte strings have a length, -1 for null.
 */
import { writeU32 } from "../../../_internal/bytes/big_endian.ts";
import { ByteWriter, varintSize } from "../../../_internal/bytes/byte_writer.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import { compress, type Compression, COMPRESSIONS, decompress } from "./compression.ts";
import { BrokerLogError } from "./log_error.ts";

/** A header's name and value. Names may repeat. */
export type RecordHeader = readonly [name: string, value: Uint8Array | null];

/** A record to append. */
export interface NewRecord {
  /** Default: null. */
  key?: Uint8Array | null | undefined;
  /** Null makes a tombstone. */
  value: Uint8Array | null;
  /** Default: none. */
  headers?: readonly RecordHeader[] | undefined;
  /** Epoch milliseconds. Default: now. */
  timestamp?: number | undefined;
}

/** A record of a log. */
export interface LogRecord {
  /** Its place in the log. */
  offset: number;
  /** Epoch milliseconds. */
  timestamp: number;
  /** The key. */
  key: Uint8Array | null;
  /** Null in a tombstone. */
  value: Uint8Array | null;
  /** The headers, in their order. */
  headers: readonly RecordHeader[];
}

/** The fields of a batch beside its records. */
export interface BatchOptions {
  /** The timestamp of records that have none. */
  now: number;
  compression?: Compression | undefined;
  producerId?: number | undefined;
  producerEpoch?: number | undefined;
  baseSequence?: number | undefined;
  isTransactional?: boolean | undefined;
  isControl?: boolean | undefined;
}

export const BATCH_HEADER_BYTES = 61;
/**
 * The leader epoch of every partition and record. Kafka raises it with each leader, so that consumers notice records
 * that a new leader lacks. Here they see only records that every later leader has.
 */
export const LEADER_EPOCH = 0;
/** The most that a stored batch may expand to; a broker's own limit is lower. */
const MAX_EXPANDED_BYTES = 2 ** 30;
const LOG_APPEND_TIME = 8;
const TRANSACTIONAL = 16;
const CONTROL = 32;
const NO_HEADERS: readonly RecordHeader[] = Object.freeze([]);
const encoder = new TextEncoder();

export const int32At = (bytes: Uint8Array, at: number): number =>
  bytes[at]! << 24 | bytes[at + 1]! << 16 | bytes[at + 2]! << 8 | bytes[at + 3]!;

/** Exact for safe integers. */
export const int64At = (bytes: Uint8Array, at: number): number =>
  int32At(bytes, at) * 2 ** 32 + (int32At(bytes, at + 4) >>> 0);

export function setInt64(bytes: Uint8Array, at: number, value: number): void {
  writeU32(bytes, at, Math.floor(value / 2 ** 32));
  writeU32(bytes, at + 4, value >>> 0);
}

/** The size of the batch that starts at a position. */
export const batchSizeAt = (bytes: Uint8Array, at: number): number => int32At(bytes, at + 8) + 12;

/** The offset after the batch that starts at a position. */
export const nextOffsetAt = (bytes: Uint8Array, at: number): number =>
  int64At(bytes, at) + int32At(bytes, at + 23) + 1;

const corrupt = (reason: string): BrokerLogError =>
  new BrokerLogError("corrupt_batch", `Cannot read a record batch: ${reason}`);

/** Reads the fields of records, within bounds. */
class RecordReader {
  readonly bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  number(): number {
    const first = this.bytes[this.at++]!;
    if (first < 128) return first >>> 1 ^ -(first & 1);
    let half = (first & 127) >> 1;
    for (let scale = 64; scale < 2 ** 63 && this.at < this.bytes.length; scale *= 128) {
      const byte = this.bytes[this.at++]!;
      half += (byte & 127) * scale;
      if (byte < 128) return first & 1 ? -half - 1 : half;
    }
    throw corrupt("a number is cut off or too long");
  }

  /** Steps over a byte string, and returns its length. */
  skip(): number {
    const length = this.number();
    if (length < -1 || this.at + length > this.bytes.length) throw corrupt("a field is cut off");
    if (length > 0) this.at += length;
    return length;
  }

  field(): Uint8Array | null {
    const length = this.skip();
    return length < 0 ? null : this.bytes.subarray(this.at - length, this.at);
  }

  headers(): readonly RecordHeader[] {
    let count = this.number();
    if (count === 0) return NO_HEADERS;
    const headers: RecordHeader[] = [];
    for (; count > 0; count--) {
      const length = Math.max(0, this.skip());
      headers.push([decodeUtf8Loosely(this.bytes, this.at - length, this.at), this.field()]);
    }
    return headers;
  }
}

/** A view of the bytes of one batch. */
export class RecordBatch {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get baseOffset(): number {
    return int64At(this.bytes, 0);
  }
  get nextOffset(): number {
    return nextOffsetAt(this.bytes, 0);
  }
  get maxTimestamp(): number {
    return int64At(this.bytes, 35);
  }
  get producerId(): number {
    return int64At(this.bytes, 43);
  }
  get producerEpoch(): number {
    return int32At(this.bytes, 51) >> 16;
  }
  get baseSequence(): number {
    return int32At(this.bytes, 53);
  }
  get count(): number {
    return int32At(this.bytes, 57);
  }
  get isTransactional(): boolean {
    return (this.bytes[22]! & TRANSACTIONAL) !== 0;
  }
  get isControl(): boolean {
    return (this.bytes[22]! & CONTROL) !== 0;
  }
  /** Whether a control batch is the marker of a commit, and not of an abort. */
  get isCommit(): boolean {
    return this.records()[0]?.key?.[3] === 1;
  }
  get compression(): Compression {
    const compression = COMPRESSIONS[this.bytes[22]! & 7];
    if (compression === undefined) throw corrupt("its compression is unknown");
    return compression;
  }
  get isIntact(): boolean {
    const { bytes } = this;
    return bytes.length >= BATCH_HEADER_BYTES && bytes[16] === 2 &&
      crc32c(bytes, 21) === int32At(bytes, 17) >>> 0;
  }

  #reader(maxBytes: number): RecordReader {
    const body = this.bytes.subarray(BATCH_HEADER_BYTES);
    return new RecordReader(decompress(this.compression, body, maxBytes));
  }

  /** Decodes the records, whose keys and values are views. */
  records(maxBytes: number = MAX_EXPANDED_BYTES): LogRecord[] {
    const reader = this.#reader(maxBytes);
    const { baseOffset, count } = this;
    const baseTimestamp = int64At(this.bytes, 27);
    const appendTime = this.bytes[22]! & LOG_APPEND_TIME ? this.maxTimestamp : undefined;
    const records: LogRecord[] = [];
    for (let i = 0; i < count; i++) {
      reader.number();
      reader.at++;
      const timestamp = baseTimestamp + reader.number();
      records.push({
        offset: baseOffset + reader.number(),
        timestamp: appendTime ?? timestamp,
        key: reader.field(),
        value: reader.field(),
        headers: reader.headers(),
      });
    }
    return records;
  }

  /**
   * Checks a producer's batch down to each field, so that no consumer can choke on it, and corrects
   * its greatest timestamp, on which the time index relies. Returns whether every record has a key.
   */
  validate(maxExpandedBytes: number): boolean {
    if (!this.isIntact) throw corrupt("its checksum is wrong");
    const { count } = this;
    if (count < 1 || int32At(this.bytes, 23) !== count - 1) throw corrupt("its count is wrong");
    const reader = this.#reader(maxExpandedBytes);
    let hasKeys = true;
    let maxDelta = -Infinity;
    for (let i = 0; i < count; i++) {
      const end = reader.number() + reader.at++;
      maxDelta = Math.max(maxDelta, reader.number());
      if (reader.number() !== i) throw corrupt("its offsets are not consecutive");
      if (reader.skip() < 0) hasKeys = false;
      reader.skip();
      const headers = reader.number();
      for (let header = 0; header < headers; header++) {
        if (reader.skip() < 0) throw corrupt("a header has no name");
        reader.skip();
      }
      if (headers < 0 || reader.at !== end) throw corrupt("a record's length is wrong");
    }
    if (reader.at !== reader.bytes.length) throw corrupt("bytes follow its last record");
    const maxTimestamp = int64At(this.bytes, 27) + maxDelta;
    if (maxTimestamp !== this.maxTimestamp) {
      setInt64(this.bytes, 35, maxTimestamp);
      seal(this.bytes);
    }
    return hasKeys;
  }

  /** Gives all records the broker's time. */
  setAppendTime(now: number): void {
    this.bytes[22]! |= LOG_APPEND_TIME;
    setInt64(this.bytes, 35, now);
    seal(this.bytes);
  }

  /** Returns the batch with the records that pass a test, if any do; its own bytes if all do. */
  filter(keeps: (record: LogRecord) => boolean): Uint8Array | undefined {
    const records = this.records().filter(keeps);
    if (records.length === 0) return undefined;
    return records.length === this.count ? this.bytes : this.rewrite(records);
  }

  /** Returns the batch with only some of its records, or another compression. Offsets are kept. */
  rewrite(records: readonly LogRecord[], compression: Compression = this.compression): Uint8Array {
    const out = new ByteWriter(this.bytes.length);
    out.range(this.bytes, 0, BATCH_HEADER_BYTES);
    const baseTimestamp = int64At(this.bytes, 27);
    for (const record of records) {
      writeRecord(out, record, record.timestamp - baseTimestamp, record.offset - this.baseOffset);
    }
    return finish(out, records.length, compression);
  }
}

/** Iterates over the whole batches of some bytes; a fetch may end in part of another. */
export function* batchesOf(bytes: Uint8Array): Generator<RecordBatch> {
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length;) {
    const size = batchSizeAt(bytes, at);
    if (size < BATCH_HEADER_BYTES) throw corrupt("its length is wrong");
    if (at + size > bytes.length) return;
    yield new RecordBatch(bytes.subarray(at, at += size));
  }
}

const zigzag = (value: number): number => value < 0 ? -2 * value - 1 : 2 * value;

const fieldSize = (field: Uint8Array | null | undefined): number =>
  field ? varintSize(2 * field.length) + field.length : 1;

function writeField(out: ByteWriter, field: Uint8Array | null | undefined): void {
  out.varint(field ? 2 * field.length : 1);
  if (field) out.range(field, 0, field.length);
}

function writeRecord(out: ByteWriter, record: NewRecord, timeDelta: number, delta: number): void {
  const { key, value, headers = NO_HEADERS } = record;
  const fields = headers.length === 0
    ? undefined
    : headers.flatMap(([name, value]) => [encoder.encode(name), value]);
  let size = 1 + varintSize(zigzag(timeDelta)) + varintSize(2 * delta) + fieldSize(key) +
    fieldSize(value) + varintSize(2 * headers.length);
  if (fields) { for (const field of fields) size += fieldSize(field); }
  out.varint(2 * size);
  out.byte(0);
  out.varint(zigzag(timeDelta));
  out.varint(2 * delta);
  writeField(out, key);
  writeField(out, value);
  out.varint(2 * headers.length);
  if (fields) { for (const field of fields) writeField(out, field); }
}

function seal(bytes: Uint8Array): void {
  writeU32(bytes, 17, crc32c(bytes, 21));
}

function finish(out: ByteWriter, count: number, compression: Compression): Uint8Array {
  if (compression !== "none") {
    const packed = compress(compression, out.view().subarray(BATCH_HEADER_BYTES));
    out.length = BATCH_HEADER_BYTES;
    out.append(packed);
  }
  const bytes = out.view();
  writeU32(bytes, 8, bytes.length - 12);
  bytes[22] = bytes[22]! & ~7 | COMPRESSIONS.indexOf(compression);
  writeU32(bytes, 57, count);
  seal(bytes);
  return bytes;
}

/** Encodes one or more records as a batch with the base offset 0. */
export function encodeBatch(records: readonly NewRecord[], options: BatchOptions): Uint8Array {
  if (records.length === 0) throw new RangeError("Cannot encode a batch without records");
  const { now, producerId = -1, producerEpoch = -1, baseSequence = -1 } = options;
  let capacity = BATCH_HEADER_BYTES + 16;
  for (const { key, value } of records) capacity += 16 + (key?.length ?? 0) + (value?.length ?? 0);
  const out = new ByteWriter(capacity);
  out.length = BATCH_HEADER_BYTES;
  const baseTimestamp = records[0]!.timestamp ?? now;
  let maxTimestamp = baseTimestamp;
  for (let i = 0; i < records.length; i++) {
    const timestamp = records[i]!.timestamp ?? now;
    maxTimestamp = Math.max(maxTimestamp, timestamp);
    writeRecord(out, records[i]!, timestamp - baseTimestamp, i);
  }
  const { bytes } = out;
  writeU32(bytes, 12, -1);
  bytes[16] = 2;
  bytes[22] = (options.isTransactional ? TRANSACTIONAL : 0) | (options.isControl ? CONTROL : 0);
  writeU32(bytes, 23, records.length - 1);
  setInt64(bytes, 27, baseTimestamp);
  setInt64(bytes, 35, maxTimestamp);
  setInt64(bytes, 43, producerId);
  writeU32(bytes, 51, producerEpoch << 16);
  writeU32(bytes, 53, baseSequence);
  return finish(out, records.length, options.compression ?? "none");
}

/** The end of a producer's transaction. */
export interface Marker {
  producerId: number;
  producerEpoch: number;
  isCommit: boolean;
  /** Counts the producer's transactions. It stands where Kafka has the coordinator's epoch. */
  serial: number;
}

/** Encodes a marker as a control batch. */
export function encodeMarker(marker: Marker, now: number): Uint8Array {
  const { producerId, producerEpoch, isCommit, serial } = marker;
  const record = { key: Uint8Array.of(0, 0, 0, isCommit ? 1 : 0), value: new Uint8Array(6) };
  writeU32(record.value, 2, serial);
  const options = { now, producerId, producerEpoch, isTransactional: true, isControl: true };
  return encodeBatch([record], options);
}

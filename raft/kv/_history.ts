/**
 * The recent changes of a state, which travel with it. A command that writes has one record:
 *
 *     0xfc INDEX   protobuf { version = 1, previous = 2, (key = 3, value = 4?)… }
 *
 * INDEX has 8 bytes, big-endian. A key without a value was deleted. `previous` is the index of the
 * command that wrote before, by which a reader notices a record that has expired.
 */
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import type { Database } from "../../kv/mod.ts";
import { RaftError } from "../errors.ts";
import { ProtoReader } from "../storage/protobuf.ts";

const VERSION = 1;
const PREFIX = 0xfc;
const END = Uint8Array.of(PREFIX + 1);
/** A read ends at either limit. */
const MAX_READ_RECORDS = 256;
const MAX_READ_BYTES = 2 ** 20;

export interface Write {
  readonly key: Uint8Array;
  value?: Uint8Array | undefined;
}

export interface HistoryRecord {
  readonly index: number;
  readonly previous: number;
  readonly writes: readonly Write[];
}

const writer = new ProtobufWriter();

export function keyOfRecord(index: number): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = PREFIX;
  // The bytes of the index, most significant first. A `DataView` would move the array off the heap.
  for (let at = 8, rest = index; rest > 0; at--, rest = Math.floor(rest / 256)) {
    key[at] = rest % 256;
  }
  return key;
}

/** Returns a view that the next call overwrites. */
export function encodeRecord(previous: number, writes: readonly Write[]): Uint8Array {
  writer.length = 0;
  writer.uintField(1, VERSION);
  writer.uintField(2, previous);
  for (const { key, value } of writes) {
    writer.bytesField(3, key);
    if (value !== undefined) writer.bytesField(4, value);
  }
  return writer.view();
}

function decodeRecord(key: Uint8Array, bytes: Uint8Array): HistoryRecord {
  const reader = new ProtoReader(bytes);
  const writes: Write[] = [];
  let previous = 0;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) previous = reader.uint();
    else if (field === 3) writes.push({ key: reader.bytes() });
    else if (field === 4) writes.at(-1)!.value = reader.bytes();
    else reader.skip();
  }
  return {
    index: key.subarray(1).reduce((index, byte) => index * 256 + byte, 0),
    previous,
    writes,
  };
}

/** Returns the next records after an index. Throws a `RaftError` (`compacted`) if the first is gone. */
export function readHistory(database: Database, after: number, lastWrite: number): HistoryRecord[] {
  if (after >= lastWrite) return [];

  const records: HistoryRecord[] = [];
  let sizeBytes = 0;
  for (const [key, value] of database.iterator({ gt: keyOfRecord(after), to: END })) {
    const record = decodeRecord(key, value);
    if (record.previous > (records.at(-1)?.index ?? after)) break;
    records.push(record);
    sizeBytes += value.length;
    if (records.length >= MAX_READ_RECORDS || sizeBytes >= MAX_READ_BYTES) break;
  }
  if (records.length > 0) return records;
  throw new RaftError("compacted", `The changes after index ${after} are no longer kept`);
}

/** The message formats 0 and 1, of clients from before Kafka 0.11. They are converted in both directions. */
import * as zlib from "node:zlib";
import { writeU32 } from "../../../_internal/bytes/big_endian.ts";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { COMPRESSIONS, decompress } from "../log/compression.ts";
import type { LogReader } from "../log/log.ts";
import { encodeBatch, type NewRecord } from "../log/record_batch.ts";
import { readBatches } from "../log/segment_log.ts";
import { read, Reader, write } from "./protocol/codec.ts";
import { refusal } from "./protocol/kafka_error.ts";

/** The format is its version. The size counts from the checksum on, which covers what follows it. */
const MESSAGE = {
  offset: "i64",
  size: "i32",
  checksum: "i32",
  format: "i8",
  attributes: "i8",
  timestamp: "i64 1+ =-1",
  key: "bytes?",
  value: "bytes?",
} as const;
const [SIZE_AT, CHECKSUM_AT, FORMAT_AT] = [8, 12, 16];

export const isOldFormat = (bytes: Uint8Array): boolean => bytes[FORMAT_AT]! < 2;

function* messagesOf(bytes: Uint8Array) {
  for (const reader = new Reader(bytes); reader.at < bytes.length;) {
    const start = reader.at;
    const message = read(reader, MESSAGE, bytes[start + FORMAT_AT] ? 1 : 0);
    const checksum = zlib.crc32(bytes.subarray(start + FORMAT_AT, reader.at)) | 0;
    if (checksum !== message.checksum) throw refusal("corrupt_message", "a checksum is wrong");
    yield { ...message, compression: COMPRESSIONS[message.attributes & 7] };
  }
}

/** Makes one batch of a producer's messages. A compressed message holds others as its value. */
export function toBatch(bytes: Uint8Array, maxExpandedBytes: number): Uint8Array {
  const records: NewRecord[] = [];
  let used: (typeof COMPRESSIONS)[number] = "none";
  for (const message of messagesOf(bytes)) {
    const { compression, value } = message;
    if (compression === "none") {
      records.push(message);
      continue;
    }
    if (!compression || !value) throw refusal("corrupt_message", "a compression is not valid");
    const inner = decompress(compression, value, maxExpandedBytes);
    maxExpandedBytes -= inner.length;
    used = compression;
    for (const one of messagesOf(inner)) records.push(one);
  }
  if (records.length === 0) throw refusal("invalid_record", "there are no messages");
  return encodeBatch(records, { now: -1, compression: used });
}

/** Reads about `maxBytes` of records as messages, without their headers, and at least one if there is any. */
export function readMessages(
  log: LogReader,
  offset: number,
  maxBytes: number,
  format: number,
): Uint8Array {
  const out = new ByteWriter();
  for (const batch of readBatches(log, offset)) {
    for (const record of batch.isControl ? [] : batch.records()) {
      if (record.offset < offset) continue;
      const start = out.length;
      write(out, MESSAGE, { ...record, format }, format);
      if (start > 0 && out.length > maxBytes) return out.view().subarray(0, start);
      writeU32(out.bytes, start + SIZE_AT, out.length - start - CHECKSUM_AT);
      writeU32(out.bytes, start + CHECKSUM_AT, zlib.crc32(out.view().subarray(start + FORMAT_AT)));
    }
  }
  return out.view();
}

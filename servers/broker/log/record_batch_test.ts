import { assertEquals, assertThrows } from "@std/assert";
import { writeU32 } from "../../../_internal/bytes/big_endian.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { BrokerLogError } from "./log_error.ts";
import { BATCH_HEADER_BYTES, batchesOf, encodeBatch, RecordBatch } from "./record_batch.ts";

/** Returns a batch of these bytes of records, with a right checksum. Varints are zigzag: 1 is -1, and 2 is 1. */
function batchOf(count: number, records: number[], change = (_: Uint8Array) => {}): RecordBatch {
  const header = encodeBatch([{ value: null }], { now: 100 }).subarray(0, BATCH_HEADER_BYTES);
  const bytes = Uint8Array.of(...header, ...records);
  writeU32(bytes, 8, bytes.length - 12);
  writeU32(bytes, 23, count - 1);
  writeU32(bytes, 57, count);
  change(bytes);
  writeU32(bytes, 17, crc32c(bytes.subarray(21)));
  return new RecordBatch(bytes);
}

/** Length, attributes, time, offset, key, value, headers. */
const PLAIN = [12, 0, 0, 0, 1, 1, 0];

Deno.test("`RecordBatch.validate()` names each fault of a batch whose checksum is right", () => {
  const cases: [RecordBatch, string][] = [
    [batchOf(0, []), "its count is wrong"],
    [batchOf(1, PLAIN, (bytes) => bytes[26] = 1), "its count is wrong"],
    [batchOf(1, PLAIN, (bytes) => bytes[22] = 7), "its compression is unknown"],
    [batchOf(2, [...PLAIN, ...PLAIN]), "its offsets are not consecutive"],
    [batchOf(1, [16, 0, 0, 0, 1, 1, 2, 1, 1]), "a header has no name"],
    [batchOf(1, [12, 0, 0, 0, 1, 1, 1]), "a record's length is wrong"],
    [batchOf(1, [10, 0, 0, 0, 1, 1, 0]), "a record's length is wrong"],
    [batchOf(1, [...PLAIN, 0]), "bytes follow its last record"],
  ];
  for (const [batch, reason] of cases) {
    assertThrows(() => batch.validate(99), BrokerLogError, reason);
  }
});

Deno.test("`RecordBatch.validate()` corrects the greatest timestamp, and finds the keys", () => {
  const batch = batchOf(1, [12, 0, 10, 0, 0, 1, 0]);
  assertEquals([batch.validate(99), batch.maxTimestamp, batch.isIntact], [true, 105, true]);
  assertEquals(batchOf(1, PLAIN).validate(99), false);
});

Deno.test("`batchesOf()` leaves out a last batch that is cut off, and refuses a wrong length", () => {
  const { bytes } = batchOf(1, PLAIN);
  assertEquals([...batchesOf(Uint8Array.of(...bytes, ...bytes.subarray(0, -1)))].length, 1);
  writeU32(bytes, 8, 48);
  assertThrows(() => [...batchesOf(bytes)], BrokerLogError, "its length is wrong");
});

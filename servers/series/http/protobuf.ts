/** Bodies of protobuf in Snappy's block format. Malformed input is a `TimeSeriesError` with `bad_data`. */
import { ProtobufReader } from "../../../_internal/bytes/protobuf_reader.ts";
import { readVarint, varintEnd } from "../../../_internal/bytes/read_varint.ts";
import { snappyBound, snappyCompress, snappyDecompress } from "../../../kv/snappy.ts";
import { badData } from "./bad_data.ts";

export const PROTOBUF_TYPE = "application/x-protobuf";

/** The length that a Snappy block claims to have once it is decompressed. */
export function snappyLength(bytes: Uint8Array): number {
  const length = readVarint(bytes, 0, Math.min(bytes.length, 5));
  // Three bytes can stand for 64 at the most.
  if (varintEnd < 0 || length > 22 * bytes.length) throw badData("snappy: corrupt input");
  return length;
}

export function uncompress(bytes: Uint8Array): Uint8Array {
  const plain = snappyDecompress(bytes, 0, bytes.length);
  if (plain === undefined) throw badData("snappy: corrupt input");
  return plain;
}

export function compress(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const output = new Uint8Array(snappyBound(bytes.length));
  return output.subarray(0, snappyCompress(bytes, 0, bytes.length, output));
}

export function readerOf(bytes: Uint8Array): ProtobufReader {
  return new ProtobufReader(bytes, 0, (_, message) => badData(`invalid protobuf: ${message}`));
}

/** Narrows the reader to the field at its position. Returns the `end` to restore afterwards. */
export function enter(input: ProtobufReader): number {
  const outer = input.end, length = input.length();
  input.end = input.pos + length;
  return outer;
}

/** Calls `read` with the tag of each field that is left. A field that it does not read is skipped. */
export function readFields(input: ProtobufReader, read: (tag: number) => unknown): void {
  while (input.pos < input.end) {
    const tag = input.tag(), { pos } = input;
    read(tag);
    if (input.pos === pos) input.skip(tag);
  }
}

/** Does the same for the nested message at the reader's position. */
export function readMessage(input: ProtobufReader, read: (tag: number) => unknown): void {
  const outer = enter(input);
  readFields(input, read);
  input.end = outer;
}

/** Reads a signed varint of 64 bits as the nearest number. */
export function readInt64(input: ProtobufReader): number {
  input.varint64();
  return (input.hi | 0) * 2 ** 32 + input.lo;
}

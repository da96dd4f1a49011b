/**
 * The frame layout of RFC 9113, section 4.1: length (24 bits), type (8), flags (8), a reserved bit,
 * stream (31), payload.
 */
import { writeU32 } from "../../_internal/bytes/big_endian.ts";
import type { ByteWriter } from "../../_internal/bytes/byte_writer.ts";

export const FRAME_HEADER_BYTES = 9;
/** The largest payload unless the receiver allows more; this end never does. */
export const DEFAULT_FRAME_BYTES = 16_384;
export const MAX_FRAME_BYTES = 0xff_ffff;
export const DEFAULT_WINDOW_BYTES = 65_535;
export const MAX_WINDOW_BYTES = 0x7fff_ffff;
export const MAX_STREAM_ID = 0x7fff_ffff;

export const DATA = 0;
export const HEADERS = 1;
export const PRIORITY = 2;
export const RST_STREAM = 3;
export const SETTINGS = 4;
export const PUSH_PROMISE = 5;
export const PING = 6;
export const GOAWAY = 7;
export const WINDOW_UPDATE = 8;
export const CONTINUATION = 9;

export const END_STREAM = 0x1;
export const ACK = 0x1;
export const END_HEADERS = 0x4;
export const PADDED = 0x8;
export const HAS_PRIORITY = 0x20;

export const HEADER_TABLE_SIZE = 1;
export const ENABLE_PUSH = 2;
export const MAX_CONCURRENT_STREAMS = 3;
export const INITIAL_WINDOW_SIZE = 4;
export const MAX_FRAME_SIZE = 5;
export const MAX_HEADER_LIST_SIZE = 6;
/** RFC 8441, section 3. */
export const ENABLE_CONNECT_PROTOCOL = 8;

/** The first bytes that a client sends. */
export const PREFACE: Uint8Array = new TextEncoder().encode("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

/** Writes a frame's header at an offset that has room. */
export function setFrameHeader(
  bytes: Uint8Array,
  offset: number,
  length: number,
  type: number,
  flags: number,
  streamId: number,
): void {
  bytes[offset] = length >>> 16;
  bytes[offset + 1] = length >>> 8;
  bytes[offset + 2] = length;
  bytes[offset + 3] = type;
  bytes[offset + 4] = flags;
  writeU32(bytes, offset + 5, streamId);
}

/** Appends a frame's header, and makes room for its payload. */
export function putFrameHeader(
  sink: ByteWriter,
  length: number,
  type: number,
  flags: number,
  streamId: number,
): void {
  sink.reserve(FRAME_HEADER_BYTES + length);
  setFrameHeader(sink.bytes, sink.length, length, type, flags, streamId);
  sink.length += FRAME_HEADER_BYTES;
}

/** Appends a frame whose payload is 32-bit numbers. */
export function putNumberFrame(
  sink: ByteWriter,
  type: number,
  streamId: number,
  ...numbers: number[]
): void {
  putFrameHeader(sink, numbers.length * 4, type, 0, streamId);
  for (const number of numbers) {
    writeU32(sink.bytes, sink.length, number);
    sink.length += 4;
  }
}

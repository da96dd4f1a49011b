/**
 * Frames (RFC 9114, section 7): a type and a length, both variable-length integers (RFC 9000, section
 * 16), then the payload.
 */
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import type { HeaderField } from "../http2/hpack.ts";
import { encodeSection } from "./_qpack_encoder.ts";
import type { QuicInput } from "./_quic.ts";
import { Http3Error } from "./http3_error.ts";

export const FRAME = {
  data: 0x00,
  headers: 0x01,
  cancelPush: 0x03,
  settings: 0x04,
  pushPromise: 0x05,
  goaway: 0x07,
  maxPushId: 0x0d,
} as const;

/** In place of a type or an integer, where the stream has ended. */
export const END = -1;

/** Each stream allocates this, so it is small. A buffer that a read has filled grows. */
const FIRST_BUFFER_BYTES = 192;
const GROWTH = 8;
const MAX_READ_BYTES = 65_536;

/** Whether HTTP/3 defines a type, or reserves it because HTTP/2 does. Others are skipped. */
export function isKnownFrame(type: number): boolean {
  return type <= 0x09 || type === FRAME.maxPushId;
}

export function unexpectedFrame(type: number, where: string): Http3Error {
  return new Http3Error("frame_unexpected", `A frame of type ${type} is not allowed ${where}`);
}

export function writeVarint(sink: ByteWriter, value: number): void {
  const exponent = value < 0x40 ? 0 : value < 0x4000 ? 1 : value < 0x4000_0000 ? 2 : 3;
  const size = 1 << exponent;
  sink.reserve(size);
  const { bytes, length: at } = sink;
  for (let index = size - 1; index >= 0; index--, value = Math.floor(value / 256)) {
    bytes[at + index] = value % 256;
  }
  bytes[at]! |= exponent << 6;
  sink.length += size;
}

/** The size of the integer that starts with this byte. */
function varintSize(first: number): number {
  return 1 << (first >> 6);
}

/** Beyond 2^53 the value is rounded. */
function varintAt(bytes: Uint8Array, at: number): number {
  const end = at + varintSize(bytes[at]!);
  let value = bytes[at]! & 0x3f;
  while (++at < end) value = value * 256 + bytes[at]!;
  return value;
}

/**
 * Reads a payload that consists of integers.
 *
 * @throws {Http3Error} `frame_error` if the last one is cut off.
 */
export function readVarints(bytes: Uint8Array): number[] {
  const values: number[] = [];
  for (let at = 0; at < bytes.length; at += varintSize(bytes[at]!)) {
    if (at + varintSize(bytes[at]!) > bytes.length) throw cutOff();
    values.push(varintAt(bytes, at));
  }
  return values;
}

function cutOff(): Http3Error {
  return new Http3Error("frame_error", "A frame is cut off");
}

const payload = new ByteWriter(1_024);

/** Appends a frame whose payload consists of integers. */
export function writeFrame(sink: ByteWriter, type: number, values: readonly number[]): void {
  payload.clear();
  for (const value of values) writeVarint(payload, value);
  writePayload(sink, type);
}

/** Appends a HEADERS frame. */
export function writeHeaders(
  sink: ByteWriter,
  pseudo: readonly HeaderField[],
  fields: readonly HeaderField[],
): void {
  payload.clear();
  encodeSection(payload, pseudo, fields);
  writePayload(sink, FRAME.headers);
}

function writePayload(sink: ByteWriter, type: number): void {
  writeVarint(sink, type);
  writeVarint(sink, payload.length);
  sink.range(payload.bytes, 0, payload.length);
}

/** Takes a stream apart. Its methods reject with `frame_error` if it ends inside a frame. */
export class FrameReader {
  /** The bytes of the current frame's payload that have not been taken. */
  leftBytes = 0;
  readonly input: QuicInput;
  #at = 0;
  #end = 0;

  constructor(input: QuicInput) {
    this.input = input;
  }

  /** Reads once, with room for `neededBytes` in a row. Returns whether there was more. */
  async #fill(neededBytes: number): Promise<boolean> {
    const { input } = this;
    const { buffer } = input;
    const grownBytes = this.#end === buffer.length ? this.#end * GROWTH : 0;
    const wantedBytes = Math.max(
      neededBytes,
      FIRST_BUFFER_BYTES,
      Math.min(grownBytes, MAX_READ_BYTES),
    );
    if (buffer.length < wantedBytes) {
      input.buffer = new Uint8Array(wantedBytes);
      if (this.#end > this.#at) input.buffer.set(buffer.subarray(this.#at, this.#end));
    } else if (this.#at > 0) {
      buffer.copyWithin(0, this.#at, this.#end);
    }
    this.#end -= this.#at;
    this.#at = 0;
    const count = await input.read(this.#end);
    this.#end += count;
    return count > 0;
  }

  #hasVarintAt(at: number): boolean {
    return at < this.#end && at + varintSize(this.input.buffer[at]!) <= this.#end;
  }

  #takeVarint(): number {
    const { buffer } = this.input;
    const value = varintAt(buffer, this.#at);
    this.#at += varintSize(buffer[this.#at]!);
    return value;
  }

  /** Reads the type of a unidirectional stream; {@linkcode END} if there is none. */
  async streamType(): Promise<number> {
    while (!this.#hasVarintAt(this.#at)) if (!await this.#fill(0)) return END;
    return this.#takeVarint();
  }

  /** Starts the next frame, and returns its type or {@linkcode END}. */
  async next(): Promise<number> {
    while (
      !this.#hasVarintAt(this.#at) ||
      !this.#hasVarintAt(this.#at + varintSize(this.input.buffer[this.#at]!))
    ) {
      if (await this.#fill(0)) continue;
      if (this.#at < this.#end) throw cutOff();
      return END;
    }
    const type = this.#takeVarint();
    this.leftBytes = this.#takeVarint();
    return type;
  }

  #take(count: number): Uint8Array<ArrayBuffer> {
    this.leftBytes -= count;
    return this.input.buffer.subarray(this.#at, this.#at += count);
  }

  /** Takes the whole payload, whose length the caller has checked. It is valid until the next call. */
  async payload(): Promise<Uint8Array<ArrayBuffer>> {
    while (this.#end - this.#at < this.leftBytes) {
      if (!await this.#fill(this.leftBytes)) throw cutOff();
    }
    return this.#take(this.leftBytes);
  }

  /** Takes the part of the payload that is there, a byte at least. It is valid until the next call. */
  async piece(): Promise<Uint8Array<ArrayBuffer>> {
    if (this.#at === this.#end) {
      // A power of two, so that frames of growing sizes do not each need a new buffer.
      const wantedBytes = 2 ** Math.ceil(Math.log2(Math.min(this.leftBytes, MAX_READ_BYTES)));
      if (!await this.#fill(wantedBytes)) throw cutOff();
    }
    return this.#take(Math.min(this.leftBytes, this.#end - this.#at));
  }

  /** Takes the next bytes of a stream that has no frames; `null` at its end. */
  async raw(): Promise<Uint8Array<ArrayBuffer> | null> {
    if (this.#at === this.#end && !await this.#fill(0)) return null;
    return this.input.buffer.subarray(this.#at, this.#at = this.#end);
  }
}

/** The bytes that come, cut into frames. */
import { readU32 } from "../../_internal/bytes/big_endian.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import * as frame from "./_frame.ts";
import { Http2Error } from "./http2_error.ts";
import type { Ticker } from "./ticker.ts";

const FIRST_BYTES = 4_096;
const BUSY_BYTES = 65_536;

export class FrameInput {
  /** The unconsumed input lies from `#start` to `#end`. */
  bytes = new Uint8Array(FIRST_BYTES);
  /** The frame that {@linkcode next} found; its payload lies in `bytes` until the next {@linkcode fill}. */
  type = 0;
  flags = 0;
  streamId = 0;
  payloadStart = 0;
  payloadEnd = 0;
  /** When the last bytes came. */
  heardMs: number;
  readonly #ticker: Ticker;
  readonly #stream: ByteStream;
  #start = 0;
  #end = 0;

  constructor(stream: ByteStream, ticker: Ticker) {
    this.#ticker = ticker;
    this.heardMs = ticker.nowMs;
    this.#stream = stream;
  }

  /** Whether a frame has begun and not ended. */
  get isWithinFrame(): boolean {
    return this.#start < this.#end;
  }

  /** Reads more; false at the end. An idle connection needs a small buffer only. */
  async fill(isIdle: boolean): Promise<boolean> {
    const held = this.#end - this.#start;
    if (held === 0) {
      this.#start = this.#end = 0;
      if (isIdle && this.bytes.length > FIRST_BYTES) this.bytes = new Uint8Array(FIRST_BYTES);
    } else if (this.#end === this.bytes.length) {
      const hasRoom = this.#start > 0 && held < this.bytes.length / 2;
      const target = hasRoom ? this.bytes : new Uint8Array(BUSY_BYTES);
      target.set(this.bytes.subarray(this.#start, this.#end));
      this.bytes = target;
      this.#start = 0;
      this.#end = held;
    }
    const count = await this.#stream.read(this.bytes.subarray(this.#end));
    if (count === null) return false;
    this.heardMs = this.#ticker.nowMs;
    this.#end += count;
    return true;
  }

  /**
   * Reads what a client sends first; false if it leaves before.
   *
   * @throws {Http2Error} If it sends something else.
   */
  async readPreface(): Promise<boolean> {
    const { PREFACE } = frame;
    for (let matched = 0; matched < PREFACE.length;) {
      if (this.#end === matched && !await this.fill(true)) return false;
      for (; matched < this.#end && matched < PREFACE.length; matched++) {
        if (this.bytes[matched] === PREFACE[matched]) continue;
        throw new Http2Error("protocol_error", "The connection does not begin as HTTP/2 does");
      }
    }
    this.#start = PREFACE.length;
    return true;
  }

  /**
   * Finds the next frame; false if it has not come as a whole.
   *
   * @throws {Http2Error} If it is too large.
   */
  next(): boolean {
    const { bytes } = this;
    const start = this.#start;
    if (this.#end - start < frame.FRAME_HEADER_BYTES) return false;
    const length = (bytes[start]! << 16) | (bytes[start + 1]! << 8) | bytes[start + 2]!;
    if (length > frame.DEFAULT_FRAME_BYTES) {
      throw new Http2Error("frame_size_error", `A frame of ${length} bytes is too large`);
    }
    const payload = start + frame.FRAME_HEADER_BYTES;
    if (payload + length > this.#end) return false;
    this.type = bytes[start + 3]!;
    this.flags = bytes[start + 4]!;
    this.streamId = readU32(bytes, start + 5) & frame.MAX_STREAM_ID;
    this.payloadStart = payload;
    this.payloadEnd = this.#start = payload + length;
    return true;
  }

  /** The frame's length, padding included. */
  get payloadBytes(): number {
    return this.payloadEnd - this.payloadStart;
  }

  /** The 32 bits at an offset of the payload. */
  uint32(offset = 0): number {
    return readU32(this.bytes, this.payloadStart + offset);
  }

  /**
   * Takes the padding off the payload.
   *
   * @throws {Http2Error} If it is longer than the frame.
   */
  unpad(): void {
    if ((this.flags & frame.PADDED) === 0) return;
    if (this.payloadBytes === 0) {
      throw new Http2Error("frame_size_error", "A padded frame is empty");
    }
    const padding = this.bytes[this.payloadStart++]!;
    this.payloadEnd -= padding;
    if (this.payloadEnd < this.payloadStart) {
      throw new Http2Error("protocol_error", "A frame's padding is longer than the frame");
    }
  }

  /** Reads and drops the remaining input, up to a number of bytes. */
  async drain(mostBytes: number): Promise<void> {
    for (let left = mostBytes; left > 0; left -= this.#end) {
      this.#start = this.#end = 0;
      if (!await this.fill(true)) return;
    }
  }
}

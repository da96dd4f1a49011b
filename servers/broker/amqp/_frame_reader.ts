import type { ByteStream } from "../../../_internal/net/byte_stream.ts";
import { FieldReader } from "./fields.ts";
import { FRAME_OVERHEAD } from "./methods.ts";
import { AmqpError } from "./errors.ts";

const MIN_BUFFER_BYTES = 4_096;
const BUSY_BUFFER_BYTES = 65_536;

/** Cuts a stream into frames. A frame's bytes are valid until the next `fill()`. */
export class FrameReader {
  /** The size of the largest frame that is accepted. */
  frameMax: number;
  /** The type and the channel of the frame that `next()` has returned. */
  type = 0;
  channel = 0;
  readonly #stream: ByteStream;
  #buffer = new Uint8Array(MIN_BUFFER_BYTES);
  #start = 0;
  #end = 0;
  #neededBytes = 0;

  constructor(stream: ByteStream, frameMax: number) {
    this.#stream = stream;
    this.frameMax = frameMax;
  }

  /** Reads more bytes; false at the end of the stream. */
  async fill(): Promise<boolean> {
    const old = this.#buffer;
    const wasFull = this.#end === old.length;
    const size = Math.max(this.#neededBytes, wasFull ? BUSY_BUFFER_BYTES : 0);
    if (size > old.length) {
      this.#buffer = new Uint8Array(size);
      this.#buffer.set(old.subarray(this.#start, this.#end));
    } else old.copyWithin(0, this.#start, this.#end);
    this.#end -= this.#start;
    this.#start = 0;
    const count = await this.#stream.read(this.#buffer.subarray(this.#end)).catch(() => null);
    this.#end += count ?? 0;
    return count !== null;
  }

  /** Returns bytes that are not a frame, once they have all come. */
  take(count: number): Uint8Array | undefined {
    if (this.#end - this.#start < count) return undefined;
    return this.#buffer.subarray(this.#start, this.#start += count);
  }

  /** Returns the payload of the next frame, if all of it has come. */
  next(): FieldReader | undefined {
    const bytes = this.#buffer;
    const at = this.#start;
    if (this.#end - at < FRAME_OVERHEAD - 1) return undefined;
    const size = FRAME_OVERHEAD +
      ((bytes[at + 3]! << 24 | bytes[at + 4]! << 16 | bytes[at + 5]! << 8 | bytes[at + 6]!) >>> 0);
    // Some clients leave the overhead out of their count, which RabbitMQ forgives.
    if (size > this.frameMax + FRAME_OVERHEAD) {
      throw new AmqpError("frame_error", `a frame of ${size} bytes exceeds ${this.frameMax}`);
    }
    this.#neededBytes = size;
    if (this.#end - at < size) return undefined;
    if (bytes[at + size - 1] !== 0xce) {
      throw new AmqpError("frame_error", "a frame lacks its end marker");
    }
    this.type = bytes[at]!;
    this.channel = bytes[at + 1]! << 8 | bytes[at + 2]!;
    this.#start += size;
    return new FieldReader(bytes, at + FRAME_OVERHEAD - 1, at + size - 1);
  }
}

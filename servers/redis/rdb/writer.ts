import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { isInt64, wireTime } from "../data/numbers.ts";
import { type Latin1Buffer, viewOf, writeLatin1 } from "../data/values.ts";

/** The largest buffer that a writer starts again with. */
const MAX_KEPT_BYTES = 64 * 1024;

/** Writes the lengths, strings and numbers that RDB records are made of. */
export class RdbWriter extends ByteWriter {
  #view: Latin1Buffer = viewOf(this.bytes);
  #viewed: Uint8Array = this.bytes;

  /** Makes room, and returns the buffer in the form that takes byte strings and numbers. */
  #room(size: number): Latin1Buffer {
    this.reserve(size);
    if (this.#viewed !== this.bytes) {
      this.#viewed = this.bytes;
      this.#view = viewOf(this.bytes);
    }
    return this.#view;
  }

  /** A byte string as it is. */
  raw(text: string): void {
    writeLatin1(this.#room(text.length), text, this.length);
    this.length += text.length;
  }

  /** A length. */
  size(value: number): void {
    if (value < 64) this.byte(value);
    else if (value < 16_384) this.u16(0x4000 | value);
    else if (value <= 0xffffffff) {
      this.byte(0x80);
      this.u32(value);
    } else this.bigSize(BigInt(value));
  }

  /** A 64-bit number as a length. */
  bigSize(value: bigint): void {
    if (value <= 0xffffffffn) return this.size(Number(value));
    this.byte(0x81);
    this.length = this.#room(8).writeBigUInt64BE(value, this.length);
  }

  /** A string; small integers in their short form. */
  string(text: string): void {
    if (text.length <= 11 && isInt64(text)) {
      const value = Number(text);
      if (value === (value | 0)) return this.#integer(value);
    }
    this.size(text.length);
    this.raw(text);
  }

  #integer(value: number): void {
    const width = value === value << 24 >> 24 ? 1 : value === value << 16 >> 16 ? 2 : 4;
    this.byte(0xc0 | width >> 1);
    this.length = this.#room(width).writeIntLE(value, this.length, width);
  }

  /** A double, little endian. */
  double(value: number): void {
    this.length = this.#room(8).writeDoubleLE(value, this.length);
  }

  /** Milliseconds, 64 bits little endian. */
  millis(value: number): void {
    this.length = this.#room(8).writeBigInt64LE(BigInt(wireTime(value)), this.length);
  }

  /** 128-bit id, big endian. */
  id(value: bigint): void {
    const buffer = this.#room(16);
    this.length = buffer.writeBigUInt64BE(value >> 64n, this.length);
    this.length = buffer.writeBigUInt64BE(value & 0xffffffffffffffffn, this.length);
  }

  /** Returns what was written, and starts again. */
  take(): Uint8Array {
    const whole = this.view();
    this.restartIn(new Uint8Array(Math.min(this.bytes.length, MAX_KEPT_BYTES)));
    return whole;
  }
}

/** The fields that Prometheus' files are made of. Fixed sizes are big-endian. */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import { TimeSeriesError } from "../../series/internal.ts";
import { unzigzag, zigzag } from "./_bits.ts";

const HALF = 2 ** 32;
const encoder = new TextEncoder();

export function damage(path: string, offset: number, reason: string): TimeSeriesError {
  return new TimeSeriesError("corrupt", `Cannot read ${path}: ${reason} at byte ${offset}`);
}

export class FieldWriter extends ByteWriter {
  signed(value: number): void {
    this.varint(zigzag(value));
  }

  i64(value: number): void {
    this.u32(Math.floor(value / HALF));
    this.u32(value >>> 0);
  }

  float(value: number): void {
    this.reserve(8);
    this.dataView.setFloat64(this.length, value);
    this.length += 8;
  }

  string(text: string): void {
    this.prefixed(encoder.encode(text));
  }

  /** Adds the checksum of all from `start` on. */
  checksum(start: number): void {
    this.u32(crc32c(this.bytes, start, this.length - start));
  }

  /** Writes content between its length and its checksum. */
  section(write: () => void): void {
    const start = this.length + 4;
    this.u32(0);
    write();
    this.dataView.setUint32(start - 4, this.length - start);
    this.checksum(start);
  }
}

/** Reads a part of a buffer, and throws `corrupt` at its end. */
export class FieldReader {
  /** `base` is the offset in the file of the buffer's first byte. */
  constructor(
    readonly bytes: Uint8Array,
    public at: number,
    public end: number,
    readonly path: string,
    readonly base = 0,
  ) {}

  fail(reason: string): never {
    throw damage(this.path, this.base + this.at, reason);
  }

  /** Passes over some bytes, and returns where they begin. */
  skip(length: number): number {
    if (this.at + length > this.end) this.fail("the data ends early");
    return (this.at += length) - length;
  }

  byte(): number {
    return this.bytes[this.skip(1)]!;
  }

  i32(): number {
    const { bytes } = this, at = this.skip(4);
    return bytes[at]! << 24 | bytes[at + 1]! << 16 | bytes[at + 2]! << 8 | bytes[at + 3]!;
  }

  u32(): number {
    return this.i32() >>> 0;
  }

  i64(): number {
    return this.i32() * HALF + this.u32();
  }

  float(): number {
    return new DataView(this.bytes.buffer, this.bytes.byteOffset).getFloat64(this.skip(8));
  }

  /** Values beyond 2^53, such as the ends of an open interval, are rounded. */
  varint(): number {
    let byte = this.byte(), value = byte & 127;
    for (let scale = 128; byte >= 128; scale *= 128) value += ((byte = this.byte()) & 127) * scale;
    return value;
  }

  signed(): number {
    const isNegative = this.bytes[this.at]! & 1, code = this.varint();
    return code > Number.MAX_SAFE_INTEGER ? (isNegative ? -code : code) / 2 : unzigzag(code);
  }

  string(): string {
    return decodeUtf8Loosely(this.bytes, this.skip(this.varint()), this.at);
  }

  list<Item>(read: () => Item): Item[] {
    const items: Item[] = [];
    for (let count = this.varint(); count > 0; count--) items.push(read());
    return items;
  }

  /** Verifies the checksum behind the next bytes, and ends before it. */
  checked(length: number): this {
    const start = this.skip(length), isRight = this.u32() === crc32c(this.bytes, start, length);
    this.at = start;
    this.end = start + length;
    return isRight ? this : this.fail("a checksum is wrong");
  }
}

/** Protocol Buffers' wire format, as far as etcd's files and messages need it (proto2, no groups). */
import { RaftError } from "./errors.ts";

/** Writes fields into one growing buffer. */
export class ProtoWriter {
  #buffer: Uint8Array;
  length = 0;

  constructor(capacity = 256) {
    this.#buffer = new Uint8Array(capacity);
  }

  /** The bytes so far; valid until the next write. */
  view(): Uint8Array {
    return this.#buffer.subarray(0, this.length);
  }

  /** A copy of the bytes so far. */
  finish(): Uint8Array {
    return this.#buffer.slice(0, this.length);
  }

  /** Makes room for `count` bytes and gives the buffer. */
  reserve(count: number): Uint8Array {
    const needed = this.length + count;
    if (needed > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(needed, this.#buffer.length * 2));
      grown.set(this.view());
      this.#buffer = grown;
    }
    return this.#buffer;
  }

  varint(value: number): void {
    const buffer = this.reserve(10);
    while (value > 0x7fff_ffff) {
      buffer[this.length++] = value % 128 | 128;
      value = Math.floor(value / 128);
    }
    while (value > 127) {
      buffer[this.length++] = value & 127 | 128;
      value >>>= 7;
    }
    buffer[this.length++] = value;
  }

  varint64(value: bigint): void {
    if (value <= 0x1f_ffff_ffff_ffffn) return this.varint(Number(value));
    const buffer = this.reserve(10);
    // Four bytes of the low 28 bits; the rest fits a number.
    const low = Number(value & 0xfff_ffffn);
    for (let shift = 0; shift < 28; shift += 7) buffer[this.length++] = low >> shift & 127 | 128;
    this.varint(Number(value >> 28n));
  }

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length).set(bytes, this.length);
    this.length += bytes.length;
  }

  uint(field: number, value: number): void {
    this.varint(field << 3);
    this.varint(value);
  }

  uint64(field: number, value: bigint): void {
    this.varint(field << 3);
    this.varint64(value);
  }

  bytes(field: number, value: Uint8Array): void {
    this.varint(field << 3 | 2);
    this.varint(value.length);
    this.raw(value);
  }

  /** Writes a nested message. Its length stands before it, so it moves when that takes more than a byte. */
  message(field: number, write: () => void): void {
    this.varint(field << 3 | 2);
    const start = this.length + 1;
    this.reserve(1);
    this.length = start;
    write();
    const size = this.length - start;
    if (size < 128) {
      this.#buffer[start - 1] = size;
      return;
    }
    const extra = varintSize(size) - 1;
    this.reserve(extra).copyWithin(start + extra, start, this.length);
    this.length = start - 1;
    this.varint(size);
    this.length += size;
  }
}

export function varintSize(value: number): number {
  let size = 1;
  for (; value > 127; value = Math.floor(value / 128)) size++;
  return size;
}

/** Reads fields one after another: `next()` gives the number of each, zero at the end. */
export class ProtoReader {
  readonly #bytes: Uint8Array;
  #at = 0;
  #wireType = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  #fail(reason: string): never {
    throw new RaftError("corrupted", `Not a valid message: ${reason} at byte ${this.#at}`);
  }

  next(): number {
    if (this.#at >= this.#bytes.length) return 0;
    const key = this.#varint();
    this.#wireType = key & 7;
    const field = Math.floor(key / 8);
    if (field === 0) this.#fail("field 0");
    return field;
  }

  #varint(): number {
    let value = 0;
    let factor = 1;
    for (let i = 0; i < 10; i++) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) this.#fail("the text ends inside a number");
      value += (byte & 127) * factor;
      if (byte < 128) {
        if (value > Number.MAX_SAFE_INTEGER) this.#fail("a number over 2^53");
        return value;
      }
      factor *= 128;
    }
    return this.#fail("a number of more than 10 bytes");
  }

  #expect(wireType: number): void {
    if (this.#wireType !== wireType) this.#fail(`wire type ${this.#wireType}`);
  }

  uint(): number {
    this.#expect(0);
    return this.#varint();
  }

  uint64(): bigint {
    this.#expect(0);
    // In two numbers, since each operation on a bigint allocates.
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) this.#fail("the text ends inside a number");
      if (shift < 28) low |= (byte & 127) << shift;
      else high += (byte & 127) * 2 ** (shift - 28);
      if (byte < 128) {
        return high === 0 ? BigInt(low) : BigInt.asUintN(64, BigInt(high) << 28n | BigInt(low));
      }
    }
    return this.#fail("a number of more than 10 bytes");
  }

  /** Bytes, or a nested message: a view of the input. */
  bytes(): Uint8Array {
    this.#expect(2);
    const length = this.#varint();
    if (length > this.#bytes.length - this.#at) this.#fail("the text ends inside a field");
    return this.#bytes.subarray(this.#at, this.#at += length);
  }

  /** A repeated number, packed or not. */
  uint64s(target: bigint[]): void {
    if (this.#wireType !== 2) {
      target.push(this.uint64());
      return;
    }
    const packed = new ProtoReader(this.bytes());
    while (packed.#at < packed.#bytes.length) target.push(packed.uint64());
  }

  skip(): void {
    if (this.#wireType === 0) this.uint64();
    else if (this.#wireType === 2) this.bytes();
    else if (this.#wireType === 1) this.#at += 8;
    else if (this.#wireType === 5) this.#at += 4;
    else this.#fail(`wire type ${this.#wireType}`);
    if (this.#at > this.#bytes.length) this.#fail("the text ends inside a field");
  }
}

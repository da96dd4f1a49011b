/** Reads the lengths, strings and numbers that RDB records are made of. */
import { allocate, type Latin1Buffer, viewOf } from "../data/values.ts";

/** The longest string that is accepted. */
const MAX_STRING = 536_870_000;

/** Bytes that are not an RDB file or value. */
export class RdbError extends Error {
  /** Always `"RdbError"`. */
  override readonly name = "RdbError";
  /**
   * @param message What is wrong.
   * @param offset Where, in bytes.
   */
  constructor(message: string, readonly offset: number) {
    super(`${message} (at byte ${offset})`);
  }
}

/** Reader over the bytes of a file or of a DUMP payload. */
export class RdbReader {
  /** Where the next byte is. */
  at: number;
  readonly #buffer: Latin1Buffer;
  readonly #end: number;

  /**
   * @param bytes The bytes.
   * @param from First.
   * @param to After the last.
   */
  constructor(bytes: Uint8Array, from = 0, to: number = bytes.length) {
    this.#buffer = viewOf(bytes);
    this.at = from;
    this.#end = to;
  }
  /** Throws the error of damaged bytes. */
  fail(message: string): never {
    throw new RdbError(message, this.at);
  }
  #need(count: number): number {
    const at = this.at;
    if (count > this.#end - at) this.fail("unexpected end");
    this.at = at + count;
    return at;
  }
  /** Bytes left. */
  get left(): number {
    return this.#end - this.at;
  }
  /** One byte. */
  byte(): number {
    return this.#buffer[this.#need(1)]!;
  }
  /** Some bytes as a byte string. */
  text(count: number): string {
    const at = this.#need(count);
    return this.#buffer.latin1Slice(at, at + count);
  }
  /** 32-bit seconds. */
  seconds(): number {
    return this.#buffer.readInt32LE(this.#need(4));
  }
  /** 64-bit number, little endian, rounded to a double. */
  millis(): number {
    return Number(this.#buffer.readBigInt64LE(this.#need(8)));
  }
  /** Double, little endian. */
  double(): number {
    return this.#buffer.readDoubleLE(this.#need(8));
  }
  /** 128-bit id, big endian. */
  id(): bigint {
    const at = this.#need(16);
    return this.#buffer.readBigUInt64BE(at) << 64n | this.#buffer.readBigUInt64BE(at + 8);
  }
  /** 64-bit number as a length. */
  bigSize(): bigint {
    if (this.#buffer[this.at] === 0x81) {
      this.at++;
      return this.#buffer.readBigUInt64BE(this.#need(8));
    }
    return BigInt(this.size());
  }
  /** A length. */
  size(): number {
    const first = this.byte();
    const kind = first >> 6;
    if (kind === 0) return first & 63;
    if (kind === 1) return (first & 63) << 8 | this.byte();
    if (first === 0x80) return this.#buffer.readUInt32BE(this.#need(4));
    if (first === 0x81) {
      const value = this.#buffer.readBigUInt64BE(this.#need(8));
      if (value > 9007199254740991n) this.fail("length out of range");
      return Number(value);
    }
    this.fail("invalid length");
  }
  /** A number of elements, each at least `least` bytes: bounded by what is left. */
  count(least = 1): number {
    const count = this.size();
    if (count * least > this.left) this.fail("more elements than bytes");
    return count;
  }
  /** A string. */
  string(): string {
    const first = this.#buffer[this.at];
    if (first !== undefined && first >= 0xc0) {
      this.at++;
      switch (first & 63) {
        case 0:
          return String(this.#buffer.readInt8(this.#need(1)));
        case 1:
          return String(this.#buffer.readInt16LE(this.#need(2)));
        case 2:
          return String(this.#buffer.readInt32LE(this.#need(4)));
        case 3: {
          const packed = this.size();
          const size = this.size();
          if (size > MAX_STRING) this.fail("string too long");
          if (size > packed * 300 + 1024) this.fail("implausible compression");
          const at = this.#need(packed);
          return this.#lzf(at, packed, size);
        }
        default:
          this.fail("unknown string encoding");
      }
    }
    const size = this.size();
    if (size > MAX_STRING) this.fail("string too long");
    return this.text(size);
  }
  #lzf(from: number, packed: number, size: number): string {
    const input = this.#buffer;
    const end = from + packed;
    const output = allocate(size);
    let o = 0;
    let i = from;
    while (i < end) {
      const control = input[i++]!;
      if (control < 32) {
        const run = control + 1;
        if (i + run > end || o + run > size) this.fail("damaged LZF data");
        output.set(input.subarray(i, i + run), o);
        i += run;
        o += run;
        continue;
      }
      let run = control >> 5;
      if (run === 7) run += input[i++] ?? 0;
      const back = ((control & 31) << 8 | (input[i++] ?? 0)) + 1;
      run += 2;
      if (i > end || back > o || o + run > size) this.fail("damaged LZF data");
      for (let n = 0; n < run; n++, o++) output[o] = output[o - back]!;
    }
    if (o !== size) this.fail("damaged LZF data");
    return output.latin1Slice(0, size);
  }
}

import type { Buffer } from "node:buffer";
import { SqlError } from "../../sql_error.ts";

export function damaged(problem: string): SqlError {
  return new SqlError("22P04", `invalid Parquet file: ${problem}`);
}

/** Reads bytes in order, and never past their end. */
export class ByteReader {
  at = 0;

  constructor(readonly bytes: Buffer) {}

  /** Passes over `count` bytes, and returns the position of the first. */
  skip(count: number): number {
    if (!(count >= 0 && this.at + count <= this.bytes.length)) throw damaged("data is cut short");
    return (this.at += count) - count;
  }

  take(count = this.bytes.length - this.at): Buffer {
    return this.bytes.subarray(this.skip(count), this.at);
  }

  /** Bytes after their 32-bit length. */
  sized(): Buffer {
    return this.take(this.bytes.readUInt32LE(this.skip(4)));
  }

  byte(): number {
    return this.bytes[this.skip(1)]!;
  }

  /** An unsigned variable-length integer. */
  count(): number {
    return Number(this.#varint());
  }

  zigzag(): bigint {
    const value = this.#varint();
    return (value >> 1n) ^ -(value & 1n);
  }

  #varint(): bigint {
    for (let value = 0n, shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.byte();
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw damaged("a number is too long");
  }
}

// The binary format of COPY: a header, each row as a count and sized values, and the count -1.
import { Buffer } from "node:buffer";
import { SqlError } from "../../sql_error.ts";
import type { Chunks } from "./data.ts";

/** The signature, no flags, and no extension. */
export const BINARY_HEADER = Buffer.from("PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0", "latin1");
/** The signature, and the flags that a reader must understand. */
const FIXED_BYTES = 13;

/** Bytes across the ends of chunks. Its generators pass on the requests to wait for the client. */
class Input {
  readonly #source: Iterator<Buffer | undefined>;
  #data: Buffer = Buffer.alloc(0);
  #at = 0;

  constructor(chunks: Chunks) {
    this.#source = chunks[Symbol.iterator]();
  }

  has(count: number): boolean {
    return count >= 0 && this.#at + count <= this.#data.length;
  }

  /** Reads chunks until it has so many bytes, and returns whether there were enough. */
  *fill(count: number): Generator<undefined, boolean> {
    const parts = [this.#data.subarray(this.#at)];
    for (let size = parts[0]!.length; size < count;) {
      const { done, value: chunk } = this.#source.next();
      if (done) break;
      if (chunk === undefined) {
        yield;
        continue;
      }
      parts.push(chunk);
      size += chunk.length;
    }

    this.#data = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    this.#at = 0;
    return this.has(count);
  }

  *require(count: number): Generator<undefined> {
    if (!(yield* this.fill(count))) throw new SqlError("22P04", "unexpected EOF in COPY data");
  }

  take(count: number): Buffer {
    return this.#data.subarray(this.#at, this.#at += count);
  }
}

function* skipHeader(input: Input): Generator<undefined> {
  yield* input.fill(FIXED_BYTES + 2);
  if (!input.take(FIXED_BYTES).equals(BINARY_HEADER.subarray(0, FIXED_BYTES))) {
    throw new SqlError("22P04", "COPY file signature not recognized");
  }

  // The other flags, and then an extension after its length.
  yield* input.require(2 + 4);
  const extensionBytes = input.take(2 + 4).readInt32BE(2);
  yield* input.require(extensionBytes);
  input.take(extensionBytes);
}

/** Yields the values of each row, and `undefined` where the chunks do. */
export function* readBinary(chunks: Chunks): Generator<(Uint8Array | null)[] | undefined> {
  const input = new Input(chunks);
  yield* skipHeader(input);

  // Asking `has()` first spares a generator for each value.
  while (input.has(1) || (yield* input.fill(1))) {
    if (!input.has(2)) yield* input.require(2);
    const count = input.take(2).readInt16BE();
    if (count === -1) break;

    const values = [];
    while (values.length < count) {
      if (!input.has(4)) yield* input.require(4);
      const length = input.take(4).readInt32BE();
      if (length !== -1 && !input.has(length)) yield* input.require(length);
      values.push(length === -1 ? null : input.take(length));
    }
    yield values;
  }
  if (yield* input.fill(1)) throw new SqlError("22P04", "received copy data after EOF marker");
}

import { readVarint, varintEnd } from "../../_internal/bytes/read_varint.ts";
import { RaftError } from "../../raft/internal.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function textBytes(text: string): Uint8Array {
  return encoder.encode(text);
}

export function jsonBytes(value: unknown): Uint8Array {
  return encoder.encode(JSON.stringify(value ?? null));
}

export function parseJson<Value>(bytes: Uint8Array): Value {
  return JSON.parse(decoder.decode(bytes));
}

/** Reads what a `ByteWriter` wrote. The arrays that it returns are views of its input. */
export class Reader {
  readonly #bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get done(): boolean {
    return this.at >= this.#bytes.length;
  }

  varint(): number {
    const value = readVarint(this.#bytes, this.at, this.#bytes.length);
    if (varintEnd < 0) throw cutOff();
    this.at = varintEnd;
    return value;
  }

  prefixed(): Uint8Array {
    const length = this.varint();
    if (length > this.#bytes.length - this.at) throw cutOff();
    return this.#bytes.subarray(this.at, this.at += length);
  }

  text(): string {
    return decoder.decode(this.prefixed());
  }

  rest(): Uint8Array {
    return this.#bytes.subarray(this.at, this.at = this.#bytes.length);
  }
}

function cutOff(): RaftError {
  return new RaftError("protocol", "A message ends in the middle of a field");
}

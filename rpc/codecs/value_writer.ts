import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { checkOptions } from "../../_internal/options.ts";
import { copyResult, type EncodeOptions, type PreserveOptions } from "./shared_buffer.ts";

const encoder = new TextEncoder();

/** A byte writer with fast paths for text. Codecs and frames write into the same one, so that a message is written once. */
export class ValueWriter extends ByteWriter {
  /**
   * Whether the values that the plain format would change get a mark, which both ends must have agreed
   * on: `Map`, `Set`, `undefined`, every `bigint`, and a string with a lone surrogate.
   */
  preservesTypes = false;
  /** Whether MessagePack's 64-bit integer forms stand for `bigint` alone, so that a large `number` must be a float. */
  bigints = true;
  /** Whether an object's own methods are left out, as in a result. Otherwise they are refused. */
  omitsMethods = false;
  /** Returns the extension that MessagePack writes in an instance's place, if it has one. */
  extensionOf: ((value: object) => { type: number; data: Uint8Array } | undefined) | undefined;

  /** Whether a `Map` gets a mark. It needs none if its first key could not be an object's. */
  marksMap(map: ReadonlyMap<unknown, unknown>): boolean {
    if (!this.preservesTypes) return false;
    const type = typeof map.keys().next().value;
    return type !== "number" && type !== "bigint" && type !== "boolean";
  }

  /** Appends a byte and a short text behind it if that is ASCII; false, and nothing is appended, if it is not. */
  ascii(text: string, head: number): boolean {
    const { length } = text;
    this.reserve(length + 1);
    const buf = this.bytes;
    let pos = this.length;
    buf[pos++] = head;
    for (let i = 0; i < length; i++) {
      const unit = text.charCodeAt(i);
      if (unit > 0x7f) return false;
      buf[pos++] = unit;
    }
    this.length = pos;
    return true;
  }

  /** Appends a text as UTF-8, for which there is room already, and returns how many bytes it took. */
  utf8(text: string): number {
    const { bytes: buf, length: pos } = this;
    const length = text.length;
    if (length < 64) {
      let i = 0;
      for (; i < length; i++) {
        const unit = text.charCodeAt(i);
        if (unit > 0x7f) break;
        buf[pos + i] = unit;
      }
      if (i === length) {
        this.length = pos + length;
        return length;
      }
    }
    const { written } = encoder.encodeInto(text, buf.subarray(pos));
    this.length = pos + written;
    return written;
  }
}

/** Appends a value to a writer. */
export type Write = (writer: ValueWriter, value: unknown) => void;

/** Makes a format mark each value that it would otherwise change. */
export function withMarks(write: Write): Write {
  return (writer, value) => {
    writer.preservesTypes = true;
    try {
      write(writer, value);
    } finally {
      writer.preservesTypes = false;
    }
  };
}

/** Like {@linkcode encodeWith}, for a format that takes the option `preserveTypes`. */
export function encodeValue(
  write: Write,
  value: unknown,
  options: (EncodeOptions & PreserveOptions) | undefined,
): Uint8Array<ArrayBuffer> {
  if (typeof options !== "object" || options === null || !("preserveTypes" in options)) {
    return encodeWith(write, value, options);
  }
  const rules = { shared: "boolean", preserveTypes: "boolean" } as const;
  const { preserveTypes, ...rest } = checkOptions("an encoder", options, rules);
  return encodeWith(preserveTypes ? withMarks(write) : write, value, rest);
}

let spare: ValueWriter | undefined;

/** Runs `write` with a writer that is kept for the next call, and returns a copy of what it wrote. */
export function encodeWith<T>(
  write: (writer: ValueWriter, value: T) => void,
  value: T,
  options?: EncodeOptions,
): Uint8Array<ArrayBuffer> {
  // A getter of the value may encode something else meanwhile: it then gets a writer of its own.
  const writer = spare ?? new ValueWriter(4_096);
  spare = undefined;
  writer.length = 0;
  writer.bigints = true;
  write(writer, value);
  const bytes = copyResult(writer.bytes, writer.length, options);
  if (writer.bytes.length <= 1_048_576) spare = writer;
  return bytes;
}

/** Returns the bytes of a `bigint` that is not negative, the highest first. */
export function magnitudeBytes(value: bigint): Uint8Array {
  const hex = value.toString(16);
  const even = hex.length % 2 === 0 ? hex : `0${hex}`;
  return Uint8Array.from(even.match(/../g)!, (pair) => parseInt(pair, 16));
}

/** The building blocks of binary forms: big-endian fields and UTF-8. */
import { concat } from "@std/bytes";
import { Buffer } from "node:buffer";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { SqlError } from "../sql_error.ts";
import { checkLength } from "./errors.ts";
import * as exact from "./exact.ts";
import type { CallContext, Type, Value } from "./type.ts";

const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

export function invalidBinary(message = "incorrect binary data format"): SqlError {
  return new SqlError("22P03", message);
}

/** A `Buffer` over the same memory. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Decodes well-formed text into bytes of their own. */
export function bytesOf(text: string, encoding: "hex" | "base64" | "latin1"): Uint8Array {
  return new Uint8Array(Buffer.from(text, encoding));
}

// floor-ignore: it refuses a value that is too long, with PostgreSQL's error
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  checkLength(parts.reduce((length, part) => length + part.length, 0));
  return concat(parts);
}

export function encodeUtf8(text: string): Uint8Array {
  return encoder.encode(text);
}

function tryDecode(bytes: Uint8Array): string | undefined {
  try {
    return bytes.includes(0) ? undefined : strictDecoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Decodes text; malformed sequences and zero bytes are error 22021. */
export function decodeUtf8(bytes: Uint8Array): string {
  const text = tryDecode(bytes);
  if (text !== undefined) return text;
  for (let at = 0;;) {
    while (bytes[at]! > 0 && bytes[at]! < 0x80) at++;
    const ones = Math.clz32(~bytes[at]! << 24);
    const sequence = bytes.subarray(at, at += ones >= 2 && ones <= 4 ? ones : 1);
    if (tryDecode(sequence) !== undefined) continue;
    const shown = bufferOf(sequence).toString("hex").replace(/../g, " 0x$&");
    throw new SqlError("22021", `invalid byte sequence for encoding "UTF8":${shown}`);
  }
}

/** Decodes the text within a binary form. */
export function receiveText(bytes: Uint8Array, { clientEncoding }: CallContext): string {
  return clientEncoding?.toText(bytes) ?? decodeUtf8(bytes);
}

/** Encodes the text within a binary form. */
export function sendText(text: string, { clientEncoding }: CallContext): Uint8Array {
  return clientEncoding?.toBytes(text) ?? encodeUtf8(text);
}

export class Reader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bufferOf(bytes);
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  #take(length: number): number {
    if (length < 0 || length > this.remaining) {
      throw new SqlError("08P01", "insufficient data left in message");
    }
    return (this.#at += length) - length;
  }

  int(size: 1 | 2 | 4): number {
    return this.#bytes.readIntBE(this.#take(size), size);
  }

  int64(): exact.Exact {
    return exact.of(this.#bytes.readBigInt64BE(this.#take(8)));
  }

  float(size: 4 | 8): number {
    const at = this.#take(size);
    return size === 4 ? this.#bytes.readFloatBE(at) : this.#bytes.readDoubleBE(at);
  }

  bytes(length = this.remaining): Uint8Array {
    return this.#bytes.subarray(this.#take(length), this.#at);
  }

  cstring(context: CallContext): string {
    const text = receiveText(this.bytes(this.#bytes.indexOf(0, this.#at) - this.#at), context);
    this.#take(1);
    return text;
  }

  /** Reads an element or an attribute, with its length. */
  value(type: Type, context: CallContext): Value {
    if (!type.receive) throw noBinaryForm("input", type);
    const length = this.int(4);
    return length === -1 ? null : type.receive(this.bytes(length), context);
  }
}

const floatView = new DataView(new ArrayBuffer(8));

export class Writer {
  readonly #out = new ByteWriter(16);

  int(size: 1 | 2 | 4, value: number): this {
    for (let byte = size - 1; byte >= 0; byte--) this.#out.byte(value >> byte * 8);
    return this;
  }

  int64(value: exact.Exact): this {
    const high = Number(exact.divideFloor(value, 2 ** 32));
    return this.int(4, high).int(4, Number(exact.remainder(value, 2 ** 32)));
  }

  float(size: 4 | 8, value: number): this {
    if (size === 4) floatView.setFloat32(0, value);
    else floatView.setFloat64(0, value);
    for (let at = 0; at < size; at += 4) this.int(4, floatView.getInt32(at));
    return this;
  }

  bytes(bytes: Uint8Array): this {
    this.#out.append(bytes);
    return this;
  }

  cstring(text: string, context: CallContext): this {
    return this.bytes(sendText(text, context)).int(1, 0);
  }

  /** Writes an element or an attribute, with its length. */
  value(type: Type, value: Value, context: CallContext): this {
    if (value === null) return this.int(4, -1);
    if (!type.send) throw noBinaryForm("output", type);
    const bytes = type.send(value, context);
    return this.int(4, bytes.length).bytes(bytes);
  }

  finish(): Uint8Array {
    return this.#out.copy();
  }
}

function noBinaryForm(direction: string, type: Type): SqlError {
  return new SqlError(
    "42883",
    `no binary ${direction} function available for type ${type.sqlName}`,
  );
}

type BinaryForm<T extends Value> = Required<Pick<Type<T>, "receive" | "send">>;

/** The methods `receive` and `send` of a type. */
export function binaryForm<T extends Value>(
  read: (reader: Reader, context: CallContext) => T,
  write: (writer: Writer, value: T, context: CallContext) => unknown,
): BinaryForm<T> {
  return {
    receive(bytes, context) {
      const reader = new Reader(bytes);
      const value = read(reader, context);
      if (reader.remaining > 0) throw invalidBinary();
      return value;
    },
    send(value, context) {
      const writer = new Writer();
      write(writer, value, context);
      return writer.finish();
    },
  };
}

/** The binary form that is a version number and the text form. */
export function versionedText<T extends Value>(
  parse: (text: string, context: CallContext) => T,
  format: (value: T) => string,
): BinaryForm<T> {
  return binaryForm((reader, context) => {
    const version = reader.int(1);
    if (version !== 1) throw invalidBinary(`unsupported version number ${version}`);
    return parse(receiveText(reader.bytes(), context), context);
  }, (writer, value, context) => writer.int(1, 1).bytes(sendText(format(value), context)));
}

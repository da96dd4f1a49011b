/**
 * Reads and writes the messages that tables describe (kafka.apache.org/protocol).
 *
 * A field is `"TYPE[?] [VERSIONS] [=DEFAULT]"`, such as `"string? 3+"` or `"i32 0-14 =-1"`, or an
 * array `[ELEMENT, "[?] [VERSIONS]"]` of a type or a table. `?` allows null. With the modifier `one`
 * the array stands for a single table, and with `optional` for one or none. A field that a version
 * lacks, or that a writer leaves out, has its default. Flexible versions have compact lengths and
 * tagged fields, which are optional by definition: none are written, and all are skipped.
 */
import { decodeHex, encodeHex } from "@std/encoding";
import type { ByteWriter } from "../../../../_internal/bytes/byte_writer.ts";
import { readVarint, varintEnd } from "../../../../_internal/bytes/read_varint.ts";
import { decodeUtf8Loosely } from "../../../../_internal/bytes/utf8.ts";
import { int32At, int64At } from "../../log/record_batch.ts";
import { refusal } from "./kafka_error.ts";

type Field = string | readonly [element: string | Table, modifiers?: string];
export interface Table {
  readonly [name: string]: Field;
}

type Nullable<Text> = Text extends `${string}?${string}` ? null : never;
type Scalar<Text> =
  | Nullable<Text>
  | (Text extends `bool${string}` ? boolean
    : Text extends `${"string" | "uuid"}${string}` ? string
    : Text extends `bytes${string}` ? Uint8Array
    : number);

/** A message as it is read: every field is there. */
export type Decoded<T> = T extends string ? Scalar<T>
  : T extends readonly [infer Element, ...infer Rest] ? Decoded<Element>[] | Nullable<Rest[0]>
  : { -readonly [Name in keyof T]: Decoded<T[Name]> };

/** A message to write: any field may be left out. */
export type Encodable<T> = T extends string ? Scalar<T>
  : T extends readonly [infer Element, ...infer Rest]
    ? readonly Encodable<Element>[] | Nullable<Rest[0]>
  : { readonly [Name in keyof T]?: Encodable<T[Name]> | undefined };

export const NO_UUID: string = "0".repeat(32);
/** An element takes a byte in a message and a hundred in the heap. */
const MAX_ELEMENTS = 250_000;
const MAX_STRING_BYTES = 0x7fff;
const EMPTY = new Uint8Array(0);
const encoder = new TextEncoder();

const malformed = (reason: string) => refusal("invalid_request", `the message ${reason}`);

/** A position in a message. */
export class Reader {
  readonly bytes: Uint8Array;
  at = 0;
  elementsLeft = MAX_ELEMENTS;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  /** Steps over bytes, and returns where they start. */
  take(length: number): number {
    if (length < 0 || this.at + length > this.bytes.length) throw malformed("is cut off");
    return (this.at += length) - length;
  }

  varint(): number {
    const value = readVarint(this.bytes, this.at, this.bytes.length);
    if (varintEnd < 0) throw malformed("is cut off");
    this.at = varintEnd;
    return value;
  }

  skipTags(): void {
    for (let count = this.varint(); count > 0; count--) {
      this.varint();
      this.take(this.varint());
    }
  }
}

interface Coder<Value = unknown> {
  /** The default. */
  readonly empty: Value;
  read(reader: Reader): Value;
  write(out: ByteWriter, value: Value): void;
}

const SCALARS = {
  bool: {
    empty: false,
    read: (r) => r.bytes[r.take(1)] !== 0,
    write: (out, value) => out.byte(value ? 1 : 0),
  } as Coder<boolean>,
  i8: {
    empty: 0,
    read: (r) => r.bytes[r.take(1)]! << 24 >> 24,
    write: (out, value) => out.byte(value),
  } as Coder<number>,
  i16: {
    empty: 0,
    read: (r) => r.bytes[r.take(1)]! << 24 >> 16 | r.bytes[r.take(1)]!,
    write: (out, value) => out.u16(value),
  } as Coder<number>,
  u16: {
    empty: 0,
    read: (r) => r.bytes[r.take(1)]! << 8 | r.bytes[r.take(1)]!,
    write: (out, value) => out.u16(value),
  } as Coder<number>,
  i32: {
    empty: 0,
    read: (r) => int32At(r.bytes, r.take(4)),
    write: (out, value) => out.u32(value),
  } as Coder<number>,
  i64: {
    empty: 0,
    read: (r) => int64At(r.bytes, r.take(8)),
    write(out, value) {
      out.u32(Math.min(Math.floor(value / 2 ** 32), 0x7fff_ffff));
      out.u32(value >>> 0);
    },
  } as Coder<number>,
  uuid: {
    empty: NO_UUID,
    read: (r) => encodeHex(r.bytes.slice(r.take(16), r.at)),
    write: (out, value) => out.append(decodeHex(value)),
  } as Coder<string>,
};

const COMPACT_LENGTH: Coder<number> = {
  empty: 0,
  read: (r) => r.varint() - 1,
  write: (out, length) => out.varint(length + 1),
};

/** The byte before a table that may be null, as the number of tables. */
const PRESENCE: Coder<number> = {
  empty: 0,
  read: (r) => Number(SCALARS.i8.read(r) >= 0),
  write: (out, count) => SCALARS.i8.write(out, count > 0 ? 1 : -1),
};
const ALWAYS_ONE: Coder<number> = { empty: 1, read: () => 1, write() {} };

/** Makes the coder of a value that follows its length, which is -1 for null. */
function sized<Value>(
  length: Coder<number>,
  empty: Value | null,
  read: (reader: Reader, length: number) => Value,
  write: (out: ByteWriter, value: Value) => void,
): Coder<Value | null> {
  return {
    empty,
    read(reader) {
      const size = length.read(reader);
      return size === -1 ? empty : read(reader, size);
    },
    write: (out, value) => value === null ? length.write(out, -1) : write(out, value),
  };
}

function compileField(field: Field, version: number, isFlexible: boolean): Coder {
  const text = typeof field === "string" ? field : field[1] ?? "";
  const type = typeof field === "string" ? /^\w+/.exec(field)![0] : "array";
  const length = isFlexible ? COMPACT_LENGTH : type === "string" ? SCALARS.i16 : SCALARS.i32;
  const orNull = <Value>(empty: Value) => text.includes("?") ? null : empty;
  if (typeof field !== "string") {
    const element = typeof field[0] === "string"
      ? compileField(field[0], version, isFlexible)
      : compileTable(field[0], version, isFlexible);
    const count = text.includes("optional") ? PRESENCE : text.includes("one") ? ALWAYS_ONE : length;
    return sized<readonly unknown[]>(count, orNull(Object.freeze([])), (reader, size) => {
      if (size < 0 || (reader.elementsLeft -= size) < 0) throw malformed("has too many elements");
      const elements = [];
      for (let i = 0; i < size; i++) elements.push(element.read(reader));
      return elements;
    }, (out, elements) => {
      count.write(out, elements.length);
      for (const value of elements) element.write(out, value);
    });
  }
  if (type === "bytes") {
    const read = (r: Reader, size: number) => r.bytes.subarray(r.take(size), r.at);
    return sized<Uint8Array>(length, orNull(EMPTY), read, (out, bytes) => {
      length.write(out, bytes.length);
      out.reserve(bytes.length + 256);
      out.append(bytes);
    });
  }
  if (type === "string") {
    return sized(length, orNull(""), (r, size) => {
      if (size > MAX_STRING_BYTES) throw malformed("has a string that is too long");
      return decodeUtf8Loosely(r.bytes, r.take(size), r.at);
    }, (out, value) => {
      const bytes = encoder.encode(value);
      if (bytes.length > MAX_STRING_BYTES) throw malformed("has a string that is too long");
      length.write(out, bytes.length);
      out.append(bytes);
    });
  }
  const scalar: Coder = SCALARS[type as keyof typeof SCALARS];
  const given = /=(\S+)/.exec(text)?.[1];
  return given === undefined ? scalar : { ...scalar, empty: JSON.parse(given) };
}

function compileTable(table: Table, version: number, isFlexible: boolean): Coder {
  const empty: Record<string, unknown> = {};
  const fields: [name: string, coder: Coder][] = [];
  for (const [name, field] of Object.entries(table)) {
    const coder = compileField(field, version, isFlexible);
    const text = typeof field === "string" ? field : field[1] ?? "";
    const [, first = 0, last = Infinity] = /(?:^| )(\d+)(?:\+|-(\d+))/.exec(text) ?? [];
    empty[name] = coder.empty;
    if (version >= Number(first) && version <= Number(last)) fields.push([name, coder]);
  }
  return {
    empty,
    read(reader) {
      const value = { ...empty };
      for (const [name, coder] of fields) value[name] = coder.read(reader);
      if (isFlexible) reader.skipTags();
      return value;
    },
    write(out, value: Record<string, unknown>) {
      for (const [name, coder] of fields) {
        coder.write(out, value[name] === undefined ? coder.empty : value[name]);
      }
      if (isFlexible) out.byte(0);
    },
  };
}

/** A table's coders by version, which also decides whether it is flexible. */
const compiled = new Map<Table, Coder[]>();

function coderOf(table: Table, version: number, isFlexible: boolean): Coder {
  if (!compiled.has(table)) compiled.set(table, []);
  return compiled.get(table)![version] ??= compileTable(table, version, isFlexible);
}

/** Reads a message, whose byte strings are views. Throws only `invalid_request`. */
export function read<T extends Table>(
  reader: Reader,
  table: T,
  version = 0,
  isFlexible = false,
): Decoded<T> {
  return coderOf(table, version, isFlexible).read(reader) as Decoded<T>;
}

/** Writes a message, and returns the writer. */
export function write<T extends Table>(
  out: ByteWriter,
  table: T,
  value: Encodable<T>,
  version = 0,
  isFlexible = false,
): ByteWriter {
  coderOf(table, version, isFlexible).write(out, value);
  return out;
}

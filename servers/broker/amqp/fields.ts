/**
 * The data types of AMQP 0-9-1 (section 4.2.5 of the specification), with RabbitMQ's type letters
 * in field tables. All numbers are big-endian.
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { decodeUtf8, decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { describeValue } from "../../../_internal/options.ts";
import { AmqpError } from "./errors.ts";

/** A value of a header or an argument. A `Date` keeps whole seconds. */
export type FieldValue =
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | Date
  | null
  | readonly FieldValue[]
  | FieldTable;

/** Headers or arguments. An entry that is `undefined` is left out. */
export interface FieldTable {
  /** A value by its name, which has at most 255 bytes. */
  readonly [name: string]: FieldValue | undefined;
}

export const NO_FIELDS: FieldTable = Object.freeze(Object.create(null));
export const NO_BYTES: Uint8Array = new Uint8Array(0);

const MAX_DEPTH = 32;
const scratch = new DataView(new ArrayBuffer(8));
const encoder = new TextEncoder();
/** The type letters of floating-point and decimal numbers. */
const [FLOAT, DOUBLE, DECIMAL] = encoder.encode("fdD");
const floats = new WeakMap<FieldTable, string[]>();

/** Returns the `x-` entries of a table that were read as such numbers, which their values do not show. */
export const floatsIn = (table: FieldTable): string[] => floats.get(table) ?? [];

/** Tells a table from the other values. */
export function isTable(value: unknown): value is FieldTable {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  // Not a comparison with `Object.prototype`, since Jest's realm has one of its own.
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Reads values from a range of bytes. Whatever is malformed is an `AmqpError`. */
export class FieldReader {
  readonly bytes: Uint8Array;
  at: number;
  end: number;

  constructor(bytes: Uint8Array, start = 0, end: number = bytes.length) {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
  }

  get isAtEnd(): boolean {
    return this.at >= this.end;
  }

  /** Passes over bytes, and returns where they begin. */
  skip(count: number): number {
    if (count > this.end - this.at) {
      throw new AmqpError("frame_error", "a field is longer than its frame");
    }
    return (this.at += count) - count;
  }

  octet(): number {
    return this.bytes[this.skip(1)]!;
  }

  short(): number {
    const at = this.skip(2);
    return this.bytes[at]! << 8 | this.bytes[at + 1]!;
  }

  long(): number {
    return this.short() * 0x1_0000 + this.short();
  }

  /** Exact up to 2^53, which no count or size of a real peer reaches. */
  longlong(): number {
    return this.long() * 2 ** 32 + this.long();
  }

  shortstr(): string {
    const text = decodeUtf8(this.bytes, this.skip(this.octet()), this.at);
    if (text === undefined) throw new AmqpError("syntax_error", "a name is not UTF-8");
    return text;
  }

  /** A short string that may hold any bytes, as correlation ids do. */
  looseShortstr(): string {
    return decodeUtf8Loosely(this.bytes, this.skip(this.octet()), this.at);
  }

  /** Returns a view, not a copy. */
  longstr(): Uint8Array {
    return this.bytes.subarray(this.skip(this.long()), this.at);
  }

  timestamp(): Date {
    return new Date(this.longlong() * 1_000);
  }

  table(depth = 0): FieldTable {
    const outerEnd = this.#enter(depth);
    const table = this.isAtEnd ? NO_FIELDS : this.entries(depth);
    this.end = outerEnd;
    return table;
  }

  /** Reads a table without its length. */
  entries(depth = 0): FieldTable {
    const table: Record<string, FieldValue> = Object.create(null);
    while (!this.isAtEnd) {
      const name = this.shortstr();
      const type = this.bytes[this.at];
      table[name] = this.value(depth + 1);
      if ((type === DOUBLE || type === FLOAT || type === DECIMAL) && name.startsWith("x-")) {
        getOrInsert(floats, table, () => []).push(name);
      }
    }
    return table;
  }

  #enter(depth: number): number {
    if (depth > MAX_DEPTH) {
      throw new AmqpError("syntax_error", `a table has more than ${MAX_DEPTH} levels`);
    }
    const outerEnd = this.end;
    const start = this.skip(this.long());
    this.end = this.at;
    this.at = start;
    return outerEnd;
  }

  #scratch(count: number): DataView {
    for (let i = 0; i < count; i++) scratch.setUint8(i, this.octet());
    return scratch;
  }

  value(depth: number): FieldValue {
    const type = String.fromCharCode(this.octet());
    switch (type) {
      case "S": {
        const start = this.skip(this.long());
        return decodeUtf8(this.bytes, start, this.at) ??
          new Uint8Array(this.bytes.subarray(start, this.at));
      }
      case "t":
        return this.octet() !== 0;
      case "b":
        return this.octet() << 24 >> 24;
      case "B":
        return this.octet();
      case "s":
        return this.short() << 16 >> 16;
      case "u":
        return this.short();
      case "I":
        return this.long() | 0;
      case "i":
        return this.long();
      case "l":
      case "L": {
        const value = this.#scratch(8).getBigInt64(0);
        return Number.isSafeInteger(Number(value)) ? Number(value) : value;
      }
      case "f":
        return this.#scratch(4).getFloat32(0);
      case "d":
        return this.#scratch(8).getFloat64(0);
      case "D": {
        const scale = this.octet();
        return (this.long() | 0) / 10 ** scale;
      }
      case "T":
        return this.timestamp();
      case "x":
        return new Uint8Array(this.longstr());
      case "V":
        return null;
      case "F":
        return this.table(depth);
      case "A": {
        const outerEnd = this.#enter(depth);
        const items: FieldValue[] = [];
        while (!this.isAtEnd) items.push(this.value(depth + 1));
        this.end = outerEnd;
        return items;
      }
      default:
        throw new AmqpError("syntax_error", `unknown field type ${JSON.stringify(type)}`);
    }
  }
}

/** Writes the values that {@linkcode FieldReader} reads. */
export class FieldWriter extends ByteWriter {
  longlong(value: number): void {
    this.u32(value / 2 ** 32);
    this.u32(value);
  }

  /** @throws {RangeError} For more than 255 bytes. */
  shortstr(text: string): void {
    this.byte(0);
    const start = this.length;
    this.#text(text);
    if (this.length - start > 255) {
      throw new RangeError(`Cannot use ${describeValue(text)}…: it has more than 255 bytes`);
    }
    this.bytes[start - 1] = this.length - start;
  }

  longstr(value: Uint8Array | string): void {
    const start = this.beginSized();
    if (typeof value === "string") this.#text(value);
    else this.append(value);
    this.endSized(start);
  }

  #text(text: string): void {
    this.reserve(text.length * 3);
    const { bytes, length } = this;
    let i = 0;
    if (text.length < 64) {
      for (; i < text.length && text.charCodeAt(i) < 0x80; i++) {
        bytes[length + i] = text.charCodeAt(i);
      }
    }
    this.length += i === text.length ? i : encoder.encodeInto(text, bytes.subarray(length)).written;
  }

  timestamp(time: Date): void {
    this.longlong(Math.floor(time.getTime() / 1_000));
  }

  /** Leaves room for a length, which {@linkcode FieldWriter.endSized} fills in. */
  beginSized(): number {
    this.u32(0);
    return this.length;
  }

  endSized(start: number): void {
    this.dataView.setUint32(start - 4, this.length - start);
  }

  table(table: FieldTable, depth = 0): void {
    const start = this.beginSized();
    this.entries(table, depth);
    this.endSized(start);
  }

  /** Writes a table without its length. */
  entries(table: FieldTable, depth = 0): void {
    for (const [name, value] of Object.entries(table)) {
      if (value === undefined) continue;
      this.shortstr(name);
      this.#value(value, depth + 1);
    }
  }

  #type(letter: string): void {
    this.byte(letter.charCodeAt(0));
  }

  #value(value: FieldValue, depth: number): void {
    if (depth > MAX_DEPTH && (Array.isArray(value) || isTable(value))) {
      throw new RangeError(`Cannot use a table with more than ${MAX_DEPTH} levels`);
    }
    if (value === null) this.#type("V");
    else if (typeof value === "boolean") {
      this.#type("t");
      this.byte(Number(value));
    } else if (typeof value === "string" || value instanceof Uint8Array) {
      this.#type(typeof value === "string" ? "S" : "x");
      this.longstr(value);
    } else if (typeof value === "number" || typeof value === "bigint") {
      const isInteger = typeof value === "bigint" || Number.isSafeInteger(value);
      if (isInteger && BigInt.asIntN(64, BigInt(value)) !== BigInt(value)) {
        throw new RangeError(`Cannot use ${value} in a table: it has more than 64 bits`);
      }
      this.#type(isInteger ? "l" : "d");
      this.reserve(8);
      if (isInteger) this.dataView.setBigInt64(this.length, BigInt(value));
      else this.dataView.setFloat64(this.length, value);
      this.length += 8;
    } else if (value instanceof Date) {
      this.#type("T");
      this.timestamp(value);
    } else if (Array.isArray(value)) {
      this.#type("A");
      const start = this.beginSized();
      for (const item of value) this.#value(item, depth + 1);
      this.endSized(start);
    } else if (isTable(value)) {
      this.#type("F");
      this.table(value, depth);
    } else throw new TypeError(`Cannot use ${describeValue(value)} in a table`);
  }
}

/** Encodes a table without its length. */
export function encodeTable(table: FieldTable): Uint8Array {
  const writer = new FieldWriter();
  writer.entries(table);
  return writer.view();
}

/** Decodes the result of {@linkcode encodeTable}. */
export function decodeTable(bytes: Uint8Array): FieldTable {
  return new FieldReader(bytes).entries();
}

/** Returns a text that two values share if they are equal, whatever the order of their entries. */
export function fingerprint(value: FieldValue | undefined): string {
  if (Array.isArray(value)) return `[${value.map(fingerprint)}]`;
  if (value instanceof Uint8Array) return `<${value}>`;
  if (value instanceof Date) return `@${value.getTime()}`;
  if (!isTable(value)) return typeof value === "string" ? JSON.stringify(value) : String(value);
  const names = Object.keys(value).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${fingerprint(value[name])}`)}}`;
}

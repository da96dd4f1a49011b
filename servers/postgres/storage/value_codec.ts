// The binary form of values. It follows their shape in JavaScript, so reading needs neither a type nor a
// catalog. A value is a tag byte and what its comment lists. Counts and sizes are varints, and floats are
// little-endian. A run of values is read from its start, since a composite value may refer to the fields of
// an earlier one.
import { Buffer } from "node:buffer";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { Decimal } from "../types/decimal.ts";
import { type Field, SqlArray, SqlRow, type Value } from "../types/type.ts";
import { cellsOf, LazyValue, rowOfCells } from "./lazy_row.ts";
import { REFERENCE_BYTES } from "./sizes.ts";
import { describedFields, describeFields } from "./stored_fields.ts";

const NULL = 0;
const FALSE = 1;
const TRUE = 2;
const UNDEFINED = 3;
/** A varint. */
const NATURAL = 4;
/** The varint of its absolute value. */
const NEGATIVE = 5;
/** Eight bytes. */
const FLOAT = 6;
/** Its hexadecimal digits as a string, after a minus if it is negative. */
const BIGINT = 7;
/** A size and the bytes. */
const UTF8 = 8;
/** The same, for a string with a lone surrogate. */
const UTF16 = 9;
const BYTES = 10;
const FLOAT32_ARRAY = 11;
/** The scale as a varint, and the units as a value. */
const DECIMAL = 12;
/** A count and the values. */
const LIST = 13;
/** A count, and as many keys with their values. */
const MAP = 14;
const OBJECT = 15;
/** Three lists: the elements, the lengths and the lower bounds. */
const SQL_ARRAY = 16;
/** The description of the fields, or the number of an earlier one, and a list. */
const SQL_ROW = 17;
/** Like `BYTES`. */
const INT32_ARRAY = 18;
/** A reference to the page of a value; see large_value.ts. */
const LARGE = 19;
/** Plus the length of an ASCII string, whose bytes follow. */
const SHORT_TEXT = 32;
/** Plus the integer itself. */
const SMALL_INTEGER = 160;

const MAX_SHORT_LENGTH = SMALL_INTEGER - SHORT_TEXT - 1;
const MAX_SMALL_INTEGER = 255 - SMALL_INTEGER;
/** The memory of values beside their text, as measured in V8. */
const VALUE_BYTES = 28, OBJECT_BYTES = 48, MAP_BYTES = 200;
/** Short strings are slices of a window of this size, which one call decodes. */
const WINDOW_BYTES = 2_048;

const encoder = new TextEncoder();

function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

export class ValueWriter extends ByteWriter {
  /** The estimated memory of the values so far, beside their bytes. */
  overheadBytes = 0;
  /** Writes what follows the tag `LARGE`. Without it, such a value is read and written whole. */
  writeReference: ((value: LazyValue) => void) | undefined;
  #fields: (readonly Field[])[] = [];

  override clear(): void {
    super.clear();
    this.overheadBytes = 0;
    this.startRun();
  }

  /** Starts values that can be read without those before them. */
  startRun(): void {
    if (this.#fields.length > 0) this.#fields = [];
  }

  value(value: Value | undefined): void {
    this.overheadBytes += VALUE_BYTES;
    if (typeof value === "string") this.#string(value);
    else if (typeof value === "number") this.number(value);
    else if (value === null) this.byte(NULL);
    else if (typeof value === "object") this.#object(value);
    else if (typeof value === "boolean") this.byte(value ? TRUE : FALSE);
    else if (typeof value === "bigint") {
      this.byte(BIGINT);
      this.#string(value.toString(16));
    } else if (value === undefined) this.byte(UNDEFINED);
    else throw new TypeError(`Cannot store a ${typeof value}`);
  }

  /**
   * Writes values as `value()` would, if all are short ASCII strings, and returns whether they are. One call of the
   * runtime copies them several times as fast as a loop does.
   */
  tryTexts(values: readonly (Value | undefined)[]): boolean {
    const parts: string[] = [];
    for (const value of values) {
      if (typeof value !== "string" || SHORT_TEXT + value.length >= 0x80) return false;
      parts.push(String.fromCharCode(SHORT_TEXT + value.length), value);
    }

    const text = parts.join("");
    this.reserve(text.length);
    const { read } = encoder.encodeInto(
      text,
      this.bytes.subarray(this.length, this.length + text.length),
    );
    // Any other character takes more than one byte, so the text does not fit.
    if (read < text.length) return false;
    this.length += text.length;
    this.overheadBytes += values.length * VALUE_BYTES;
    return true;
  }

  number(value: number): void {
    this.reserve(9);
    if ((value | 0) !== value || (value === 0 && 1 / value < 0)) {
      this.bytes[this.length] = FLOAT;
      this.dataView.setFloat64(this.length + 1, value, true);
      this.length += 9;
    } else if (value >= 0 && value <= MAX_SMALL_INTEGER) {
      this.bytes[this.length++] = SMALL_INTEGER + value;
    } else {
      this.bytes[this.length++] = value < 0 ? NEGATIVE : NATURAL;
      this.varint(Math.abs(value));
    }
  }

  #string(text: string): void {
    const { length } = text;
    if (length <= MAX_SHORT_LENGTH) {
      this.reserve(length + 1);
      const { bytes } = this;
      let at = this.length + 1;
      let union = 0;
      for (let i = 0; i < length; i++) {
        const code = text.charCodeAt(i);
        union |= code;
        bytes[at++] = code;
      }
      if (union < 0x80) {
        bytes[this.length] = SHORT_TEXT + length;
        this.length = at;
        return;
      }
    }

    const encoding = text.isWellFormed() ? "utf8" : "utf16le";
    const bytes = Buffer.from(text, encoding);
    // One character beyond Latin-1 makes all of them take two bytes.
    if (bytes.length !== length) this.overheadBytes += length;
    this.byte(encoding === "utf8" ? UTF8 : UTF16);
    this.prefixed(bytes);
  }

  #list(values: readonly Value[]): void {
    this.varint(values.length);
    for (let i = 0; i < values.length; i++) this.value(values[i]);
  }

  #object(value: object): void {
    this.overheadBytes += OBJECT_BYTES;
    if (value instanceof Decimal) {
      this.byte(DECIMAL);
      this.varint(value.scale);
      if (typeof value.units === "number") this.number(value.units);
      else this.value(value.units);
    } else if (value instanceof Map) {
      this.overheadBytes += MAP_BYTES;
      this.#pairs(MAP, value.size, value);
    } else if (Array.isArray(value)) {
      this.byte(LIST);
      this.#list(cellsOf(value));
    } else if (value instanceof LazyValue) {
      if (!this.writeReference) return this.value(value.load());
      this.overheadBytes += REFERENCE_BYTES;
      this.byte(LARGE);
      this.writeReference(value);
    } else if (value instanceof SqlArray) {
      this.overheadBytes += MAP_BYTES;
      this.byte(SQL_ARRAY);
      for (const list of [value.values, value.lengths, value.lowerBounds]) this.#list(list);
    } else if (value instanceof SqlRow) {
      const known = this.#fields.indexOf(value.fields);
      if (known < 0) this.#fields.push(value.fields);
      this.byte(SQL_ROW);
      this.value(known < 0 ? describeFields(value.fields) : known);
      this.#list(value.values);
    } else if (value instanceof Uint8Array || value instanceof Float32Array) {
      this.overheadBytes += MAP_BYTES;
      this.byte(value instanceof Uint8Array ? BYTES : FLOAT32_ARRAY);
      this.prefixed(bytesOf(value));
    } else if (value instanceof Int32Array) {
      this.overheadBytes += MAP_BYTES;
      this.byte(INT32_ARRAY);
      this.prefixed(bytesOf(value));
    } else if (value.constructor === Object) {
      const entries = Object.entries(value);
      this.#pairs(OBJECT, entries.length, entries);
    } else throw new TypeError(`Cannot store a ${value.constructor?.name}`);
  }

  #pairs(tag: number, count: number, pairs: Iterable<[Value, Value]>): void {
    this.byte(tag);
    this.varint(count);
    for (const [key, value] of pairs) {
      this.value(key);
      this.value(value);
    }
  }
}

const FLOAT_BYTES = new Uint8Array(8);
const FLOAT_VIEW = new DataView(FLOAT_BYTES.buffer);

/** Reads bytes whose checksum is right. No value keeps them alive. */
export class ValueReader {
  at = 0;
  /** The estimated memory of the values so far, beside their bytes. */
  overheadBytes = 0;
  /** Reads what follows the tag `LARGE`. The caller must give the results to `rowOfCells()`. */
  readReference: ((reader: ValueReader) => LazyValue) | undefined;
  /** The number of references so far. */
  references = 0;
  #end: number;
  #window = "";
  #windowStart = 0;
  #fields: (readonly Field[])[] | undefined;

  constructor(readonly bytes: Buffer, at = 0) {
    this.at = at;
    this.#end = bytes.length;
  }

  /** Goes to a run of values. */
  startRun(start: number, end: number): void {
    this.at = start;
    this.#end = end;
    this.#window = "";
    this.#windowStart = start;
    this.#fields = undefined;
  }

  varint(): number {
    const { bytes } = this;
    let byte = bytes[this.at++]!;
    let value = byte & 0x7f;
    for (let factor = 0x80; byte >= 0x80; factor *= 0x80) {
      byte = bytes[this.at++]!;
      value += (byte & 0x7f) * factor;
    }
    // V8 then keeps it without an allocation.
    return value < 2 ** 31 ? value | 0 : value;
  }

  fixed32(): number {
    const { bytes, at } = this;
    this.at += 4;
    return bytes[at]! | bytes[at + 1]! << 8 | bytes[at + 2]! << 16 | bytes[at + 3]! << 24;
  }

  number(): number {
    return this.#number(this.bytes[this.at++]!);
  }

  value(): Value {
    const tag = this.bytes[this.at++]!;
    this.overheadBytes += VALUE_BYTES;
    if (tag >= SMALL_INTEGER) return tag - SMALL_INTEGER;
    if (tag >= SHORT_TEXT) return this.#shortText(tag - SHORT_TEXT);
    if (tag === NULL) return null;
    if (tag <= TRUE) return tag === TRUE;
    return tag >= NATURAL && tag <= FLOAT ? this.#number(tag) : this.#other(tag)!;
  }

  /** Decodes only the value that has `index` others before it. The rest of the run cannot be read afterwards. */
  valueAt(index: number): Value {
    for (let i = 0; i < index; i++) this.#skip();
    const start = this.at;
    this.#skip();
    this.#end = this.at;
    this.at = start;
    return this.value();
  }

  #skip(): void {
    const tag = this.bytes[this.at++]!;
    if (tag >= SHORT_TEXT) this.at += tag < SMALL_INTEGER ? tag - SHORT_TEXT : 0;
    else if (tag === FLOAT) this.at += 8;
    else if (tag === NATURAL || tag === NEGATIVE) this.varint();
    else if (tag >= UTF8 && tag <= FLOAT32_ARRAY) {
      const size = this.varint();
      this.at += size;
    } else if (tag === DECIMAL || tag === LIST || tag === MAP) {
      const count = this.varint();
      for (let left = tag === DECIMAL ? 1 : tag === MAP ? 2 * count : count; left > 0; left--) {
        this.#skip();
      }
    } else if (tag > UNDEFINED) this.#other(tag);
  }

  #number(tag: number): number {
    if (tag >= SMALL_INTEGER) return tag - SMALL_INTEGER;
    if (tag !== FLOAT) return tag === NATURAL ? this.varint() : -this.varint();
    for (let i = 0; i < 8; i++) FLOAT_BYTES[i] = this.bytes[this.at + i]!;
    this.at += 8;
    return FLOAT_VIEW.getFloat64(0, true);
  }

  #shortText(length: number): string {
    const start = this.at;
    this.at += length;
    if (this.at > this.#windowStart + this.#window.length) {
      this.#window = this.bytes.toString(
        "latin1",
        start,
        Math.min(start + WINDOW_BYTES, this.#end),
      );
      this.#windowStart = start;
    }
    return this.#window.slice(start - this.#windowStart, this.at - this.#windowStart);
  }

  #sized(): Buffer {
    const size = this.varint();
    this.at += size;
    return this.bytes.subarray(this.at - size, this.at);
  }

  #list(): Value[] {
    const values = new Array<Value>(this.varint());
    for (let i = 0; i < values.length; i++) values[i] = this.value();
    return values;
  }

  #map(): Map<Value, Value> {
    const map = new Map<Value, Value>();
    for (let count = this.varint(); count > 0; count--) map.set(this.value(), this.value());
    return map;
  }

  #other(tag: number): Value | undefined {
    this.overheadBytes += OBJECT_BYTES;
    switch (tag) {
      case DECIMAL: {
        const scale = this.varint();
        return new Decimal(this.value() as number | bigint, scale);
      }
      case MAP:
        this.overheadBytes += MAP_BYTES;
        return this.#map();
      case LIST: {
        const { references } = this, list = this.#list();
        return this.references > references ? rowOfCells(list) : list;
      }
      case LARGE:
        if (!this.readReference) throw new TypeError("Cannot read a large value without its file");
        this.overheadBytes += REFERENCE_BYTES;
        this.references++;
        return this.readReference(this);
      case UTF8:
      case UTF16: {
        const size = this.varint();
        this.at += size;
        const text = this.bytes.toString(
          tag === UTF8 ? "utf8" : "utf16le",
          this.at - size,
          this.at,
        );
        if (text.length !== size) this.overheadBytes += text.length;
        return text;
      }
      case BIGINT: {
        const digits = this.value() as string;
        return digits[0] === "-" ? -BigInt(`0x${digits.slice(1)}`) : BigInt(`0x${digits}`);
      }
      case SQL_ARRAY:
        this.overheadBytes += MAP_BYTES;
        return new SqlArray(this.#list(), this.#list() as number[], this.#list() as number[]);
      case SQL_ROW: {
        const known = this.#fields ??= [];
        const description = this.value() as string | number;
        const index = typeof description === "number"
          ? description
          : known.push(describedFields(description)) - 1;
        return new SqlRow(known[index]!, this.#list());
      }
      case BYTES:
      case INT32_ARRAY:
      case FLOAT32_ARRAY: {
        this.overheadBytes += MAP_BYTES;
        const copy = new Uint8Array(this.#sized());
        if (tag === BYTES) return copy;
        return tag === INT32_ARRAY ? new Int32Array(copy.buffer) : new Float32Array(copy.buffer);
      }
      case OBJECT:
        return Object.fromEntries(this.#map());
      case UNDEFINED:
        return undefined;
      default:
        throw new TypeError(`Cannot read a value with the tag ${tag}`);
    }
  }
}

/** The library `cmsgpack`: MessagePack. */
import { checkInteger, checkText } from "./_arguments.ts";
import { raise } from "./_errors.ts";
import type { Machine } from "./_machine.ts";
import type { LuaFunction } from "./_operators.ts";
import { LuaTable } from "./table.ts";

/** Tables inside one another; deeper ones are packed as nil. */
const MAX_NESTING = 16;
/** The same for what is unpacked, where it is an error. */
const MAX_DEPTH = 1_000;
/** Holds one number at a time. */
const SCRATCH = new DataView(new ArrayBuffer(8));

/** A number in big-endian bytes. */
function bytes(size: number, set: (view: DataView) => void): string {
  set(SCRATCH);
  let text = "";
  for (let i = 0; i < size; i++) text += String.fromCharCode(SCRATCH.getUint8(i));
  return text;
}

function head(code: number, size: 1 | 2 | 4, count: number): string {
  let text = String.fromCharCode(code);
  for (let shift = 8 * (size - 1); shift >= 0; shift -= 8) {
    text += String.fromCharCode(count >>> shift & 255);
  }
  return text;
}

function packNumber(value: number): string {
  if (!Number.isInteger(value) || value >= 2 ** 63 || value < -(2 ** 63)) {
    return Math.fround(value) === value
      ? `\xca${bytes(4, (view) => view.setFloat32(0, value))}`
      : `\xcb${bytes(8, (view) => view.setFloat64(0, value))}`;
  }
  if (value >= 0) {
    if (value <= 127) return String.fromCharCode(value);
    if (value <= 0xff) return head(0xcc, 1, value);
    if (value <= 0xffff) return head(0xcd, 2, value);
    if (value <= 0xffffffff) return head(0xce, 4, value);
    return `\xcf${bytes(8, (view) => view.setBigUint64(0, BigInt(value)))}`;
  }
  if (value >= -32) return String.fromCharCode(value & 0xff);
  if (value >= -128) return head(0xd0, 1, value & 0xff);
  if (value >= -32768) return head(0xd1, 2, value & 0xffff);
  if (value >= -2147483648) return head(0xd2, 4, value);
  return `\xd3${bytes(8, (view) => view.setBigInt64(0, BigInt(value)))}`;
}

function packText(text: string): string {
  const { length } = text;
  if (length < 32) return String.fromCharCode(0xa0 | length) + text;
  return head(
    length <= 0xff ? 0xd9 : length <= 0xffff ? 0xda : 0xdb,
    length <= 0xff ? 1 : length <= 0xffff ? 2 : 4,
    length,
  ) +
    text;
}

function collection(short: number, long: number, count: number): string {
  if (count <= 15) return String.fromCharCode(short | count);
  return count <= 0xffff ? head(long, 2, count) : head(long + 1, 4, count);
}

/** The functions by name. */
export function cmsgpackLibrary(machine: Machine): Record<string, unknown> {
  const pack = (value: unknown, depth: number, parts: string[]): void => {
    if (typeof value === "string") parts.push(packText(value));
    else if (typeof value === "number") parts.push(packNumber(value));
    else if (typeof value === "boolean") parts.push(value ? "\xc3" : "\xc2");
    else if (!(value instanceof LuaTable) || depth === MAX_NESTING) parts.push("\xc0");
    else {
      const entries = [...value];
      machine.spend(4 + entries.length);
      const isArray = entries.every(([key], i) => key === i + 1);
      if (isArray) {
        parts.push(collection(0x90, 0xdc, entries.length));
        for (const [, item] of entries) pack(item, depth + 1, parts);
      } else {
        parts.push(collection(0x80, 0xde, entries.length));
        for (const [key, item] of entries) {
          pack(key, depth + 1, parts);
          pack(item, depth + 1, parts);
        }
      }
    }
  };
  const unpack = (text: string, limit: number, offset: number): unknown[] => {
    if (offset < 0 || limit < 0) {
      raise(`Invalid request to unpack with offset of ${offset} and limit of ${text.length}.`);
    }
    if (offset > text.length) {
      raise(`Start offset ${offset} greater than input length ${text.length}.`);
    }
    const reader = new Reader(machine, text, offset);
    const values: unknown[] = [];
    while (reader.at < text.length && (limit === 0 || values.length < limit)) {
      values.push(reader.value(0));
    }
    return limit === 0 ? values : [reader.at === text.length ? -1 : reader.at, ...values];
  };
  const library: Record<string, LuaFunction | string> = {
    _NAME: "cmsgpack",
    _VERSION: "lua-cmsgpack 0.4.0",
    pack: (...args) => {
      if (args.length === 0) raise("bad argument #0 to 'pack' (MessagePack pack needs input.)");
      const parts: string[] = [];
      for (const value of args) pack(value, 0, parts);
      machine.allocate(parts.reduce((sum, part) => sum + part.length, 0));
      return parts.join("");
    },
    unpack: (text) => unpack(checkText(text, 1, "unpack"), 0, 0),
    unpack_one: (text, offset = 0) =>
      unpack(checkText(text, 1, "unpack_one"), 1, checkInteger(offset, 2, "unpack_one")),
    unpack_limit: (text, limit, offset = 0) =>
      unpack(
        checkText(text, 1, "unpack_limit"),
        checkInteger(limit, 2, "unpack_limit"),
        checkInteger(offset, 3, "unpack_limit"),
      ),
  };
  return library;
}

class Reader {
  constructor(readonly machine: Machine, readonly text: string, public at: number) {}

  #take(count: number): string {
    if (this.at + count > this.text.length) raise("Missing bytes in input.");
    this.at += count;
    return this.text.slice(this.at - count, this.at);
  }

  #view(size: number): DataView {
    const bytes = this.#take(size);
    for (let i = 0; i < size; i++) SCRATCH.setUint8(i, bytes.charCodeAt(i));
    return SCRATCH;
  }

  #count(size: number): number {
    const bytes = this.#take(size);
    let count = 0;
    for (let i = 0; i < size; i++) count = count * 256 + bytes.charCodeAt(i);
    return count;
  }

  value(depth: number): unknown {
    if (depth > MAX_DEPTH) raise("Too many nested tables in input.");
    this.machine.spend(1);
    const code = this.#take(1).charCodeAt(0);
    if (code < 0x80) return code;
    if (code < 0x90) return this.#map(code & 15, depth);
    if (code < 0xa0) return this.#array(code & 15, depth);
    if (code < 0xc0) return this.#take(code & 31);
    if (code >= 0xe0) return code - 256;
    switch (code) {
      case 0xc0:
        return undefined;
      case 0xc2:
      case 0xc3:
        return code === 0xc3;
      case 0xca:
        return this.#view(4).getFloat32(0);
      case 0xcb:
        return this.#view(8).getFloat64(0);
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#count(1 << code - 0xcc);
      case 0xcf:
        return Number(this.#view(8).getBigUint64(0));
      case 0xd0:
        return this.#view(1).getInt8(0);
      case 0xd1:
        return this.#view(2).getInt16(0);
      case 0xd2:
        return this.#view(4).getInt32(0);
      case 0xd3:
        return Number(this.#view(8).getBigInt64(0));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#take(this.#count(1 << code - 0xd9));
      case 0xdc:
      case 0xdd:
        return this.#array(this.#count(code === 0xdc ? 2 : 4), depth);
      case 0xde:
      case 0xdf:
        return this.#map(this.#count(code === 0xde ? 2 : 4), depth);
    }
    raise("Bad data format in input.");
  }

  #array(count: number, depth: number): LuaTable {
    const table = new LuaTable();
    for (let i = 1; i <= count; i++) table.set(i, this.value(depth + 1));
    return table;
  }

  #map(count: number, depth: number): LuaTable {
    const table = new LuaTable();
    for (let i = 0; i < count; i++) {
      const key = this.value(depth + 1);
      if (key === undefined || key !== key) raise("Bad data format in input.");
      table.set(key, this.value(depth + 1));
    }
    return table;
  }
}

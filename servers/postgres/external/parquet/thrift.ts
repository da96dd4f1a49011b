// Thrift's compact protocol, in which Parquet writes its metadata.
import { Buffer } from "node:buffer";
import { type ByteReader, damaged } from "./bytes.ts";

const TRUE = 1, FALSE = 2, I8 = 3, I64 = 6, DOUBLE = 7, BINARY = 8, LIST = 9, SET = 10, STRUCT = 12;
const MAX_DEPTH = 32;

/** Fields by id. One that has another type than expected counts as missing. */
export class Struct {
  readonly fields: unknown[] = [];

  /** The id of the one field of a union. */
  get variant(): number {
    return this.fields.length - 1;
  }

  /** A number that is not negative. It is required unless there is a default. */
  number(id: number, otherwise?: number): number {
    const value = this.fields[id];
    if (typeof value === "number" && value >= 0) return value;
    if (otherwise === undefined) throw damaged("its metadata is incomplete");
    return otherwise;
  }

  flag(id: number, otherwise: boolean): boolean {
    return Boolean(this.fields[id] ?? otherwise);
  }

  bytes(id: number): Buffer | undefined {
    return Buffer.isBuffer(this.fields[id]) ? this.fields[id] : undefined;
  }

  /** An empty struct stands for a missing one. */
  struct(id: number): Struct {
    return asStruct(this.fields[id]);
  }

  list(id: number): Struct[] {
    return Array.isArray(this.fields[id]) ? this.fields[id].map(asStruct) : [];
  }
}

function asStruct(value: unknown): Struct {
  return value instanceof Struct ? value : new Struct();
}

function readValue(reader: ByteReader, type: number, depth: number): unknown {
  if (depth > MAX_DEPTH) throw damaged("its metadata is nested too deeply");
  if (type <= I8) return reader.byte();
  if (type <= I64) return Number(reader.zigzag());
  if (type === DOUBLE) return reader.take(8);
  if (type === BINARY) return reader.take(reader.count());
  if (type === STRUCT) return readStruct(reader, depth);
  if (type !== LIST && type !== SET) throw damaged("its metadata has an unknown type");
  const header = reader.byte();
  const items = [];
  for (let left = header >> 4 === 15 ? reader.count() : header >> 4; left > 0; left--) {
    items.push(readValue(reader, header & 15, depth + 1));
  }
  return items;
}

export function readStruct(reader: ByteReader, depth = 0): Struct {
  const struct = new Struct();
  for (let id = 0, header; (header = reader.byte()) !== 0;) {
    const type = header & 15;
    id = header >> 4 ? id + (header >> 4) : Number(reader.zigzag());
    struct.fields[id] = type <= FALSE ? type === TRUE : readValue(reader, type, depth + 1);
  }
  return struct;
}

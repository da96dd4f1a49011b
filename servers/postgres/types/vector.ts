/** The types of the extension `vector` (pgvector 0.8): `vector`, `halfvec` and `sparsevec`. */
import { SqlError } from "../sql_error.ts";
import { binaryForm, invalidBinary } from "./binary.ts";
import { invalidParameter, invalidSyntax } from "./errors.ts";
import { formatFloat, parseSpecial } from "./float.ts";
import { identity } from "./identity.ts";
import type { Modifier, Type } from "./type.ts";

const MAX_DIMENSIONS = 16_000;
const MAX_SPARSE_DIMENSIONS = 1_000_000_000;
const MAX_HALF = 65_504;

/** The elements that are not zero, with their ascending indexes from 0. */
export interface SparseVector {
  readonly length: number;
  readonly indexes: Int32Array;
  readonly values: Float32Array;
}

export function dataError(message: string): SqlError {
  return new SqlError("22000", message);
}

export function checkDimensions(length: number, name: string): void {
  const most = name === "sparsevec" ? MAX_SPARSE_DIMENSIONS : MAX_DIMENSIONS;
  if (length < 1) throw dataError(`${name} must have at least 1 dimension`);
  if (length <= most) return;
  throw new SqlError("54000", `${name} cannot have more than ${most} dimensions`);
}

/** The distance between half-precision numbers of this magnitude. */
function halfStep(magnitude: number): number {
  return 2 ** (Math.max(Math.floor(Math.log2(magnitude)), -14) - 10);
}

/** Rounds to the precision of a type; a tie goes to the even neighbour. */
export function rounded(value: number, name: string): number {
  const single = Math.fround(value);
  if (name !== "halfvec" || !Number.isFinite(single)) return single;
  const step = halfStep(Math.abs(single)), steps = Math.abs(single) / step;
  const half = (steps % 2 === 0.5 ? Math.floor(steps) : Math.round(steps)) * step;
  return Math.sign(single) * (half > MAX_HALF ? Infinity : half);
}

function element(value: number, name: string, text = String(value)): number {
  if (Number.isNaN(value)) throw dataError(`NaN not allowed in ${name}`);
  if (!Number.isFinite(value)) throw dataError(`infinite value not allowed in ${name}`);
  if (Number.isFinite(rounded(value, name))) return rounded(value, name);
  throw new SqlError("22003", `"${text}" is out of range for type ${name}`);
}

function parseElement(text: string, name: string, input: string): number {
  const isNumber = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text);
  const value = isNumber ? Number(text) : parseSpecial(text);
  if (value === undefined) throw invalidSyntax(name, input);
  return element(value, name, text);
}

/** Makes a value of `vector` or `halfvec`. */
export function denseVector(values: ArrayLike<number>, name: string): Float32Array {
  checkDimensions(values.length, name);
  return Float32Array.from(values, (value) => element(value, name));
}

/** Makes a value of `sparsevec` from pairs of an index and a value. */
export function sparseVector(length: number, pairs: [number, number][]): SparseVector {
  checkDimensions(length, "sparsevec");
  pairs.sort((a, b) => a[0] - b[0]).forEach(([index], at) => {
    if (index < 0 || index >= length) throw dataError("sparsevec index out of bounds");
    if (index === pairs[at - 1]?.[0]) {
      throw dataError("sparsevec indices must not contain duplicates");
    }
  });
  const kept = pairs.filter(([, value]) => element(value, "sparsevec") !== 0);
  if (kept.length > MAX_DIMENSIONS) {
    throw new SqlError(
      "54000",
      `sparsevec cannot have more than ${MAX_DIMENSIONS} non-zero elements`,
    );
  }
  return {
    length,
    indexes: Int32Array.from(kept, ([index]) => index),
    values: Float32Array.from(kept, ([, value]) => value),
  };
}

/** Lists the elements of two sparse vectors at the indexes where either has one. */
export function aligned(a: SparseVector, b: SparseVector): [Float32Array, Float32Array] {
  const [left, right]: [number[], number[]] = [[], []];
  for (let i = 0, j = 0; i < a.indexes.length || j < b.indexes.length;) {
    const index = Math.min(a.indexes[i] ?? Infinity, b.indexes[j] ?? Infinity);
    left.push(a.indexes[i] === index ? a.values[i++]! : 0);
    right.push(b.indexes[j] === index ? b.values[j++]! : 0);
  }
  return [Float32Array.from(left), Float32Array.from(right)];
}

function compareDense(a: Float32Array, b: Float32Array): number {
  for (let at = 0; at < a.length && at < b.length; at++) {
    if (a[at] !== b[at]) return a[at]! - b[at]!;
  }
  return a.length - b.length;
}

function dimensions<T extends { length: number }>(name: string): Modifier<T> {
  return {
    encode([length = 0, ...more]) {
      const most = name === "sparsevec" ? MAX_SPARSE_DIMENSIONS : MAX_DIMENSIONS;
      if (more.length > 0) throw invalidParameter("invalid type modifier");
      if (length >= 1 && length <= most) return length;
      const rule = length < 1 ? "must be at least 1" : `cannot exceed ${most}`;
      throw invalidParameter(`dimensions for type ${name} ${rule}`);
    },
    format: (typmod) => `${name}(${typmod})`,
    apply(value, typmod) {
      if (value.length === typmod) return value;
      throw dataError(`expected ${typmod} dimensions, not ${value.length}`);
    },
  };
}

function halfBits(value: number): number {
  const magnitude = Math.abs(value), step = halfStep(magnitude);
  const sign = value < 0 || Object.is(value, -0) ? 0x8000 : 0;
  return sign | ((Math.log2(step) + 24) * 1024 + magnitude / step);
}

const halfScratch = new DataView(new ArrayBuffer(2));

function halfOfBits(bits: number): number {
  halfScratch.setUint16(0, bits);
  return halfScratch.getFloat16(0);
}

function denseType(name: string, oid: number): Type<Float32Array> {
  const isHalf = name === "halfvec";
  return {
    ...identity(name, [oid, oid + 1], "U", -1),
    extension: "vector",
    modifier: dimensions(name),
    parse(input) {
      const list = /^\[(.*)\]$/s.exec(input.trim())?.[1]?.trim();
      if (list === undefined) throw invalidSyntax(name, input);
      const parts = list === "" ? [] : list.split(",", MAX_DIMENSIONS + 1);
      checkDimensions(parts.length, name);
      return Float32Array.from(parts, (part) => parseElement(part.trim(), name, input));
    },
    format: (value) => `[${Array.from(value, (one) => formatFloat(one, 4)).join()}]`,
    ...binaryForm<Float32Array>((reader) => {
      const length = reader.int(2);
      if (reader.int(2) !== 0) throw invalidBinary();
      const read = () => isHalf ? halfOfBits(reader.int(2)) : reader.float(4);
      return denseVector(Array.from({ length }, read), name);
    }, (writer, value) => {
      writer.int(2, value.length).int(2, 0);
      for (const one of value) {
        isHalf ? writer.int(2, halfBits(one) << 16 >> 16) : writer.float(4, one);
      }
    }),
    compare: compareDense,
    hashKey: (value) => value.join(),
  };
}

function parseSparse(input: string): SparseVector {
  const [, list, length] = /^\{([^}]*)\}\s*\/\s*([+-]?\d+)$/.exec(input.trim()) ?? [];
  if (list === undefined) throw invalidSyntax("sparsevec", input);
  const parts = list.trim() === "" ? [] : list.split(",");
  return sparseVector(
    Number(length),
    parts.map((part) => {
      const [, index, value = ""] = /^([+-]?\d+)\s*:\s*(\S+)$/.exec(part.trim()) ?? [];
      return [Number(index) - 1, parseElement(value, "sparsevec", input)];
    }),
  );
}

function formatSparse({ indexes, values, length }: SparseVector): string {
  const pairs = Array.from(values, (value, at) => `${indexes[at]! + 1}:${formatFloat(value, 4)}`);
  return `{${pairs.join()}}/${length}`;
}

export const vector: Type<Float32Array> = denseType("vector", 16210);
export const halfvec: Type<Float32Array> = denseType("halfvec", 16212);
export const sparsevec: Type<SparseVector> = {
  ...identity("sparsevec", [16214, 16215], "U", -1),
  extension: "vector",
  modifier: dimensions("sparsevec"),
  parse: parseSparse,
  format: formatSparse,
  ...binaryForm<SparseVector>((reader) => {
    const [length, count] = [reader.int(4), reader.int(4)];
    if (reader.int(4) !== 0 || count < 0 || count > MAX_DIMENSIONS) throw invalidBinary();
    const indexes = Array.from({ length: count }, () => reader.int(4));
    return sparseVector(length, indexes.map((index) => [index, reader.float(4)]));
  }, (writer, { length, indexes, values }) => {
    writer.int(4, length).int(4, indexes.length).int(4, 0);
    for (const index of indexes) writer.int(4, index);
    for (const value of values) writer.float(4, value);
  }),
  compare: (a, b) => compareDense(...aligned(a, b)) || a.length - b.length,
  hashKey: formatSparse,
};

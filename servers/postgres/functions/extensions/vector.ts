/** The functions of the extension `vector` (pgvector 0.8). Searches are exact, whatever the index. */
import { SqlError } from "../../sql_error.ts";
import * as t from "../../types/mod.ts";
import {
  aligned,
  checkDimensions,
  dataError,
  denseVector,
  halfvec,
  rounded,
  sparsevec,
  type SparseVector,
  sparseVector,
  vector,
} from "../../types/vector.ts";
import { Library } from "../library.ts";
import type { Accumulator, Cast, Implementation } from "../registry.ts";

const { fround } = Math;

type Measure = (a: Float32Array, b: Float32Array) => number;

// Sums have single precision, as pgvector's do.
function dot(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < a.length; at++) sum = fround(sum + a[at]! * b[at]!);
  return sum;
}

function euclidean(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < a.length; at++) {
    const gap = fround(a[at]! - b[at]!);
    sum = fround(sum + gap * gap);
  }
  return Math.sqrt(sum);
}

function taxicab(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < a.length; at++) sum = fround(sum + Math.abs(fround(a[at]! - b[at]!)));
  return sum;
}

function cosine(a: Float32Array, b: Float32Array): number {
  return 1 - Math.max(-1, Math.min(1, dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b))));
}

function norm(values: Float32Array): number {
  return Math.sqrt(values.reduce((sum, value) => sum + value * value, 0));
}

function normalized(values: Float32Array): number[] {
  const length = norm(values);
  return Array.from(values, (value) => length === 0 ? 0 : value / length);
}

function checkSameLength(a: { length: number }, b: { length: number }, name: string): void {
  if (a.length === b.length) return;
  throw dataError(`different ${name} dimensions ${a.length} and ${b.length}`);
}

function defineDistances(library: Library, name: string): void {
  const define = (signature: string, measure: Measure) =>
    library.scalar(`${signature} -> float8`, (a, b) => {
      checkSameLength(a, b, name);
      return name === "sparsevec" ? measure(...aligned(a, b)) : measure(a, b);
    });
  define(`${name} <-> ${name} as l2_distance`, euclidean);
  define(`${name} <=> ${name} as cosine_distance`, cosine);
  define(`${name} <+> ${name} as l1_distance`, taxicab);
  define(`${name} <#> ${name} as ${name}_negative_inner_product`, (a, b) => -dot(a, b));
  define(`inner_product(${name}, ${name})`, dot);
}

function inRange(value: number, name: string): number {
  if (Number.isFinite(rounded(value, name))) return rounded(value, name);
  throw new SqlError("22003", "value out of range: overflow");
}

function product(a: number, b: number, name: string): number {
  if (rounded(a * b, name) !== 0 || a === 0 || b === 0) return a * b;
  throw new SqlError("22003", "value out of range: underflow");
}

function summing(name: string, isAverage: boolean): Accumulator {
  let sums: Float64Array | undefined;
  let count = 0;
  return {
    add(value: Float32Array) {
      const totals = sums ??= new Float64Array(value.length);
      if (isAverage && totals.length !== value.length) {
        throw dataError(`expected ${totals.length} dimensions, not ${value.length}`);
      }
      checkSameLength(totals, value, name);
      value.forEach((one, at) =>
        totals[at] = isAverage ? totals[at]! + one : inRange(totals[at]! + one, name)
      );
      count++;
    },
    result: () => sums ? denseVector(sums.map((sum) => isAverage ? sum / count : sum), name) : null,
  };
}

function defineDense(library: Library, name: string): void {
  const operations: [string, string, typeof product][] = [
    ["+", "add", (a, b) => a + b],
    ["-", "sub", (a, b) => a - b],
    ["*", "mul", product],
  ];
  for (const [symbol, suffix, combine] of operations) {
    library.scalar(
      `${name} ${symbol} ${name} as ${name}_${suffix} -> ${name}`,
      (a: Float32Array, b) => {
        checkSameLength(a, b, name);
        return a.map((value, at) => inRange(combine(value, b[at], name), name));
      },
    );
  }
  library.scalar(
    `${name} || ${name} as ${name}_concat -> ${name}`,
    (a, b) => denseVector([...a, ...b], name),
  );
  library.scalar(`vector_dims(${name}) -> int4`, (value) => value.length);
  library.scalar(`${name === "vector" ? "vector_norm" : "l2_norm"}(${name}) -> float8`, norm);
  library.scalar(
    `l2_normalize(${name}) -> ${name}`,
    (value) => denseVector(normalized(value), name),
  );
  library.scalar(
    `binary_quantize(${name}) -> bit`,
    (value: Float32Array) => Array.from(value, (one) => Number(one > 0)).join(""),
  );
  library.scalar(
    `subvector(${name}, int4, int4) -> ${name}`,
    (value, start, count) =>
      denseVector(
        value.subarray(Math.max(start - 1, 0), Math.max(start - 1 + Math.max(count, 0), 0)),
        name,
      ),
  );
  library.aggregate(`sum(${name}) -> ${name}`, () => () => summing(name, false));
  library.aggregate(`avg(${name}) -> ${name}`, () => () => summing(name, true));
  defineAverageSteps(library, name);
}

/** Adds two states of `avg`, each of which has a count and then the sums. */
function addStates(a: readonly number[], b: readonly number[]): t.SqlArray {
  if (a.length <= 1 || b.length <= 1) return new t.SqlArray(a.length <= 1 ? b : a);
  if (a.length !== b.length) {
    throw dataError(`expected ${a.length - 1} dimensions, not ${b.length - 1}`);
  }
  return new t.SqlArray(a.map((value, at) => value + b[at]!));
}

function defineAverageSteps(library: Library, name: string): void {
  library.scalar(
    `${name}_accum(float8[], ${name}) -> float8[]`,
    (state, value) => addStates(numbersOf(state), [1, ...value]),
  );
  library.scalar(
    `${name}_combine(float8[], float8[]) -> float8[]`,
    (a, b) => addStates(numbersOf(a), numbersOf(b)),
  );
  library.scalar(`${name}_avg(float8[]) -> ${name}`, (state) => {
    const [count, ...sums] = numbersOf(state);
    return count ? denseVector(sums.map((sum) => sum / count), name) : null;
  });
}

function numbersOf({ values, lengths }: t.SqlArray): number[] {
  if (lengths.length > 1) throw dataError("array must be 1-D");
  if (values.includes(null)) throw new SqlError("22004", "array must not contain nulls");
  return values.map((value) => Number(typeof value === "number" ? value : String(value)));
}

function toSparse(values: ArrayLike<number>): SparseVector {
  return sparseVector(values.length, Array.from(values, (value, at) => [at, value]));
}

function toDense({ length, indexes, values }: SparseVector, name: string): Float32Array {
  checkDimensions(length, name);
  const dense = new Float32Array(length);
  indexes.forEach((index, at) => dense[index] = values[at]!);
  return denseVector(dense, name);
}

/** A cast and its function, which also takes the target's modifier and whether the cast is explicit. */
function defineCast(
  library: Library,
  source: string,
  target: t.Type,
  context: Cast["context"],
  convert: Implementation,
): void {
  const stem = (target.element ?? target).name;
  const result = target.element ? `${stem}[]` : stem;
  const name = source === result ? stem : `${source.endsWith("[]") ? "array" : source}_to_${stem}`;

  library.cast(`${source} -> ${result}`, context, convert, name);
  library.scalar(`${name}(${source}, int4, bool) -> ${result}`, (given, typmod, isExplicit) => {
    const value = convert(given);
    return target.modifier && typmod !== -1
      ? target.modifier.apply(value, typmod, isExplicit)
      : value;
  });
}

function defineCasts(library: Library): void {
  const arrays = ["int4[]", "float4[]", "float8[]", "numeric[]"];
  for (const type of [vector, halfvec]) {
    const { name } = type;
    for (const source of arrays) {
      defineCast(
        library,
        source,
        type,
        "assignment",
        (array) => denseVector(numbersOf(array), name),
      );
    }
    defineCast(library, "sparsevec", type, "assignment", (value) => toDense(value, name));
    const context = type === vector ? "implicit" : "assignment";
    defineCast(library, name, t.arrayOf(t.float4), context, (value) => new t.SqlArray([...value]));
  }

  for (const source of arrays) {
    defineCast(library, source, sparsevec, "assignment", (array) => toSparse(numbersOf(array)));
  }
  defineCast(library, "vector", sparsevec, "implicit", toSparse);
  defineCast(library, "halfvec", sparsevec, "implicit", toSparse);
  defineCast(library, "vector", halfvec, "implicit", (value) => denseVector(value, "halfvec"));
  defineCast(library, "halfvec", vector, "assignment", (value) => value);
  for (const type of [vector, halfvec, sparsevec]) {
    defineCast(library, type.name, type, "implicit", (value) => value);
  }
}

/** Counts the positions where two bit strings differ, and those where both have a one. */
function countBits(a: string, b: string): [number, number] {
  if (a.length !== b.length) throw dataError(`different bit lengths ${a.length} and ${b.length}`);
  let [different, shared] = [0, 0];
  for (let at = 0; at < a.length; at++) {
    if (a[at] !== b[at]) different++;
    else if (a[at] === "1") shared++;
  }
  return [different, shared];
}

export function defineVectors({ registry }: Library): void {
  const library = new Library(registry, "vector");
  for (const name of ["vector", "halfvec", "sparsevec"]) defineDistances(library, name);
  for (const name of ["vector", "halfvec"]) defineDense(library, name);
  defineCasts(library);
  library.scalar("l2_norm(sparsevec) -> float8", ({ values }) => norm(values));
  library.scalar(
    "l2_normalize(sparsevec) -> sparsevec",
    ({ length, indexes, values }) =>
      sparseVector(length, normalized(values).map((value, at) => [indexes[at], value])),
  );
  library.scalar("bit <~> bit as hamming_distance -> float8", (a, b) => countBits(a, b)[0]);
  library.scalar("bit <%> bit as jaccard_distance -> float8", (a, b) => {
    const [different, shared] = countBits(a, b);
    return shared === 0 ? 1 : 1 - shared / (shared + different);
  });
}

/**
 * Vectors of 32-bit floats. A column holds two components in the bits of each of its doubles, so a search
 * reads them in place. Two finite floats always make a finite double.
 */
import { JsonNumber } from "../_exact_json.ts";
import type { Field } from "../schema.ts";
import type { Segment } from "../storage/segment.ts";

/** OpenSearch's limit. */
export const MAX_DIMENSIONS = 16_000;
/** Elasticsearch's tolerance for the squared length of a unit vector. */
const UNIT_TOLERANCE = 1e-3;

export function dotProduct(one: Float32Array, other: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < one.length; at++) sum += one[at]! * other[at]!;
  return sum;
}

export function squaredDistance(one: Float32Array, other: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < one.length; at++) {
    const gap = one[at]! - other[at]!;
    sum += gap * gap;
  }
  return sum;
}

export function manhattanDistance(one: Float32Array, other: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < one.length; at++) sum += Math.abs(one[at]! - other[at]!);
  return sum;
}

export function chebyshevDistance(one: Float32Array, other: Float32Array): number {
  let most = 0;
  for (let at = 0; at < one.length; at++) most = Math.max(most, Math.abs(one[at]! - other[at]!));
  return most;
}

export function cosine(one: Float32Array, other: Float32Array): number {
  let product = 0;
  let oneSquared = 0;
  let otherSquared = 0;
  for (let at = 0; at < one.length; at++) {
    const x = one[at]!;
    const y = other[at]!;
    product += x * y;
    oneSquared += x * x;
    otherSquared += y * y;
  }
  return product / Math.sqrt(oneSquared * otherSquared);
}

export function isComponent(value: unknown): boolean {
  return typeof value === "number" || value instanceof JsonNumber;
}

/** Reads a vector for a field, or returns the reason why it does not fit. */
export function readVector(field: Field, value: unknown): Float32Array | string {
  if (!Array.isArray(value) || !value.every(isComponent)) return "is not an array of numbers";
  const { dimensions = Math.min(Math.max(1, value.length), MAX_DIMENSIONS), space, bytes } = field;
  if (value.length !== dimensions) {
    return `has a different number of dimensions [${value.length}] than the field [${dimensions}]`;
  }

  const vector = Float32Array.from(value, Number);
  if (!vector.every(Number.isFinite)) return "has a number beyond the range of a float";
  if (bytes && !vector.every((one) => one === one << 24 >> 24)) {
    return "has a number that is not an integer from -128 to 127";
  }

  const squaredLength = dotProduct(vector, vector);
  if (space === "cosine" && squaredLength === 0) return "has zero magnitude, and so no cosine";
  if (space === "dot_product" && !bytes && Math.abs(squaredLength - 1) > UNIT_TOLERANCE) {
    return "is not a unit-length vector, which [dot_product] requires";
  }
  return vector;
}

/** Returns the values of a vector's column. */
export function packVector(vector: Float32Array): number[] {
  const pairs = new Float64Array(Math.ceil(vector.length / 2));
  new Float32Array(pairs.buffer).set(vector);
  return [...pairs];
}

export function unpackVector(pairs: Float64Array, dimensions: number): Float32Array {
  return new Float32Array(pairs.buffer, pairs.byteOffset, dimensions);
}

/** Returns a reader of the vectors in a segment. They are views of its cache, and must not be changed. */
export function vectorsIn(
  segment: Segment,
  name: string,
  dimensions: number,
): (doc: number) => Float32Array | undefined {
  const column = segment.column(name);
  return (doc) => {
    if (!column?.seek(doc)) return undefined;
    return unpackVector(column.values.subarray(column.start), dimensions);
  };
}

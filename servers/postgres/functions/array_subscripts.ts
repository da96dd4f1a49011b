/** Reading and assigning elements and slices of arrays (PostgreSQL 15, sections 8.15.3 and 8.15.4). */
import { enforce, type Refusal } from "../refusals.ts";
import { SqlError } from "../sql_error.ts";
import { checkShape, EMPTY_ARRAY, formatBounds, shaped } from "../types/array_literal.ts";
import { SqlArray, type Value } from "../types/type.ts";

/** The lower or the upper subscripts of a slice; `undefined` where one is omitted. */
type Bounds = readonly (number | undefined)[];
type Shape = Pick<SqlArray, "lengths" | "lowerBounds">;

export function subscriptError(message: string, detail?: string): SqlError {
  return new SqlError("2202E", message, { detail });
}

export function upperBound({ lengths, lowerBounds }: Shape, dimension: number): number {
  return lowerBounds[dimension]! + lengths[dimension]! - 1;
}

/** The positions in `array.values` of the elements of a part of it. */
function offsetsOf(array: Shape, part: Shape): number[] {
  return part.lengths.reduce((offsets, length, dimension) => {
    const skipped = part.lowerBounds[dimension]! - array.lowerBounds[dimension]!;
    return offsets.flatMap((outer) =>
      Array.from({ length }, (_, at) => outer * array.lengths[dimension]! + skipped + at)
    );
  }, [0]);
}

/** `array[i][j]`; NULL outside the bounds. */
export function arrayElement(array: SqlArray, indexes: readonly number[]): Value {
  if (indexes.length !== array.lengths.length) return null;
  let offset = 0;
  for (let dimension = 0; dimension < indexes.length; dimension++) {
    const at = indexes[dimension]! - array.lowerBounds[dimension]!;
    if (at < 0 || at >= array.lengths[dimension]!) return null;
    offset = offset * array.lengths[dimension]! + at;
  }
  return array.values[offset]!;
}

/** `array[a:b]`, reduced to what lies within the bounds. */
export function arraySlice(array: SqlArray, lowers: Bounds, uppers: Bounds): SqlArray {
  const lowerBounds = array.lowerBounds.map((lower, at) => Math.max(lower, lowers[at] ?? lower));
  const lengths = lowerBounds.map((lower, at) =>
    Math.min(upperBound(array, at), uppers[at] ?? Infinity) - lower + 1
  );
  if (uppers.length > lengths.length || lengths.some((length) => length <= 0)) return EMPTY_ARRAY;
  return shaped(
    offsetsOf(array, { lengths, lowerBounds }).map((offset) => array.values[offset]!),
    lengths,
  );
}

/** A copy that is large enough to hold `part`. Only an array of one dimension can grow. */
function enlarged(array: SqlArray, part: Shape): Shape & { values: Value[] } {
  const lowerBounds = array.lowerBounds.map((lower, at) => Math.min(lower, part.lowerBounds[at]!));
  const lengths = lowerBounds.map((lower, at) =>
    Math.max(upperBound(array, at), upperBound(part, at)) - lower + 1
  );
  if (lengths.length > 1 && lengths.join() !== array.lengths.join()) {
    throw subscriptError("array subscript out of range");
  }
  const values = new Array<Value>(checkShape(lengths, lowerBounds)).fill(null);
  const shift = array.lowerBounds[0]! - lowerBounds[0]!;
  array.values.forEach((value, at) => values[shift + at] = value);
  return { values, lengths, lowerBounds };
}

function leading(source: SqlArray, { lengths }: Shape): Value[] {
  const count = checkShape(lengths);
  if (source.values.length < count) throw subscriptError("source array too small");
  return source.values.slice(0, count);
}

/** The box that subscripts mark out. An omitted bound is that of the array. */
function boxOf(array: Shape, lowers: Bounds, uppers: Bounds): Shape {
  const rank = Math.max(array.lengths.length, uppers.length);
  const lowerBounds = Array.from(
    { length: rank },
    (_, at) => lowers[at] ?? array.lowerBounds[at] ?? NaN,
  );
  return {
    lowerBounds,
    lengths: lowerBounds.map((lower, at) => (uppers[at] ?? upperBound(array, at)) - lower + 1),
  };
}

/** `rank` is the number of the array's dimensions: an empty array has none, and takes the shape of the box. */
const BAD_BOXES: Refusal<{ box: Shape; rank: number }>[] = [
  {
    code: "2202E",
    when: ({ box, rank }) => rank > 0 && Math.min(...box.lengths) < 1,
    message: "upper bound cannot be less than lower bound",
  },
  {
    code: "2202E",
    when: ({ box, rank }) => rank > 0 && box.lengths.length > rank,
    message: "wrong number of array subscripts",
  },
  {
    code: "2202E",
    when: ({ box }) => box.lengths.includes(NaN),
    message: "array slice subscript must provide both boundaries",
    detail: "The array is empty, so the slice needs both of its bounds.",
  },
];

/** The array after `array[a:b] := source`. */
export function arrayWithSlice(
  array: SqlArray | null,
  lowers: Bounds,
  uppers: Bounds,
  source: SqlArray,
): SqlArray {
  const old = array ?? EMPTY_ARRAY;
  const box = boxOf(old, lowers, uppers);
  enforce(BAD_BOXES, { box, rank: old.lengths.length });
  const values = leading(source, box);
  if (old.lengths.length === 0) return shaped(values, box.lengths, box.lowerBounds);

  const result = enlarged(old, box);
  offsetsOf(result, box).forEach((offset, at) => result.values[offset] = values[at]!);
  return new SqlArray(result.values, result.lengths, result.lowerBounds);
}

/** The array after `array[i][j] := value`. */
export function arrayWithElement(
  array: SqlArray | null,
  indexes: readonly number[],
  value: Value,
): SqlArray {
  if (array !== null && indexes.length < array.lengths.length) {
    throw subscriptError("wrong number of array subscripts");
  }
  return arrayWithSlice(array, indexes, indexes, new SqlArray([value]));
}

/** `ARRAY[a, b]` of arrays, which has one more dimension than they do. */
export function stackArrays(subArrays: readonly (SqlArray | null)[]): SqlArray {
  const first = subArrays[0] ?? EMPTY_ARRAY;
  if (subArrays.some((array) => formatBounds(array ?? EMPTY_ARRAY) !== formatBounds(first))) {
    throw subscriptError(
      "multidimensional arrays must have array expressions with matching dimensions",
    );
  }
  if (first.values.length === 0) return EMPTY_ARRAY;
  const lengths = [subArrays.length, ...first.lengths];
  checkShape(lengths);
  return new SqlArray(subArrays.flatMap((array) => array!.values), lengths, [
    1,
    ...first.lowerBounds,
  ]);
}

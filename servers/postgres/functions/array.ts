/** Array functions and operators (PostgreSQL 15, section 9.19). */
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { enforce, type Refusal } from "../refusals.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { compareMembers } from "../types/array.ts";
import { checkShape, EMPTY_ARRAY, formatBounds, shaped } from "../types/array_literal.ts";
import { deriveCollation } from "../types/collation.ts";
import { keyOf } from "../types/identity.ts";
import { SqlArray, type Type, type Value } from "../types/type.ts";
import { collecting } from "./accumulators.ts";
import { arraySlice, stackArrays, subscriptError, upperBound } from "./array_subscripts.ts";
import { type Library, NULLABLE, STABLE_NULLABLE } from "./library.ts";
import type { Implementation } from "./registry.ts";
import { joinText } from "./sequence.ts";

const ARRAY = "anycompatiblearray";
const ELEMENT = "anycompatible";

const nullNotAllowed = (message: string) => new SqlError("22004", message);

function extend(array: SqlArray | null, before: Value[], after: Value[]): SqlArray {
  const { values, lengths, lowerBounds } = array ?? EMPTY_ARRAY;
  if (lengths.length > 1) {
    throw new SqlError("22000", "argument must be empty or one-dimensional array");
  }
  return shaped(before.concat(values, after), [values.length + 1], [lowerBounds[0] ?? 1]);
}

function concatenate(a: SqlArray | null, b: SqlArray | null): SqlArray | null {
  if (!b?.values.length) return a ?? b;
  if (!a?.values.length) return b;
  const [outer, other] = a.lengths.length >= b.lengths.length ? [a, b] : [b, a];
  const gap = outer.lengths.length - other.lengths.length;
  const refuse = (which: string) =>
    subscriptError(
      "cannot concatenate incompatible arrays",
      `Arrays ${which} dimensions cannot be joined.`,
    );
  if (gap > 1) throw refuse(`of ${a.lengths.length} and ${b.lengths.length}`);
  const inner = (array: SqlArray, from: number) =>
    `${array.lengths.slice(from)} ${array.lowerBounds.slice(from)}`;
  if (inner(outer, 1) !== inner(other, 1 - gap)) {
    throw refuse(gap ? "with differing" : "with differing element");
  }
  return shaped(
    a.values.concat(b.values),
    outer.lengths.with(0, outer.lengths[0]! + (gap || other.lengths[0]!)),
    outer.lowerBounds,
  );
}

/** A test of whether a value is in `array`, which NULL never is. */
function memberOf(type: Type, array: SqlArray): (value: Value) => boolean {
  compareMembers(type, null, null);
  const keys = new Set(array.values.map((value) => value === null ? null : keyOf(type, value)));
  return (value) => value !== null && keys.has(keyOf(type, value));
}

function positions(
  type: Type,
  { values, lengths, lowerBounds }: SqlArray,
  sought: Value,
): number[] {
  if (lengths.length > 1) throw unsupported("searching for elements in multidimensional arrays");
  return values.flatMap((value, at) =>
    compareMembers(type, value, sought) === 0 ? at + lowerBounds[0]! : []
  );
}

function remove(type: Type, array: SqlArray, unwanted: Value): SqlArray {
  if (array.lengths.length > 1) throw unsupported("removing elements from multidimensional arrays");
  const kept = array.values.filter((value) => compareMembers(type, value, unwanted) !== 0);
  return shaped(kept, [kept.length], array.lowerBounds);
}

/** The lists that give `array_fill()` its shape have no NULL anywhere, and are flat and equally long. */
const BAD_SHAPES: Refusal<(SqlArray | null)[]>[] = [
  {
    code: "22004",
    when: (lists) => lists.some((list) => list?.values.includes(null)),
    message: "dimension values cannot be null",
  },
  {
    code: "22004",
    when: (lists) => lists.includes(null),
    message: "dimension array or low bound array cannot be null",
  },
  {
    code: "2202E",
    when: (lists) =>
      lists.some((list) =>
        list!.lengths.length > 1 || list!.values.length !== lists[0]!.values.length
      ),
    message: "wrong number of array subscripts",
    detail: "The lengths and the lower bounds are flat arrays with an item for each dimension.",
  },
];

function fill(value: Value, ...lists: (SqlArray | null)[]): SqlArray {
  enforce(BAD_SHAPES, lists);
  const [lengths = [], lowerBounds] = lists.map((list) => list!.values as number[]);
  return shaped(new Array(checkShape(lengths)).fill(value), lengths, lowerBounds);
}

function trim(array: SqlArray, count: number): SqlArray {
  const [length = 0] = array.lengths;
  if (count < 0 || count > length) {
    throw subscriptError(`number of elements to trim must be between 0 and ${length}`);
  }
  return arraySlice(array, [undefined], [upperBound(array, 0) - count]);
}

function widthBucket(type: Type, operand: Value, { values, lengths }: SqlArray): number {
  if (lengths.length > 1) throw subscriptError("thresholds must be one-dimensional array");
  if (values.includes(null)) throw nullNotAllowed("thresholds array must not contain NULLs");
  return partitionPoint(0, values.length, (at) => compareMembers(type, operand, values[at]!) >= 0);
}

/** Stacks the rows of `array_agg` or of `ARRAY(subquery)` where they are arrays themselves. */
export function accumulateArrays(arrays: readonly (SqlArray | null)[]): SqlArray {
  for (const array of arrays) {
    if (array === null) throw nullNotAllowed("cannot accumulate null arrays");
    if (arrays[0]!.values.length === 0) throw subscriptError("cannot accumulate empty arrays");
    if (formatBounds(array) !== formatBounds(arrays[0]!)) {
      throw subscriptError("cannot accumulate arrays of different dimensionality");
    }
  }
  return stackArrays(arrays);
}

function defineSearches(library: Library): void {
  const define = (
    signature: string,
    code: (type: Type, array: SqlArray, ...rest: Parameters<Implementation>) => Value,
    traits = NULLABLE,
  ) =>
    library.generic(
      signature,
      ({ args }) => {
        const element = deriveCollation(args[0]!.element!, args.map((type) => ({ type })));
        return (array, ...rest) => array && code(element, array, ...rest);
      },
      traits,
    );
  define(
    "anyarray @> anyarray -> bool",
    (type, a, b: SqlArray) => b.values.every(memberOf(type, a)),
    {},
  );
  define("anyarray <@ anyarray -> bool", (type, a, b) => a.values.every(memberOf(type, b)), {});
  define("anyarray && anyarray -> bool", (type, a, b) => a.values.some(memberOf(type, b)), {});
  define(
    `array_position(${ARRAY}, ${ELEMENT} [, int4]) -> int4`,
    (type, array, sought, start = -Infinity) => {
      const found = positions(type, array, sought);
      if (array.values.length === 0 || sought === null && found.length === 0) return null;
      if (start === null) throw nullNotAllowed("initial position must not be null");
      return found.find((position) => position >= start) ?? null;
    },
  );
  define(
    `array_positions(${ARRAY}, ${ELEMENT}) -> int4[]`,
    (type, array, sought) => new SqlArray(positions(type, array, sought)),
  );
  define(`array_remove(${ARRAY}, ${ELEMENT}) -> ${ARRAY}`, remove);
  define(
    `array_replace(${ARRAY}, ${ELEMENT}, ${ELEMENT}) -> ${ARRAY}`,
    (type, { values, lengths, lowerBounds }, from, to) =>
      new SqlArray(
        values.map((value) => compareMembers(type, value, from) === 0 ? to : value),
        lengths,
        lowerBounds,
      ),
  );
  library.generic(
    `width_bucket(${ELEMENT}, ${ARRAY}) -> int4`,
    ({ args }) => widthBucket.bind(null, deriveCollation(args[0]!, args.map((type) => ({ type })))),
  );
}

export function defineArrayFunctions(library: Library): void {
  library.scalar(`${ARRAY} || ${ARRAY} as array_cat -> ${ARRAY}`, concatenate, NULLABLE);
  library.scalar(
    `${ARRAY} || ${ELEMENT} as array_append -> ${ARRAY}`,
    (array, value) => extend(array, [], [value]),
    NULLABLE,
  );
  library.scalar(
    `${ELEMENT} || ${ARRAY} as array_prepend -> ${ARRAY}`,
    (value, array) => extend(array, [value], []),
    NULLABLE,
  );
  library.scalar(
    "array_ndims(anyarray) -> int4",
    (array: SqlArray) => array.lengths.length || null,
  );
  library.scalar("array_dims(anyarray) -> text", (array) => formatBounds(array) || null);
  library.scalar(
    "array_length(anyarray, int4) -> int4",
    (array: SqlArray, dimension) => array.lengths[dimension - 1] ?? null,
  );
  library.scalar(
    "array_lower(anyarray, int4) -> int4",
    (array: SqlArray, dimension) => array.lowerBounds[dimension - 1] ?? null,
  );
  library.scalar(
    "array_upper(anyarray, int4) -> int4",
    (array: SqlArray, dimension) =>
      dimension - 1 in array.lengths ? upperBound(array, dimension - 1) : null,
  );
  library.scalar("cardinality(anyarray) -> int4", (array: SqlArray) => array.values.length);
  library.scalar("array_fill(anyelement, int4[] [, int4[]]) -> anyarray", fill, NULLABLE);
  library.scalar("trim_array(anyarray, int4) -> anyarray", trim);
  library.generic(
    "array_to_string(anyarray, text [, text]) -> text",
    ({ args, context }) => (array: SqlArray | null, delimiter, nullText) => {
      if (array === null || delimiter === null) return null;
      return joinText(
        array.values.flatMap((value) =>
          value === null ? nullText ?? [] : args[0]!.element!.format(value, context)
        ),
        delimiter,
      );
    },
    STABLE_NULLABLE,
  );
  library.set("unnest(anyarray) -> anyelement", () => (array: SqlArray) => array.values);
  library.set(
    "generate_subscripts(anyarray, int4 [, bool]) -> int4",
    () => (array: SqlArray, dimension, reverse) => {
      const subscripts = Array.from(
        { length: array.lengths[dimension - 1] ?? 0 },
        (_, at) => array.lowerBounds[dimension - 1]! + at,
      );
      return reverse ? subscripts.reverse() : subscripts;
    },
  );
  library.aggregate(
    "array_agg(anynonarray) -> anyarray",
    () => collecting((value) => value, (values) => new SqlArray(values.slice())),
    NULLABLE,
  );
  library.aggregate(
    "array_agg(anyarray) -> anyarray",
    () => collecting((array) => array, accumulateArrays),
    NULLABLE,
  );
  defineSearches(library);
}

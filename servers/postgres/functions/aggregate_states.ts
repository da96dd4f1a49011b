/**
 * The transition and final functions of the built-in aggregates whose states are SQL values. Our
 * own aggregates keep their states in objects, so these serve direct calls and CREATE AGGREGATE.
 */
import { SqlError } from "../sql_error.ts";
import { Decimal } from "../types/decimal.ts";
import { type Interval, intervalOf } from "../types/duration.ts";
import { outOfRange } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import type { Numeric } from "../types/numeric.ts";
import { SqlArray, type Value } from "../types/type.ts";
import { addIntervals, divideInterval, subtractIntervals } from "./interval.ts";
import { addNumerics } from "./numeric.ts";
import type { Implementation } from "./registry.ts";
import { Moments, REGRESSION, spreadOf } from "./statistics.ts";

type Functions = Record<string, Implementation>;

/** The members of `Moments` in the order of a state's array, for one and for two variables. */
const ONE_VARIABLE = ["n", "y", "yy"] as const;
const TWO_VARIABLES = ["n", "x", "xx", "y", "yy", "xy"] as const;

function elementsOf(state: SqlArray, count: number, type: string, prefix = ""): readonly Value[] {
  const { values, lengths } = state;
  if (lengths.length === 1 && values.length === count && !values.includes(null)) return values;
  throw new SqlError("XX000", `${prefix}expected ${count}-element ${type} array`);
}

function momentFunctions(
  layout: typeof ONE_VARIABLE | typeof TWO_VARIABLES,
  transitions: string[],
  combiner: string,
  finals: Record<string, Moments["finish"]>,
): Functions {
  const write = (moments: Moments) => new SqlArray(layout.map((member) => moments[member]));
  const read = (name: string, state: SqlArray, finish: Moments["finish"] = () => null) => {
    const values = elementsOf(state, layout.length, "float8", `${name}: `);
    const moments = new Moments(finish);
    for (const [at, member] of layout.entries()) moments[member] = values[at] as number;
    return moments;
  };

  const functions: Functions = {};
  for (const name of transitions) {
    functions[name] = (state, y, x) => {
      const moments = read(name, state);
      moments.add(y, x);
      return write(moments);
    };
  }
  functions[combiner] = (a, b) => write(read(combiner, a).merge(read(combiner, b)));
  for (const [aggregate, finish] of Object.entries(finals)) {
    const name = `float8_${aggregate}`;
    functions[name] = (state) => read(name, state, finish).result();
  }
  return functions;
}

function addBigints(a: exact.Exact, b: exact.Exact): exact.Exact {
  const sum = exact.add(a, b);
  if (!exact.fitsInt64(sum)) throw outOfRange("bigint");
  return sum;
}

/** The state of an average of integers is their count and their sum. */
function integerFunctions(): Functions {
  const read = (state: SqlArray) => elementsOf(state, 2, "int8") as [exact.Exact, exact.Exact];
  const add = (state: SqlArray, ...steps: exact.Exact[]) =>
    new SqlArray(read(state).map((total, at) => addBigints(total, steps[at]!)));

  const functions: Functions = {
    int8inc_any: (count) => addBigints(count, 1),
    int8inc_float8_float8: (count) => addBigints(count, 1),
    int8dec: (count) => addBigints(count, -1),
    int8dec_any: (count) => addBigints(count, -1),
    int4_avg_combine: (a, b) => add(a, ...read(b)),
    int8_sum: (sum: Numeric | null, value) =>
      value === null ? sum : addNumerics(sum ?? new Decimal(0), new Decimal(value)),
    int8_avg(state) {
      const [count, sum] = read(state);
      return count === 0 ? null : new Decimal(sum).divide(new Decimal(count));
    },
    int2int4_sum(state) {
      const [count, sum] = read(state);
      return count === 0 ? null : sum;
    },
  };
  for (const type of ["int2", "int4"]) {
    functions[`${type}_sum`] = (sum, value) => value === null ? sum : addBigints(sum ?? 0, value);
    functions[`${type}_avg_accum`] = (state, value) => add(state, 1, value);
    functions[`${type}_avg_accum_inv`] = (state, value) => add(state, -1, exact.negate(value));
  }
  return functions;
}

/** The state of an average of intervals is their sum, and their count as microseconds. */
function intervalFunctions(): Functions {
  const read = (state: SqlArray) => elementsOf(state, 2, "interval") as [Interval, Interval];
  const change = (state: SqlArray, combine: typeof addIntervals, steps: Interval[]) =>
    new SqlArray(read(state).map((total, at) => combine(total, steps[at]!)));
  const oneRow = intervalOf(0, 0, 1);

  return {
    interval_accum: (state, value) => change(state, addIntervals, [value, oneRow]),
    interval_accum_inv: (state, value) => change(state, subtractIntervals, [value, oneRow]),
    interval_combine: (a, b) => change(a, addIntervals, read(b)),
    interval_avg(state) {
      const [sum, { micros: count }] = read(state);
      return count === 0 ? null : divideInterval(sum, Number(count));
    },
  };
}

/** The functions by their names in `pg_proc`, which has their signatures. */
export function stateFunctions(): Functions {
  const spreads = ["var_pop", "var_samp", "stddev_pop", "stddev_samp"];
  return {
    ...integerFunctions(),
    ...intervalFunctions(),
    ...momentFunctions(TWO_VARIABLES, ["float8_regr_accum"], "float8_regr_combine", REGRESSION),
    ...momentFunctions(ONE_VARIABLE, ["float4_accum", "float8_accum"], "float8_combine", {
      avg: ({ y, n }) => y / n,
      ...Object.fromEntries(spreads.map((name) => [name, spreadOf(name)])),
    }),
  };
}

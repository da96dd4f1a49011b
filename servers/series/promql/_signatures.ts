/** The parameters and results of PromQL's functions and aggregations. */
import type { ValueType } from "./_ast.ts";

export interface Signature {
  readonly parameters: readonly ValueType[];
  /** If not 0, the last parameter may be left out, or be given up to this often. */
  readonly repeats: number;
  readonly result: ValueType;
}

/** Functions with one signature. By default, no parameter repeats and the result is a vector. */
interface Group extends Partial<Signature> {
  readonly names: readonly string[];
  readonly parameters: readonly ValueType[];
}

const GROUPS: readonly Group[] = [
  {
    names: [
      "abs",
      "absent",
      "ceil",
      "exp",
      "floor",
      "ln",
      "log2",
      "log10",
      "sgn",
      "sqrt",
      "deg",
      "rad",
      "sort",
      "sort_desc",
      "timestamp",
    ],
    parameters: ["vector"],
  },
  {
    names: [
      "sin",
      "cos",
      "tan",
      "asin",
      "acos",
      "atan",
      "sinh",
      "cosh",
      "tanh",
      "asinh",
      "acosh",
      "atanh",
      "start_timestamp",
    ],
    parameters: ["vector"],
  },
  {
    names: [
      "histogram_avg",
      "histogram_count",
      "histogram_sum",
      "histogram_stddev",
      "histogram_stdvar",
    ],
    parameters: ["vector"],
  },
  {
    names: [
      "year",
      "month",
      "hour",
      "minute",
      "day_of_month",
      "day_of_week",
      "day_of_year",
      "days_in_month",
    ],
    parameters: ["vector"],
    repeats: 1,
  },
  {
    names: ["rate", "increase", "delta", "irate", "idelta", "deriv", "changes", "resets"],
    parameters: ["matrix"],
  },
  {
    names: [
      "sum_over_time",
      "avg_over_time",
      "count_over_time",
      "stddev_over_time",
      "stdvar_over_time",
    ],
    parameters: ["matrix"],
  },
  {
    names: ["min_over_time", "max_over_time", "first_over_time", "last_over_time", "mad_over_time"],
    parameters: ["matrix"],
  },
  {
    names: [
      "ts_of_min_over_time",
      "ts_of_max_over_time",
      "ts_of_first_over_time",
      "ts_of_last_over_time",
    ],
    parameters: ["matrix"],
  },
  { names: ["absent_over_time", "present_over_time"], parameters: ["matrix"] },
  { names: ["quantile_over_time"], parameters: ["scalar", "matrix"] },
  { names: ["predict_linear"], parameters: ["matrix", "scalar"] },
  { names: ["double_exponential_smoothing"], parameters: ["matrix", "scalar", "scalar"] },
  { names: ["clamp"], parameters: ["vector", "scalar", "scalar"] },
  { names: ["clamp_min", "clamp_max"], parameters: ["vector", "scalar"] },
  { names: ["round"], parameters: ["vector", "scalar"], repeats: 1 },
  { names: ["histogram_quantile"], parameters: ["scalar", "vector"] },
  {
    names: ["histogram_quantiles"],
    parameters: ["vector", "string", "scalar", "scalar"],
    repeats: 9,
  },
  { names: ["histogram_fraction"], parameters: ["scalar", "scalar", "vector"] },
  { names: ["info"], parameters: ["vector", "vector"], repeats: 1 },
  { names: ["label_replace"], parameters: ["vector", "string", "string", "string", "string"] },
  {
    names: ["label_join"],
    parameters: ["vector", "string", "string", "string"],
    repeats: Infinity,
  },
  {
    names: ["sort_by_label", "sort_by_label_desc"],
    parameters: ["vector", "string"],
    repeats: Infinity,
  },
  { names: ["vector"], parameters: ["scalar"] },
  { names: ["scalar"], parameters: ["vector"], result: "scalar" },
  { names: ["min_of", "max_of"], parameters: ["scalar", "scalar"], result: "scalar" },
  { names: ["time", "pi", "start", "end", "step", "range"], parameters: [], result: "scalar" },
];

export const FUNCTIONS: ReadonlyMap<string, Signature> = new Map(
  GROUPS.flatMap(({ names, parameters, repeats = 0, result = "vector" }) =>
    names.map((name) => [name, { parameters, repeats, result }] as const)
  ),
);

/** The type of each aggregation's parameter, if it has one. */
export const AGGREGATIONS: ReadonlyMap<string, ValueType | undefined> = new Map<
  string,
  ValueType | undefined
>([
  ["sum", undefined],
  ["avg", undefined],
  ["count", undefined],
  ["min", undefined],
  ["max", undefined],
  ["group", undefined],
  ["stddev", undefined],
  ["stdvar", undefined],
  ["topk", "scalar"],
  ["bottomk", "scalar"],
  ["limitk", "scalar"],
  ["limit_ratio", "scalar"],
  ["quantile", "scalar"],
  ["count_values", "string"],
]);

/** The names of all functions and aggregations, in alphabetical order. */
export const FUNCTION_NAMES: readonly string[] = [...FUNCTIONS.keys(), ...AGGREGATIONS.keys()]
  .sort();

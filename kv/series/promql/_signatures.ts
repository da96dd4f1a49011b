/** The parameters and results of PromQL's functions and aggregations. */
import type { ValueType } from "./_ast.ts";

export interface Signature {
  readonly parameters: readonly ValueType[];
  /** If not 0, the last parameter may be left out, or be given up to this often. */
  readonly repeats: number;
  readonly result: ValueType;
}

const TABLE: readonly [names: string, parameters: string, repeats?: number, result?: ValueType][] =
  [
    ["abs absent ceil exp floor ln log2 log10 sgn sqrt deg rad sort sort_desc timestamp", "vector"],
    ["sin cos tan asin acos atan sinh cosh tanh asinh acosh atanh start_timestamp", "vector"],
    ["histogram_avg histogram_count histogram_sum histogram_stddev histogram_stdvar", "vector"],
    ["year month hour minute day_of_month day_of_week day_of_year days_in_month", "vector", 1],
    ["rate increase delta irate idelta deriv changes resets", "matrix"],
    ["sum_over_time avg_over_time count_over_time stddev_over_time stdvar_over_time", "matrix"],
    ["min_over_time max_over_time first_over_time last_over_time mad_over_time", "matrix"],
    [
      "ts_of_min_over_time ts_of_max_over_time ts_of_first_over_time ts_of_last_over_time",
      "matrix",
    ],
    ["absent_over_time present_over_time", "matrix"],
    ["quantile_over_time", "scalar matrix"],
    ["predict_linear", "matrix scalar"],
    ["double_exponential_smoothing", "matrix scalar scalar"],
    ["clamp", "vector scalar scalar"],
    ["clamp_min clamp_max", "vector scalar"],
    ["round", "vector scalar", 1],
    ["histogram_quantile", "scalar vector"],
    ["histogram_quantiles", "vector string scalar scalar", 9],
    ["histogram_fraction", "scalar scalar vector"],
    ["info", "vector vector", 1],
    ["label_replace", "vector string string string string"],
    ["label_join", "vector string string string", Infinity],
    ["sort_by_label sort_by_label_desc", "vector string", Infinity],
    ["vector", "scalar"],
    ["scalar", "vector", 0, "scalar"],
    ["min_of max_of", "scalar scalar", 0, "scalar"],
    ["time pi start end step range", "", 0, "scalar"],
  ];

export const FUNCTIONS: ReadonlyMap<string, Signature> = new Map(
  TABLE.flatMap(([names, types, repeats = 0, result = "vector"]) => {
    const parameters = (types === "" ? [] : types.split(" ")) as ValueType[];
    return names.split(" ").map((name) => [name, { parameters, repeats, result }] as const);
  }),
);

/** The type of each aggregation's parameter, if it has one. */
export const AGGREGATIONS: ReadonlyMap<string, ValueType | undefined> = new Map([
  ..."sum avg count min max group stddev stdvar".split(" ").map((name) =>
    [name, undefined] as const
  ),
  ..."topk bottomk limitk limit_ratio quantile".split(" ").map((name) => [name, "scalar"] as const),
  ["count_values", "string"] as const,
]);

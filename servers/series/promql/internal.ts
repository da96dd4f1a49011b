/** PromQL's parser and evaluator. LogQL's metric queries run on the same evaluator. */
export {
  type Call,
  COMPARISONS,
  type Expr,
  type Matching,
  SET_OPERATORS,
  TYPE_NAMES,
} from "./_ast.ts";
export { byLabels, Column, type Columns, type Grid } from "./_column.ts";
export { Evaluation, type EvaluationSettings } from "./_evaluation.ts";
export { FLOAT_OPERATIONS } from "./_operations.ts";
export { valueOf } from "./_results.ts";
export { FUNCTION_NAMES } from "./_signatures.ts";
export {
  DEFAULT_QUERY_LIMITS,
  QueryEngine,
  type QueryLimits,
  type QueryRequest,
} from "./engine.ts";
export { parseQuery, parseSelector } from "./parse.ts";
export { prettyQuery, printQuery } from "./print.ts";
export type {
  MatrixSeries,
  QueryDetails,
  QueryPlan,
  QueryResult,
  QueryValue,
  VectorSample,
} from "./result.ts";
export { type NotedValue, parseSeriesLabels, parseSeriesValues } from "./series_notation.ts";
export { lostInSum, meanOf, quantileOf, sumOver } from "./sums.ts";

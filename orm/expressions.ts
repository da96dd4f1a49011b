/** The functions that build expressions. */
export { avg, count, countDistinct, filter, max, min, sum } from "./expressions/aggregates.ts";
export { arrayContained, arrayContains, arrayOverlaps } from "./expressions/arrays.ts";
export {
  and,
  between,
  eq,
  exists,
  gt,
  gte,
  inArray,
  isNotNull,
  isNull,
  lt,
  lte,
  ne,
  not,
  notExists,
  notInArray,
  optionalOr,
  or,
} from "./expressions/conditions.ts";
export { greatest, least } from "./expressions/extremes.ts";
export {
  jsonContains,
  jsonGet,
  jsonHas,
  jsonLength,
  jsonMerge,
  jsonNumber,
  type JsonStep,
  jsonText,
} from "./expressions/json.ts";
export type { Coalesced, NullableBy } from "./expressions/nulls.ts";
export { comparable, type Operand } from "./expressions/operands.ts";
export { asc, desc, Order, orderList, orderOf } from "./expressions/order.ts";
export { caseWhen, cast, coalesce, now } from "./expressions/scalars.ts";
export { type CaseOptions, escapeLike, ilike, like, lower, upper } from "./expressions/text.ts";
export {
  cumeDist,
  denseRank,
  firstValue,
  type FrameBound,
  lag,
  lastValue,
  lead,
  nthValue,
  ntile,
  over,
  percentRank,
  rank,
  rowNumber,
  type WindowFrame,
  type WindowOptions,
} from "./expressions/windows.ts";

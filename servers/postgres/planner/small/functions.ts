// What PostgreSQL expects of functions that return sets.
import type { Expr } from "../../plan/expr.ts";
import type { Plan, SetCall } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { SqlArray } from "../../types/mod.ts";
import { isConstant, tryEvaluate } from "../folding.ts";
import { pushThrough } from "../pushdown.ts";
import { type Candidate, cheapest, OPERATOR_COST, ROW_COST } from "./candidates.ts";
import { operatorCount } from "./guesses.ts";
import { type JoinContext, restricted } from "./joins.ts";

export const DEFAULT_FUNCTION_ROWS = 1000;
const JSON_ROWS = 100;
const ARRAY_ROWS = 10;

function elementCount(array: Expr): number {
  if (array.kind === "call" && array.id === "array") return array.args.length;
  const value = isConstant(array) ? tryEvaluate(array) : undefined;
  return value instanceof SqlArray ? value.values.length : ARRAY_ROWS;
}

function seriesLength(args: Expr[]): number {
  const values = args.map((arg) => isConstant(arg) ? tryEvaluate(arg) : undefined);
  if (!values.every((value) => typeof value === "number" || typeof value === "bigint")) {
    return DEFAULT_FUNCTION_ROWS;
  }
  const [start, end, step = 1] = values.map(Number) as [number, number, number?];
  return step === 0 ? DEFAULT_FUNCTION_ROWS : Math.floor((end - start + step) / step);
}

function rowsOfCall({ name, args, isScalar }: SetCall): number {
  if (isScalar) return 1;
  if (name === "unnest" && args.length === 1) return elementCount(args[0]!);
  if (name === "generate_series") return seriesLength(args);
  if (name === "aclexplode" || name === "regexp_matches") return ARRAY_ROWS;
  return name.startsWith("json") ? JSON_ROWS : DEFAULT_FUNCTION_ROWS;
}

/** The rows that functions are expected to return for one set of arguments. */
export function expectedRows({ calls }: Of<Plan, "functions">): number {
  return Math.max(1, ...calls.map(rowsOfCall));
}

/** The candidate for the rows of functions, unless one is known to return many. */
export function expanded(
  context: JoinContext,
  plan: Of<Plan, "functions">,
  conditions: Expr[],
): Candidate[] | undefined {
  const rowsEach = expectedRows(plan);
  if (rowsEach > DEFAULT_FUNCTION_ROWS) return undefined;

  const { kept, pushed: [pushed = []] } = pushThrough(plan, conditions);
  const inputs = context.candidatesOf(plan.inputs[0]!, pushed);
  if (!inputs) return undefined;

  // In the select list, each value of a call is taken to be new, for each group of its arguments.
  const { guesses, search } = context;
  const input = cheapest(inputs);
  const rows = input.rows * rowsEach;
  if (plan.inSelectList) {
    const args = plan.calls.flatMap(({ args }) => args).map((arg) => search.values.resolve(arg));
    const groups = rowsEach * guesses.groupCount(args, input.rows);
    guesses.addSource(plan.slots, groups, { isUnique: true, operators: 1 + operatorCount(args) });
  } else guesses.addSource(plan.slots, rows);

  const calls = OPERATOR_COST * plan.calls.length * input.rows;
  const total = plan.inSelectList
    ? input.total + calls + ROW_COST * (input.rows + rows) / 2
    : calls + ROW_COST * rows;
  const build = () => ({ ...plan, inputs: [input.build()] });
  return [restricted(context, { startup: input.startup, total, rows, order: [], build }, kept)];
}

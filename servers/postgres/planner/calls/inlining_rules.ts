// When the body of an SQL function may stand in for a call. Each rule is what PostgreSQL is seen to do
// in `testdata/cases/cost_cutoffs.17.cases`, where an inlined body reports an argument once for each use.
import { type Expr, hasSubquery } from "../../plan/expr.ts";
import { isVolatile } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import type { Planner } from "../planner.ts";
import { costRangeOf } from "./call_costs.ts";

type Call = Of<Expr, "call">;

/** An argument that costs 10 operators is computed for each use, and one that costs 10.1 only once. */
const MAX_REPEATED_COST = 10;

const VOLATILITY_RANKS = { immutable: 0, stable: 1, volatile: 2 };

/** What the rules need to know of a body. */
interface Survey {
  /** How often it reads each parameter. */
  uses: number[];
  /** The highest rank of its calls. */
  volatility: number;
  /** Whether a NULL anywhere in it makes the whole NULL. */
  spreadsNull: boolean;
}

function rankOf({ volatility }: Call): number {
  return VOLATILITY_RANKS[volatility ?? "immutable"];
}

function surveyOf(body: Expr, parameterCount: number): Survey {
  const survey = { uses: Array<number>(parameterCount).fill(0), volatility: 0, spreadsNull: true };
  const parts = [body];
  for (const part of parts) {
    parts.push(...part.args);
    if (part.kind === "param") survey.uses[part.index]!++;
    else if (part.kind === "call") {
      survey.volatility = Math.max(survey.volatility, rankOf(part));
      survey.spreadsNull &&= part.strict;
    } else if (part.kind !== "const") survey.spreadsNull = false;
  }
  return survey;
}

/** Whether the body may compute an argument `uses` times, where the call computes it once. */
function allowsUses(planner: Planner, call: Call, arg: Expr, uses: number): boolean {
  // A strict function returns NULL even for an argument that its body ignores.
  if (uses === 0) return !call.strict;
  if (uses === 1) return true;
  return costRangeOf(planner, arg).min <= MAX_REPEATED_COST && !isVolatile(arg) &&
    !hasSubquery(arg);
}

/** Whether a call may be replaced by `body`, the expression that it returns over its parameters. */
export function mayInline(planner: Planner, call: Call, body: Expr): boolean {
  const { uses, volatility, spreadsNull } = surveyOf(body, call.args.length);
  return call.args.every((arg, index) => allowsUses(planner, call, arg, uses[index]!)) &&
    (spreadsNull || !call.strict) && volatility <= rankOf(call);
}

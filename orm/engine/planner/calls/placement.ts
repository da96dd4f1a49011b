// The node at which a condition is tested, where that decides how often a function runs. The rest
// of the planner leaves volatile conditions and gates where these rules put them.
import { conjuncts, contains, type Expr, rewrite } from "../../plan/expr.ts";
import { callsVolatile, isObservable } from "../../plan/observable.ts";
import {
  filter,
  freeSlots,
  gate,
  isVolatile,
  join,
  outputsOf,
  type Plan,
} from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { partition, readsAny, rejectsNulls } from "../conditions.ts";
import type { Planner } from "../planner.ts";
import { passesSelectList, pushThrough } from "../pushdown.ts";

type Join = Of<Plan, "join" | "fullJoin">;

function subqueryReads(condition: Expr, slots: number[]): boolean {
  return contains(
    condition,
    (part) => part.kind === "subquery" && freeSlots(part.plan).some((slot) => slots.includes(slot)),
  );
}

/** Whether a subquery only joins and filters, so that it becomes a part of the query around it. */
export function isMerged(plan: Plan): boolean {
  const input = plan.inputs[0]!;
  if (plan.kind === "project") return !plan.exprs.some(isVolatile) && isMerged(input);
  if (plan.kind === "filter") return isMerged(input);
  if (plan.kind === "functions") return !plan.inSelectList;
  return ["scan", "values", "join", "fullJoin", "cteScan"].includes(plan.kind);
}

/** Whether an outer query's condition is tested before the volatile select list over `input`. */
function entersSelectList(input: Plan, condition: Expr): boolean {
  const hasSubplan = contains(
    condition,
    (part) => part.kind === "subquery" && (part.mode === "any" || part.mode === "all"),
  );
  return !hasSubplan && passesSelectList(input, condition);
}

/** An outer join without the unmatched rows that the conditions above it would reject. */
function narrowed(plan: Join, above: Expr[]): Join {
  const [left, right] = plan.inputs as [Plan, Plan];
  const needs = (side: Plan) => above.some((condition) => rejectsNulls(condition, outputsOf(side)));
  if (plan.kind === "join") return needs(right) ? { ...plan, type: "inner" } : plan;
  if (needs(left)) return join(needs(right) ? "inner" : "left", left, right, plan.conditions);
  return needs(right) ? join("left", right, left, plan.conditions) : plan;
}

export class Placement {
  readonly #planner: Planner;
  /** The tuples of the tables that the statement changes. */
  readonly #targets: Expr[] = [];

  constructor(planner: Planner) {
    this.#planner = planner;
  }

  /** The rows of `plan` that meet the conditions. */
  place(plan: Plan, given: Expr[]): Plan {
    if (plan.kind === "filter") return this.#filter(plan, given);
    if (plan.kind === "modify" && plan.tuple) this.#targets.push(plan.tuple);
    if (given.length === 0) return this.#push(plan, []);

    const outputs = outputsOf(plan);
    const hasCalls = isObservable(plan) || given.some(isObservable);
    const [constant, varying] = partition(
      given.flatMap((condition) => conjuncts(this.#planner.fold(condition))),
      (condition) => hasCalls && !callsVolatile(condition) && !readsAny(condition, outputs),
    );
    const hasEffects = isVolatile(plan) || varying.some(isVolatile);
    const rows = hasEffects ? this.#push(plan, varying) : filter(this.#push(plan, []), varying);
    return gate(rows, constant);
  }

  #filter(plan: Of<Plan, "filter">, above: Expr[]): Plan {
    const input = plan.inputs[0]!;
    if (plan.isGate) return gate(this.place(input, above), plan.conditions);

    // A view's own condition comes first when it is read, and last when it is changed.
    const isTarget = this.#targets.some((tuple) => readsAny(tuple, input.slots));
    return this.place(
      input,
      isTarget ? above.concat(plan.conditions) : plan.conditions.concat(above),
    );
  }

  #push(plan: Plan, conditions: Expr[]): Plan {
    if (plan.kind === "join" || plan.kind === "fullJoin") {
      return this.#join(narrowed(plan, conditions), conditions);
    }

    const kept: Expr[] = [];
    const pushed = plan.inputs.map((): Expr[] => []);
    for (const condition of conditions) {
      const below = this.#below(plan, condition);
      if (below.length === 0) kept.push(condition);
      below.forEach((moved, i) => pushed[i]!.push(moved));
    }
    const inputs = plan.inputs.map((input, i) => this.place(input, pushed[i]!));
    return filter({ ...plan, inputs }, kept);
  }

  /** The condition as each input would test it, or nothing if it stays above the node. */
  #below(plan: Plan, condition: Expr): Expr[] {
    if (plan.kind === "with" || plan.kind === "sort") return [condition];
    if (plan.kind === "project") return this.#substituted(plan, [plan.exprs], condition);
    if (plan.kind === "union" && plan.all) return this.#substituted(plan, plan.columns, condition);

    const isCalledFirst = plan.kind === "functions" && !plan.inSelectList;
    if (isCalledFirst || callsVolatile(condition)) return [];
    return pushThrough(plan, [condition]).pushed.flat();
  }

  #substituted(plan: Plan, lists: Expr[][], condition: Expr): Expr[] {
    const { slots } = plan;
    const opaque = slots.filter((_, i) => lists.some((list) => isVolatile(list[i]!)));
    if (readsAny(condition, opaque) || subqueryReads(condition, slots)) return [];

    const moved = lists.map((list) =>
      rewrite(
        condition,
        (part) => part.kind === "slot" ? list[slots.indexOf(part.slot)] : undefined,
      )
    );
    const isBlocked = plan.kind === "project" && plan.exprs.some(isVolatile) &&
      !entersSelectList(plan.inputs[0]!, moved[0]!);
    return isBlocked ? [] : moved;
  }

  #join(plan: Join, above: Expr[]): Plan {
    const [left, right] = plan.inputs as [Plan, Plan];
    if (plan.kind === "fullJoin" || (above.length === 0 && !isVolatile(plan))) {
      return filter({ ...plan, inputs: [this.place(left, []), this.place(right, [])] }, above);
    }
    if (plan.type === "inner" && plan.conditions.length > 0) {
      return this.place({ ...plan, conditions: [] }, [...plan.conditions, ...above]);
    }

    const [leftSlots, rightSlots] = [outputsOf(left), outputsOf(right)];
    const [ofLeft, rest] = partition(
      above,
      (condition) => readsAny(condition, leftSlots) && !readsAny(condition, rightSlots),
    );
    const [ofRight, conditions] = partition(
      plan.type === "inner" ? rest : plan.conditions,
      (condition) =>
        !readsAny(condition, leftSlots) &&
        (readsAny(condition, rightSlots) || !callsVolatile(condition)),
    );
    const inputs = [this.place(left, ofLeft), this.place(right, ofRight)];
    return filter({ ...plan, inputs, conditions }, plan.type === "inner" ? [] : rest);
  }
}

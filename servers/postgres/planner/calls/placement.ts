// The node at which a condition is tested, where that decides how often a function runs. The rest
// of the planner leaves volatile conditions and gates where these rules put them.
import {
  baseType,
  conjuncts,
  constant,
  contains,
  type Expr,
  hasSubquery,
} from "../../plan/expr.ts";
import { callsVolatile, isObservable } from "../../plan/observable.ts";
import {
  filter,
  freeSlots,
  gate,
  isCorrelated,
  isSecurityBarrier,
  isVolatile,
  join,
  outputsOf,
  type Plan,
} from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { partition, readsAny, rejectsNulls, runsSubquery } from "../conditions.ts";
import type { Planner } from "../planner.ts";
import { passesSelectList, pushThrough } from "../pushdown.ts";
import { bool } from "../../types/mod.ts";
import { hasEarlyColumn } from "./early_columns.ts";
import { inlined, isMerged, merged } from "./merging.ts";
import { withKnownValue, withKnownValues, withLocalEqualities } from "./equalities.ts";
import { isJoined } from "./test_order.ts";

type Join = Of<Plan, "join" | "fullJoin">;

const FALSE = constant(bool, false);

function isFalse(condition: Expr): boolean {
  return condition.kind === "const" && condition.value !== true;
}

/** Whether a constant condition leaves a plan without rows. */
function isEmpty(plan: Plan): boolean {
  if (plan.kind === "filter" && plan.conditions.some(isFalse)) return true;
  const passesRows = ["filter", "project", "sort"].includes(plan.kind) || isSecurityBarrier(plan);
  return passesRows && isEmpty(plan.inputs[0]!);
}

/** Whether a plan reads a common table, whose calls run only then. */
function scansCommonTable(plan: Plan): boolean {
  return plan.kind === "cteScan" || plan.inputs.some(scansCommonTable);
}

function subqueryReads(condition: Expr, slots: number[]): boolean {
  return contains(
    condition,
    (part) => part.kind === "subquery" && freeSlots(part.plan).some((slot) => slots.includes(slot)),
  );
}

function hasCallingColumn(plan: Plan): boolean {
  if (plan.kind !== "project" || !isMerged(plan)) return false;
  return plan.exprs.some((expr) => isObservable(expr) && !hasSubquery(expr)) ||
    hasCallingColumn(plan.inputs[0]!);
}

/** Whether a cross join has a subquery whose columns call a routine, which waits for the join. */
function crossesCalls(plan: Join): boolean {
  return plan.kind === "join" && plan.type === "inner" && plan.conditions.length === 0 &&
    plan.inputs.some(hasCallingColumn);
}

/** Whether an outer query's condition is tested before the volatile select list over `input`. */
function entersSelectList(input: Plan, condition: Expr): boolean {
  const hasSubplan = contains(
    condition,
    (part) => part.kind === "subquery" && (part.mode === "any" || part.mode === "all"),
  );
  return !hasSubplan && passesSelectList(input, condition);
}

/** Whether PostgreSQL knows that `x IN (SELECT …)` is never true if `slots` are NULL. */
function searchRejectsNulls(condition: Expr, slots: number[], version: number): boolean {
  if (condition.kind !== "subquery" || condition.mode !== "any") return false;
  if (callsVolatile(condition)) {
    return version >= 16 && conjuncts(condition.args[0]).some((test) => rejectsNulls(test, slots));
  }
  if (!isVolatile(condition) || (version < 17 && isCorrelated(condition.plan))) return false;

  // As the condition of a join, a comparison may have FALSE in place of NULL.
  const comparisonIn = (test: Expr) =>
    test.kind === "coalesce" && test.args.slice(1).every(isFalse) ? test.args[0]! : test;
  return conjuncts(condition.args[0]).some((test) => rejectsNulls(comparisonIn(test), slots));
}

/** An outer join without the unmatched rows that the conditions above it would reject. */
function narrowed(plan: Join, above: Expr[], version: number): Join {
  const [left, right] = plan.inputs as [Plan, Plan];
  const needs = (side: Plan) =>
    above.some((condition) =>
      rejectsNulls(condition, outputsOf(side)) ||
      searchRejectsNulls(condition, outputsOf(side), version)
    );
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
    if (plan.kind === "modify" && plan.tuple && !plan.merge) this.#targets.push(plan.tuple);
    if (given.length === 0) return this.#push(plan, []);

    const outputs = outputsOf(plan);
    const hasCalls = scansCommonTable(plan) || isObservable(plan) || given.some(isObservable);
    const hasEffects = isVolatile(plan) || hasEarlyColumn(plan) ||
      given.some((test) =>
        isVolatile(test) || (test.kind === "subquery" && test.args.some(isObservable))
      );
    const conditions = this.#split(hasEffects ? withKnownValues(this.#split(given)) : given);
    // A policy that reads no column must not spare another policy's subquery, which may fail.
    const policies = conditions.filter(({ policyLevel }) => policyLevel !== undefined);
    const inOrder = policies.length > 1 && policies.some(hasSubquery) ? policies : [];
    const [fixed, varying] = partition(
      conditions,
      (condition) =>
        hasCalls && !(hasEffects && (isMerged(plan) || plan.kind === "hash")) &&
        !callsVolatile(condition) && !inOrder.includes(condition) &&
        !(condition.kind === "subquery" && condition.isSemiJoin) &&
        !(plan.kind === "aggregate" && runsSubquery(condition)) &&
        !readsAny(condition, outputs),
    );

    const rows = hasEffects ? this.#push(plan, varying) : filter(this.#push(plan, []), varying);
    const isNever = conditions.some((test) =>
      isFalse(test) || this.#joinsNothing(test) || this.#isImpossible(plan, test)
    );
    return gate(rows, isNever || isEmpty(rows) ? [FALSE] : fixed);
  }

  #filter(plan: Of<Plan, "filter">, above: Expr[]): Plan {
    const input = plan.inputs[0]!;
    if (plan.isGate) return gate(this.place(input, above), plan.conditions);

    // A view's own condition comes first when it is read, and last when it is changed.

    return this.place(
      input,
      this.#isTarget(input) ? above.concat(plan.conditions) : plan.conditions.concat(above),
    );
  }

  #isTarget(scan: Plan): boolean {
    return this.#targets.some((tuple) => readsAny(tuple, scan.slots));
  }

  #push(plan: Plan, conditions: Expr[]): Plan {
    if (plan.kind === "join" || plan.kind === "fullJoin") {
      return this.#join(narrowed(plan, conditions, this.#planner.backend.version), conditions);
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
    if (readsAny(condition, opaque)) return [];

    const moved = lists.map((exprs) => inlined(condition, { slots, exprs }));
    const isBlocked = plan.kind === "project" && !isMerged(plan) &&
      (subqueryReads(condition, slots) || !entersSelectList(plan.inputs[0]!, moved[0]!));
    return isBlocked || moved.some((test) => readsAny(test, slots)) ? [] : moved;
  }

  #join(given: Join, above: Expr[]): Plan {
    const hasLateralCalls = isCorrelated(given.inputs[1]!) && isObservable(given.inputs[1]!);
    const hasCalls = above.length > 0 || isVolatile(given) || hasLateralCalls ||
      given.conditions.some(isObservable) || hasEarlyColumn(given) || crossesCalls(given);
    if (given.kind === "fullJoin" || !hasCalls) {
      return filter(
        { ...given, inputs: given.inputs.map((input) => this.place(input, [])) },
        above,
      );
    }

    const plan = merged(given, (scan) => this.#isTarget(scan));
    if (plan.kind !== "join") return this.place(plan, above);
    if (plan.type === "inner" && plan.conditions.length > 0) {
      return this.place({ ...plan, conditions: [] }, [...plan.conditions, ...above]);
    }
    return this.#distributed(plan, plan.inputs.map(outputsOf).reduce(withLocalEqualities, above));
  }

  /** Gives each operand of a join the conditions that read it alone. */
  #distributed(plan: Of<Plan, "join">, above: Expr[]): Plan {
    const [left, right] = plan.inputs as [Plan, Plan];
    const readsLeft = (condition: Expr) => readsAny(condition, outputsOf(left));
    const readsRight = (condition: Expr) => readsAny(condition, outputsOf(right));
    const [ofLeft, rest] = partition(above, (test) => readsLeft(test) && !readsRight(test));

    const isInner = plan.type === "inner";
    const on = isInner
      ? rest
      : this.#split(plan.conditions).map((test) => withKnownValue(test, ofLeft));
    const isGate = (test: Expr) =>
      test.kind === "const" || (!callsVolatile(test) && !isCorrelated(right));
    const [ofRight, conditions] = partition(
      on,
      (test) => !readsLeft(test) && (readsRight(test) || isGate(test)),
    );

    const inputs = [this.place(left, ofLeft), this.place(right, ofRight)];
    const [after, during] = isInner ? partition(conditions, isVolatile) : [rest, conditions];
    const joined = filter({ ...plan, inputs, conditions: during }, after);
    return inputs.slice(0, isInner ? 2 : 1).some(isEmpty) ? gate(joined, [FALSE]) : joined;
  }

  #split(conditions: Expr[]): Expr[] {
    return conditions.flatMap((condition) => conjuncts(this.#planner.fold(condition)));
  }

  /** Whether it is an IN that becomes a join with a subquery without rows. */
  #joinsNothing(test: Expr): boolean {
    return test.kind === "subquery" && test.mode === "any" && test.policyLevel === undefined &&
      isEmpty(test.plan) && isJoined(test) &&
      (this.#planner.backend.version >= 17 || !isCorrelated(test.plan));
  }

  /** Since version 17, IS NULL of a column that is NOT NULL keeps the table from being read. */
  #isImpossible(plan: Plan, condition: Expr): boolean {
    const [column] = condition.args;
    if (plan.kind !== "scan" || condition.kind !== "call" || condition.id !== "IS NULL") {
      return false;
    }
    if (
      column?.kind !== "slot" || baseType(column.type).fields || this.#planner.backend.version < 17
    ) return false;
    const { notNull, notNullTraits } = plan.table.columns[plan.slots.indexOf(column.slot)] ?? {};
    return notNull === true && !notNullTraits?.notValid && !plan.table.foreign;
  }
}

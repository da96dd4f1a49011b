import { conjuncts, constant, type Expr, junction, TRUE } from "../../plan/expr.ts";
import {
  filter,
  isCorrelated,
  isVolatile,
  materialize,
  outputsOf,
  type Plan,
} from "../../plan/plan.ts";
import { partition, readsAny, readsOnly } from "../conditions.ts";
import { inlined, isMerged } from "./merging.ts";
import { forExistence } from "./existence.ts";
import { bool } from "../../types/mod.ts";
import type { Planner } from "../planner.ts";
import { inTestOrder } from "./test_order.ts";
import { isObservable } from "../../plan/observable.ts";

function outerTestsOfExists(query: Plan, rows: Plan): Expr[] {
  const source = forExistence(query);
  if (
    source?.kind !== "filter" || source.conditions.some(isVolatile) ||
    isCorrelated(source.inputs[0]!)
  ) return [];
  return source.conditions.filter((test) =>
    !isObservable(test) && readsAny(test, outputsOf(rows)) && !readsAny(test, outputsOf(source))
  );
}

/** A join that compares no columns of its two sides reads the inner side once, and keeps its rows. */
function withStoredRows(test: Expr): Expr {
  const source = test.kind === "subquery" && test.mode === "exists" && forExistence(test.plan);
  if (
    test.kind !== "subquery" || !source || source.kind !== "filter" ||
    source.conditions.some(isVolatile)
  ) return test;

  const input = source.inputs[0]!;
  const [local, outer] = partition(source.conditions, (part) => readsOnly(part, outputsOf(input)));
  const isStored = outer.length > 0 && isVolatile(input) && !isCorrelated(input) &&
    !outer.some((part) => readsAny(part, outputsOf(input)));
  return isStored ? { ...test, plan: filter(materialize(filter(input, local)), outer) } : test;
}

/**
 * IN and EXISTS are joins, so their conditions that read only the outer `rows` are tested on those.
 * Returns them, followed by what remains of the test. A correlated IN is a join since version 17.
 */
export function withOuterTests(planner: Planner, condition: Expr, rows: Plan): Expr[] {
  const isOfPreserved = rows.kind === "join" && rows.type === "left" &&
    readsAny(condition, outputsOf(rows.inputs[0]!));
  if (isOfPreserved) return [condition];
  if (condition.kind === "call" && condition.id === "not") {
    return [{ ...condition, args: condition.args.map(withStoredRows) }];
  }
  if (condition.kind !== "subquery") return [condition];
  if (condition.mode === "exists") {
    return [...outerTestsOfExists(condition.plan, rows), withStoredRows(condition)];
  }
  if (condition.mode !== "any") return [condition];

  const { plan, args: [test] } = condition;
  const outer = outputsOf(rows);
  const isJoin = !isVolatile(test!) && readsAny(test!, outer) &&
    (planner.backend.version >= 17 || !isCorrelated(plan));
  if (!isJoin) return [condition];
  if (plan.kind !== "project" || !isMerged(plan)) {
    if (test!.kind !== "and" || !isCorrelated(plan) || !isVolatile(plan)) return [condition];

    const [local, joining] = partition(conjuncts(test), (part) => readsOnly(part, outputsOf(plan)));
    // As the conditions of a join, the comparisons end at the first that is not true.
    const tests = inTestOrder(planner, joining).map((part): Expr => (
      { kind: "coalesce", type: bool, args: [part, constant(bool, false)] }
    ));
    return [{ ...condition, plan: filter(plan, local), args: [junction("and", tests)] }];
  }

  const source = plan.inputs[0]!;
  const inner = outputsOf(source).concat(plan.slots);
  const isOuter = (part: Expr) => readsAny(part, outer) && !readsAny(part, inner);
  const [compared, remaining] = partition(conjuncts(test), (part) => isOuter(inlined(part, plan)));
  const hasWhere = source.kind === "filter" && !source.isGate;
  const [moved, kept] = partition(hasWhere ? source.conditions : [], isOuter);
  const exprs = plan.exprs.map((expr, i) =>
    remaining.some((part) => readsAny(part, [plan.slots[i]!])) ? expr : constant(expr.type, null)
  );

  const list = { ...plan, exprs, inputs: [hasWhere ? filter(source.inputs[0]!, kept) : source] };

  // A join that compares no columns of its two sides needs only the first inner row that passes.
  const isUnlinked = isVolatile(list) && !remaining.some((part) => readsAny(part, outer));
  return [...moved, ...compared.map((part) => inlined(part, plan)), {
    ...condition,
    isSemiJoin: isUnlinked,
    plan: isUnlinked ? filter(list, remaining) : list,
    args: [isUnlinked || remaining.length === 0 ? TRUE : junction("and", remaining)],
  }];
}

import { conjuncts, type Expr, junction, TRUE } from "../../plan/expr.ts";
import { filter, isCorrelated, isVolatile, outputsOf, type Plan } from "../../plan/plan.ts";
import { partition, readsAny } from "../conditions.ts";
import { inlined, isMerged } from "./merging.ts";
import { forExistence } from "./existence.ts";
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

/**
 * IN and EXISTS are joins, so their conditions that read only the outer `rows` are tested on those.
 * Returns them, followed by what remains of the test. A correlated IN is a join since version 17.
 */
export function withOuterTests(condition: Expr, rows: Plan, version: number): Expr[] {
  const isOfPreserved = rows.kind === "join" && rows.type === "left" &&
    readsAny(condition, outputsOf(rows.inputs[0]!));
  if (condition.kind !== "subquery" || isOfPreserved) return [condition];
  if (condition.mode === "exists") return [...outerTestsOfExists(condition.plan, rows), condition];
  if (condition.mode !== "any") return [condition];

  const { plan, args: [test] } = condition;
  const outer = outputsOf(rows);
  const isJoin = !isVolatile(test!) && readsAny(test!, outer) &&
    (version >= 17 || !isCorrelated(plan));
  if (!isJoin || plan.kind !== "project" || !isMerged(plan)) return [condition];

  const source = plan.inputs[0]!;
  const inner = outputsOf(source).concat(plan.slots);
  const isOuter = (part: Expr) => readsAny(part, outer) && !readsAny(part, inner);
  const [compared, remaining] = partition(conjuncts(test), (part) => isOuter(inlined(part, plan)));
  const hasWhere = source.kind === "filter" && !source.isGate;
  const [moved, kept] = partition(hasWhere ? source.conditions : [], isOuter);

  return [...moved, ...compared.map((part) => inlined(part, plan)), {
    ...condition,
    plan: hasWhere ? { ...plan, inputs: [filter(source.inputs[0]!, kept)] } : plan,
    args: [remaining.length > 0 ? junction("and", remaining) : TRUE],
  }];
}

// The choice of an index. A range may be wider than the conditions, which are checked again.
import { indexExprs, rootScope } from "../analyzer/stored.ts";
import type { Index } from "../catalog/objects.ts";
import type { Backend } from "../session/backend.ts";
import type { Of } from "../syntax/ast.ts";
import {
  comparisons,
  conjuncts,
  type Expr,
  familyOf,
  sameExpr,
  withoutRelabeling,
} from "./expr.ts";
import { freeSlots, type IndexRange, isVolatile, type Plan, type SortKey } from "./plan.ts";

type Scan = Of<Plan, "scan">;
interface Restriction {
  left: Expr;
  operator: string;
  right: Expr;
  condition: Expr;
}

function restrictions(condition: Expr): Restriction[] {
  if (condition.kind !== "call" || condition.id !== "= ANY") {
    return comparisons(condition).map((found) => ({ ...found, condition }));
  }
  const [left, right] = [withoutRelabeling(condition.args[0]!), condition.args[1]!];
  return familyOf(left.type).oid === familyOf(right.type.element!).oid
    ? [{ left, operator: "any", right, condition }]
    : [];
}

function usableIndexes(
  backend: Backend,
  { table, slots }: Scan,
  conditions: Expr[],
): { index: Index; keys: Expr[] }[] {
  const { catalog } = backend;
  if (backend.setting("enable_indexscan") === "off") return [];
  const columns = table.columns.map((column, i): Expr => ({
    kind: "slot",
    slot: slots[i]!,
    args: [],
    ...catalog.field(column),
  }));
  return catalog.children(table.oid, "index").flatMap((index) => {
    const { keys, where } = indexExprs(rootScope(backend), index, table, columns);
    const applies = conjuncts(where).every((needed) =>
      conditions.some((known) => sameExpr(known, needed))
    );
    return applies ? { index, keys: keys.map(withoutRelabeling) } : [];
  });
}

function rangeOf(index: Index, keys: Expr[], available: Restriction[]): IndexRange {
  const range: IndexRange = { index, conditions: [], equal: [] };
  for (const key of keys) {
    const take = (prefix: string) => {
      const found = available.find(({ left, operator }) =>
        operator.startsWith(prefix) && sameExpr(left, key)
      );
      if (found) range.conditions.push(found.condition);
      return found?.right;
    };
    const value = take("=");
    if (!value) {
      const anyOf = take("any");
      return anyOf ? { ...range, anyOf } : { ...range, lower: take(">"), upper: take("<") };
    }
    range.equal.push(value);
  }
  return range;
}

function merit({ index, equal, anyOf, conditions }: IndexRange): number {
  return (index.unique && equal.length === index.keys.length ? 100 : 0) + 3 * equal.length +
    (anyOf ? 2 : 0) + conditions.length;
}

export function bestRange(
  backend: Backend,
  scan: Scan,
  conditions: Expr[],
): IndexRange | undefined {
  const available = conditions.flatMap(restrictions).filter(({ right }) =>
    !isVolatile(right) && !freeSlots(right).some((slot) => scan.slots.includes(slot))
  );
  if (available.length === 0) return undefined;
  const ranges = usableIndexes(backend, scan, conditions).map(({ index, keys }) =>
    rangeOf(index, keys, available)
  );
  return ranges.filter((range) => merit(range) > 0).sort((a, b) => merit(b) - merit(a))[0];
}

/** The same plan reading an index in the wanted order, if there is one. Indexes ascend with NULL last. */
export function inIndexOrder(backend: Backend, plan: Plan, order: SortKey[]): Plan | undefined {
  if (plan.kind === "project" || plan.kind === "filter") {
    const below = order.map(({ expr, ...direction }) => ({
      ...direction,
      expr: (plan.kind === "project" && expr.kind === "slot" &&
        plan.exprs[plan.slots.indexOf(expr.slot)]) || expr,
    }));
    const input = inIndexOrder(backend, plan.inputs[0]!, below);
    return input && { ...plan, inputs: [input] };
  }
  const backward = order[0]!.descending;
  if (
    plan.kind !== "scan" || plan.range?.anyOf ||
    order.some((key) => key.descending !== backward || key.nullsFirst !== backward)
  ) return undefined;
  const { range } = plan;
  const found = usableIndexes(backend, plan, []).find(({ index, keys }) =>
    (!range || range.index === index) &&
    order.every(({ expr }, i) => sameExpr(expr, keys[i + (range?.equal.length ?? 0)]))
  );
  return found &&
    { ...plan, range: { index: found.index, conditions: [], equal: [], ...range, backward } };
}

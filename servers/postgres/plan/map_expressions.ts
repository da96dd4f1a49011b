import type { Expr } from "./expr.ts";
import type { Action, Plan, SortKey } from "./plan.ts";

/** Copies a node, and replaces the expressions that it computes for each row. */
export function mapExpressions(plan: Plan, map: (expr: Expr) => Expr): Plan {
  const mapKey = (key: SortKey) => ({ ...key, expr: map(key.expr) });
  const mapCall = <Call extends { args: Expr[]; filter?: Expr | undefined }>(call: Call) => (
    { ...call, args: call.args.map(map), filter: call.filter && map(call.filter) }
  );
  const mapAction = (action: Action): Action => ({
    ...action,
    when: action.when && map(action.when),
    values: new Map(Array.from(action.values, ([column, value]) => [column, map(value)])),
  });

  switch (plan.kind) {
    case "values":
      return { ...plan, rows: plan.rows.map((row) => row.map(map)) };
    case "functions":
      return { ...plan, calls: plan.calls.map(mapCall) };
    case "filter":
    case "join":
    case "fullJoin":
      return { ...plan, conditions: plan.conditions.map(map) };
    case "project":
      return { ...plan, exprs: plan.exprs.map(map) };
    case "sort":
      return { ...plan, keys: plan.keys.map(mapKey) };
    case "distinct":
      return { ...plan, keys: plan.keys.map(map) };
    case "aggregate": {
      const calls = plan.calls.map((call) => ({ ...mapCall(call), order: call.order.map(mapKey) }));
      return { ...plan, keys: plan.keys.map(map), calls };
    }
    case "window":
      return { ...plan, calls: plan.calls.map(mapCall) };
    case "modify": {
      const conflict = plan.conflict?.update
        ? { ...plan.conflict, update: mapAction(plan.conflict.update) }
        : plan.conflict;
      return { ...plan, actions: plan.actions.map(mapAction), conflict };
    }
    default:
      return plan;
  }
}

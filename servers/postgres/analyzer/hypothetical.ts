// Hypothetical-set aggregates (PostgreSQL 15, table 9.61).
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { type Row, rowComparator } from "../plan/rows.ts";
import type { Accumulator } from "../functions/mod.ts";
import { constant, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { Call } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import { unify } from "./coercion.ts";
import { inDefaultOrder } from "./collations.ts";
import { describeCall, type ResolvedCall } from "./functions.ts";
import type { Scope } from "./scope.ts";

/** The numbers of rows and of peer groups before the hypothetical row, of its peers, and of all rows. */
type Standing = Record<"before" | "groups" | "peers" | "all", number>;

const RANKS = new Map<string, [t.Type, (standing: Standing) => number]>([
  ["rank", [t.int8, ({ before }) => before + 1]],
  ["dense_rank", [t.int8, ({ groups }) => groups + 1]],
  ["percent_rank", [t.float8, ({ before, all }) => before / (all || 1)]],
  ["cume_dist", [t.float8, ({ before, peers, all }) => (before + peers + 1) / (all + 1)]],
]);

function ranking(
  compare: (a: Row, b: Row) => number,
  finish: (standing: Standing) => number,
): Accumulator {
  const rows: Row[] = [];
  /** For each row, the number of distinct ones up to it. */
  const groupCounts: number[] = [];
  return {
    add(...row) {
      const isPeer = rows.length > 0 && compare(rows.at(-1)!, row) === 0;
      groupCounts.push((groupCounts.at(-1) ?? 0) + Number(!isPeer));
      rows.push(row);
    },
    result(...probe) {
      // The rows are in order.
      const before = partitionPoint(0, rows.length, (at) => compare(rows[at]!, probe) < 0);
      const end = partitionPoint(before, rows.length, (at) => compare(rows[at]!, probe) === 0);
      const groups = groupCounts[before - 1] ?? 0;
      return finish({ before, groups, peers: end - before, all: rows.length });
    },
  };
}

/** `given` has the direct arguments, then the sort keys. */
export function resolveHypothetical(
  scope: Scope,
  node: Call,
  given: Expr[],
): ResolvedCall | undefined {
  const { name } = node.name;
  if (!node.withinGroup || !RANKS.has(name)) return undefined;
  const [result, finish] = RANKS.get(name)!;
  const [directArgs, order] = [node.args.length, node.order!];
  if (directArgs !== order.length) {
    const hint = `${name} needs one argument for each ORDER BY column, but has ${directArgs} for ` +
      `${order.length}.`;
    throw new SqlError("42883", `function ${describeCall(scope, node, given)} does not exist`, {
      position: node.pos,
      hint,
    });
  }
  const pairs = order.map((_, i) =>
    unify(scope, [given[directArgs + i]!, given[i]!], "WITHIN GROUP")
  );
  const compare = rowComparator(order.map((item, i) => ({
    ...item,
    expr: inDefaultOrder(scope, constant(pairs[i]!.type, null)),
  })));
  const args = [1, 0].flatMap((side) => pairs.map((pair) => pair.args[side]!));
  const site = { args: args.map(({ type }) => type), result, context: scope.backend };
  return {
    args,
    site,
    fn: {
      kind: "aggregate",
      name,
      args: site.args,
      result,
      directArgs,
      strict: false,
      bind: () => () => ranking(compare, finish),
    },
  };
}

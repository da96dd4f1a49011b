// RETURNING, with the rows `old` and `new` of PostgreSQL 18 and `merge_action()` of 17.
import { constant, type Expr } from "../plan/expr.ts";
import type { Outcome } from "../plan/plan.ts";
import { slotNumbers } from "./relations.ts";
import { SqlError } from "../sql_error.ts";
import type { Modification } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import * as t from "../types/mod.ts";
import { resolveUnknown } from "./coercion.ts";
import { tableEntry } from "./columns.ts";
import { analyzeTarget } from "./expressions.ts";
import { isTest } from "./operators.ts";
import type { NamedExpr, RangeEntry, Scope } from "./scope.ts";
import type { WriteTarget } from "./write_target.ts";

export function returningList(
  scope: Scope,
  { returning }: Modification,
  entries: readonly RangeEntry[],
): NamedExpr[] | undefined {
  const columns = returning?.flatMap((item) =>
    analyzeTarget(scope.with({ entries }).in("RETURNING"), item)
  );
  if (columns?.length === 0) {
    throw syntaxError("RETURNING must have at least one column", returning![0]!.expr.pos);
  }
  return columns?.map(({ name, expr }) => ({ name, expr: resolveUnknown(scope, expr) }));
}

/** The names of the two rows. One that a table or a rule has taken is not given by default. */
function rowNames(
  scope: Scope,
  { rowAliases = [] }: Modification,
  entries: readonly RangeEntry[],
): Map<"old" | "new", string> {
  const names = new Map<"old" | "new", string>();
  const taken = new Set(entries.map(({ name }) => name));
  for (const { row, name, pos } of rowAliases) {
    if (names.has(row)) {
      throw syntaxError(`${row.toUpperCase()} cannot be specified multiple times`, pos);
    }
    if (taken.has(name)) {
      throw new SqlError("42712", `table name "${name}" specified more than once`, {
        position: pos,
      });
    }
    taken.add(name);
    names.set(row, name);
  }
  for (const outer of scope.chain()) outer.entries.forEach(({ name }) => taken.add(name));
  for (const row of ["old", "new"] as const) {
    if (!names.has(row) && !taken.has(row)) names.set(row, row);
  }
  return names;
}

function rowVersion(
  scope: Scope,
  target: WriteTarget,
  name: string,
): { entry: RangeEntry; slots: number[] } {
  const { slots } = tableEntry(scope, target.table, name);
  const tuple = scope.newSlot(t.any);
  const entry = target.entry(slots, tuple, name);
  // A view may compute a value even from NULLs.
  const ifPresent = (expr: Expr): Expr =>
    expr.kind === "slot" ? expr : {
      ...expr,
      kind: "case",
      args: [isTest(scope, tuple, "null", true), expr, constant(expr.type, null)],
    };
  const columns = entry.columns.map(({ name, expr }) => ({ name, expr: ifPresent(expr) }));
  return {
    entry: { ...entry, columns, qualifiedOnly: true, nullable: true },
    slots: slotNumbers([...slots, tuple]),
  };
}

/** The list of a statement that changes rows itself, and the slots that its plan must fill for that. */
export function analyzeReturning(
  scope: Scope,
  target: WriteTarget,
  node: Modification,
  entries: readonly RangeEntry[],
): { columns?: NamedExpr[] | undefined; outcome?: Outcome | undefined } {
  if (!node.returning) return {};
  if (scope.version < 17) return { columns: returningList(scope, node, entries) };
  const action = scope.newSlot(t.text, "merge_action");
  const outcome: Outcome = { action: action.slot, old: [], new: [] };
  const rows = Array.from(
    scope.version >= 18 ? rowNames(scope, node, entries) : [],
    ([row, name]) => {
      const { entry, slots } = rowVersion(scope, target, name);
      outcome[row] = slots;
      return entry;
    },
  );
  scope.trace?.rowVersions.set(node, rows);
  const inner = scope.with({ mergeAction: node.kind === "merge" ? action : undefined });
  return { columns: returningList(inner, node, [...entries, ...rows]), outcome };
}

// RETURNING, with the rows `old` and `new` of PostgreSQL 18 and `merge_action()` of 17.
import { liveColumns } from "../catalog/objects.ts";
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

function returningList(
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

/** The values of the old or the new row, and an expression that is NULL if there is no such row. */
type Version = { values: readonly Expr[]; presence: Expr };

function versionEntry(
  scope: Scope,
  target: WriteTarget,
  { values, presence }: Version,
  name?: string,
): RangeEntry {
  const entry = target.entry(values, presence, name);
  // A view may compute a value even from NULLs.
  const ifPresent = (expr: Expr): Expr =>
    expr.kind === "slot" && target.table.kind === "table" ? expr : {
      ...expr,
      kind: "case",
      args: [isTest(scope, presence, "null", true), expr, constant(expr.type, null)],
    };
  const columns = entry.columns.map(({ name, expr }) => ({ name, expr: ifPresent(expr) }));
  return { ...entry, columns, nullable: true };
}

/** Whether a statement can ask for its old and new rows. */
export function needsVersions(scope: Scope, node: Modification): boolean {
  return scope.version >= 18 || node.returnsVersions === true;
}

function listWithVersions(
  scope: Scope,
  target: WriteTarget,
  node: Modification,
  entries: readonly RangeEntry[],
  versions: Record<"old" | "new", Version>,
): NamedExpr[] {
  const rows = Array.from(
    scope.version >= 18 ? rowNames(scope, node, entries) : [],
    ([row, name]) => ({
      ...versionEntry(scope, target, versions[row], name),
      qualifiedOnly: true,
      inserted: row === "new" && node.kind === "insert",
    }),
  );
  scope.trace?.rowVersions.set(node, rows);
  const columns = returningList(scope, node, [...entries, ...rows])!;
  for (const version of node.returnsVersions ? [versions.old, versions.new] : []) {
    const swapped = entries.with(0, versionEntry(scope, target, version));
    columns.push(...returningList(scope, node, [...swapped, ...rows])!);
    columns.push({ name: "", expr: version.presence });
  }
  return columns;
}

/** The list of a statement that changes rows itself, and the slots that its plan must fill for that. */
export function analyzeReturning(
  scope: Scope,
  target: WriteTarget,
  node: Modification,
  entries: readonly RangeEntry[],
): { columns?: NamedExpr[] | undefined; outcome?: Outcome | undefined } {
  if (!node.returning) return {};
  if (scope.version < 17 && !node.returnsVersions) {
    return { columns: returningList(scope, node, entries) };
  }
  const action = scope.newSlot(t.text, "merge_action");
  const outcome: Outcome = { action: action.slot, old: [], new: [] };
  const inner = scope.with({ mergeAction: node.kind === "merge" ? action : undefined });
  if (node.kind === "merge" && !scope.analysis.isDefinition) {
    entries = entries.with(-1, { ...entries.at(-1)!, action });
  }
  if (!needsVersions(scope, node)) return { columns: returningList(inner, node, entries), outcome };
  const version = (row: "old" | "new"): Version => {
    const values = tableEntry(scope, target.table, row).slots;
    const presence = scope.newSlot(t.any);
    outcome[row] = slotNumbers([...values, presence]);
    return { values, presence };
  };
  const versions = { old: version("old"), new: version("new") };
  return { columns: listWithVersions(inner, target, node, entries, versions), outcome };
}

/** The list of a statement that a rule replaces, over the columns that the rule's action returns. */
export function returningOfAction(
  scope: Scope,
  target: WriteTarget,
  node: Modification,
  columns: readonly NamedExpr[],
): NamedExpr[] | undefined {
  const live = liveColumns(target.table);
  // The list of the rule lacks the columns that were added later.
  const width = needsVersions(scope, node) ? (columns.length - 2) / 3 : columns.length;
  const rowAt = (start: number) =>
    target.table.columns.map(({ type }, i) =>
      columns.slice(start, start + width)[live.indexOf(i)]?.expr ??
        constant(scope.backend.catalog.type(type), null)
    );
  const entries = [target.entry(rowAt(0))];
  if (!needsVersions(scope, node)) return returningList(scope, node, entries);
  const version = (start: number): Version => ({
    values: rowAt(start),
    presence: columns[start + width]!.expr,
  });
  const versions = { old: version(width), new: version(2 * width + 1) };
  return listWithVersions(scope, target, node, entries, versions);
}

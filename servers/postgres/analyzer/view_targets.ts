// Changing rows through a simple view (PostgreSQL 15, CREATE VIEW, "Updatable Views").
import type { Privilege } from "../catalog/acl.ts";
import { lazy } from "../catalog/lazy.ts";
import { isTable, type Table } from "../catalog/objects.ts";
import { conjuncts, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type {
  Assignment,
  ColumnTarget,
  Insertion,
  Modification,
  Name,
  Of,
  Query,
} from "../syntax/ast.ts";
import { condition, resolveUnknown } from "./coercion.ts";
import { tableEntry } from "./columns.ts";
import { analyzeTarget } from "./expressions.ts";
import { guardColumn, requirePrivilege, viewScope, watch, type Watched } from "./privileges.ts";
import { type Scope, visibleNames } from "./scope.ts";
import { columnDefault, rowEntry, storedTree } from "./stored.ts";
import { generatedError } from "./generated_error.ts";

/** The table behind the target of a statement. */
export interface TargetView {
  table: Table;
  only: boolean | undefined;
  /** The scope that names the table. */
  scope: Scope;
  /** The target's columns and row conditions, given the columns of the table. */
  over(slots: readonly Expr[]): TargetRows;
  /** The value of a column of the table when none is given. A view's default comes first. */
  defaultOf(column: number): Expr;
  /** Requires a privilege on the table and on each view above it, for some of the table's columns. */
  authorize(privilege: Privilege, columns: readonly number[]): void;
}

interface TargetRows {
  columns: readonly Expr[];
  /** For a view: requires the rights to run its query. */
  readAll?(): void;
  /** For each view from the innermost: its conditions, and whether new rows must meet them. */
  layers: { view: Table; conditions: Expr[]; checked: boolean }[];
}

function obstacleOf(node: Query): string | undefined | false {
  if (node.kind !== "select") return "with a set operation such as UNION";
  const clause = node.distinct
    ? "DISTINCT"
    : node.groupingSets
    ? "GROUP BY"
    : node.having
    ? "HAVING"
    : node.from.some((item) => item.kind === "table" && item.sample)
    ? "TABLESAMPLE"
    : node.with
    ? "WITH"
    : (node.limit ?? node.offset) && "LIMIT or OFFSET";
  return clause && `with ${clause}`;
}

export function viewTarget(
  outer: Scope,
  view: Table,
  kind: string,
  tableOf: (scope: Scope, name: Name) => TargetView,
): TargetView {
  const refusal = (which: string) =>
    new SqlError(
      "55000",
      `cannot ${
        { insert: "insert into", delete: "delete from" }[kind] ?? kind
      } view "${view.name}"`,
      {
        detail: `Writes cannot pass to the table behind views ${which}.`,
        hint: `For ${{ insert: "inserting into", delete: "deleting from" }[kind] ?? "updating"} ` +
          `this view, create an INSTEAD OF ${kind.toUpperCase()} trigger, or a DO INSTEAD rule ` +
          `for ${kind.toUpperCase()} without a condition.`,
      },
    );
  const node = storedTree(view.query!) as Of<Query, "select">;
  const obstacle = obstacleOf(node);
  if (obstacle) throw refusal(obstacle);
  const root = viewScope(outer, view);
  const [item, second] = node.from;
  const source = item?.kind === "table" && !second ? root.relation(item.name) : undefined;
  if (
    item?.kind !== "table" || !source || !isTable(source) || source.kind === "materialized view"
  ) {
    throw refusal("that read anything but exactly one table or view");
  }
  const base = tableOf(root, item.name);
  const over: TargetView["over"] = (slots) => {
    const below = base.over(slots);
    // The view's own references count only if the statement reads one of its columns.
    const used = new Set<Watched>();
    const noted = below.columns.map((expr) => ({ ...expr, onRead: () => used.add(expr) }));
    const entry = rowEntry(root, source, noted, item.alias?.name ?? item.name.name);
    item.alias?.columns.forEach(({ name }, i) => entry.columns[i]!.name = name);
    const scope = root.with({
      entries: [entry],
      allowed: ["aggregate", "window", "set-returning"],
    });
    const columns = node.targets.flatMap((target) =>
      analyzeTarget(scope.with({ passesColumns: target.expr.kind === "column" }), target)
    ).map(({ expr }) => resolveUnknown(scope, expr));
    const { aggregates, windows, setCalls } = scope.level;
    const calls = aggregates[0]
      ? "aggregate"
      : windows[0]
      ? "window"
      : setCalls[0] && "set-returning";
    if (calls) throw refusal(`that return ${calls} functions`);
    const option = view.options?.check_option;
    // Whoever reads one column runs the whole query of the view, for which its owner needs the rights.
    const readAll = () => {
      columns.forEach((expr: Watched) => expr.onRead?.());
      used.forEach((expr) => expr.onRead?.());
    };
    return {
      readAll,
      columns: columns.map((expr, i) => guardColumn(outer, view, watch(expr, readAll), i)),
      layers: [
        ...below.layers.map((layer) => ({
          ...layer,
          checked: layer.checked || option === "cascaded",
        })),
        {
          view,
          conditions: conjuncts(node.where && condition(scope, node.where)),
          checked: option !== undefined,
        },
      ],
    };
  };
  const sources = lazy(() =>
    over(tableEntry(outer, base.table).slots).columns.map((expr) =>
      expr.kind === "slot" ? expr.origin?.[1] ?? -1 : -1
    )
  );
  return {
    ...base,
    over,
    defaultOf(column) {
      const own = sources().indexOf(column);
      if (!view.columns[own]?.default) return base.defaultOf(column);

      const target = base.table.columns[column]!;
      if (target.generated) throw generatedError(kind, target);
      return columnDefault(outer, view, own);
    },
    authorize(privilege, columns) {
      const own = sources().flatMap((source, i) => columns.includes(source) ? i : []);
      requirePrivilege(outer, view, privilege, own);
      base.authorize(privilege, columns);
      if (privilege === "select") over(tableEntry(outer, base.table).slots).readAll?.();
    },
  };
}

/** The statement with the table's names for the columns that it assigns. */
export function retarget(
  scope: Scope,
  node: Modification,
  view: Table,
  { table, over }: TargetView,
): Modification {
  const { columns } = over(tableEntry(scope, table).slots);
  const [own, below] = [visibleNames(scope, view), visibleNames(scope, table)];
  const sources = new Map(
    columns.map((
      expr,
      i,
    ) => [
      own[i]!,
      expr.kind === "slot" && expr.origin && below[expr.origin[1]],
    ]),
  );
  const rename = (target: ColumnTarget): ColumnTarget => {
    const name = sources.get(target.name);
    if (name) return { ...target, name };
    if (!sources.has(target.name)) {
      throw new SqlError(
        "42703",
        `column "${target.name}" of relation "${view.name}" does not exist`,
        { position: target.pos },
      );
    }
    throw new SqlError(
      "0A000",
      `cannot ${
        node.kind === "update" ? "update" : `${node.kind} into`
      } column "${target.name}" of view "${view.name}"`,
      { detail: "The view computes this column, so there is nowhere to store it." },
    );
  };
  const renameAll = (set: Assignment[]) =>
    set.map((one) => ({ ...one, targets: one.targets.map(rename) }));
  const insertedColumns = ({ source, columns }: Insertion) => {
    // A column with a default gets a value even if the statement leaves it out.
    view.columns.forEach((column, i) => {
      if (column.default) rename({ name: own[i]!, pos: 0, path: [] });
    });
    const width = () =>
      !source
        ? 0
        : source.kind === "values"
        ? source.rows[0]!.length
        : scope.analyzeQuery(source, true).columns.length;
    return (columns ?? own.slice(0, width()).map((name) => ({ name, pos: 0, path: [] }))).map(
      rename,
    );
  };
  if (node.kind === "merge") {
    const clauses = node.clauses.map((clause) => {
      if (clause.kind === "insert") return { ...clause, columns: insertedColumns(clause) };
      return clause.kind === "update" ? { ...clause, set: renameAll(clause.set) } : clause;
    });
    return { ...node, clauses };
  }
  if (node.kind !== "insert") return { ...node, set: renameAll(node.set) };
  const { onConflict } = node;
  return {
    ...node,
    columns: insertedColumns(node),
    onConflict: onConflict?.set ? { ...onConflict, set: renameAll(onConflict.set) } : onConflict,
  };
}

import { FIRST_USER_OID, type Index, type Table } from "../catalog/objects.ts";
import { conjuncts, type Expr, junction, sameExpr, type Slot } from "../planner/expr.ts";
import {
  type Action,
  type Conflict,
  filter,
  join,
  type Plan,
  SINGLE_ROW,
} from "../planner/plan.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { MergeClause, Modification, Name, Of, OnConflict, Plannable } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import { any as anyType } from "../types/mod.ts";
import { analyzeSet, rowBuilder, valuesOrDefaults } from "./assignments.ts";
import { condition, resolveUnknown } from "./coercion.ts";
import { tableEntry } from "./columns.ts";
import { withCommonTables } from "./common_tables.ts";
import { analyzeTarget } from "./expressions.ts";
import { analyzeFrom, analyzeFromItem, combineEntries, scanTable } from "./from.ts";
import { isTest } from "./operators.ts";
import { project, type Relation, slotNumbers } from "./relations.ts";
import type { RangeEntry, Scope } from "./scope.ts";
import { expandSets, where } from "./select.ts";
import { indexExprs } from "./stored.ts";
import { retarget, type TargetView, viewEntry, viewTarget } from "./view_targets.ts";

/** The parts of a `modify` node that differ among the statements, and the names for RETURNING. */
interface Parts {
  input: Plan;
  actions: Action[];
  slots: Slot[];
  entries: readonly RangeEntry[];
  tuple?: Expr | undefined;
  conflict?: Conflict | undefined;
}

/** The table that a statement changes. */
export function targetTable(scope: Scope, name: Name): Table {
  const table = scope.relation(name);
  if (table.oid < FIRST_USER_OID) throw unsupported("changing a system catalog");
  if (table.kind === "view") throw new SqlError("42809", `cannot copy to view "${table.name}"`);
  if (table.kind !== "table") {
    throw new SqlError("42809", `cannot change ${table.kind} "${table.name}"`);
  }
  scope.analysis.locks.push([table, "row exclusive"]);
  return table;
}

function targetView(scope: Scope, name: Name, kind: string): TargetView {
  const view = scope.relation(name);
  if (view.kind !== "view" || view.oid < FIRST_USER_OID) {
    return {
      table: targetTable(scope, name),
      only: name.only,
      over: (columns) => ({ columns, conditions: [] }),
    };
  }
  scope.analysis.locks.push([view, "row exclusive"]);
  return viewTarget(scope, view, kind, (inner, base) => targetView(inner, base, kind));
}

/** The table to change, the name that the statement has for it, and how the statement sees its rows. */
interface Target {
  table: Table;
  name: Name;
  expose(entry: RangeEntry, slots: Slot[]): { entry: RangeEntry; conditions: Expr[] };
}

function resolveTarget(scope: Scope, node: Modification): [Target, Modification] {
  const found = targetView(scope, node.table, node.kind);
  const view = scope.relation(node.table) as Table;
  const expose: Target["expose"] = (entry, slots) => {
    const { columns, conditions } = found.over(slots);
    return {
      entry: view === found.table ? entry : viewEntry(scope, view, columns, entry),
      conditions,
    };
  };
  return [
    { table: found.table, name: { name: node.alias ?? view.name, only: found.only }, expose },
    view === found.table ? node : retarget(scope, node, view, found),
  ];
}

function insertSource(
  scope: Scope,
  table: Table,
  node: Of<Modification, "insert">,
): [Plan, Map<number, Expr>] {
  const build = rowBuilder(scope, table, node);
  const { source } = node;
  if (!source) return [SINGLE_ROW, build([])];
  if (source.kind !== "values" || source.with || source.order || source.limit || source.offset) {
    const { plan, columns } = scope.analyzeQuery(source, true);
    return [plan, build(columns.map(({ expr }) => expr))];
  }
  const odd = source.rows.find((row) => row.length !== source.rows[0]!.length);
  if (odd) throw syntaxError("VALUES lists must all be the same length", odd[0]!.pos);
  const inner = source.rows.length === 1 ? scope.in("VALUES", "set-returning") : scope.in("VALUES");
  const rows = source.rows.map((row) => build(valuesOrDefaults(inner, row)));
  if (rows.length === 1) return [expandSets(scope, SINGLE_ROW, scope.level.setCalls), rows[0]!];
  const slots = new Map([...rows[0]!].map(([index, { type }]) => [index, scope.newSlot(type)]));
  return [{
    kind: "values",
    inputs: [],
    slots: slotNumbers([...slots.values()]),
    rows: rows.map((row) => [...row.values()]),
  }, slots];
}

function arbiters(scope: Scope, table: Table, slots: Slot[], node: OnConflict): Index[] {
  const { catalog } = scope.backend;
  if (node.constraint !== undefined) {
    const constraint = catalog.children(table.oid, "constraint").find(({ name }) =>
      name === node.constraint
    );
    if (!constraint) {
      throw new SqlError(
        "42704",
        `constraint "${node.constraint}" for table "${table.name}" does not exist`,
      );
    }
    if (constraint.type === "primary" || constraint.type === "unique") {
      return [catalog.get<Index>(constraint.index)];
    }
    throw new SqlError("42809", "constraint in ON CONFLICT clause has no associated index");
  }
  const unique = catalog.children(table.oid, "index").filter((index) => index.unique);
  if (!node.keys && !node.set) return unique;
  if (!node.keys) {
    throw new SqlError(
      "42601",
      "ON CONFLICT DO UPDATE requires inference specification or constraint name",
      { position: node.pos, hint: "For example, ON CONFLICT (column_name)." },
    );
  }
  const wanted = node.keys.map((key) => scope.analyzeExpr(key));
  const known = conjuncts(node.predicate && condition(scope.in("WHERE"), node.predicate));
  const covers = (all: Expr[], some: Expr[]) => some.every((a) => all.some((b) => sameExpr(a, b)));
  const found = unique.filter((index) => {
    const { keys, where } = indexExprs(scope, index, table, slots);
    return covers(keys, wanted) && covers(wanted, keys) && covers(known, conjuncts(where));
  });
  if (found.length > 0) return found;
  throw new SqlError(
    "42P10",
    "there is no unique or exclusion constraint matching the ON CONFLICT specification",
  );
}

function onConflict(
  scope: Scope,
  { table, expose }: Target,
  slots: Slot[],
  node: OnConflict,
): Conflict {
  const oids = arbiters(scope, table, slots, node).map(({ oid }) => oid);
  if (
    scope.backend.catalog.children(table.oid, "constraint").some((one) =>
      one.deferrable && (one.type === "primary" || one.type === "unique") &&
      oids.includes(one.index)
    )
  ) {
    throw new SqlError(
      "55000",
      "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters",
    );
  }
  const excluded = tableEntry(scope, table, "excluded");
  excluded.entry = expose(excluded.entry, excluded.slots).entry;
  if (node.set) scope.level.entries.push(excluded.entry);
  const inner = scope.with({ entries: [...scope.entries, excluded.entry] });
  const update: Action | undefined = node.set &&
    {
      kind: "update",
      values: analyzeSet(inner, table, slots, node.set),
      when: node.where && condition(inner.in("WHERE"), node.where),
    };
  return {
    arbiters: node.keys || node.constraint ? oids : undefined,
    excluded: slotNumbers(excluded.slots),
    update,
  };
}

function insert(scope: Scope, target: Target, node: Of<Modification, "insert">): Parts {
  const { table } = target;
  const { entry: own, slots } = tableEntry(scope, table, target.name.name);
  const tuple = scope.newSlot(anyType);
  const { entry } = target.expose(own, slots);
  scope.level.entries.push(entry);
  const [input, values] = insertSource(scope, table, node);
  const entries = [entry];
  return {
    input,
    slots,
    tuple,
    entries: [{ ...entry, presence: tuple }],
    actions: [{ kind: "insert", values }],
    conflict: node.onConflict &&
      onConflict(scope.with({ entries }), target, slots, node.onConflict),
  };
}

function updateOrDelete(
  outer: Scope,
  { table, name, expose }: Target,
  node: Of<Modification, "update" | "delete">,
): Parts {
  const { slots, ...scan } = scanTable(outer, table, name);
  const { entry, conditions } = expose(scan.entries[0]!, slots);
  const [plan, entries] = [filter(scan.plan, conditions), [entry]];
  const from = analyzeFrom(outer, node.from);
  const scope = outer.with({ entries: combineEntries(entries, from.entries) });
  const input = where(
    scope,
    node.from.length > 0 ? join("inner", plan, from.plan) : plan,
    node.where,
  );
  return {
    input,
    slots,
    entries: scope.entries,
    tuple: entries[0]!.presence,
    actions: [{ kind: node.kind, values: analyzeSet(scope, table, slots, node.set) }],
  };
}

function mergeValues(
  scope: Scope,
  table: Table,
  slots: Slot[],
  clause: MergeClause,
): Map<number, Expr> {
  if (clause.kind !== "insert") {
    return analyzeSet(scope, table, slots, clause.kind === "update" ? clause.set : []);
  }
  const { source } = clause;
  if (source && (source.kind !== "values" || source.rows.length > 1)) {
    throw syntaxError("INSERT in MERGE takes one row of VALUES");
  }
  return rowBuilder(scope, table, clause)(valuesOrDefaults(scope, source?.rows[0] ?? []));
}

function merge(outer: Scope, { table, name }: Target, node: Of<Modification, "merge">): Parts {
  const { plan, slots, entries } = scanTable(outer, table, name);
  const source = analyzeFromItem(outer, node.source);
  const both = outer.with({ entries: combineEntries(entries, source.entries) });
  const input = join(
    "left",
    source.plan,
    plan,
    conjuncts(condition(both.in("JOIN conditions"), node.on, "JOIN/ON")),
  );
  const tuple = entries[0]!.presence!;
  const actions = node.clauses.map((clause, i) => {
    if (
      node.clauses.slice(0, i).some((earlier) =>
        earlier.matched === clause.matched && !earlier.condition
      )
    ) throw syntaxError("unreachable WHEN clause specified after unconditional WHEN clause");
    const scope = (clause.matched ? both : outer.with({ entries: source.entries })).in(
      "MERGE WHEN conditions",
    );
    const when = junction("and", [
      isTest(scope, tuple, "null", clause.matched),
      ...conjuncts(clause.condition && condition(scope, clause.condition, "WHEN")),
    ]);
    return { kind: clause.kind, when, values: mergeValues(scope, table, slots, clause) };
  });
  return { input, slots, entries, tuple, actions };
}

export function analyzePlannable(outer: Scope, node: Plannable): Relation {
  if (!("table" in node)) return outer.analyzeQuery(node);
  return withCommonTables(outer.nested(), node.with, (scope) => {
    const [target, change] = resolveTarget(scope, node);
    const { table } = target;
    if (!scope.backend.catalog.isTemporary(table)) scope.analysis.writes = node.kind.toUpperCase();
    const { input, slots, entries, ...parts } = change.kind === "insert"
      ? insert(scope, target, change)
      : change.kind === "merge"
      ? merge(scope, target, change)
      : updateOrDelete(scope, target, change);
    const plan: Plan = {
      kind: "modify",
      table,
      inputs: [input],
      slots: slotNumbers(slots),
      merge: node.kind === "merge",
      ...parts,
    };
    if (!node.returning) return { plan, columns: [] };
    const returned = node.returning.flatMap((target) =>
      analyzeTarget(scope.with({ entries }).in("RETURNING"), target)
    );
    return project(
      scope,
      plan,
      returned.map(({ name, expr }) => ({ name, expr: resolveUnknown(scope, expr) })),
    );
  });
}

import { bringsCollation } from "../types/collation.ts";
import { lazy } from "../catalog/lazy.ts";
import { type Index, liveColumns, ownsIndex, type Table } from "../catalog/objects.ts";
import { conjuncts, type Expr, junction, sameExpr, type Slot, TRUE } from "../plan/expr.ts";
import { type Action, type Conflict, filter, join, type Plan, SINGLE_ROW } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { MergeClause, Modification, Of, OnConflict, Plannable, Query } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import { any as anyType } from "../types/mod.ts";
import { analyzeSet, rowBuilder, valuesOrDefaults } from "./assignments.ts";
import { coerceToColumn, condition } from "./coercion.ts";
import { tableEntry } from "./columns.ts";
import { withCommonTables } from "./common_tables.ts";
import { currentOf } from "./current_of.ts";
import { analyzeFrom, analyzeFromItem, combineEntries, scanTable } from "./from.ts";
import { isTest } from "./operators.ts";
import { project, type Relation, slotNumbers } from "./relations.ts";
import { applyRules, type Change, rulesOn } from "./rules.ts";
import type { NamedExpr, RangeEntry, Scope } from "./scope.ts";
import { expandSets } from "./select.ts";
import { indexExprs, rowExpr } from "./stored.ts";
import { WriteTarget } from "./write_target.ts";
import { analyzeReturning, returningOfAction } from "./returning.ts";

/** The parts of a `modify` node that differ among the statements, and the names for RETURNING. */
interface Parts {
  /** Called last, as policies depend on all that the statement reads. */
  input(): Plan;
  /** A function is called after RETURNING, which may give parameters their types. */
  actions: Action[] | (() => Action[]);
  slots: Slot[];
  entries: readonly RangeEntry[];
  tuple?: Expr | undefined;
  conflict?: Conflict | undefined;
}

function byColumn(table: Table, row: Expr[]): Map<number, Expr> {
  return new Map(liveColumns(table).map((column, i) => [column, row[i]!]));
}

function insertSource(
  scope: Scope,
  target: WriteTarget,
  node: Of<Modification, "insert">,
): [Plan, Expr[]] {
  const build = rowBuilder(scope, target, node);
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
  // A default that all rows take is computed only for those that are inserted.
  const first = rows[0]!;
  const varying = [...first.keys()].filter((i) => rows.some((row) => row[i] !== first[i]));
  const slots = new Map(varying.map((i) => [i, scope.newSlot(first[i]!.type)]));
  return [{
    kind: "values",
    inputs: [],
    slots: slotNumbers([...slots.values()]),
    rows: varying.length === first.length ? rows : rows.map((row) => varying.map((i) => row[i]!)),
  }, first.map((expr, i) => slots.get(i) ?? expr)];
}

/** `COLLATE "default"` changes nothing for a value that has no other collation. */
function withoutNeedlessCollation(key: Expr): Expr {
  if (key.kind !== "call") return key;
  const args = key.args.map(withoutNeedlessCollation);
  const isNeedless = key.id === 'COLLATE "default"' && !bringsCollation(key.args[0]!);
  return isNeedless ? args[0]! : { ...key, args };
}

function arbiters(scope: Scope, target: WriteTarget, slots: Slot[], node: OnConflict): Index[] {
  const { catalog } = scope.backend;
  const { table } = target;
  if (node.constraint !== undefined) {
    const constraint = catalog.children(target.named.oid, "constraint").find(({ name }) =>
      name === node.constraint
    );
    if (!constraint) {
      throw new SqlError(
        "42704",
        `constraint "${node.constraint}" for table "${target.named.name}" does not exist`,
      );
    }
    if ((constraint.type === "exclusion" || constraint.period) && node.set) {
      throw new SqlError("42809", "ON CONFLICT DO UPDATE not supported with exclusion constraints");
    }
    if (ownsIndex(constraint)) {
      target.authorize("select", constraint.columns);
      return [catalog.get<Index>(constraint.index)];
    }
    throw new SqlError("42809", "constraint in ON CONFLICT clause has no associated index");
  }
  const unique = catalog.children(table.oid, "index").filter((index) =>
    index.unique && !index.incomplete
  );
  if (!node.keys && !node.set) return unique;
  if (!node.keys) {
    throw new SqlError(
      "42601",
      "ON CONFLICT DO UPDATE requires inference specification or constraint name",
      { position: node.pos, hint: "Name the unique columns, as in ON CONFLICT (id)." },
    );
  }
  const wanted = node.keys.map((key) => withoutNeedlessCollation(scope.analyzeExpr(key)));
  const known = conjuncts(node.predicate && condition(scope.in("WHERE"), node.predicate));
  const covers = (all: Expr[], some: Expr[]) => some.every((a) => all.some((b) => sameExpr(a, b)));
  const found = unique.filter((index) => {
    const { keys, where } = indexExprs(scope, index, table, slots);
    const plain = keys.map(withoutNeedlessCollation).map((key) =>
      key.kind === "call" && key.id.startsWith("COLLATE") && !covers(wanted, [key])
        ? key.args[0]!
        : key
    );
    return covers(plain, wanted) && covers(wanted, plain) && covers(known, conjuncts(where));
  });
  // A dump creates routines and rules before indexes.
  if (found.length > 0 || scope.analysis.isDefinition) return found;
  throw new SqlError(
    "42P10",
    "there is no unique or exclusion constraint matching the ON CONFLICT specification",
  );
}

function onConflict(
  scope: Scope,
  target: WriteTarget,
  slots: Slot[],
  node: OnConflict,
): Conflict {
  const { table } = target;
  const oids = arbiters(scope, target, slots, node).map(({ oid }) => oid);
  if (
    scope.backend.catalog.children(table.oid, "constraint").some((one) =>
      one.deferrable && ownsIndex(one) &&
      oids.includes(one.index)
    )
  ) {
    throw new SqlError(
      "55000",
      "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters",
    );
  }
  const excluded = tableEntry(scope, table, "excluded");
  excluded.entry = { ...target.entry(excluded.slots, undefined, "excluded"), proposed: true };
  scope.trace?.entries.set(node, excluded.entry);
  if (node.set) scope.level.entries.push(excluded.entry);
  const inner = scope.with({ entries: [...scope.entries, excluded.entry] });
  const update: Action | undefined = node.set &&
    {
      kind: "update",
      values: analyzeSet(inner, target, slots, node.set),
      when: node.where && condition(inner.in("WHERE"), node.where),
    };
  return {
    arbiters: node.keys || node.constraint ? oids : undefined,
    excluded: slotNumbers(excluded.slots),
    update,
  };
}

function insert(scope: Scope, target: WriteTarget, node: Of<Modification, "insert">): Parts {
  const { table } = target;
  const { slots } = tableEntry(scope, table, target.name.name);
  const tuple = scope.newSlot(anyType);
  const entry = target.entry(slots);
  scope.level.entries.push(entry);
  const [input, values] = insertSource(scope, target, node);
  const presence = target.guardTuple(tuple);
  const entries = [{ ...entry, presence }];
  return {
    input: () => input,
    slots,
    tuple,
    entries: [{ ...entry, presence, inserted: true }],
    actions: [{ kind: "insert", values: byColumn(table, values) }],
    conflict: node.onConflict &&
      onConflict(scope.with({ entries }), target, slots, node.onConflict),
  };
}

function scanTarget(scope: Scope, target: WriteTarget) {
  const { plan, slots, entries } = scanTable(scope, target.table, target.name, undefined, true);
  return {
    slots,
    plan: () => target.restrict(plan, slots, entries[0]!.presence),
    entries: [target.entry(slots, entries[0]!.presence)],
  };
}

function updateOrDelete(
  outer: Scope,
  target: WriteTarget,
  node: Of<Modification, "update" | "delete">,
): Parts {
  const { plan, slots, entries } = scanTarget(outer, target);
  const from = analyzeFrom(outer, node.from);
  const scope = outer.with({ entries: combineEntries(entries, from.entries) });
  const conditions = conjuncts(node.where && condition(scope.in("WHERE"), node.where));
  if (node.currentOf) conditions.push(currentOf(scope, entries[0]!, node.currentOf));
  return {
    input: () =>
      filter(
        from.plan === SINGLE_ROW ? plan() : { ...join("inner", plan(), from.plan), isOfList: true },
        conditions,
      ),
    slots,
    entries: scope.entries,
    tuple: entries[0]!.presence,
    actions: () => [{ kind: node.kind, values: analyzeSet(scope, target, slots, node.set) }],
  };
}

function mergeValues(
  scope: Scope,
  target: WriteTarget,
  slots: Slot[],
  clause: MergeClause,
): Map<number, Expr> {
  if (clause.kind !== "insert") {
    return analyzeSet(scope, target, slots, clause.kind === "update" ? clause.set : []);
  }
  const source = clause.source as Of<Query, "values"> | undefined;
  const build = rowBuilder(scope, target, clause);
  return byColumn(target.table, build(valuesOrDefaults(scope, source?.rows[0] ?? [])));
}

/** Joins the sides of MERGE so as to keep the unmatched rows that its clauses ask for. */
function mergeJoin(
  { clauses }: Of<Modification, "merge">,
  source: Plan,
  target: Plan,
  conditions: Expr[],
): Plan {
  if (!clauses.some(({ bySource }) => bySource)) return join("left", source, target, conditions);
  if (clauses.every(({ matched }) => matched)) return join("left", target, source, conditions);
  return {
    kind: "fullJoin",
    inputs: [target, source],
    slots: [],
    conditions,
    keys: [],
    probes: [],
  };
}

function merge(outer: Scope, target: WriteTarget, node: Of<Modification, "merge">): Parts {
  const { plan, slots, entries } = scanTarget(outer, target);
  outer.level.entries.splice(-1, 1, ...entries);
  const source = analyzeFromItem(outer, node.source);
  if (source.entries.some(({ name }) => name === target.name.name)) {
    throw new SqlError("42712", `name "${target.name.name}" specified more than once`, {
      detail: "The target and the source of MERGE need different names. Give one an alias.",
    });
  }
  const both = outer.with({ entries: [...source.entries, ...entries] });
  const on = conjuncts(condition(both.in("JOIN conditions"), node.on, "JOIN/ON"));
  // The mark is NULL for a target row without a source.
  const hasBySource = node.clauses.some(({ bySource }) => bySource);
  const marked = hasBySource && !(source.plan.kind === "scan" && source.entries[0]!.presence) &&
    project(outer, SINGLE_ROW, [{ name: "", expr: TRUE }]);
  const mark = marked ? marked.columns[0]!.expr : hasBySource && source.entries[0]!.presence;
  // If only matches have an action, a constant that rules them out leaves nothing to read.
  const needsMatch = node.clauses.every(({ kind, matched, bySource }) =>
    kind === "nothing" || (matched && !bySource)
  );
  const never = on.filter((test) => needsMatch && test.kind === "const" && test.value !== true);
  const rows = marked ? join("inner", source.plan, marked.plan) : source.plan;
  const input = () => filter(mergeJoin(node, rows, plan(), on), never);
  const tuple = entries[0]!.presence!;
  const actions = node.clauses.map((clause, i) => {
    const { matched, bySource } = clause;
    const isUnreachable = node.clauses.slice(0, i).some((earlier) =>
      earlier.matched === matched && earlier.bySource === bySource && !earlier.condition
    );
    if (isUnreachable) {
      throw syntaxError("unreachable WHEN clause specified after unconditional WHEN clause");
    }
    const visible = bySource ? entries : matched ? both.entries : source.entries;
    const scope = outer.with({ entries: visible }).in("MERGE WHEN conditions");
    const when = junction("and", [
      isTest(scope, tuple, "null", matched),
      ...mark ? [isTest(scope, mark, "null", !bySource)] : [],
      ...conjuncts(clause.condition && condition(scope, clause.condition, "WHEN")),
    ]);
    return {
      kind: clause.kind,
      when,
      values: mergeValues(
        scope.in(clause.kind === "insert" ? "VALUES" : "UPDATE"),
        target,
        slots,
        clause,
      ),
    };
  });
  const returned = source.entries.map((entry) => mark ? { ...entry, nullable: true } : entry);
  return { input, slots, entries: [...returned, ...entries], tuple, actions };
}

function analyzeChange(scope: Scope, node: Modification): Change {
  const target = new WriteTarget(scope, node);
  const { table, statement } = target;
  if (!scope.backend.catalog.isTemporary(table)) scope.analysis.writes = node.kind.toUpperCase();
  const { input, slots, entries, ...parts } = statement.kind === "insert"
    ? insert(scope, target, statement)
    : statement.kind === "merge"
    ? merge(scope, target, statement)
    : updateOrDelete(scope, target, statement);
  scope.trace?.entries.set(node, entries.at(node.kind === "merge" ? -1 : 0)!);
  const { columns: returned, outcome } = analyzeReturning(scope, target, node, entries);
  const actions = Array.isArray(parts.actions) ? parts.actions : parts.actions();
  for (const action of actions.concat(parts.conflict?.update ?? [])) {
    target.secure(action, slots, parts.tuple);
  }
  const finish = (plan: Plan, columns?: NamedExpr[]) =>
    columns ? project(scope, plan, columns) : { plan, columns: [] };
  return {
    node,
    table,
    input: scope.driven(node, input()),
    tuple: node.kind === "insert" ? undefined : parts.tuple,
    rows: lazy(() => {
      const given = slots.map((slot, i) => actions[0]!.values.get(i) ?? slot);
      return {
        old: slots,
        new: table.columns.map((column, i) =>
          column.generated
            ? coerceToColumn(
              scope,
              rowExpr(scope, column.default!, table, given),
              scope.backend.catalog.field(column),
            )
            : given[i]!
        ),
      };
    }),
    perform: (rows) =>
      finish({
        kind: "modify",
        table,
        alias: node.alias ?? table.name,
        inputs: [rows],
        slots: slotNumbers(slots),
        merge: node.kind === "merge",
        outcome,
        unusedChecks: target.unusedChecks,
        ...parts,
        actions,
      }, returned),
    returning: ({ plan, columns }) => finish(plan, returningOfAction(scope, target, node, columns)),
  };
}

export function analyzePlannable(outer: Scope, node: Plannable): Relation {
  if (!("table" in node)) return outer.analyzeQuery(node);
  if (node.kind === "merge" && node.with?.recursive) {
    throw syntaxError("WITH RECURSIVE is not supported for MERGE statement");
  }
  return withCommonTables(outer.nested(), node.with, (scope) => {
    const change = analyzeChange(scope, node);
    const rules = rulesOn(
      scope,
      change.table,
      node.kind === "insert" && node.onConflict ? "upsert" : node.kind,
    );
    return rules.length > 0 ? applyRules(scope, change, rules) : change.perform(change.input);
  });
}

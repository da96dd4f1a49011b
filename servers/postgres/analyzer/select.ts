// The clauses of one SELECT, in the order in which they are evaluated.
import { inOrderOf } from "./collations.ts";
import { refuseForeign } from "../catalog/foreign.ts";
import {
  conjuncts,
  constant,
  contains,
  type Expr,
  hasSubquery,
  rewrite,
  sameExpr,
} from "../plan/expr.ts";
import {
  filter,
  freeReferences,
  freeSlots,
  type Plan,
  type SetCall,
  sort,
  type SortKey,
} from "../plan/plan.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Expression, Locking, Of, Query } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import * as t from "../types/mod.ts";
import { checkAllowed } from "./call_clauses.ts";
import { coerceArgument, comparable, condition, resolveUnknown } from "./coercion.ts";
import { localColumn } from "./columns.ts";
import { rowIdOf } from "./current_of.ts";
import { analyzeTarget } from "./expressions.ts";
import { functionsPlan, type Source } from "./from.ts";
import { columnKey, Grouping, sameKey } from "./grouping.ts";
import { requirePrivilege } from "./privileges.ts";
import { project, type Relation } from "./relations.ts";
import type { LockedTuple, NamedExpr, RangeEntry, Scope } from "./scope.ts";
import { defineWindow, rowIndependent } from "./windows.ts";
import { callsVolatile, isObservable, precomputed } from "../plan/observable.ts";

type Select = Of<Query, "select">;

const MAX_TARGETS = 1664;

/** The columns of a result, followed by the hidden ones that sorting and locking need. */
class TargetList {
  readonly items: NamedExpr[];
  readonly visible: number;
  /** The items that GROUP BY has named. */
  readonly grouped = new Set<NamedExpr>();
  /** The original values of the constant items that are keys of grouping sets. */
  readonly constants = new Map<NamedExpr, Expr>();

  constructor(readonly scope: Scope, node: Select) {
    this.items = node.targets.flatMap((target) => analyzeTarget(scope, target));
    this.visible = this.items.length;
    if (this.visible > MAX_TARGETS) {
      throw new SqlError("54011", `target lists can have at most ${MAX_TARGETS} entries`);
    }
  }

  /** The column that a number or a bare name stands for. */
  find(node: Expression, clause: string): NamedExpr | undefined {
    const position = node.pos;
    const visible = this.items.slice(0, this.visible);
    if (node.kind === "literal") {
      if (node.type !== "number" || !/^-?\d+$/.test(node.text)) {
        throw syntaxError(`non-integer constant in ${clause}`, position);
      }
      const item = visible[Number(node.text) - 1];
      if (item) return item;
      throw new SqlError("42P10", `${clause} position ${node.text} is not in select list`, {
        position,
      });
    }
    if (node.kind !== "column" || node.star || node.names.length > 1) return undefined;
    if (clause === "GROUP BY" && localColumn(this.scope, node.names[0]!, position)) {
      return undefined;
    }
    const [first, ...others] = visible.filter(({ name }) => name === node.names[0]);
    if (others.some(({ expr }) => !sameExpr(expr, first!.expr))) {
      throw new SqlError("42702", `${clause} "${first!.name}" is ambiguous`, { position });
    }
    return first;
  }

  add(expr: Expr): number {
    const { level } = this.scope;
    const index = this.items.findIndex((item) => sameKey(level.asKey(item.expr), expr));
    // A parameter that repeats a column gets its type there.
    if (index >= 0 && expr.kind === "param") this.scope.analysis.untypedUses?.delete(expr.pos!);
    return index >= 0
      ? index
      : this.items.push({ name: expr.kind === "slot" ? expr.name : "?column?", expr }) - 1;
  }

  /** The index of an item of ORDER BY or DISTINCT ON. */
  key(node: Expression, clause: string): number {
    const found = this.find(node, clause);
    if (found) this.scope.trace?.exprs.set(node, found.expr);
    const index = found
      ? this.items.indexOf(found)
      : this.add(this.scope.level.inKey(() => this.scope.analyzeExpr(node)));
    this.items[index]!.expr = comparable(this.scope, this.items[index]!.expr, "ordering");
    return index;
  }
}

function groupKey(targets: TargetList, node: Expression, hasSets: boolean): Expr {
  const scope = targets.scope.in("GROUP BY", "set-returning");
  let target = targets.find(node, "GROUP BY");
  if (!target) {
    const key = comparable(scope, scope.level.inKey(() => scope.analyzeExpr(node)), "equality");
    if (!hasSets || (key.kind !== "const" && key.kind !== "param")) return key;

    // A parameter in the select list may still lack the type that the key has given it.
    const isKey = (expr: Expr) =>
      sameExpr(expr.kind === "param" ? { ...expr, type: key.type } : expr, key);
    target = targets.items.find((item) => isKey(targets.constants.get(item) ?? item.expr));
    if (!target) return key;
  }
  scope.trace?.exprs.set(node, target.expr);
  for (const { slot, pos } of freeReferences(target.expr)) {
    if (scope.level.aggregates.some((one) => one.slot.slot === slot)) {
      checkAllowed(scope, "aggregate", pos!);
    }
    if (scope.level.windows.some(({ calls }) => calls.some((one) => one.slot.slot === slot))) {
      checkAllowed(scope, "window", pos!);
    }
  }
  const expr = comparable(scope, target.expr, "equality");
  // Two columns with the same expression are two keys, of which a grouping set may have just one.
  const hasTwin = [...targets.grouped].some((other) =>
    other !== target && sameExpr(other.expr, expr)
  );
  // A constant becomes a computed key too, so that it is NULL in the sets that lack it.
  const isConstant = hasSets && expr.kind === "const";
  if (isConstant) targets.constants.set(target, expr);
  targets.grouped.add(target);
  return target.expr = hasTwin || isConstant
    ? columnKey(expr, targets.items.indexOf(target))
    : expr;
}

/** Evaluates set-returning calls side by side, after those that their arguments contain. */
export function expandSets(scope: Scope, input: Plan, calls: SetCall[]): Plan {
  if (calls.length === 0) return input;
  const pending = calls.flatMap(({ slots }) => slots);
  const later = calls.filter(({ args }) =>
    args.flatMap(freeSlots).some((slot) => pending.includes(slot))
  );
  const plan = functionsPlan(
    input,
    calls.filter((one) => !later.includes(one)),
    scope.newSlot(t.int8),
  );
  return expandSets(scope, { ...plan, inSelectList: true }, later);
}

/** Removes the calls that `exprs` need from the list. */
function takeSetCalls(calls: SetCall[], exprs: Expr[]): SetCall[] {
  return exprs.flatMap(freeSlots).flatMap((slot) => {
    const index = calls.findIndex(({ slots }) => slots.includes(slot));
    return index < 0
      ? []
      : calls.splice(index, 1).flatMap((one) => [one, ...takeSetCalls(calls, one.args)]);
  });
}

function group(targets: TargetList, node: Select, input: Plan, having: Expr | undefined): Plan {
  const { scope, scope: { level } } = targets;
  if (!node.groupingSets && !having && !level.hasGrouping && level.aggregates.length === 0) {
    return input;
  }
  const sets = (node.groupingSets ?? [[]]).map((set, _, all) =>
    set.map((key) => groupKey(targets, key, all.length > 1))
  );
  const expanded = expandSets(scope, input, takeSetCalls(level.setCalls, sets.flat()));
  const grouping = new Grouping(scope, sets);
  const windowCalls = level.windows.flatMap(({ calls }) => calls);
  for (
    const item of [
      ...targets.items,
      ...level.windows.flatMap(({ partition, order }) => [...partition, ...order]),
    ]
  ) item.expr = grouping.apply(item.expr);
  for (const one of [...windowCalls, ...level.setCalls]) {
    one.args = one.args.map((arg) => grouping.apply(arg));
  }
  for (const one of windowCalls) one.filter &&= grouping.apply(one.filter);
  const conditions = conjuncts(having && grouping.apply(having));
  return filter(grouping.plan(expanded, node.groupingSets !== undefined), conditions);
}

function applyWindows({ level }: Scope, input: Plan): Plan {
  return level.windows.reduceRight((plan, window): Plan => (
    {
      kind: "window",
      ...window,
      inputs: [sort(plan, [...window.partition, ...window.order])],
      slots: window.calls.map(({ slot }) => slot.slot),
    }
  ), input);
}

function distinctKeys(
  targets: TargetList,
  { distinct }: Select,
  order: number[],
): number[] | undefined {
  if (!distinct) return undefined;
  if (distinct === true) {
    const hidden = targets.items[targets.visible];
    if (hidden) {
      throw new SqlError(
        "42P10",
        "for SELECT DISTINCT, ORDER BY expressions must appear in select list",
        { position: hidden.expr.pos },
      );
    }
    for (const item of targets.items) item.expr = comparable(targets.scope, item.expr, "equality");
    return [...targets.items.keys()];
  }
  const keys = distinct.map((key) => targets.key(key, "DISTINCT ON"));
  const other = order.findIndex((index) => !keys.includes(index));
  const late = other < 0
    ? undefined
    : distinct.find((_, i) => !order.slice(0, other).includes(keys[i]!));
  if (late) {
    throw new SqlError(
      "42P10",
      "SELECT DISTINCT ON expressions must match initial ORDER BY expressions",
      { position: late.pos },
    );
  }
  return keys;
}

/** The earliest stage of a query's evaluation after which its rows are not those of its tables. */
function mergingClause({ level }: Scope, node: Select): string | undefined {
  const stages = {
    "GROUP BY clause": node.groupingSets,
    "aggregate functions": level.aggregates[0],
    "HAVING clause": node.having,
    "window functions": level.windows[0],
    "DISTINCT clause": node.distinct,
  };
  return Object.entries(stages).find(([, isPresent]) => isPresent)?.[0];
}

function lockedTuples(
  scope: Scope,
  node: Select,
  { mode, tables }: Locking,
): LockedTuple[] {
  const { entries, analysis } = scope;
  const clause = `FOR ${mode.toUpperCase()}`;
  const obstacle = mergingClause(scope, node);
  if (obstacle) throw new SqlError("0A000", `${clause} is not allowed with ${obstacle}`);
  for (const { name, pos: position } of tables ?? []) {
    const entry = entries.find((entry) => entry.name === name);
    if (!entry) {
      const message = `relation "${name}" in ${clause} clause not found in FROM clause`;
      throw new SqlError("42P01", message, { position });
    }
    if (entry.unlockable && !scope.stored) {
      const message = `${clause} cannot be applied to a ${entry.unlockable}`;
      throw new SqlError("0A000", message, { position });
    }
  }
  if (
    entries.some(({ name, table, tuples, presence, qualifiedOnly }) =>
      name && !table && !tuples && !presence && !qualifiedOnly
    )
  ) throw unsupported(`${clause} of a join with an alias`);
  const locked = entries.filter((entry) =>
    entry.name !== undefined && !entry.computed &&
    (tables?.some(({ name }) => name === entry.name) ?? true)
  );
  return locked.flatMap(({ table, nullable, presence, tuples }) => {
    if (nullable) {
      throw new SqlError(
        "0A000",
        `${clause} cannot be applied to the nullable side of an outer join`,
      );
    }
    if (table?.kind === "materialized view") {
      throw new SqlError("42809", `cannot lock rows in materialized view "${table.name}"`);
    }
    if (table) requirePrivilege(scope, table, "update");
    if (table?.kind !== "table") return tuples ?? [];
    refuseForeign(table, `${clause} of`);
    analysis.locks.push([table, "row share"]);
    analysis.writes ??= `SELECT ${clause}`;
    return { table, expr: presence! };
  });
}

function limit(scope: Scope, node: Select, input: Plan, order: SortKey[]): Plan {
  if (!node.limit && !node.offset) return input;
  const amount = (given: Expression | undefined, clause: string) =>
    given
      ? coerceArgument(scope, rowIndependent(scope, given, clause), t.int8, clause)
      : constant(t.int8, null);
  return {
    kind: "limit",
    inputs: [input],
    slots: [],
    offset: amount(node.offset, "OFFSET"),
    count: amount(node.limit, "LIMIT"),
    ties: node.withTies ? order : undefined,
  };
}

function isCostly(expr: Expr): boolean {
  return (expr.kind === "subquery" || (expr.kind === "call" && expr.routine !== undefined)) &&
    isObservable(expr);
}

/** Whether an expression is costly, with the columns of plain subqueries that it reads. */
function isCostlyOver(rows: Plan, expr: Expr): boolean {
  if (contains(expr, isCostly)) return true;
  if (rows.kind === "filter" || rows.kind === "join") {
    return rows.inputs.some((input) => isCostlyOver(input, expr));
  }
  if (rows.kind !== "project" || rows.exprs.some(callsVolatile)) return false;

  const columns = freeSlots(expr).flatMap((slot) => rows.exprs[rows.slots.indexOf(slot)] ?? []);
  return columns.some((column) => isCostlyOver(rows.inputs[0]!, column));
}

/** After a sort, PostgreSQL reads a volatile expression that a key has computed from that key. */
function withSortedValues(expr: Expr, computed: NamedExpr[], read: (key: Expr) => Expr): Expr {
  const keys = computed.map((item) => item.expr)
    .filter((key) => callsVolatile(key) && !hasSubquery(key));
  if (keys.length === 0) return expr;

  return rewrite(expr, (part) => {
    const key = keys.find((key) => sameExpr(key, part));
    return key && read(key);
  });
}

function where(scope: Scope, input: Plan, node: Expression | undefined): Plan {
  return filter(input, conjuncts(node && condition(scope.in("WHERE"), node)));
}

/** The rows of an item of FROM that WHERE CURRENT OF can name. A view has those that it locks. */
function trackedTuples(
  { table, presence, nullable, tuples = [] }: RangeEntry,
  { locking }: Select,
): readonly LockedTuple[] {
  if (table?.kind !== "table") return locking ? tuples : [];
  return presence && (!nullable || locking) ? [{ table, expr: presence }] : [];
}

export function analyzeSelect(
  outer: Scope,
  node: Select,
  from: Source,
  keepUnknown: boolean,
): Relation {
  if (node.into) throw syntaxError("SELECT ... INTO is not allowed here", node.into.name.pos);
  const scope = outer.with({
    entries: from.entries,
    allowed: ["aggregate", "window", "set-returning"],
  });
  for (const [name, window] of node.windows ?? []) defineWindow(scope, name, window);
  const targets = new TargetList(scope, node);
  let plan = where(scope, from.plan, node.where);
  const having = node.having && condition(scope.in("HAVING", "aggregate"), node.having);
  const order = node.order?.map(({ expr }) => targets.key(expr, "ORDER BY")) ?? [];
  const distinct = distinctKeys(targets, node, order);
  const { setCalls } = scope.level;
  const rows = applyWindows(scope, group(targets, node, plan, having));
  plan = expandSets(scope, rows, setCalls);
  for (const { wait } of node.locking ?? []) {
    scope.analysis.skipsLocked = wait === "skip locked" && scope.analysis.skipsLocked !== false;
  }
  const locks = node.locking?.flatMap((locking) =>
    lockedTuples(scope, node, locking).map(({ table, expr }) => ({
      locking,
      table,
      index: targets.add(expr),
    }))
  );
  const tracked =
    (node.tracksRows && !scope.level.hasGrouping && !mergingClause(scope, node)
      ? scope.entries
      : [])
      .flatMap((entry) => trackedTuples(entry, node))
      .map((tuple) => ({ table: tuple.table, index: targets.add(rowIdOf(tuple)) }));
  if (!keepUnknown) {
    for (const item of targets.items) {
      item.expr = resolveUnknown(scope, item.expr);
    }
  }

  const { columns, plan: projected } = project(scope, plan, targets.items);
  const sorted = Array.isArray(node.distinct)
    ? [...order, ...distinct!.filter((index) => !order.includes(index))]
    : order;
  const keys = sorted.map((index, i) => ({
    descending: false,
    nullsFirst: false,
    ...node.order?.[i],
    expr: inOrderOf(scope, node.order?.[i], columns[index]!.expr),
  }));
  // Volatile columns and sets are computed after sorting, and so only for the rows that are taken.
  const readsSet = ({ expr }: NamedExpr) =>
    setCalls.some(({ slots }) => freeSlots(expr).some((slot) => slots.includes(slot)));
  const isLate = (item: NamedExpr, index: number) =>
    !sorted.includes(index) &&
    (callsVolatile(item.expr) || (node.limit !== undefined && contains(item.expr, isCostly)));
  const isCompared = () =>
    keepUnknown && scope.chain().find(({ level }) => level !== scope.level)?.level.sortsOperands;
  const sortsSets = sorted.some((index) => readsSet(targets.items[index]!));
  const postpones = order.length > 0 && !isCompared() && node.distinct !== true &&
    ((setCalls.length > 0 && !sortsSets) || targets.items.some(isLate));
  const unique = (input: Plan, items: NamedExpr[]): Plan =>
    distinct
      ? { kind: "distinct", inputs: [input], slots: [], keys: distinct.map((i) => items[i]!.expr) }
      : input;
  if (postpones) {
    const first = targets.items.filter((item, i) =>
      (sorted.includes(i) || !(callsVolatile(item.expr) || isCostlyOver(rows, item.expr))) &&
      (sortsSets || !readsSet(item))
    );
    const { rows: unsorted, read } = precomputed(
      scope,
      sortsSets ? plan : rows,
      first.map(({ expr }) => expr),
    );
    const items = targets.items.map((item) => ({
      name: item.name,
      expr: first.includes(item) ? read(item.expr) : withSortedValues(item.expr, first, read),
    }));
    const early = keys.map((key, i) => ({
      ...key,
      expr: inOrderOf(scope, node.order?.[i], items[sorted[i]!]!.expr),
    }));
    const taken = unique(sort(unsorted, early), items);
    plan = {
      kind: "project",
      inputs: [sortsSets ? taken : expandSets(scope, taken, setCalls)],
      slots: projected.slots,
      exprs: items.map(({ expr }) => expr),
    };
  } else plan = unique(sort(projected, keys), columns);
  const tuples: LockedTuple[] = [];
  for (const { index, ...lock } of locks ?? []) {
    if (lock.locking.inherited) tuples.push({ table: lock.table, expr: columns[index]!.expr });
    else {
      plan = { kind: "lock", inputs: [plan], slots: [], tuple: columns[index]!.expr, ...lock };
    }
  }
  return {
    plan: limit(scope, node, plan, keys),
    columns: columns.slice(0, targets.visible),
    tuples,
    rowIds: tracked.map(({ table, index }) => ({ table, expr: columns[index]!.expr })),
  };
}

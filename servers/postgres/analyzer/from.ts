import { columnMap, withDescendants } from "../catalog/inheritance.ts";
import { viewTuple } from "../catalog/inherited_tuples.ts";
import { isTable, liveColumns, type Table } from "../catalog/objects.ts";
import { call, conjuncts, type Expr, type Slot, TRUE } from "../plan/expr.ts";
import {
  freeReferences,
  join,
  outputsOf,
  type Partitions,
  type Plan,
  type SetCall,
  SINGLE_ROW,
} from "../plan/plan.ts";
import { firstRepeat } from "../refusals.ts";
import { SqlError } from "../sql_error.ts";
import type { PolicyCommand } from "../syntax/access_ast.ts";
import type { Alias, AliasColumn, Expression, FromItem, Name, Of, Query } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import * as t from "../types/mod.ts";
import { buildCall, resolveCallOrCast, setCall } from "./calls.ts";
import { coerce, condition, NULL, resolveUnknown, unify } from "./coercion.ts";
import { reference, tableEntry } from "./columns.ts";
import { columnName } from "./expressions.ts";
import { bindCollation } from "./collations.ts";
import { withCollation } from "../catalog/collations.ts";
import { applyOperator } from "./operators.ts";
import {
  guardColumn,
  hasOption,
  requirePrivilege,
  SYSTEM_COLUMN,
  viewScope,
} from "./privileges.ts";
import { project, type Relation, slotNumbers } from "./relations.ts";
import { RowSecurity, securityBarrier } from "./row_security.ts";
import { recordOf } from "./rows.ts";
import { type NamedExpr, type RangeEntry, type Scope, visibleNames } from "./scope.ts";
import { storedTree } from "./stored.ts";
import { sampled } from "./table_sample.ts";
import { unqualifiedScope } from "./printed_sql.ts";

/** A plan with the names that it brings into scope. */
export interface Source {
  plan: Plan;
  entries: RangeEntry[];
}

/** Applies an alias, and marks the columns as belonging to this query level. */
function named(scope: Scope, plan: Plan, unaliased: RangeEntry, alias?: Alias): Source {
  const name = alias?.name ?? unaliased.name;
  if (alias && alias.columns.length > unaliased.columns.length) {
    throw new SqlError(
      "42P10",
      `${
        unaliased.presence ? "table" : "join expression"
      } "${name}" has ${unaliased.columns.length} columns available but ${alias.columns.length} columns specified`,
    );
  }
  const own = (expr: Expr, column: string): Expr =>
    expr.kind === "slot" && !expr.level
      ? { ...expr, name: column, relation: name, level: scope.level }
      : expr;
  const columns = unaliased.columns.map((column, i) => {
    const { name } = alias?.columns[i] ?? column;
    return { name, expr: own(column.expr, name) };
  });
  const entry = {
    ...unaliased,
    name,
    columns,
    presence: unaliased.presence && own(unaliased.presence, "*"),
  };
  scope.level.entries.push(entry);
  return { plan, entries: [entry] };
}

/** A scan of a table at or below `table`, and the columns and the tuple of `table` over its slots. */
function memberScan(
  scope: Scope,
  table: Table,
  member: Table,
  alias: string,
): { plan: Plan; columns: Expr[] } {
  const [own, tuple] = [tableEntry(scope, member).slots, scope.newSlot(t.any)];
  const located = call(t.any, [tuple], {
    id: "home",
    strict: true,
    run: (tuple) => ({ home: { table: member, tuple } }),
    print: () => member.name,
  });
  return {
    plan: { kind: "scan", table: member, alias, inputs: [], slots: slotNumbers([...own, tuple]) },
    columns: [...columnMap(member, table).map((i) => own[i] ?? NULL), located],
  };
}

function partitionedScan(scope: Scope, table: Table, slots: number[], alias: string): Plan {
  const partitions: Partitions = {
    table,
    members: [],
    isAttached(partition) {
      if (!partition.detaching) return true;
      scope.analysis.hasDetachingPartition = true;
      return scope.backend.seesPartition(partition);
    },
    scanOf: (partition) => memberScan(scope, table, partition, alias),
  };
  return { kind: "union", all: true, alias, inputs: [], slots, columns: [], partitions };
}

/** Fills the slots of a scan of `table` from it and from the tables below it. */
function hierarchyScan(scope: Scope, table: Table, slots: number[], alias: string): Plan {
  if (table.partitionKey) return partitionedScan(scope, table, slots, alias);
  const { catalog, names } = scope.backend;
  const members = withDescendants(catalog, table).filter((member) =>
    member === table || !names.isOfOtherSession(member)
  );
  if (members.length === 1) return { kind: "scan", table, alias, inputs: [], slots };

  for (const member of members) scope.analysis.locks.push([member, "access share"]);
  const scans = members.map((member) => memberScan(scope, table, member, alias));
  const inputs = scans.map(({ plan }) => plan);
  const columns = scans.map(({ columns }) => columns);
  return { kind: "union", all: true, alias, inputs, slots, columns };
}

/** The query of a FROM item, with the locking clause that applies to the item. */
function withLocking({ level }: Scope, name: string | undefined, query: Query): Query {
  const locking = level.locks(name);
  return locking && query.kind !== "values"
    ? {
      ...query,
      locking: [...query.locking ?? [], { ...locking, tables: undefined, inherited: true }],
    }
    : query;
}

/** Computes `exprs` into `slots`, and passes on the tuples that are to be locked. */
function fill(
  scope: Scope,
  input: Relation,
  slots: number[],
  exprs: Expr[],
): Omit<Relation, "columns"> {
  const below = input.tuples ?? [];
  const tuples = below.map(({ table }) => ({ table, expr: scope.newSlot(t.any) }));
  return {
    tuples,
    plan: {
      kind: "project",
      inputs: [input.plan],
      slots: [...slots, ...tuples.map(({ expr }) => expr.slot)],
      exprs: [...exprs, ...below.map(({ expr }) => expr)],
    },
  };
}

/** The target of a change also yields its rows as tuples, for triggers. */
function viewScan(scope: Scope, view: Table, name: string, slots: Slot[], isTarget: boolean) {
  // Printing a definition needs only the columns, and must work for a view that refers to itself.
  const inner = scope.trace
    ? {
      plan: SINGLE_ROW,
      columns: slots.map(({ name, type }) => ({ name, expr: { ...NULL, type } })),
    }
    : viewScope(scope, view).analyzeQuery(withLocking(scope, name, storedTree(view.query!)));
  if (hasOption(view, "security_barrier")) inner.plan = securityBarrier(inner.plan);
  // A stored view may have `text` for the catalogs' columns of `regproc`, and keeps that type.
  const exprs = inner.columns.map(({ expr }, i) =>
    expr.type === t.regproc && slots[i]!.type === t.text
      ? coerce(scope, expr, t.text, "explicit")
      : expr
  );
  const row = isTarget
    ? call(t.any, exprs, {
      id: "tuple",
      strict: false,
      volatility: "volatile",
      run: (...values) => viewTuple(values),
      print: () => name,
    })
    : TRUE;
  const presence = scope.newSlot(row.type);
  return { presence, ...fill(scope, inner, slotNumbers([...slots, presence]), [...exprs, row]) };
}

function transitionItem(
  scope: Scope,
  { name: { schema, name }, alias }: Of<FromItem, "table">,
): Source | undefined {
  const found = schema || scope.stored || scope.recording
    ? undefined
    : scope.backend.routine?.transitions?.get(name);
  if (!found) return undefined;
  const expand = scope.backend.catalog.rowType(found.table).fields!;
  const [slots, presence] = [
    expand.map((one) => scope.newSlot(one.type, one.name, one.typmod)),
    scope.newSlot(t.int8),
  ];
  const plan = functionsPlan(SINGLE_ROW, [{
    name,
    run: found.rows,
    strict: false,
    volatile: false,
    args: [],
    slots: slotNumbers(slots),
    expand,
  }], presence);
  return named(scope, plan, {
    name,
    presence,
    computed: true,
    columns: slots.map((expr) => ({ name: expr.name, expr })),
  }, alias);
}

export function scanTable(
  scope: Scope,
  table: Table,
  { name, only }: Name,
  alias?: Alias,
  isTarget = false,
): Source & { slots: Slot[] } {
  const { entry, slots } = tableEntry(scope, table, alias?.name ?? name);
  if (table.kind === "view" && table.query) {
    const { plan, ...row } = viewScan(scope, table, entry.name!, slots, isTarget);
    return { ...named(scope, plan, { ...entry, ...row }, alias), slots };
  }
  const presence = scope.newSlot(t.any);
  const numbers = slotNumbers([...slots, presence]);
  const plan: Plan = only
    ? { kind: "scan", table, alias: entry.name, inputs: [], slots: numbers }
    : hierarchyScan(scope, table, numbers, entry.name!);
  return { ...named(scope, plan, { ...entry, presence }, alias), slots };
}

/** Makes the result of a query an item of a FROM clause. */
export function derivedTable(
  scope: Scope,
  relation: Relation,
  entry: Omit<RangeEntry, "columns">,
  alias?: Alias,
): Source {
  const items = [...relation.columns, { name: "", expr: TRUE }];
  const marked = project(scope, relation.plan, items);
  const { plan, tuples } = fill(scope, relation, marked.plan.slots, items.map(({ expr }) => expr));
  const presence = marked.columns.pop()!.expr;
  return named(scope, plan, { ...entry, tuples, columns: marked.columns, presence }, alias);
}

function tableItem(scope: Scope, { name, alias }: Of<FromItem, "table">): Source {
  const common = name.schema === undefined &&
    scope.chain().find(({ commonTables }) => commonTables?.has(name.name));
  if (common) {
    const { source, columns: defined } = common.commonTables!.get(name.name)!(scope, name.pos);
    const { plan: { slots }, columns } = project(scope, SINGLE_ROW, defined);
    const names = { name: name.name, alias: alias?.name ?? name.name };
    const plan: Plan = { kind: "cteScan", ...names, inputs: [], slots, source };
    return derivedTable(scope, { plan, columns }, {
      name: name.name,
      computed: true,
      unlockable: "WITH query",
    }, alias);
  }
  const found = scope.relation(name);
  const table = found.kind === "sequence" ? scope.backend.sequences.asTable(found) : found;
  if (!isTable(table) || table.kind === "composite") {
    throw new SqlError(
      "42809",
      `"${table.name}" is ${table.kind === "index" ? "an index" : "a composite type"}`,
      { position: name.pos },
    );
  }
  scope.analysis.locks.push([table, "access share"]);
  requirePrivilege(scope, table, "select");

  const { plan, entries, slots } = scanTable(scope, table, name, alias);
  const commands: PolicyCommand[] = scope.level.locks(entries[0]!.name)
    ? ["update", "select"]
    : ["select"];
  const policies = RowSecurity.of(scope, table, slots, entries[0]!.presence);
  return guarded(scope, table, { entries, plan: policies?.restrict(plan, commands) ?? plan });
}

function guarded(scope: Scope, table: Table, source: Source): Source {
  if (scope.rights.has(table, "select")) return source;

  const entry = source.entries[0]!;
  entry.presence &&= guardColumn(scope, table, entry.presence, SYSTEM_COLUMN);
  for (const column of entry.columns) {
    column.expr = guardColumn(scope, table, column.expr, (column.expr as Slot).origin![1]);
  }
  return source;
}

/** Refuses a column definition list for a function whose columns are known. */
function checkDefinable(result: t.Type, hasOutputs: boolean, position: number): void {
  const refuse = (problem: string) =>
    syntaxError(`a column definition list is ${problem}`, position);
  if (result.oid === t.record.oid) {
    if (hasOutputs) throw refuse("redundant for a function with OUT parameters");
  } else if (result.fields) {
    throw refuse("redundant for a function returning a named composite type");
  } else throw refuse('only allowed for functions returning "record"');
}

function definedFields(scope: Scope, columns: AliasColumn[]): t.Field[] {
  return columns.map(({ name, type: written, collation }, i) => {
    if (!scope.stored && columns.findIndex((column) => column.name === name) < i) {
      throw new SqlError("42701", `column name "${name}" specified more than once`);
    }
    const { type, typmod } = scope.type(written!);
    const key = collation && bindCollation(scope, collation, type);
    return { name, type: withCollation(scope.backend, type, key), typmod };
  });
}

/** Refuses a column definition list in the alias where it would not describe all columns of one call. */
function checkAliasDefinitions(item: Of<FromItem, "functions">, callCount: number): void {
  const hint = "Write each list after its own function, within ROWS FROM (...).";
  if (callCount > 1) {
    const form = item.calls.length > 1
      ? "ROWS FROM() with multiple functions"
      : "UNNEST() with multiple arguments";
    throw new SqlError("42601", `${form} cannot have a column definition list`, { hint });
  }
  if (item.definitions?.[0]?.length) {
    throw syntaxError("multiple column definition lists are not allowed for the same function");
  }
  if (item.ordinality) {
    throw new SqlError("42601", "WITH ORDINALITY cannot be used with a column definition list", {
      hint,
    });
  }
}

/** The calls of an item, each with its column definitions. UNNEST is called once for each array. */
function callsOf(
  scope: Scope,
  item: Of<FromItem, "functions">,
): { node: Expression; columns: AliasColumn[] }[] {
  const calls = item.calls.flatMap((node, i) => {
    const columns = item.definitions?.[i] ?? [];
    const isSplit = node.kind === "call" && node.name.name === "unnest" && node.args.length > 1 &&
      columns.length === 0;
    const nodes: Expression[] = isSplit
      ? node.args.map((arg) => ({ ...node, args: [arg] }))
      : [node];
    return nodes.map((node) => ({ node, columns }));
  });

  const columns = item.alias?.columns.filter(({ type }) => type) ?? [];
  if (columns.length === 0) return calls;
  // A stored view may have the forms that are refused.
  if (!scope.stored) checkAliasDefinitions(item, calls.length);
  return calls.map(({ node }) => ({ node, columns }));
}

function tableFunction(
  scope: Scope,
  node: Expression,
  defined: t.Field[],
): { call: SetCall; type: t.Type; output: string | undefined } {
  const single = (expr: Expr): SetCall => ({
    name: columnName(node) ?? "",
    run: (value) => [value],
    strict: false,
    volatile: false,
    isScalar: true,
    args: [expr],
    slots: [],
  });
  const ofValue = (expr: Expr) => {
    if (defined.length > 0 && !scope.stored) checkDefinable(expr.type, false, node.pos);
    // A stored view keeps the row's own fields.
    const isDefined = defined.length > 0 && !(scope.stored && expr.type.fields);
    return {
      call: single(expr),
      type: isDefined && expr.type.oid === t.record.oid ? recordOf(defined) : expr.type,
      output: undefined,
    };
  };
  if (node.kind !== "call") return ofValue(resolveUnknown(scope, scope.analyzeExpr(node)));
  const resolved = resolveCallOrCast(scope, node);
  if ("cast" in resolved) {
    scope.trace?.exprs.set(node, resolved.cast);
    return ofValue(resolved.cast);
  }

  const { result } = resolved.site;
  if (defined.length > 0 && !scope.stored) {
    checkDefinable(result, resolved.fn.columns !== undefined, node.pos);
  }
  if (defined.length === 0 && result === t.record) {
    throw syntaxError(
      'a column definition list is required for functions returning "record"',
      node.pos,
    );
  }
  if (defined.length > 0) resolved.site = { ...resolved.site, result: recordOf(defined) };
  const call = setCall(node, resolved) ?? single(buildCall(scope, node, resolved));
  return { call, type: resolved.site.result, output: resolved.fn.columns?.[0]?.name };
}

export function functionsPlan(
  input: Plan,
  calls: SetCall[],
  ordinality: Slot,
): Of<Plan, "functions"> {
  return {
    kind: "functions",
    inputs: [input],
    calls,
    slots: [ordinality.slot, ...calls.flatMap(({ slots }) => slots)],
  };
}

/** The fields of a named row type are the columns of its table, which stored SQL depends on by number. */
function asColumnsOf(scope: Scope, type: t.Type, slots: Slot[]): Slot[] {
  const table = type.fields && (scope.stored ?? scope.recording) &&
    scope.backend.catalog.typeOwner(type.oid);
  if (!table || !isTable(table)) return slots;
  const names = visibleNames(scope, table);
  return liveColumns(table).map((column, i): Slot => ({
    ...slots[i]!,
    name: names[column]!,
    origin: [table.oid, column],
  })).filter(({ name }) => name);
}

function functionsItem(scope: Scope, item: Of<FromItem, "functions">): Source {
  const nodes = callsOf(scope, item);
  const outputs: Slot[] = [];
  let rowType: t.Type | undefined;
  const calls = nodes.map(({ node, columns }) => {
    const defined = definedFields(scope, columns);
    const { call, type, output } = tableFunction(scope.in("functions in FROM"), node, defined);
    if (nodes.length === 1 && type.fields && type.oid !== t.record.oid) rowType = type;
    const fields = type.fields ??
      [{ name: output || (nodes.length === 1 && item.alias?.name) || call.name, type, typmod: -1 }];
    const slots = fields.map((field) => scope.newSlot(field.type, field.name, field.typmod));
    outputs.push(...asColumnsOf(scope, type, slots));
    return { ...call, slots: slotNumbers(slots), expand: type.fields };
  });
  const presence = scope.newSlot(t.int8, "ordinality");
  if (item.ordinality) outputs.push(presence);
  const entry = {
    name: calls[0]!.name,
    columns: outputs.map((expr) => ({ name: expr.name, expr })),
    presence,
    computed: true,
    unlockable: "function" as const,
    rowType,
    scalar: outputs.length === 1 && !calls[0]!.expand,
  };
  const plan = functionsPlan(SINGLE_ROW, calls, presence);
  return named(scope, { ...plan, alias: item.alias?.name ?? entry.name }, entry, item.alias);
}

export function combineEntries(
  left: readonly RangeEntry[],
  right: readonly RangeEntry[],
): RangeEntry[] {
  for (const { name, table } of right) {
    const rival = name !== undefined && left.find((entry) => entry.name === name);
    const areNamesakes = rival && table?.name === name && rival.table?.name === name &&
      rival.table !== table;
    if (rival && !areNamesakes) {
      throw new SqlError("42712", `table name "${name}" specified more than once`);
    }
  }
  return [...left, ...right];
}

function usingColumn(scope: Scope, columns: NamedExpr[], name: string, side: string): Expr {
  const [found, second] = columns.filter((column) => column.name === name);
  if (!found) {
    throw new SqlError(
      "42703",
      `column "${name}" specified in USING clause does not exist in ${side} table`,
    );
  }
  if (second) {
    throw new SqlError(
      "42702",
      `common column name "${name}" appears more than once in ${side} table`,
    );
  }
  return reference(scope, found.expr);
}

/** The value of a shared column. It comes from a side that every row has, without a cast if possible. */
function sharedValue(scope: Scope, { type }: Of<FromItem, "join">, pair: Expr[]): Expr {
  const unified = unify(scope, pair, "JOIN/USING");
  const present = unified.args.filter((_, side) =>
    type === "inner" || type === (side === 0 ? "left" : "right")
  );
  return present.find((expr) => pair.includes(expr)) ?? present[0] ??
    { kind: "coalesce", ...unified };
}

function joinColumns(scope: Scope, item: Of<FromItem, "join">, sides: Source[]) {
  const repeated = firstRepeat(item.using ?? []);
  if (repeated) {
    throw new SqlError("42701", `column name "${repeated}" appears more than once in USING clause`);
  }

  const visible = sides.map(({ entries }) =>
    entries.flatMap((entry) => entry.qualifiedOnly ? [] : entry.columns)
  );
  const shared = item.natural
    ? visible.map((columns) => columns.map(({ name }) => name)).reduce((a, b) =>
      a.filter((name) => b.includes(name))
    )
    : item.using ?? [];
  const pairs = new Map(
    shared.map((name) => [
      name,
      ["left", "right"].map((side, at) => usingColumn(scope, visible[at]!, name, side)),
    ]),
  );

  const merged = Array.from(
    pairs,
    ([name, pair]): NamedExpr => ({ name, expr: sharedValue(scope, item, pair) }),
  );
  return {
    merged,
    conditions: Array.from(
      pairs.values(),
      (pair): Expr => applyOperator(unqualifiedScope(scope, item), "=", pair),
    ),
    columns: merged.concat(visible.flat().filter(({ name }) => !pairs.has(name))),
  };
}

function joinPlan(
  { type }: Of<FromItem, "join">,
  left: Plan,
  right: Plan,
  conditions: Expr[],
): Plan {
  if (type === "inner" || type === "left") return join(type, left, right, conditions);
  const outputs = outputsOf(left);
  const lateral = freeReferences(right).find(({ slot }) => outputs.includes(slot));
  if (lateral) {
    throw new SqlError(
      "42P10",
      `invalid reference to FROM-clause entry for table "${lateral.relation}"`,
      {
        position: lateral.pos,
        detail: "LATERAL cannot look across a RIGHT or FULL join.",
      },
    );
  }
  return type === "right"
    ? join("left", right, left, conditions)
    : { kind: "fullJoin", inputs: [left, right], slots: [], conditions, keys: [], probes: [] };
}

function joinItem(scope: Scope, item: Of<FromItem, "join">): Source {
  const side = (inner: Scope, node: FromItem, nullable: boolean): Source => {
    if (!nullable) return analyzeFromItem(inner, node);
    const { plan, entries } = analyzeFromItem(inner.with({ barrier: "an outer join" }), node);
    return { plan, entries: entries.map((entry) => ({ ...entry, nullable })) };
  };
  const left = side(scope, item.left, item.type === "right" || item.type === "full");
  const right = side(
    scope.with({ entries: [...scope.entries, ...left.entries] }),
    item.right,
    item.type === "left" || item.type === "full",
  );
  const both = combineEntries(left.entries, right.entries);
  const { conditions, merged, columns } = joinColumns(scope, item, [left, right]);
  scope.trace?.merged.set(item, merged);
  const on = item.on &&
    condition(scope.with({ entries: both }).in("JOIN conditions"), item.on, "JOIN/ON");
  const plan = joinPlan(item, left.plan, right.plan, on ? conjuncts(on) : conditions);
  if (item.alias) return named(scope, plan, { name: undefined, columns }, item.alias);
  const qualified = combineEntries(
    both,
    item.usingAlias ? [{ name: item.usingAlias, columns: merged, unlockable: "join" }] : [],
  );
  return {
    plan,
    entries: [...qualified.map((entry) => ({ ...entry, qualifiedOnly: true })), {
      name: undefined,
      columns,
    }],
  };
}

/** The entries of `scope` are those that a lateral item can see. */
export function analyzeFromItem(scope: Scope, item: FromItem): Source {
  const source = sourceOf(scope, item);
  scope.trace?.entries.set(item, source.entries.at(-1)!);
  return source;
}

function sourceOf(scope: Scope, item: FromItem): Source {
  switch (item.kind) {
    case "table": {
      const { plan, entries } = transitionItem(scope, item) ?? tableItem(scope, item);
      return { entries, plan: item.sample ? sampled(scope, plan, entries[0]!, item.sample) : plan };
    }
    case "functions":
      return functionsItem(scope, item);
    case "join":
      return joinItem(scope, item);
    case "subquery": {
      const outer = scope.in("FROM clause of their own query level");
      return derivedTable(
        scope,
        (item.lateral ? outer : outer.with({ entries: [] })).analyzeQuery(
          withLocking(scope, item.alias?.name, item.query),
        ),
        { name: undefined },
        item.alias,
      );
    }
  }
}

export function analyzeFrom(scope: Scope, items: FromItem[]): Source {
  return items.reduce<Source>(({ plan, entries }, item) => {
    const next = analyzeFromItem(scope.with({ entries }), item);
    return {
      plan: plan === SINGLE_ROW ? next.plan : { ...join("inner", plan, next.plan), isOfList: true },
      entries: combineEntries(entries, next.entries),
    };
  }, { plan: SINGLE_ROW, entries: [] });
}

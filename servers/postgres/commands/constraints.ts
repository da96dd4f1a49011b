// Indexes and constraints.
import { condition } from "../analyzer/coercion.ts";
import { tableEntry } from "../analyzer/columns.ts";
import { analyzeExpr, columnName } from "../analyzer/expressions.ts";
import { requireImmutable } from "../analyzer/immutability.ts";
import { analyzeQuery } from "../analyzer/queries.ts";
import type { Scope } from "../analyzer/scope.ts";
import { SYSTEM_COLUMNS, systemColumnIndexed } from "../analyzer/system_columns.ts";
import { recordingScope, rootScope } from "../analyzer/stored.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { persistenceOf } from "../catalog/dependencies.ts";
import { findTable } from "../catalog/find_table.ts";
import { childrenOf } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import type {
  Constraint,
  ForeignKey,
  Index,
  IndexKey,
  StoredSql,
  Table,
} from "../catalog/objects.ts";
import { permissionDenied } from "../catalog/rights.ts";
import { constraintDefinition } from "../deparser/definitions.ts";
import { rowFunction } from "../executor/compiler.ts";
import { exclusionGuard } from "../executor/exclusion.ts";
import { ForeignKeyGuard, keyConversion } from "../executor/foreign_keys.ts";
import { indexAccess } from "../executor/indexes.ts";
import { leavesOf } from "../executor/partitions.ts";
import { CompiledQuery } from "../executor/query.ts";
import { tableWriter } from "../executor/table_writer.ts";
import { contains } from "../plan/expr.ts";
import type { Row } from "../plan/rows.ts";
import { enforce, type Refusal } from "../refusals.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { completeTuple } from "../state/missing_values.ts";
import type { Task } from "../state/wait.ts";
import { Cursor, difference } from "../storage/btree.ts";
import { heapOf, type Tuple } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { query } from "../syntax/queries.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type {
  ConstraintDefinition,
  Definition,
  IndexKeyDefinition,
} from "../syntax/statement_ast.ts";
import { record } from "../types/mod.ts";
import {
  changeColumn,
  claimTable,
  findOwnTable,
  generateName,
  newPlace,
  refuseWhileRead,
  relationAt,
  saveObject,
  skipping,
} from "./catalog_changes.ts";
import { inCategory } from "../types/categories.ts";
import type { CommandContext } from "./context.ts";
import { admitWriters, awaitUsers } from "./lock_levels.ts";
import { changedOptions, checkClassOptions } from "./options.ts";
import { refuseInBlock } from "./transactions.ts";
import { refuseVirtual, refuseVirtualKeys } from "./generated_columns.ts";
import { addNotNull, refuseInvalidNotNull } from "./not_null.ts";
import { needsVersion } from "../versions.ts";
import {
  checkExclusionOperator,
  INDEX_METHODS,
  isDefaultClass,
  resolveClass,
} from "./key_classes.ts";
import { classOwner } from "../catalog/extension_classes.ts";
import { classesWithin } from "../catalog/default_classes.ts";
import type { Expr } from "../plan/expr.ts";
import { keyColumn } from "../catalog/index_columns.ts";
import { isLenient } from "../types/collation.ts";

/** Whether an index method is built in, or belongs to an extension that is installed. */
export function hasIndexMethod(
  { catalog }: Pick<CommandContext, "catalog">,
  method: string,
): boolean {
  const extension = /^(?:ivfflat|hnsw)$/.test(method) ? "vector" : method === "bloom" && method;
  return extension ? catalog.provides({ extension }) : INDEX_METHODS.has(method);
}
const MAX_INDEX_KEYS = 32;

/** The scope of a stored expression over one row of a table. `kind` names it in messages. */
export function rowScope(
  backend: CommandContext,
  table: Table,
  sql: string,
  kind: string,
): [Scope, StoredSql] {
  const root = recordingScope(backend, sql);
  return [
    root.with({ entries: [tableEntry(root, table).entry], standalone: kind, clause: `${kind}s` }),
    { ...root.recording, table: table.name },
  ];
}

function keyColumns(table: Table, names: string[], role: string): number[] {
  return names.map((name, i) => {
    const index = table.columns.findIndex((column) => column.name === name && !column.dropped);
    if (index < 0 && SYSTEM_COLUMNS.has(name) && role === "named in key") {
      throw systemColumnIndexed();
    }
    if (index < 0) throw new SqlError("42703", `column "${name}" ${role} does not exist`);
    if (names.indexOf(name) < i) {
      throw new SqlError("42701", `column "${name}" appears twice in a key`);
    }
    return index;
  });
}

/** Refuses an index that PostgreSQL's access method does not support. */
function checkMethod(backend: CommandContext, index: Index): void {
  const { method, keys } = index;
  if (keys.length > 1 && /^(?:hash|spgist)$/.test(method)) {
    throw new SqlError("0A000", `access method "${method}" does not support multicolumn indexes`);
  }
  if (index.include.length > 0 && !/^(?:btree|gist|spgist)$/.test(method)) {
    throw new SqlError("0A000", `access method "${method}" does not support included columns`);
  }
  if (
    (method !== "gist" && method !== "gin") ||
    backend.catalog.provides({ extension: `btree_${method}` })
  ) return;
  const scalar = indexAccess(backend, index).keys.find(({ type }, i) =>
    inCategory(type, "boolean", "datetime", "enum", "numeric", "string", "timespan") &&
    !keys[i]!.operatorClass
  );
  if (scalar) {
    throw new SqlError(
      "42704",
      `data type ${scalar.type.sqlName} has no default operator class for access method "${method}"`,
      {
        hint: "Name an operator class in the index, or give this type a default one.",
      },
    );
  }
}

/** Saves an index, which is not filled yet. */
export function saveIndex(backend: CommandContext, index: Index): Index {
  refuseVirtualKeys(backend.catalog.get(index.parent), index);
  if (index.keys.length > MAX_INDEX_KEYS) {
    throw new SqlError("54011", `cannot use more than ${MAX_INDEX_KEYS} columns in an index`);
  }
  saveObject(
    backend,
    { ...backend.catalog.get(index.parent), layout: backend.database.newOid() },
    "share",
  );
  const owners = index.keys.map((key) => classOwner(backend.catalog, index.method, key));
  if (index.unique && owners.some((owner) => owner?.kind === "operator class")) {
    throw unsupported("a unique index with an operator class of your own");
  }
  indexAccess(backend, saveObject(backend, index)).checkKeyTypes();
  checkMethod(backend, index);
  return index;
}

function* addIndex(backend: CommandContext, index: Index): Task<Index> {
  yield* indexAccess(backend, saveIndex(backend, index)).fill();
  return index;
}

/** Fills an index while other sessions run. With `concurrently`, they may also write to its table. */
export function* fillIndex(backend: CommandContext, index: Index, concurrently: boolean): Task {
  const access = indexAccess(backend, index);
  // PostgreSQL computes a constant condition even if there is no row.
  if (access.where && !contains(access.where, ({ kind }) => kind === "slot")) {
    rowFunction(rootScope(backend), [], [access.where])([]);
  }
  if (!concurrently) return void (yield* access.fill());
  const excludeWriters = admitWriters(backend, index.parent);
  // The second pass leaves little for the last one, during which writers wait.
  const heap = yield* access.catchUp(yield* access.fill());
  yield* excludeWriters();
  yield* access.catchUp(heap);
}

/** Drops a COLLATE clause that names the collation which its operand has anyway. */
function withoutNeedlessCollation(expr: Expr): Expr {
  if (expr.kind !== "call" || !expr.id.startsWith("COLLATE ")) return expr;

  const operand = expr.args[0]!;
  const own = operand.type.collation?.name ?? "default";
  return own === expr.type.collation?.name ? operand : expr;
}

function indexKey(
  backend: CommandContext,
  table: Table,
  method: string,
  { expr: { sql, node }, orderOption, operatorClass, ...rest }: IndexKeyDefinition,
): IndexKey {
  if (orderOption && method !== "btree") {
    throw new SqlError(
      "0A000",
      `access method "${method}" does not support ${orderOption} options`,
    );
  }
  const [scope, stored] = rowScope(backend, table, sql, "index expression");
  const expr = analyzeExpr(scope, node);
  requireImmutable(backend, expr, "functions in index expression must be marked IMMUTABLE");
  if (expr.type.oid === record.oid) {
    throw new SqlError("42P16", `column "${columnName(node) ?? "expr"}" has pseudo-type record`);
  }

  const column = withoutNeedlessCollation(expr);
  const key: IndexKey = { ...rest, source: column.kind === "slot" ? column.origin![1] : stored };
  const defaults = classesWithin(backend.catalog, expr.type);
  if (column.kind !== "slot" && defaults.length > 0) key.classType = expr.type.oid;
  if (!operatorClass) return key;
  const owner = resolveClass(backend, method, operatorClass, expr.type);
  if (owner === 0 && key.classOptions) {
    checkClassOptions(backend.version, method, operatorClass.name, key.classOptions);
  }
  const isImplied = owner === 0 && !key.classOptions &&
    isDefaultClass(backend, method, operatorClass.name, expr.type);
  if (isImplied || defaults.some(({ oid }) => oid === owner)) return key;
  return { ...key, operatorClass: operatorClass.name, classOwner: owner };
}

/** Numbers the names of an index's columns that repeat: `lower`, `lower1`. */
function distinctNames(names: string[]): string[] {
  const chosen = new Set<string>();
  for (const name of names) {
    let number = 0;
    while (chosen.has(name + (number || ""))) number++;
    chosen.add(name + (number || ""));
  }
  return [...chosen];
}

/** CREATE INDEX as a part of another command. */
export function* createIndex(
  backend: CommandContext,
  node: Of<Definition, "createIndex">,
  target?: Table,
): Task<Index | undefined> {
  const index = defineIndex(backend, node, target);
  if (index) yield* indexAccess(backend, index).fill();
  return index;
}

/** Checks and saves a new index, which is not filled yet. */
export function defineIndex(
  backend: CommandContext,
  node: Of<Definition, "createIndex">,
  target?: Table,
): Index | undefined {
  const { method, unique, nullsNotDistinct } = node;
  if (node.concurrently) refuseInBlock(backend, "CREATE INDEX CONCURRENTLY");
  if (!hasIndexMethod(backend, method)) throw unsupported(`access method "${method}"`);
  if (unique && method !== "btree") {
    throw new SqlError("0A000", `access method "${method}" does not support unique indexes`);
  }
  // The copy of an index needs no rights on its `target`, such as a partition of another role.
  const table = target ?? findOwnTable(backend, node.table, "table", "materialized view");
  if (node.concurrently && table.partitionKey) {
    throw new SqlError(
      "0A000",
      `cannot create index on partitioned table "${table.name}" concurrently`,
    );
  }
  if (node.concurrently) awaitUsers(backend, table, "writers");
  claimTable(backend, table, "CREATE INDEX", "share");
  refuseWhileRead(backend, table.oid, "CREATE INDEX");
  const name = node.name ??
    generateName(
      backend,
      table,
      distinctNames([
        ...node.keys.map(({ expr }) => columnName(expr.node) ?? "expr"),
        ...node.include,
      ]),
      "idx",
    );
  const place = newPlace(backend, name, table.schema, table.oid);
  if (node.ifNotExists && relationAt(backend, place)) {
    return skipping(backend, "42P07", `relation "${name}" already exists`);
  }
  const [scope, where] = node.where
    ? rowScope(backend, table, node.where.sql, "index predicate")
    : [];
  if (scope) {
    requireImmutable(
      backend,
      condition(scope, node.where!.node, "WHERE"),
      "functions in index predicate must be marked IMMUTABLE",
    );
  }
  return saveIndex(backend, {
    kind: "index",
    ...place,
    method,
    unique,
    nullsNotDistinct,
    where,
    options: changedOptions(backend.version, "index", node.options),
    incomplete: node.table.only && table.partitionKey &&
      childrenOf(backend.catalog, table).length > 0,
    keys: node.keys.map((key) => indexKey(backend, table, method, key)),
    include: keyColumns(table, node.include, "named in key"),
  });
}

function common(
  backend: CommandContext,
  table: Table,
  node: ConstraintDefinition,
  columns: string[],
  label: string,
) {
  const place = newPlace(
    backend,
    node.name ?? generateName(backend, table, columns, label),
    0,
    table.oid,
  );
  return {
    kind: "constraint",
    ...place,
    deferrable: node.deferrable,
    deferred: node.deferred,
    valid: !node.notValid && !node.notEnforced,
    notEnforced: node.notEnforced || undefined,
    comment: node.comment,
  } as const;
}

function check(
  backend: CommandContext,
  table: Table,
  node: Of<ConstraintDefinition, "check">,
): Constraint {
  if (node.deferrable) throw new SqlError("0A000", "CHECK constraints cannot be marked DEFERRABLE");
  if (node.noInherit && table.partitionKey) {
    throw new SqlError(
      "42P16",
      `cannot add NO INHERIT constraint to partitioned table "${table.name}"`,
    );
  }
  const [scope, expr] = rowScope(backend, table, node.expr.sql, "check constraint");
  condition(scope, node.expr.node, "CHECK");
  const columns = [...new Set(expr.uses.flatMap(([, column]) => column ?? []))];
  return {
    ...common(
      backend,
      table,
      node,
      columns.length === 1 ? [table.columns[columns[0]!]!.name] : [],
      "check",
    ),
    type: "check",
    columns,
    noInherit: node.noInherit,
    expr,
  };
}

/** The columns of a unique index that a constraint can rest on; none for any other index. */
export function uniqueColumns({ unique, where, keys }: Index): number[] {
  const columns = keys.map(keyColumn);
  return unique && !where && columns.every((column) => column !== undefined) ? columns : [];
}

function* keyIndex(
  backend: CommandContext,
  table: Table,
  node: Of<ConstraintDefinition, "key">,
  name: string,
): Task<Index> {
  if (node.index !== undefined) {
    const index = backend.catalog.children(table.oid, "index").find((one) =>
      one.name === node.index
    );
    if (!index) throw new SqlError("42704", `index "${node.index}" does not exist`);
    if (uniqueColumns(index).length === 0) {
      const problem = !index.unique
        ? `"${index.name}" is not a unique index`
        : index.where
        ? `"${index.name}" is a partial index`
        : `index "${index.name}" contains expressions`;
      throw new SqlError("42809", problem);
    }
    const unusual = index.keys.findIndex(({ source, descending, nullsFirst }) =>
      typeof source !== "number" || descending || nullsFirst
    );
    if (unusual >= 0) {
      throw new SqlError(
        "42809",
        `index "${index.name}" column number ${unusual + 1} does not have default sorting behavior`,
        { detail: "The index of a key ascends, with its nulls last." },
      );
    }
    if (table.partitionKey) {
      throw new SqlError(
        "0A000",
        "ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables",
      );
    }
    if (name !== index.name) {
      const message =
        `ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index "${index.name}" to "${name}"`;
      backend.notice("NOTICE", "00000", message);
    }
    return saveObject(backend, { ...index, name });
  }
  const keys = keyColumns(table, node.columns, "named in key").map((source) => ({
    source,
    descending: false,
    nullsFirst: false,
  }));
  return yield* addIndex(backend, {
    kind: "index",
    ...newPlace(backend, name, table.schema, table.oid),
    method: "btree",
    options: changedOptions(backend.version, "index", node.options),
    unique: true,
    nullsNotDistinct: node.nullsNotDistinct,
    keys,
    include: keyColumns(table, node.include, "named in key"),
  });
}

/** The index of a key WITHOUT OVERLAPS, which excludes equal values with overlapping periods. */
function* periodIndex(
  backend: CommandContext,
  table: Table,
  node: Of<ConstraintDefinition, "key">,
  name: string,
): Task<Index> {
  const sources = keyColumns(table, node.columns, "named in key");
  if (sources.length < 2) {
    throw new SqlError("42601", "constraint using WITHOUT OVERLAPS needs at least two columns");
  }
  const period = backend.catalog.field(table.columns[sources.at(-1)!]!);
  if (period.type.category !== "R") {
    throw new SqlError(
      "42804",
      `column "${period.name}" in WITHOUT OVERLAPS is not a range or multirange type`,
    );
  }
  const index = yield* addIndex(backend, {
    kind: "index",
    ...newPlace(backend, name, table.schema, table.oid),
    method: "gist",
    options: changedOptions(backend.version, "index", node.options),
    unique: false,
    nullsNotDistinct: false,
    keys: sources.map((source) => ({ source, descending: false, nullsFirst: false })),
    include: keyColumns(table, node.include, "named in key"),
    exclusion: sources.map((_, i) => i < sources.length - 1 ? "=" : "&&"),
  });
  yield* exclusionGuard(indexAccess(backend, index))!.validate();
  return index;
}

export function primaryKeyOf({ catalog }: CatalogContext, table: Table): Constraint | undefined {
  return catalog.children(table.oid, "constraint").find(({ type }) => type === "primary");
}

function* key(
  backend: CommandContext,
  table: Table,
  node: Of<ConstraintDefinition, "key">,
): Task<Constraint> {
  if (node.primary && primaryKeyOf(backend, table)) {
    throw new SqlError("42P16", `multiple primary keys for table "${table.name}" are not allowed`);
  }
  const head = common(
    backend,
    table,
    { ...node, name: node.name ?? node.index },
    node.primary ? [] : [...node.columns, ...node.include],
    node.primary ? "pkey" : "key",
  );
  refuseVirtual(
    table,
    keyColumns(table, node.columns, "named in key"),
    node.primary ? "primary keys" : "unique constraints",
  );
  const index = yield* (node.period ? periodIndex : keyIndex)(backend, table, node, head.name);
  const columns = index.keys.map(({ source }) => source as number);
  if (node.primary) {
    for (const column of columns) {
      refuseInvalidNotNull(table, column);
      changeColumn(backend, table.oid, column, { notNull: true });
    }
  }
  return {
    ...head,
    type: node.primary ? "primary" : "unique",
    columns,
    index: index.oid,
    period: node.period || undefined,
  };
}

/** The operators of order, position and containment. */
const ONE_WAY_OPERATOR = /^(?:[<>]{1,2}=?|@>|<@|&[<>])$/;

function* exclusion(
  backend: CommandContext,
  table: Table,
  node: Of<ConstraintDefinition, "exclusion">,
): Task<Constraint> {
  if (table.partitionKey && backend.version < 17) {
    throw needsVersion(
      new SqlError("0A000", "exclusion constraints are not supported on partitioned tables"),
      17,
    );
  }
  const symbols = node.operators.map(({ name }) => name);
  const odd = symbols.find((one) => !["=", "<>", "&&", "-|-", "~="].includes(one));
  if (odd && ONE_WAY_OPERATOR.test(odd)) {
    throw new SqlError("42809", `operator ${odd} is not commutative`);
  }
  if (odd) throw unsupported(`operator ${odd} in an exclusion constraint`);
  const head = common(
    backend,
    table,
    node,
    distinctNames(node.keys.map(({ expr }) => columnName(expr.node) ?? "expr")),
    "excl",
  );
  const plain = defineIndex(backend, {
    ...node,
    kind: "createIndex",
    name: head.name,
    table: { name: table.name, schema: backend.catalog.get(table.schema).name },
    unique: false,
    concurrently: false,
    ifNotExists: false,
    nullsNotDistinct: false,
  })!;
  for (const [i, { type }] of indexAccess(backend, plain).keys.entries()) {
    checkExclusionOperator(backend, node.method, node.operators[i]!, type);
  }
  const index = saveObject(backend, { ...plain, exclusion: symbols });
  yield* indexAccess(backend, index).fill();
  yield* exclusionGuard(indexAccess(backend, index))!.validate();
  return {
    ...head,
    type: "exclusion",
    index: index.oid,
    columns: index.keys.map(({ source }) => source).filter((source) => typeof source === "number"),
  };
}

/**
 * Checks the types of a foreign key and, unless it is NOT VALID, the existing rows. Policies apply
 * only with `isFirstCheck`, since PostgreSQL may skip the check of a key that was valid before.
 */
export function* validateForeignKey(
  backend: CommandContext,
  key: ForeignKey,
  { isFirstCheck = false } = {},
): Task {
  const { catalog } = backend;
  key.columns.forEach((column, i) => {
    const from = catalog.field(catalog.get(key.parent).columns[column]!);
    const to = catalog.field(catalog.get(key.target).columns[key.targetColumns[i]!]!);
    if (keyConversion(backend, from.type, to.type)) return;
    const subject = backend.version >= 18
      ? `"${from.name}" here and "${to.name}" in the referenced table`
      : `"${from.name}" and "${to.name}"`;
    throw new SqlError("42804", `foreign key constraint "${key.name}" cannot be implemented`, {
      detail:
        `The columns ${subject} cannot be compared: their types are ${from.type.sqlName} and ` +
        `${to.type.sqlName}.`,
    });
  });
  const guard = new ForeignKeyGuard(backend, key, tableWriter);
  if (!key.valid) return;

  if (isFirstCheck && isValidatedUnderPolicies(backend, key) && guard.hasReferences()) {
    const orphan = yield* visibleOrphan(backend, key);
    if (orphan) guard.refuseOrphan(orphan);
  } else if (!(yield* guard.isPlainlyValid())) {
    yield* checkEachRow(backend, guard);
  }
}

/**
 * Whether policies apply to the validation of a foreign key, as they do for an owner under FORCE
 * ROW LEVEL SECURITY. Any other validation, and the later checks of the key, see all rows.
 */
function isValidatedUnderPolicies({ names }: CommandContext, key: ForeignKey): boolean {
  const { catalog, rights } = names;
  const child = catalog.get(key.parent);
  const parent = catalog.get(key.target);
  const restricted = [child, parent].filter((table) => rights.isRestricted(table));

  return !key.period && restricted.length > 0 && restricted.every((table) => rights.owns(table)) &&
    rights.hasOnColumns(child, "select", key.columns) &&
    rights.hasOnColumns(parent, "select", key.targetColumns);
}

/** The key of a row that the current role sees, and whose parent it does not see. */
function* visibleOrphan(backend: CommandContext, key: ForeignKey): Task<Row | undefined> {
  const { catalog, names, version } = backend;
  const child = catalog.get(key.parent);
  const parent = catalog.get(key.target);
  const from = (table: Table) => `${table.partitionKey ? "" : "ONLY"} ${names.print(table, true)}`;
  const nameOf = (table: Table, column: number) => quoteIdentifier(table.columns[column]!.name);

  const columns = key.columns.map((column) => `c.${nameOf(child, column)}`);
  const matches = key.targetColumns.map((column, i) =>
    `p.${nameOf(parent, column)} = ${columns[i]}`
  );
  const sql = `SELECT ${columns.join()} FROM ${from(child)} c
    WHERE pg_catalog.num_nonnulls(${columns.join()}) >= ${key.matchFull ? 1 : columns.length}
    AND NOT EXISTS (SELECT FROM ${from(parent)} p WHERE ${matches.join(" AND ")}) LIMIT 1`;

  const scope = rootScope(backend);
  const relation = analyzeQuery(scope, parseWhole(sql, query, version));
  const [orphan] = yield* new CompiledQuery(scope, relation).execute();
  return orphan;
}

/** Under VALIDATE CONSTRAINT, others may change rows during the pauses. */
function* checkEachRow(backend: CommandContext, guard: ForeignKeyGuard): Task {
  const { catalog, scheduler, transaction } = backend;
  const table = catalog.get(guard.key.parent), heap = heapOf(table.oid);
  const check = (tuple: Tuple) =>
    backend.complete(guard.checkParent(completeTuple(backend, table, tuple).values));

  const rows = transaction.latest(heap);
  for (let cursor = new Cursor(rows), tuple; (tuple = cursor.next());) {
    if (transaction.isLatest(table, tuple)) check(tuple);
    if ((scheduler.fuel -= 8) < 0) yield* scheduler.pause();
  }

  // An update that leaves the key as it is has not been checked by anybody.
  for (const tuple of difference(transaction.latest(heap), rows, heap.compare)) check(tuple);
}

/** A table cannot reference one that may lose its rows sooner. */
export function checkPersistence({ catalog }: CatalogContext, table: Table, target: Table): void {
  const [own, other] = [table, target].map((one) => persistenceOf(catalog, one));
  if (own === other || (own === "unlogged" && other === "permanent")) return;
  throw new SqlError(
    "42P16",
    `constraints on ${own} tables may reference only ${
      own === "unlogged" ? "permanent or " : ""
    }${own} tables`,
  );
}

/** The referencing or the referenced end of a foreign key. */
interface KeyEnd {
  table: Table;
  columns: number[];
  hasPeriod: boolean;
}

interface KeyEnds {
  from: KeyEnd;
  to: KeyEnd;
  index: Index | undefined;
}

/** The ends must have the same shape, and an index must make the referenced end unique. */
const MISMATCHED_ENDS: Refusal<KeyEnds>[] = [
  {
    code: "42830",
    when: ({ from, to }) => from.hasPeriod && !to.hasPeriod,
    message: "foreign key uses PERIOD on the referencing table but not the referenced table",
  },
  {
    code: "42830",
    when: ({ from, to }) => to.hasPeriod && !from.hasPeriod,
    message: "foreign key uses PERIOD on the referenced table but not the referencing table",
  },
  {
    code: "42830",
    when: ({ from, index }) => index?.exclusion && !from.hasPeriod,
    message: "foreign key must use PERIOD when referencing a primary key using WITHOUT OVERLAPS",
  },
  {
    code: "42830",
    when: ({ from, to }) => from.columns.length !== to.columns.length,
    message: "number of referencing and referenced columns for foreign key disagree",
  },
  {
    code: "42830",
    when: ({ index }) => !index,
    message: ({ to }) =>
      `there is no unique constraint matching given keys for referenced table "${to.table.name}"`,
  },
];

/** An end without a list of columns is the table's primary key. */
function keyEnd(
  backend: CommandContext,
  table: Table,
  names: string[] | undefined,
  hasPeriod = false,
): KeyEnd {
  if (names) {
    return {
      table,
      columns: keyColumns(table, names, "referenced in foreign key constraint"),
      hasPeriod,
    };
  }

  const primary = primaryKeyOf(backend, table);
  if (primary) return { table, columns: primary.columns, hasPeriod: Boolean(primary.period) };
  throw new SqlError("42704", `there is no primary key for referenced table "${table.name}"`);
}

/** The index that keeps an end unique at all times. Only a period has a fixed place among the columns. */
function indexBehind(backend: CommandContext, end: KeyEnd): Index | undefined {
  const shape = (columns: number[], hasPeriod: unknown) =>
    `${columns.toSorted()} ${end.hasPeriod && hasPeriod && columns.at(-1)}`;
  return backend.catalog.children(end.table.oid, "index").find((index) => {
    const { constraint, keys } = indexAccess(backend, index);
    if (index.incomplete || constraint?.deferrable) return false;

    // Keys are looked up in the index, so it must have the equality of its columns.
    if (keys.some((key) => key.kind === "call" && [key, ...key.args].some(isLenient))) return false;
    const columns = constraint?.period ? constraint.columns : uniqueColumns(index);
    return shape(columns, constraint?.period) === shape(end.columns, true);
  });
}

/** Checks that the referencing columns can undergo the key's actions. */
function checkActions(
  { table, columns, hasPeriod }: KeyEnd,
  node: Of<ConstraintDefinition, "foreign">,
): void {
  const isGenerated = columns.some((column) => table.columns[column]!.generated);
  const clauses = [
    { clause: "ON UPDATE", action: node.rules.onUpdate, writing: /^set|^cascade/ },
    { clause: "ON DELETE", action: node.rules.onDelete, writing: /^set/ },
  ].filter(({ action }) => action !== "no action");

  for (const { clause, action, writing } of clauses) {
    const subject = `${clause} action for foreign key constraint`;
    if (isGenerated && writing.test(action)) {
      throw new SqlError("42601", `invalid ${subject} containing generated column`);
    }
    if (hasPeriod) throw new SqlError("0A000", `unsupported ${subject} using PERIOD`);
  }

  const outsider = node.resetColumns?.find((name) => !node.columns.includes(name));
  if (outsider === undefined) return;
  throw new SqlError(
    "42P10",
    `column "${outsider}" referenced in ON DELETE SET action must be part of foreign key`,
  );
}

/** Settles each end by itself, and then their fit. */
function* foreignKey(
  backend: CommandContext,
  table: Table,
  node: Of<ConstraintDefinition, "foreign">,
): Task<Constraint> {
  const from = keyEnd(backend, table, node.columns, node.period);
  checkActions(from, node);
  refuseVirtual(table, from.columns, "foreign key constraints");

  const target = findTable(backend, node.target, "table");
  for (const each of [target, ...leavesOf(backend, target)]) {
    backend.transaction.lockTable(each, "share row exclusive");
  }
  checkPersistence(backend, table, target);
  const to = keyEnd(backend, target, node.targetColumns, node.targetPeriod);
  if (!backend.names.rights.hasOnColumns(target, "references", to.columns)) {
    throw permissionDenied(target);
  }

  const index = indexBehind(backend, to);
  enforce(MISMATCHED_ENDS, { from, to, index });

  const key: ForeignKey = {
    ...common(backend, table, node, node.columns, "fkey"),
    ...node.rules,
    type: "foreign",
    columns: from.columns,
    target: target.oid,
    targetColumns: to.columns,
    index: index!.oid,
    period: node.period || undefined,
    resetColumns: node.resetColumns?.map((name) => columnIndex(table, name)),
  };
  if (table.partitionKey && node.notValid && backend.version < 18) {
    throw new SqlError(
      "42809",
      `cannot add NOT VALID foreign key on partitioned table "${table.name}" referencing relation "${target.name}"`,
    );
  }
  yield* validateForeignKey(backend, key, { isFirstCheck: true });
  return key;
}

function mergesWithInherited(
  backend: CommandContext,
  table: Table,
  node: Of<ConstraintDefinition, "check">,
): boolean {
  const old = backend.catalog.children(table.oid, "constraint").find(({ name, copyOf }) =>
    copyOf && name === node.name
  );
  if (
    !old ||
    constraintDefinition(backend, old) !==
      constraintDefinition(backend, check(backend, table, node))
  ) return false;
  backend.notice("NOTICE", "00000", `merging constraint "${old.name}" with inherited definition`);
  saveObject(backend, { ...old, local: true });
  return true;
}

/** A text that is equal for constraints with the same index. Those that LIKE copies are never merged. */
function indexSignature(node: ConstraintDefinition): string | undefined {
  if (node.isCopied || (node.kind !== "key" && node.kind !== "exclusion")) return undefined;
  const keys = node.kind === "key"
    ? [node.columns, node.nullsNotDistinct, node.period]
    : [node.method, node.keys, node.operators, node.where];
  const parts = [...keys, node.include, node.deferrable, node.deferred].map((part) => part || null);
  return JSON.stringify(parts, (member, value) => member === "pos" ? undefined : value);
}

/** Keeps the first of the keys that would have the same index, under the first name that any has. */
function mergeEqualKeys(nodes: ConstraintDefinition[]): ConstraintDefinition[] {
  const keys = new Map<string, ConstraintDefinition>();
  return nodes.flatMap((node) => {
    const signature = indexSignature(node);
    if (signature === undefined) return node;

    const first = keys.get(signature);
    if (first && !(node.kind === "key" && node.primary)) {
      first.name ??= node.name;
      return [];
    }
    const copy = { ...node };
    keys.set(signature, copy);
    return copy;
  });
}

/** Adds constraints, the primary key first and foreign keys last. The caller checks existing rows for CHECK and NOT NULL. */
export function* addConstraints(
  backend: CommandContext,
  oid: number,
  nodes: ConstraintDefinition[],
): Task {
  const rank = (node: ConstraintDefinition) =>
    node.kind === "check" || node.kind === "notNull"
      ? 0
      : node.kind === "foreign"
      ? 3
      : node.kind === "key" && node.primary
      ? 1
      : 2;
  for (const node of mergeEqualKeys(nodes.toSorted((a, b) => rank(a) - rank(b)))) {
    const table = backend.catalog.get(oid);
    if (node.kind === "notNull") {
      addNotNull(backend, table, node);
      continue;
    }
    if (node.kind === "check" && mergesWithInherited(backend, table, node)) continue;
    saveObject(
      backend,
      node.kind === "check"
        ? check(backend, table, node)
        : node.kind === "key"
        ? yield* key(backend, table, node)
        : node.kind === "exclusion"
        ? yield* exclusion(backend, table, node)
        : yield* foreignKey(backend, table, node),
    );
  }
}

// Creating tables, and the changes of columns and rows that other commands build on.
import { coerceToColumn } from "../analyzer/coercion.ts";
import { SYSTEM_COLUMNS } from "../analyzer/system_columns.ts";
import { analyzeExpr } from "../analyzer/expressions.ts";
import { requireImmutable } from "../analyzer/immutability.ts";
import { isPolymorphic } from "../analyzer/overloads.ts";
import { definitionScope, recordingScope, rootScope, storedExpr } from "../analyzer/stored.ts";
import type { Catalog } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { mentioning } from "../catalog/mentions.ts";
import {
  type Column,
  type Index,
  liveColumns,
  type Sequence,
  type StoredSql,
  type Table,
  typeOidOf,
} from "../catalog/objects.ts";
import { exclusionGuard } from "../executor/exclusion.ts";
import { indexAccess } from "../executor/indexes.ts";
import { quoteLiteral } from "../functions/mod.ts";
import { freeReferences } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { noteSize } from "../state/relation_activity.ts";
import { missingValues } from "../state/missing_values.ts";
import type { Task } from "../state/wait.ts";
import { cellsOf, rowOfCells } from "../storage/lazy_row.ts";
import { find } from "../storage/btree.ts";
import type { Expression, Of, Sourced, TableLockMode } from "../syntax/ast.ts";
import { parseWhole } from "../syntax/grammar.ts";
import type {
  ColumnDefinition,
  ConstraintDefinition,
  Definition,
  SequenceOptions,
} from "../syntax/statement_ast.ts";
import { sourcedExpression } from "../syntax/table_elements.ts";
import { builtinType } from "../syntax/type_names.ts";
import * as t from "../types/mod.ts";
import {
  generateName,
  placeRelation,
  requireTypeUsage,
  rowsOf,
  saveObject,
} from "./catalog_changes.ts";
import { addConstraints, rowScope, saveIndex } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { NewRows } from "./new_rows.ts";
import { rewriteLiterals } from "./held_literals.ts";
import { changeParts, holdsType, tablesHolding } from "./held_types.ts";
import { applyLineage, handDown, mergeColumns } from "./inheritance.ts";
import { copyIndexes, copyStatistics, expandLike } from "./like.ts";
import { keepNotNullNames, makeNotNullLocal } from "./not_null.ts";
import { changedOptions } from "./options.ts";
import { alterSequence, INTEGER_TYPES } from "./sequences.ts";
import { checkVirtualExpression, checkVirtualType } from "./generated_columns.ts";
import { findComposite } from "./typed_tables.ts";
import { checkCollation } from "../analyzer/collations.ts";
import { isSerial, SERIALS } from "./serial_types.ts";

const MAX_COLUMNS = 1600;
/** Replaces all rows of a table and rebuilds its indexes. No trigger fires. Other sessions run meanwhile. */
export function* replaceRows(
  backend: CommandContext,
  oid: number,
  given: Iterable<Row> | NewRows,
  mode: TableLockMode = "access exclusive",
): Task {
  // The rows have been taken from a version of the table that must stay the latest during the pauses.
  backend.transaction.lockTable(backend.catalog.get(oid), mode);
  const rows = given instanceof NewRows ? given : yield* NewRows.of(backend, given);
  renewLayout(backend, oid, mode);
  yield* storeRows(backend, oid, rows);
}

function renewLayout(backend: CommandContext, oid: number, mode: TableLockMode): void {
  const layout = backend.database.newOid();
  saveObject(backend, { ...backend.catalog.get(oid), layout, missing: undefined }, mode);
}

/** Like `rewriteRows()` for a table without rows whose keys keep their types. It compiles no index. */
export function rewriteEmptyTable(backend: CommandContext, oid: number): void {
  const { catalog, transaction: { writes } } = backend;
  renewLayout(backend, oid, "access exclusive");
  writes.clear(oid);
  noteSize(backend, oid, undefined);
  for (const index of catalog.children(oid, "index")) {
    writes.clearIndex(index.oid);
    noteSize(backend, index.oid, undefined);
  }
}

/** Replaces all rows without a change of layout, so that older snapshots can still be read. */
export function* storeRows(backend: CommandContext, oid: number, rows: NewRows): Task {
  yield* rows.storeIn(oid);
  noteSize(backend, oid, undefined);
  for (const index of backend.catalog.children(oid, "index")) {
    yield* indexAccess(backend, index).fill();
    yield* exclusionGuard(indexAccess(backend, index))?.validate() ?? [];
  }
}

/** An expression can give an index keys of a type that its table does not hold. */
function rewriteKeys(
  backend: CommandContext,
  index: Index,
  type: number,
  change: (value: t.Value) => t.Value,
): void {
  const { keys, keptKeys } = indexAccess(backend, index);
  if (!keys.some((key) => holdsType(key.type, type))) return;
  saveIndex(backend, index);
  const kept = backend.transaction.latest(keptKeys!);
  indexAccess(backend, index).build({
    knownKey: (tuple) =>
      find(kept, ({ position }) => position - tuple.position)?.values
        .map((value, i) => changeParts(value, keys[i]!.type, type, change)),
  });
}

/** Changes every value of a type in columns, definitions and indexes. They were written under `before`. */
export function rewriteValues(
  backend: CommandContext,
  before: Catalog,
  type: number,
  change: (value: t.Value) => t.Value,
): void {
  const holders = tablesHolding(backend, type);
  // A running query keeps the old rows together with the old labels, so only writers must be kept out.
  const mode = backend.catalog.find(type)?.kind === "enum" ? "exclusive" : "access exclusive";
  rewriteLiterals(backend, before, type, change);
  for (const { oid } of holders) {
    const table = backend.catalog.get(oid);
    const types = table.columns.map((column) => backend.catalog.type(column.type));
    const convert = (row: Row) =>
      rowOfCells(
        cellsOf(row).map((cell, i) =>
          holdsType(types[i], type) ? changeParts(row[i]!, types[i]!, type, change) : cell
        ),
      );
    // The values that the rows lack are in the type's earlier form too.
    missingValues(backend, table, before);
    backend.complete(replaceRows(backend, table.oid, rowsOf(backend, table.oid, convert), mode));
  }
  for (const index of mentioning(backend.catalog, "open key")) {
    if (index.kind !== "index") continue;
    if (!holders.some(({ oid }) => oid === index.parent)) rewriteKeys(backend, index, type, change);
  }
}

/** Brings the rows of a table into the shape of its changed columns. */
export function rewriteRows(
  backend: CommandContext,
  oid: number,
  convert: (values: Row) => Row,
): Task {
  return replaceRows(backend, oid, rowsOf(backend, oid, convert));
}

export function checkColumns(backend: CatalogContext, table: Table): Table {
  const { columns } = table;
  if (columns.length > MAX_COLUMNS) {
    throw new SqlError("54011", `tables can have at most ${MAX_COLUMNS} columns`);
  }
  const { catalog } = backend;
  const names = new Set<string>();
  columns.forEach(({ name, type: oid }) => {
    const type = catalog.type(oid);
    if (names.has(name)) throw new SqlError("42701", `column "${name}" specified more than once`);
    names.add(name);
    if (table.kind === "table" && SYSTEM_COLUMNS.has(name)) {
      throw new SqlError("42701", `column name "${name}" conflicts with a system column name`);
    }
    if (t.inCategory(type.element ?? type, "pseudo", "unknown")) {
      throw new SqlError("42P16", `column "${name}" has pseudo-type ${type.sqlName}`);
    }
    if (holdsType(type, typeOidOf(table))) {
      throw new SqlError("42P16", `composite type ${table.name} cannot be made a member of itself`);
    }
  });
  return table;
}

export function checkToastable(
  { length, sqlName }: t.Type,
  { storage = "plain", compression }: Partial<Column>,
): void {
  if (length < 0 || (storage === "plain" && !compression)) return;
  throw new SqlError(
    "0A000",
    `column data type ${sqlName} ${
      compression ? "does not support compression" : "can only have storage PLAIN"
    }`,
  );
}

/** A column without its default, which may need the table to exist. */
export function bareColumn(
  backend: CommandContext,
  { name, type: written, notNull, collation, identity, storage, compression, foreignOptions }:
    ColumnDefinition,
): Column {
  const serial = written.array ? undefined : SERIALS.get(written.name);
  const { type, typmod } = rootScope(backend).type(serial ? builtinType(serial) : written);
  const collationKey = collation && checkCollation(backend, collation, type);
  requireTypeUsage(backend, [type.oid]);
  checkToastable(type, { compression });
  return {
    name,
    type: type.oid,
    storage,
    compression,
    ...foreignOptions && { foreignOptions },
    typmod,
    dimensions: written.dimensions,
    collation: collationKey,
    notNull: notNull || serial !== undefined || identity !== undefined,
  };
}

export function storeDefault(
  backend: CommandContext,
  column: Column,
  { sql, node }: Sourced<Expression>,
  isParameter = false,
): StoredSql {
  const root = recordingScope(backend, sql);
  root.analysis.isParameterDefault = isParameter;

  const scope = root.with({ standalone: "DEFAULT expression", clause: "DEFAULT expressions" });
  const [expr, field] = [analyzeExpr(scope, node), backend.catalog.field(column)];
  if (!isPolymorphic(field.type)) coerceToColumn(scope, expr, field, "default expression");
  return root.recording;
}

/** A plain NULL is not stored as a default, unless it overrides a domain's default. */
export function storeColumnDefault(
  backend: CommandContext,
  column: Column,
  given: Sourced<Expression>,
): StoredSql | undefined {
  const stored = storeDefault(backend, column, given);
  const scope = definitionScope(backend).with({ stored });
  const expr = coerceToColumn(scope, storedExpr(scope, stored), backend.catalog.field(column));
  return expr.kind === "const" && expr.value === null ? undefined : stored;
}

export function storeGeneration(
  backend: CommandContext,
  table: Table,
  index: number,
  { sql, node }: Sourced<Expression>,
): StoredSql {
  const [scope, stored] = rowScope(backend, table, sql, "column generation expression");
  const expr = analyzeExpr(scope, node);
  const column = table.columns[index]!;

  // The result must suit the column.
  const field = backend.catalog.field(column);
  checkVirtualType(column, backend.catalog.type(column.type));
  coerceToColumn(scope, expr, field, "default expression");

  // It must follow from the row's written values alone.
  requireImmutable(backend, expr, "generation expression is not immutable");
  if (column.virtual) checkVirtualExpression(expr);
  for (const { origin, name, pos: position } of freeReferences(expr)) {
    if (!table.columns[origin![1]]!.generated) continue;
    throw new SqlError(
      "42P17",
      `cannot use generated column "${name}" in column generation expression`,
      {
        position,
        detail:
          "Repeat the other column's expression here: one generated column cannot read another.",
      },
    );
  }
  return stored;
}

export function addOwnedSequence(
  backend: CommandContext,
  table: Table,
  column: number,
  options: SequenceOptions = {},
  oid = backend.database.newOid(),
): Sequence {
  const { name, type } = table.columns[column]!;
  if (!INTEGER_TYPES.some(({ oid }) => oid === type)) {
    throw new SqlError("22023", "identity column type must be smallint, integer, or bigint");
  }
  return alterSequence(backend, {
    oid,
    name: options.name?.name ?? generateName(backend, table, [name], "seq"),
    schema: table.schema,
    parent: table.oid,
    type,
    column,
    unlogged: table.unlogged,
  }, options);
}

function hasSequence(column: ColumnDefinition): boolean {
  return column.identity !== undefined || isSerial(column);
}

function valueSource(
  backend: CommandContext,
  table: Table,
  index: number,
  node: ColumnDefinition,
  sequenceOids: number[],
): Partial<Column> | undefined {
  if (node.generated) return { default: storeGeneration(backend, table, index, node.generated) };
  let given = node.default;
  if (hasSequence(node)) {
    if (given || node.identity && isSerial(node)) {
      throw new SqlError(
        "42601",
        `multiple default values specified for column "${node.name}" of table "${table.name}"`,
      );
    }
    const sequence = addOwnedSequence(backend, table, index, node.sequence, sequenceOids.shift());
    if (node.identity) return { identity: node.identity };
    given = parseWhole(
      `nextval(${quoteLiteral(backend.names.print(sequence, true))})`,
      sourcedExpression,
    );
  }
  return given && { default: storeColumnDefault(backend, table.columns[index]!, given) };
}

/**
 * Saves a table with more columns, without their constraints. Their sequences use up `sequenceOids`
 * first.
 */
export function appendColumns(
  backend: CommandContext,
  old: Table,
  nodes: ColumnDefinition[],
  sequenceOids: number[] = [],
): void {
  const added = nodes.map((node) => ({
    ...bareColumn(backend, node),
    generated: node.generated !== undefined,
    virtual: node.virtual || undefined,
    comment: node.comment,
    inherited: node.inherited,
  }));
  const table = saveObject(
    backend,
    checkColumns(backend, { ...old, columns: [...old.columns, ...added] }),
  );
  saveObject(backend, {
    ...table,
    columns: [
      ...old.columns,
      ...added.map((column, i) => ({
        ...column,
        ...valueSource(backend, table, old.columns.length + i, nodes[i]!, sequenceOids),
      })),
    ],
  });
}

/** The columns that the elements of CREATE TABLE make NOT NULL. */
function declaredNotNull(
  columns: ColumnDefinition[],
  constraints: ConstraintDefinition[],
): string[] {
  const names = columns.filter((column) => column.notNull || hasSequence(column)).map(({ name }) =>
    name
  );
  for (const constraint of constraints) {
    if (constraint.kind === "notNull") names.push(constraint.column);
    if (constraint.kind === "key" && constraint.primary) names.push(...constraint.columns);
  }
  return names;
}

export function createTable(backend: CommandContext, node: Of<Definition, "createTable">): void {
  const first = placeRelation(backend, node, node.name.pos);
  if (!first) return;
  const elements = node.elements.flatMap((element) =>
    element.kind === "like" ? expandLike(backend, element) : element
  );
  const columns = elements.filter((element) => element.kind === "column");

  // As in PostgreSQL, the sequences are older than their table. Tools list and restore objects by
  // OID.
  const oids = [first.oid, ...columns.filter(hasSequence).map(() => backend.database.newOid())];
  const place = { ...first, oid: oids.pop()! };
  appendColumns(
    backend,
    {
      kind: "table",
      ...place,
      columns: [],
      onCommit: node.onCommit,
      options: changedOptions(
        backend.version,
        node.lineage?.partitionKey ? "partitioned table" : "table",
        node.options,
      ),
      foreign: node.foreign,
      ofType: node.lineage?.type && findComposite(backend, node.lineage.type).oid,
    },
    mergeColumns(backend, node.lineage ?? {}, columns),
    oids,
  );
  applyLineage(backend, place.oid, node.lineage ?? {});
  const constraints = elements.flatMap((element) =>
    element.kind === "column" ? element.constraints : { ...element, notValid: false }
  );
  for (const name of declaredNotNull(columns, constraints)) {
    makeNotNullLocal(backend, place.oid, name);
  }
  backend.complete(addConstraints(backend, place.oid, constraints));
  for (const element of node.elements) {
    if (element.kind !== "like") continue;
    copyIndexes(backend, element, place.oid);
    copyStatistics(backend, element, place.oid);
  }
  if (node.lineage?.partitionKey) backend.complete(handDown(backend, place.oid));
  keepNotNullNames(backend, place.oid);
}

/** Gives the stored values of a row type the fields that it has now. */
export function reshapeStored(backend: CommandContext, earlier: Catalog, tableOid: number): void {
  const [old, table] = [earlier.get(tableOid), backend.catalog.get(tableOid)];
  const [before, after, { oid, fields }] = [
    liveColumns(old),
    liveColumns(table),
    backend.catalog.rowType(table),
  ];
  rewriteValues(
    backend,
    earlier,
    oid,
    (row) =>
      new t.SqlRow(fields!, after.map((i) => (row as t.SqlRow).values[before.indexOf(i)] ?? null)),
  );
}

// CREATE TABLE (LIKE …), by printing the source's definitions and parsing them again.
import type { CatalogContext } from "../catalog/context.ts";
import { findTable } from "../catalog/find_table.ts";
import { type Index, liveColumns, type Table } from "../catalog/objects.ts";
import {
  constraintDefinition,
  defaultDefinition,
  indexDefinition,
} from "../deparser/definitions.ts";
import { indexAccess } from "../executor/indexes.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { create } from "../syntax/create.ts";
import type {
  ColumnDefinition,
  ConstraintDefinition,
  Definition,
  TableElement,
} from "../syntax/statement_ast.ts";
import { sourcedExpression, tableConstraint } from "../syntax/table_elements.ts";
import { typeName } from "../syntax/type_names.ts";
import { saveObject } from "./catalog_changes.ts";
import { createIndex } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { notNullsOf } from "../catalog/not_null.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { createStatistics, STATISTICS_KINDS } from "./statistics_objects.ts";
import { rowDefinition } from "../deparser/stored.ts";
import { collationName } from "../catalog/collations.ts";
import { parsePrinted } from "../analyzer/printed_sql.ts";

type Like = Of<TableElement, "like">;

function sourceOf(backend: CatalogContext, { source }: Like): Table {
  return findTable(backend, source, "table", "view", "materialized view", "composite");
}

export function copyColumn(
  backend: CommandContext,
  table: Table,
  index: number,
  including: Set<string>,
): ColumnDefinition {
  const { names, catalog } = backend;
  const { name, type, typmod, notNull, collation, generated, identity, comment } = table
    .columns[index]!;
  const column: ColumnDefinition = {
    kind: "column",
    name,
    notNull,
    collation: collation === undefined ? undefined : collationName(catalog, collation),
    type: parsePrinted(names.printType(catalog.type(type), typmod), typeName),
    constraints: [],
  };
  const sql = including.has(generated ? "generated" : "defaults") &&
    defaultDefinition(backend, table, index);
  if (sql) {
    column[generated ? "generated" : "default"] = parsePrinted(
      sql,
      sourcedExpression,
      backend.version,
    );
  }
  if (sql) column.virtual = table.columns[index]!.virtual;
  column.hasCopiedStorage = including.has("storage");
  if (column.hasCopiedStorage) column.storage = table.columns[index]!.storage;
  if (including.has("compression")) column.compression = table.columns[index]!.compression;
  if (including.has("comments")) column.comment = comment;
  if (!identity || !including.has("identity")) return column;
  const { start, increment, min, max, cache, cycle } = catalog.children(table.oid, "sequence").find(
    (one) => one.column === index,
  )!;
  return { ...column, identity, sequence: { start, increment, min, max, cache, cycle } };
}

export function expandLike(
  backend: CommandContext,
  like: Like,
): (ColumnDefinition | ConstraintDefinition)[] {
  const table = sourceOf(backend, like);
  backend.names.rights.require(table, "select", "usage");
  const constraints = backend.catalog.children(table.oid, "constraint").filter(({ type }) =>
    type !== "foreign" && like.including.has(type === "check" ? "constraints" : "indexes")
  );
  return [
    ...liveColumns(table).map((index) => copyColumn(backend, table, index, like.including)),
    ...notNullsOf(backend.catalog, table).map(({ name, column, noInherit = false }) => ({
      kind: "notNull" as const,
      name,
      column: table.columns[column]!.name,
      noInherit,
      deferrable: false,
      deferred: false,
      notValid: false,
    })),
    ...constraints.map((one) => ({
      ...parsePrinted(constraintDefinition(backend, one), tableConstraint, backend.version)!,
      isCopied: true,
      name: one.type === "check" ? one.name : undefined,
      comment: one.type === "check" && like.including.has("comments") ? one.comment : undefined,
    })),
  ];
}

export function* copyIndex(backend: CommandContext, index: Index, oid: number): Task<Index> {
  const { definition } = parsePrinted(
    indexDefinition(backend, index),
    (p) => p.required("create", create),
    backend.version,
  );
  const node = { ...definition as Of<Definition, "createIndex">, name: undefined };
  return (yield* createIndex(backend, node, backend.catalog.get(oid)))!;
}

export function copyStatistics(backend: CommandContext, like: Like, oid: number): void {
  if (!like.including.has("statistics")) return;
  const { catalog, version } = backend;
  const source = sourceOf(backend, like);
  const { name, schema } = catalog.get(oid);
  for (
    const one of catalog.ofKind("statistics object").filter(({ table }) => table === source.oid)
  ) {
    const keys = one.keys.map((key) =>
      typeof key === "number"
        ? quoteIdentifier(source.columns[key]!.name)
        : `(${rowDefinition(backend, key, source, false)})`
    );
    const copy = createStatistics(backend, {
      kind: "createStatistics",
      name: undefined,
      ifNotExists: false,
      kinds: [...STATISTICS_KINDS].flatMap(([kind, code]) => one.kinds.includes(code) ? kind : []),
      keys: keys.map((key) => parsePrinted(key, sourcedExpression, version)),
      table: { name, schema: catalog.get(schema).name },
    })!;
    if (like.including.has("comments")) saveObject(backend, { ...copy, comment: one.comment });
  }
}

export function copyIndexes(backend: CommandContext, like: Like, oid: number): void {
  if (!like.including.has("indexes")) return;
  for (const index of backend.catalog.children(sourceOf(backend, like).oid, "index")) {
    if (indexAccess(backend, index).constraint) continue;
    const copy = backend.complete(copyIndex(backend, index, oid));
    if (like.including.has("comments")) saveObject(backend, { ...copy, comment: index.comment });
  }
}

// A table as it was defined when a row changed. The catalog keeps no history, so each commit stores this as JSON.
import { columnMap } from "../catalog/inheritance.ts";
import {
  type Column,
  FIRST_USER_OID,
  PG_CATALOG,
  type StoredSql,
  type Table,
} from "../catalog/objects.ts";
import { identityColumns, publishing, sentColumns } from "../catalog/publications.ts";
import { defaultDefinition } from "../deparser/definitions.ts";
import { baseType } from "../plan/expr.ts";
import { describedFields, describeFields } from "../storage/stored_fields.ts";
import type { TriggerEvent } from "../syntax/statement_ast.ts";
import type { Type } from "../types/mod.ts";
import type { ReplicationContext } from "./context.ts";

/** The OIDs of types from here on differ between servers. */
const FIRST_UNSTABLE_OID = 10_000;

export interface StoredColumn {
  name: string;
  /** Its place in a row, which counts the dropped columns too. */
  index: number;
  oid: number;
  typmod: number;
  notNull?: boolean | undefined;
  generated?: "stored" | "virtual" | undefined;
  default?: string | undefined;
  /** For a type that is not built in, its definition, and the schema and the name of its base type. */
  custom?: { definition: string; schema: string; name: string } | undefined;
}

export interface Shape<Column = StoredColumn> {
  oid: number;
  schema: string;
  name: string;
  columns: Column[];
  /** As `pg_class.relreplident` has it. */
  identity: "d" | "n" | "f" | "i";
  /** The places of the columns of the replica identity, if it has one. */
  key?: readonly number[] | undefined;
  primaryKey?: readonly number[] | undefined;
}

/** How a publication sends the changes of a table. */
export interface Published {
  events: TriggerEvent[];
  /** 0 if they are sent as the table's own, 1 as those of its parent, and so on. */
  level: number;
  /** The places of the columns in a row of that table. */
  columns: readonly number[];
  /** The index of its filter's verdict. */
  filter?: number | undefined;
}

export interface Relation<Column = StoredColumn> extends Shape<Column> {
  /** By level, the tables that it is published as. `places` says where a row of this one has their columns. */
  ancestors: Record<number, Shape<Column> & { places: number[] }>;
  /** All publications, with `null` for those that lack the table. */
  publications: [name: string, published: Published | null][];
}

export type TypedColumn = StoredColumn & { type: Type };
export type TypedShape = Shape<TypedColumn>;
export type TypedRelation = Relation<TypedColumn>;

export interface RowFilter {
  table: Table;
  where: StoredSql;
}

function customType({ catalog }: ReplicationContext, type: Type): StoredColumn["custom"] {
  if (type.oid < FIRST_UNSTABLE_OID) return undefined;
  const base = baseType(type);
  const owner = catalog.extension((base.element ?? base).extension) ?? catalog.typeOwner(base.oid);
  return {
    definition: describeFields([{ name: "", type, typmod: -1 }]),
    schema: catalog.get(owner?.schema ?? PG_CATALOG).name,
    name: base.name,
  };
}

function storedColumn(
  backend: ReplicationContext,
  table: Table,
  column: Column,
  index: number,
): StoredColumn {
  const hasDefault = column.default && !column.generated && !column.identity;
  return {
    name: column.name,
    index,
    oid: column.type,
    typmod: column.typmod,
    notNull: column.notNull || undefined,
    generated: column.generated ? column.virtual ? "virtual" : "stored" : undefined,
    default: hasDefault ? defaultDefinition(backend, table, index) : undefined,
    custom: customType(backend, backend.catalog.type(column.type)),
  };
}

function shapeOf(backend: ReplicationContext, table: Table): Shape {
  const { catalog } = backend;
  const { oid, name, replicaIdentity } = table;
  return {
    oid,
    schema: catalog.get(table.schema).name,
    name,
    columns: table.columns.flatMap((column, index) =>
      column.dropped ? [] : storedColumn(backend, table, column, index)
    ),
    identity: typeof replicaIdentity === "number"
      ? "i"
      : ({ default: "d", nothing: "n", full: "f" } as const)[replicaIdentity ?? "default"],
    key: identityColumns(catalog, table),
    primaryKey: identityColumns(catalog, { ...table, replicaIdentity: undefined }),
  };
}

/** The description of a table, and the row filters whose verdicts its changes must carry. */
export function describeRelation(
  backend: ReplicationContext,
  table: Table,
): { relation: Relation; filters: RowFilter[] } {
  const { catalog } = backend;
  const relation: Relation = { ...shapeOf(backend, table), ancestors: {}, publications: [] };
  const filters: RowFilter[] = [];
  for (const publication of catalog.ofKind("publication")) {
    const how = publishing(catalog, publication, table);
    if (how && how.level > 0) {
      const places = columnMap(table, how.table);
      relation.ancestors[how.level] ??= { ...shapeOf(backend, how.table), places };
    }
    const published = how && {
      events: publication.events,
      level: how.level,
      columns: sentColumns(publication, how),
      filter: how.where && filters.push({ table: how.table, where: how.where }) - 1,
    };
    relation.publications.push([publication.name, published ?? null]);
  }
  return { relation, filters };
}

/** Reads a description, and gives each column its type. */
export function parseRelation({ catalog }: ReplicationContext, json: string): TypedRelation {
  const relation: TypedRelation = JSON.parse(json);
  for (const { columns } of [relation, ...Object.values(relation.ancestors)]) {
    for (const column of columns) {
      column.type = column.oid >= FIRST_USER_OID
        ? describedFields(column.custom!.definition)[0]!.type
        : catalog.type(column.oid);
    }
  }
  return relation;
}

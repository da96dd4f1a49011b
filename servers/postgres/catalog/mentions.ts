// Finding objects by what they mention, where no dependency leads to them.
import { baseOf } from "../types/identity.ts";
import { granteesOf } from "./acl.ts";
import type { Catalog } from "./catalog.ts";
import { CatalogIndex } from "./catalog_index.ts";
import { storedSqlOf } from "./dependencies.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  type Index,
  isTable,
  type StoredSql,
  type Table,
} from "./objects.ts";

/** The objects that each key finds. A number is an OID, and those of types are of users' types only. */
type Mention =
  /** Those with a column of the type, or a domain or a range over it. */
  | `type ${number}`
  /** Those whose SQL has a literal of the type. */
  | `literal ${number}`
  /** The typed tables of a composite type. */
  | `typed ${number}`
  /** The views whose queries use an object. */
  | `viewed ${number}`
  /** Those that a role other than the first owns, has privileges on or is the target of. */
  | `role ${number}`
  /** The tables with a NOT NULL of this name. */
  | `not null ${string}`
  /** The tables with a NOT NULL whose name is not stored. */
  | "not null"
  /** The indexes and partitioned tables with a key that uses an object other than their table. */
  | "open key"
  /** The foreign keys that point to a partitioned table. */
  | "key into partitions"
  /** The indexes that may need the operator class of an extension. */
  | "unusual index"
  | "aggregate"
  | "foreign table"
  | "extension member";

function usesMoreThan(table: number, key: number | StoredSql): boolean {
  return typeof key !== "number" && key.uses.some(([oid]) => oid !== table);
}

/** Whether it is a B-tree over columns whose types come from no extension, with their default classes. */
function isPlainIndex(catalog: Catalog, { method, keys, parent }: Index): boolean {
  return method === "btree" && keys.every(({ source, operatorClass }) => {
    const column = typeof source === "number" && catalog.get(parent)?.columns[source];
    const type = column && catalog.findType(column.type);
    return operatorClass === undefined && type && !baseOf(type).extension;
  });
}

function* mentionsOfTable(table: Table): Iterable<Mention> {
  for (const { type, notNull, notNullTraits, dropped } of table.columns) {
    if (type >= FIRST_USER_OID) yield `type ${type}`;
    if (dropped) continue;
    if (notNullTraits?.name !== undefined) yield `not null ${notNullTraits.name}`;
    else if (notNull && table.kind === "table") yield "not null";
  }

  for (const [oid] of table.kind === "view" && table.query?.uses || []) yield `viewed ${oid}`;
  if (table.ofType) yield `typed ${table.ofType}`;
  if (table.foreign) yield "foreign table";
  if (table.partitionKey?.keys.some((key) => usesMoreThan(table.oid, key))) yield "open key";
}

function* mentionsOf(catalog: Catalog, object: CatalogObject): Iterable<Mention> {
  for (const role of [object.owner ?? 0, ...granteesOf(object)]) {
    if (role >= FIRST_USER_OID) yield `role ${role}`;
  }
  for (const key of storedSqlOf(object).flatMap(({ literals }) => Object.keys(literals ?? {}))) {
    if (parseInt(key) >= FIRST_USER_OID) yield `literal ${parseInt(key)}`;
  }
  if (object.installed) yield "extension member";

  if (isTable(object)) yield* mentionsOfTable(object);
  else if (object.kind === "domain") yield `type ${object.value.type}`;
  else if (object.kind === "range") yield `type ${object.subtype}`;
  else if (object.kind === "function" && object.aggregate) yield "aggregate";
  else if (object.kind === "index") {
    if (object.keys.some(({ source }) => usesMoreThan(object.parent, source))) yield "open key";
    if (!isPlainIndex(catalog, object)) yield "unusual index";
  } else if (object.kind === "constraint" && object.type === "foreign") {
    const target = catalog.find(object.target) as Table | undefined;
    if (target?.partitionKey) yield "key into partitions";
  }
}

const mentions = new CatalogIndex<Mention, CatalogObject>({
  entriesOf: (catalog, object) => Array.from(mentionsOf(catalog, object), (key) => [key, object]),
  affectedBy(catalog, changed) {
    if (!isTable(changed)) return [];
    const keys = changed.partitionKey ? catalog.referencesTo(changed.oid) : [];
    return [...catalog.children(changed.oid, "index"), ...keys];
  },
});

/** The objects with any of the mentions, oldest first. */
export function mentioning<T extends CatalogObject = CatalogObject>(
  catalog: Catalog,
  ...keys: Mention[]
): T[] {
  const found = new Set(keys.flatMap((key) => mentions.find(catalog, key)));
  return [...found as Set<T>].sort((a, b) => a.oid - b.oid);
}

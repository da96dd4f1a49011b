import type { Catalog } from "../catalog/catalog.ts";
import { dependentsOf } from "../catalog/dependencies.ts";
import type { CatalogObject } from "../catalog/objects.ts";
import type { Value } from "../types/mod.ts";
import type { SystemContext } from "./context.ts";

/** A row by column name, without the table's prefix. An array stands for a SQL array. */
export type SystemRow = Record<string, Value | undefined>;

/** Returns at least the objects that have a row with this value in a column. */
export type Finder = (catalog: Catalog, value: Value) => readonly (CatalogObject | undefined)[];

export const withOid: Finder = (catalog, oid) => [catalog.find(Number(oid))];
export const withName: Finder = (catalog, name) => catalog.named(name as string);

/** For an index that covers only the built-in rows. */
export const amongBuiltins: Finder = () => [];

/** Finds the parts of one kind of the objects that `finder` finds. */
export function partsOf(finder: Finder, kind: CatalogObject["kind"]): Finder {
  return (catalog, value) =>
    finder(catalog, value).flatMap((one) => one ? catalog.children(one.oid, kind) : []);
}

/** Finds the objects that any of the finders does. */
export function anyOf(...finders: Finder[]): Finder {
  return (catalog, value) => finders.flatMap((finder) => finder(catalog, value));
}

/** Finds a routine by the name that the information schema gives it, which ends in its OID. */
export const withSpecificName: Finder = (catalog, name) => [
  catalog.find(Number(/_(\d+)$/.exec(name as string)?.[1] ?? 0)),
];

/** Finds the objects that depend on those that `finder` finds. */
export function usersOf(finder: Finder): Finder {
  return (catalog, value) =>
    finder(catalog, value).flatMap((one) => one ? dependentsOf(catalog, [one.oid]) : [])
      .map(({ part }) => catalog.find(part[0]));
}

/** The objects whose rows are wanted, oldest first: all that are not built in, or those that a key has found. */
export type Candidates = Pick<Catalog, "objects" | "ofKind">;

type ScalarType =
  | "aclitem"
  | "anyarray"
  | "bool"
  | "bytea"
  | "char"
  | "float4"
  | "float8"
  | "inet"
  | "int2"
  | "int2vector"
  | "int4"
  | "int8"
  | "interval"
  | "name"
  | "numeric"
  | "oid"
  | "oidvector"
  | "pg_lsn"
  | "pg_node_tree"
  | "regproc"
  | "regtype"
  | "text"
  | "timestamptz"
  | "varchar"
  | "xid";

/** The name of a built-in type, or of an array of one. */
export type SystemColumnType = ScalarType | `${ScalarType}[]`;

/** The columns of a relation in their order, by name without the table's prefix. */
export type SystemColumns = Readonly<Record<string, SystemColumnType>>;

/** A relation whose rows are computed from the catalog when it is read. */
export interface SystemTable {
  /** PostgreSQL's fixed OID of a catalog. Views have none. */
  oid?: number;
  /** The prefix of all column names except `oid`. */
  prefix?: string;
  /**
   * In a catalog, a missing Boolean, number or "char" is false, zero or empty; anything else missing is NULL.
   * Without this, the columns are as recorded from PostgreSQL.
   */
  columns?: SystemColumns;
  /**
   * For a view of statistics, in which a missing number is zero: what it counts does not happen
   * here.
   */
  hasCounters?: boolean;
  /** The first version of PostgreSQL that has it, if that is later than 15. */
  since?: number;
  /** Whether only superusers may read it. */
  restricted?: boolean;
  /** If set, the result of reading all rows is cached until definitions change. */
  cachedBy?: "definitions";
  /** Absent for a kind of object that the engine does not have, and where `rowsOf()` gives the rows. */
  rows?(backend: SystemContext, among: Candidates): SystemRow[];
  /** The rows of an object that is not built in. They are kept until `staleObjects()` lists the object. */
  rowsOf?(backend: SystemContext, object: CatalogObject): SystemRow[];
  /** Whether `rowsOf()` also gives the rows of built-in objects, which never change. */
  listsBuiltins?: boolean;
  /** The rows that come before those, or before `rows()`. They are cached until extensions, range types or their privileges change. */
  builtinRows?(backend: SystemContext): SystemRow[];
  /** Whether those come last instead. In PostgreSQL's `pg_class`, new rows fill the gaps of the first pages. */
  hasBuiltinsLast?: boolean;
  /** Whether those are the same whatever is installed or granted. */
  hasFixedBuiltins?: boolean;
  /** The columns that change without a definition. Their values follow from the OID in the first column. */
  liveColumns?: Record<string, (backend: SystemContext, oid: number, kept: Value) => Value>;
  /** The indexes, by the full name of their column. They find the objects for `rowsOf()`, or the candidates for `rows()`. */
  keys?: Record<string, Finder>;
}

/** A value of `pg_node_tree`: the plain and the pretty text, and the search path that they are for. */
export function nodeTree(
  { names }: SystemContext,
  print: (pretty: boolean) => string | undefined,
): string | undefined {
  const plain = print(false);
  return plain ? JSON.stringify([plain, print(true), names.searchPath]) : undefined;
}

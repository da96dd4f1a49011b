import type { Backend } from "../session/backend.ts";
import type { Value } from "../types/mod.ts";

/** The OIDs of the one role and the one database. */
export const OWNER = 10, DATABASE = 5;

/** A row by column name, without the table's prefix. An array stands for a SQL array. */
export type SystemRow = Record<string, Value | undefined>;

/** A relation whose rows are computed from the catalog when it is read. */
export interface SystemTable {
  /** PostgreSQL's fixed OID of a catalog. Views have none. */
  oid?: number;
  /** What all column names but `oid` start with. */
  prefix?: string;
  /**
   * `name:type` separated by blanks, where `a,b:type` is two columns and the type defaults to text. In a
   * catalog, a missing Boolean, number or "char" is false, zero or empty; anything else missing is NULL.
   */
  columns: string;
  /** Absent for a kind of object that the engine does not have. */
  rows?(backend: Backend): SystemRow[];
}

/** Stands in for `pg_node_tree`: the plain and the pretty text, of which `pg_get_expr` picks one. */
export function nodeTree(print: (pretty: boolean) => string | undefined): string | undefined {
  const plain = print(false);
  return plain ? JSON.stringify([plain, print(true)]) : undefined;
}

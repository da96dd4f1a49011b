// What PostgreSQL knows about its catalogs in a new database, where `initdb` has analyzed them. The numbers are
// those of `pg_class` and `pg_stats` in version 15. Later versions differ by a few percent in most of them.
import type { Catalog } from "../../catalog/catalog.ts";
import type { Table } from "../../catalog/objects.ts";

export interface CatalogFacts {
  rows: number;
  pages: number;
  /** In the order of creation. An index is unique unless it says otherwise. */
  indexes: { columns: string[]; pages: number; unique?: false }[];
  /** The number of different values, by column. */
  distinct?: Record<string, number>;
  /** For a column with few values, the share of each. */
  shares?: Record<string, Record<string, number>>;
}

function namedObjects(rows: number, name: string): CatalogFacts {
  return {
    rows,
    pages: 1,
    indexes: [{ columns: [name], pages: 2 }, { columns: ["oid"], pages: 2 }],
  };
}

const ROLES = namedObjects(13, "rolname");

const FACTS: Record<string, CatalogFacts | undefined> = {
  pg_am: namedObjects(7, "amname"),
  pg_authid: ROLES,
  pg_roles: ROLES,
  pg_language: namedObjects(4, "lanname"),
  pg_namespace: namedObjects(4, "nspname"),
  pg_attribute: {
    rows: 3054,
    pages: 56,
    indexes: [
      { columns: ["attrelid", "attname"], pages: 15 },
      { columns: ["attrelid", "attnum"], pages: 11 },
    ],
    distinct: { attrelid: 410, attname: 1142, atttypid: 45, attnum: 88 },
    shares: { attisdropped: { false: 1 } },
  },
  pg_class: {
    rows: 410,
    pages: 14,
    indexes: [{ columns: ["oid"], pages: 4 }, { columns: ["relname", "relnamespace"], pages: 5 }],
    distinct: { relname: 410, relnamespace: 3, relowner: 1 },
    shares: { relkind: { i: 0.395, v: 0.341, r: 0.166, t: 0.098 }, relispartition: { false: 1 } },
  },
  pg_constraint: {
    rows: 111,
    pages: 3,
    indexes: [
      { columns: ["conname", "connamespace"], pages: 2, unique: false },
      { columns: ["conrelid", "contypid", "conname"], pages: 2 },
      { columns: ["oid"], pages: 2 },
    ],
    distinct: { conrelid: 63 },
    shares: { contype: { p: 0.559, u: 0.423, c: 0.018 } },
  },
  pg_index: {
    rows: 162,
    pages: 4,
    indexes: [
      { columns: ["indrelid"], pages: 2, unique: false },
      { columns: ["indexrelid"], pages: 2 },
    ],
    distinct: { indrelid: 104 },
  },
  pg_proc: {
    rows: 3244,
    pages: 96,
    indexes: [
      { columns: ["oid"], pages: 11 },
      { columns: ["proname", "proargtypes", "pronamespace"], pages: 31 },
    ],
    distinct: { proname: 2657, pronamespace: 2, prolang: 3, prorettype: 114 },
    shares: { prokind: { f: 0.95, a: 0.045, w: 0.005 } },
  },
  pg_type: {
    rows: 611,
    pages: 15,
    indexes: [{ columns: ["oid"], pages: 4 }, { columns: ["typname", "typnamespace"], pages: 5 }],
    distinct: { typname: 610, typnamespace: 2, typrelid: 209 },
    shares: { typtype: { b: 0.589, c: 0.34, p: 0.043, m: 0.01, r: 0.01, d: 0.008 } },
  },
};

/** Nothing for a stored table, and for a catalog that is not modeled. */
export function factsOf(catalog: Catalog, { oid, name }: Table): CatalogFacts | undefined {
  return catalog.builtins.definitions.has(oid) ? FACTS[name] : undefined;
}

// The hierarchy of tables that inheritance and partitioning make. Columns correspond by name.
import type { Bound } from "../syntax/partitions.ts";
import type { Locale } from "../types/locale.ts";
import type { Catalog } from "./catalog.ts";
import type { ForeignKey, Index, StoredSql, Table } from "./objects.ts";

export interface PartitionKey {
  strategy: "list" | "range" | "hash";
  keys: StoredSql[];
  /** The default collation by which the rows were placed. Without one, it is the order of code points. */
  locale?: Locale | undefined;
}

/** A value in text form, NULL, or -1 for MINVALUE and 1 for MAXVALUE. */
export type BoundValue = string | null | number;

export type PartitionBound = Bound<BoundValue>;

export function childrenOf(catalog: Catalog, { oid }: Table): readonly Table[] {
  return catalog.heirsOf(oid);
}

export function parentsOf(catalog: Catalog, { inherits = [] }: Table): Table[] {
  return inherits.map((oid) => catalog.get(oid));
}

/** The table and all below it, breadth first. */
export function withDescendants(catalog: Catalog, table: Table): Table[] {
  const tables = new Set([table]);
  for (const each of tables) for (const child of childrenOf(catalog, each)) tables.add(child);
  return [...tables];
}

/** Whether a table is `ancestor` or one of its descendants. */
export function isAtOrBelow(catalog: Catalog, table: Table, ancestor: Table): boolean {
  return table.oid === ancestor.oid ||
    parentsOf(catalog, table).some((parent) => isAtOrBelow(catalog, parent, ancestor));
}

/** Like `withDescendants()`, without the partitions that are being detached. */
export function attachedTree(catalog: Catalog, table: Table): Table[] {
  const tables = new Set([table]);
  for (const each of tables) {
    for (const child of childrenOf(catalog, each)) if (!child.detaching) tables.add(child);
  }
  return [...tables];
}

/** For each column of `to`, its index in `from`, or -1. */
export function columnMap(from: Table, to: Table): number[] {
  return to.columns.map(({ name }) => from.columns.findIndex((column) => column.name === name));
}

/** Whether an index is one of `oids`, or a partition's copy of one. */
export function descendsFrom(
  catalog: Catalog,
  oid: number | undefined,
  oids: readonly number[],
): boolean {
  return oid !== undefined &&
    (oids.includes(oid) || descendsFrom(catalog, catalog.get(oid).copyOf, oids));
}

/** The foreign keys that point to a table, or to a partitioned table above it. */
export function referencesInto(catalog: Catalog, table: Table): ForeignKey[] {
  const [parent] = table.bound ? parentsOf(catalog, table) : [];
  return catalog.referencesTo(table.oid).concat(parent ? referencesInto(catalog, parent) : []);
}

/** For an index of a partitioned table, its copies on all partitions at any depth, oldest first. */
export function indexCopies(catalog: Catalog, index: Index): Index[] {
  const table = catalog.get(index.parent);
  if (!table.partitionKey) return [];
  return withDescendants(catalog, table)
    .flatMap(({ oid }) => catalog.children(oid, "index"))
    .filter(({ copyOf }) => descendsFrom(catalog, copyOf, [index.oid]))
    .sort((a, b) => a.oid - b.oid);
}

/** The table and column whose identity a column has. Since version 17, a partition shares that of the table above. */
export function identitySource(catalog: Catalog, table: Table, index: number): [Table, number] {
  const { name, identity, dropped } = table.columns[index]!;
  if (identity || dropped || !table.bound || catalog.builtins.version < 17) return [table, index];
  const parent = parentsOf(catalog, table)[0]!;
  const above = identitySource(
    catalog,
    parent,
    parent.columns.findIndex((one) => one.name === name && !one.dropped),
  );
  return above[0].columns[above[1]]!.identity ? above : [table, index];
}

/** The constraint that a foreign key on a partition was copied from, or else the key itself. */
export function rootKey(catalog: Catalog, key: ForeignKey): ForeignKey {
  return key.copyOf ? rootKey(catalog, catalog.get<ForeignKey>(key.copyOf)) : key;
}

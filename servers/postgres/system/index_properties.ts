// What indexes can do in PostgreSQL (15, section 9.26.3), and their upkeep (9.27.8). Here each is a B-tree.
import type { CatalogContext } from "../catalog/context.ts";
import { wrongKind } from "../catalog/find_table.ts";
import { indexAccess } from "../executor/indexes.ts";
import { type Library, VOLATILE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";
import { INDEX_METHODS } from "../commands/key_classes.ts";

/** For each property, the methods that have it. */
type Properties = Record<string, string[]>;

const OF_METHODS: Properties = {
  can_order: ["btree"],
  can_unique: ["btree"],
  can_multi_col: ["btree", "gist", "gin", "brin", "bloom"],
  can_exclude: ["btree", "hash", "gist", "spgist", "hnsw", "ivfflat"],
  can_include: ["btree", "gist", "spgist"],
};
const OF_INDEXES: Properties = {
  clusterable: ["btree", "gist"],
  index_scan: ["btree", "hash", "gist", "spgist", "hnsw", "ivfflat"],
  bitmap_scan: ["btree", "hash", "gist", "spgist", "gin", "brin", "bloom"],
  backward_scan: ["btree", "hash"],
};
const OF_COLUMNS: Properties = {
  orderable: ["btree"],
  returnable: ["btree", "gist", "spgist"],
  search_array: ["btree"],
  search_nulls: ["btree", "gist", "spgist", "brin"],
};

function lookUp(properties: Properties, property: string, method: string): boolean | undefined {
  const name = property.toLowerCase();
  return Object.hasOwn(properties, name) ? properties[name]!.includes(method) : undefined;
}

function columnProperty(
  backend: SystemContext,
  oid: number,
  column: number,
  property: string,
): boolean | undefined {
  const index = backend.catalog.find(oid);
  if (index?.kind !== "index") return undefined;
  const name = property.toLowerCase();
  const key = index.keys[column - 1];
  if (!key) {
    const isIncluded = index.include[column - 1 - index.keys.length] !== undefined;
    return isIncluded ? { returnable: true, orderable: false }[name] : undefined;
  }
  if (name === "distance_orderable") {
    const { category } = indexAccess(backend, index).keys[column - 1]!.type;
    return index.method.endsWith("gist") && category === "G";
  }
  const order = new Map([
    ["asc", !key.descending],
    ["desc", key.descending],
    ["nulls_first", key.nullsFirst],
    ["nulls_last", !key.nullsFirst],
  ]).get(name);
  return order === undefined
    ? lookUp(OF_COLUMNS, name, index.method)
    : order && index.method === "btree";
}

/** Every index is always up to date, so there are no pages to summarize or to clean. */
function maintain({ catalog, names }: CatalogContext, oid: number, method: string): number {
  const index = catalog.find(oid);
  if (!index) throw new SqlError("XX000", `could not open relation with OID ${oid}`);
  if (index.kind !== "index") throw wrongKind(index, "index");
  if (index.method !== method) {
    throw new SqlError("42809", `"${index.name}" is not a ${method.toUpperCase()} index`);
  }
  names.rights.requireOwner(index);
  return 0;
}

export function addIndexFunctions(library: Library): void {
  const [stable, volatile] = [definer(library), definer(library, VOLATILE)];
  stable("pg_index_column_has_property(regclass, int4, text) -> bool", columnProperty);
  stable("pg_index_has_property(regclass, text) -> bool", ({ catalog }, oid, property) => {
    const index = catalog.find(oid);
    return index?.kind === "index" ? lookUp(OF_INDEXES, property, index.method) : undefined;
  });
  stable("pg_indexam_has_property(oid, text) -> bool", (_, oid, property) => {
    const [method] = [...INDEX_METHODS].find(([, id]) => id === oid) ?? [];
    return method && lookUp(OF_METHODS, property, method);
  });

  const maintainBrin = (backend: SystemContext, oid: number) => maintain(backend, oid, "brin");
  volatile("brin_summarize_new_values(regclass) -> int4", maintainBrin);
  const maintainRange = (backend: SystemContext, oid: number, block: number | bigint) => {
    if (block >= 0 && block < 2 ** 32) return maintainBrin(backend, oid);
    throw new SqlError("22003", `block number out of range: ${block}`);
  };
  volatile("brin_summarize_range(regclass, int8) -> int4", maintainRange);
  volatile("brin_desummarize_range(regclass, int8) -> void", (backend, oid, block) => {
    maintainRange(backend, oid, block);
    return "";
  });
  volatile(
    "gin_clean_pending_list(regclass) -> int8",
    (backend, oid) => maintain(backend, oid, "gin"),
  );
}

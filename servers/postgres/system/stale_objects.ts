// Which rows of the system relations a change of definitions can reach.
import type { Catalog } from "../catalog/catalog.ts";
import { mentioning } from "../catalog/mentions.ts";
import { type CatalogObject, isTable } from "../catalog/objects.ts";

/** The kinds of objects that belong to a table or a domain. */
const PART_KINDS = ["index", "constraint", "sequence", "trigger", "policy"] as const;
/** Unless one of these is renamed, only the rows of its family and of views show that it has changed. */
const ALTERED_LOCALLY: ReadonlySet<string> = new Set([
  "table",
  "view",
  "materialized view",
  ...PART_KINDS,
]);
/** Whatever mentions one of these is created after it and dropped with it. */
const CREATED_LOCALLY: ReadonlySet<string> = new Set([
  ...ALTERED_LOCALLY,
  "schema",
  "database",
  "enum",
  "domain",
  "composite",
  "function",
  "procedure",
]);

/** Whether a name has changed that the printed definitions of other objects may contain. */
function isRenamed(before: CatalogObject, after: CatalogObject): boolean {
  if (before.name !== after.name || before.schema !== after.schema) return true;
  return isTable(before) && isTable(after) &&
    before.columns.some(({ name }, i) => name !== after.columns[i]?.name);
}

/** Whether another object on the search path has its name, so that one of them is printed with its schema. */
function hasRival(catalog: Catalog, path: readonly number[], object: CatalogObject): boolean {
  return path.includes(object.schema) &&
    catalog.named(object.name).some(({ schema }) =>
      schema !== object.schema && path.includes(schema)
    );
}

/** Whether a table's columns or parts show in those of other tables, or change the OIDs of collations. */
function isEntangled(catalog: Catalog, owner: CatalogObject): boolean {
  if (owner.kind === "domain") return owner.value.collation !== undefined;
  if (!isTable(owner)) return false;
  return Boolean(owner.inherits?.length) || owner.columns.some(({ collation }) => collation) ||
    catalog.heirsOf(owner.oid).length > 0;
}

/** Adds a table or another object, its parts, and both ends of the foreign keys that point to it. */
function addFamily(stale: Set<number>, catalog: Catalog, owner: CatalogObject): void {
  stale.add(owner.oid);
  for (const kind of PART_KINDS) {
    for (const { oid } of catalog.children(owner.oid, kind)) stale.add(oid);
  }
  for (const { oid, parent } of catalog.referencesTo(owner.oid)) stale.add(oid).add(parent);
}

/**
 * Returns the OIDs of the objects whose rows may differ between two versions of a catalog, as a session
 * with this search path sees them, or `undefined` if those of any object may. It takes time in proportion
 * to the change and the number of views above it.
 */
export function staleObjects(
  before: Catalog,
  after: Catalog,
  path: readonly number[],
): Set<number> | undefined {
  const stale = new Set<number>();
  for (const [catalog, other] of [[before, after], [after, before]] as const) {
    const owners = new Set<CatalogObject>();
    for (const object of catalog.changedSince(other)) {
      const twin = other.find(object.oid);
      const isLocal = twin
        ? ALTERED_LOCALLY.has(object.kind) && twin.kind === object.kind && !isRenamed(object, twin)
        : CREATED_LOCALLY.has(object.kind) && !hasRival(catalog, path, object);
      if (!isLocal) return undefined;

      stale.add(object.oid);
      if (object.kind === "constraint" && object.type === "foreign") stale.add(object.target);
      owners.add(catalog.find(object.parent) ?? object);
    }
    for (const owner of owners) {
      if (isEntangled(catalog, owner)) return undefined;
      addFamily(stale, catalog, owner);
    }
  }

  // Whether a view can be updated depends on all that is under it.
  for (const oid of stale) {
    for (const view of mentioning(after, `viewed ${oid}`)) stale.add(view.oid);
  }
  return stale;
}

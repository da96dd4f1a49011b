import { unsupported } from "../sql_error.ts";
import type { Catalog } from "./catalog.ts";
import type { CatalogObject } from "./objects.ts";

export function isForeign(object: CatalogObject | undefined): boolean {
  return object?.kind === "table" && object.foreign !== undefined;
}

export function refuseForeign(object: CatalogObject | undefined, action: string): void {
  if (isForeign(object)) throw unsupported(`${action} foreign table "${object!.name}"`);
}

/** Whether it is a foreign table whose rows the engine never sees. */
function isUnreadable(object: CatalogObject | undefined): boolean {
  return object?.kind === "table" && object.foreign?.server === "none";
}

/** Refuses definitions that rely on control over the rows of a foreign table. */
export function checkForeign(catalog: Catalog, object: CatalogObject): void {
  const isDeclaration = object.kind === "trigger" ||
    object.kind === "constraint" && object.type === "check";
  const holder = catalog.find(object.parent);
  if (object.kind !== "policy" && !(isDeclaration && isUnreadable(holder))) {
    refuseForeign(holder, `any ${object.kind} on`);
  }
  if (object.kind !== "table") return;
  for (const parent of object.inherits ?? []) {
    for (const table of [object, catalog.find(parent)]) refuseForeign(table, "inheritance with");
  }
  if (!object.foreign?.declared && object.columns.some((column) => column.foreignOptions)) {
    throw unsupported(`options of the columns of table "${object.name}"`);
  }
  if (!isUnreadable(object) && object.columns.some((column) => column.notNull || column.default)) {
    refuseForeign(object, "NOT NULL or a default in");
  }
}

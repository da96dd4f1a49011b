// Where the values of a type are stored, also within arrays, domains, ranges and rows.
import type { Catalog } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { mentioning } from "../catalog/mentions.ts";
import {
  type CatalogObject,
  type Domain,
  isTable,
  type RangeType,
  type Table,
  typeOidOf,
} from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import { mapBounds, type Spans } from "../types/range.ts";

export function holdsType(type: t.Type | undefined, oid: number): boolean {
  return type !== undefined &&
    (type.oid === oid || holdsType(type.base ?? type.element ?? type.subtype, oid) ||
      (type.fields ?? []).some((field) => holdsType(field.type, oid)));
}

/** The OIDs of a type and of all types that hold it, and the objects that define the latter. */
export function typesHolding(
  catalog: Catalog,
  oid: number,
): { oids: number[]; owners: CatalogObject[] } {
  const oids = new Set([oid, catalog.findType(oid)?.arrayOid ?? oid]);
  const owners = new Set<CatalogObject>();
  for (const held of oids) {
    for (const owner of mentioning<Table | Domain | RangeType>(catalog, `type ${held}`)) {
      owners.add(owner);
      // The type of its arrays has the next OID.
      oids.add(typeOidOf(owner)).add(typeOidOf(owner) + 1);
    }
  }
  return { oids: [...oids], owners: [...owners].sort((a, b) => a.oid - b.oid) };
}

export function tablesHolding({ catalog }: CatalogContext, oid: number): Table[] {
  return typesHolding(catalog, oid).owners.filter(isTable).filter((table) =>
    table.kind !== "view" && table.kind !== "composite" &&
    table.columns.some(({ type }) => holdsType(catalog.findType(type), oid))
  );
}

/** For changes that would have to compute new values within other tables. */
export function refuseIfStored(backend: CatalogContext, table: Table): void {
  const [user] = tablesHolding(backend, typeOidOf(table));
  const column = user?.columns.find(({ type }) =>
    holdsType(backend.catalog.type(type), typeOidOf(table))
  );
  const [noun, object] = table.kind === "composite" ? ["type", "it"] : ["table", "its row type"];
  if (column) {
    throw new SqlError(
      "0A000",
      `cannot alter ${noun} "${table.name}" because column "${
        user!.name
      }.${column.name}" uses ${object}`,
    );
  }
}

/** A value whose parts of the type `oid` are changed, with the current field types in its rows. */
export function changeParts(
  given: t.Value,
  type: t.Type,
  oid: number,
  change: (part: t.Value) => t.Value,
): t.Value {
  if (type.base) return changeParts(given, type.base, oid, change);
  const value = type.oid === oid && given !== null ? change(given) : given;
  if (type.subtype && value !== null) {
    return mapBounds(value as Spans, (bound) => changeParts(bound, type.subtype!, oid, change));
  }
  if (value instanceof t.SqlArray) {
    return new t.SqlArray(
      value.values.map((one) => changeParts(one, type.element!, oid, change)),
      value.lengths,
      value.lowerBounds,
    );
  }
  if (!(value instanceof t.SqlRow)) return value;
  return new t.SqlRow(
    type.fields!,
    value.values.map((one, i) => changeParts(one, type.fields![i]!.type, oid, change)),
  );
}

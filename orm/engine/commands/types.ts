// Enums.
import { storedSqlOf } from "../catalog/dependencies.ts";
import { type Enum, isTable, type Table } from "../catalog/objects.ts";
import type { Backend } from "../session/backend.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import { truncateName } from "../syntax/lexer.ts";
import type { Alteration } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { rowsOf, saveObject, skipping } from "./catalog_changes.ts";
import { replaceRows } from "./tables.ts";

export function saveEnum(backend: Backend, object: Enum): void {
  object.labels.forEach((label, i) => {
    if (truncateName(label) !== label) {
      throw new SqlError("42602", `invalid enum label "${label}"`, {
        detail: "Labels must be 63 bytes or less.",
      });
    }
    if (object.labels.indexOf(label) < i) {
      throw new SqlError("42710", `enum label "${label}" already exists`);
    }
  });
  saveObject(backend, object);
}

function labelIndex({ labels }: Enum, label: string): number {
  if (!labels.includes(label)) {
    throw new SqlError("22023", `"${label}" is not an existing enum label`);
  }
  return labels.indexOf(label);
}

export function holdsType(type: t.Type | undefined, oid: number): boolean {
  return type !== undefined &&
    (type.oid === oid || holdsType(type.base ?? type.element, oid) ||
      (type.fields ?? []).some((field) => holdsType(field.type, oid)));
}

export function tablesHolding({ catalog }: Backend, oid: number): Table[] {
  return catalog.objects.filter(isTable).filter((table) =>
    table.kind !== "view" && holdsType(catalog.rowType(table), oid)
  );
}

/** A value with one label replaced, and with the current field types in its rows. */
function relabel(value: t.Value, type: t.Type, oid: number, from: string, to: string): t.Value {
  if (type.base) return relabel(value, type.base, oid, from, to);
  if (value instanceof t.SqlArray) {
    return new t.SqlArray(
      value.values.map((one) => relabel(one, type.element!, oid, from, to)),
      value.lengths,
      value.lowerBounds,
    );
  }
  if (value instanceof t.SqlRow) {
    return new t.SqlRow(
      type.fields!,
      value.values.map((one, i) => relabel(one, type.fields![i]!.type, oid, from, to)),
    );
  }
  return type.oid === oid && value === from ? to : value;
}

/** Rewrites the tables, so that no transaction goes on ordering their indexes by the old labels. */
function changeLabels(backend: Backend, object: Enum, labels: string[], from = "", to = ""): void {
  saveEnum(backend, { ...object, labels });
  for (const { oid, columns } of tablesHolding(backend, object.oid)) {
    const types = columns.map(({ type }) => backend.catalog.type(type));
    replaceRows(
      backend,
      oid,
      rowsOf(backend, oid).map((row) =>
        row.map((value, i) => relabel(value, types[i]!, object.oid, from, to))
      ),
    );
  }
}

export function addLabel(
  backend: Backend,
  object: Enum,
  { name, ifNotExists, before, neighbor }: Of<Alteration, "addValue">,
): void {
  if (ifNotExists && object.labels.includes(name)) {
    return skipping(backend, "42710", `enum label "${name}" already exists`);
  }
  const index = neighbor === undefined
    ? object.labels.length
    : labelIndex(object, neighbor) + (before ? 0 : 1);
  changeLabels(
    backend,
    { ...object, added: [...object.added ?? [], name] },
    object.labels.toSpliced(index, 0, name),
  );
}

export function renameLabel(backend: Backend, object: Enum, from: string, to: string): void {
  const labels = object.labels.with(labelIndex(object, from), to);
  const { catalog } = backend;
  for (const user of catalog.objects.map((one) => structuredClone(one))) {
    for (const { literals } of storedSqlOf(user)) {
      for (const [key, text] of Object.entries(literals)) {
        const type = catalog.findType(parseInt(key));
        if (type && holdsType(type, object.oid)) {
          literals[key] = type.format(
            relabel(type.parse(text, backend), type, object.oid, from, to),
            backend,
          );
        }
      }
    }
    if (JSON.stringify(user) !== JSON.stringify(catalog.find(user.oid))) saveObject(backend, user);
  }
  changeLabels(backend, object, labels, from, to);
}

// Enums.
import { type Enum, type LabelPlace, labelPlaces } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import { truncateName } from "../syntax/lexer.ts";
import type { Alteration } from "../syntax/statement_ast.ts";
import type { Value } from "../types/mod.ts";
import { noteAddedLabel } from "../types/text.ts";
import { saveObject, skipping } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { rewriteValues } from "./tables.ts";

export function saveEnum(backend: CommandContext, object: Enum): void {
  if (object.isShell && !backend.names.rights.role.superuser) {
    throw new SqlError("42501", "must be superuser to create a base type");
  }
  object.labels.forEach((label, i) => {
    if (truncateName(label) !== label) {
      throw new SqlError("42602", `invalid enum label "${label}"`, {
        detail: "A label has at most 63 bytes.",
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

/** A new label sorts halfway between its neighbors. If a `float4` cannot say that, all are numbered again. */
function withPlaceAt(places: LabelPlace[], index: number): LabelPlace[] {
  const [before, after] = [places[index - 1]?.order, places[index]?.order];
  const order = before === undefined
    ? (after ?? 2) - 1
    : Math.fround(after === undefined ? before + 1 : (before + after) / 2);
  if (order === before || order === after) {
    return withPlaceAt(places.map(({ serial }, i) => ({ serial, order: i + 1 })), index);
  }
  const serial = places.reduce((next, { serial }) => Math.max(next, serial + 1), 0);
  return places.toSpliced(index, 0, { serial, order });
}

export function addLabel(
  backend: CommandContext,
  object: Enum,
  { name, ifNotExists, before, neighbor }: Of<Alteration, "addValue">,
): void {
  if (ifNotExists && object.labels.includes(name)) {
    return skipping(backend, "42710", `enum label "${name}" already exists`);
  }
  const index = neighbor === undefined
    ? object.labels.length
    : labelIndex(object, neighbor) + (before ? 0 : 1);
  const labels = object.labels.toSpliced(index, 0, name);
  const places = withPlaceAt(labelPlaces(object), index);
  saveEnum(backend, { ...object, added: [...object.added ?? [], name], labels, places });
  noteAddedLabel(object.labels, labels);
}

/** PostgreSQL would leave the rows that have the label unreadable, so here nothing may use it. */
export function removeLabel(backend: CommandContext, object: Enum, label: string): void {
  const refuse = (value: Value) => {
    if (value !== label) return value;
    throw new SqlError(
      "2BP01",
      `cannot remove label "${label}" of type ${object.name} because it is in use`,
    );
  };
  rewriteValues(backend, backend.catalog, object.oid, refuse);
  const index = labelIndex(object, label);
  saveEnum(backend, {
    ...object,
    labels: object.labels.toSpliced(index, 1),
    places: labelPlaces(object).toSpliced(index, 1),
  });
}

export function renameLabel(backend: CommandContext, object: Enum, from: string, to: string): void {
  const labels = object.labels.with(labelIndex(object, from), to);
  const rename = (label: Value) => label === from ? to : label;
  const before = backend.catalog;
  saveEnum(backend, { ...object, labels });
  rewriteValues(backend, before, object.oid, rename);
}

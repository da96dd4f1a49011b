// Enums.
import { storedSqlOf } from "../catalog/dependencies.ts";
import type { BoundValue } from "../catalog/inheritance.ts";
import type { Enum } from "../catalog/objects.ts";
import { partitionMap } from "../executor/partitions.ts";
import { baseType } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import { truncateName } from "../syntax/lexer.ts";
import type { Alteration } from "../syntax/statement_ast.ts";
import type { Value } from "../types/mod.ts";
import { noteAddedLabel } from "../types/text.ts";
import { saveObject, skipping } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { changeParts, holdsType } from "./held_types.ts";
import { rewriteValues } from "./tables.ts";

export function saveEnum(backend: CommandContext, object: Enum): void {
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
  saveEnum(backend, { ...object, added: [...object.added ?? [], name], labels });
  noteAddedLabel(object.labels, labels);
}

/** Changes the labels in the bounds of partitions, which are kept as text. */
function changeBounds(backend: CommandContext, oid: number, change: (label: Value) => Value): void {
  for (const parent of backend.catalog.ofKind("table").filter(({ partitionKey }) => partitionKey)) {
    const { keys, partitions } = partitionMap(backend, parent);
    if (!keys.some(({ type }) => baseType(type).oid === oid)) continue;
    const convert = <T extends BoundValue>(values: T[]) =>
      values.map((value, i) =>
        typeof value === "string" && baseType((keys[i] ?? keys[0]!).type).oid === oid
          ? change(value) as T
          : value
      );
    for (const { table, table: { bound } } of partitions) {
      if (bound?.kind === "list") {
        saveObject(backend, { ...table, bound: { ...bound, values: convert(bound.values) } });
      }
      if (bound?.kind !== "range") continue;
      saveObject(backend, {
        ...table,
        bound: { ...bound, from: convert(bound.from), to: convert(bound.to) },
      });
    }
  }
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
  const { catalog } = backend;
  for (const { literals } of catalog.objects.flatMap(storedSqlOf)) {
    for (const [key, text] of Object.entries(literals)) {
      const type = catalog.findType(parseInt(key));
      if (type && holdsType(type, object.oid)) {
        changeParts(type.parse(text, backend), type, object.oid, refuse);
      }
    }
  }
  changeBounds(backend, object.oid, refuse);
  rewriteValues(backend, object.oid, refuse);
  saveEnum(backend, { ...object, labels: object.labels.filter((one) => one !== label) });
}

export function renameLabel(backend: CommandContext, object: Enum, from: string, to: string): void {
  const labels = object.labels.with(labelIndex(object, from), to);
  const rename = (label: Value) => label === from ? to : label;
  const { catalog } = backend;
  for (const user of catalog.objects.map((one) => structuredClone(one))) {
    for (const { literals } of storedSqlOf(user)) {
      for (const [key, text] of Object.entries(literals)) {
        const type = catalog.findType(parseInt(key));
        if (type && holdsType(type, object.oid)) {
          literals[key] = type.format(
            changeParts(
              type.parse(text, backend),
              type,
              object.oid,
              rename,
            ),
            backend,
          );
        }
      }
    }
    if (JSON.stringify(user) !== JSON.stringify(catalog.find(user.oid))) saveObject(backend, user);
  }
  changeBounds(backend, object.oid, rename);
  saveEnum(backend, { ...object, labels });
  rewriteValues(backend, object.oid, rename);
}

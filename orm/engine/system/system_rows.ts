import type { Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import { int8Value } from "../state/sequences.ts";
import { withQuoting } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { systemObjects } from "./builtin_objects.ts";
import type { SystemContext } from "./context.ts";

function toValue(value: t.Value | undefined, type: t.Type, isCatalog: boolean): t.Value {
  if (Array.isArray(value)) {
    return type.name.endsWith("vector")
      ? new t.SqlArray(value, [value.length], [0])
      : new t.SqlArray(value);
  }
  if (value !== undefined || !isCatalog) return value ?? null;
  return type === t.bool
    ? false
    : type === t.char
    ? ""
    : type.category === "N" || type === t.xid
    ? 0
    : null;
}

/** Returns a function that computes the rows of a relation that is not stored. */
export function systemRows(backend: SystemContext, table: Table): (() => Row[]) | undefined {
  const object = backend.catalog.find(table.oid);
  if (object?.kind === "sequence") {
    return () =>
      [backend.sequences.counter(object)].map(({ last, called }) => [int8Value(last), 0, called]);
  }
  const definition = systemObjects().definitions.get(table.oid);
  if (!definition) return undefined;
  const columns = table.columns.map(({ name, type }) => ({
    key: name === "oid" ? name : name.slice(definition.prefix?.length),
    type: backend.catalog.type(type),
  }));
  const compute = () =>
    withQuoting(backend, () => definition.rows?.(backend))?.map((row) =>
      columns.map(({ key, type }) => toValue(row[key], type, table.kind === "table"))
    ) ?? [];
  if (!definition.cachedBy) return compute;
  return () => {
    const { names, database, transaction } = backend;
    const versions = names.cached(definition, () => new WeakMap<object, Row[]>());
    if (definition.cachedBy === "data" && transaction.writes.current.size > 0) return compute();
    const version = definition.cachedBy === "data" ? database.forest! : definition;
    if (!versions.has(version)) versions.set(version, compute());
    return versions.get(version)!;
  };
}

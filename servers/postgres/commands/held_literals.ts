// The values of a type that definitions keep as text: literals, and the bounds of partitions.
import type { Catalog } from "../catalog/catalog.ts";
import { storedSqlOf } from "../catalog/dependencies.ts";
import { type BoundValue, childrenOf, type PartitionBound } from "../catalog/inheritance.ts";
import { mentioning } from "../catalog/mentions.ts";
import { type CatalogObject, FIRST_USER_OID } from "../catalog/objects.ts";
import { partitionKeys } from "../executor/partitions.ts";
import { sameStructure } from "../plan/expr.ts";
import { neutralContext } from "../state/neutral_context.ts";
import type { Value } from "../types/mod.ts";
import { saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { changeParts, holdsType, typesHolding } from "./held_types.ts";

/** Returns the new text of a value of the type `typeOid`. */
type Convert = (typeOid: number, text: string) => string;

function convertLiterals(backend: CommandContext, typeOids: number[], convert: Convert): void {
  const converted = (literals: Record<string, string>) =>
    Object.fromEntries(
      Object.entries(literals).map(([key, text]) => [key, convert(parseInt(key), text)]),
    );
  const holders = typeOids.flatMap((oid) => mentioning(backend.catalog, `literal ${oid}`));
  for (const object of new Set(holders)) {
    const all = storedSqlOf(object).map(({ literals }) => literals);
    if (all.every((literals) => sameStructure(literals, converted(literals)))) continue;
    const copy = structuredClone(object);
    for (const literals of new Set(storedSqlOf(copy).map(({ literals }) => literals))) {
      Object.assign(literals, converted(literals));
    }
    saveObject(backend, copy);
  }
}

function convertBound(bound: PartitionBound, typeOids: number[], convert: Convert): PartitionBound {
  const each = <T extends BoundValue>(values: T[]) =>
    values.map((value, i) =>
      typeof value === "string" ? convert(typeOids[i] ?? typeOids[0]!, value) as T : value
    );
  if (bound.kind === "list") return { ...bound, values: each(bound.values) };
  return bound.kind === "range" ? { ...bound, from: each(bound.from), to: each(bound.to) } : bound;
}

/** `candidates` has at least the tables that are partitioned by a value to convert. */
function convertBounds(
  backend: CommandContext,
  candidates: CatalogObject[],
  convert: Convert,
): void {
  const { catalog } = backend;
  for (const oid of new Set(candidates.map(({ oid }) => oid))) {
    const parent = catalog.get(oid);
    if (!parent.partitionKey) continue;
    const typeOids = partitionKeys(backend, parent).keys.map(({ type }) => type.oid);
    for (const table of childrenOf(catalog, parent)) {
      const bound = convertBound(table.bound!, typeOids, convert);
      if (!sameStructure(bound, table.bound)) saveObject(backend, { ...table, bound });
    }
  }
}

/** Changes the parts of the type `oid` in all such values, which were written under `before`. */
export function rewriteLiterals(
  backend: CommandContext,
  before: Catalog,
  oid: number,
  change: (part: Value) => Value,
): void {
  const context = neutralContext(backend);
  const convert: Convert = (typeOid, text) => {
    if (typeOid < FIRST_USER_OID) return text;
    const [old, type] = [before.findType(typeOid), backend.catalog.findType(typeOid)];
    if (!old || !type || !holdsType(old, oid)) return text;
    const reading = { ...context, ...backend.objectNames && { objectNames: backend.objectNames } };
    return type.format(changeParts(old.parse(text, reading), type, oid, change), context);
  };
  const { oids, owners } = typesHolding(backend.catalog, oid);
  convertLiterals(backend, oids, convert);
  convertBounds(backend, [...owners, ...mentioning(backend.catalog, "open key")], convert);
}

// Inheritance and partitions as the system catalogs show them.
import type { CatalogContext } from "../catalog/context.ts";
import {
  attachedTree,
  type BoundValue,
  childrenOf,
  indexCopies,
  parentsOf,
} from "../catalog/inheritance.ts";
import type { CatalogObject, Relation, Table } from "../catalog/objects.ts";
import { partitionMap, readBound } from "../executor/partitions.ts";
import { printExpr } from "../plan/print.ts";
import type * as t from "../types/mod.ts";
import { bool, int4, numeric } from "../types/mod.ts";
import type { SystemContext } from "./context.ts";
import { keyClass } from "./builtin_classes.ts";
import { physical } from "./builtin_functions.ts";
import { type Candidates, nodeTree, type SystemRow } from "./system_table.ts";

export function partitionKeyDefinition(backend: SystemContext, table: Table): string | undefined {
  if (!table.partitionKey) return undefined;
  const keys = partitionMap(backend, table).keys.map((key) => printExpr(key, backend)).map((text) =>
    /^[\w"]/.test(text) ? text : `(${text})`
  );
  return `${table.partitionKey.strategy.toUpperCase()} (${keys.join(", ")})`;
}

function boundDefinition(backend: SystemContext, table: Table): string | undefined {
  const { bound } = table;
  if (!bound || bound.kind === "default") return bound && "DEFAULT";
  if (bound.kind === "hash") {
    return `FOR VALUES WITH (modulus ${bound.modulus}, remainder ${bound.remainder})`;
  }
  const { keys } = partitionMap(backend, parentsOf(backend.catalog, table)[0]!);
  const list = (values: BoundValue[]) =>
    values.map((value, i) => {
      if (typeof value !== "string") {
        return value === null ? "NULL" : value < 0 ? "MINVALUE" : "MAXVALUE";
      }
      const { type } = keys[i] ?? keys[0]!;
      if (type === bool) return String(value === "t");
      return (type === int4 && value[0] !== "-") || (type === numeric && /^\d+\./.test(value))
        ? value
        : `'${type.format(readBound(backend, type, value), backend).replaceAll("'", "''")}'`;
    }).join(", ");
  return bound.kind === "list"
    ? `FOR VALUES IN (${list(bound.values)})`
    : `FOR VALUES FROM (${list(bound.from)}) TO (${list(bound.to)})`;
}

/** The columns of `pg_class` that a hierarchy affects. */
export function hierarchyFacts(backend: SystemContext, relation: Relation): SystemRow {
  const { catalog } = backend;
  if (relation.kind === "index") {
    return {
      ispartition: relation.copyOf !== undefined,
      ...catalog.get(relation.parent).partitionKey &&
        { kind: "I", hassubclass: indexCopies(catalog, relation).length > 0 },
    };
  }
  if (relation.kind !== "table") return {};
  return {
    hassubclass: childrenOf(catalog, relation).length > 0,
    ispartition: relation.bound !== undefined,
    partbound: nodeTree(backend, () => boundDefinition(backend, relation)),
    ...relation.partitionKey && { kind: "p", am: 0 },
  };
}

export function inheritsRows(_: CatalogContext, { objects }: Candidates): SystemRow[] {
  const parents = (one: CatalogObject) =>
    one.kind === "table"
      ? one.inherits ?? []
      : one.kind === "index" && one.copyOf
      ? [one.copyOf]
      : [];
  return objects.flatMap((one) =>
    parents(one).map((parent, i) => ({
      relid: one.oid,
      parent,
      seqno: i + 1,
      detachpending: one.kind === "table" && one.detaching,
    }))
  );
}

export function* partitionAncestors({ catalog }: CatalogContext, oid: number): Iterable<number> {
  for (
    let table = catalog.find(oid);
    table?.kind === "table" && (table.bound || table.partitionKey);
    table = parentsOf(catalog, table)[0]
  ) yield table.oid;
}

export function partitionedRows(backend: SystemContext, among: Candidates): SystemRow[] {
  return among.ofKind("table").filter(({ partitionKey }) => partitionKey).map((table) => {
    const { keys, bounds } = partitionMap(backend, table);
    const method = table.partitionKey!.strategy === "hash" ? "hash" : "btree";
    return {
      relid: table.oid,
      strat: table.partitionKey!.strategy[0],
      natts: keys.length,
      defid: bounds.defaultPartition?.oid,
      attrs: keys.map((key) => key.kind === "slot" ? key.origin![1] + 1 : 0),
      class: keys.map(({ type }) => keyClass(backend, method, type).oid),
      collation: keys.map(({ type }) => physical(backend, type).collation),
      exprs: nodeTree(
        backend,
        (pretty) =>
          keys.filter(({ kind }) => kind !== "slot").map((key) => printExpr(key, backend, pretty))
            .join(", "),
      ),
    };
  });
}

/** The rows of `pg_partition_tree`. */
export function partitionTree(backend: CatalogContext, oid: number): t.Value[][] {
  const depth = (table: number) => [...partitionAncestors(backend, table)].length;
  if (depth(oid) === 0) return [];
  return attachedTree(backend.catalog, backend.catalog.get(oid)).map((
    one,
  ) => [
    one.oid,
    !one.detaching && one.inherits?.[0] || null,
    !one.partitionKey,
    depth(one.oid) - depth(oid),
  ]);
}

// PostgreSQL adds a numbered constraint for each partition that a foreign key refers to. The engine needs none,
// but shows them in `pg_constraint` and names them in its errors.
import { freeName } from "../catalog/generated_names.ts";
import { rootKey } from "../catalog/inheritance.ts";
import type { ForeignKey, Table } from "../catalog/objects.ts";
import type { ExecutorContext } from "./context.ts";
import { partitionMap } from "./partitions.ts";

export interface DerivedKey {
  key: ForeignKey;
  partition: Table;
  name: string;
  comment?: string | undefined;
}

/** All partitions under a table in the order of their bounds, each followed by its own. */
function partitionsUnder(backend: ExecutorContext, table: Table): Table[] {
  if (!table.partitionKey) return [];
  return partitionMap(backend, table).partitions
    .flatMap((one) => [one.table, ...partitionsUnder(backend, one.table)]);
}

/** Those of the foreign keys of a table, in the order of creation. */
export function derivedKeys(backend: ExecutorContext, table: Table): DerivedKey[] {
  const { catalog, names } = backend;
  return names.cached(`derived keys ${table.oid}`, () => {
    const constraints = catalog.children(table.oid, "constraint");
    const pairs = constraints.flatMap((key) =>
      key.type === "foreign" && !key.copyOf
        ? partitionsUnder(backend, catalog.get(key.target)).map((partition) => ({ key, partition }))
        : []
    );
    pairs.sort((a, b) =>
      Math.max(a.key.oid, a.partition.oid) - Math.max(b.key.oid, b.partition.oid)
    );

    const taken = new Set(constraints.map(({ name }) => name));
    for (const { key, partition } of pairs) {
      const given = key.partitionTraits?.[partition.oid]?.name;
      if (given !== undefined) taken.add(given);
    }

    const isTaken = (name: string) => taken.has(name);
    const counts = new Map<ForeignKey, number>();
    return pairs.map(({ key, partition }) => {
      const columns = key.columns.map((i) => table.columns[i]!.name);
      const count = counts.get(key) ?? 0;
      const name = catalog.builtins.version >= 18
        ? freeName(key.name, [], "", isTaken, count)
        : freeName(table.name, columns, "fkey", isTaken, count);
      taken.add(name);
      counts.set(key, count + 1);
      const traits = key.partitionTraits?.[partition.oid];
      return { key, partition, name: traits?.name ?? name, comment: traits?.comment };
    });
  });
}

/** The name of the constraint by which a key refers to a table or one of its partitions. */
export function derivedKeyName(backend: ExecutorContext, given: ForeignKey, target: Table): string {
  const key = rootKey(backend.catalog, given);
  const derived = derivedKeys(backend, backend.catalog.get(key.parent))
    .find((one) => one.key.oid === key.oid && one.partition.oid === target.oid);
  return (derived ?? key).name;
}

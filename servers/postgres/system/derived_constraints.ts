// The constraints that PostgreSQL lists for the partitions that a foreign key refers to.
import type { Catalog } from "../catalog/catalog.ts";
import { columnMap, descendsFrom } from "../catalog/inheritance.ts";
import { mentioning } from "../catalog/mentions.ts";
import type { Constraint, ForeignKey } from "../catalog/objects.ts";
import { derivedKeys } from "../executor/derived_keys.ts";
import { MEMBER_STRIDE, memberOid } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";

/** A key with more partitions than it has OIDs for members takes those of an object so much later. */
const BORROWING_DISTANCE = 100_003;

function derivedOid(key: ForeignKey, number: number): number {
  const owner = key.oid + BORROWING_DISTANCE * Math.floor(number / MEMBER_STRIDE);
  return memberOid(owner, number % MEMBER_STRIDE);
}

/** The foreign keys that refer to a partitioned table. */
export function keysIntoPartitions(catalog: Catalog): ForeignKey[] {
  return mentioning(catalog, "key into partitions");
}

/** Copies of a foreign key, one for each partition of its target. They are only for showing. */
export function derivedConstraints(backend: SystemContext, key: Constraint): ForeignKey[] {
  const { catalog, names } = backend;
  if (key.type !== "foreign" || !catalog.get(key.target).partitionKey) return [];

  return names.cached(`derived constraints ${key.oid}`, () => {
    const derived = derivedKeys(backend, catalog.get(key.parent))
      .filter((one) => one.key.oid === key.oid);
    const oids = new Map(derived.map(({ partition }, i) => [partition.oid, derivedOid(key, i)]));
    return derived.map(({ partition, name, comment }) => {
      const positions = columnMap(partition, catalog.get(key.target));
      const index = catalog.children(partition.oid, "index")
        .find(({ oid }) => descendsFrom(catalog, oid, [key.index]));
      return {
        ...key,
        oid: oids.get(partition.oid)!,
        name,
        comment,
        copyOf: oids.get(partition.inherits![0]!) ?? key.oid,
        target: partition.oid,
        targetColumns: key.targetColumns.map((i) => positions[i]!),
        index: index?.oid ?? 0,
      };
    });
  });
}

export function findDerivedConstraint(backend: SystemContext, oid: number): ForeignKey | undefined {
  const { catalog, names } = backend;
  return names.cached(findDerivedConstraint, () => {
    const all = keysIntoPartitions(catalog).flatMap((key) => derivedConstraints(backend, key));
    return new Map(all.map((one) => [one.oid, one]));
  }).get(oid);
}

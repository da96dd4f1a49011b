/** Puts related rows into their parents. Each list of groups has one entry for each parent. */
import { DatabaseError } from "../errors.ts";
import type { Row } from "./relation_keys.ts";

/** Refuses a parent that lacks the row of a required relation. */
export function requireRelated(groups: readonly Row[][], table: string, relation: string): void {
  if (groups.every((group) => group.length > 0)) return;
  throw new DatabaseError(
    "missing_relation",
    `A row of ${table} lacks its required ${relation}: if that is soft-deleted, read it with ` +
      `${relation}: { withDeleted: true }`,
    { table },
  );
}

export function attachRows(
  parents: readonly Row[],
  relation: string,
  kind: "one" | "many",
  groups: readonly Row[][],
): void {
  for (let at = 0; at < parents.length; at++) {
    parents[at]![relation] = kind === "many" ? groups[at] : groups[at]![0] ?? null;
  }
}

export function attachCounts(
  parents: readonly Row[],
  relation: string,
  counts: readonly number[],
): void {
  parents.forEach((row, at) => row._count = { ...row._count as object, [relation]: counts[at] });
}

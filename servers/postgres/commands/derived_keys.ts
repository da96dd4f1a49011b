// Statements about the constraints that a foreign key has for the partitions of its target.
import { withDescendants } from "../catalog/inheritance.ts";
import { refuseNotNullName } from "../catalog/not_null.ts";
import type { CatalogObject, ForeignKey, Table } from "../catalog/objects.ts";
import { type DerivedKey, derivedKeys } from "../executor/derived_keys.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Alteration } from "../syntax/statement_ast.ts";
import { saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

export function findDerivedKey(
  backend: CommandContext,
  table: CatalogObject,
  name: string | undefined,
): DerivedKey | undefined {
  if (table.kind !== "table" || name === undefined) return undefined;
  return derivedKeys(backend, table).find((derived) => derived.name === name);
}

export function changeDerivedKey(
  backend: CommandContext,
  { key, partition }: DerivedKey,
  traits: Partial<Pick<DerivedKey, "name" | "comment">>,
): void {
  const changed = { ...key.partitionTraits?.[partition.oid], ...traits };
  saveObject(backend, {
    ...key,
    partitionTraits: { ...key.partitionTraits, [partition.oid]: changed },
  });
}

/** A partition that is detached gets new constraints if it is attached again. */
export function forgetDerivedKeys(
  backend: CommandContext,
  key: ForeignKey,
  partition: Table,
): void {
  if (!key.partitionTraits) return;
  const { catalog } = backend;
  const partitionTraits = { ...key.partitionTraits };
  for (const { oid } of withDescendants(catalog, partition)) delete partitionTraits[oid];
  saveObject(backend, { ...catalog.get<ForeignKey>(key.oid), partitionTraits });
}

function nameTaken(table: CatalogObject, name: string): SqlError {
  return new SqlError("42710", `constraint "${name}" for relation "${table.name}" already exists`);
}

/** Refuses a change that would give a constraint the name of a derived one. */
export function refuseDerivedName(
  backend: CommandContext,
  table: CatalogObject,
  change: Alteration,
): void {
  if (change.kind !== "renameConstraint" && change.kind !== "addConstraint") return;
  const name = change.kind === "addConstraint" ? change.constraint.name : change.to;
  const derived = findDerivedKey(backend, table, name);
  if (derived) throw nameTaken(table, derived.name);
}

/** Carries out or refuses a change that names a derived constraint. Returns false for any other change. */
export function alterDerivedKey(
  backend: CommandContext,
  table: CatalogObject,
  change: Alteration,
): boolean {
  const { catalog } = backend;
  const derived = "name" in change && findDerivedKey(backend, table, change.name);
  if (!derived) return false;

  switch (change.kind) {
    case "renameConstraint":
      if (catalog.children(table.oid, "constraint").some(({ name }) => name === change.to)) {
        throw nameTaken(table, change.to);
      }
      refuseNotNullName(catalog, catalog.get(table.oid), change.to);
      changeDerivedKey(backend, derived, { name: change.to });
      return true;
    case "dropConstraint":
      throw new SqlError(
        "42P16",
        `cannot drop inherited constraint "${derived.name}" of relation "${table.name}"`,
      );
    case "alterConstraint":
      throw new SqlError(
        backend.version < 18 ? "XX000" : "55000",
        `cannot alter constraint "${derived.name}" on relation "${table.name}"`,
        {
          detail:
            `It is the part of "${derived.key.name}" for the partition "${derived.partition.name}".`,
          hint: `Alter "${derived.key.name}" instead.`,
        },
      );
    case "validate":
      if (derived.key.valid) return true;
      throw unsupported(`validating the foreign key "${derived.key.name}" for one partition`);
    default:
      return false;
  }
}

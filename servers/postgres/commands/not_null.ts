// The commands that treat NOT NULL as a constraint with a name (PostgreSQL 18).
import { childrenOf, withDescendants } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import { type NotNull, notNullsOf } from "../catalog/not_null.ts";
import {
  type CatalogObject,
  type Domain,
  isTable,
  type NotNullTraits,
  type Table,
} from "../catalog/objects.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Alteration, ConstraintDefinition } from "../syntax/statement_ast.ts";
import { changeColumn, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

export function findNotNull(
  { catalog }: CommandContext,
  table: CatalogObject,
  name: string,
): NotNull | undefined {
  return isTable(table) ? notNullsOf(catalog, table).find((one) => one.name === name) : undefined;
}

export function changeNotNull(
  backend: CommandContext,
  oid: number,
  column: number,
  traits: NotNullTraits,
): void {
  const old = backend.catalog.get(oid).columns[column]!.notNullTraits;
  changeColumn(backend, oid, column, { notNull: true, notNullTraits: { ...old, ...traits } });
}

function checkNewName(backend: CommandContext, table: Table, name: string): void {
  const others = [
    ...notNullsOf(backend.catalog, table),
    ...backend.catalog.children(table.oid, "constraint"),
  ];
  if (others.some((one) => one.name === name)) {
    throw new SqlError("42710", `constraint "${name}" for relation "${table.name}" already exists`);
  }
}

/** The caller checks the existing rows. */
export function addNotNull(
  backend: CommandContext,
  table: Table,
  node: Of<ConstraintDefinition, "notNull">,
): void {
  const { name, noInherit, notValid } = node;
  if (noInherit && table.partitionKey) {
    throw new SqlError("0A000", "not-null constraints on partitioned tables cannot be NO INHERIT");
  }
  const column = columnIndex(table, node.column);
  const own = notNullsOf(backend.catalog, table).find((one) => one.column === column);
  const given = table.columns[column]!.notNullTraits?.name;
  if (name !== undefined && given !== undefined && name !== given && own!.isLocal) {
    const message =
      `cannot create not-null constraint "${name}" on column "${node.column}" of table "${table.name}"`;
    throw new SqlError("55000", message, {
      detail: `The column already has NOT NULL, under the name "${given}".`,
    });
  }
  if (name !== undefined && name !== own?.name) checkNewName(backend, table, name);
  changeNotNull(backend, table.oid, column, {
    name: name ?? own?.name,
    noInherit,
    notValid: notValid && (!own || own.notValid),
  });
  if (noInherit) return;
  for (const child of childrenOf(backend.catalog, table)) {
    const isMissing = !child.columns[columnIndex(child, node.column)]!.notNull;
    if (isMissing) addNotNull(backend, child, { ...node, name: undefined });
  }
}

/** Stores the names that are still derived, and which constraints are local, so that no later change of the schema affects that. */
export function keepNotNullNames(backend: CommandContext, oid: number): void {
  if (backend.version < 18 || backend.catalog.get(oid).kind !== "table") return;
  for (const table of withDescendants(backend.catalog, backend.catalog.get(oid))) {
    const columns = [...table.columns];
    for (const { name, column, isLocal } of notNullsOf(backend.catalog, table)) {
      const old = columns[column]!;
      if (old.notNullTraits?.name === undefined || (isLocal && !old.notNullTraits.isLocal)) {
        columns[column] = { ...old, notNullTraits: { ...old.notNullTraits, name, isLocal } };
      }
    }
    if (columns.some((one, i) => one !== table.columns[i])) {
      saveObject(backend, { ...table, columns });
    }
  }
}

/** The column that a change declares NOT NULL in so many words. */
export function notNullColumnOf(change: Alteration): string | undefined {
  if (change.kind === "addConstraint" && change.constraint.kind === "notNull") {
    return change.constraint.column;
  }
  const isSet = change.kind === "alterColumn" && change.change.kind === "notNull" &&
    change.change.notNull;
  return isSet ? change.name : undefined;
}

/** Notes that a child table has declared a NOT NULL itself, which it may also inherit. */
export function makeNotNullLocal(backend: CommandContext, oid: number, columnName: string): void {
  const table = backend.catalog.get(oid);
  if (backend.version < 18 || !table.inherits?.length) return;
  const column = table.columns.findIndex(({ name, notNull }) => notNull && name === columnName);
  if (column >= 0) changeNotNull(backend, oid, column, { isLocal: true });
}

/** The constraints of a table that has been attached as a partition become those of its parent. */
export function yieldNotNulls(backend: CommandContext, oid: number): void {
  for (const { column, inheritedCount } of notNullsOf(backend.catalog, backend.catalog.get(oid))) {
    if (inheritedCount > 0) changeNotNull(backend, oid, column, { isLocal: false });
  }
}

/** Whether a child keeps a NOT NULL that a parent has just dropped. */
export function keepsNotNull(
  { catalog }: CommandContext,
  child: Table,
  columnName: string,
): boolean {
  const index = columnIndex(child, columnName);
  const found = notNullsOf(catalog, child).find(({ column }) => column === index);
  if (!found) return false;
  return child.columns[index]!.notNullTraits?.isLocal || found.inheritedCount > 0;
}

/** The children that have the constraint under the same name follow. */
function renameNotNull(backend: CommandContext, table: Table, from: string, to: string): void {
  for (const each of withDescendants(backend.catalog, table)) {
    const found = findNotNull(backend, each, from);
    if (!found) continue;
    checkNewName(backend, each, to);
    changeNotNull(backend, each.oid, found.column, { name: to });
  }
}

/** Since version 17, `pg_constraint` lists the NOT NULL of a domain. A check of the same name comes first. */
function isDomainNotNull(
  { version, catalog }: CommandContext,
  domain: Domain,
  name: string,
): boolean {
  if (version < 17 || !domain.value.notNull || name !== `${domain.name}_not_null`) return false;
  return !catalog.children(domain.oid, "constraint").some((check) => check.name === name);
}

/** Translates a change that names a NOT NULL constraint into one of its column, or makes it at once. */
export function asColumnChange(
  backend: CommandContext,
  table: CatalogObject,
  change: Alteration,
): Alteration | undefined {
  if (
    change.kind !== "dropConstraint" && change.kind !== "validate" &&
    change.kind !== "renameConstraint"
  ) return change;
  if (table.kind === "domain" && isDomainNotNull(backend, table, change.name)) {
    if (change.kind !== "dropConstraint") {
      throw unsupported("renaming or validating a domain's NOT NULL");
    }
    return { kind: "alterColumn", name: "value", change: { kind: "notNull", notNull: false } };
  }

  const found = findNotNull(backend, table, change.name);
  if (!found || !isTable(table)) return change;
  if (change.kind === "renameConstraint") {
    return void renameNotNull(backend, table, change.name, change.to);
  }
  const notNull = change.kind === "validate";
  return {
    kind: "alterColumn",
    name: table.columns[found.column]!.name,
    change: { kind: "notNull", notNull },
  };
}

/** A primary key cannot rest on a NOT NULL that is NOT VALID. */
export function refuseInvalidNotNull(table: Table, index: number): void {
  const { name, notNullTraits: traits } = table.columns[index]!;
  if (!traits?.notValid) return;
  throw new SqlError("55000", `cannot create primary key on column "${name}"`, {
    detail: `A primary key needs a validated NOT NULL, but "${traits.name}" on ` +
      `"${table.name}"."${name}" is NOT VALID.`,
    hint: "Run ALTER TABLE ... VALIDATE CONSTRAINT first.",
  });
}

/** Refuses DROP NOT NULL where a parent hands the constraint down. */
export function refuseInheritedNotNull(
  { catalog }: CommandContext,
  table: Table,
  columnName: string,
): void {
  const found = notNullsOf(catalog, table).find(({ column }) =>
    table.columns[column]!.name === columnName
  );
  if (!found?.inheritedCount) return;
  throw new SqlError(
    "42P16",
    `cannot drop inherited constraint "${found.name}" of relation "${table.name}"`,
  );
}

// The commands that treat NOT NULL as a constraint with a name (PostgreSQL 18).
import { childrenOf } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import { type NotNull, notNullsOf } from "../catalog/not_null.ts";
import { type CatalogObject, isTable, type NotNullTraits, type Table } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Alteration, ConstraintDefinition } from "../syntax/statement_ast.ts";
import { changeColumn } from "./catalog_changes.ts";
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

/** Stores the names that derive from those of a table and its columns, before these change. */
export function keepNotNullNames(backend: CommandContext, table: CatalogObject): void {
  if (!isTable(table)) return;
  for (const { name, column } of notNullsOf(backend.catalog, table)) {
    changeNotNull(backend, table.oid, column, { name });
  }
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
  const found = findNotNull(backend, table, change.name);
  if (!found || !isTable(table)) return change;
  if (change.kind === "renameConstraint") {
    checkNewName(backend, table, change.to);
    return void changeNotNull(backend, table.oid, found.column, { name: change.to });
  }
  const notNull = change.kind === "validate";
  if (!notNull && found.inheritedCount > 0) {
    throw new SqlError(
      "42P16",
      `cannot drop inherited constraint "${found.name}" of relation "${table.name}"`,
    );
  }
  return {
    kind: "alterColumn",
    name: table.columns[found.column]!.name,
    change: { kind: "notNull", notNull },
  };
}

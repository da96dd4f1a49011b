// NOT NULL as a constraint of its own (PostgreSQL 18). It is kept in its column, and not as an object.
import { SqlError } from "../sql_error.ts";
import type { Catalog } from "./catalog.ts";
import { freeName, namedInSchema } from "./generated_names.ts";
import { parentsOf } from "./inheritance.ts";
import { mentioning } from "./mentions.ts";
import type { NotNullTraits, Table } from "./objects.ts";
import { quoteIdentifier } from "../syntax/quote.ts";

export interface NotNull extends NotNullTraits {
  name: string;
  column: number;
  /** The number of parents that hand it down. */
  inheritedCount: number;
  isLocal: boolean;
}

/** The tables that have a NOT NULL whose name is stored as this, or may be derived as this. */
export function tablesWithNotNull(catalog: Catalog, name: string): Table[] {
  return catalog.builtins.version < 18 ? [] : mentioning(catalog, `not null ${name}`, "not null");
}

/** Returns a function that names the NOT NULL of a column, with a name that no constraint in the schema has. */
function namer(catalog: Catalog, table: Table): (column: string) => string {
  const used = new Set<string>();
  const isTaken = (name: string) =>
    used.has(name) ||
    mentioning(catalog, `not null ${name}`).some(({ schema }) => schema === table.schema) ||
    namedInSchema(catalog, table.schema, name).some(({ kind }) => kind === "constraint");
  return (column) => {
    const name = freeName(table.name, [column], "not_null", isTaken);
    used.add(name);
    return name;
  };
}

/** @throws {SqlError} 42710 if a NOT NULL of the table has this name. */
export function refuseNotNullName(catalog: Catalog, table: Table, name: string): void {
  if (catalog.builtins.version < 18 || table.kind !== "table") return;
  if (table.columns.some((column) => !column.dropped && column.notNullTraits?.name === name)) {
    throw new SqlError("42710", `constraint "${name}" for relation "${table.name}" already exists`);
  }
}

/**
 * The NOT NULL constraints of a table; none before version 18. A name is stored at the end of the statement that
 * adds the constraint. Until then, and where a stored table lacks it, it is derived.
 */
export function notNullsOf(catalog: Catalog, table: Table): NotNull[] {
  if (catalog.builtins.version < 18 || table.kind !== "table") return [];
  const above = parentsOf(catalog, table).flatMap((parent) =>
    notNullsOf(catalog, parent).filter(({ noInherit }) => !noInherit)
      .map(({ name, column }) => ({ name, columnName: parent.columns[column]!.name }))
  );
  const newName = namer(catalog, table);
  return table.columns.flatMap(({ name, notNull, dropped, notNullTraits: traits }, column) => {
    if (!notNull || dropped) return [];
    const inherited = above.filter(({ columnName }) => columnName === name);
    const isLocal = traits?.isLocal || inherited.length === 0;
    return {
      ...traits,
      name: traits?.name ?? (isLocal ? newName(name) : inherited[0]!.name),
      column,
      inheritedCount: inherited.length,
      isLocal,
    };
  });
}

export function notNullDefinition({ columns }: Table, one: NotNull): string {
  const marks = (one.noInherit ? " NO INHERIT" : "") + (one.notValid ? " NOT VALID" : "");
  return `NOT NULL ${quoteIdentifier(columns[one.column]!.name)}${marks}`;
}

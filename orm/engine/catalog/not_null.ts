// NOT NULL as a constraint of its own (PostgreSQL 18). It is kept in its column, and not as an object.
import { truncateName } from "../syntax/lexer.ts";
import type { Catalog } from "./catalog.ts";
import { parentsOf } from "./inheritance.ts";
import type { NotNullTraits, Table } from "./objects.ts";
import { quoteIdentifier } from "../syntax/quote.ts";

export interface NotNull extends NotNullTraits {
  name: string;
  column: number;
  /** The number of parents that hand it down. */
  inheritedCount: number;
  isLocal: boolean;
}

const SUFFIX = "_not_null";

/** The NOT NULL constraints of a table; none before version 18. */
export function notNullsOf(catalog: Catalog, table: Table): NotNull[] {
  if (catalog.builtins.version < 18 || table.kind !== "table") return [];
  const above = parentsOf(catalog, table).flatMap((parent) =>
    notNullsOf(catalog, parent).filter(({ noInherit }) => !noInherit)
      .map(({ name, column }) => ({ name, columnName: parent.columns[column]!.name }))
  );
  return table.columns.flatMap(({ name, notNull, dropped, notNullTraits: traits }, column) => {
    if (!notNull || dropped) return [];
    const inherited = above.filter(({ columnName }) => columnName === name);
    const stem = truncateName(`${SUFFIX}${table.name}_${name}`).slice(SUFFIX.length);
    return {
      ...traits,
      name: traits?.name ?? inherited[0]?.name ?? stem + SUFFIX,
      column,
      inheritedCount: inherited.length,
      isLocal: inherited.length === 0,
    };
  });
}

export function notNullDefinition({ columns }: Table, one: NotNull): string {
  const marks = (one.noInherit ? " NO INHERIT" : "") + (one.notValid ? " NOT VALID" : "");
  return `NOT NULL ${quoteIdentifier(columns[one.column]!.name)}${marks}`;
}

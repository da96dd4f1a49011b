/** Finds the renames that a merge must repeat for the migrations that it replaces. */
import { readRename } from "../text/definitions.ts";
import { statementsOf } from "../_step.ts";
import type { Renames, SchemaDescription } from "../../ddl/schema_description.ts";

/** The old and the new name of a table, or of one of its columns. */
export interface NamePair {
  /** The table of a column. */
  readonly table: string | undefined;
  readonly names: readonly [string, string];
}

/** The renames in the generated statements of some texts. */
export function namePairsIn(texts: readonly string[], dialect: string): NamePair[] {
  return texts.flatMap((text) => statementsOf(text, dialect))
    .flatMap((statement) => readRename(statement) ?? [])
    .filter(({ table }) => !table.startsWith("_new_"))
    .map(({ table, column, name }) =>
      column === undefined
        ? { table: undefined, names: [table, table.replace(/[^.]*$/, () => name)] }
        : { table, names: [column, name] }
    );
}

/** Every name that something has had, given some of them. */
function aliasesOf(known: readonly string[], pairs: readonly NamePair[]): Set<string> {
  const aliases = new Set(known);
  for (const alias of aliases) {
    for (const { names } of pairs) {
      if (names.includes(alias)) aliases.add(names[0]).add(names[1]);
    }
  }
  return aliases;
}

/** Pairs the names that go with those that come, where a replaced migration connects them. */
function match(
  present: readonly string[],
  wanted: readonly string[],
  replaced: readonly NamePair[],
  all: readonly NamePair[],
): [string, string][] {
  return replaced.flatMap(({ names }) => {
    const aliases = aliasesOf(names, all);
    const old = present.find((name) => aliases.has(name) && !wanted.includes(name));
    const name = wanted.find((name) => aliases.has(name) && !present.includes(name));
    return old === undefined || name === undefined ? [] : [[old, name]];
  });
}

/**
 * Turns the renames of replaced migrations into renames between two schemas. A migration that is kept
 * may have given the same table or column yet another name.
 */
export function repeatRenames(
  from: SchemaDescription,
  to: SchemaDescription,
  replaced: readonly NamePair[],
  kept: readonly NamePair[],
): Required<Pick<Renames, "tables" | "columns">> {
  const all = [...replaced, ...kept];
  const ofTables = (pairs: readonly NamePair[]) => pairs.filter(({ table }) => table === undefined);
  const tables = match(
    [...from.tables.keys()],
    [...to.tables.keys()],
    ofTables(replaced),
    ofTables(all),
  );

  const columns = [...to.tables].flatMap(([key, target]) => {
    const source = from.tables.get(tables.find(([, name]) => name === key)?.[0] ?? key);
    const aliases = aliasesOf([key], ofTables(all));
    const ofColumns = (pairs: readonly NamePair[]) =>
      pairs.filter(({ table }) => table !== undefined && aliases.has(table));
    return match(
      source?.columns.map(({ name }) => name) ?? [],
      target.columns.map(({ name }) => name),
      ofColumns(replaced),
      ofColumns(all),
    ).map(([old, name]) => [`${key}.${old}`, name]);
  });
  return { tables: Object.fromEntries(tables), columns: Object.fromEntries(columns) };
}

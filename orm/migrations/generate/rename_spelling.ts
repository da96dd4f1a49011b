/** Checks renames, and lets them use the models' spelling, such as `hourlyRate` for the column `hourly_rate`. */
import { DatabaseError } from "../../errors.ts";
import { invert } from "../schema_diff.ts";
import type { Renames, SchemaDescription, TableDescription } from "../../ddl/schema_description.ts";

const PARTS: readonly string[] = ["tables", "columns", "values", "kinds"];
const FORMS = '{ columns: { "table.old": "new" } }, { tables: { "old": "new" } } or ' +
  '{ values: { "table.column.old": "new" } }';

const isRecord = (value: unknown): value is object =>
  Object.prototype.toString.call(value) === "[object Object]";

/**
 * Checks the shape of renames. One that is ignored would drop the column or the table.
 *
 * @throws {DatabaseError} With code `bad_query`.
 */
export function checkRenames(renames: Renames): void {
  const refusal = (what: string, advice = FORMS) =>
    new DatabaseError("bad_query", `Cannot use ${what}: write ${advice}`);
  if (!isRecord(renames)) throw refusal("these renames");

  for (const [key, part] of Object.entries(renames)) {
    const name = JSON.stringify(key);
    if (!PARTS.includes(key)) {
      const pair = `{ ${name}: ${JSON.stringify(part)} }`;
      const meant = `{ ${key.includes(".") ? "columns" : "tables"}: ${pair} }`;
      throw refusal(`the key ${name} in renames`, typeof part === "string" ? meant : FORMS);
    }
    const holdsNames = isRecord(part) &&
      Object.values(part).every((value) => typeof value === "string");
    if (part !== undefined && !holdsNames) throw refusal(`this value of ${name} in renames`);
  }
}

const withoutCasing = (name: string) => name.replaceAll("_", "").toLowerCase();

/** The only name that differs from the given one by casing at most; else the given one. */
function spelled(given: string, names: readonly string[]): string {
  const alike = names.filter((name) => withoutCasing(name) === withoutCasing(given));
  return alike.length === 1 ? alike[0]! : given;
}

function columnIn(table: TableDescription | undefined, given: string): string {
  return spelled(given, table?.columns.map(({ name }) => name) ?? []);
}

/** Splits `table.column`. */
export function splitKey(key: string): [table: string, column: string] {
  const at = key.lastIndexOf(".");
  return [key.slice(0, at), key.slice(at + 1)];
}

/** Returns the renames with the names that the two schemas have. */
export function inDatabaseSpelling(
  { tables = {}, columns = {}, values = {}, kinds = {} }: Renames,
  from: SchemaDescription,
  to: SchemaDescription,
): Renames {
  const oldTable = (given: string) => spelled(given, [...from.tables.keys()]);
  const newTable = (given: string) => spelled(given, [...to.tables.keys()]);
  const tableNames = Object.fromEntries(
    Object.entries(tables).map(([old, name]) => [oldTable(old), newTable(name)]),
  );
  const oldNames = new Map(Object.entries(invert(tableNames)));

  const columnNames = Object.entries(columns).map(([key, name]) => {
    const [given, old] = splitKey(key);
    const table = newTable(given);
    const source = from.tables.get(oldNames.get(table) ?? table);
    return [`${table}.${columnIn(source, old)}`, columnIn(to.tables.get(table), name)];
  });
  const oldKinds = Object.entries(kinds).map(([key, kind]) => {
    const [given, column] = splitKey(key);
    const table = oldTable(given);
    return [`${table}.${columnIn(from.tables.get(table), column)}`, kind];
  });
  const newValues = Object.entries(values).map(([key, value]) => {
    const [given, column = "", ...old] = key.split(".");
    const table = to.tables.get(newTable(given!));
    return [table ? [table.name, columnIn(table, column), ...old].join(".") : key, value];
  });
  return {
    values: Object.fromEntries(newValues),
    tables: tableNames,
    columns: Object.fromEntries(columnNames),
    kinds: Object.fromEntries(oldKinds),
  };
}

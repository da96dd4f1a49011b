import { renameEnums } from "./generate/enum_values.ts";
import { qualified } from "../sql_text/sql_tokens.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import type { DriverConnection } from "../driver.ts";
import type { TableName } from "../sql.ts";
import { DatabaseError } from "../errors.ts";
import type {
  ColumnDescription,
  Renames,
  SchemaDescription,
  SchemaDiff,
  TableDescription,
} from "../ddl/schema_description.ts";

/** The first line of a text whose statements a transaction would refuse. */
export const NO_TRANSACTION = /^\s*-- no transaction[ \t]*(?:\r?\n|$)/;
/** The down text of a migration that has no down file. */
export const NO_DOWN_FILE = "-- This migration cannot be reverted: it has no down file.\n";

/** Marks, in a migration's text, data that is permanently lost. */
export const LOSS = "-- loses: ";
/** Marks a table that is built anew: its name before and after, as JSON. */
export const REBUILD = "-- rebuilds: ";

/** The statement that fills such a table: the new table, its columns, their values, and the old table. */
export const COPY =
  /^INSERT INTO ("_new_(?:[^"]|"")*") \(([^]*?)\) SELECT ([^]*) FROM ("(?:[^"]|"")*");$/;
/** Marks the CREATE TABLE of a rebuild that rebasing has merged with another branch. */
export const REBASED = "/* rebased */";
/** Marks an ADD COLUMN that is skipped if the column exists. Only rebasing writes it, never a file. */
export const UNLESS_PRESENT = "-- unless present\n";

/** The rest of each line that begins with `mark`. */
export function recordsIn(text: string, mark: string): string[] {
  if (!text.includes(mark)) return [];
  return text.trimStart().split(/\r?\n/).filter((line) => line.startsWith(mark))
    .map((line) => line.slice(mark.length).trim());
}

/** The losses that a migration's text names. */
export const lossesOf = (text: string): string[] => recordsIn(text, LOSS);

/**
 * The text of a file for these statements.
 *
 * @see {@linkcode diffSchemas} for an example.
 *
 * @category Migrations
 */
export function migrationText({ statements, losses }: SchemaDiff): string {
  const head = losses.map((loss) => `${LOSS}${loss.replaceAll(/\s+/g, " ")}\n`).join("");
  return head + statements.map((statement) => `${statement};\n`).join("\n");
}

/** A table's key in a description: `users`, or `auth.users` outside the connection's own schema. */
export function keyOf({ name, schema }: TableName): string {
  return schema === undefined ? name : `${schema}.${name}`;
}

/** The schemas of a description's tables, besides the connection's own. */
export function schemasOf({ tables }: SchemaDescription): string[] {
  return [...tables.values()].flatMap(({ schema }) => schema ?? []);
}

/** The rows of a statement. */
export async function read(
  connection: DriverConnection,
  text: string,
  ...parameters: DriverValue[]
): Promise<DriverValue[][]> {
  return (await connection.execute({ text, parameters }, { wide: false })).rows;
}

/**
 * The statements that rename tables, columns and the labels of native enums.
 *
 * @throws {DatabaseError} With code `bad_query` if one names something that does not exist.
 */
export function renameStatements(
  dialect: Dialect,
  from: SchemaDescription,
  to: SchemaDescription,
  renames: Renames,
): string[] {
  const { tables = {}, columns = {} } = renames;
  const statements = renameEnums(from, to, renames);
  const quote = (name: string) => dialect.identifier(name);
  for (const [old, name] of Object.entries(tables)) {
    const [source, target] = [from.tables.get(old), to.tables.get(name)];
    if (!source || !target || source.schema !== target.schema || from.tables.has(name)) {
      throw new DatabaseError("bad_query", `Cannot rename table ${old} to ${name}`);
    }
    statements.push(`ALTER TABLE ${qualified(source)} RENAME TO ${quote(target.name)}`);
  }
  for (const [key, name] of Object.entries(columns)) {
    const at = key.lastIndexOf(".");
    const [table, old] = [key.slice(0, at), key.slice(at + 1)];
    const source = from.tables.get(invert(tables)[table] ?? table);
    const has = (where: TableDescription | undefined, column: string) =>
      where?.columns.some((one) => one.name === column) ?? false;
    const refusal = (reason: string) =>
      new DatabaseError("bad_query", `Cannot rename column ${key} to ${name}: ${reason}`);
    const listOf = (where: TableDescription | undefined) =>
      where?.columns.map((one) => one.name).join(", ") ?? "no such table";
    if (!has(source, old)) throw refusal(`the migrations make ${listOf(source)}`);
    if (has(source, name)) throw refusal(`the migrations make ${name} already`);
    if (!has(to.tables.get(table), name)) {
      throw refusal(`the models have ${listOf(to.tables.get(table))}`);
    }
    const place = qualified(to.tables.get(table)!);
    statements.push(`ALTER TABLE ${place} RENAME COLUMN ${quote(old)} TO ${quote(name)}`);
  }
  return statements;
}

/** Whether an index has a default name that its table and columns no longer give it. */
export function isMisnamed(name: string, wanted: string): boolean {
  return name !== wanted && name.endsWith("_index") && wanted.endsWith("_index");
}

/** Names and values changed for each other. */
export function invert(names: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(names).map(([from, to]) => [to, from]));
}

/**
 * Refuses a new column for which rows that are there have no value. `gone` are columns that go from the
 * table in the same step: one of them may be the same under its old name.
 *
 * @throws {DatabaseError} With code `bad_query`.
 */
export function refuseWithoutValue(
  table: string,
  column: ColumnDescription,
  gone: readonly string[],
): void {
  const numbersItself = column.identity === true || column.primaryKey > 0;
  if (!column.notNull || column.default !== null || column.generated || numbersItself) return;
  const hint = gone.length === 0
    ? "give it a default, or allow NULL first"
    : `if it is ${gone[0]} under a new name, say so (--rename ${table}.${
      gone[0]
    }=${column.name}); ` +
      "otherwise give it a default, or allow NULL first";
  throw new DatabaseError(
    "bad_query",
    `Cannot add ${table}.${column.name}: rows that are there have no value for it; ${hint}`,
    { table, column: column.name },
  );
}

const LABEL = "'(?:[^']|'')*'";
/** A generated statement that adds a label to an enum: the type, the label, and the one after it. */
const ADD_LABEL = new RegExp(
  String.raw`^ALTER TYPE (\S+) ADD VALUE (${LABEL})(?: BEFORE (${LABEL}))?(?:;|$)`,
  "gm",
);

/**
 * Splits off the statements that add a label which the rest of a migration uses. PostgreSQL refuses a
 * label in the transaction that adds it, so they are committed first, and can be repeated.
 */
export function splitNewLabels(text: string): { early: string[]; rest: string } {
  const added = [...text.matchAll(ADD_LABEL)];
  const rest = text.replace(ADD_LABEL, "");
  const isUsed = added.some(([, , label]) => rest.includes(label!));
  const isNew = added.some(([, type]) => rest.includes(`CREATE TYPE ${type} `));
  if (!isUsed || isNew) return { early: [], rest: text };
  return { early: added.map(([one]) => one.replace(" ADD VALUE ", "$&IF NOT EXISTS ")), rest };
}

const REPLACES_TYPE = /\bDROP TYPE\b|\bALTER TYPE \S+ RENAME TO\b/i;

/** Moves added labels into the definitions of their enums, for a trial that is one transaction. */
export function withLabelsFromStart(texts: readonly string[]): string[] {
  const result = [...texts];
  for (const [at, text] of texts.entries()) {
    for (const [statement, type, label, next] of text.matchAll(ADD_LABEL)) {
      const head = `CREATE TYPE ${type} AS ENUM (`;
      const first = result.slice(0, at + 1).findLastIndex((one) => one.includes(head));
      const between = texts.slice(first + 1, at + 1);
      if (first < 0 || between.some((text) => REPLACES_TYPE.test(text))) continue;
      const [before, list] = result[first]!.split(head) as [string, string];
      const written = new RegExp(`^${LABEL}(?:, ${LABEL})*`).exec(list)?.[0];
      if (written === undefined) continue;
      const labels: string[] = [...written.match(new RegExp(LABEL, "g"))!];
      // A label may have been renamed in between.
      if (labels.includes(label!) || (next !== undefined && !labels.includes(next))) continue;
      labels.splice(next === undefined ? labels.length : labels.indexOf(next), 0, label!);
      const rest = result[first]!.slice(before.length + head.length + written.length);
      result[first] = before + head + labels.join(", ") + rest;
      result[at] = result[at]!.replace(statement, "");
    }
  }
  return result;
}

/** A down migration that fails, and says why in its text. */
export function noWayBack(reason: string): SchemaDiff {
  return {
    statements: [`SELECT "${reason.replaceAll('"', '""')}" FROM "there is no way back"`],
    losses: [],
  };
}

const NO_WAY_BACK = /^SELECT "(?<reason>(?:[^"]|"")*)" FROM "there is no way back"/m;

/** The reason in a text of {@linkcode noWayBack}; `undefined` for any other text. */
export function whyNoWayBack(text: string): string | undefined {
  return NO_WAY_BACK.exec(text)?.groups?.reason?.replaceAll('""', '"');
}

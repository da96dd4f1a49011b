/**
 * Applies a migration to SQLite. A rebuild drops its table, and with it whatever the migration's text
 * does not know of; that is carried over here.
 *
 * @module
 */
import { withoutQualifiers, withSingleQuotes } from "../schema/quoted_strings.ts";
import { COPY, lossesOf, read, REBASED, REBUILD, UNLESS_PRESENT } from "../schema_diff.ts";
import { allTokensOf, quote, tokensOf, unquote } from "../../sql_text/sql_tokens.ts";
import {
  columnNamed,
  isGenerated,
  type ParsedColumn,
  parseTable,
  withDrift,
} from "../../sqlite/sqlite_table.ts";
import { statementsIn } from "../../sql_text/statements.ts";
import { RECREATES } from "../schema/views.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import type { SchemaDescription, TableDescription } from "../../ddl/schema_description.ts";

/** Describes what the earlier migrations and the start of this one make. */
export type Replay = (start: string) => Promise<SchemaDescription | undefined>;

const RENAMES_COLUMN = /\bRENAME\s+COLUMN\s+("(?:[^"]|"")*"|\w+)\s+TO\b/gi;

/**
 * Gives views the names of their columns in writing before a column is renamed that they read: SQLite
 * would rename theirs, too, and refuse where another view asks for the old name.
 */
export async function nameViewColumns(connection: DriverConnection, text: string): Promise<void> {
  const renamed = [...text.matchAll(RENAMES_COLUMN)].map(([, name]) =>
    unquote(name!).toLowerCase()
  );
  if (renamed.length === 0) return;
  const views = await read(connection, "SELECT name, sql FROM sqlite_master WHERE type = 'view'");
  for (const [name, sql] of views as string[][]) {
    const tokens = allTokensOf(sql!);
    const as = tokens.findIndex((token) => /^AS$/i.test(token));
    const isNamed = tokens.slice(0, as).includes("(");
    if (
      isNamed ||
      !tokens.some((token) => renamed.includes(unquote(token.split(".").at(-1)!).toLowerCase()))
    ) {
      continue;
    }
    const columns = await read(connection, "SELECT name FROM pragma_table_info(?)", name!)
      .catch(() => []);
    if (columns.length === 0) continue;
    const triggers = await read(
      connection,
      "SELECT sql FROM sqlite_master WHERE type = 'trigger' AND tbl_name = ?",
      name!,
    );
    const list = columns.map(([column]) => quote(column as string)).join(", ");
    const rest = tokens.slice(as).join("");
    await connection.script(`DROP VIEW ${quote(name!)}`);
    await connection.script(`CREATE VIEW ${quote(name!)} (${list}) ${rest}`);
    for (const [trigger] of triggers) await connection.script(trigger as string);
  }
}

async function valueOf(
  connection: DriverConnection,
  text: string,
  ...parameters: string[]
): Promise<unknown> {
  return (await read(connection, text, ...parameters))[0]?.[0];
}

/** The statement that made a table, a view or an index. */
async function sqlOf(connection: DriverConnection, name: string): Promise<string | undefined> {
  const query = "SELECT sql FROM sqlite_master WHERE name = ? COLLATE NOCASE AND type <> 'trigger'";
  return await valueOf(connection, query, name) as string | undefined;
}

/** Notes the triggers; the result brings back those that went with a table or view that is there again. */
async function keepTriggers(connection: DriverConnection): Promise<() => Promise<void>> {
  const query =
    "SELECT name, tbl_name, sql FROM sqlite_master WHERE type = 'trigger' ORDER BY rowid";
  const before = await read(connection, query) as [string, string, string][];
  return async () => {
    const left = new Set((await read(connection, query)).map(([name]) => name));
    for (const [name, table, sql] of before) {
      if (!left.has(name) && await sqlOf(connection, table)) await connection.script(sql);
    }
  };
}

/** Notes a table's row count, sequence and indexes made by hand; the result checks and restores them. */
async function keepTable(
  connection: DriverConnection,
  table: string,
  expected: TableDescription | undefined,
): Promise<() => Promise<void>> {
  const count = () => valueOf(connection, `SELECT count(*) FROM ${quote(table)}`);
  const counts = async () => /\bAUTOINCREMENT\b/i.test(await sqlOf(connection, table) ?? "");
  const rows = await count();
  const sequence = await sqlOf(connection, "sqlite_sequence") &&
    await valueOf(
      connection,
      "SELECT CAST(seq AS TEXT) FROM sqlite_sequence WHERE name = ?",
      table,
    );
  const indexes = await read(
    connection,
    "SELECT name, sql FROM sqlite_master WHERE type = 'index' AND sql IS NOT NULL AND tbl_name = ?",
    table,
  ) as [string, string][];
  return async () => {
    if (await count() !== rows) {
      throw new DatabaseError("other", `Rebuilding ${table} changed its number of rows`);
    }
    for (const [name, sql] of expected === undefined ? [] : indexes) {
      if (!expected!.indexes.has(name) && !await sqlOf(connection, name)) {
        await connection.script(sql);
      }
    }
    if (!sequence || !await counts()) return;
    await read(connection, "DELETE FROM sqlite_sequence WHERE name = ?", table);
    await read(
      connection,
      "INSERT INTO sqlite_sequence VALUES (?, ?)",
      table,
      BigInt(sequence as string),
    );
  };
}

/** The CREATE and the INSERT of a rebuild, extended by what was changed in the table by hand. */
async function withOwnChanges(
  connection: DriverConnection,
  create: string,
  copy: RegExpExecArray,
  expected: TableDescription | undefined,
  losses: readonly string[],
): Promise<string> {
  const [insert, temporary, targets, sources, name] = copy;
  const table = unquote(name!);
  const columns = await read(connection, "SELECT name FROM pragma_table_xinfo(?)", table);
  const stored = (await sqlOf(connection, table))!;
  const sql = withoutQualifiers(withSingleQuotes(stored, columns.flat() as string[]), table);
  const [present, wanted] = [parseTable(sql), parseTable(create)];
  // Without a history, only the columns that the migration does not mention count as added by hand.
  const known = expected ? parseTable(expected.sql) : {
    ...present,
    columns: present.columns.filter((one) =>
      isGenerated(one) || columnNamed(wanted, one.name) ||
      losses.includes(`column ${table}.${one.name}`)
    ),
  };

  // The INSERT names neither the columns that were added by hand, nor those of another branch.
  const isRebased = create.includes(REBASED);
  const copied = tokensOf(targets!).map((token) => unquote(token).toLowerCase());
  const isUnseen = (column: ParsedColumn) => {
    const target = columnNamed(wanted, column.name);
    if (isGenerated(column) || copied.includes(column.name.toLowerCase())) return false;
    return !columnNamed(known, column.name) ||
      (isRebased && target !== undefined && !isGenerated(target));
  };
  const more = present.columns.filter(isUnseen).map((one) => `, ${quote(one.name)}`).join("");
  if (sql === expected?.sql && more === "") return create + insert;
  return `CREATE TABLE ${temporary} ${withDrift(wanted, known, present)};\n` +
    `INSERT INTO ${temporary} (${targets}${more}) SELECT ${sources}${more} FROM ${name};`;
}

async function runRebuilds(
  connection: DriverConnection,
  text: string,
  replay: Replay | undefined,
): Promise<void> {
  // Renames come before the first rebuild, and change the texts of triggers.
  const start = text.slice(0, text.indexOf(REBUILD));
  await connection.script(start);
  const schema = await replay?.(start);
  const restorers = [await keepTriggers(connection)];
  const statements = statementsIn(text.slice(start.length), "sqlite").map((one) => one.text);
  for (let at = 0; at < statements.length; at++) {
    let statement = statements[at]!;
    const copy = COPY.exec(statements[at + 1] ?? "");
    if (copy !== null && statement.startsWith(`CREATE TABLE ${copy[1]}`)) {
      const table = unquote(copy[4]!);
      const expected = schema?.tables.get(table);
      restorers.push(await keepTable(connection, table, expected));
      statement = await withOwnChanges(connection, statement, copy, expected, lossesOf(text));
      at++;
    }
    await connection.script(statement);
  }
  for (const restore of restorers) await restore();
}

const ADDS_UNLESS_PRESENT = new RegExp(
  `${UNLESS_PRESENT}ALTER TABLE (?<table>"(?:[^"]|"")+") ADD COLUMN (?<column>"(?:[^"]|"")+")`,
  "g",
);

/** Takes the marked ADD COLUMN statements out of a text, where their columns exist. */
async function withoutPresentColumns(connection: DriverConnection, text: string): Promise<string> {
  const query = "SELECT 1 FROM pragma_table_xinfo(?) WHERE name = ?";
  for (const { groups, index } of [...text.matchAll(ADDS_UNLESS_PRESENT)].reverse()) {
    if (!await valueOf(connection, query, unquote(groups!.table!), unquote(groups!.column!))) {
      continue;
    }
    const [statement] = statementsIn(text.slice(index), "sqlite");
    text = text.slice(0, index) +
      text.slice(index + UNLESS_PRESENT.length + statement!.text.length);
  }
  return text;
}

/** The errors of the views that cannot be read, by their names: SQLite does not track what they depend on. */
async function brokenViews(connection: DriverConnection): Promise<Map<unknown, string>> {
  const broken = new Map<unknown, string>();
  for (
    const [name] of await read(connection, "SELECT name FROM sqlite_master WHERE type = 'view'")
  ) {
    await read(connection, `SELECT * FROM ${quote(name as string)} LIMIT 0`).catch((error) =>
      broken.set(name, error.message)
    );
  }
  return broken;
}

/** Runs a migration's text, and refuses one that leaves more orphaned rows or broken views than there were. */
export async function apply(
  connection: DriverConnection,
  text: string,
  replay?: Replay,
): Promise<void> {
  text = await withoutPresentColumns(connection, text);
  const orphans = 'SELECT count(*), max("table") FROM pragma_foreign_key_check';
  const orphansBefore = await valueOf(connection, orphans) as number;
  const restoreTriggers = text.includes(RECREATES.trim())
    ? await keepTriggers(connection)
    : undefined;
  await nameViewColumns(connection, text);
  if (text.includes(REBUILD)) {
    const brokenBefore = await brokenViews(connection);
    await runRebuilds(connection, text, replay);
    // A replay of history takes it as it was.
    for (const [name, message] of replay === undefined ? [] : await brokenViews(connection)) {
      if (brokenBefore.has(name)) continue;
      throw new DatabaseError("bad_query", `The migration breaks the view ${name}: ${message}`);
    }
  } else await connection.script(text);
  await restoreTriggers?.();
  const [[count, table]] = await read(connection, orphans) as [[number, string]];
  if (count > orphansBefore) {
    throw new DatabaseError(
      "foreign_key",
      `The migration leaves a row of ${table} without its target`,
      { table },
    );
  }
}

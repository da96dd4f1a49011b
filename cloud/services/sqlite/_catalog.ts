/** Reads what the console shows of a SQLite database's schema. */
import { type Database, type Sql, sql } from "../../../orm/mod.ts";
import {
  type ColumnName,
  type DatabaseObject,
  quoteName,
  type Referrer,
  type Section,
  type Structure,
} from "../../console/database_view.ts";

/** One column of a foreign key. */
interface KeyPart {
  /** The key's number among those of its table. */
  readonly id: number;
  /** The table at the other end. */
  readonly table: string;
  readonly column: string;
  /** The column that is referred to, if it exists. */
  readonly target: string | null;
}

interface ColumnRow {
  readonly name: string;
  readonly type: string;
  readonly default: string;
  readonly isNullable: number;
  readonly isGenerated: number;
}

/** The column that the key part `k` refers to. A key that names none refers to the primary key. */
const TARGET = sql`(
  SELECT c.name FROM pragma_table_info(k."table") c
  WHERE iif(k."to" ISNULL, c.pk = k.seq + 1, c.name = k."to" COLLATE NOCASE))`;

/** The definition of a foreign key whose parts `k` are grouped. */
const KEY_DEFINITION = sql`
  'FOREIGN KEY (' || group_concat(k."from", ', ') || ') REFERENCES ' || k."table"
  || coalesce('(' || group_concat(k."to", ', ') || ')', '')
  || coalesce(' ON UPDATE ' || nullif(on_update, 'NO ACTION'), '')
  || coalesce(' ON DELETE ' || nullif(on_delete, 'NO ACTION'), '')`;

/** Runs a query that has one column. */
async function textsOf(db: Database, query: Sql): Promise<string[]> {
  const { rows } = await db.run(query);
  return rows.map(([text]) => String(text));
}

export async function objectsOf(db: Database): Promise<DatabaseObject[]> {
  const rows = await db.query<Pick<DatabaseObject, "name" | "kind">>(sql`
    SELECT name, type AS kind FROM sqlite_schema
    WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite!_%' ESCAPE '!'
    ORDER BY type, rowid`);
  return rows.map(({ name, kind }) => ({ name, kind, sql: quoteName(name) }));
}

export async function columnNamesOf(db: Database): Promise<ColumnName[]> {
  return await db.query<ColumnName>(sql`
    SELECT s.name AS "table", c.name, c.type
    FROM sqlite_schema s, pragma_table_info(s.name) c
    WHERE s.type = 'table' ORDER BY c.name`);
}

async function columnsOf(db: Database, table: string): Promise<Structure["columns"]> {
  // `hidden` is 1 for a virtual table's hidden column, and 2 or 3 for a generated column.
  const rows = await db.query<ColumnRow>(sql`
    SELECT name, type, coalesce(dflt_value, '') AS "default",
      NOT ("notnull" OR pk) AS isNullable, hidden > 1 AS isGenerated
    FROM pragma_table_xinfo(${table}) WHERE hidden <> 1`);

  return rows.map((row) => ({
    ...row,
    isNullable: Boolean(row.isNullable),
    isGenerated: Boolean(row.isGenerated),
    choices: /^bool/i.test(row.type) ? ["1", "0"] : undefined,
  }));
}

async function uniqueKeysOf(db: Database, table: string): Promise<string[][]> {
  const rows = await db.query<{ index: string; column: string }>(sql`
    SELECT i.name AS "index", c.name AS "column"
    FROM pragma_index_list(${table}) i, pragma_index_info(i.name) c
    WHERE origin = 'u' ORDER BY i.seq, c.seqno`);

  const keys = Map.groupBy(rows, ({ index }) => index);
  return [...keys.values()].map((parts) => parts.map(({ column }) => column));
}

/** Joins the parts of each foreign key. */
function foreignKeysOf<Part extends KeyPart>(
  rows: readonly Part[],
): (Part & { columns: string[]; targets: string[] })[] {
  const keys = Map.groupBy(rows, ({ id, table }) => `${id} ${table}`);
  return [...keys.values()].map((parts) => ({
    ...parts[0]!,
    columns: parts.map(({ column }) => column),
    targets: parts.map(({ target }) => target ?? ""),
  }));
}

/** SQLite allows a key to a table that does not exist. Such keys are left out. */
async function referencesOf(db: Database, name: string): Promise<Structure["references"]> {
  const rows = await db.query<KeyPart>(sql`
    SELECT k.id, s.name AS "table", k."from" AS "column", ${TARGET} AS target
    FROM pragma_foreign_key_list(${name}) k, sqlite_schema s
    WHERE s.type = 'table' AND s.name = k."table" COLLATE NOCASE ORDER BY k.id, k.seq`);
  return foreignKeysOf(rows).map(({ table, targets, columns }) => ({ table, targets, columns }));
}

export async function structureOf(
  db: Database,
  { name, kind }: DatabaseObject,
): Promise<Structure> {
  const primaryKey = sql`SELECT name FROM pragma_table_info(${name}) WHERE pk ORDER BY pk`;
  const definitions = sql`
    SELECT sql || ';' FROM sqlite_schema WHERE tbl_name = ${name} AND sql NOTNULL`;
  const [traits] = await db.query<{ isWithoutRowid: number }>(sql`
    SELECT wr AS isWithoutRowid FROM pragma_table_list(${name})`);

  return {
    columns: await columnsOf(db, name),
    primaryKey: await textsOf(db, primaryKey),
    uniqueKeys: await uniqueKeysOf(db, name),
    rowKey: kind === "table" && !traits?.isWithoutRowid ? ["_rowid_"] : [],
    references: await referencesOf(db, name),
    sql: (await textsOf(db, definitions)).join("\n"),
  };
}

export async function referrersOf(db: Database, { name }: DatabaseObject): Promise<Referrer[]> {
  const rows = await db.query<KeyPart & Pick<Referrer, "onDelete">>(sql`
    SELECT k.id, s.name AS "table", k."from" AS "column", ${TARGET} AS target,
      iif(on_delete IN ('NO ACTION', 'RESTRICT'), 'refuse', lower(on_delete)) AS onDelete
    FROM sqlite_schema s, pragma_foreign_key_list(s.name) k
    WHERE s.type = 'table' AND k."table" = ${name} COLLATE NOCASE ORDER BY s.name, k.id, k.seq`);

  return foreignKeysOf(rows).map(({ table, columns, targets, onDelete }) => ({
    table: { name: table, sql: quoteName(table), kind: "table" },
    columns,
    targets,
    onDelete,
  }));
}

/** SQLite keeps `CHECK` constraints only in the table's text, which the page shows as its definition. */
export async function sectionsOf(db: Database, { name }: DatabaseObject): Promise<Section[]> {
  const queries = {
    "Indexes": sql`
      SELECT '"' || i.name || '" '
        || CASE WHEN origin = 'pk' THEN 'PRIMARY KEY ' WHEN "unique" THEN 'UNIQUE ' ELSE '' END
        || '(' || group_concat(coalesce(c.name, 'expression'), ', ') || ')'
        || iif(partial, ', partial', '')
      FROM pragma_index_list(${name}) i, pragma_index_info(i.name) c GROUP BY i.name`,
    "Foreign-key constraints": sql`
      SELECT ${KEY_DEFINITION} FROM pragma_foreign_key_list(${name}) k GROUP BY id`,
    "Referenced by": sql`
      SELECT 'TABLE "' || s.name || '" ' || ${KEY_DEFINITION}
      FROM sqlite_schema s, pragma_foreign_key_list(s.name) k
      WHERE s.type = 'table' AND k."table" = ${name} COLLATE NOCASE GROUP BY s.name, id`,
    "Triggers": sql`SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ${name}`,
  };

  const sections: Section[] = [];
  for (const [title, query] of Object.entries(queries)) {
    const lines = await textsOf(db, query);
    if (lines.length > 0) sections.push({ title, lines });
  }
  return sections;
}

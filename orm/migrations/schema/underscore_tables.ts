/**
 * A history of migrations may leave out the tables whose names start with an underscore, which the
 * program made in other ways. Such a table may exist already, and its model may be partial.
 *
 * @module
 */
import { editStatements } from "../text/statements.ts";
import { readGuardKey } from "./guards.ts";
import { FULL_NAME, objectNameOf } from "../text/postgres_names.ts";
import { keyOf, lossesOf, read } from "../schema_diff.ts";
import { qualified } from "../../sql_text/sql_tokens.ts";
import type { Step } from "../_step.ts";
import type { Migration } from "../migration.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";
import type { DriverConnection } from "../../driver.ts";

/** The reason that the down file of a baseline gives. */
export const BEFORE_BASELINE = "The database existed before its baseline";

const SHAPES = new RegExp(
  `^(?:CREATE TABLE (?<created>${FULL_NAME}) \\(|ALTER TABLE (?<altered>${FULL_NAME}) ADD )`,
  "gmu",
);
const INDEXES = new RegExp(
  `^(?<head>CREATE (?:UNIQUE )?INDEX) (?=${FULL_NAME} ON (?<table>${FULL_NAME}))`,
  "u",
);
const IS_PRESENT = {
  sqlite: "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = ?",
  postgres: `SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE c.oid = to_regclass($1) AND nspname = coalesce($2::text, current_schema())`,
};

/** The tables with an underscore that a generated text, or a baseline, creates. */
function createdBy(text: string, inverse: string) {
  return [...text.matchAll(SHAPES)].flatMap(({ groups }) => groups!.created ?? []).map(objectNameOf)
    .filter((table) => table.name.startsWith("_"))
    .filter((table) =>
      lossesOf(inverse).includes(`table ${keyOf(table)}`) || inverse.includes(BEFORE_BASELINE)
    );
}

/**
 * The keys of such tables that no generated migration made, and whose models only leave columns out.
 * Migrations leave them alone.
 */
export function partlyModelled(
  present: SchemaDescription,
  models: SchemaDescription,
  migrations: readonly Migration[],
): string[] {
  const guarded = Array.from(models.guards ?? [], (key) => readGuardKey(key)[0]);
  const partial = [...models.tables].filter(([key, { name, columns }]) => {
    const there = present.tables.get(key)?.columns.map((column) => column.name) ?? [];
    return name.startsWith("_") && there.length > columns.length && !guarded.includes(key) &&
      columns.every((column) => there.includes(column.name));
  }).map(([key]) => key);
  if (partial.length === 0) return [];

  const generated = migrations.flatMap(({ up, down }) => createdBy(up, down ?? "")).map(keyOf);
  return partial.filter((key) => !generated.includes(key));
}

/** A generated step's text without the creation of such tables as the database has already. */
export async function withoutPresentTables(
  dialect: string,
  connection: DriverConnection,
  { text, inverse, isUp }: Step,
): Promise<string> {
  const present = new Set<string>();
  for (const table of isUp && !inverse.includes(BEFORE_BASELINE) ? createdBy(text, inverse) : []) {
    const rows = dialect === "sqlite"
      ? await read(connection, IS_PRESENT.sqlite, table.name)
      : await read(connection, IS_PRESENT.postgres, qualified(table), table.schema ?? null);
    if (rows.length > 0) present.add(keyOf(table));
  }
  if (present.size === 0) return text;

  const isPresent = (written: string | undefined) =>
    written !== undefined && present.has(keyOf(objectNameOf(written)));
  return editStatements(text, dialect, (statement) => {
    if (isPresent(INDEXES.exec(statement)?.groups?.table)) {
      return statement.replace(INDEXES, "$<head> IF NOT EXISTS ");
    }
    const [first] = statement.matchAll(SHAPES);
    const { created, altered } = first?.index === 0 ? first.groups! : {};
    return isPresent(created ?? altered) ? "" : undefined;
  });
}

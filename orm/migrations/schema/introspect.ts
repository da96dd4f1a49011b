import { checkOptions } from "../../../_internal/options.ts";
import { withHeldKinds } from "../check/held_kinds.ts";
import { BAD_QUERY } from "../../base/options.ts";

import { compareWithModels } from "../check/check_database.ts";
import { diffManaged } from "../generate/diff_guards.ts";
import { withInvokerViews } from "../generate/invoker_views.ts";
import { withViewColumns } from "./postgres_catalog.ts";
import { checkRenames } from "../generate/rename_spelling.ts";
import { describeHistory, describeTables, diffDescriptions } from "../trial/trial.ts";
import { withModelSite, withTrialSite } from "../trial/trial_site.ts";
import { normalize, qualified } from "../../sql_text/sql_tokens.ts";
import { withKeyCollations } from "../../adoption/key_collations.ts";
import { unmanagedTables, withoutTables } from "../../adoption/unmanaged_tables.ts";
import { parseTable } from "../../sqlite/sqlite_table.ts";
import type { Database } from "../../database.ts";
import { TRIAL_RULES, type TrialOptions } from "../options.ts";
import type { Migration } from "../migration.ts";
import type { Renames, SchemaDescription, SchemaDiff } from "../../ddl/schema_description.ts";
import type { TableBase } from "../../table.ts";
import { schemaDialectOf } from "./schema_dialect.ts";

/**
 * Options of {@linkcode introspect}.
 *
 * @category Migrations
 */
export interface IntrospectOptions {
  /**
   * Also reads the rows of a SQLite database to find what each column holds, since SQLite does not
   * enforce declared types. `false` by default.
   */
  values?: boolean;
  /** Schemas of PostgreSQL to describe besides the connection's own. @default {none} */
  schemas?: readonly string[];
  /**
   * Also describes the columns of PostgreSQL's views, so that {@linkcode modelSource} writes their
   * models.
   *
   * @default {false}
   */
  views?: boolean;
}

const INTROSPECT_RULES = { values: "boolean", schemas: "strings", views: "boolean" } as const;

/**
 * Describes a database. The tables in which tools keep their own state, such as `_migrations` and
 * `_prisma_migrations`, are left out.
 *
 * @example
 * ```ts
 * import { integer, memory, table, text } from "@groundwork/std/orm";
 * import {
 *   checkSchema,
 *   introspect,
 *   migrationText,
 *   modelSource,
 * } from "@groundwork/std/orm/migrations";
 * import { assertStringIncludes } from "@std/assert";
 *
 * await using db = memory();
 * await db.script("CREATE TABLE users (id INTEGER PRIMARY KEY)");
 * assertStringIncludes(modelSource(await introspect(db)), 'table("users"');
 *
 * const users = table("users", { id: integer().primaryKey(), name: text() });
 * assertStringIncludes(migrationText(await checkSchema(db, [users])), 'ADD COLUMN "name"');
 * ```
 *
 * @category Migrations
 */
export function introspect(
  db: Database,
  options: IntrospectOptions = {},
): Promise<SchemaDescription> {
  const { values = false, schemas, views = false } = checkOptions(
    "introspect()",
    options,
    INTROSPECT_RULES,
    BAD_QUERY,
  );
  return db.exclusive(async (connection) => {
    const schema = await schemaDialectOf(db.dialect).introspect(connection, schemas);
    if (views && db.dialect.name === "postgres") return await withViewColumns(connection, schema);
    return values && db.dialect.name === "sqlite"
      ? await withHeldKinds(connection, schema)
      : schema;
  });
}

/**
 * Describes the schema that models make, by making it: in memory for SQLite, or in a schema of its
 * own, which is rolled back, in the database that is given.
 *
 * @see {@linkcode diffSchemas} for an example.
 *
 * @category Migrations
 */
export function describeModels(
  tables: Iterable<TableBase>,
  db?: Database,
): Promise<SchemaDescription> {
  const models = [...tables];
  return withModelSite(db, {}, (site) => describeTables(models, site));
}

/**
 * Describes the schema that migrations make, by replaying them in memory. For PostgreSQL, give the
 * database; see {@linkcode TrialOptions}.
 *
 * @see {@linkcode diffSchemas} for an example.
 *
 * @category Migrations
 */
export function describeMigrations(
  migrations: readonly Migration[],
  db?: Database,
): Promise<SchemaDescription> {
  return withTrialSite(db, migrations, {}, (site) => describeHistory(migrations, site));
}

/** The tables of a description in a form to compare: the same text for the same schema. */
export function fingerprint(schema: SchemaDescription): string {
  const lines: string[] = [];
  for (const table of schema.tables.values()) {
    const { columns, constraints, tail } = parseTable(table.sql);
    // A column that came later stands last, and a clause that stayed stands first.
    const items = columns.map(({ written, type, clauses }) =>
      [written, type, ...clauses.map((one) => one.written).sort()].join(" ")
    );
    const all = [...items, ...constraints.map((one) => one.written)].map(normalize).sort();
    lines.push(`${normalize(qualified(table))} (${all.join(", ")}) ${tail}`);
    for (const index of table.indexes.values()) lines.push(normalize(index));
    for (const { sql } of table.constraints.values()) {
      lines.push(normalize(`${table.name}: ${sql}`));
    }
  }
  return lines.sort().join("\n");
}

/**
 * Finds the statements that turn one schema into another, in SQLite's language or in that of the
 * database that is given. A table whose name starts with an underscore is never dropped.
 *
 * @throws {DatabaseError} With code `bad_query` if rows would have no value for a new column, or
 * a rename names something that does not exist.
 *
 * @example
 * ```ts
 * import { integer, table, text } from "@groundwork/std/orm";
 * import {
 *   describeMigrations,
 *   describeModels,
 *   diffSchemas,
 *   generateMigration,
 *   migrationText,
 * } from "@groundwork/std/orm/migrations";
 * import { assertEquals } from "@std/assert";
 *
 * const before = table("users", { id: integer().primaryKey() });
 * const after = table("users", { id: integer().primaryKey(), name: text() });
 * const first = await generateMigration([], [before], "start");
 *
 * const diff = await diffSchemas(
 *   await describeMigrations([first!]),
 *   await describeModels([after]),
 * );
 * assertEquals(migrationText(diff), 'ALTER TABLE "users" ADD COLUMN "name" TEXT;\n');
 * ```
 *
 * @category Migrations
 */
export async function diffSchemas(
  from: SchemaDescription,
  to: SchemaDescription,
  renames: Renames = {},
  db?: Database,
): Promise<SchemaDiff> {
  checkRenames(renames);
  const present = withoutTables(from, unmanagedTables(from, to, renames));
  const target = withKeyCollations(present, withInvokerViews(present, to), renames);
  const { guards } = target;
  return await withModelSite(
    db,
    {},
    (site) =>
      guards === undefined
        ? diffDescriptions(present, target, renames, site)
        : diffManaged(present, target, { views: [], guards }, renames, site),
  );
}

/**
 * Compares a database with the models, and returns the statements that it still needs, if any. They
 * are those of {@linkcode pushSchema}, with its losses.
 *
 * @see {@linkcode introspect} for an example.
 *
 * @category Migrations
 */
export async function checkSchema(
  db: Database,
  tables: Iterable<TableBase>,
  options: TrialOptions = {},
): Promise<SchemaDiff> {
  options = checkOptions("checkSchema()", options, TRIAL_RULES, BAD_QUERY);
  return await compareWithModels(db, [...tables], options);
}

/** The statements that create models on PostgreSQL. */
import { textCrc32 } from "../../_internal/bytes/crc32.ts";
import { foreignKeySql } from "./_foreign_keys.ts";
import { declaredGrants, grantSql } from "../ddl/declared_grants.ts";
import {
  createTableSql,
  indexName,
  indexSql,
  MAX_NAME_BYTES,
  rowSecuritySql,
  tablesAmong,
  viewSql,
} from "../ddl/schema_sql.ts";
import { quote, quoteText } from "../sql_text/sql_tokens.ts";
import type { Dialect } from "../dialect.ts";
import { nameOf, TABLE, type TableBase } from "../table.ts";

/** Creates an enum unless it exists: tables share it, and it outlives them. */
export function createEnum(sql: string): string {
  return `DO $enum$ BEGIN ${sql}; EXCEPTION WHEN duplicate_object THEN NULL; END $enum$`;
}

/** The types of enumerations that are to be the database's own; several tables may share one. */
function enumTypes(tables: readonly TableBase[]): string[] {
  const types = new Map<string, string>();
  for (const table of tables) {
    for (const { definition } of table[TABLE].columns.values()) {
      const { databaseType, values } = definition;
      if (databaseType === undefined || values === undefined) continue;
      const name = databaseType.replace(/\[\]$/, "");
      types.set(name, `CREATE TYPE ${name} AS ENUM (${values.map(quoteText).join(", ")})`);
    }
  }
  return [...types.values()].map(createEnum);
}

/** The start of a name that fits into some bytes. */
function cut(name: string, bytes: number): string {
  return name.slice(0, new TextEncoder().encodeInto(name, new Uint8Array(bytes)).read);
}

/**
 * Returns a function that ends a default name of an index in a checksum, if PostgreSQL would cut it
 * down to another name of its schema. All other names have no checksum, as in stored schemas.
 */
function shortenerOf(models: readonly TableBase[], schema: string | undefined) {
  const names = () =>
    models.map((model) => model[TABLE]).filter(({ options }) => options.schema === schema)
      .flatMap((
        info,
      ) => [info.name, ...(info.options.indexes ?? []).map((index) => indexName(info, index))]);
  return (name: string): string => {
    const short = cut(name, MAX_NAME_BYTES);
    const collides = short !== name &&
      names().some((other) => other !== name && cut(other, MAX_NAME_BYTES) === short);
    if (!collides) return name;

    const ending = `_${textCrc32()(name).toString(16)}`;
    return cut(name, MAX_NAME_BYTES - ending.length) + ending;
  };
}

/** The names, as PostgreSQL stores them, of the indexes that models ask to build concurrently. */
export function concurrentIndexes(models: readonly TableBase[]): string[] {
  return models.map((model) => model[TABLE]).flatMap((info) => {
    const shorten = shortenerOf(models, info.options.schema);
    return (info.options.indexes ?? []).filter(({ concurrently }) => concurrently)
      .map((index) => cut(index.name ?? shorten(indexName(info, index)), MAX_NAME_BYTES));
  });
}

/** Returns the statements that create tables and views, in an order that works. */
export function createStatements(dialect: Dialect, models: readonly TableBase[]): string[] {
  const tables = tablesAmong(models);
  const schemas = new Set(tables.flatMap((table) => table[TABLE].options.schema ?? []));
  return [
    ...[...schemas].map((schema) => `CREATE SCHEMA IF NOT EXISTS ${quote(schema)}`),
    ...enumTypes(tables),
    ...tables.flatMap((
      table,
    ) => [
      createTableSql(dialect, table, { references: false }),
      ...indexSql(dialect, table[TABLE], shortenerOf(models, table[TABLE].options.schema)).values(),
    ]),
    // Tables may point at each other.
    ...tables.flatMap((table) => foreignKeySql(dialect, table[TABLE])),
    ...viewSql(dialect, models),
    // A policy may read any of them.
    ...tables.flatMap((table) => rowSecuritySql(dialect, table[TABLE])),
    ...grantSql("GRANT", models.flatMap((model) => declaredGrants(model[TABLE]))),
  ];
}

/** A query that has a row if a view reads a table with row-level security, at any depth. */
const readsGuarded = (view: string) =>
  `WITH RECURSIVE reached (id) AS (SELECT ${quoteText(view)}::regclass::oid
    UNION SELECT refobjid FROM reached JOIN pg_rewrite r ON r.ev_class = id
      JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = r.oid
        AND refclassid = 'pg_class'::regclass)
  SELECT 1 FROM reached JOIN pg_class c ON c.oid = id WHERE c.relrowsecurity`;

/** The statements that keep new views within the policies which only the database knows of. */
export function guardViews(dialect: Dialect, models: readonly TableBase[]): string[] {
  return models.map((model) => model[TABLE])
    .filter(({ view }) => view?.query && view.options?.securityInvoker === undefined)
    .map((info) => {
      const name = nameOf(info).prepare(dialect).text;
      return `DO $guard$ BEGIN IF EXISTS (${readsGuarded(name)})
        THEN ALTER VIEW ${name} SET (security_invoker=true); END IF; END $guard$`;
    });
}

import { introspect as readCatalog } from "./_postgres_catalog.ts";
import { diff, ownSequences } from "./postgres_diff.ts";
import { scratch as liveScratch } from "./_postgres_scratch.ts";
import { PostgresTrial } from "./_postgres_trial.ts";
import { seeingAllRows } from "./_all_rows.ts";
import { findRecreations } from "./_recreations.ts";
import { runRestoring } from "./_restore.ts";
import { withLabelsFromStart } from "./schema_diff.ts";
import { namesIn, qualified, quote } from "../sql_text/sql_tokens.ts";
import { statementsIn } from "../sql_text/statements.ts";
import { viewsOf } from "./views.ts";
import type { Dialect } from "../dialect.ts";
import type { SchemaDialect } from "./schema_dialect.ts";
import type { DriverConnection } from "../driver.ts";
import type { SchemaDescription } from "../ddl/schema_description.ts";

function introspect(
  connection: DriverConnection,
  schemas?: readonly string[],
): Promise<SchemaDescription> {
  if (connection instanceof PostgresTrial) return connection.describe();
  return readCatalog(connection, schemas);
}

function statementsOf(schema: SchemaDescription): string[] {
  const tables = [...schema.tables.values()];
  const constraints = (foreign: boolean) =>
    tables.flatMap((table) =>
      [...table.constraints].filter(([, { type }]) => (type === "foreign key") === foreign)
        .map(([name, { sql }]) =>
          `ALTER TABLE ${qualified(table)} ADD CONSTRAINT ${quote(name)} ${sql}`
        )
    );
  const types = [...schema.types?.values() ?? []];
  // A function may take or give the rows of a table or a view. Bodies in quotes are not checked.
  const needing = (names: readonly string[]) =>
    types.filter((sql) =>
      sql.startsWith("CREATE OR REPLACE") &&
      namesIn(sql.slice(sql.indexOf("("))).some((name) => names.includes(name))
    );
  const views = viewsOf(schema);
  const last = needing(views.map(({ table }) => table));
  const late = needing(tables.map(({ name }) => name)).filter((sql) => !last.includes(sql));
  const others = [...schema.others.values()];
  return [
    "SET LOCAL check_function_bodies = off",
    ...types.filter((sql) => !late.includes(sql) && !last.includes(sql)),
    ...tables.flatMap((table) => [table.sql, ...ownSequences(table, table.columns)]),
    ...late,
    ...constraints(false),
    ...tables.flatMap(({ indexes }) => [...indexes.values()]),
    ...constraints(true),
    ...[...others.filter(({ type }) => type === "partition"), ...views].map(({ sql }) => sql),
    ...last,
    ...others.filter(({ type }) => type !== "partition" && type !== "view").map(({ sql }) => sql),
  ];
}

/** Describes a schema after some statements, by running them on a copy without rows. */
export function describeAfter(
  scratch: SchemaDialect["scratch"],
  connection: DriverConnection,
  schema: SchemaDescription,
  statements: readonly string[],
): Promise<SchemaDescription> {
  return scratch(connection, async (inner) => {
    const texts = withLabelsFromStart([...statementsOf(schema), ...statements]);
    for (const text of texts) await inner.script(text);
    return await introspect(inner);
  });
}

async function apply(
  connection: DriverConnection,
  text: string,
  history: readonly string[] = [],
  inverse?: string,
): Promise<void> {
  if (connection instanceof PostgresTrial) return await connection.script(text);

  const recreations = findRecreations(text, inverse, history);
  await seeingAllRows(connection, text, async (run) => {
    if (recreations.objects.length > 0 || recreations.retyped.size > 0) {
      return await runRestoring(connection, run, text, recreations, history);
    }
    for (const statement of statementsIn(text, "postgres")) await run(statement);
  });
}

/** `default(now())` in both of its stored forms: plain, and cut to milliseconds. */
const NOW = /^(?:CURRENT_TIMESTAMP|date_trunc\('milliseconds'(?:::text)?, CURRENT_TIMESTAMP\))$/;

/** The wanted schema with the spellings of `now()` that are there, so that neither needs a migration. */
function keepingNow(from: SchemaDescription, to: SchemaDescription): SchemaDescription {
  const tables = [...to.tables].map(([key, table]) => {
    const columns = table.columns.map((column) => {
      const present = from.tables.get(key)?.columns.find(({ name }) => name === column.name);
      const isSame = present?.type === column.type &&
        [present, column].every((each) => NOW.test(each.default ?? ""));
      return isSame ? { ...column, default: present.default } : column;
    });
    return [key, { ...table, columns }] as const;
  });
  return { ...to, tables: new Map(tables) };
}

/** The part of PostgreSQL's dialect that reads and changes schemas, with the place of its trials. */
export const postgresSchema = (
  dialect: Dialect,
  scratch: SchemaDialect["scratch"] = liveScratch,
): SchemaDialect => ({
  introspect,
  statements: statementsOf,
  scratch,
  diff: (connection, from, to, renames) =>
    diff(
      dialect,
      from,
      keepingNow(from, to),
      renames,
      (statements) => describeAfter(scratch, connection, from, statements),
    ),
  apply,
});

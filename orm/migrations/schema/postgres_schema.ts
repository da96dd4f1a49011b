import { introspect as readCatalog } from "./postgres_catalog.ts";
import { ownSequences } from "../generate/postgres_diff.ts";
import { scratch as liveScratch } from "../trial/postgres_scratch.ts";
import { PostgresTrial } from "../trial/postgres_trial.ts";
import { seeingAllRows } from "../apply/all_rows.ts";
import { findRecreations } from "../apply/recreations.ts";
import { runRestoring } from "../apply/restore.ts";
import { withLabelsFromStart } from "../schema_diff.ts";
import { namesIn, qualified, quote } from "../../sql_text/sql_tokens.ts";
import { statementsIn } from "../../sql_text/statements.ts";
import { viewsOf } from "./views.ts";
import type { SchemaDialect } from "./schema_dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";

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

/** The part of PostgreSQL's dialect that reads and changes schemas, with the place of its trials. */
export function postgresSchema(scratch: SchemaDialect["scratch"] = liveScratch): SchemaDialect {
  return { introspect, statements: statementsOf, scratch, apply };
}

/** Lets the guards of a replay in the engine see the roles and the extensions of the live server. */
import { read } from "../schema_diff.ts";
import type { DriverConnection } from "../../driver.ts";

/** The catalogs, each with the column that names its rows. */
const CATALOGS: Readonly<Record<string, string>> = {
  pg_roles: "rolname",
  pg_user: "usename",
  pg_extension: "extname",
  pg_available_extensions: "name",
};
const CATALOG = new RegExp(
  String.raw`\b(?:pg_catalog\.)?(?<name>${Object.keys(CATALOGS).join("|")})\b`,
  "gi",
);
const ROLE_BY_NAME = /\b(?:pg_catalog\.)?to_regrole\(\s*(?<literal>'\w+')\s*\)/gi;

/**
 * Runs a `DO` block while temporary tables hide the catalogs that it reads. They hold the live rows,
 * and those that the replay has added.
 */
export async function withServerCatalogs(
  live: DriverConnection,
  engine: DriverConnection,
  block: string,
  run: (block: string) => Promise<void>,
): Promise<void> {
  const text = block
    .replaceAll(
      ROLE_BY_NAME,
      "(SELECT oid::regrole FROM pg_roles WHERE rolname = lower($<literal>))",
    )
    .replaceAll(CATALOG, "$<name>");
  const names = new Set(text.match(CATALOG)?.map((name) => name.toLowerCase()));

  for (const name of names) {
    const [[rows]] = await read(live, `SELECT json_agg(c)::text FROM pg_catalog.${name} c`) as [
      [string | null],
    ];
    const key = CATALOGS[name]!;
    await engine.script(`CREATE TEMP TABLE ${name} AS SELECT * FROM pg_catalog.${name} LIMIT 0`);
    await read(
      engine,
      `INSERT INTO pg_temp.${name} SELECT * FROM json_populate_recordset(NULL::pg_temp.${name}, $1::text::json)`,
      rows,
    );
    if (name === "pg_available_extensions") continue;
    await engine.script(`INSERT INTO pg_temp.${name} SELECT * FROM pg_catalog.${name}
      WHERE ${key} NOT IN (SELECT ${key} FROM pg_temp.${name})`);
  }

  await run(text);
  for (const name of names) await engine.script(`DROP TABLE pg_temp.${name}`);
}

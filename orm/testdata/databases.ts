/** Runs one test on every database: SQLite in memory, the SQL engine, and an empty database of PostgreSQL. */
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type Database, memory, postgres } from "../mod.ts";
import { cluster, postgresTest, serverTest } from "../postgres/_test_cluster.ts";

/** Registers a test for each database; on PostgreSQL it is ignored where there is no server. */
export function databaseTest(
  name: string,
  run: (db: Database) => Promise<void>,
  { onEngine = true, needsPermissions = false } = {},
): void {
  (needsPermissions ? ifAllowed : Deno).test(`${name} (SQLite)`, async () => {
    await using db = memory();
    await run(db);
  });
  const register = onEngine ? serverTest : postgresTest;
  register(`${name} (PostgreSQL)`, async () => {
    await using db = postgres(await cluster.createDatabase());
    await run(db);
  });
}

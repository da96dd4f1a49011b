import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { changesSince } from "./changes_since.ts";
import { Engine } from "./engine.ts";

async function run(engine: Engine, ...statements: string[]): Promise<void> {
  for (const statement of statements) await engine.query(statement);
}

async function linesOf(earlier: Engine, engine: Engine): Promise<string[]> {
  return (await changesSince(earlier, engine)).map((change) => Object.values(change).join(" "));
}

ifAllowed.test("changesSince() counts the rows that differ from a backup", async () => {
  using folder = temporaryFolder();
  await using engine = await Engine.open(join(folder.path, "live"));
  await run(
    engine,
    "CREATE TABLE keyed (id int PRIMARY KEY, amount numeric, tags jsonb, at timestamptz)",
    `INSERT INTO keyed SELECT n, n / 7.0, '{"a": [1]}', now() FROM generate_series(1, 5000) n`,
    "CREATE TABLE plain AS SELECT n % 3 AS n FROM generate_series(1, 9) n",
    "CREATE TABLE quiet AS SELECT 1 AS n",
  );
  await engine.backup(join(folder.path, "saved"));
  await using saved = await Engine.open(join(folder.path, "saved"));
  assertEquals(await linesOf(saved, engine), []);

  await run(
    engine,
    "UPDATE keyed SET amount = 0 WHERE id % 1000 = 0",
    "UPDATE keyed SET amount = amount WHERE id < 100",
    "DELETE FROM keyed WHERE id IN (7, 8)",
    "INSERT INTO keyed VALUES (8), (9001), (9002), (9003)",
    "UPDATE plain SET n = 5 WHERE n = 1",
    "DELETE FROM plain WHERE n = 2",
    "CREATE TEMPORARY TABLE scratch (n int)",
    "BEGIN",
    "DELETE FROM quiet",
  );
  assertEquals(await linesOf(saved, engine), [
    "postgres public keyed same 3 6 1",
    "postgres public plain same 0 3 3",
  ]);
});

Deno.test("changesSince() names the tables that were created, dropped or altered", async () => {
  await using engine = await Engine.open();
  await run(
    engine,
    ...["wider", "indexed", "gone", "again"].map((name) => `CREATE TABLE ${name} AS SELECT 1 AS n`),
  );
  await using saved = engine.fork();

  await run(
    engine,
    "ALTER TABLE wider ADD note text",
    "CREATE INDEX ON indexed (n)",
    "DROP TABLE gone, again",
    "CREATE TABLE again AS SELECT 1 AS n",
    "CREATE DATABASE other",
  );
  await using other = engine.session({ database: "other" });
  await other.query("CREATE SCHEMA audit");
  await other.query("CREATE TABLE audit.events AS VALUES (1), (2)");
  assertEquals(await linesOf(saved, engine), [
    "other audit events created 2 0 0",
    "postgres public gone dropped 0 0 1",
    "postgres public indexed altered 0 0 0",
    "postgres public wider altered 0 0 0",
  ]);
});

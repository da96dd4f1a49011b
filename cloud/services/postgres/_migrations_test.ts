import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Engine } from "../../../servers/postgres/mod.ts";
import { runOrmMigrations } from "./init_scripts.ts";
import { isOrmFolder, migrate, readMigrations } from "./_migrations.ts";
import { folderWith } from "../../testing/_test_folder.ts";
import { TestServiceError } from "../../drivers/test_service_error.ts";

ifAllowed.test("readMigrations() orders each layout by number and leaves out the way back", () => {
  const layouts: Record<string, string>[] = [
    {
      "10_c.sql": "c",
      "2_b.sql": "b",
      "1_a.sql": "\ufeffa",
      "meta/_journal.json": "",
      ".1.sql": "",
    },
    { "1_a.up.sql": "a", "1_a.down.sql": "x", "02_b.up.sql": "b", "3_c.up.sql": "c" },
    { "9_b/migration.sql": "b", "0_a/migration.sql": "a", "10_c/up.sql": "c", "lock.toml": "" },
    { "V1.10__b.sql": "b", "V1_9__a.sql": "a", "U1_9__a.sql": "x", "R__c.sql": "c" },
    { "1.sql": "a\r\n-- migrate:down\r\nx", "2.sql": "b\n-- +goose Down\nx", "3.sql": "c" },
  ];
  for (const files of layouts) {
    using folder = folderWith(files);
    assertEquals(readMigrations(folder.path).map(({ sql }) => sql.trim()), ["a", "b", "c"]);
  }
});

ifAllowed.test("readMigrations() refuses a folder that it would run only in part, or not at all", () => {
  const cases: [Record<string, string | Uint8Array>, string, string][] = [
    [{}, "missing", "does not exist"],
    [{ "1.sql": "" }, "1.sql", "is not a folder"],
    [{ "README.md": "", "1.down.sql": "" }, "", "has no file such as"],
    [{ "1.sql": "", "seed.sql": "" }, "", "seed.sql does not start with a number"],
    [{ "1.sql": "", "2_users.js": "" }, "", "2_users.js is not an SQL file"],
    [{ "1.sql": "", "2_users/notes.txt": "" }, "", "2_users has no migration.sql"],
    [{ "1.sql": new Uint8Array([0x63, 0x61, 0x66, 0xe9, 0x20]) }, "", "1.sql"],
  ];
  for (const [files, name, message] of cases) {
    using folder = folderWith(files);
    const read = () => readMigrations(join(folder.path, name));
    assertEquals(assertThrows(read, TestServiceError, message).code, "bad_migrations");
  }
});

ifAllowed.test("migrate() names the migration that fails", async () => {
  await using engine = await Engine.open();
  for (
    const [sql, reason] of [["SELECT nope", "42703"], [
      "BEGIN; CREATE TABLE t ()",
      "does not commit",
    ]]
  ) {
    using folder = folderWith({ "1_bad.sql": sql! });
    const run = () => migrate(engine, "postgres", folder.path);
    const { code, message } = await assertRejects(run, TestServiceError, "1_bad.sql");
    assertEquals([code, message.includes(reason!)], ["migration_failed", true]);
  }
});

ifAllowed.test("migrate() runs a dump, and a migration that turns transactions off", async () => {
  using folder = folderWith({
    "1_dump.sql": "\\restrict k\nCREATE TABLE t (n int);\nCOPY t (n) FROM stdin;\n1\n2\n\\.\n",
    "2_index.sql": "-- +goose NO TRANSACTION\nCREATE INDEX CONCURRENTLY ON t (n);\n" +
      "INSERT INTO t VALUES (4);\n-- The end\n",
  });
  await using engine = await Engine.open();
  await migrate(engine, "postgres", folder.path);
  await using session = engine.session({ database: "postgres" });
  assertEquals((await session.query("SELECT sum(n)::int FROM t")).rows, [{ sum: 7 }]);
});

ifAllowed.test("A folder of the ORM's runs as `migrate up` runs it", async () => {
  using folder = folderWith({
    "0001_a.up.sql": "-- generated v1: for postgres\nCREATE TABLE t (n bigint);",
    "0002_b.up.sql": "COMMIT;\n\nCREATE INDEX CONCURRENTLY t_n_index ON t USING btree (n);",
  });
  using foreign = folderWith({ "1_a.up.sql": "SELECT 1" });
  assertEquals(isOrmFolder(folder.path), true);
  assertEquals(isOrmFolder(foreign.path), false);

  await using engine = await Engine.open();
  await runOrmMigrations(engine, {}, folder.path);
  const { rows } = await engine.query("SELECT name FROM _migrations ORDER BY 1");
  assertEquals(rows, [{ name: "0001_a" }, { name: "0002_b" }]);
});

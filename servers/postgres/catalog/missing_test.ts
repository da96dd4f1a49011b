import { assertEquals } from "@std/assert";
import { open, sql } from "../../../orm/mod.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { assertFails } from "../_test_helpers.ts";
import { Engine } from "../engine.ts";
import { settingNames } from "../state/settings.ts";
import { systemObjects } from "../system/builtin_objects.ts";
import { systemTypes } from "./builtin_types.ts";
import { isMissing, type MISSING_NAMES } from "./missing.ts";

postgresTest(
  "every setting and type that PostgreSQL has built in is either there or listed as missing",
  async () => {
    await using db = open(await cluster.createDatabase());
    const names = await db.query<{ kind: keyof typeof MISSING_NAMES; name: string }>(sql`
    SELECT 'setting' AS kind, lower(name) AS name FROM pg_settings
    UNION SELECT 'type', typname FROM pg_type WHERE typnamespace = 11 AND typtype <> 'c'`);
    const present = new Set([
      ...systemObjects(15).all.map(({ name }) => name),
      ...settingNames(),
      ...systemTypes().byName.keys(),
    ]);
    assertEquals(
      names.filter(({ kind, name }) =>
        name[0] !== "_" && !present.has(name) && !isMissing(kind, name)
      ),
      [],
    );
  },
);

Deno.test("a missing built-in fails with 0A000, and an unknown name as in PostgreSQL", async () => {
  await using db = await Engine.open();
  for (
    const [text, code] of Object.entries({
      "select pg_backup_start('a')": "0A000",
      "select '0/1'::pg_lsn & '0/1'": "0A000",
      "select pg_nothing()": "42883",
      "table pg_stat_statements": "42P01",
      "set xmlbinary = hex": "0A000",
      "set composite_type_mismatch = warn": "0A000",
      "set output_plugin_libraries = pgoutput": "0A000",
      "set nothing = on": "42704",
      "select 'a'::gtsvector": "0A000",
    })
  ) await assertFails(db.query(text), code);
});

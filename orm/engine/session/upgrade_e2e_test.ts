// @ts-nocheck: tests need no type annotations
/** `GROUNDWORK_PREVIOUS` names a checkout of the previous release. */
import { assertEquals } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { Engine } from "../mod.ts";

const PREVIOUS = setting("GROUNDWORK_PREVIOUS");
const NAME = "views over system relations that the previous release stored mean the same";

const MAKE_VIEWS = `DO $$ DECLARE one record; BEGIN
  FOR one IN SELECT oid, relname FROM pg_class WHERE oid < 16384 AND relkind IN ('r', 'v') LOOP
    EXECUTE format('CREATE VIEW %I AS SELECT * FROM %s', 'my_' || one.relname, one.oid::regclass);
  END LOOP; END $$;
  CREATE VIEW zone AS SELECT name, vartype, boot_val FROM pg_settings WHERE name = 'TimeZone'`;

async function describe(db) {
  const { rows } = await db.query(
    "SELECT viewname FROM pg_views WHERE schemaname = 'public' ORDER BY 1",
  );
  const found = [
    (await db.query("TABLE zone")).rows,
    (await db.query("SELECT state, usename FROM my_pg_stat_activity")).rows,
  ];
  for (const { viewname } of rows) {
    const { columns } = await db.query(`SELECT * FROM ${viewname} LIMIT 1`);
    found.push([viewname, ...columns.map(({ name }) => name)].join(" "));
  }
  return found;
}

Deno.test(
  PREVIOUS ? NAME : `${NAME} (needs GROUNDWORK_PREVIOUS)`,
  { ignore: !PREVIOUS },
  async () => {
    using folder = temporaryFolder();
    const previous = await import(toFileUrl(join(PREVIOUS, "orm/engine/mod.ts")).href);
    const old = await previous.Engine.open(folder.path);
    await old.query(MAKE_VIEWS);
    const expected = await describe(old);
    await old.close();
    await using db = await Engine.open(folder.path);
    assertEquals(await describe(db), expected);
  },
);

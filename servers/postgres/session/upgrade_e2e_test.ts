// @ts-nocheck: tests need no type annotations
/** The variables in `RELEASES` name checkouts of earlier releases. */
import { assertEquals, assertRejects } from "@std/assert";
import { toFileUrl } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { fileIn } from "../../../_internal/testing/moved_paths.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { Engine } from "../mod.ts";

const RELEASES = ["GROUNDWORK_V0_5_0", "GROUNDWORK_V0_4_0", "GROUNDWORK_V0_1_0_BUILD_1"];

const MAKE_VIEWS = `DO $$ DECLARE one record; BEGIN
  FOR one IN SELECT oid, relname FROM pg_class WHERE oid < 16384 AND relkind IN ('r', 'v') LOOP
    BEGIN
      EXECUTE format('CREATE VIEW %I AS SELECT * FROM %s', 'my_' || one.relname, one.oid::regclass);
    -- Later releases refuse a view with a column of a pseudo-type, as PostgreSQL does.
    EXCEPTION WHEN invalid_table_definition THEN NULL;
    END;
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

for (const variable of RELEASES) {
  const checkout = setting(variable);
  const name = `views over system relations that ${variable} stored mean the same`;

  ifAllowed.test(
    checkout ? name : `${name} (needs ${variable})`,
    { ignore: !checkout },
    async () => {
      using folder = temporaryFolder();
      const previous = await import(toFileUrl(fileIn(checkout, "servers/postgres/mod.ts")).href);
      const old = await previous.Engine.open(folder.path);
      await old.query(MAKE_VIEWS);
      const expected = await describe(old);
      await old.close();
      await using db = await Engine.open(folder.path);
      assertEquals(await describe(db), expected);
    },
  );

  const replacing = `a view that ${variable} stored can be replaced by its own definition`;
  ifAllowed.test(
    checkout ? replacing : `${replacing} (needs ${variable})`,
    { ignore: !checkout },
    async () => {
      const views = `CREATE OR REPLACE VIEW v AS SELECT nullif(p, 0) p, p + 1 q FROM t;
      CREATE OR REPLACE VIEW w AS SELECT p FROM v`;
      using folder = temporaryFolder();
      const previous = await import(toFileUrl(fileIn(checkout, "servers/postgres/mod.ts")).href);
      const old = await previous.Engine.open(folder.path);
      await old.query(`CREATE TABLE t (p numeric(10, 2)); INSERT INTO t VALUES (1); ${views}`);
      await old.close();

      await using db = await Engine.open(folder.path);
      await assertRejects(
        () => db.query("CREATE OR REPLACE VIEW v AS SELECT p, p q FROM t"),
        Error,
        'cannot change data type of view column "q"',
      );
      await db.query(views);
      assertEquals((await db.query("SELECT p::text FROM w")).rows, [{ p: "1.00" }]);
    },
  );
}

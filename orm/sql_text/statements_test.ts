import { assertEquals } from "@std/assert";
import { sql } from "../mod.ts";
import { migrateUp } from "../migrations.ts";
import { Shell } from "../shell.ts";
import { databaseTest } from "../testdata/databases.ts";

const SCRIPTS: Readonly<Record<string, string>> = {
  postgres: String.raw`\restrict key
CREATE TABLE t (v text); CREATE TABLE u (v text);
/* outer /* inner; */
  DROP TABLE t; */
INSERT INTO t VALUES (E'it\'s;
on'), ((ARRAY['];'])[1]);
CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $f$ BEGIN RETURN NEW;
END; $f$;
CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();
CREATE PROCEDURE p() BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END;
  DELETE FROM t;
END;
CREATE RULE r AS ON DELETE TO u DO (DELETE FROM t; DELETE FROM t);
COPY t FROM stdin;
-- '; DROP TABLE t;
\.
SELECT 1 -- no semicolon`,
  sqlite: `CREATE TABLE t (v, [a;'b]); /* outer /* not nested; */
INSERT INTO t (v) VALUES ('it''s;
on'), ('];');
CREATE TRIGGER g AFTER UPDATE ON t BEGIN SELECT CASE WHEN 1 THEN 1 END;
  DELETE FROM t;
END;
INSERT INTO t (v) VALUES ('-- ''; DROP TABLE t;') -- no semicolon`,
};
const ROWS = [{ v: "it's;\non" }, { v: "];" }, { v: "-- '; DROP TABLE t;" }];

databaseTest("The shell splits a script as the database's own client does", async (db) => {
  await using shell = new Shell(db);
  const { failed, output } = await shell.feed(SCRIPTS[db.dialect.name]!);
  assertEquals(failed + (await shell.finish()).failed, 0, output);
  await shell.feed(
    db.dialect.name === "postgres" ? "COPY t FROM stdin;\ncut off\n" : "SELECT 'open;\n",
  );
  assertEquals((await shell.finish()).failed, 1);
  assertEquals(await db.query(sql`SELECT v FROM t`), ROWS);
});

databaseTest("A migration without a transaction is split the same way", async (db) => {
  await migrateUp(db, [{
    name: "0001",
    up: `-- no transaction\n${SCRIPTS[db.dialect.name]}`,
    down: "",
  }]);
  assertEquals(await db.query(sql`SELECT v FROM t`), ROWS);
});

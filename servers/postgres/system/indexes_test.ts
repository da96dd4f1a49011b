import { assert, assertEquals, assertMatch } from "@std/assert";
import { assertFails, engineWith, valuesOf } from "../_test_helpers.ts";
import { PG_CATALOG } from "../catalog/objects.ts";
import { Engine } from "../mod.ts";
import { systemObjects } from "./builtin_objects.ts";

const SCHEMA = `
  CREATE EXTENSION hstore; CREATE SCHEMA s;
  CREATE TYPE mood AS ENUM ('ok'); CREATE TYPE pair AS (a int); CREATE TYPE span AS RANGE (subtype = int);
  CREATE DOMAIN positive AS int CHECK (VALUE > 0);
  CREATE TABLE t (id serial PRIMARY KEY, m mood DEFAULT 'ok') WITH (toast.autovacuum_enabled = off);
  CREATE TABLE s.t (id int REFERENCES t, n int UNIQUE CHECK (n > 0));
  CREATE TABLE _t (id int REFERENCES t); CREATE VIEW v AS TABLE t;
  CREATE FUNCTION lower(int) RETURNS int RETURN 1; ALTER EXTENSION hstore ADD FUNCTION lower(int);
  ALTER VIEW v ALTER id SET DEFAULT lower(1); CREATE TABLE typed OF pair;
  CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p DEFAULT;
  COMMENT ON COLUMN t.m IS 'column'; COMMENT ON TYPE pair IS 'type'; COMMENT ON FUNCTION lower(int) IS 'function';
  CREATE ROLE r; CREATE SEQUENCE q; GRANT USAGE ON q TO r; CREATE DOMAIN given AS int NOT NULL;
  CREATE TABLE u (id int REFERENCES p CHECK (lower(id) > 0), d positive, a int[], g int GENERATED ALWAYS AS (id) STORED);
  CREATE MATERIALIZED VIEW m AS TABLE t; CREATE VIEW w AS SELECT lower(id), d FROM u;
  CREATE RULE quiet AS ON DELETE TO u DO NOTHING; CREATE POLICY open ON u TO r USING (true);
  CREATE TRIGGER same BEFORE UPDATE OF d ON u FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
  CREATE FUNCTION uses() RETURNS bigint RETURN (SELECT nextval('q') + lower(id) FROM u);
  CREATE FOREIGN DATA WRAPPER x; CREATE SERVER x FOREIGN DATA WRAPPER x;
  CREATE FOREIGN TABLE far (a int OPTIONS (b 'c')) SERVER x; CREATE PUBLICATION b FOR TABLE u;
  INSERT INTO t DEFAULT VALUES; ANALYZE t`;

Deno.test("Each index of a system relation finds the rows that a scan does", async () => {
  await using db = await Engine.open(undefined, { version: 18 });
  await db.query(SCHEMA);
  const { all, definitions } = systemObjects(18);
  const relations = all.flatMap(({ oid, name, schema }) => {
    const keys = definitions.get(oid)?.keys;
    return keys ? { name: schema === PG_CATALOG ? name : `information_schema.${name}`, keys } : [];
  });
  for (const { name, keys } of relations) {
    for (const key of Object.keys(keys)) {
      const sql =
        `SELECT count(*)::int, sum((SELECT count(*) FROM ${name} b WHERE b.${key} = a.k))::int
        FROM (SELECT DISTINCT ${key} k FROM ${name}) a`;
      await db.query("SET enable_hashjoin = off");
      assertMatch((await valuesOf(db, `EXPLAIN ${sql}`)).join(), /Index Scan/);
      const [distinct, found] = await valuesOf(db, sql);
      assert(distinct as number > 0, `${name} is empty`);
      assertEquals(
        [found],
        await valuesOf(db, `SELECT count(${key})::int FROM ${name}`),
        `${name}.${key}`,
      );
    }
  }
});

Deno.test("The rows of system relations follow definitions, rows and extensions", async () => {
  await using db = await engineWith("CREATE TABLE t (a int)");
  const state = () =>
    valuesOf(
      db,
      `SELECT (SELECT string_agg(column_name, '') FROM information_schema.columns WHERE table_name = 't'),
        (SELECT reltuples FROM pg_class WHERE oid = 't'::regclass),
        (SELECT count(*)::int FROM pg_type WHERE typname IN ('hstore', '_hstore', 'hstore', NULL))`,
    );
  assertEquals(await state(), ["a", -1, 0]);
  await db.query("BEGIN; ALTER TABLE t ADD b int; CREATE EXTENSION hstore");
  assertEquals(await state(), ["ab", -1, 2]);
  await db.query("INSERT INTO t VALUES (1); ANALYZE t");
  assertEquals(await state(), ["ab", 1, 2]);
  await db.query("ROLLBACK");
  assertEquals(await state(), ["a", 1, 0]);
});

Deno.test("DROP finds the dependents that there are now, in each fork and after a rollback", async () => {
  await using db = await engineWith(
    `CREATE TABLE t (a int); CREATE TABLE other (); DROP TABLE other;
    CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE c (id int REFERENCES p)`,
  );
  await using fork = db.fork();
  await db.query("CREATE VIEW v AS TABLE t");
  await assertFails(db.query("DROP TABLE t"), "2BP01");
  await fork.query("DROP TABLE t");
  await db.query("BEGIN; DROP VIEW v; DROP TABLE t; ROLLBACK");
  await assertFails(db.query("DROP TABLE t"), "2BP01");
  await db.query("CREATE OR REPLACE VIEW v AS SELECT 1 a; DROP TABLE t");
  await db.query("CREATE TABLE p1 PARTITION OF p DEFAULT");
  await assertFails(db.query("DROP TABLE p1"), "2BP01");
});

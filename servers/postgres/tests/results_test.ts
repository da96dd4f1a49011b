// @ts-nocheck: tests need no type annotations
/** Results that are easy to get wrong without an error. The expected values are PostgreSQL's. */
import { assertEquals } from "@std/assert";
import { Engine } from "../mod.ts";

/** Runs statements in turn, and compares the first column of each, or its error code. */
async function check(session, steps) {
  for (const [sql, expected] of steps) {
    const actual = await session.query(sql).then(
      ({ rows }) => rows.map((row) => Object.values(row)[0]).join(),
      (error) => error.code ?? error,
    );
    assertEquals(actual, expected ?? "", sql);
  }
}

Deno.test("a constraint, an index, a generated column and a domain need EXECUTE", async () => {
  await using engine = await Engine.open();
  const inserts = ["checked", "indexed", "derived", "typed"].map((table) =>
    `INSERT INTO ${table} VALUES (1)`
  );
  await engine.query(`
    CREATE FUNCTION f(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN n; END';
    REVOKE ALL ON FUNCTION f FROM PUBLIC;
    CREATE TABLE checked (n int CHECK (f(n) > 0));
    CREATE TABLE indexed (n int);
    CREATE INDEX ON indexed (f(n));
    CREATE TABLE derived (n int, m int GENERATED ALWAYS AS (f(n)) STORED);
    CREATE DOMAIN positive AS int CHECK (f(VALUE) > 0);
    CREATE TABLE typed (n positive);
    CREATE ROLE app;
    GRANT ALL ON checked, indexed, derived, typed TO app`);

  await check(engine, [
    ...inserts.map((sql) => [sql]),
    ["SET ROLE app"],
    ...inserts.map((sql) => [sql, "42501"]),
    ["UPDATE checked SET n = 2", "42501"],
    ["DELETE FROM checked"],
    ["RESET ROLE; GRANT EXECUTE ON FUNCTION f TO app; SET ROLE app"],
    ...inserts.map((sql) => [sql]),
  ]);
});

Deno.test("a cursor with SKIP LOCKED leaves the rows that it has not fetched to others", async () => {
  await using engine = await Engine.open();
  await engine.query("CREATE TABLE jobs AS SELECT generate_series(1, 3) n");
  await using worker = engine.session();
  const take = "SELECT n FROM jobs ORDER BY n FOR UPDATE SKIP LOCKED";

  await check(worker, [["BEGIN"], [`DECLARE c CURSOR FOR ${take}`], ["FETCH 1 FROM c", "1"]]);
  await check(engine, [[take, "2,3"], ["DELETE FROM jobs WHERE n = 2"]]);
  await check(worker, [["FETCH ALL FROM c", "3"], ["COMMIT"]]);
});

Deno.test("a reload reaches open sessions, except for what they have set", async () => {
  await using engine = await Engine.open();
  await check(engine, [
    ["SET lock_timeout = '7min'"],
    ["ALTER SYSTEM SET statement_timeout = '5min'"],
    ["ALTER SYSTEM SET lock_timeout = '6min'"],
    ["SHOW statement_timeout", "0"],
    ["SELECT pg_reload_conf()", "true"],
    ["SHOW statement_timeout", "5min"],
    ["SHOW lock_timeout", "7min"],
    ["RESET lock_timeout"],
    ["SHOW lock_timeout", "6min"],
    ["ALTER SYSTEM RESET ALL"],
    ["SELECT pg_reload_conf()", "true"],
    ["SHOW statement_timeout", "0"],
  ]);
});

Deno.test("ON UPDATE CASCADE passes on an equal value that is written differently", async () => {
  await using engine = await Engine.open();
  await check(engine, [
    ["CREATE TABLE p (n numeric PRIMARY KEY); CREATE TABLE c (n numeric REFERENCES p ON UPDATE CASCADE)"],
    ["INSERT INTO p VALUES (1.0); INSERT INTO c VALUES (1.0); UPDATE p SET n = 1.00"],
    ["SELECT n::text FROM c", "1.00"],
  ]);
});

Deno.test("a repeated XML attribute and `=` on a domain over an enum are refused", async () => {
  await using engine = await Engine.open();
  await check(engine, [
    [`SELECT '<r><a x="1" x="2"/></r>'::xml`, "2200N"],
    ["CREATE TYPE e AS ENUM ('a'); CREATE DOMAIN d AS e"],
    ["SELECT 'a'::d = 'a'::d", "42883"],
    ["SELECT 'a'::d = 'a'", "42883"],
    ["SELECT 'a'::d::e = 'a'", "true"],
  ]);
});

Deno.test("`standard_conforming_strings = off` applies to the bodies of routines", async () => {
  await using engine = await Engine.open();
  await check(engine, [
    ["SET standard_conforming_strings = off"],
    [String.raw`CREATE FUNCTION s() RETURNS int LANGUAGE sql AS $$SELECT length('a\nb')$$`],
    [String
      .raw`CREATE FUNCTION p() RETURNS int LANGUAGE plpgsql AS $$BEGIN RETURN length('a\nb'); END$$`],
    ["SELECT s() UNION ALL SELECT p()", "3,3"],
  ]);
});

Deno.test("a nondeterministic collation is refused where its language has letters of its own", async () => {
  await using engine = await Engine.open();
  // PostgreSQL says false for the first two.
  const cases = [
    ["sv-u-ks-level1", "'å' = 'a'", "0A000"],
    ["tr-u-ks-level2", "'I' = 'i'", "0A000"],
    ["sv-u-ks-level2", "'å' = 'Å'", "true"],
    ["de-u-ks-level1", "'ä' = 'a'", "true"],
  ];
  await check(
    engine,
    cases.flatMap(([locale, comparison, expected]) => [
      [`CREATE COLLATION "${locale}" (provider = icu, locale = '${locale}', deterministic = false)`],
      [`SELECT ${comparison} COLLATE "${locale}"`, expected],
    ]),
  );
});

Deno.test("`casefold()` has Unicode's full folding under `pg_unicode_fast`", async () => {
  await using engine = await Engine.open(undefined, { version: 18 });
  await check(engine, [
    ["SELECT casefold('Straße ΟΔΟΣ' COLLATE pg_unicode_fast)", "strasse οδοσ"],
    ["SELECT casefold('Straße' COLLATE pg_c_utf8)", "straße"],
  ]);
});

Deno.test("a rule whose SELECT has values for the client is refused when it applies", async () => {
  await using engine = await Engine.open();
  await check(engine, [
    ["CREATE TABLE t (n int); CREATE RULE quiet AS ON INSERT TO t DO ALSO SELECT pg_notify('c', '')"],
    ["INSERT INTO t VALUES (1)"],
    ["CREATE RULE loud AS ON INSERT TO t DO ALSO SELECT 42"],
    // PostgreSQL sends the row.
    ["INSERT INTO t VALUES (2)", "0A000"],
    ["TABLE t", "1"],
  ]);
});

Deno.test("a cast needs EXECUTE, and an update needs it for what it computes again", async () => {
  await using engine = await Engine.open();
  await engine.query(`
    CREATE FUNCTION f(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN n; END';
    CREATE TYPE e AS ENUM ('a');
    CREATE FUNCTION g(e) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
    CREATE CAST (e AS int) WITH FUNCTION g;
    CREATE TABLE indexed (n int, other int);
    CREATE INDEX ON indexed (f(n));
    CREATE TABLE derived (n int, other int, m int GENERATED ALWAYS AS (f(n)) STORED);
    INSERT INTO indexed VALUES (1);
    INSERT INTO derived VALUES (1);
    REVOKE ALL ON FUNCTION f, g, int2(int) FROM PUBLIC;
    CREATE ROLE app;
    GRANT ALL ON indexed, derived TO app;
    SET ROLE app`);

  await check(engine, [
    ["SELECT 'a'::e::int", "42501"],
    ["SELECT '{a}'::e[]::int[]", "42501"],
    ["SELECT n::int2 FROM indexed", "42501"],
    ["UPDATE indexed SET n = 2", "42501"],
    ["UPDATE indexed SET other = 2"],
    ["UPDATE derived SET n = 2", "42501"],
    ["UPDATE derived SET other = 2"],
    ["RESET ROLE; GRANT EXECUTE ON FUNCTION f, g TO app; SET ROLE app"],
    ["SELECT 'a'::e::int", "1"],
    ["UPDATE indexed SET n = 2; UPDATE derived SET n = 2"],
  ]);
});

Deno.test("a loop with SKIP LOCKED locks only the rows that it has read ahead", async () => {
  await using engine = await Engine.open();
  await engine.query("CREATE TABLE jobs AS SELECT generate_series(1, 100) n");
  await using worker = engine.session();
  const take = "SELECT n FROM jobs ORDER BY n FOR UPDATE SKIP LOCKED";

  const cases = [[take, 1, "90"], [take, 11, "40"], ["c", 1, "99"], ["c", 100, "0"]];
  for (const [source, last, free] of cases) {
    await worker.query(`BEGIN; DO $$ DECLARE r record; c CURSOR FOR ${take}; BEGIN
      FOR r IN ${source} LOOP EXIT WHEN r.n = ${last}; END LOOP; END $$`);
    await check(engine, [[`SELECT count(*) FROM (${take}) free`, free]]);
    await worker.query("ROLLBACK");
  }
});

import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects } from "@std/assert";
import pg from "npm:pg@8.16.3";
import { assertFails } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";

/** Runs each statement in a database, and returns the values of the last. */
async function run(engine: Engine, database: string, ...statements: string[]): Promise<unknown[]> {
  const client = new pg.Client({ stream: () => engine.socket(), user: "postgres", database });
  try {
    await client.connect();
    let rows: object[] = [];
    for (const sql of statements) ({ rows } = await client.query(sql));
    return rows.flatMap(Object.values);
  } finally {
    await client.end();
  }
}

Deno.test("databases, roles and ALTER SYSTEM last through reopening, forks and backups", async () => {
  const folder = await Deno.makeTempDir();
  const insert = "insert into t default values";
  {
    await using engine = await Engine.open(`${folder}/data`);
    await run(engine, "postgres", "create database seed", "alter system set lock_timeout = '7s'");
    await run(engine, "seed", "create table t (n serial primary key)", insert, "create role app");
    await run(
      engine,
      "postgres",
      "create database a template seed",
      "create database b template seed",
      "drop database seed",
      "alter database b rename to c",
    );
    await run(engine, "a", insert);
    await using fork = engine.fork();
    await engine.backup(`${folder}/backup`);
    await fork.backup(`${folder}/fork`);
    await run(fork, "a", "drop table t");
    await assertFails(fork.backup(folder), "58P02");
  }
  for (const name of ["data", "backup", "fork"]) {
    await using engine = await Engine.open(`${folder}/${name}`);
    assertEquals(await run(engine, "a", insert, "table t"), [1, 2, 3]);
    assertEquals(await run(engine, "c", insert, "select n from t where n > 0"), [1, 2]);
    assertEquals(await run(engine, "postgres", "set role app", "show lock_timeout"), ["7s"]);
    await assertRejects(() => run(engine, "seed"), Error, "does not exist");
    assertEquals(await engine.verify(), []);
  }
  await Deno.remove(folder, { recursive: true });
});

Deno.test("template1 knows all roles, and new databases start as its copy", async () => {
  await using engine = await Engine.open();
  await engine.query("create role app");
  await run(engine, "template1", "create table t as select 1", "grant select on t to app");
  await run(engine, "postgres", "create database a", "create database b template template0");
  assertEquals(await run(engine, "a", "set role app", "table t"), [1]);
  assertEquals(await run(engine, "b", "select to_regclass('t')"), [null]);
});

Deno.test("a row keeps its xmin through reopening, and a change gives it a new one", async () => {
  const folder = await Deno.makeTempDir(), seen = new Set();
  for (let round = 0; round < 3; round++) {
    await using engine = await Engine.open(folder);
    await engine.query("create table if not exists t as select 1 as n");
    for (const sql of ["select xmin from t", "update t set n = n + 1 returning xmin"]) {
      seen.add((await engine.query(sql)).rows[0]!.xmin);
    }
  }
  assertEquals(seen.size, 4);
  await Deno.remove(folder, { recursive: true });
});

Deno.test("a repeated unnamed statement follows definitions, roles and failures", async () => {
  await using engine = await Engine.open();
  await engine.query("create table t as select 1 as a; create role app");
  const client = new pg.Client({ stream: () => engine.socket(), user: "postgres" });
  await client.connect();
  const read = async () => (await client.query("select * from t where a = $1", [1])).rows;
  assertEquals([await read(), await read()], [[{ a: 1 }], [{ a: 1 }]]);
  await engine.query("alter table t alter a type text, add b int");
  assertEquals(await read(), [{ a: "1", b: null }]);
  await client.query("begin; set local role app");
  await assertRejects(read, Error, "permission denied");
  await assertRejects(read, Error, "transaction is aborted");
  await client.end();
});

Deno.test("unknown names of databases keep their own data, also in forks and after reopening", async () => {
  const folder = await Deno.makeTempDir();
  const check = async (engine: Engine) => {
    assertEquals(await run(engine, "cache_test", "table t"), [0, 2]);
    assertEquals(await run(engine, "main_test", "table t"), [0, 1]);
    // The first name stands for the first database.
    assertEquals((await engine.query("table t")).rows, [{ n: 0 }, { n: 1 }]);
    await assertRejects(() => run(engine, "dropped"), Error, "does not exist");
  };
  {
    await using engine = await Engine.open(folder);
    await engine.query("create table t as select 0 n");
    await run(engine, "main_test", "insert into t values (1)");
    await run(engine, "cache_test", "insert into t values (2)");
    await run(engine, "dropped");
    await run(engine, "postgres", "create database other", "drop database dropped");
    await check(engine);
    await using fork = engine.fork();
    await check(fork);
  }
  {
    await using engine = await Engine.open(folder);
    await check(engine);
  }
  await Deno.remove(folder, { recursive: true });
});

Deno.test("an engine that was given a name refuses unknown databases", async () => {
  await using engine = await Engine.open(undefined, { database: "shop" });
  assertEquals(await run(engine, "shop", "select current_database()"), ["shop"]);
  await assertRejects(() => run(engine, "shpo"), Error, 'database "shpo" does not exist');
});

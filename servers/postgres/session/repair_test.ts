// Slow: it opens a store again after each of many faults.
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Database } from "../../../kv/mod.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";
import { restore } from "./_test_folders.ts";

const SCHEMA = `create schema app; create type mood as enum ('ok');
  create function twice(int) returns int immutable return $1 * 2;
  create table app.users (id serial primary key, name text); insert into app.users (name) values ('Ada');
  create table posts (author int references app.users, m mood); insert into posts values (1, 'ok');
  create index on posts (twice(author)); create view v as table posts`;

ifAllowed.test("Engine.repair() makes a folder work that has lost any one key", async () => {
  using folder = temporaryFolder();
  const whole = join(folder.path, "whole");
  {
    await using db = await Engine.open(whole);
    await db.query(SCHEMA);
    await db.query("create database other");
  }
  const store = await Database.open(whole);
  const keys = [...store.keys()];
  await store.close();
  let withUser = 0;
  for (const key of keys) {
    const path = join(folder.path, key.toHex());
    cpSync(whole, path, { recursive: true });
    {
      await using damaged = await Database.open(path);
      await damaged.delete(key);
    }
    await Engine.repair(path);
    await using db = await Engine.open(path);
    const relations = await valuesOf(
      db,
      "select oid::regclass from pg_class where oid >= 16384 and relkind in ('r', 'v', 'S')",
    );
    for (const name of relations) {
      if ((await valuesOf(db, `table ${name}`)).includes("Ada")) withUser++;
    }
    await db.query(
      "select * from information_schema.columns, pg_indexes limit 1; create schema fresh",
    );
    assertEquals(await valuesOf(db, "select count(*) from pg_database where datname = 'other'"), [
      1,
    ], path);
  }
  // Only the loss of its table or of the row itself takes the user away.
  assertEquals(withUser, keys.length - 2);
});

ifAllowed.test("Engine.repair() says what it calls a database whose name is lost", async () => {
  using folder = temporaryFolder();
  {
    await using db = await Engine.open(folder.path);
    await db.query("create database other");
  }
  {
    await using damaged = await Database.open(folder.path);
    for (const key of [...damaged.keys()]) {
      if (new TextDecoder().decode(damaged.getSync(key)).includes("other")) {
        await damaged.delete(key);
      }
    }
  }

  const [advice] =
    /ALTER DATABASE recovered_\d+ RENAME TO/.exec((await Engine.repair(folder.path)).join()) ?? [];
  assert(advice !== undefined);
  await using db = await Engine.open(folder.path);
  await db.query(`${advice} other`);
  assertEquals(await valuesOf(db, "select count(*) from pg_database where datname = 'other'"), [1]);
});

ifAllowed.test("a row of an earlier format that cannot be read names the repair, which sets it aside", async () => {
  using folder = temporaryFolder();
  await restore(folder.path, "format_5.tsv");
  {
    await using store = await Database.open(folder.path);
    const [key] = [...store.iterator()].find(([, value]) =>
      new TextDecoder().decode(value) === '["2","s2"]'
    )!;
    await store.put(key, new TextEncoder().encode('["two","s2"]'));
  }
  assertMatch(
    (await assertRejects(() => Engine.open(folder.path), Error)).message,
    /postgres repair/,
  );
  assertEquals(
    (await Engine.repair(folder.path))[0],
    "moved 1 unreadable rows of table t to removed.jsonl",
  );
  assertEquals(
    readFileSync(join(folder.path, "removed.jsonl"), "utf8"),
    '{"table":"t","row":["two","s2"]}\n',
  );
  await using db = await Engine.open(folder.path);
  assertEquals(await valuesOf(db, "select id from t where id < 4 order by id"), [1, 3]);
});

ifAllowed.test("Engine.repair() keeps all rows but those of a damaged page", async () => {
  using folder = temporaryFolder();
  {
    await using db = await Engine.open(folder.path);
    await db.query(`create table t (id int primary key, s text);
      insert into t select g, 'row ' || g from generate_series(1, 100) g`);
  }
  const path = join(folder.path, "000001.pages"), bytes = readFileSync(path);
  bytes[bytes.indexOf("row 50")]! ^= 1;
  writeFileSync(path, bytes);
  {
    await using db = await Engine.open(folder.path);
    await assertFails(db.query("table t"), "XX001");
  }

  assertMatch((await Engine.repair(folder.path)).join(), /^lost 32 rows of table t .*000001.pages/);
  assertEquals(readFileSync(join(folder.path, "lost", "000001.pages")), bytes);
  await using db = await Engine.open(folder.path);
  await db.query("insert into t values (50, 'again'); set enable_seqscan = off");
  assertEquals(await valuesOf(db, "select count(*) from t where id > 0"), [69]);
  assertEquals(await db.verify(), []);
});

/** Runs a script in a new folder, and returns the bytes of its page file. */
async function written(folder: string, script: string): Promise<Uint8Array> {
  await using db = await Engine.open(folder);
  await db.query(script);
  await db.close();
  return new Uint8Array(readFileSync(join(folder, "000001.pages")));
}

async function afterTwoStarts(folder: string, query: string): Promise<unknown[]> {
  await (await Engine.open(folder)).close();
  await using db = await Engine.open(folder);
  assertEquals(await db.verify(), []);
  return await valuesOf(db, query);
}

const NUMBERS = "create table a as select generate_series(1, 10000) id";

ifAllowed.test("Engine.repair() keeps the pages of a table whose commit the log has lost", async () => {
  for (const isDeleted of [false, true]) {
    using folder = temporaryFolder();
    const pages = await written(folder.path, NUMBERS);
    const path = join(folder.path, "000002.log"), log = readFileSync(path);
    log[log.indexOf('"columns"')]! ^= 1;
    if (isDeleted) rmSync(path);
    else writeFileSync(path, log);
    await assertRejects(() => Engine.open(folder.path), Error, "postgres repair");

    const messages = (await Engine.repair(folder.path)).join("\n");
    assertMatch(
      messages,
      /wrote 10000 lost or deleted rows .*kept the old pages in .*000001.pages/s,
    );
    assertEquals(messages.includes("lost table a with"), !isDeleted);
    assertEquals(await afterTwoStarts(folder.path, "select to_regclass('a')"), [null]);
    assertEquals(new Uint8Array(readFileSync(join(folder.path, "lost", "000001.pages"))), pages);
    assert(readFileSync(join(folder.path, "removed.jsonl"), "utf8").includes('"row":[9999]'));
  }
});

ifAllowed.test("a start keeps the pages that no root reaches, unless the inventory vouches for the log", async () => {
  using folder = temporaryFolder();
  const pages = await written(folder.path, NUMBERS);
  for (const name of ["000002.log", "INVENTORY"]) rmSync(join(folder.path, name));
  await Database.repair(folder.path);

  await afterTwoStarts(folder.path, "select 1");
  assertEquals(new Uint8Array(readFileSync(join(folder.path, "lost", "000001.pages"))), pages);
});

ifAllowed.test("Engine.repair() finds all rows under a root that is damaged or cut off", async () => {
  using whole = temporaryFolder();
  // The file also has a table with the same columns, a dropped one, and outdated rows.
  await written(whole.path, `${NUMBERS}; create table b as table a; create table c as table a`);
  const pages = await written(
    whole.path,
    "drop table c; delete from a where id % 5000 = 7; update a set id = -id where id % 3000 = 0",
  );
  const query = "select count(*)::int, sum(id)::int from a";
  const expected = await afterTwoStarts(whole.path, query);

  for (const back of [1, 30, 100]) {
    const flipped = pages.with(-back, pages.at(-back)! ^ 0x81);
    for (const damaged of [flipped, pages.subarray(0, -back)]) {
      using folder = temporaryFolder();
      cpSync(whole.path, folder.path, { recursive: true });
      writeFileSync(join(folder.path, "000001.pages"), damaged);

      assertMatch((await Engine.repair(folder.path))[0]!, /^found all 9998 rows of table a/);
      assertEquals(await afterTwoStarts(folder.path, query), expected, `${back} from the end`);
    }
  }
});

ifAllowed.test("Engine.repair() puts the first half of a cut file back, unless two tables fit it", async () => {
  for (const type of ["text", "int"]) {
    using folder = temporaryFolder();
    const pages = await written(folder.path, `create table b (id ${type}); ${NUMBERS}`);
    writeFileSync(join(folder.path, "000001.pages"), pages.subarray(0, pages.length / 2));

    const messages = (await Engine.repair(folder.path)).join("\n");
    const [count, greatest] = await afterTwoStarts(
      folder.path,
      "select count(*)::int, max(id) from a",
    );
    assertMatch(messages, new RegExp(`^lost ${10000 - Number(count)} rows of table a`));
    assertEquals(existsSync(join(folder.path, "removed.jsonl")), type === "int");
    if (type === "int") assertMatch(messages, /wrote \d{4} .* rows that fit table b or table a/);
    else assert(count === greatest && Number(count) > 4900, messages);
  }
});

ifAllowed.test("Engine.repair() leaves a store with other data alone", async () => {
  using folder = temporaryFolder();
  {
    await using store = await Database.open(folder.path);
    await store.put(new Uint8Array([3]), new Uint8Array());
  }
  await assertFails(Engine.repair(folder.path), "55000");
});

ifAllowed.test("Engine.repair() tells a folder without a database from a missing one", async () => {
  using folder = temporaryFolder();
  await assertRejects(() => Engine.repair(folder.path), Error, "it holds no SQL database");
  await assertRejects(() => Engine.repair(join(folder.path, "x")), Error, "no such folder");

  const inner = join(folder.path, "groundwork-data", "_", "sql");
  await written(inner, "create table a (id int); insert into a values (1)");
  await assertRejects(() => Engine.repair(folder.path), Error, `Name the one inside it: ${inner}`);
});

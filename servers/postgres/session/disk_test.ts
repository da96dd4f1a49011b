import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { Database } from "../../../kv/mod.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { clusters } from "../engine.ts";
import { Engine } from "../mod.ts";
import { restore } from "./_test_folders.ts";
import { HEADER, keyOf, OBJECT, operation, parseJson, ROW } from "./folder_keys.ts";

function folderTest(name: string, run: (path: string) => Promise<void>): void {
  ifAllowed.test(name, async () => {
    const path = await Deno.makeTempDir();
    await run(path).finally(() => Deno.remove(path, { recursive: true }));
  });
}

/** Opens the database for one query. */
async function reopened(path: string, sql: string, ...params: unknown[]): Promise<unknown[]> {
  await using db = await Engine.open(path);
  return await valuesOf(db, sql, ...params);
}

folderTest("rows, definitions and sequences are there after reopening", async (path) => {
  await reopened(
    path,
    `set datestyle = 'SQL, DMY'; set extra_float_digits = -5;
    create type e as enum ('a'); create temp table scratch as select 1; create table gone as select 1;
    create table t (id serial primary key, d date default '02/03/2020', f float8, e e[], old int);
    create view v as select id, d, f, e from t;
    insert into t (f, e) values (pi(), '{a}'), (0, null)`,
  );
  await reopened(
    path,
    "delete from t where id = 2; drop table gone; alter table t drop old; alter table t rename to u",
  );
  await reopened(path, "begin; truncate u");
  await assertFails(reopened(path, "insert into u values (1)"), "23505");
  assertEquals(await reopened(path, "insert into u default values; table v"), [
    1,
    "2020-03-02",
    Math.PI,
    ["a"],
    3,
    "2020-03-02",
    null,
    null,
  ]);
  assertEquals(
    await reopened(path, "select tablename from pg_tables where schemaname = 'public'"),
    ["u"],
  );
});

folderTest(
  "opening completes the removal of a database that a crash has interrupted",
  async (path) => {
    await reopened(path, "create database gone");
    {
      const db = await Engine.open(path);
      const { store } = clusters.get(db)!.folder!, write = store.write.bind(store);
      let writes = 0;
      // Only the commit reaches the store.
      store.write = (...args) => ++writes > 1 ? Promise.reject(new Error("crash")) : write(...args);
      await db.query("drop database gone");
      await db.close().catch(() => {});
    }
    assertEquals(await reopened(path, "select count(*) from pg_database where datname = 'gone'"), [
      0,
    ]);
    await using store = await Database.open(path);
    assertEquals([...store.keys()].filter(({ length }) => length > keyOf(HEADER).length), []);
  },
);

folderTest(
  "the rows that a folder of format 2 lists as garbage are not converted",
  async (path) => {
    await restore(path, "format_5.tsv");
    {
      await using store = await Database.open(path);
      const [first, , third] = store.keys({ gte: keyOf(ROW, 16_384), limit: 3 });
      const header = JSON.parse(new TextDecoder().decode(store.getSync(keyOf(HEADER))));
      const garbage = [[first!.toHex(), third!.toHex()]];
      await store.write([operation(keyOf(HEADER), { ...header, format: 2, garbage })]);
    }
    assertEquals(await reopened(path, "select min(id), count(*) from t"), [3, 61]);
    await using store = await Database.open(path);
    assertEquals([...store.keys({ gte: keyOf(ROW), lt: keyOf(ROW + 1) })], []);
  },
);

folderTest("the value of ADD COLUMN is there after reopening", async (path) => {
  await reopened(path, "create table t as select generate_series(1, 2) id");
  await reopened(
    path,
    `set datestyle = 'SQL, DMY'; insert into t values (3);
    alter table t add z int, add d date not null default '02/03/2020';
    alter table t alter d set default '2000-01-01'; create index on t (d);
    insert into t values (4); update t set z = 1 where id = 2`,
  );
  const query = "select id, z from t where d = '2020-03-02' order by id";
  assertEquals(await reopened(path, query), [1, null, 2, 1, 3, null]);
  await reopened(path, "alter table t alter d type text");
  assertEquals(await reopened(path, query), [1, null, 2, 1, 3, null]);
});

folderTest("a store with other data or a newer format is refused", async (path) => {
  for (const key of [new Uint8Array([9]), new Uint8Array(13)]) {
    const store = await Database.open(path);
    await store.put(key, new TextEncoder().encode('{"format":2}'));
    await store.close();
    await assertFails(Engine.open(path), "55000");
  }
});

folderTest(
  "the keys and values that the first version of format 1 wrote open whole",
  async (path) => {
    await restore(path, "format_1.tsv");
    await using db = await Engine.open(path);
    assertEquals(
      await valuesOf(db, "insert into t default values; select v::text from v order by id"),
      [
        '(1,ok,1.50,"{""k"": 1}","(1,x)",2)',
        "(2,ok,,,,4)",
      ],
    );
    await assertFails(db.query(`insert into t (p, j) values (2, '{"k": 1}')`), "23505");
    await assertFails(db.query("update t set p = 0"), "23514");
    assertEquals(
      await valuesOf(
        db,
        "delete from t where id = 1; table mv union all select total(id) from log",
      ),
      [1, 2],
    );
  },
);

folderTest(
  "kill -9 loses no acknowledged commit and leaves no partial one (e2e) (seeded)",
  async (path) => {
    await reopened(
      path,
      `create table transfers (id serial primary key);
    create table accounts as select generate_series(0, 9) id, 0 balance`,
    );
    const importMap = import.meta.resolve("@std/path").startsWith("file:")
      ? [`--import-map=${import.meta.resolve("../../../import_map.json")}`]
      : [];
    for (const seed of drawSeeds([0, 1])) {
      const child = new Deno.Command(Deno.execPath(), {
        args: ["run", "-A", ...importMap, import.meta.resolve("../testdata/transfers.ts"), path],
        stdout: "piped",
      }).spawn();
      const enough = 50 + seed * 37 % 200;
      let output = "";
      for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
        if (output.length < enough && output.length + text.length >= enough) child.kill("SIGKILL");
        output += text;
      }
      assert(!(await child.status).success && output.length >= enough);
      const acknowledged = output.split("\n").slice(0, -1);
      const check = `select sum(balance) total,
      sum(balance) filter (where id >= 5) - (select count(*) from transfers) unrecorded,
      (select count(*) from transfers where id = any ($1)) kept from accounts`;
      assertEquals(await reopened(path, check, acknowledged), [0, 0, acknowledged.length]);
    }
  },
);

folderTest(
  "large objects, NULL and text that needs escapes are there after reopening",
  async (path) => {
    const texts = ["", "null", 'a","b]', "\\", "line\n", "é😀", null];
    await reopened(
      path,
      "select lo_from_bytea(77, 'abc'); create table e (); insert into e default values",
    );
    await reopened(
      path,
      "create table t as select v a, null b, v c from unnest($1::text[]) v",
      texts,
    );
    assertEquals(await reopened(path, "table t"), texts.flatMap((text) => [text, null, text]));
    assertEquals(await reopened(path, "select encode(lo_get(77), 'escape'), count(*) from e"), [
      "abc",
      1,
    ]);
  },
);

folderTest("values that no input could give are there after reopening", async (path) => {
  const query = "select md5(t::text) from t";
  const before = await reopened(
    path,
    `create type short as (s varchar(5));
    create table t as select row('abcde')::short a, circle(point(0, 0), -1) b,
      timetz '12:00' at time zone interval '20 hours' c, array_to_tsvector(array[repeat('x', 3000)]) d,
      '1'::json e;
    update pg_attribute set atttypmod = 6 where attrelid = 'short'::regclass;
    do $$ declare j json := '1'; begin
      for i in 1..2000 loop j := json_build_array(j); end loop; update t set e = j; end $$;
    ${query}`,
  );
  assertEquals(await reopened(path, query), before);
});

folderTest("a statement whose write is refused has no effect", async (path) => {
  await reopened(path, "create table t (n int)");
  await reopened(path, "create database old");
  const refused = [
    "insert into t values (1); notify news",
    "create database new",
    "drop database old",
    "alter database old rename to new",
    "alter system set lock_timeout = '7s'",
  ];
  for (const sql of refused) {
    const db = await Engine.open(path), heard: string[] = [];
    await db.session({ onNotification: (channel) => heard.push(channel) }).query("listen news");
    const cluster = clusters.get(db)!;
    cluster.folder!.store.write = () => Promise.reject(new Error("no space"));
    await assertFails(db.query(sql), "58030");
    await assertFails(db.query(sql), "58030");
    await db.query("select pg_reload_conf()");
    const state = "select count(*), current_setting('lock_timeout') from t";
    assertEquals(
      [await valuesOf(db.session(), state), [...cluster.databases.keys()], heard],
      [[0, "0"], ["postgres", "old"], []],
      sql,
    );
    await db.close().catch(() => {});
  }
});

folderTest("stored functions and operators with their former OIDs mean the same", async (path) => {
  await restore(path, "derived_oids.tsv");
  await using db = await Engine.open(path);
  assertEquals(
    await valuesOf(db, "select concat_ws(' ', f, p, o, list) from hooks order by f::text"),
    ["lower(int4range) now -(NONE,bigint) {}", "lower(text) int4in +(integer,integer) {now()}"],
  );
  assertEquals(await valuesOf(db, "select p = 'int4in'::regproc from lowered"), [true]);
  assertEquals(await valuesOf(db, "select count(*)::int from rules where is_instead"), [2]);
  await assertFails(db.query("insert into hooks values ('lower(text)')"), "23505");
});

async function markAsFormat9(path: string): Promise<void> {
  await using store = await Database.open(path);
  const header = parseJson(store.getSync(keyOf(HEADER))!);
  await store.write([operation(keyOf(HEADER), { ...header, format: 9 })]);
}

folderTest(
  "routines and privileges of format 9 mean the same, and are upgraded once",
  async (path) => {
    await reopened(
      path,
      `create role app; create extension pgcrypto;
    revoke execute on function pg_catalog.gen_random_uuid() from public;
    set check_function_bodies = off;
    create function lax() returns int language plpgsql
      as 'begin if false then unknown := 1; end if; return 1; end'`,
    );
    await markAsFormat9(path);
    {
      await using db = await Engine.open(path);
      assertEquals(await valuesOf(db, "select lax()"), [1]);
      await assertFails(
        db.session().query("set role app; select public.gen_random_uuid()"),
        "42501",
      );
    }

    await using store = await Database.open(path);
    const { format, needsUpgrade } = parseJson(store.getSync(keyOf(HEADER))!);
    assertEquals([format, needsUpgrade], [12, undefined]);
  },
);

folderTest(
  "pages with the former OIDs of an extension's functions get the new ones",
  async (path) => {
    // The former OIDs of `digest(text, text)` and `hstore -> text`, which stored pages may hold.
    const [digest, arrow] = [2474162520, 2423835826];
    await reopened(
      path,
      `create extension pgcrypto; create extension hstore;
    create table hooks (f regprocedure primary key, o regoperator[]);
    insert into hooks values (${digest}, array[${arrow}]), (4294967295, null)`,
    );
    await markAsFormat9(path);

    await using db = await Engine.open(path);
    assertEquals(
      await valuesOf(
        db,
        `select o[1] = '->(hstore,text)'::regoperator as same, f::int4 > 0 as fits from hooks
      where f = 'digest(text,text)'::regprocedure`,
      ),
      [true, true],
    );
    assertEquals(await valuesOf(db, "select f::text from hooks where o is null"), ["4294967295"]);
    await assertFails(db.query("insert into hooks values ('digest(text,text)')"), "23505");
  },
);

folderTest(
  "a stored grant without `isRestricted` opens a restricted function to its role alone",
  async (path) => {
    await reopened(
      path,
      "create role app; create role other; grant execute on function pg_reload_conf to app",
    );
    {
      // Such a list begins with PUBLIC.
      await using store = await Database.open(path);
      const [key, json] = [...store.iterator()].find(([key, value]) =>
        key[0] === OBJECT && parseJson(value).kind === "system privileges"
      )!;
      const { isRestricted: _, acl, ...holder } = parseJson(json);
      await store.write([operation(key, { ...holder, acl: [{ ...acl[0], grantee: 0 }, ...acl] })]);
    }

    await using db = await Engine.open(path);
    assertEquals(await valuesOf(db, "set role app; select pg_reload_conf()"), [true]);
    await assertFails(db.query("set role other; select pg_reload_conf()"), "42501");
  },
);

folderTest("rows move to their hash partitions when their functions get new OIDs", async (path) => {
  await reopened(
    path,
    `create extension pgcrypto;
    create table hooks (f regprocedure primary key, note text) partition by hash (f);
    create table odd (note text, f regprocedure not null);
    alter table hooks attach partition odd for values with (modulus 2, remainder 1);
    create table even partition of hooks for values with (modulus 2, remainder 0);
    -- Each OID in the range from before format 10.
    insert into hooks select (2 ^ 31 + 4 * (oid::int8 - 2 ^ 29))::int8::oid, proname from pg_proc
      where oid::int8 >= 2 ^ 29 and proname like 'pgp%'`,
  );
  await markAsFormat9(path);

  await using db = await Engine.open(path);
  const rows = await db.query("select f::oid::int8::text as oid, note from hooks");
  assertEquals(rows.rows.length, 20);
  for (const { oid, note } of rows.rows) {
    assertEquals(await valuesOf(db, `select note from hooks where f = '${oid}'`), [note]);
    await assertFails(db.query(`insert into hooks values ('${oid}')`), "23505");
  }
});

folderTest(
  "ranges of enums and the settings of all roles last, and temporary children do not",
  async (path) => {
    await reopened(
      path,
      `create type size as enum ('s', 'm', 'l'); create type sizes as range (subtype = size);
    create table stock (fits sizes primary key); insert into stock values ('[m,l]'), ('[s,m]');
    create temp table scratch () inherits (stock); insert into scratch values ('empty');
    alter role all set app.mode = 'test'`,
    );

    await using db = await Engine.open(path);
    assertEquals(await valuesOf(db, "table stock order by 1"), ["[s,m]", "[m,l]"]);
    assertEquals(await valuesOf(db, "table pg_inherits"), []);
    assertEquals(await valuesOf(db, "select setconfig from pg_db_role_setting"), [[
      "app.mode=test",
    ]]);
  },
);

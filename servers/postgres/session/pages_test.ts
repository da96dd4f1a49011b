// Slow: it needs a lot of data.
import { assert, assertEquals, assertMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { Database, MemoryFileSystem } from "../../../kv/mod.ts";
import { parseConnectionUrl, PostgresConnection } from "../../../orm/postgres/mod.ts";
import { assertFails, untilBlocked, valuesOf } from "../_test_helpers.ts";
import { clusters } from "../engine.ts";
import { SAMPLES } from "../functions/_test_samples.ts";
import { Engine, EngineServer } from "../mod.ts";
import { FOLDER, folderOf, openOn, restore, SMALL_CACHE_BYTES } from "./_test_folders.ts";
import { HEADER, keyOf, operation, parseJson, ROOT, RUNTIME } from "./folder_keys.ts";
import { runtimeOf } from "./index_loader.ts";

function numbers(count: number): string {
  return `create table t (id int primary key, n int default 0);
    insert into t select generate_series(1, ${count})`;
}

function folderBytes(files: MemoryFileSystem): number {
  return files.list(FOLDER).reduce(
    (sum, name) => sum + files.contents(`${FOLDER}/${name}`).length,
    0,
  );
}

/** Changes the table `t` until its pages are in another file. */
async function compact(db: Engine): Promise<void> {
  const { pager } = folderOf(db), { number } = pager.current;
  while (pager.has(number)) await db.query("update t set n = n + 1");
}

Deno.test("a start reads no page, and a lookup only a few", async () => {
  const files = new MemoryFileSystem({ record: false });
  {
    await using db = await openOn(files, { cacheBytes: 2 ** 20 });
    await db.query(numbers(5_000));
  }
  let reads = 0;
  files.fail = ({ name, path }) =>
    void (reads += Number(name === "read" && path.endsWith(".pages")));
  await using db = await openOn(files);
  assertEquals(reads, 0);
  assertEquals(await valuesOf(db, "select id from t where id = 2500"), [2500]);
  assert(reads > 0 && reads < 20, `${reads} reads`);
  assertEquals(await valuesOf(db, "select sum(id)::int from t"), [12_502_500]);
  assert(folderOf(db).pager.cache.sizeBytes <= SMALL_CACHE_BYTES);
});

Deno.test("updates of a thousand rows leave the folder level in size", async () => {
  const files = new MemoryFileSystem({ record: false });
  await using db = await openOn(files, { cacheBytes: IS_SOAK ? 2 ** 27 : 2 ** 20 });
  await db.query(numbers(1_000));
  const rounds = IS_SOAK ? 1_000 : 24, sizes = [];
  for (let round = 0; round < rounds; round++) {
    await db.query("update t set n = n + 1");
    // A compaction runs beside the updates, and so ends at another time on each machine.
    if (!IS_SOAK) await folderOf(db).checkpoint();
    sizes.push(IS_SOAK ? folderBytes(files) : folderOf(db).pager.sizeBytes);
  }
  const [early, late] = [sizes.slice(0, rounds / 2), sizes.slice(rounds / 2)].map((half) =>
    Math.max(...half)
  );
  assert(late! < 1.5 * early!, `${early} bytes, then ${late}`);
  assertEquals(await valuesOf(db, "select min(n), max(n) from t"), [rounds, rounds]);
});

ifAllowed.test("snapshots and forks outlast the file of their pages, and a fork its origin", async () => {
  using folder = temporaryFolder();
  const db = await Engine.open(folder.path, { cacheBytes: SMALL_CACHE_BYTES });
  await db.query(numbers(500));
  await using fork = db.fork();
  const [reader, writer] = [db.session(), db.session()];
  await reader.query("begin isolation level repeatable read; select 1");
  // The writer's pages are in the old file when it commits.
  for (const { pager } = folderOf(db); pager.current.number === 1;) {
    await writer.query(
      "begin; drop table if exists u; create table u as table t; create index on u (id)",
    );
    for (let i = 0; i < 3; i++) await db.query("update t set n = n + 1");
    await writer.query("commit");
  }
  assertEquals(await valuesOf(reader, "select sum(n)::int, count(*)::int from t"), [0, 500]);
  await db.close();
  await using reopened = await Engine.open(folder.path);
  assertEquals(await valuesOf(reopened, "select count(*)::int from u where id > 0"), [500]);

  await fork.query("update t set n = 1 where id <= 10");
  assertEquals(await valuesOf(fork, "select sum(n)::int, count(*)::int from t"), [10, 500]);
});

Deno.test("a database shares the pages of its template, also after a compaction", async () => {
  const files = new MemoryFileSystem({ record: false });
  {
    await using db = await openOn(files);
    await db.query(`${numbers(100)}; create table big as select generate_series(1, 1000) n`);
    await db.query("create database copy template postgres");
    await compact(db);
  }
  await using store = await Database.open(FOLDER, { fileSystem: files });
  const roots = [...store.iterator()].filter(([key]) => key.at(-13) === ROOT)
    .map(([, json]) => JSON.parse(new TextDecoder().decode(json))).filter(({ items }) =>
      items === 1000
    );
  assertEquals([roots.length, roots[0].offset], [2, roots[1].offset]);
});

ifAllowed.test("a backup has one moment of a database that is being changed", async () => {
  using folder = temporaryFolder();
  const backup = join(folder.path, "backup");
  await using db = await Engine.open(join(folder.path, "data"), { cacheBytes: SMALL_CACHE_BYTES });
  await db.query(`${numbers(500)}; update t set n = 7 where id = 1`);
  await Promise.all([db.backup(backup), compact(db)]);
  await using copy = await Engine.open(backup);
  assertEquals(await valuesOf(copy, "select sum(n)::int, count(*)::int from t where id > 0"), [
    7,
    500,
  ]);
  assertEquals(await copy.verify(), []);
});

ifAllowed.test("a page file that is deleted in use stops writes, and a backup still saves all", async () => {
  using folder = temporaryFolder();
  const [data, backup] = [join(folder.path, "data"), join(folder.path, "backup")];
  const db = await Engine.open(data, { cacheBytes: 2 ** 20 });
  await db.query(numbers(500));
  await Deno.remove(join(data, "000001.pages"));
  assertMatch((await db.verify()).join(), /000001.pages was deleted/);
  await assertFails(db.query("insert into t values (0)"), "58030");
  assert(db.failure);
  await db.backup(backup);
  await db.close().catch(() => {});

  await using copy = await Engine.open(backup);
  assertEquals(await valuesOf(copy, "select count(*)::int from t where id >= 0"), [500]);
});

Deno.test("a transaction that has written pages sees savepoints and the commits of others", async () => {
  await using db = await openOn();
  await db.query(numbers(300));
  const large = db.session(), state = "select count(*)::int, sum(n)::int from t where id > 0";
  await large.query(
    "begin; delete from t where id <= 100; savepoint s; update t set n = 5 where id <= 200",
  );
  await db.query("update t set n = 1 where id > 250; insert into t values (301, 1)");
  assertEquals(await valuesOf(large, state), [201, 551]);
  await large.query("rollback to s");
  await db.query("delete from t where id = 300");
  await large.query("commit");
  assertEquals(await valuesOf(db, state), [200, 50]);
});

Deno.test("a transaction with too many locks for the memory still blocks just those rows and keys", async () => {
  await using db = await openOn(undefined, { cacheBytes: 2 ** 19 });
  await db.query(numbers(1_500));
  const [large, other] = [db.session(), db.session()];
  await large.query("begin; update t set n = 1 where id <= 1400; insert into t values (2000)");
  assertEquals(
    await valuesOf(other, "select count(*)::int from (select from t for update skip locked) s"),
    [100],
  );
  const insert = other.query("insert into t values (2000)");
  await untilBlocked(db);
  await large.query("commit");
  await assertFails(insert, "23505");
});

Deno.test("statements may write more than maxQueryBytes, and are checked to their last row", async () => {
  await using db = await openOn(undefined, { cacheBytes: 2 ** 21, maxQueryBytes: 2 ** 18 });
  await db.query(`${numbers(1)}; create table c (id int references t)`);
  const insert = (last: number) =>
    db.query(
      `insert into c select case a * b when 10100 then ${last} else 1 end
        from generate_series(1, 100) a, generate_series(1, 101) b`,
    );
  await assertFails(insert(2), "23503");
  await insert(1);
  await db.query("create table d as table c; alter table d alter id type text");
  await assertFails(db.query("create unique index on d (id)"), "23505");
  assertEquals(await valuesOf(db, "select count(*)::int from d where id = '1'"), [10_100]);
});

Deno.test("an index that is sorted in runs has all rows in order", async () => {
  await using db = await openOn(undefined, { cacheBytes: 2 ** 17 });
  await db.query(
    `create table t as select nullif(g * 7919 % 1009, 5) * 10::int8 ^ (g % 16)::numeric a,
      'key' || (array['', 'é', '😀', 'ｚ', 'a', null])[1 + g % 6] || g * 31 % 500 b,
      case when g > 2 then date '2020-01-01' + g * 13 % 400 else 'infinity' end::timestamp c
    from generate_series(1, 1200) g`,
  );
  for (const key of ["a", "(trunc(a)::int8)", "b", "c"]) {
    const query = `select ${key}::text k from t order by ${key}`;
    const expected = await valuesOf(db, query);
    await db.query(`create index on t (${key}); set enable_seqscan = off; set enable_sort = off`);
    assertMatch((await valuesOf(db, `explain ${query}`)).join(), /Index/);
    assertEquals(await valuesOf(db, query), expected, key);
  }
});

ifAllowed.test("COPY reads records that cross the chunks of its input", async () => {
  await using engine = await openOn(undefined, { cacheBytes: 2 ** 19 });
  await using server = await EngineServer.start({ engine });
  await using connection = await PostgresConnection.connect(parseConnectionUrl(server.url));
  await engine.query(`create table t as
    select g, repeat(e'é\\n"', case g when 7 then 40000 else g % 90 end) s from generate_series(1, 900) g`);
  for (const format of ["text", "csv", "binary"]) {
    const chunks = await Array.fromAsync(connection.copyOut(`copy t to stdout (format ${format})`));
    await engine.query(`create table "${format}" (like t)`);
    const { writable, rowCount } = connection.copyIn(
      `copy "${format}" from stdin (format ${format})`,
    );
    await Promise.all([ReadableStream.from(chunks).pipeTo(writable), rowCount]);
    assertEquals(await valuesOf(engine, `select count(*)::int from t natural join "${format}"`), [
      900,
    ]);
  }
});

Deno.test("an index that another runtime has ordered is built anew if its order may differ", async () => {
  const files = new MemoryFileSystem({ record: false });
  {
    await using db = await openOn(files, { ctype: "C" });
    await db.query(`create table t (id int primary key, s text collate "en-x-icu", plain text);
      insert into t values (1, 'b', 'É'), (2, 'A', 'x'); create index on t (s); create index on t (lower(plain))`);
  }
  const roots = async () => {
    await using store = await Database.open(FOLDER, { fileSystem: files });
    await store.write([operation(keyOf(RUNTIME), "another")]);
    return [...store.values({ gte: keyOf(ROOT), lt: keyOf(ROOT + 1) })].map(String);
  };
  const before = await roots();
  {
    await using db = await openOn(files);
    await db.query("set enable_seqscan = off");
    assertEquals(await valuesOf(db, "select id from t where lower(plain) = lower('É')"), [1]);
  }
  // The table and its primary key stay.
  assertEquals((await roots()).map((root, i) => root === before[i]).slice(0, 4), [
    true,
    true,
    false,
    false,
  ]);
});

ifAllowed.test("a folder without the keys of an index computes them", async () => {
  const files = new MemoryFileSystem({ record: false });
  await restore(FOLDER, "format_5.tsv", { fileSystem: files });
  {
    await using store = await Database.open(FOLDER, { fileSystem: files });
    const isKey = (json: Uint8Array) => /^\["\d+"\]$/.test(new TextDecoder().decode(json));
    const keys = [...store.iterator()].filter(([key, json]) => key.length === 13 && isKey(json));
    await store.write(keys.map(([key]) => operation(key)));
  }
  await using db = await openOn(files);
  assertEquals(
    await valuesOf(db, "set enable_seqscan = off; select id from t where half(id) = 7 order by 1"),
    [14, 15],
  );
});

/** The files of a folder of an earlier format, and the text of its row of `shapes`, if any. */
async function earlierFolder(name: string): Promise<{ files: MemoryFileSystem; row: string }> {
  const { row, keys, pages } = JSON.parse(
    readFileSync(new URL(`../testdata/${name}`, import.meta.url), "utf8"),
  );
  const files = new MemoryFileSystem({ record: false });
  await using store = await Database.open(FOLDER, { fileSystem: files });
  for (const [key, value] of keys) {
    await store.put(
      Buffer.from(key, "hex"),
      value.hex ? Buffer.from(value.hex, "hex") : Buffer.from(value),
    );
  }

  // The indexes are to be used as they are.
  await using scratch = await Engine.open();
  await store.write([operation(keyOf(RUNTIME), runtimeOf(clusters.get(scratch)!.config))]);
  files.create(`${FOLDER}/000001.pages`).append(Buffer.from(pages, "base64"));
  return { files, row };
}

ifAllowed.test("a folder of format 11 opens whole, with definitions that are now refused", async () => {
  const { files } = await earlierFolder("format_11.json");
  await using db = await openOn(files);
  assertEquals(await valuesOf(db, "select n, tenant() from parts"), [5, "a"]);

  await assertFails(db.query("insert into t values ('(1,a)')"), "23505");
  await assertFails(db.query(`insert into t values ('(3,c)', '{"k": 1}')`), "23505");
  await db.query("insert into t values ('(0,z)'); create table copied (like t including all)");
  assertEquals(await valuesOf(db, "select (p).a from t where seen notnull order by p"), [0, 1, 2]);
});

ifAllowed.test("definitions of format 10 keep the members of extensions outside the search path", async () => {
  const { files } = await earlierFolder("format_10.json");
  await using db = await openOn(files);
  assertEquals(await valuesOf(db, "table v"), [true, "xnn", 1, "a "]);
  assertEquals(await valuesOf(db, "select is_ann(mail), mail = 'ann' from t"), [true, false]);

  await db.query(
    "create table copied (like t including all); insert into copied select mail, tags, path from t",
  );
  for (const table of ["t", "copied"]) {
    const insert = (values: string) =>
      db.query(`insert into ${table} (mail, path) values (${values})`);
    await assertFails(insert("'ROOT', 'b'"), "23514");
    await assertFails(insert("'ANNE', 'b'"), "23505");
    await assertFails(insert("'Bob', 'a'"), "23P01");
    await insert("'Bob', 'b.c'");
    assertEquals(await valuesOf(db, `select merged(tags)::text, max(depth) from ${table}`), [
      '"k"=>"v"',
      2,
    ]);
  }
  assertEquals(
    await valuesOf(
      db,
      "select aggtranstype::regtype::text, pg_get_indexdef('patterns'::regclass) from pg_aggregate where aggfnoid = 'merged'::regproc",
    ),
    ["ext.hstore", "CREATE INDEX patterns ON public.t USING btree (mail ext.citext_pattern_ops)"],
  );
});

ifAllowed.test("a folder of format 8 with large values in its rows and a slot opens whole", async () => {
  const { files } = await earlierFolder("format_8.json");
  const rows = "select id, n, body = repeat('v' || id, 4200) from t order by id";
  {
    await using db = await openOn(files, { settings: { wal_level: "logical" } });
    assertEquals(await valuesOf(db, rows), [1, 0, true, 2, 0, true]);
    assertEquals(
      await valuesOf(
        db,
        "select length(data) > 8400 from pg_logical_slot_get_changes('s', null, null)",
      ),
      [false, true, false],
    );
    assertEquals(parseJson(folderOf(db).store.getSync(keyOf(HEADER))!).format, 12);
    await db.query("update t set n = 1");
  }
  await using db = await openOn(files);
  assertEquals([await valuesOf(db, rows), await db.verify()], [[1, 1, true, 2, 1, true], []]);
});

// Pages hold values in their shapes in JavaScript, and indexes their ranks and terms. If this fails, a change to
// one of those needs a new format.
ifAllowed.test("a folder of format 7 with values of all shapes and a log opens whole", async () => {
  const { files, row } = await earlierFolder("format_7.json");
  await using db = await openOn(files);
  assertEquals(await valuesOf(db, "select shapes::text from shapes"), [row]);
  await db.query("set enable_seqscan = off");
  const found = (condition: string) =>
    valuesOf(db, `select id from t where ${condition} order by id`);
  assertEquals(await found("id between 2 and 5"), [2, 3, 5]);
  assertEquals(await found("day = '2020-01-05' and id < 20"), [11, 18]);
  assertEquals(await found(`tags @> '{"n": 3}' and id < 15`), [8, 13]);
});

Deno.test("values of each type come back from their pages, also within arrays and composites", async () => {
  await using db = await openOn(undefined, { cacheBytes: 1 });
  let count = 0;
  const works = (sql: string, ...params: unknown[]) =>
    db.query(sql, params).then(() => true, () => false);
  for (const [i, [type, samples]] of Object.entries(SAMPLES).entries()) {
    // Some samples are of pseudo-types, or are invalid.
    if (!await works(`create type c${i} as (v ${type}); select array[null::${type}]`)) continue;
    const texts = [];
    for (const text of samples) {
      if (await works(`select $1::text::${type}::text`, text)) texts.push(text);
    }
    const rows =
      `select v, array[v] a, row(v)::c${i} c from (select s::${type} v from unnest($1::text[]) s) s`;
    const expected = await valuesOf(db, `select r::text from (${rows}) r`, texts);
    await db.query(`create table t${i} as ${rows}`, [texts]);
    folderOf(db).pager.cache.clear();
    assertEquals(await valuesOf(db, `select r::text from t${i} r`), expected, type);
    count++;
  }
  assert(count > 40, `${count} types`);
});

Deno.test("a new foreign key finds a row without its parent, with and without an index", async () => {
  await using db = await openOn(undefined, { cacheBytes: 2 ** 19 });
  await db.query(
    `${
      numbers(400)
    }; create table c as select nullif(g % 400, 0) id from generate_series(1, 800) g`,
  );
  const add = "begin; alter table c add foreign key (id) references t; rollback";
  for (const setUp of ["select", "create index on c (id)"]) {
    await db.query(`${setUp}; commit; ${add}`);
    for (
      const change of [
        "delete from t where id = 77",
        "insert into c values (401)",
        "insert into c values (0)",
      ]
    ) {
      await assertFails(db.query(`${change}; ${add}`), "23503");
      await db.query("rollback");
    }
  }
});

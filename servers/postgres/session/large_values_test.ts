// Slow: it needs a lot of data.
import { assert, assertEquals, assertGreater, assertMatch } from "@std/assert";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { systemClock } from "../../../_internal/time.ts";
import { MemoryFileSystem } from "../../../kv/mod.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { changesSince } from "../changes_since.ts";
import { engineFrom, imageOf } from "../engine.ts";
import { Engine, type SqlError } from "../mod.ts";
import { FOLDER, folderOf, openOn } from "./_test_folders.ts";
import { inSteps } from "./compaction.ts";
import { ImageReader, ImageWriter } from "./shared_image.ts";

const PAGES = `${FOLDER}/000001.pages`;
/** A text of 32 bytes for each `count`, which Snappy cannot compress. */
const NOISE = `create function noise(seed int, count int) returns text immutable return (
  select string_agg(encode(sha512(int4send(seed * 9999 + g)), 'hex'), '')
    from generate_series(1, count / 4) g)`;
const DOCS =
  `${NOISE}; create table doc (id int primary key, hits int default 0, body text not null);
  insert into doc (id, body) select g, noise(g, 1000) from generate_series(1, 3) g`;
const BODY_BYTES = 32_000;
const INTACT = "select id from doc where id < 100 and body = noise(id, 1000) order by id";

function folderBytes(files: MemoryFileSystem): number {
  return files.list(FOLDER)
    .reduce((sum, name) => sum + files.contents(`${FOLDER}/${name}`).length, 0);
}

async function onAnotherThread(db: Engine): Promise<Engine> {
  const image = await inSteps(new ImageWriter().write(imageOf(db)));
  return engineFrom(new ImageReader().read(structuredClone(image)), systemClock);
}

Deno.test("the versions of a row share its large value, in the log and in the pages", async () => {
  const files = new MemoryFileSystem({ record: false });
  await using db = await openOn(files, { cacheBytes: 2 ** 16, settings: { wal_level: "logical" } });
  await db.query(`${DOCS}; create function pass() returns trigger language plpgsql
    as 'begin new.hits = new.hits + 1; return new; end'`);
  await db.query("select pg_create_logical_replication_slot('s', 'test_decoding')");

  for (
    const sql of [
      "update doc set hits = hits + 1",
      "update doc set body = noise(id, 1000)",
      "insert into doc values (1, 0, '') on conflict (id) do update set hits = 7",
      "alter table doc alter hits type bigint",
      "alter table doc add extra float default random()",
      "create trigger t before update on doc for each row execute function pass(); update doc set hits = 0",
    ]
  ) {
    const before = folderBytes(files);
    await db.query(sql);
    await folderOf(db).checkpoint();
    assert(folderBytes(files) - before < BODY_BYTES / 2, sql);
  }

  assertEquals(await valuesOf(db, INTACT), [1, 2, 3]);
  const changes = `select count(*)::int from pg_logical_slot_get_changes('s', null, null)
    where strpos(data, noise(1, 1000)) > 0`;
  assertEquals(await valuesOf(db, changes), [4]);
});

Deno.test("large values of all kinds are compressed", async () => {
  await using db = await openOn();
  const values = `repeat('é', 50000) s, decode(repeat('00ff', 50000), 'hex') b,
    array_fill(7, array[50000]) a, (select jsonb_agg('{"k": 1}'::jsonb) from generate_series(1, 5000)) j`;
  await db.query(`create table t as select ${values}`);
  await folderOf(db).checkpoint();
  assert(folderOf(db).pager.sizeBytes < 25_000);
  assertEquals(
    await valuesOf(db, `select count(*)::int from t natural join (select ${values}) v`),
    [1],
  );
});

Deno.test("only a statement that needs a large value reads it", async () => {
  const files = new MemoryFileSystem({ record: false });
  await using db = await openOn(files);
  await db.query(`${NOISE}; create table p (id int primary key, hits int check (hits >= 0),
      body text not null, twice int generated always as (2 * hits) stored) partition by range (id);
    create table p1 partition of p for values from (0) to (10); create table p2 partition of p default;
    insert into p values (1, 0, noise(1, 1000)); create table c (id int references p on delete cascade)`);
  await folderOf(db).checkpoint();
  files.contents(PAGES)[100]! ^= 1;

  await db.query(`update p set hits = 1; update p set id = 20; insert into c values (20); analyze;
    alter table p add late int default 5; create index on p (hits); select from p for update;
    alter table p alter late type bigint; select count(*) from p where id < 0 and body = ''`);
  assertEquals(await valuesOf(db, "select twice from p where id = 20"), [2]);
  await assertFails(db.query("select length(body) from p"), "XX001");
  assertEquals((await db.verify()).length, 1);

  await db.query("update p set body = noise(1, 1000)");
  assertEquals(await valuesOf(db, "select length(body) from p"), [BODY_BYTES]);
});

ifAllowed.test("snapshots, forks, backups and open transactions keep large values through a compaction", async () => {
  using folder = temporaryFolder();
  const [data, backup] = [join(folder.path, "data"), join(folder.path, "backup")];
  {
    await using db = await Engine.open(data, { cacheBytes: 2 ** 18 });
    await db.query(`${DOCS}; create table junk (s text)`);
    await using fork = db.fork();
    await using far = await onAnotherThread(db);
    const [reader, writer] = [db.session(), db.session()];
    await reader.query("begin isolation level repeatable read; select 1");
    await db.query("delete from doc where id = 2; insert into junk select noise(0, 9000)");
    await writer.query(`begin; update doc set hits = 1 where id = 1;
      insert into doc values (4, 0, noise(4, 1000))`);

    const { pager } = folderOf(db);
    await db.query("truncate junk");
    await folderOf(db).checkpoint();
    assertEquals(pager.numbers(), [2]);
    assert(pager.sizeBytes < 2.1 * BODY_BYTES, `${pager.sizeBytes} bytes`);
    await writer.query("commit");
    assert(pager.sizeBytes < 3.1 * BODY_BYTES, `${pager.sizeBytes} bytes`);

    for (const old of [reader, fork, far]) assertEquals(await valuesOf(old, INTACT), [1, 2, 3]);
    await far.query(
      "update doc set hits = 5 where id = 3; update doc set body = noise(1, 1000) where id = 1",
    );
    const [{ inserted, updated, deleted } = {}] = await changesSince(fork, far);
    assertEquals([inserted, updated, deleted], [0, 1, 0]);
    await far.backup(backup);
    // As after a crash, only the log knows the last commit.
    cpSync(data, `${data}2`, { recursive: true });
  }

  for (const [path, ids] of [[data, [1, 3, 4]], [`${data}2`, [1, 3, 4]], [backup, [1, 2, 3]]]) {
    await using db = await Engine.open(path as string);
    assertEquals([await valuesOf(db, INTACT), await db.verify()], [ids, []]);
  }
});

Deno.test("a full disk cuts off the large values of a failed statement, and not those of an open one", async () => {
  const files = new MemoryFileSystem({ record: false });
  await using db = await openOn(files, { cacheBytes: 2 ** 24 });
  await db.query(DOCS);
  const other = db.session();
  await other.query("begin; insert into doc values (4, 0, noise(4, 1000))");

  files.fail = ({ name, path }) => name === "append" && path === PAGES ? "short" : undefined;
  await assertFails(db.query("insert into doc values (5, 0, noise(5, 1000))"), "53100");
  assert(folderOf(db).pager.sizeBytes < 4.1 * BODY_BYTES);

  files.fail = undefined;
  await db.query("insert into doc values (6, 0, noise(6, 1000))");
  await other.query("commit");
  assertEquals(await valuesOf(db, INTACT), [1, 2, 3, 4, 6]);
});

ifAllowed.test("Engine.repair() keeps large values, and sets aside the rows that have lost one", async () => {
  using folder = temporaryFolder();
  const whole = join(folder.path, "whole");
  {
    await using db = await Engine.open(join(folder.path, "live"));
    await db.query(`${DOCS}; insert into doc select g, 0, '' from generate_series(100, 200) g`);
    await folderOf(db).checkpoint();
    await db.query("insert into doc select g, 0, noise(g, 1000) from generate_series(4, 5) g");
    cpSync(join(folder.path, "live"), whole, { recursive: true });
  }
  const pages = readFileSync(join(whole, "000001.pages"));
  const flipped = (at: number) => new Uint8Array(pages).with(at, pages[at]! ^ 1);
  // The first of the inner pages that know of large values is the table's root.
  const root = pages.indexOf(new Uint8Array([3, 0, 4, 0]));
  const lostOne = /table doc: moved 1 rows that have lost a large value/;

  const cases: [Uint8Array | undefined, number[], RegExp][] = [
    [pages, [1, 2, 3, 4, 5], /^$/],
    [flipped(1.5 * BODY_BYTES), [1, 3, 4, 5], lostOne],
    [flipped(pages.length - 9), [1, 2, 3, 4], lostOne],
    [pages.subarray(0, -9), [1, 2, 3, 4], lostOne],
    [flipped(root + 12), [1, 2, 3, 4, 5], /found all 104 rows/],
    [undefined, [], /moved 2 rows that have lost a large value/],
  ];
  for (const [i, [bytes, ids, message]] of cases.entries()) {
    const path = join(folder.path, `${i}`);
    cpSync(whole, path, { recursive: true });
    if (bytes) writeFileSync(join(path, "000001.pages"), bytes);
    else rmSync(join(path, "000001.pages"));

    assertMatch((await Engine.repair(path)).join("\n"), message);
    await using db = await Engine.open(path);
    assertEquals([await valuesOf(db, INTACT), await db.verify()], [ids, []], `case ${i}`);
    if (message !== lostOne) continue;
    assertMatch(readFileSync(join(path, "removed.jsonl"), "utf8"), /"row":\[\d,0,\{"lost"/);
  }
});

const MODEL = `create table t (id int primary key, n int default 0, s text, j jsonb, x text)
    partition by range (id);
  create table low partition of t for values from (minvalue) to (20);
  create table high partition of t default; create index on t (n); create table u (id int, s text)`;
const MODEL_STATE = `select md5(string_agg(t::text, '' order by id)),
  (select md5(string_agg(u::text, '' order by u::text)) from u) u from t`;

/** A statement for a session that keeps to the rows whose ids have its parity, and so waits for no other. */
function change(random: (below: number) => number, parity: number): string {
  const id = 2 * random(20) + parity, other = 2 * random(20) + parity;
  const text = `repeat(md5('${random(1_000)}'), ${[1, 250, 300, 2_000][random(4)]})`;
  const choices = [
    `insert into t (id, s, j) values (${id}, ${text}, jsonb_build_object('k', ${text}))
      on conflict (id) do update set x = excluded.s`,
    `insert into t (id, s) select g, ${text} || g from generate_series(${parity}, 39, 6) g
      on conflict do nothing`,
    `update t set n = n + 1 where id % 2 = ${parity}`,
    `update t set s = x, x = s where id = ${id}`,
    `update t set s = ${text} where id = ${id}`,
    `update t set id = ${other} where id = ${id}`,
    `insert into u select id, s from t where id = ${id}`,
    `delete from t where id % 10 = ${id % 10}`,
  ];
  return choices[random(choices.length)]!;
}

function* history(seed: number, steps: number): Generator<[session: number, sql: string]> {
  const random = randomIntegers(seed);
  for (let step = 0; step < steps; step++) {
    for (const session of [0, 1]) yield [session, "begin; savepoint s"];
    for (let count = 2 + random(8); count > 0; count--) {
      const session = random(2);
      const control = ["savepoint s", "rollback to s"][random(12)];
      yield [session, control ?? change(random, session)];
    }
    const first = random(2);
    for (const session of [first, 1 - first]) yield [session, random(5) ? "commit" : "rollback"];

    const definition = [
      `alter table t drop x, add x text default '${step}'`,
      `alter table t alter n type ${step % 2 ? "int" : "numeric"}`,
      "vacuum full",
      "truncate u",
    ][random(8)];
    if (definition) yield [0, definition];
    yield [0, MODEL_STATE];
  }
}

Deno.test("a folder answers as the memory does while large values and columns change (seeded)", async () => {
  const counts = { answered: 0, refused: 0 };
  for (const seed of drawSeeds(2)) {
    const files = new MemoryFileSystem();
    await using memory = await Engine.open();
    await using db = await openOn(files, { cacheBytes: seed % 2 ? 2 ** 14 : 2 ** 20 });
    const sessions = [memory, db].map((engine) => [engine.session(), engine.session()]);
    for (const engine of [memory, db]) await engine.query(MODEL);

    for (const [session, sql] of history(seed, IS_SOAK ? 40 : 12)) {
      const [expected, found] = await Promise.all(
        sessions.map((pair) => valuesOf(pair[session]!, sql).catch(({ code }: SqlError) => code)),
      );
      assertEquals(found, expected, `seed ${seed}: ${sql}`);
      counts[Array.isArray(expected) ? "answered" : "refused"]++;
    }

    await using crashed = await openOn(files.crash(randomIntegers(seed), files.changes));
    assertEquals(
      [await valuesOf(crashed, MODEL_STATE), await crashed.verify()],
      [await valuesOf(memory, MODEL_STATE), []],
      `seed ${seed}`,
    );
  }
  if (IS_SHORT_FORM) assertGreater(counts.answered, 2 * counts.refused);
});

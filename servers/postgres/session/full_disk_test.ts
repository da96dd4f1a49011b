import { assert, assertEquals, assertRejects } from "@std/assert";
import { statfsSync } from "node:fs";
import { join } from "node:path";
import { canMountSmallDisk, fillDisk, onSmallDisk } from "../../../_internal/testing/folders.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { MemoryFileSystem } from "../../../kv/mod.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";
import { FOLDER, folderOf, openOn } from "./_test_folders.ts";

const PAGES = `${FOLDER}/000001.pages`;
const TABLE = `create table t (id int primary key, s text);
  insert into t select g, 'row ' || g from generate_series(1, 300) g`;
const STATE = "select count(*)::int, sum(length(s))::int from t where id > 0";
const wideRows = (count: number) =>
  `select n, repeat(md5(n::text), 30) from generate_series(1000, ${1000 + count}) n`;

const pageFiles = (files: MemoryFileSystem) =>
  files.list(FOLDER).filter((name) => name.endsWith(".pages"));

/** Refuses all writes while the page files are larger than they are now by `roomBytes`. */
function limitRoom(files: MemoryFileSystem, roomBytes: number): void {
  const usedBytes = () =>
    pageFiles(files).reduce((sum, name) => sum + files.contents(`${FOLDER}/${name}`).length, 0);
  const limitBytes = usedBytes() + roomBytes;
  files.fail = ({ name }) => name === "append" && usedBytes() > limitBytes ? "short" : undefined;
}

Deno.test("a statement that fills the disk gives its room back, and writing goes on", async () => {
  const statements = [
    `create table junk as ${wideRows(2_000)}`,
    `insert into t ${wideRows(2_000)}`,
    `begin; insert into t values (0); insert into t ${wideRows(2_000)}`,
    "update t set s = repeat(s, 1000)",
    "alter table t alter s type text using repeat(s, 1000)",
  ];
  for (const sql of statements) {
    const files = new MemoryFileSystem({ record: false });
    await using db = await openOn(files, { cacheBytes: 2 ** 20 });
    await db.query(TABLE);
    await folderOf(db).checkpoint();
    // These rows are in no page yet, so the large statement writes them along with its own.
    await db.query("insert into t values (301, 'late')");
    const state = await valuesOf(db, STATE), sizeBytes = files.contents(PAGES).length;
    limitRoom(files, 500_000);

    await assertFails(db.session().query(sql), "53100");
    assert(files.contents(PAGES).length < sizeBytes + 5_000, sql);
    assertEquals(await valuesOf(db, STATE), state, sql);
    await db.query(`insert into t ${wideRows(99)}`);
    await db.close();
    await using reopened = await openOn(files);
    assertEquals([(await valuesOf(reopened, STATE))[0], await reopened.verify()], [401, []], sql);
  }
});

Deno.test("a rollback on a full disk spares the pages of other sessions (seeded)", async () => {
  for (const seed of drawSeeds(6)) {
    const files = new MemoryFileSystem({ record: false }), random = randomIntegers(seed);
    await using db = await openOn(files, { cacheBytes: 2 ** (14 + random(7)) });
    await db.query(TABLE);
    const [reader, writer, filler] = [db.session(), db.session(), db.session()];
    const seen = await valuesOf(reader, `begin isolation level repeatable read; ${STATE}`);
    await writer.query("begin");
    await filler.query("begin");

    let count = 300;
    for (let step = 1; step <= 6; step++) {
      const session = [db, writer, filler][random(3)]!, rows = 1 + random(200);
      await session.query(
        `insert into t select ${-step * 1000} - g from generate_series(1, ${rows}) g`,
      );
      if (session !== filler) count += rows;
    }
    limitRoom(files, random(300_000));
    await assertFails(filler.query(`insert into t ${wideRows(3_000)}`), "53100");
    // A commit would share the fate of a checkpoint that began on the full disk.
    await folderOf(db).flushed;
    files.fail = undefined;
    await db.query(`create table later as ${wideRows(300)}`);

    await writer.query("commit");
    assertEquals(await valuesOf(reader, STATE), seen, `seed ${seed}`);
    const counts =
      "select count(s is null)::int, (select count(*)::int from t where id < 999) i from t";
    assertEquals(await valuesOf(db, counts), [count, count], `seed ${seed}`);
    await db.close();
    await using reopened = await openOn(files);
    assertEquals(await valuesOf(reopened, counts), [count, count], `seed ${seed}`);
  }
});

Deno.test("a start gives back the room of a transaction that never committed", async () => {
  const files = new MemoryFileSystem({ record: false });
  await using db = await openOn(files, { cacheBytes: 2 ** 20 });
  await db.query(TABLE);
  await folderOf(db).checkpoint();
  const sizeBytes = files.contents(PAGES).length;
  await db.query(`begin; create table junk as ${wideRows(1_000)}`);
  await db.close();
  assert(files.contents(PAGES).length > sizeBytes + 500_000);

  await using reopened = await openOn(files);
  assertEquals([files.contents(PAGES).length, await reopened.verify()], [sizeBytes, []]);
});

Deno.test("a commit that the log refuses also fails the open transactions, and nothing later", async () => {
  const files = new MemoryFileSystem({ record: false });
  await using db = await openOn(files, { cacheBytes: 2 ** 24 });
  await db.query(TABLE);
  const open = db.session();
  await open.query("begin; insert into t values (-1)");

  files.fail = ({ name }) => name === "append" ? "short" : undefined;
  await assertFails(db.query("insert into t values (-2)"), "53100");
  await assertFails(db.query("create database other"), "53100");
  files.fail = undefined;
  await assertFails(open.query("commit"), "53100");
  await open.query("insert into t values (-3)");
  await db.close();

  await using reopened = await openOn(files);
  assertEquals(await valuesOf(reopened, "select id from t where id < 0"), [-3]);
});

Deno.test("a checkpoint or compaction that a full disk refuses fails no transaction", async () => {
  let isRefused = true, allowedWrites = 0;
  for (; isRefused; allowedWrites++) {
    const files = new MemoryFileSystem({ record: false });
    await using db = await openOn(files, { cacheBytes: 2 ** 22 });
    await db.query(`${TABLE}; create table junk as ${wideRows(600)}`);
    await folderOf(db).checkpoint();
    await db.query("drop table junk; insert into t values (-1)");
    const [writer, hasty] = [db.session(), db.session()];
    await writer.query("begin; insert into t values (-2)");
    await hasty.query("set synchronous_commit = off");
    assertEquals(pageFiles(files), ["000001.pages"]);

    let writes = 0;
    files.fail = ({ name }) => name === "append" && ++writes > allowedWrites ? "short" : undefined;
    const checkpoint = folderOf(db).checkpoint().catch(({ code }) => assertEquals(code, "53100"));
    await Promise.all([checkpoint, writer.query(STATE), hasty.query(STATE)]);
    files.fail = undefined;
    isRefused = writes > allowedWrites;
    if (!isRefused) assertEquals(pageFiles(files), ["000002.pages"]);

    await writer.query("commit");
    await db.close();
    await using reopened = await openOn(files);
    assertEquals(await valuesOf(reopened, "select id from t where id < 0 order by 1"), [-2, -1]);
    assertEquals(await reopened.verify(), []);
  }
  assert(allowedWrites > 4);
});

Deno.test("writing stops if a full disk has undone a commit that was acknowledged early", async () => {
  const files = new MemoryFileSystem({ record: false });
  const db = await openOn(files, { cacheBytes: 2 ** 24 });
  await db.query(TABLE);

  files.fail = ({ name }) => name === "append" ? "short" : undefined;
  await db.query("set synchronous_commit = off; insert into t values (-1)");
  await folderOf(db).flushed.catch(() => {});
  files.fail = undefined;
  await assertFails(db.query("insert into t values (-2)"), "58030");
  await assertFails(db.close(), "58030");
});

Deno.test("a commit whose sync fails says that it may have been stored", async () => {
  const files = new MemoryFileSystem({ record: false });
  const db = await openOn(files, { cacheBytes: 2 ** 24 });
  await db.query(TABLE);

  files.fail = ({ name }) => name.startsWith("sync") ? "short" : undefined;
  const error = await assertRejects(() => db.query("insert into t values (-1)"));
  assert(JSON.stringify(error).includes("may or may not have been stored"));
  files.fail = undefined;
  await assertFails(db.close(), "58030");
});

Deno.test("with fsync off, commits make no sync until the setting is on again", async () => {
  const files = new MemoryFileSystem({ record: false });
  // With a small cache, compactions would sync.
  const cacheBytes = 2 ** 24;
  let syncs = 0;
  files.fail = ({ name }) => void (syncs += Number(name.startsWith("sync")));
  const syncsOf = async (db: Engine, first: number) => {
    const before = syncs;
    for (let id = first; id < first + 20; id++) await db.query(`insert into t values (${id})`);
    return syncs - before;
  };
  {
    await using db = await openOn(files, { cacheBytes, settings: { fsync: "off" } });
    await db.query(TABLE);
    assertEquals(await syncsOf(db, 1_000), 0);
  }

  await using db = await openOn(files, { cacheBytes });
  assert(await syncsOf(db, 2_000) >= 20);
  await db.query("alter system set fsync = false");
  await db.query("select pg_reload_conf()");
  assertEquals([await syncsOf(db, 3_000), (await valuesOf(db, STATE))[0]], [0, 360]);
});

const ON_REAL_DISK = "a statement that fills a real disk gives its room back (e2e)";

Deno.test(
  ON_REAL_DISK,
  { ignore: !canMountSmallDisk() },
  () =>
    onSmallDisk(ON_REAL_DISK, async (disk) => {
      const freeBytes = () => statfsSync(disk).bavail * statfsSync(disk).bsize;
      await using db = await Engine.open(join(disk, "data"));
      await db.query(`create table t as ${wideRows(3_000)}`);
      Deno.writeFileSync(join(disk, "room"), new Uint8Array(37 * 2 ** 20));
      using _ballast = fillDisk(disk);
      Deno.removeSync(join(disk, "room"));

      await assertFails(db.query(`create table junk as ${wideRows(100_000)}`), "53100");
      assert(freeBytes() > 36 * 2 ** 20);
      await db.query(`insert into t values (0); insert into t ${wideRows(20_000)}`);
      assertEquals(await valuesOf(db, "select count(*)::int from t"), [23_003]);
    }),
);

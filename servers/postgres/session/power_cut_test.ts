// Slow: it opens a store again after each of many faults.
import { assert, assertEquals, assertGreater, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { MemoryFileSystem } from "../../../kv/mod.ts";
import { valuesOf } from "../_test_helpers.ts";
import type { Engine } from "../mod.ts";
import { FOLDER, folderOf, openOn, restore } from "./_test_folders.ts";

const SCHEMA = `create table t (id serial primary key, k int, s text, big text, extra text);
  create index on t (k);
  create function half(int) returns int immutable return $1 / 2; create index on t (half(id))`;
/** The rows, and the same through each index. */
const STATE =
  `set enable_seqscan = off; select concat_ws(' ', count(*), md5(string_agg(t::text, '' order by id)),
    (select sum(k) from t where id > 0), (select sum(id) from t where k >= 0),
    (select sum(id) from t where half(id) >= 0), (select count(*) from pg_database)) from t`;

/** A text that gets a page of its own. */
function large(seed: string): string {
  return `repeat(md5((${seed})::text), 300)`;
}

function statement(random: (below: number) => number, step: number): string {
  const insert = (rows: number) =>
    `insert into t (k, s) select (g * 7919 + ${step}) % 50, md5(g::text) from generate_series(1, ${rows}) g`;
  const choices = [
    insert(1),
    insert(2),
    insert(100 + random(250)),
    `update t set k = k + 1 where id = (select max(id) from t)`,
    `update t set s = s || '.' where k = ${random(50)}`,
    `update t set k = k + 1 where id % 2 = ${random(2)}`,
    `delete from t where k % 3 = ${random(3)}`,
    `truncate t; ${insert(1 + random(40))}`,
    `insert into t (k, big) values (${random(50)}, ${large(`${step}`)})`,
    `update t set big = ${large(`id + ${step}`)}, extra = ${large("id")} where id % 100 = ${
      random(100)
    }`,
    "update t set k = k + 1 where id = (select min(id) from t where big > '')",
    `alter table t drop extra, add extra text default '${step}'`,
    "reindex table t",
    `alter table t alter k type ${step % 2 ? "int" : "numeric"}`,
    `create database copy_${step} template postgres`,
  ];
  return choices[random(choices.length)]!;
}

async function stateOf(db: Engine): Promise<unknown> {
  await using session = db.session();
  return (await valuesOf(session, STATE))[0];
}

/** Returns the state after each commit, with the number of changes to the files when it was acknowledged. */
async function history(files: MemoryFileSystem, seed: number, steps: number) {
  const random = randomIntegers(seed);
  await using db = await openOn(files, { cacheBytes: seed % 2 ? 2 ** 14 : 2 ** 17 });
  const commits: { changes: number; state: unknown }[] = [];
  for (let step = 0; step < steps; step++) {
    await db.query(step === 0 ? SCHEMA : statement(random, step));
    commits.push({ changes: files.changes, state: await stateOf(db) });
  }
  return { commits, compactions: folderOf(db).pager.current.number - 1 };
}

Deno.test("a power cut at any step loses no acknowledged commit, and leaves no part of one (seeded)", async () => {
  let [cuts, compacted] = [0, 0];
  for (const seed of drawSeeds(3)) {
    const files = new MemoryFileSystem(), random = randomIntegers(seed);
    const { commits, compactions } = await history(files, seed, IS_SOAK ? 40 : 20);
    compacted += compactions;
    for (
      let at = commits[0]!.changes;
      at <= files.changes;
      at += IS_SOAK ? 1 : 1 + random(8), cuts++
    ) {
      const last = commits.findLastIndex(({ changes }) => changes <= at);
      await using db = await openOn(files.crash(random, at));
      const state = await stateOf(db), where = `seed ${seed}, cut ${at}`;
      assert(commits.slice(last, last + 2).some((one) => one.state === state), where);
      assertEquals(await db.verify(), [], where);
    }
  }
  if (IS_SHORT_FORM || cuts >= 1_000) {
    assert(cuts >= 30 && compacted > 0, `${cuts} cuts, ${compacted} compactions`);
  }
});

ifAllowed.test("a power cut at any step of the conversion of format 5 loses nothing (seeded)", async () => {
  const files = new MemoryFileSystem();
  await restore(FOLDER, "format_5.tsv", { fileSystem: files });
  const start = files.changes;
  await (await openOn(files)).close();
  assertGreater(files.changes, start);

  for (const seed of drawSeeds([5])) {
    const random = randomIntegers(seed);
    for (let at = start; at <= files.changes; at++) {
      await using db = await openOn(files.crash(random, at));
      const found = await valuesOf(
        db,
        `set enable_seqscan = off; select count(*)::int, sum(late)::int late, (select id from t where s = 's69'),
          (select sum(id)::int from t where half(id) = 7), encode(lo_get(77), 'escape') from t`,
      );
      await using other = db.session({ database: "other" });
      found.push(...await valuesOf(other, "insert into u default values; table u"));
      assertEquals(found, [63, 441, 69, 29, "abc", 1, 2], `seed ${seed}, cut ${at}`);
    }
  }
});

Deno.test("a disk that is full from any call on refuses writes, loses nothing and resumes (seeded)", async () => {
  for (const seed of drawSeeds(4)) {
    const files = new MemoryFileSystem({ record: false }), random = randomIntegers(seed);
    const db = await openOn(files);
    await db.query(SCHEMA);
    let writesLeft = random(60);
    files.fail = ({ name }) => name === "append" && writesLeft-- <= 0 ? "short" : undefined;

    let state = await stateOf(db);
    for (let step = 1, refusals = 0; refusals < 3; step++) {
      const error = await db.query(statement(random, step)).then(() => undefined, (error) => error);
      if (error) {
        refusals++;
        assert(["53100", "58030"].includes(error.code), `seed ${seed}: ${error}`);
      }
      // A checkpoint that fails in the background fails the transactions that are open.
      const found = await stateOf(db).catch(() => stateOf(db));
      if (error) assertEquals(found, state, `seed ${seed}`);
      state = found;
    }

    files.fail = undefined;
    for (let step = 1_000; step < 1_000 + seed % 4; step++) await db.query(statement(random, step));
    state = await stateOf(db);
    await db.close();
    await using reopened = await openOn(files);
    assertEquals([await stateOf(reopened), await reopened.verify()], [state, []], `seed ${seed}`);
  }
});

ifAllowed.test("a conversion that finds the disk full leaves the folder as it was", async () => {
  const files = new MemoryFileSystem({ record: false });
  await restore(FOLDER, "format_5.tsv", { fileSystem: files });
  files.fail = ({ name, path }) =>
    name === "append" && path.endsWith(".pages") ? "short" : undefined;
  await assertRejects(() => openOn(files), Error, "no space left");

  files.fail = undefined;
  await using db = await openOn(files);
  assertEquals(await valuesOf(db, "select count(*)::int from t"), [63]);
});

Deno.test("a damaged byte anywhere in the pages gives an error that names the page, or the right rows", async () => {
  const files = new MemoryFileSystem({ record: false });
  let state;
  {
    await using db = await openOn(files, { cacheBytes: 2 ** 24 });
    await db.query(`${SCHEMA}; insert into t (k, s) select g, g from generate_series(1, 100) g`);
    state = await stateOf(db);
  }

  const bytes = files.contents(`${FOLDER}/000001.pages`);
  let refusals = 0;
  for (let at = 0; at < bytes.length; at += IS_SOAK ? 1 : 401) {
    bytes[at]! ^= 1;
    await using db = await openOn(files);
    const found = await stateOf(db).catch((error) => {
      assertEquals(error.code, "XX001");
      assert(/^invalid page at byte \d+ of "\/data\/000001.pages"/.test(error.message));
      refusals++;
      return state;
    });
    assertEquals([found, (await db.verify()).length], [state, 1], `byte ${at}`);
    bytes[at]! ^= 1;
  }
  assert(refusals > 0);
});

// Slow: it needs a lot of data.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { engineWith, untilBlocked, valuesOf } from "../_test_helpers.ts";
import { Engine, SqlError } from "../mod.ts";
import { folderOf, openOn } from "../session/_test_folders.ts";

const SCATTERED = "create table t (id int primary key, k int); create index on t (k)";

function insert(first: number, last: number): string {
  return `insert into t select g, g * 7919 % 1009 from generate_series(${first}, ${last}) g`;
}

/** Parents with two children each, in scattered order. */
function family(action: string): string {
  return `create table p (id int primary key); insert into p select generate_series(1, 400);
    create table c (id int primary key, p int references p on delete ${action}, n int default 0);
    insert into c select g, 1 + g * 7919 % 400 from generate_series(1, 800) g`;
}

Deno.test("a statement writes an index about once, however its keys are scattered", async () => {
  await using db = await openOn(undefined, { cacheBytes: 2 ** 19 });
  await db.query(`${SCATTERED}; begin; ${insert(1, 4_000)}`);
  const writtenBytes = folderOf(db).pager.sizeBytes;
  await db.query("create table u as table t; create index on u (id); create index on u (k)");
  const neededBytes = folderOf(db).pager.sizeBytes - writtenBytes;
  assert(writtenBytes < 4 * neededBytes, `${writtenBytes} bytes in place of ${neededBytes}`);
});

Deno.test("changes that an index has put off survive savepoints, readers and the commits of others (seeded)", async () => {
  const state = `select (select sum(id * k)::text from t where k >= 0) by_key,
    (select sum(id * k)::text from t where id >= 0) by_id, (select count(*) from t where k = 5)`;
  for (const seed of drawSeeds(1)) {
    await using memory = await Engine.open();
    await using db = await openOn(undefined, { cacheBytes: 2 ** 17 });
    const results = [];
    for (const engine of [memory, db]) {
      const random = randomIntegers(seed), large = engine.session(), found = [];
      await engine.query(`${SCATTERED}; ${insert(1, 400)};
        create function probe(id int) returns int language plpgsql as $$ begin
          return case when id % 150 = 0 then (select count(*) from t where k < 500) else 7 end;
        exception when others then return 0; end $$`);
      await large.query("set enable_seqscan = off; begin; savepoint s");

      for (let step = 1; step <= (IS_SOAK ? 20 : 8); step++) {
        const choices = [
          insert(1_000 * step, 1_000 * step + 200),
          `update t set k = (k * 31 + ${step}) % 1009 where id > 50 and id % 2 = ${random(2)}`,
          "update t set k = (k + probe(id)) % 1009 where id between 51 and 400",
          `delete from t where id > 50 and id % 5 = ${random(5)}`,
          "savepoint s",
          "rollback to s",
        ];
        await large.query(choices[random(choices.length)]!);
        await engine.query(`update t set k = 5 where id = ${1 + random(50)}`);
        if (random(2)) found.push(await valuesOf(large, state));
      }
      results.push([...found, await valuesOf(large, `commit; ${state}`)]);
    }
    assertEquals(results[1], results[0], `seed ${seed}`);
  }
});

Deno.test("deleting many parents reaches all children, also one that changes meanwhile", async () => {
  for (const [action, expected] of [["cascade", [20, 20]], ["set null", [800, 20]]] as const) {
    for (const index of ["select", "create index on c (p)"]) {
      await using db = await openOn(undefined, { cacheBytes: 2 ** 23 });
      await db.query(`${family(action)}; ${index}`);
      const other = db.session();
      await other.query("begin; update c set n = 1 where p = 380");
      const deletion = db.session().query("delete from p where id <= 390");
      await untilBlocked(db);
      await other.query("commit");
      await deletion;
      assertEquals(await valuesOf(db, "select count(*) a, count(p) b from c"), [...expected]);
    }
  }
});

Deno.test("the triggers of a cascade fire parent by parent, however many there are", async () => {
  await using db = await engineWith(`${family("cascade")}; create index on c (p);
    create table log (at serial, p int); create function note() returns trigger language plpgsql
      as 'begin insert into log (p) values (old.p); return old; end';
    create trigger note before delete on c for each row execute function note(); delete from p`);
  assertEquals(await valuesOf(db, "select count(*) from log where p = (at + 1) / 2"), [800]);
});

Deno.test("the error of a large insert names the first row without a parent", async () => {
  await using db = await openOn(undefined, { cacheBytes: 2 ** 24 });
  await db.query("create table p (id int primary key); create table c (p int references p)");
  const { fields } = await assertRejects(
    () =>
      db.query(`insert into c select case g when 10050 then 9 when 10060 then 8 end
        from generate_series(1, 10100) g`),
    SqlError,
  );
  assertEquals(fields.detail, 'Key (p)=(9) is not present in table "p".');
});

/** The first 10,000 rows are checked one by one, so they get no key. */
function insertChildren(key: string): string {
  return `insert into c select case when g > 10000 then ${key} end from generate_series(1, 14000) g`;
}

Deno.test("a large insert reads its parents about once, however its keys are scattered", async () => {
  await using db = await openOn(undefined, { cacheBytes: 2 ** 17 });
  await db.query(`create table p (id int primary key); create table c (p int references p);
    insert into p select generate_series(0, 3999)`);
  const { cache } = folderOf(db).pager;
  const bytesReadFor = async (key: string) => {
    const before = cache.addedBytes;
    await db.query(insertChildren(key));
    return cache.addedBytes - before;
  };

  const ordered = await bytesReadFor("g - 10001");
  const scattered = await bytesReadFor("g * 7919 % 4000");
  assert(scattered < 2 * ordered, `${scattered} bytes in place of ${ordered}`);
});

for (const type of ["bigint", "numeric", "text", "jsonb", "uuid"]) {
  Deno.test(`a large insert checks and locks each ${type} key that it has sorted in a file`, async () => {
    const keyOf = (number: string) =>
      type === "uuid" ? `md5((${number})::text)::uuid` : `(${number})::text::${type}`;
    await using db = await openOn(undefined, { cacheBytes: 2 ** 17 });
    await db.query(
      `create table p (id ${type} primary key); create table c (p ${type} references p);
      insert into p select ${keyOf("g")} from generate_series(0, 1009) g`,
    );

    const withOrphan = keyOf("case g when 11000 then 5000 else g * 7919 % 1000 end");
    const { code } = await assertRejects(() => db.query(insertChildren(withOrphan)), SqlError);
    assertEquals(code, "23503");

    // The first and the last run each have a key that no other run has.
    const keys = keyOf("case g when 10001 then 1000 when 14000 then 1001 else g * 7919 % 1000 end");
    await db.session().query(`begin; ${insertChildren(keys)}`);
    const { rows } = await db.query("select from p for update skip locked");
    assertEquals(rows.length, 8);
  });
}

Deno.test("a mass delete moves the children whose key it sets to NULL to their partition", async () => {
  await using db = await engineWith(`
    create table p (id int primary key); insert into p select generate_series(1, 400);
    create table c (p int references p on delete set null) partition by range (p);
    create table some_key partition of c for values from (0) to (1000);
    create table no_key partition of c default;
    insert into c table p; delete from p`);
  assertEquals((await db.query("select count(*)::int from no_key")).rows, [{ count: 400 }]);
});

// Slow: it reaches limits with large inputs.
import { assertEquals } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";

const DEPTH = IS_SOAK ? 5000 : 200;

function list(length: number, item: (i: number) => string): string {
  return Array.from({ length }, (_, i) => item(i + 1)).join();
}

Deno.test("expressions nest 5,000 deep, and much deeper ones fail with 54001", async () => {
  await using db = await Engine.open();
  for (
    const [before, after, expected, levels = DEPTH] of [
      ["(", ")", 1, 5000],
      ["", " + n", 5001, 5000],
      ["$1 + (", ")", 2 * DEPTH + 1],
      ["abs(", ")", 1],
      ["", "::int", 1],
      ["case when n < 0 then 1 / (n - 1) else ", " end", 1],
    ] as const
  ) {
    const nested = (depth: number) =>
      `select ${before.repeat(depth)}n${
        after.repeat(depth)
      } from generate_series(1, 1) n where $1 > 0`;
    assertEquals(await valuesOf(db, nested(levels), 2), [expected], before + after);
    if (levels === 5000) await assertFails(db.query(nested(5200), [2]), "54001");
  }
  assertEquals(await valuesOf(db, `select ${"(".repeat(DEPTH)}false${" or true)".repeat(DEPTH)}`), [
    true,
  ]);
});

Deno.test("a union has 5,000 branches", async () => {
  await using db = await Engine.open();
  assertEquals(
    await valuesOf(db, `select sum(n) from (select 1 as n${" union all select 1".repeat(4999)}) s`),
    [5000],
  );
});

Deno.test("statements reach 16 MiB, 65,535 parameters and 1,600 columns", async () => {
  await using db = await Engine.open();
  const longest = `select length('${"x".repeat(2 ** 24 - 17)}')`;
  assertEquals(await valuesOf(db, longest), [2 ** 24 - 17]);
  await assertFails(db.query(`${longest};`), "54000");
  const { rows } = await db.query(
    `select 65535 in (${list(65_535, (i) => `$${i}`)}) as found`,
    Array.from({ length: 65_535 }, (_, i) => i + 1),
  );
  assertEquals(rows, [{ found: true }]);
  await assertFails(db.query("prepare p as select $2147483647"), "42P02");
  await db.query(
    `create table t (${list(1600, (i) => `c${i} int`)}); insert into t (c1600) values (7)`,
  );
  assertEquals((await valuesOf(db, "table t")).at(-1), 7);
  await assertFails(db.query("alter table t add more int"), "54011");
  await assertFails(db.query("select *, * from t"), "54011");
});

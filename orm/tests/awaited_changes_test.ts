// @ts-nocheck The test reads what numbers inherit.
import { assertEquals } from "@std/assert";
import { integer, open, table } from "../mod.ts";

const things = table("things", { id: integer().primaryKey() });

Deno.test("With `legacyRun: false`, awaiting a change leaves numbers alone", async () => {
  // An earlier test may have added it. The last step adds it again.
  delete Number.prototype.run;
  await using db = open("sqlite::memory:", { legacyRun: false });
  await db.createTables(things);

  assertEquals(await db.insert(things).values({ id: 1 }), 1);
  assertEquals(await db.transaction(async (tx) => await tx.update(things).set({ id: 2 }).all()), 1);
  assertEquals((await db.insert(things).values({ id: 3 }).returning()).run, undefined);
  assertEquals(await db.delete(things).all(), 2);
  assertEquals((5).run, undefined);

  await using usual = open("sqlite::memory:");
  await usual.createTables(things);
  assertEquals(await (await usual.insert(things).values({ id: 1 })).run(), 1);
});

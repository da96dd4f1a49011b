// @ts-nocheck Tables are made at run time.
import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseError, integer, interval, json, memory, numeric, table, text } from "../mod.ts";

const withOptions = (options) => (v) => table("t", { n: integer(), v }, options);
const KEYS = [
  (v) => table("t", { v: v.unique() }),
  (v) => table("t", { v: v.primaryKey() }),
  withOptions((t) => ({ primaryKey: [t.n, t.v] })),
  withOptions((t) => ({ uniques: [[t.n, t.v]] })),
  withOptions((t) => ({ indexes: [{ columns: [t.v], unique: true }] })),
];

async function create(model) {
  await using db = memory();
  await db.createTables(model);
  return await db.hasTable(model);
}

Deno.test("SQLite refuses a unique key on values that have several spellings", async () => {
  for (const column of [interval(), json(), numeric()].flatMap((each) => [each, each.array()])) {
    for (const keyed of KEYS) {
      await assertRejects(() => create(keyed(column)), DatabaseError, "the unique key t.v");
    }
  }
});

Deno.test("SQLite accepts other keys, and an index that is not unique", async () => {
  for (const column of [text(), numeric(8, 2), numeric(8), numeric(8, 2).array()]) {
    for (const keyed of KEYS) assertEquals(await create(keyed(column)), true);
  }
  const indexed = withOptions((t) => ({ indexes: [{ columns: [t.v] }] }));
  assertEquals(await create(indexed(interval())), true);
});

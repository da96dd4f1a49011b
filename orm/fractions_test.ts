// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import {
  between,
  DatabaseError,
  divide,
  gt,
  inArray,
  integer,
  multiply,
  open,
  table,
} from "./mod.ts";
import { EngineServer } from "./engine/mod.ts";

const prices = table("prices", { cents: integer() });

Deno.test("an integer column is compared and calculated with fractions", async () => {
  await using server = await EngineServer.start({ port: 0, password: "secret" });
  const postgres = `postgres://postgres:secret@127.0.0.1:${server.port}/postgres`;

  for (const url of ["sqlite::memory:", postgres]) {
    await using db = open(url);
    await db.createTable(prices);
    await db.insert(prices).values([{ cents: 152 }, { cents: 153 }]);
    const { cents } = prices;
    const countOf = (condition) => db.select().from(prices).where(condition).count();

    assertEquals(await countOf(gt(cents, 152.5)), 1);
    assertEquals(await countOf(between(cents, 151.5, 152.5)), 1);
    assertEquals(await countOf(inArray(cents, [1, 2, 3, 4, 5, 6, 7, 152.5, 153])), 1);

    const fields = { more: multiply(cents, 1.5), less: divide(cents, 0.5) };
    const row = await db.select(fields).from(prices).where(gt(cents, 152)).first();
    assertEquals(row, { more: 229.5, less: 306 });

    await assertRejects(() => db.insert(prices).values({ cents: 1.5 }).run(), DatabaseError);
    const changed = await db.update(prices).set({ cents: multiply(cents, 0.5) }).all().returning();
    assertEquals(changed, [{ cents: 76 }, { cents: 77 }]);
  }
});

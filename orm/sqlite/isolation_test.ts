import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  blob,
  type Database,
  DatabaseError,
  eq,
  integer,
  lt,
  memory,
  sql,
  sqlite,
  table,
} from "../mod.ts";

const items = table("items", { id: integer().primaryKey(), price: integer().notNull() }, (t) => ({
  indexes: [{ columns: [t.price] }],
}));
const ROWS = Array.from({ length: 12 }, (_, at) => ({ id: at + 1, price: at + 1 }));

type Handle = Pick<Database, "select" | "insert" | "update" | "delete" | "run" | "transaction">;

const WRITES: Record<string, (db: Handle, id: number) => PromiseLike<unknown>> = {
  update: (db, id) => db.update(items).set({ price: id + 20 }).where(eq(items.id, id)),
  insert: (db, id) => db.insert(items).values({ price: id + 20 }),
  delete: (db) => db.delete(items).all(),
  with: (db) => db.run(sql`WITH n AS (SELECT 1) UPDATE items SET price = price + 1 RETURNING id`),
  transaction: (db, id) => db.transaction(async (tx) => await WRITES.update!(tx, id)),
};

async function checkWrites(db: Handle): Promise<void> {
  for (const [name, write] of Object.entries(WRITES)) {
    await db.delete(items).all();
    await db.insert(items).values(ROWS);
    const seen = [];
    const query = db.select().from(items).where(lt(items.price, 100)).orderBy(items.price);
    for await (const row of query.stream({ batchRows: 2 })) {
      if (seen.push(row) > ROWS.length) break;
      await write(db, row.id);
      if (name === "delete") assertEquals(await db.select().from(items).count(), 0);
    }
    assertEquals(seen, ROWS, name);
  }
}

for (const [inFile, workers] of [[false, 0], [true, 0], [false, 1], [true, 2]] as const) {
  const where = `${inFile ? "a file" : "memory"}, ${workers} workers`;
  ifAllowed.test(`\`Select.stream()\` does not see the loop's writes (${where})`, async () => {
    const folder = await Deno.makeTempDir();
    try {
      await using db = sqlite(inFile ? join(folder, "app.db") : ":memory:", { workers });
      await db.createTables(items);
      await checkWrites(db);
      await db.transaction(checkWrites);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  });
}

Deno.test("`Select.stream()` keeps rows that are too large to copy in memory", async () => {
  const files = table("files", { id: integer().primaryKey(), content: blob().notNull() });
  const content = (id: number) => new Uint8Array(id % 2 * 2 ** 21).fill(id);
  await using db = memory();
  await db.createTables(files);
  for (let id = 1; id <= 12; id++) await db.insert(files).values({ id, content: content(id) });
  let seen = 0;
  for await (const row of db.select().from(files).stream({ batchRows: 1 })) {
    await db.delete(files).all();
    seen++;
    assertEquals(row.id, seen);
    assertEquals(Buffer.compare(row.content, content(seen)), 0);
  }
  assertEquals(seen, 12);
});

for (const workers of [0, 1]) {
  ifAllowed.test(`A query that a transaction awaits fails with busy (${workers} workers)`, async () => {
    await using db = memory({ workers, waitTimeoutMs: 20 });
    await db.createTables(items);
    const deadlock = async (outer: Handle) => {
      const begun = Promise.withResolvers<void>();
      const loaded = begun.promise.then(() => outer.select().from(items).find());
      const waiting = outer.transaction(async (tx) => {
        await tx.insert(items).values({ price: 1 });
        begun.resolve();
        await loaded;
      });
      assertEquals((await assertRejects(() => waiting, DatabaseError)).code, "busy");
      assertEquals(await outer.select().from(items).find(), []);
    };
    await deadlock(db);
    await db.transaction(deadlock);
  });
}

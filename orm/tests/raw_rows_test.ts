import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import process from "node:process";
import * as orm from "../mod.ts";

const events = orm.tableWith({ casing: "snake_case" })("events", {
  id: orm.integer().primaryKey(),
  isOpen: orm.boolean(),
  startsAt: orm.timestamp(),
  details: orm.json<{ seats: number }>(),
  views: orm.bigint(),
});
const EVENT = {
  id: 1,
  isOpen: true,
  startsAt: new Date(1_000),
  details: { seats: 3 },
  views: 2n ** 60n,
};

Deno.test("`queryAs()` converts a table's columns in any order, and leaves out others", async () => {
  await using db = orm.memory();
  await db.createTables(events);
  assertEquals(await db.queryAs(events, orm.sql`SELECT * FROM events`), []);
  await db.insert(events).values(EVENT).run();

  const shuffled = orm.sql`SELECT views, 7 AS other, details, starts_at, is_open, id FROM events`;
  assertEquals(await db.queryAs(events, shuffled), [EVENT]);
});

Deno.test("`queryAs()` refuses rows that lack a column or have it twice", async () => {
  await using db = orm.memory();
  await db.createTables(events);
  await db.insert(events).values(EVENT).run();

  for (const [fields, column] of [["id", "is_open"], ["*, 2 AS id", "id"]] as const) {
    const statement = orm.raw(`SELECT ${fields} FROM events`);
    await assertRejects(() => db.queryAs(events, statement), orm.DatabaseError, `${column} once`);
  }
});

Deno.test("`run()` after `returning()` returns the count, and warns once", async () => {
  await using db = orm.memory();
  await db.createTables(events);
  const warnings: string[] = [];
  const { emitWarning } = process;
  process.emitWarning = (message: string | Error) => void warnings.push(String(message));
  try {
    await db.insert(events).values({}).run();
    await db.insert(events).values({}).returning().find();
    assertEquals(warnings, []);

    assertEquals(await db.insert(events).values({}).returning().run(), 1);
    assertEquals(await db.delete(events).all().returning().run(), 3);
  } finally {
    process.emitWarning = emitWarning;
  }
  assertEquals(warnings.length, 1);
  assertStringIncludes(warnings[0]!, "write find() or first()");
});

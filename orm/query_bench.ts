// `mod.ts` also leads to the SQL engine, whose types take longer to check than these take to run.
import { eq, integer, placeholder, table, text } from "./models/mod.ts";
import { sqlite } from "./sqlite/open_sqlite.ts";

const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
const db = sqlite(":memory:");
await db.createTables(users);
await db.insert(users).values(Array.from({ length: 100 }, (_, id) => ({ name: `user ${id}` })))
  .run();

Deno.bench("A query by key is built, compiled and run on SQLite", async () => {
  await db.select().from(users).where(eq(users.id, 42)).first();
});

const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
Deno.bench("A prepared query by key runs on SQLite", async () => {
  await byId.first({ id: 42 });
});

const all = db.select().from(users).prepare();
Deno.bench("100 rows of SQLite become objects", async () => {
  await all.find();
});

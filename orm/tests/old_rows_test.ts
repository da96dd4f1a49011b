// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { DatabaseError, eq, integer, placeholder, table, text } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const users = table("users", { id: integer().primaryKey(), name: text() });
const audit = table("audit", { id: integer().primaryKey(), was: text() });

databaseTest("an update hook can ask for the old rows", async (db) => {
  await db.createTables(users, audit);
  await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
  db.hook("after", "update", users, async ({ session, oldRows, values }) => {
    await session.insert(audit).values(oldRows.map(({ name }) => ({ was: name }))).run();
    if (values[0].name === "nobody") throw new Error("refused");
  }, { oldRows: true });

  const rename = (session, name, id = 1) =>
    session.update(users).set({ name }).where(eq(users.id, id));
  await rename(db, "Grace").run();
  await db.transaction((tx) => rename(tx, "Edsger").run());
  await rename(db, "Tony", placeholder("id")).prepare().run({ id: 2 });
  await assertRejects(() => rename(db, "nobody").run(), Error, "refused");

  const log = await db.select().from(audit).orderBy(audit.id).find();
  assertEquals(log.map(({ was }) => was), ["Ada", "Grace", "Alan"]);
  assertEquals((await db.select().from(users).orderBy(users.id).first()).name, "Edsger");
  assertThrows(() => db.hook("after", "insert", users, () => {}, { oldRows: true }), DatabaseError);
});

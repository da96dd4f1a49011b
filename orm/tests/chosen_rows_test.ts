// @ts-nocheck Some calls are wrong on purpose.
import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseError, eq, integer, many, one, placeholder, Schema, table, text } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const users = table("users", { id: integer().primaryKey(), name: text(), hash: text() });
const posts = table("posts", { id: integer().primaryKey(), authorId: integer() });
const schema = new Schema({ users, posts }, {
  users: { posts: many("posts", { from: "id", to: "authorId" }) },
  posts: { author: one("users", { from: "authorId", to: "id" }) },
});
const ADA = { id: 1, name: "Ada", hash: "secret" };

async function fill(db) {
  await db.createTables(users, posts);
  await db.insert(users).values(ADA).run();
  await db.insert(posts).values({ id: 7, authorId: 1 }).run();
}

databaseTest("`firstOrThrow()` returns the row, or fails with `not_found`", async (db) => {
  await fill(db);
  const byId = (id) => db.select().from(users).where(eq(users.id, id));
  const readers = [
    (id) => byId(id).firstOrThrow(),
    (id) => byId(placeholder("id")).prepare().firstOrThrow({ id }),
    (id) => schema.firstOrThrow(db, "users", { where: eq(users.id, id) }),
    (id) => db.update(users).set(ADA).where(eq(users.id, id)).returning().firstOrThrow(),
    (id) => db.delete(users).where(eq(users.id, id)).returning().firstOrThrow(),
    () => db.insert(users).values(ADA).onConflict({}).returning().firstOrThrow(),
  ];

  for (const read of readers) {
    assertEquals(await read(1), ADA);
    const error = await assertRejects(() => read(2), DatabaseError, "No row of users");
    assertEquals([error.code, error.table], ["not_found", "users"]);
  }
});

databaseTest("`firstOrThrow()` refuses a wrong call before it runs", async (db) => {
  await fill(db);
  const all = db.select().from(users);

  await assertRejects(() => all.firstOrThrow(eq(users.id, 2)), DatabaseError, "where()");
  await assertRejects(() => db.delete(users).all().firstOrThrow(), DatabaseError, "returning()");
  const aborted = await assertRejects(() => all.firstOrThrow({ signal: AbortSignal.abort() }));
  assertEquals([aborted.code, await all.count()], ["aborted", 1]);
});

databaseTest("`omit` leaves columns out at every level, even a relation's keys", async (db) => {
  await fill(db);
  const omit = ["id", "hash"];
  const options = {
    omit,
    with: { posts: { omit: ["authorId"], limit: 1, with: { author: { omit } } } },
    count: { posts: true },
  };
  const rows = [{ name: "Ada", posts: [{ id: 7, author: { name: "Ada" } }], _count: { posts: 1 } }];

  assertEquals(await schema.find(db, "users", options), rows);
  assertEquals((await schema.page(db, "users", { ...options, limit: 1 })).rows, rows);
  assertEquals(await schema.related(db, "posts", { authorId: 1 }, "author", { omit }), {
    name: "Ada",
  });
  const mixed = { columns: ["name", "hash"], omit, computed: { key: users.id } };
  assertEquals(await schema.first(db, "users", mixed), { name: "Ada", key: 1 });
  assertEquals(await schema.first(db, "users", { omit: [] }), ADA);
});

databaseTest("`omit` refuses anything but a list of the table's properties", async (db) => {
  await fill(db);
  for (const omit of [["hsah"], ["posts"], { hash: true }, "hash"]) {
    const error = await assertRejects(() => schema.find(db, "users", { omit }), DatabaseError);
    assertEquals(error.code, "bad_query");
  }
});

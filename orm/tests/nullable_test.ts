/** Values that may be missing, and what the database returns for them. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import {
  add,
  caseWhen,
  count,
  DatabaseError,
  desc,
  enumeration,
  eq,
  insertSchema,
  integer,
  lower,
  many,
  memory,
  multiply,
  one,
  Schema,
  sql,
  table,
  text,
  timestamp,
  updateSchema,
} from "../mod.ts";

const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  nick: text(),
  age: integer(),
  bossId: integer(),
});
const posts = table("posts", { id: integer().primaryKey(), authorId: integer().notNull() });
const schema = new Schema({ users, posts }, {
  users: {
    posts: many("posts", { from: "id", to: "authorId" }),
    boss: one("users", { from: "bossId", to: "id" }),
  },
  posts: { author: one("users", { from: "authorId", to: "id", required: true }) },
});

async function filled() {
  const db = memory();
  await db.createTables(users, posts);
  await db.insert(users).values([{ name: "Zoe", age: undefined }, { name: "Al", bossId: 1 }]);
  await db.insert(posts).values([{ authorId: 2 }, { authorId: 2 }]);
  return db;
}

Deno.test("An expression is NULL where an operand is", async () => {
  await using db = await filled();
  const branches = [[eq(users.id, 2), users.name]] as const;
  const row = (await db.select({
    name: lower(users.name),
    next: add(users.id, 1),
    either: caseWhen(branches, users.name),
    nick: lower(users.nick),
    maybe: caseWhen(branches),
    sum: add(users.id, users.age),
    joined: multiply(add(posts.id, 1), 2),
    right: add(users.id, posts.id),
  }).from(users).leftJoin(posts, eq(posts.authorId, users.id)).orderBy(users.id).first())!;
  const nulls = { nick: null, maybe: null, sum: null, joined: null, right: null };
  const expected = { name: "zoe", next: 2, either: "Zoe", ...nulls };
  assertEquals(row, expected);
});

Deno.test("Text that is assigned to a number's column is converted, or refused", async () => {
  await using db = await filled();
  await db.update(users).set({ nick: "42", age: undefined }).where(eq(users.id, 1));
  await db.update(users).set({ age: users.nick }).all();
  await assertRejects(() => db.update(users).set({ age: users.name }).all().run(), Error, "Zoe");
  const rows = await schema.find(db, "users", { where: undefined, columns: ["age"] });
  assertEquals(rows, [{ age: 42 }, { age: null }]);
  assertThrows(() => db.execute(sql`SELECT 1` as never, false), DatabaseError, "call query()");
});

Deno.test("A required relation is never null", async () => {
  await using db = await filled();
  const read = () => schema.find(db, "posts", { with: { author: true } });
  assertEquals((await read()).map(({ author }) => author.name), ["Al", "Al"]);
  await db.insert(posts).values({ authorId: 9 });
  await assertRejects(read, DatabaseError, "lacks its required author");
});

Deno.test("`Schema.field()` orders by a related column or an aggregate", async () => {
  await using db = await filled();
  await db.insert(posts).values({ authorId: 1 });
  const orderBy = [desc(schema.field("posts", "author", users.name)), posts.id];
  assertEquals((await schema.find(db, "posts", { orderBy })).map(({ id }) => id), [3, 1, 2]);
  const boss = schema.field("users", "boss", users.name);
  const written = schema.field("users", "posts", count());
  assertEquals(await db.select({ boss, written }).from(users).orderBy(desc(written)).find(), [
    { boss: "Zoe", written: 2 },
    { boss: null, written: 1 },
  ]);
  assertThrows(() => schema.field("users", "posts", posts.id), DatabaseError, "aggregate");
});

Deno.test("Row schemas keep the managed columns from the input, and have a JSON Schema", () => {
  const notes = table("notes", {
    tags: text().array().notNull(),
    state: enumeration("new", "done"),
    version: integer().notNull().default(0),
    deletedAt: timestamp(),
  }, (t) => ({ version: t.version, softDelete: t.deletedAt }));
  const input = { version: 7, deletedAt: null };
  const { issues } = updateSchema(notes)["~standard"].validate(input);
  assertEquals(issues?.map(({ path }) => path), [["version"], ["deletedAt"]]);
  const allowed = updateSchema(notes, { managed: true })["~standard"].validate(input);
  assertEquals(allowed, { value: input });
  assertEquals(insertSchema(notes)["~standard"].jsonSchema?.input({ target: "draft-2020-12" }), {
    type: "object",
    properties: {
      tags: { type: "array", items: { type: "string" } },
      state: { type: ["string", "null"], enum: ["new", "done", null] },
    },
    required: ["tags"],
    additionalProperties: false,
  });
});

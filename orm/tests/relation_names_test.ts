// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes } from "@std/assert";
import { integer, memory, one, Schema, table, text } from "../mod.ts";
import { introspect, modelSource } from "../migrations.ts";
import { databaseTest } from "../testdata/databases.ts";

databaseTest("a relation takes the place of the column whose name it has", async (db) => {
  const users = table("users", { id: integer().primaryKey(), name: text() });
  const posts = table("posts", { id: integer().primaryKey(), createdBy: integer() });
  const creator = one("users", { from: "createdBy", to: "id" });
  const schema = new Schema({ users, posts }, { posts: { createdBy: creator, creator } });
  await db.createTables(users, posts);
  await db.insert(users).values({ name: "Ada" }).run();
  await db.insert(posts).values({ createdBy: 1 }).run();

  const ada = { id: 1, name: "Ada" };
  const both = { createdBy: true, creator: true };
  const loaded = [{ id: 1, createdBy: ada, creator: ada }];
  const plain = await schema.find(db, "posts");
  assertEquals(plain, [{ id: 1, createdBy: 1 }]);
  assertEquals(await schema.related(db, "posts", plain[0], "createdBy"), ada);
  assertEquals(await schema.find(db, "posts", { with: both }), loaded);
  assertEquals(await schema.find(db, "posts", { columns: ["id"], with: both }), loaded);
  assertEquals((await schema.page(db, "posts", { limit: 1, with: both })).rows, loaded);
  assertEquals(await schema.load(db, "posts", plain, both), loaded);
});

Deno.test("`modelSource()` writes camel case on request", async () => {
  await using db = memory();
  await db.script(`
    CREATE TABLE app_users (user_id INTEGER PRIMARY KEY, a_b TEXT, aB TEXT);
    CREATE TABLE posts (author_id INTEGER REFERENCES app_users, sort_key TEXT,
      UNIQUE (author_id, sort_key));
    CREATE INDEX by_key ON posts (sort_key)`);

  const source = modelSource(await introspect(db), { camelCase: true, relations: true });
  for (
    const part of [
      'export const appUsers = table("app_users"',
      'userId: integer().named("user_id")',
      "  a_b: text()",
      "  aB: text()",
      'appUsers["userId"]',
      'uniques: [[t["authorId"], t["sortKey"]]]',
      'columns: [t["sortKey"]]',
      'author: one("appUsers", { from: "authorId", to: "userId" })',
      'posts: many("posts", { from: "userId", to: "authorId" })',
    ]
  ) assertStringIncludes(source, part);
});

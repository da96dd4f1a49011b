/** Relations on empty tables. `.ci/check/orm_row_types.ts` checks the types of such rows. */
import { assertEquals } from "@std/assert";
import {
  asc,
  blob,
  boolean,
  eq,
  integer,
  json,
  many,
  manyThrough,
  memory,
  one,
  Schema,
  sql,
  table,
  text,
  timestamp,
} from "../mod.ts";

const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  born: timestamp(),
  tags: json<string[]>(),
  active: boolean().notNull().default(true),
  initial: text().generatedAs(sql`substr(name, 1, 1)`),
});
const posts = table("posts", {
  id: integer().primaryKey(),
  authorId: integer().notNull(),
  body: blob(),
});
const groups = table("groups", { id: integer().primaryKey(), title: text().notNull() });
const members = table("members", { userId: integer().notNull(), groupId: integer().notNull() });
const schema = new Schema({ users, posts, groups, members }, {
  users: {
    posts: many("posts", { from: "id", to: "authorId" }),
    groups: manyThrough("groups", {
      from: "id",
      through: "members",
      throughFrom: "userId",
      throughTo: "groupId",
      to: "id",
    }),
  },
  posts: { author: one("users", { from: "authorId", to: "id" }) },
});

Deno.test("`Schema.find()` finds nothing in empty tables, with three levels of relations", async () => {
  await using db = memory();
  await db.createTables(users, posts, groups, members);
  const plain = await schema.find(db, "users");
  const where = await schema.find(db, "users", { where: eq(users.id, 1), limit: 1 });
  const deep = await schema.find(db, "users", {
    with: {
      posts: {
        orderBy: [asc(posts.id)],
        limit: 2,
        with: { author: { with: { groups: true, posts: { with: { author: true } } } } },
      },
      groups: true,
    },
  });
  const first = await schema.first(db, "posts", { with: { author: true } });
  const loaded = await schema.load(db, "users", plain, { posts: { with: { author: true } } });
  const options = { with: { groups: true } } as const;
  const prepared = await schema.find(db, "users", options);
  assertEquals([plain, deep, loaded, prepared], [[], [], [], []]);
  assertEquals([where, first], [[], undefined]);
  assertEquals(Object.keys(groups), ["id", "title"]);
});

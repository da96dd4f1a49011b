// @ts-nocheck: the same programs run on the tables of two dialects
/** Reads with relations. */
import * as drizzle from "npm:drizzle-orm@0.44.5";
import { desc, eq, many, manyThrough, one, placeholder, Schema, sql } from "../../../orm/mod.ts";
import { onDatabases } from "./_test_databases.ts";
import { likes, posts, users } from "./_test_tables.ts";

export { setUp } from "./_test_databases.ts";
export { skipReason } from "./_test_postgres.ts";

const tables = { users, posts, likes };
const schema = new Schema(tables, {
  users: {
    posts: many("posts", { from: "id", to: "authorId" }),
    boss: one("users", { from: "bossId", to: "id" }),
    liked: manyThrough("posts", {
      from: "id",
      through: "likes",
      throughFrom: "userId",
      throughTo: "postId",
      to: "id",
    }),
  },
  posts: { author: one("users", { from: "authorId", to: "id" }) },
});

export const cases = onDatabases([
  {
    task: "Read a row with its parent",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.query.posts.findFirst({
        columns: { title: true },
        where: drizzle.eq(posts.id, 3),
        with: { author: { columns: { name: true } } },
      }),
    ours: (db) =>
      schema.first(db, "posts", {
        columns: ["title"],
        where: eq(posts.id, 3),
        with: { author: { columns: ["name"] } },
      }),
    result: { title: "Machines", author: "Alan" },
  },
  {
    task: "Read the top child of each row",
    peer: "Drizzle",
    theirs: ({ db, users, posts }) =>
      db.query.users.findMany({
        columns: { id: true },
        orderBy: users.id,
        with: { posts: { columns: { title: true }, orderBy: drizzle.desc(posts.views), limit: 1 } },
      }),
    ours: (db) =>
      schema.find(db, "users", {
        columns: ["id"],
        orderBy: [users.id],
        with: { posts: { columns: ["title"], orderBy: [desc(posts.views)], limit: 1 } },
      }),
    result: [{ id: 1, posts: ["Notes"] }, { id: 2, posts: ["Machines"] }, { id: 3, posts: [] }],
  },
  {
    task: "Read nested relations of a table to itself",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.query.users.findFirst({
        columns: { id: true },
        where: drizzle.eq(users.id, 3),
        with: { boss: { columns: { id: true }, with: { boss: { columns: { name: true } } } } },
      }),
    ours: (db) =>
      schema.first(db, "users", {
        columns: ["id"],
        where: eq(users.id, 3),
        with: { boss: { columns: ["id"], with: { boss: { columns: ["name"] } } } },
      }),
    result: { id: 3, boss: { id: 2, boss: "Ada" } },
  },
  {
    task: "Read a many-to-many relation, and no column of the row",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.query.users.findFirst({
        columns: {},
        where: drizzle.eq(users.id, 2),
        with: { likes: { columns: {}, with: { post: { columns: { title: true } } } } },
      }),
    ours: (db) =>
      schema.first(db, "users", {
        columns: [],
        where: eq(users.id, 2),
        with: { liked: { columns: ["title"] } },
      }),
    result: ["Engines"],
  },
  {
    task: "Leave columns out and compute another",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.query.posts.findFirst({
        columns: { authorId: false, title: false, views: false },
        extras: { low: drizzle.sql`lower(${posts.title})`.as("low") },
        orderBy: posts.id,
      }),
    ours: (db) =>
      schema.first(db, "posts", {
        omit: ["authorId", "title", "views"],
        computed: { low: sql`lower(${posts.title})` },
        orderBy: [posts.id],
      }),
    result: { id: 1, low: "engines" },
  },
  {
    task: "Prepare a read with relations",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.query.users.findMany({
        columns: { id: true },
        where: drizzle.eq(users.id, drizzle.sql.placeholder("id")),
        with: { posts: { columns: { title: true } } },
      }).prepare("user").execute({ id: 2 }),
    ours: (db) =>
      schema.prepare(db, "users", {
        columns: ["id"],
        where: eq(users.id, placeholder("id")),
        with: { posts: { columns: ["title"] } },
      }).find({ id: 2 }),
    result: [{ id: 2, posts: ["Machines"] }],
  },
  {
    task: "Give a relation the name of its column",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.query.posts.findFirst({
        columns: { title: true },
        where: drizzle.eq(posts.id, 3),
        with: { authorId: { columns: { name: true } } },
      }),
    ours: (db) =>
      new Schema(tables, { posts: { authorId: one("users", { from: "authorId", to: "id" }) } })
        .first(db, "posts", {
          columns: ["title"],
          where: eq(posts.id, 3),
          with: { authorId: { columns: ["name"] } },
        }),
    result: { title: "Machines", authorId: "Alan" },
  },
]);

// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseError, integer, many, manyThrough, one, Schema, table, text } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const id = () => integer().primaryKey();
const users = table("users", { id: id(), name: text().notNull() });
const profiles = table("profiles", { userId: id().references(() => users.id), bio: text() });
const posts = table("posts", {
  id: id(),
  authorId: integer().notNull().references(() => users.id),
});
const tags = table("tags", { id: id(), name: text().notNull() });
const links = table("links", { postId: integer(), tagId: integer() });
const through = { through: "links", throughFrom: "postId", throughTo: "tagId" };
const schema = new Schema({ users, profiles, posts, tags, links }, {
  users: {
    profile: one("profiles", { from: "id", to: "userId" }),
    posts: many("posts", { from: "id", to: "authorId" }),
  },
  profiles: { user: one("users", { from: "userId", to: "id" }) },
  posts: {
    author: one("users", { from: "authorId", to: "id" }),
    tags: manyThrough("tags", { from: "id", to: "id", ...through }),
  },
});

databaseTest("`Schema.insert()` inserts the rows of every kind of relation", async (db) => {
  await db.createTables(users, profiles, posts, tags, links);
  const ada = await schema.insert(db, "users", {
    name: "Ada",
    profile: { bio: "Counts" },
    posts: [{}, { tags: [{ name: "tea" }] }],
  });
  assertEquals(ada, { id: 1, name: "Ada" });
  assertEquals(await db.select().from(profiles).find(), [{ userId: 1, bio: "Counts" }]);
  assertEquals(await db.select().from(links).find(), [{ postId: 2, tagId: 1 }]);

  const post = await schema.insert(db, "posts", { author: { name: "Alan" }, tags: [] });
  assertEquals(post, { id: 3, authorId: 2 });
  const profile = await schema.insert(db, "profiles", { user: { name: "Grace" } });
  assertEquals(profile, { userId: 3, bio: null });
});

databaseTest("`Schema.insert()` gives a foreign key the stored value of its target", async (db) => {
  const publicId = id().mapped({ read: (n) => n + 1_000, write: (n) => n - 1_000 });
  const teams = table("teams", { id: publicId });
  const players = table("players", { id: id(), teamId: integer().references(() => teams.id) });
  const seats = table("seats", {
    teamId: integer().references(() => teams.id),
    rivalId: integer().references(() => teams.id),
  });
  const bySeat = { through: "seats", throughFrom: "teamId", throughTo: "rivalId" };
  const league = new Schema({ teams, players, seats }, {
    teams: {
      players: many("players", { from: "id", to: "teamId" }),
      rivals: manyThrough("teams", { from: "id", to: "id", ...bySeat }),
    },
    players: { team: one("teams", { from: "teamId", to: "id" }) },
  });
  await db.createTables(teams, players, seats);

  await league.insert(db, "teams", { id: 1_001, players: [{ id: 1 }], rivals: [{ id: 1_002 }] });
  assertEquals(await db.select().from(players).find(), [{ id: 1, teamId: 1 }]);
  assertEquals(await db.select().from(seats).find(), [{ teamId: 1, rivalId: 2 }]);

  const player = await league.insert(db, "players", { id: 2, team: { id: 1_003 } });
  assertEquals(player, { id: 2, teamId: 3 });
});

const REFUSED = [
  { name: "a failing row", given: { posts: [{ tags: [{}] }] }, message: "name" },
  { name: "another parent's key", given: { posts: [{ authorId: 99 }] }, message: "authorId" },
  { name: "a row for a list", given: { posts: {} }, message: "an array" },
  { name: "a list for a row", given: { profile: [{}] }, message: "an object" },
  { name: "a misspelt relation", given: { post: [] }, message: "post" },
];

databaseTest("`Schema.insert()` inserts all rows or none", async (db) => {
  await db.createTables(users, profiles, posts, tags, links);
  for (const { name, given, message } of REFUSED) {
    const insert = () => schema.insert(db, "users", { name: "Ada", ...given });
    await assertRejects(insert, DatabaseError, message, name);
    assertEquals(await db.select().from(users).count(), 0, name);
  }
});

databaseTest("`Schema.insert()` takes a row for a relation with its column's name", async (db) => {
  const notes = table("notes", { id: id(), tag: integer().references(() => tags.id) });
  const named = new Schema({ tags, notes }, {
    notes: { tag: one("tags", { from: "tag", to: "id" }) },
  });
  await db.createTables(tags, notes);
  assertEquals(await named.insert(db, "notes", { tag: { name: "tea" } }), { id: 1, tag: 1 });
  assertEquals(await named.insert(db, "notes", { tag: 1 }), { id: 2, tag: 1 });
  assertEquals(await named.insert(db, "notes", { tag: null }), { id: 3, tag: null });
  assertEquals(await db.select().from(tags).find(), [{ id: 1, name: "tea" }]);
});

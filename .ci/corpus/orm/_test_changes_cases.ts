// @ts-nocheck: the same programs run on the tables of two dialects
/** Inserts, upserts, updates and deletes. */
import * as drizzle from "npm:drizzle-orm@0.44.5";
import { add, and, eq, inArray, min, placeholder, sql } from "../../../orm/mod.ts";
import { onDatabases } from "./_test_databases.ts";
import { likes, posts, products, users } from "./_test_tables.ts";

export { setUp } from "./_test_databases.ts";
export { skipReason } from "./_test_postgres.ts";

export const cases = onDatabases([
  {
    task: "Insert a row and read its defaults",
    peer: "Drizzle",
    theirs: ({ db, posts }) => db.insert(posts).values({ authorId: 3, title: "Bugs" }).returning(),
    ours: (db) => db.insert(posts).values({ authorId: 3, title: "Bugs" }).returning().find(),
    result: [{ id: 4, authorId: 3, title: "Bugs", views: 0 }],
  },
  {
    task: "Insert rows that give different columns",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.insert(users).values([{ name: "Tony", age: 7 }, { name: "Edsger", age: undefined }])
        .returning({ age: users.age }),
    ours: (db) =>
      db.insert(users).values([{ name: "Tony", age: 7 }, { name: "Edsger", age: undefined }])
        .returning({ age: users.age }).find(),
    result: [7, null],
  },
  {
    task: "Insert an object that has a property without a column",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.insert(users).values({ name: "Tony", acceptsTerms: true }).returning({ id: users.id }),
    ours: (db) =>
      db.insert(users).values({ name: "Tony", acceptsTerms: true }).returning({ id: users.id })
        .find(),
    result: [4],
    difference: {
      kind: "protective",
      reason:
        "An unknown property is refused, since the value of a misspelt column would be lost in silence. Take the other properties out first.",
      error: /has no column acceptsTerms/,
    },
  },
  {
    task: "Insert a value from a subquery",
    peer: "Kysely",
    theirs: (db) =>
      db.insertInto("posts").values({
        title: "Bugs",
        authorId: db.selectFrom("users").select("id").where("name", "=", "Grace"),
      }).returning("authorId").execute(),
    ours: (db) =>
      db.insert(posts).values({
        title: "Bugs",
        authorId: db.select({ id: users.id }).from(users).where(eq(users.name, "Grace")),
      }).returning({ id: posts.authorId }).find(),
    result: [3],
  },
  {
    task: "Insert the rows of a select",
    peer: "Kysely",
    theirs: (db) =>
      db.insertInto("users").columns(["name"]).expression(
        db.selectFrom("products").select("name").orderBy("id"),
      ).returning("name").execute(),
    ours: (db) =>
      db.insert(users).select(
        db.select({ name: products.name }).from(products).orderBy(products.id),
      ).returning({ name: users.name }).find(),
    result: ["Tea", "Cake"],
  },
  {
    task: "Ignore a duplicate",
    peer: "Drizzle",
    theirs: ({ db, likes }) =>
      db.insert(likes).values({ userId: 2, postId: 1 }).onConflictDoNothing().returning(),
    ours: (db) =>
      db.insert(likes).values({ userId: 2, postId: 1 }).onConflict({}).returning().find(),
    result: [],
  },
  {
    task: "Upsert a row",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.insert(users).values({ name: "A", email: "ada@a.example" }).onConflictDoUpdate({
        target: users.email,
        set: { age: 37 },
      }).returning({ id: users.id, age: users.age }),
    ours: (db) =>
      db.insert(users).values({ name: "A", email: "ada@a.example" }).onConflict({
        columns: [users.email],
        set: { age: 37 },
      }).returning({ id: users.id, age: users.age }).find(),
    result: [{ id: 1, age: 37 }],
  },
  {
    task: "Upsert with `excluded` in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.insert(products).values({ id: 1, name: "Tea", qty: 2 }).onConflictDoUpdate({
        target: products.id,
        set: { qty: drizzle.sql`${products.qty} + excluded.qty` },
      }).returning({ qty: products.qty }),
    ours: (db) =>
      db.insert(products).values({ id: 1, name: "Tea", qty: 2 }).onConflict({
        columns: [products.id],
        set: { qty: sql`${products.qty} + excluded.qty` },
      }).returning({ qty: products.qty }).find(),
    result: [7],
  },
  {
    task: "Update rows and count them",
    peer: "Kysely",
    theirs: async (db) =>
      Number(
        (await db.updateTable("posts").set({ views: 0 }).where("authorId", "=", 1)
          .executeTakeFirst()).numUpdatedRows,
      ),
    ours: (db) => db.update(posts).set({ views: 0 }).where(eq(posts.authorId, 1)).run(),
    result: 2,
  },
  {
    task: "Update with `undefined` and `null`",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.update(users).set({ name: undefined, age: null }).where(drizzle.eq(users.id, 1)).returning(
        { name: users.name, age: users.age },
      ),
    ours: (db) =>
      db.update(users).set({ name: undefined, age: null }).where(eq(users.id, 1)).returning({
        name: users.name,
        age: users.age,
      }).find(),
    result: [{ name: "Ada", age: null }],
  },
  {
    task: "Increment a counter",
    peer: "Kysely",
    theirs: (db) =>
      db.updateTable("posts").set((eb) => ({ views: eb("views", "+", 1) })).where("id", "=", 1)
        .returning("views").execute(),
    ours: (db) =>
      db.update(posts).set({ views: add(posts.views, 1) }).where(eq(posts.id, 1)).returning({
        views: posts.views,
      }).find(),
    result: [11],
  },
  {
    task: "Update from another table",
    peer: "Drizzle",
    theirs: ({ db, users, posts }) =>
      db.update(posts).set({ title: users.name }).from(users).where(
        drizzle.and(drizzle.eq(users.id, posts.authorId), drizzle.eq(users.id, 2)),
      ).returning({ title: posts.title }),
    ours: (db) =>
      db.update(posts).set({ title: users.name }).from(users).where(
        and(eq(users.id, posts.authorId), eq(users.id, 2)),
      ).returning({ title: posts.title }).find(),
    result: ["Alan"],
  },
  {
    task: "Update without a condition",
    peer: "Drizzle",
    theirs: ({ db, posts }) => db.update(posts).set({ views: 0 }).returning({ views: posts.views }),
    ours: (db) => db.update(posts).set({ views: 0 }).returning({ views: posts.views }).find(),
    result: [0, 0, 0],
    difference: {
      kind: "protective",
      reason:
        "An update or a delete needs `where()` or `all()`, so that a forgotten condition cannot overwrite or delete every row.",
      error: /all\(\)/,
    },
  },
  {
    task: "Delete a row and return it",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.delete(posts).where(drizzle.eq(posts.id, 2)).returning({ title: posts.title }),
    ours: (db) => db.delete(posts).where(eq(posts.id, 2)).returning({ title: posts.title }).find(),
    result: ["Notes"],
  },
  {
    task: "Delete a row with its children",
    peer: "Drizzle",
    async theirs({ db, users, posts }) {
      await db.delete(users).where(drizzle.eq(users.id, 1));
      return await db.$count(posts);
    },
    async ours(db) {
      await db.delete(users).where(eq(users.id, 1)).run();
      return await db.select().from(posts).count();
    },
    result: 1,
  },
  {
    task: "Use a CTE in a delete",
    peer: "Drizzle",
    async theirs({ db, posts }) {
      const least = db.$with("least").as(
        db.select({ views: drizzle.min(posts.views).as("views") }).from(posts),
      );
      return await db.with(least).delete(posts).where(
        drizzle.inArray(posts.views, db.select().from(least)),
      ).returning({ id: posts.id });
    },
    async ours(db) {
      const least = db.select({ views: min(posts.views) }).from(posts).as("least");
      return await db.with(least).delete(posts).where(inArray(posts.views, db.select().from(least)))
        .returning({ id: posts.id }).find();
    },
    result: [3],
  },
  {
    task: "Insert inside a CTE",
    peer: "Drizzle",
    only: "PostgreSQL",
    async theirs({ db, users }) {
      const added = db.$with("added").as(
        db.insert(users).values({ name: "Tony" }).returning({ id: users.id }),
      );
      return await db.with(added).select().from(added);
    },
    async ours(db) {
      const added = db.insert(users).values({ name: "Tony" }).returning({ id: users.id }).as(
        "added",
      );
      return await db.with(added).select().from(added).find();
    },
    result: [4],
  },
  {
    task: "Update inside a CTE",
    peer: "Kysely",
    only: "PostgreSQL",
    theirs: (db) =>
      db.with(
        "reset",
        (q) => q.updateTable("posts").set({ views: 0 }).where("id", "=", 2).returning("title"),
      ).selectFrom("reset").selectAll().execute(),
    async ours(db) {
      const reset = db.update(posts).set({ views: 0 }).where(eq(posts.id, 2)).returning({
        title: posts.title,
      }).as("reset");
      return await db.with(reset).select().from(reset).find();
    },
    result: ["Notes"],
  },
  {
    task: "Delete inside a CTE",
    peer: "Kysely",
    only: "PostgreSQL",
    theirs: (db) =>
      db.with("gone", (q) => q.deleteFrom("posts").where("id", "=", 2).returning("title"))
        .selectFrom("gone").selectAll().execute(),
    async ours(db) {
      const gone = db.delete(posts).where(eq(posts.id, 2)).returning({ title: posts.title }).as(
        "gone",
      );
      return await db.with(gone).select().from(gone).find();
    },
    result: ["Notes"],
  },
  {
    task: "Merge one table into another",
    peer: "Kysely",
    only: "PostgreSQL",
    theirs: async (db) =>
      Number(
        (await db.mergeInto("posts").using("users", "users.id", "posts.authorId").whenMatched()
          .thenUpdateSet({ views: 0 }).executeTakeFirst()).numChangedRows,
      ),
    result: 3,
    difference: {
      kind: "missing",
      reason: "The builder has no `MERGE`. Use an upsert, an update with `from()`, or raw SQL.",
    },
  },
  {
    task: "Run a prepared insert",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.insert(users).values({ name: drizzle.sql.placeholder("name") }).returning({
        name: users.name,
      }).prepare("add").execute({ name: "Tony" }),
    ours: (db) =>
      db.insert(users).values({ name: placeholder("name") }).returning({ name: users.name })
        .prepare().find({ name: "Tony" }),
    result: ["Tony"],
  },
]);

// @ts-nocheck: the same programs run on the tables of two dialects
/** Column types, defaults, constraints, indexes and views. */
import * as kysely from "npm:kysely@0.28.7";
import { arrayContains, gt, integer, sql, table, text, timestamp, view } from "../../../orm/mod.ts";
import { onDatabases } from "./_test_databases.ts";
import { posts, products } from "./_test_tables.ts";

export { setUp } from "./_test_databases.ts";
export { skipReason } from "./_test_postgres.ts";

const isStored = (insert) => insert.then(() => true, () => false);

export const cases = onDatabases([
  {
    task: "Store JSON and read it back",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.insert(products).values({ name: "Jam", meta: { tags: ["a"], size: null } }).returning({
        meta: products.meta,
      }),
    ours: (db) =>
      db.insert(products).values({ name: "Jam", meta: { tags: ["a"], size: null } }).returning({
        meta: products.meta,
      }).find(),
    result: [{ tags: ["a"], size: null }],
  },
  {
    task: "Store a computed price with too many decimals",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, products }) =>
      db.insert(products).values({ name: "Jam", price: 19.99 * 0.9 }).returning({
        price: products.price,
      }),
    ours: (db) =>
      db.insert(products).values({ name: "Jam", price: 19.99 * 0.9 }).returning({
        price: products.price,
      }).find(),
    result: ["17.99"],
  },
  {
    task: "Compute a default in the program",
    peer: "Drizzle",
    async theirs({ db, core, table }) {
      const named = table("users", { name: core.text().$defaultFn(() => "Guest") });
      return await db.insert(named).values({}).returning();
    },
    async ours(db) {
      const named = table("users", { name: text().defaultWith(() => "Guest") });
      return await db.insert(named).values({}).returning().find();
    },
    result: ["Guest"],
  },
  {
    task: "Default a column to `CURRENT_TIMESTAMP`",
    peer: "Kysely",
    async theirs(db) {
      await db.schema.createTable("visits").addColumn(
        "at",
        "timestamp",
        (column) => column.defaultTo(kysely.sql`CURRENT_TIMESTAMP`),
      ).execute();
      const { at } = await db.insertInto("visits").defaultValues().returningAll()
        .executeTakeFirst();
      return new Date(at) > new Date("2024-01-01");
    },
    async ours(db) {
      const visits = table("visits", { at: timestamp().default(sql`CURRENT_TIMESTAMP`) });
      await db.createTables(visits);
      const { at } = await db.insert(visits).values({}).returning().first();
      return at > new Date("2024-01-01");
    },
    result: true,
  },
  {
    task: "Generate a column from others",
    peer: "Kysely",
    async theirs(db) {
      await db.schema.createTable("boxes").addColumn("side", "integer").addColumn(
        "area",
        "integer",
        (column) => column.generatedAlwaysAs(kysely.sql`side * side`).stored(),
      ).execute();
      return await db.insertInto("boxes").values({ side: 3 }).returningAll().execute();
    },
    async ours(db) {
      const boxes = table("boxes", {
        side: integer(),
        area: integer().generatedAs(sql`side * side`, { stored: true }),
      });
      await db.createTables(boxes);
      return await db.insert(boxes).values({ side: 3 }).returning().find();
    },
    result: [{ side: 3, area: 9 }],
  },
  {
    task: "Keep an email address unique in any case",
    peer: "Kysely",
    async theirs(db) {
      await db.schema.createTable("logins").addColumn("email", "text").execute();
      await db.schema.createIndex("one_email").on("logins").unique().expression(
        kysely.sql`lower(email)`,
      ).execute();
      const insert = (email) => isStored(db.insertInto("logins").values({ email }).execute());
      return [await insert("a@a.example"), await insert("A@a.example")];
    },
    async ours(db) {
      const logins = table(
        "logins",
        { email: text() },
        (t) => ({
          indexes: [{ name: "one_email", columns: [sql`lower(${t.email})`], unique: true }],
        }),
      );
      await db.createTables(logins);
      const insert = (email) => isStored(db.insert(logins).values({ email }).run());
      return [await insert("a@a.example"), await insert("A@a.example")];
    },
    result: [true, false],
  },
  {
    task: "Upsert on an index of an expression",
    peer: "Kysely",
    async theirs(db) {
      await db.schema.createTable("logins").addColumn("email", "text").execute();
      await db.schema.createIndex("one_email").on("logins").unique().expression(
        kysely.sql`lower(email)`,
      ).execute();
      return await db.insertInto("logins").values([{ email: "a" }, { email: "A" }]).onConflict((
        conflict,
      ) => conflict.expression(kysely.sql`lower(email)`).doNothing()).returningAll().execute();
    },
    async ours(db) {
      const logins = table(
        "logins",
        { email: text() },
        (t) => ({
          indexes: [{ name: "one_email", columns: [sql`lower(${t.email})`], unique: true }],
        }),
      );
      await db.createTables(logins);
      return await db.insert(logins).values([{ email: "a" }, { email: "A" }]).onConflict({
        columns: [sql`lower(${logins.email})`],
      }).returning().find();
    },
    result: ["a"],
  },
  {
    task: "Create a view and read it",
    peer: "Kysely",
    async theirs(db) {
      await db.schema.createView("popular").as(
        db.selectFrom("posts").select("title").where("views", ">", kysely.sql.lit(20)),
      ).execute();
      return await db.selectFrom("popular").selectAll().execute();
    },
    async ours(db) {
      const popular = view(
        "popular",
        (q) => q.select({ title: posts.title }).from(posts).where(gt(posts.views, 20)),
      );
      await db.createTables(popular);
      return await db.select().from(popular).find();
    },
    result: ["Notes"],
  },
  {
    task: "Search an array column",
    peer: "Kysely",
    only: "PostgreSQL",
    async theirs(db) {
      await db.schema.createTable("shops").addColumn("tags", kysely.sql`text[]`).execute();
      await db.insertInto("shops").values([{ tags: ["tea", "cake"] }, { tags: [] }]).execute();
      return await db.selectFrom("shops").selectAll().where("tags", "@>", kysely.sql.val(["tea"]))
        .execute();
    },
    async ours(db) {
      const shops = table("shops", { tags: text().array() });
      await db.createTables(shops);
      await db.insert(shops).values([{ tags: ["tea", "cake"] }, { tags: [] }]).run();
      return await db.select().from(shops).where(arrayContains(shops.tags, ["tea"])).find();
    },
    result: [["tea", "cake"]],
  },
]);

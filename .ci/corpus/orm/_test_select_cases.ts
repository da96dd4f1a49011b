// @ts-nocheck: the same programs run on the tables of two dialects
/** Selects, filters, orders and pages. */
import * as drizzle from "npm:drizzle-orm@0.44.5";
import {
  and,
  between,
  caseWhen,
  coalesce,
  desc,
  eq,
  gt,
  gte,
  ilike,
  inArray,
  integer,
  isNull,
  like,
  lt,
  ne,
  not,
  notInArray,
  optionalOr,
  or,
  placeholder,
  table,
  value,
} from "../../../orm/mod.ts";
import { onDatabases } from "./_test_databases.ts";
import { posts, products, users } from "./_test_tables.ts";

export { setUp } from "./_test_databases.ts";
export { skipReason } from "./_test_postgres.ts";

export const cases = onDatabases([
  {
    task: "Select a whole row",
    peer: "Drizzle",
    theirs: ({ db, posts }) => db.select().from(posts).where(drizzle.eq(posts.id, 3)),
    ours: (db) => db.select().from(posts).where(eq(posts.id, 3)).find(),
    result: [{ id: 3, authorId: 2, title: "Machines", views: 5 }],
  },
  {
    task: "Select distinct values",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.selectDistinct({ id: posts.authorId }).from(posts).orderBy(posts.authorId),
    ours: (db) =>
      db.select({ id: posts.authorId }).from(posts).distinct().orderBy(posts.authorId).find(),
    result: [1, 2],
  },
  {
    task: "Select the first row of each group",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, posts }) =>
      db.selectDistinctOn([posts.authorId], { id: posts.id }).from(posts).orderBy(
        posts.authorId,
        drizzle.desc(posts.views),
      ),
    ours: (db) =>
      db.select({ id: posts.id }).from(posts).distinctOn(posts.authorId).orderBy(
        posts.authorId,
        desc(posts.views),
      ).find(),
    result: [2, 3],
  },
  {
    task: "Combine comparisons",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.$count(
        posts,
        drizzle.or(
          drizzle.and(drizzle.gt(posts.views, 5), drizzle.ne(posts.id, 2)),
          drizzle.lt(posts.views, 6),
        ),
      ),
    ours: (db) =>
      db.select().from(posts).where(
        or(and(gt(posts.views, 5), ne(posts.id, 2)), lt(posts.views, 6)),
      ).count(),
    result: 2,
  },
  {
    task: "Filter by NULL and a boolean",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.$count(users, drizzle.and(drizzle.isNull(users.age), drizzle.eq(users.isActive, false))),
    ours: (db) =>
      db.select().from(users).where(and(isNull(users.age), eq(users.isActive, false))).count(),
    result: 1,
  },
  {
    task: "Filter by a list, and by an empty list",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.$count(
        users,
        drizzle.and(drizzle.inArray(users.id, [1, 3]), drizzle.notInArray(users.id, [])),
      ),
    ours: (db) =>
      db.select().from(users).where(and(inArray(users.id, [1, 3]), notInArray(users.id, [])))
        .count(),
    result: 2,
  },
  {
    task: "Filter outside a range",
    peer: "Drizzle",
    theirs: ({ db, posts }) => db.$count(posts, drizzle.notBetween(posts.views, 6, 20)),
    ours: (db) => db.select().from(posts).where(not(between(posts.views, 6, 20))).count(),
    result: 2,
  },
  {
    task: "Compare an integer with a fraction",
    peer: "Drizzle",
    only: "SQLite",
    theirs: ({ db, posts }) => db.$count(posts, drizzle.gt(posts.views, 7.5)),
    ours: (db) => db.select().from(posts).where(gt(posts.views, 7.5)).count(),
    result: 2,
  },
  {
    task: "Filter by an id from a URL, which is a string",
    peer: "Kysely",
    theirs: (db) => db.selectFrom("users").select("name").where("id", "=", "2").execute(),
    ours: (db) => db.select({ name: users.name }).from(users).where(eq(users.id, "2")).find(),
    result: ["Alan"],
  },
  {
    task: "Search by a prefix",
    peer: "Drizzle",
    theirs: ({ db, users }) => db.$count(users, drizzle.like(users.name, "A%")),
    ours: (db) => db.select().from(users).where(like(users.name, "A%")).count(),
    result: 2,
  },
  {
    task: "Search with `like()` in another case",
    peer: "Drizzle",
    only: "SQLite",
    theirs: ({ db, users }) => db.$count(users, drizzle.like(users.name, "a%")),
    ours: (db) => db.select().from(users).where(like(users.name, "a%")).count(),
    result: 2,
    difference: {
      kind: "harmless",
      reason: "`like()` is case-sensitive on both databases. Use `ilike()` to ignore case.",
      result: 0,
    },
  },
  {
    task: "Search without regard to case",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, users }) => db.$count(users, drizzle.ilike(users.name, "%RAC%")),
    ours: (db) => db.select().from(users).where(ilike(users.name, "%RAC%")).count(),
    result: 1,
  },
  {
    task: "Filter by optional parts",
    peer: "Drizzle",
    theirs: ({ db, users }) => db.$count(users, drizzle.and(undefined, drizzle.gt(users.age, 40))),
    ours: (db) => db.select().from(users).where(and(undefined, gt(users.age, 40))).count(),
    result: 1,
  },
  {
    task: "Filter by alternatives that are all absent",
    peer: "Drizzle",
    theirs: ({ db, users }) => db.$count(users, drizzle.or(undefined, undefined)),
    ours: (db) => db.select().from(users).where(optionalOr(undefined, undefined)).count(),
    result: 3,
  },
  {
    task: "Filter by a date",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.select({ at: products.addedAt }).from(products).where(
        drizzle.gte(products.addedAt, new Date("2025-01-01")),
      ),
    ours: (db) =>
      db.select({ at: products.addedAt }).from(products).where(
        gte(products.addedAt, new Date("2025-01-01")),
      ).find(),
    result: [new Date("2025-03-01T10:00Z")],
  },
  {
    task: "Compare a decimal with a computed number",
    peer: "Drizzle",
    theirs: ({ db, products }) => db.$count(products, drizzle.gt(products.price, 19.99 * 0.9)),
    ours: (db) => db.select().from(products).where(gt(products.price, 19.99 * 0.9)).count(),
    result: 1,
  },
  {
    task: "Read a page by limit and offset",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.select({ id: posts.id }).from(posts).orderBy(drizzle.desc(posts.views)).limit(2).offset(1),
    ours: (db) =>
      db.select({ id: posts.id }).from(posts).orderBy(desc(posts.views)).limit(2).offset(1).find(),
    result: [1, 3],
  },
  {
    task: "Sort NULL last",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("users").select("id").orderBy("age", (by) => by.desc().nullsLast()).execute(),
    ours: (db) =>
      db.select({ id: users.id }).from(users).orderBy(desc(users.age).nullsLast()).find(),
    result: [2, 1, 3],
  },
  {
    task: "Sort by two calls of `orderBy()`",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("posts").select("id").orderBy("authorId").orderBy("views").execute(),
    ours: (db) =>
      db.select({ id: posts.id }).from(posts).orderBy(posts.authorId).orderBy(posts.views).find(),
    result: [1, 2, 3],
    difference: {
      kind: "harmless",
      reason:
        "A second `orderBy()` replaces the first, as in Drizzle. Pass all columns to one call.",
      result: [3, 1, 2],
    },
  },
  {
    task: "Add to a filter with a second `where()`",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("posts").select("id").where("authorId", "=", 1).where("views", "<", 20)
        .execute(),
    ours: (db) =>
      db.select({ id: posts.id }).from(posts).where(eq(posts.authorId, 1)).where(
        lt(posts.views, 20),
      ).find(),
    result: [1],
  },
  {
    task: "Choose a value with CASE",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("users").select((eb) =>
        eb.case().when("age", ">", 40).then("old").else("young").end().as("group")
      ).orderBy("id").execute(),
    ours: (db) =>
      db.select({ group: caseWhen([[gt(users.age, 40), value("old")]], value("young")) }).from(
        users,
      ).orderBy(users.id).find(),
    result: ["young", "old", "young"],
  },
  {
    task: "Replace NULL with a default",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("users").select((eb) => eb.fn.coalesce("age", eb.lit(0)).as("age")).orderBy(
        "id",
      ).execute(),
    ours: (db) => db.select({ age: coalesce(users.age, 0) }).from(users).orderBy(users.id).find(),
    result: [36, 41, 0],
  },
  {
    task: "Run a prepared select",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.select({ name: users.name }).from(users).where(
        drizzle.eq(users.id, drizzle.sql.placeholder("id")),
      ).prepare("by_id").execute({ id: 2 }),
    ours: (db) =>
      db.select({ name: users.name }).from(users).where(eq(users.id, placeholder("id"))).prepare()
        .find({ id: 2 }),
    result: ["Alan"],
  },
  {
    task: "Prepare a select with a limit",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.select({ id: users.id }).from(users).orderBy(users.id).limit(
        drizzle.sql.placeholder("size"),
      ).prepare("page").execute({ size: 2 }),
    ours: (db) =>
      db.select({ id: users.id }).from(users).orderBy(users.id).limit(placeholder("size")).prepare()
        .find({ size: 2 }),
    result: [1, 2],
  },
  {
    task: "Compare a decimal with a computed number in a prepared select",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.select({ name: products.name }).from(products).where(
        drizzle.gt(products.price, drizzle.sql.placeholder("least")),
      ).prepare("dear").execute({ least: 19.99 * 0.9 }),
    ours: (db) =>
      db.select({ name: products.name }).from(products).where(
        gt(products.price, placeholder("least")),
      ).prepare().find({ least: 19.99 * 0.9 }),
    result: ["Cake"],
  },
  {
    task: "Compare a price in cents with a computed number in a prepared select",
    peer: "Drizzle",
    async theirs({ db, core, table }) {
      const cents = core.customType({
        dataType: () => "integer",
        fromDriver: (n) => n / 100,
        toDriver: (n) => Math.round(n * 100),
      });
      const priced = table("prices", { price: cents() });
      await (db.execute ?? db.run).call(
        db,
        drizzle.sql`create table prices as select 1725 as price union select 1999`,
      );
      return await db.select().from(priced).where(
        drizzle.gt(priced.price, drizzle.sql.param(drizzle.sql.placeholder("least"), priced.price)),
      ).prepare("dearer").execute({ least: 19.99 * 0.9 });
    },
    async ours(db) {
      const cents = integer().scaled(100);
      const priced = table("prices", { price: cents });
      await db.createTables(priced);
      await db.insert(priced).values([{ price: 17.25 }, { price: 19.99 }]).run();
      return await db.select().from(priced).where(gt(priced.price, placeholder("least"))).prepare()
        .find({ least: 19.99 * 0.9 });
    },
    result: [19.99],
  },
  {
    task: "Stream rows",
    peer: "Kysely",
    only: "SQLite",
    theirs: (db) => Array.fromAsync(db.selectFrom("users").select("id").orderBy("id").stream()),
    ours: (db) =>
      Array.fromAsync(db.select({ id: users.id }).from(users).orderBy(users.id).stream()),
    result: [1, 2, 3],
  },
]);

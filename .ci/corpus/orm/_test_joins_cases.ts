// @ts-nocheck: the same programs run on the tables of two dialects
/** Joins, subqueries, aggregates, set operations and CTEs. */
import * as drizzle from "npm:drizzle-orm@0.44.5";
import {
  alias,
  count,
  countDistinct,
  desc,
  eq,
  filter,
  gt,
  inArray,
  max,
  notExists,
  over,
  recursive,
  sql,
  sum,
} from "../../../orm/mod.ts";
import { onDatabases } from "./_test_databases.ts";
import { likes, posts, products, users } from "./_test_tables.ts";

export { setUp } from "./_test_databases.ts";
export { skipReason } from "./_test_postgres.ts";

export const cases = onDatabases([
  {
    task: "Join two tables",
    peer: "Drizzle",
    theirs: ({ db, users, posts }) =>
      db.select({ name: users.name }).from(posts).innerJoin(
        users,
        drizzle.eq(users.id, posts.authorId),
      ).orderBy(posts.id),
    ours: (db) =>
      db.select({ name: users.name }).from(posts).innerJoin(users, eq(users.id, posts.authorId))
        .orderBy(posts.id).find(),
    result: ["Ada", "Ada", "Alan"],
  },
  {
    task: "Left-join a table that has no matching row",
    peer: "Drizzle",
    theirs: ({ db, users, posts }) =>
      db.select({ name: users.name, post: posts }).from(users).leftJoin(
        posts,
        drizzle.eq(users.id, posts.authorId),
      ).where(drizzle.eq(users.id, 3)),
    ours: (db) =>
      db.select({ name: users.name, post: posts }).from(users).leftJoin(
        posts,
        eq(users.id, posts.authorId),
      ).where(eq(users.id, 3)).find(),
    result: [{ name: "Grace", post: null }],
  },
  {
    task: "Keep the rows of both sides of a join",
    peer: "Drizzle",
    theirs: ({ db, users, posts }) =>
      db.select({ n: drizzle.count() }).from(posts).fullJoin(
        users,
        drizzle.eq(users.id, posts.authorId),
      ),
    ours: (db) =>
      db.select({ n: count() }).from(posts).fullJoin(users, eq(users.id, posts.authorId)).find(),
    result: [4],
  },
  {
    task: "Join a table to itself",
    peer: "Drizzle",
    async theirs({ db, core, users }) {
      const boss = core.alias(users, "boss");
      return await db.select({ name: boss.name }).from(users).innerJoin(
        boss,
        drizzle.eq(boss.id, users.bossId),
      ).orderBy(users.id);
    },
    async ours(db) {
      const boss = alias(users, "boss");
      return await db.select({ name: boss.name }).from(users).innerJoin(
        boss,
        eq(boss.id, users.bossId),
      ).orderBy(users.id).find();
    },
    result: ["Ada", "Alan"],
  },
  {
    task: "Join a lateral subquery",
    peer: "Drizzle",
    only: "PostgreSQL",
    async theirs({ db, users, posts }) {
      const top = db.select({ title: posts.title }).from(posts).where(
        drizzle.eq(posts.authorId, users.id),
      ).orderBy(drizzle.desc(posts.views)).limit(1).as("top");
      return await db.select({ title: top.title }).from(users).innerJoinLateral(
        top,
        drizzle.sql`true`,
      ).orderBy(users.id);
    },
    async ours(db) {
      const top = db.select({ title: posts.title }).from(posts).where(eq(posts.authorId, users.id))
        .orderBy(desc(posts.views)).limit(1).as("top");
      return await db.select({ title: top.title }).from(users).innerJoinLateral(top, sql`true`)
        .orderBy(users.id).find();
    },
    result: ["Notes", "Machines"],
  },
  {
    task: "Filter by a subquery",
    peer: "Drizzle",
    theirs: ({ db, users, posts }) =>
      db.$count(users, drizzle.inArray(users.id, db.select({ id: posts.authorId }).from(posts))),
    ours: (db) =>
      db.select().from(users).where(
        inArray(users.id, db.select({ id: posts.authorId }).from(posts)),
      ).count(),
    result: 2,
  },
  {
    task: "Find rows without children",
    peer: "Drizzle",
    theirs: ({ db, users, posts }) =>
      db.$count(
        users,
        drizzle.notExists(db.select().from(posts).where(drizzle.eq(posts.authorId, users.id))),
      ),
    ours: (db) =>
      db.select().from(users).where(
        notExists(db.select().from(posts).where(eq(posts.authorId, users.id))),
      ).count(),
    result: 1,
  },
  {
    task: "Count values and distinct values",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.select({
        all: drizzle.count(),
        authors: drizzle.countDistinct(posts.authorId),
        most: drizzle.max(posts.views),
      }).from(posts),
    ours: (db) =>
      db.select({ all: count(), authors: countDistinct(posts.authorId), most: max(posts.views) })
        .from(posts).find(),
    result: [{ all: 3, authors: 2, most: 30 }],
  },
  {
    task: "Sum a column of integers",
    peer: "Drizzle",
    theirs: ({ db, posts }) => db.select({ total: drizzle.sum(posts.views) }).from(posts),
    ours: (db) => db.select({ total: sum(posts.views) }).from(posts).find(),
    result: ["45"],
    difference: {
      kind: "harmless",
      reason: "`sum()` and `avg()` of numbers return numbers, not strings.",
      result: [45],
    },
  },
  {
    task: "Sum a column of decimals",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, products }) => db.select({ total: drizzle.sum(products.price) }).from(products),
    ours: (db) => db.select({ total: sum(products.price) }).from(products).find(),
    result: ["37.24"],
  },
  {
    task: "Group rows and filter the groups",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.select({ id: posts.authorId }).from(posts).groupBy(posts.authorId).having(
        drizzle.gt(drizzle.count(), 1),
      ),
    ours: (db) =>
      db.select({ id: posts.authorId }).from(posts).groupBy(posts.authorId).having(gt(count(), 1))
        .find(),
    result: [1],
  },
  {
    task: "Count the rows that match a condition",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("posts").select((eb) => eb.fn.countAll().filterWhere("views", ">", 5).as("n"))
        .execute(),
    ours: (db) => db.select({ n: filter(count(), gt(posts.views, 5)) }).from(posts).find(),
    result: [2],
  },
  {
    task: "Keep a running total",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("posts").select((eb) =>
        eb.fn.sum("views").over((rows) => rows.orderBy("id")).as("total")
      ).orderBy("id").execute(),
    ours: (db) =>
      db.select({ total: over(sum(posts.views), { orderBy: [posts.id] }) }).from(posts).orderBy(
        posts.id,
      ).find(),
    result: [10, 40, 45],
  },
  {
    task: "Combine two selects with UNION",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("users").select("name").where("id", "=", 1).union(
        db.selectFrom("products").select("name"),
      ).orderBy("name").execute(),
    ours: (db) =>
      db.select({ name: users.name }).from(users).where(eq(users.id, 1)).union(
        db.select({ name: products.name }).from(products),
      ).orderBy(users.name).find(),
    result: ["Ada", "Cake", "Tea"],
  },
  {
    task: "Intersect two selects",
    peer: "Drizzle",
    theirs: ({ db, posts, likes }) =>
      db.select({ id: likes.userId }).from(likes).intersect(
        db.select({ id: posts.authorId }).from(posts),
      ),
    ours: (db) =>
      db.select({ id: likes.userId }).from(likes).intersect(
        db.select({ id: posts.authorId }).from(posts),
      ).find(),
    result: [2],
  },
  {
    task: "Subtract one select from another",
    peer: "Drizzle",
    theirs: ({ db, users, posts }) =>
      db.select({ id: users.id }).from(users).except(db.select({ id: posts.authorId }).from(posts)),
    ours: (db) =>
      db.select({ id: users.id }).from(users).except(db.select({ id: posts.authorId }).from(posts))
        .find(),
    result: [3],
  },
  {
    task: "Subtract a select and keep duplicates",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, users, posts }) =>
      db.select({ id: posts.authorId }).from(posts).exceptAll(
        db.select({ id: users.id }).from(users),
      ),
    result: [1],
    difference: {
      kind: "missing",
      reason: "There is no `exceptAll()` or `intersectAll()`. Use raw SQL.",
    },
  },
  {
    task: "Select from a CTE",
    peer: "Kysely",
    theirs: (db) =>
      db.with(
        "totals",
        (q) =>
          q.selectFrom("posts").select((eb) => eb.fn.sum("views").as("views")).groupBy("authorId"),
      ).selectFrom("totals").selectAll().where("views", ">", 9).execute(),
    async ours(db) {
      const totals = db.select({ views: sum(posts.views) }).from(posts).groupBy(posts.authorId).as(
        "totals",
      );
      return await db.with(totals).select().from(totals).where(gt(totals.views, 9)).find();
    },
    result: [40],
  },
  {
    task: "Walk a tree with a recursive CTE",
    peer: "Kysely",
    theirs: (db) =>
      db.withRecursive(
        "chain",
        (q) =>
          q.selectFrom("users").select("bossId").where("id", "=", 3).unionAll(
            q.selectFrom("users").innerJoin("chain", "chain.bossId", "users.id").select(
              "users.bossId",
            ),
          ),
      ).selectFrom("chain").selectAll().execute(),
    async ours(db) {
      const bosses = db.select({ bossId: users.bossId }).from(users);
      const chain = recursive(
        "chain",
        bosses.where(eq(users.id, 3)),
        (self) => bosses.innerJoin(self, eq(self.bossId, users.id)),
      );
      return await db.with(chain).select().from(chain).find();
    },
    result: [2, 1, null],
  },
]);

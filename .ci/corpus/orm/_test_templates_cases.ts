// @ts-nocheck: the same programs run on the tables of two dialects
/** Plain SQL in `sql` templates, in each clause. */
import * as drizzle from "npm:drizzle-orm@0.44.5";
import * as kysely from "npm:kysely@0.28.7";
import { eq, identifier, isNotNull, join, lt, raw, sql, table, text } from "../../../orm/mod.ts";
import { onDatabases } from "./_test_databases.ts";
import { posts, products, users } from "./_test_tables.ts";

export { setUp } from "./_test_databases.ts";
export { skipReason } from "./_test_postgres.ts";

/** PostgreSQL returns a decimal as a string, and SQLite as a number. */
const toNumbers = (rows) => rows.map(({ n }) => Number(n));

export const cases = onDatabases([
  {
    task: "Compute a percentage in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.select({ n: drizzle.sql`100.0 * sum(${products.qty}) / count(*)` }).from(products).then(
        toNumbers,
      ),
    ours: (db) =>
      db.select({ n: sql`100.0 * sum(${products.qty}) / count(*)` }).from(products).find().then(
        toNumbers,
      ),
    result: [750],
  },
  {
    task: "Multiply an integer by a fraction in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.select({ n: drizzle.sql`${products.qty} * 1.2` }).from(products).orderBy(products.id).then(
        toNumbers,
      ),
    ours: (db) =>
      db.select({ n: sql`${products.qty} * 1.2` }).from(products).orderBy(products.id).find().then(
        toNumbers,
      ),
    result: [6, 12],
  },
  {
    task: "Search with `lower()` and `LIKE` in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.$count(products, drizzle.sql`lower(${products.name}) like ${"te%"}`),
    ours: (db) =>
      db.select().from(products).where(sql`lower(${products.name}) like ${"te%"}`).count(),
    result: 1,
  },
  {
    task: "Match a constant pattern in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.$count(products, drizzle.sql`lower(${products.url}) LIKE 'mailto:%'`),
    ours: (db) =>
      db.select().from(products).where(sql`lower(${products.url}) LIKE 'mailto:%'`).count(),
    result: 1,
  },
  {
    task: "Compare a number in JSON with `->>`",
    peer: "Drizzle",
    only: "SQLite",
    theirs: ({ db, products }) => db.$count(products, drizzle.sql`${products.meta} ->> 'size' > 2`),
    ours: (db) => db.select().from(products).where(sql`${products.meta} ->> 'size' > 2`).count(),
    result: 1,
  },
  {
    task: "Check a column with `LIKE`",
    peer: "Kysely",
    async theirs(db) {
      await db.schema.createTable("links").addColumn(
        "url",
        "text",
        (column) => column.check(kysely.sql`url LIKE 'https://%'`),
      ).execute();
      const insert = (url) =>
        db.insertInto("links").values({ url }).execute().then(() => true, () => false);
      return [await insert("https://a.example"), await insert("ftp://a.example")];
    },
    async ours(db) {
      const links = table("links", { url: text().check(sql`url LIKE 'https://%'`) });
      await db.createTables(links);
      const insert = (url) => db.insert(links).values({ url }).run().then(() => true, () => false);
      return [await insert("https://a.example"), await insert("ftp://a.example")];
    },
    result: [true, false],
  },
  {
    task: "Compare a text in JSON with `->>`",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.$count(products, drizzle.sql`${products.meta} ->> 'color' = ${"green"}`),
    ours: (db) =>
      db.select().from(products).where(sql`${products.meta} ->> 'color' = ${"green"}`).count(),
    result: 1,
  },
  {
    task: "Cast a count in a template",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.select({ n: drizzle.sql`cast(count(${users.age}) as int)` }).from(users),
    ours: (db) => db.select({ n: sql`cast(count(${users.age}) as int)` }).from(users).find(),
    result: [2],
  },
  {
    task: "Average in a template",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.select({ n: drizzle.sql`round(avg(${users.age}), 1)` }).from(users).then(toNumbers),
    ours: (db) =>
      db.select({ n: sql`round(avg(${users.age}), 1)` }).from(users).find().then(toNumbers),
    result: [38.5],
  },
  {
    task: "Multiply a price by a quantity in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.select({ n: drizzle.sql`${products.price} * ${products.qty}` }).from(products).where(
        drizzle.eq(products.id, 1),
      ).then(toNumbers),
    ours: (db) =>
      db.select({ n: sql`${products.price} * ${products.qty}` }).from(products).where(
        eq(products.id, 1),
      ).find().then(toNumbers),
    result: [86.25],
  },
  {
    task: "Compare a price in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) => db.$count(products, drizzle.sql`${products.price} > ${9}`),
    ours: (db) => db.select().from(products).where(sql`${products.price} > ${9}`).count(),
    result: 2,
  },
  {
    task: "Concatenate texts in a template",
    peer: "Kysely",
    theirs: (db) =>
      db.selectFrom("users").select(
        kysely.sql`upper(name) || ' ' || ${kysely.sql.ref("email")}`.as("label"),
      ).where("id", "=", 1).execute(),
    ours: (db) =>
      db.select({ label: sql`upper(name) || ' ' || ${identifier("email")}` }).from(users).where(
        eq(users.id, 1),
      ).find(),
    result: ["ADA ada@a.example"],
  },
  {
    task: "Pass a list to `IN` in a template",
    peer: "Drizzle",
    theirs: ({ db, users }) => db.$count(users, drizzle.sql`${users.id} in ${[1, 3]}`),
    ours: (db) => db.select().from(users).where(sql`${users.id} in ${[1, 3]}`).count(),
    result: 2,
  },
  {
    task: "Pass a list to `= ANY()` in a template",
    peer: "Kysely",
    only: "PostgreSQL",
    theirs: async (db) =>
      (await kysely.sql`select name from users where id = any(${[1, 3]}) order by id`.execute(db))
        .rows,
    ours: (db) => db.query(sql`select name from users where id = any(${[1, 3]}) order by id`),
    result: ["Ada", "Grace"],
  },
  {
    task: "Sum prices in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.select({ n: drizzle.sql`sum(${products.price} * ${products.qty})` }).from(products)
        .where(drizzle.eq(products.id, 1)).then(toNumbers),
    ours: (db) =>
      db.select({ n: sql`sum(${products.price} * ${products.qty})` }).from(products)
        .where(eq(products.id, 1)).find().then(toNumbers),
    result: [86.25],
  },
  {
    task: "Select a member of JSON with `->>`",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.selectDistinct({ color: drizzle.sql`${products.meta} ->> 'color'` }).from(products)
        .where(drizzle.sql`${products.meta} ->> 'color' like 'gr%'`),
    ours: (db) =>
      db.select({ color: sql`${products.meta} ->> 'color'` }).from(products).distinct()
        .where(sql`${products.meta} ->> 'color' like 'gr%'`).find(),
    result: ["green"],
  },
  {
    task: "Join values in a template",
    peer: "Kysely",
    theirs: async (db) =>
      (await kysely.sql`select name from users where id in (${kysely.sql.join([1, 3])}) order by id`
        .execute(db)).rows,
    async ours(db) {
      const ids = join([sql`${1}`, sql`${3}`], ", ");
      return await db.query(sql`select name from users where id in (${ids}) order by id`);
    },
    result: ["Ada", "Grace"],
  },
  {
    task: "Name a table and a direction at run time",
    peer: "Kysely",
    theirs: async (db) =>
      (await kysely.sql`select id from ${kysely.sql.table("posts")} order by ${
        kysely.sql.id("views")
      } ${kysely.sql.raw("desc")}`.execute(db)).rows,
    ours: (db) =>
      db.query(
        sql`select id from ${identifier("posts")} order by ${identifier("views")} ${raw("desc")}`,
      ),
    result: [2, 1, 3],
  },
  {
    task: "Sort by a template with `nulls first`",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.select({ id: users.id }).from(users).orderBy(drizzle.sql`${users.age} desc nulls first`),
    ours: (db) =>
      db.select({ id: users.id }).from(users).orderBy(sql`${users.age} desc nulls first`).find(),
    result: [3, 2, 1],
  },
  {
    task: "Sort by a template with a direction",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.select({ id: users.id }).from(users).where(drizzle.isNotNull(users.age)).orderBy(
        drizzle.sql`${users.age} desc`,
      ),
    ours: (db) =>
      db.select({ id: users.id }).from(users).where(isNotNull(users.age)).orderBy(
        sql`${users.age} desc`,
      ).find(),
    result: [2, 1],
  },
  {
    task: "Group and filter groups with templates",
    peer: "Drizzle",
    theirs: ({ db, posts }) =>
      db.select({ id: posts.authorId }).from(posts).groupBy(drizzle.sql`${posts.authorId}`).having(
        drizzle.sql`count(${posts.id}) > 1`,
      ),
    ours: (db) =>
      db.select({ id: posts.authorId }).from(posts).groupBy(sql`${posts.authorId}`).having(
        sql`count(${posts.id}) > 1`,
      ).find(),
    result: [1],
  },
  {
    task: "Toggle a boolean with a template",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.update(users).set({ isActive: drizzle.sql`not ${users.isActive}` }).where(
        drizzle.eq(users.id, 3),
      ).returning({ isActive: users.isActive }),
    ours: (db) =>
      db.update(users).set({ isActive: sql`not ${users.isActive}` }).where(eq(users.id, 3))
        .returning({ isActive: users.isActive }).find(),
    result: [true],
  },
  {
    task: "Update rows to different values with CASE",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.update(users).set({
        name: drizzle.sql`case when ${users.id} = ${1} then ${"A"} else ${"B"} end`,
      }).where(drizzle.lt(users.id, 3)).returning({ name: users.name }),
    ours: (db) =>
      db.update(users).set({ name: sql`case when ${users.id} = ${1} then ${"A"} else ${"B"} end` })
        .where(lt(users.id, 3)).returning({ name: users.name }).find(),
    result: ["A", "B"],
  },
  {
    task: "Compare a time with the clock in a template",
    peer: "Drizzle",
    theirs: ({ db, products }) =>
      db.$count(products, drizzle.sql`${products.addedAt} < current_timestamp`),
    ours: (db) =>
      db.select().from(products).where(sql`${products.addedAt} < current_timestamp`).count(),
    result: 2,
  },
  {
    task: "Search full text",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, posts }) =>
      db.$count(
        posts,
        drizzle.sql`to_tsvector('english', ${posts.title}) @@ to_tsquery('english', ${"engine"})`,
      ),
    ours: (db) =>
      db.select().from(posts).where(
        sql`to_tsvector('english', ${posts.title}) @@ to_tsquery('english', ${"engine"})`,
      ).count(),
    result: 1,
  },
  {
    task: "Read JSON with `json_extract()`",
    peer: "Drizzle",
    only: "SQLite",
    theirs: ({ db, products }) =>
      db.$count(products, drizzle.sql`json_extract(${products.meta}, '$.size') > 2`),
    ours: (db) =>
      db.select().from(products).where(sql`json_extract(${products.meta}, '$.size') > 2`).count(),
    result: 1,
  },
]);

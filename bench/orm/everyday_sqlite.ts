/**
 * The everyday calls of the ORM's guides on SQLite, beside Kysely on the same `node:sqlite`. Each
 * query is built anew for each call. Times are CPU time.
 *
 *     deno task script bench/orm/everyday_sqlite.ts [WORD]
 */
import "../_optional_variables.ts";
import { DatabaseSync } from "node:sqlite";
import { type Generated, sql as kyselySql } from "npm:kysely@0.28.7";
import { jsonArrayFrom } from "npm:kysely@0.28.7/helpers/sqlite";
import * as orm from "../../orm/mod.ts";
import { printContests } from "../_contests.ts";
import { kyselyOn } from "./_kysely.ts";

const { and, count, desc, eq, gt, inArray, integer, like, real, sql, table, text } = orm;

const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  age: integer().notNull(),
  score: real().notNull(),
});
const posts = table("posts", {
  id: integer().primaryKey(),
  author: integer().notNull(),
  title: text().notNull(),
});
const schema = new orm.Schema({ users, posts }, {
  users: { posts: orm.many("posts", { from: "id", to: "author" }) },
});

interface Tables {
  users: { id: Generated<number>; name: string; age: number; score: number };
  posts: { id: Generated<number>; author: number; title: string };
}

const TABLES = `
  CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT NOT NULL, age INTEGER NOT NULL, score REAL NOT NULL);
  CREATE TABLE posts (id INTEGER PRIMARY KEY, author INTEGER NOT NULL, title TEXT NOT NULL);
  CREATE INDEX posts_of_user ON posts (author);
  WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
    INSERT INTO users SELECT i, 'user ' || i, i % 9, i / 8.0 FROM n;
  INSERT INTO posts (author, title) SELECT id, name || column1 FROM users, (VALUES (1), (2), (3))`;

await using db = orm.memory();
await db.script(TABLES);
const raw = new DatabaseSync(":memory:");
raw.exec(TABLES);
const kysely = kyselyOn<Tables>(raw);

const USER = { name: "Ada", age: 36, score: 1.5 };
const NEW_USERS = Array.from({ length: 100 }, (_, at) => ({ ...USER, id: 2_000 + at }));
const KEYS = Array.from({ length: 20 }, (_, at) => at * 7 + 1);

const readUser = (on: orm.Session) => on.select().from(users).where(eq(users.id, 7)).first();
const writeUser = (on: orm.Session) =>
  on.update(users).set({ age: 3 }).where(eq(users.id, 3)).run();
const kyselyRead = (on: typeof kysely) =>
  on.selectFrom("users").selectAll().where("id", "=", 7).executeTakeFirst();
const kyselyWrite = (on: typeof kysely) =>
  on.updateTable("users").set({ age: 3 }).where("id", "=", 3).execute();

await printContests("Kysely", {
  "A row by its key": [() => readUser(db), () => kyselyRead(kysely)],
  "A filtered and sorted page": [
    () =>
      db.select({ id: users.id, name: users.name }).from(users)
        .where(and(gt(users.id, 900), like(users.name, "user 9%")))
        .orderBy(desc(users.id)).limit(10).offset(5).find(),
    () =>
      kysely.selectFrom("users").select(["id", "name"]).where("id", ">", 900)
        .where("name", "like", "user 9%").orderBy("id", "desc").limit(10).offset(5).execute(),
  ],
  "A search with ilike()": [
    () => db.select({ id: posts.id }).from(posts).where(orm.ilike(posts.title, "%ER 77%")).find(),
    () => kysely.selectFrom("posts").select("id").where("title", "like", "%ER 77%").execute(),
  ],
  "A search with like()": [
    () => db.select({ id: posts.id }).from(posts).where(like(posts.title, "%er 77%")).find(),
    () => kysely.selectFrom("posts").select("id").where("title", "like", "%er 77%").execute(),
  ],
  "A search with lower()": [
    () => db.select({ id: users.id }).from(users).where(eq(orm.lower(users.name), "user 7")).find(),
    () =>
      kysely.selectFrom("users").select("id")
        .where(({ fn }) => fn("lower", ["name"]), "=", "user 7").execute(),
  ],
  "Rows by 20 keys": [
    () => db.select().from(users).where(inArray(users.id, KEYS)).find(),
    () => kysely.selectFrom("users").selectAll().where("id", "in", KEYS).execute(),
  ],
  "1,000 rows": [
    () => db.select().from(users).find(),
    () => kysely.selectFrom("users").selectAll().execute(),
  ],
  "A join": [
    () =>
      db.select({ name: users.name, title: posts.title }).from(users)
        .innerJoin(posts, eq(posts.author, users.id)).where(eq(users.id, 7)).find(),
    () =>
      kysely.selectFrom("users").innerJoin("posts", "posts.author", "users.id")
        .select(["name", "title"]).where("users.id", "=", 7).execute(),
  ],
  "Groups": [
    () =>
      db.select({ age: users.age, n: count() }).from(users).where(gt(users.id, 980))
        .groupBy(users.age).find(),
    () =>
      kysely.selectFrom("users").select(({ fn }) => ["age", fn.countAll().as("n")])
        .where("id", ">", 980).groupBy("age").execute(),
  ],
  "A count": [
    () => db.select().from(posts).where(eq(posts.author, 7)).count(),
    () =>
      kysely.selectFrom("posts").select(({ fn }) => fn.countAll().as("n")).where("author", "=", 7)
        .executeTakeFirstOrThrow().then(({ n }) => n),
  ],
  "20 rows with a relation": [
    () => schema.find(db, "users", { with: { posts: true }, orderBy: [users.id], limit: 20 }),
    async () => {
      const rows = await kysely.selectFrom("users").selectAll().select((on) =>
        jsonArrayFrom(
          on.selectFrom("posts").select(["id", "author", "title"])
            .whereRef("author", "=", "users.id"),
        ).as("posts")
      ).orderBy("id").limit(20).execute();
      return rows.map((row) => ({ ...row, posts: JSON.parse(String(row.posts)) }));
    },
  ],
  "Raw SQL": [
    () => db.query(sql`SELECT name FROM users WHERE id = ${7}`),
    async () => (await kyselySql`SELECT name FROM users WHERE id = ${7}`.execute(kysely)).rows,
  ],
  "An update": [async () => void await writeUser(db), async () => void await kyselyWrite(kysely)],
  "An upsert": [
    () =>
      db.insert(users).values({ ...USER, id: 5 })
        .onConflict({ columns: [users.id], set: { age: 5 } }).returning().find(),
    () =>
      kysely.insertInto("users").values({ ...USER, id: 5 })
        .onConflict((on) => on.column("id").doUpdateSet({ age: 5 })).returningAll().execute(),
  ],
  ...Object.fromEntries([1, 100].map((size) => [`An insert and a delete of ${size}`, [
    async () => {
      await db.insert(users).values(NEW_USERS.slice(0, size)).run();
      await db.delete(users).where(gt(users.id, 1_000)).run();
    },
    async () => {
      await kysely.insertInto("users").values(NEW_USERS.slice(0, size)).execute();
      await kysely.deleteFrom("users").where("id", ">", 1_000).execute();
    },
  ]])),
  "A short transaction": [
    () => db.transaction((tx) => writeUser(tx).then(() => readUser(tx))),
    () => kysely.transaction().execute((tx) => kyselyWrite(tx).then(() => kyselyRead(tx))),
  ],
  "A read-only transaction": [
    () => db.transaction(readUser, { readOnly: true }),
    () => kysely.transaction().execute(kyselyRead),
  ],
  "A transaction with a savepoint": [
    () => db.transaction((tx) => tx.transaction(writeUser).then(() => readUser(tx))),
    async () => {
      const tx = await kysely.startTransaction().execute();
      const inner = await tx.savepoint("inner").execute();
      await kyselyWrite(inner);
      await inner.releaseSavepoint("inner").execute();
      const row = await kyselyRead(tx);
      await tx.commit().execute();
      return row;
    },
  ],
});

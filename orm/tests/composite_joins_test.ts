// @ts-nocheck Some calls are wrong on purpose.
import { assertEquals, assertRejects } from "@std/assert";
import {
  and,
  DatabaseError,
  desc,
  eq,
  gt,
  integer,
  isNotNull,
  many,
  not,
  one,
  or,
  Schema,
  type Sql,
  table,
  text,
  timestamp,
} from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const users = table("users", {
  tenant: integer().notNull(),
  id: integer().notNull(),
  name: text(),
  boss: integer(),
});
const posts = table("posts", { tenant: integer(), author: integer(), score: integer() });
const byAuthor = and(eq(posts.tenant, users.tenant), eq(posts.author, users.id));

const blogTest: typeof databaseTest = (name, run) =>
  databaseTest(name, async (db) => {
    await db.createTables(users, posts);
    await db.insert(users).values([
      { tenant: 1, id: 1, name: "Ada" },
      { tenant: 2, id: 1, name: "Bob" },
      { tenant: 1, id: 2, name: "Cy", boss: 1 },
    ]);
    await db.insert(posts).values([
      { tenant: 1, author: 1, score: 3 },
      { tenant: 1, author: 1, score: 5 },
      { tenant: 2, author: 1, score: 9 },
    ]);
    await run(db);
  });

blogTest("`distinctOn()` keeps the first row of each group, in nested objects", async (db) => {
  const best = db.select({ user: { name: users.name, best: { score: posts.score } } }).from(users)
    .leftJoin(posts, byAuthor).distinctOn(users.name).orderBy(desc(posts.score));
  assertEquals(await best.find(), [
    { user: { name: "Cy", best: { score: null } } },
    { user: { name: "Bob", best: { score: 9 } } },
    { user: { name: "Ada", best: { score: 5 } } },
  ]);
  assertEquals(await best.offset(1).count(), 2);
});

blogTest("A lateral join reads the row before it, or is refused", async (db) => {
  const top = db.select().from(posts).where(byAuthor).orderBy(desc(posts.score)).limit(1).as("top");
  const scores = db.select({ score: top.score }).from(users).orderBy(users.name);
  if (db.dialect.name === "sqlite") {
    await assertRejects(() => scores.leftJoinLateral(top).find(), DatabaseError, "no LATERAL");
    return;
  }
  assertEquals(await scores.leftJoinLateral(top).find(), [{ score: 5 }, { score: 9 }, {
    score: null,
  }]);
  assertEquals(await scores.innerJoinLateral(top).count(), 2);
});

blogTest("Relations have composite keys, chosen columns, counts and filters", async (db) => {
  const schema = new Schema({ users, posts }, {
    users: {
      posts: many("posts", { from: ["tenant", "id"], to: ["tenant", "author"] }),
      manager: one("users", { from: ["tenant", "boss"], to: ["tenant", "id"] }),
    },
  });
  const found = await schema.find(db, "users", {
    columns: ["name"],
    orderBy: [users.name],
    count: { posts: true },
    with: {
      posts: { columns: ["score"], orderBy: [desc(posts.score)], limit: 1 },
      manager: { columns: [], count: { posts: gt(posts.score, 3) } },
    },
  });
  assertEquals(found, [
    { name: "Ada", _count: { posts: 2 }, posts: [{ score: 5 }], manager: null },
    { name: "Bob", _count: { posts: 1 }, posts: [{ score: 9 }], manager: null },
    { name: "Cy", _count: { posts: 0 }, posts: [], manager: { _count: { posts: 1 } } },
  ]);
  assertEquals(found[0]!.id, undefined);
  const names = async (where: Sql) =>
    (await schema.find(db, "users", { where })).map(({ name }) => name).sort();
  assertEquals(await names(schema.some("users", "posts", gt(posts.score, 5))), ["Bob"]);
  assertEquals(await names(schema.none("users", "posts")), ["Cy"]);
  assertEquals(await names(schema.every("users", "posts", gt(posts.score, 3))), ["Bob", "Cy"]);
  assertEquals(await names(schema.some("users", "manager", eq(users.name, "Ada"))), ["Cy"]);
  await assertRejects(
    () => schema.find(db, "users", { filter: byAuthor } as never),
    DatabaseError,
    "filter",
  );
});

blogTest("Mistakes that a type check would catch are refused without one", async (db) => {
  const mistakes = [
    () => db.select().from("users" as never).find(),
    () => db.select().from(users).orderBy("name" as never).find(),
    () => db.delete(users).where(isNotNull("boss" as never)),
    () => db.delete(users).where(eq(undefined as never, 1)),
    () => db.delete(users).where(not(and(or(undefined), eq(users.id, 1)))),
    () => db.query("DELETE FROM users" as never),
    () => db.hook("Before" as never, "delete", users, () => {}),
    () => table("t", { id: integer as never }),
    () => table("t", { at: timestamp() }, (t) => ({ softdelete: t.at }) as never),
    () => integer().references(() => users.id, { ondelete: "cascade" } as never),
  ];
  for (const mistake of mistakes) {
    assertEquals(
      (await assertRejects(async () => await mistake(), DatabaseError)).code,
      "bad_query",
      String(mistake),
    );
  }
  assertEquals(await db.select().from(users).count(), 3);
});

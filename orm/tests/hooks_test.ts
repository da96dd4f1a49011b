// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { alias, eq, excluded, integer, memory, recursive, sql, table, text } from "../mod.ts";

const users = table("users", { id: integer().primaryKey(), pw: text() });
const posts = table("posts", { id: integer().primaryKey(), author: integer() });

async function openBlog() {
  const db = memory();
  await db.createTables(users);
  await db.createTables(posts);
  await db.insert(users).values({ id: 1, pw: "one" }).run();
  await db.insert(posts).values([{ id: 7, author: 1 }, { id: 8, author: null }]).run();
  return db;
}

function hashPassword({ values }) {
  for (const row of values) if ("pw" in row) row.pw = `hash(${row.pw})`;
}

Deno.test("an upsert runs the hooks of an update on its `set`", async () => {
  await using db = await openBlog();
  const upsert = (set) =>
    db.insert(users).values({ id: 1, pw: "new" }).onConflict({ columns: [users.id], set }).run();
  const stored = async () => (await db.select().from(users).first()).pw;
  const updated = [];
  db.hook("before", "insert", users, hashPassword);
  db.hook("before", "update", users, hashPassword);
  db.hook("after", "update", users, ({ values }) => void updated.push(...values));

  await upsert({ pw: "two" });
  assertEquals([await stored(), updated], ["hash(two)", [{ pw: "hash(two)" }]]);

  await upsert({ pw: excluded(users.pw) });
  assertEquals(await stored(), "hash(new)");

  db.hook("before", "update", users, () => Promise.reject(new Error("frozen")));
  await assertRejects(() => upsert({ pw: "three" }), Error, "frozen");
  await upsert(undefined);
  assertEquals(await stored(), "hash(new)");
});

Deno.test("the hooks of a select see a table's rows however they are read", async () => {
  await using db = await openBlog();
  const author = alias(users, "author");
  const inner = db.select({ id: users.id, secret: users.pw }).from(users).as("inner");
  const byAuthor = eq(posts.author, users.id);
  const queries = [
    db.select().from(users),
    db.select({ secret: users.pw }).from(users),
    db.select({ user: users }).from(users),
    db.select().from(users).innerJoin(posts, byAuthor),
    db.select().from(posts).leftJoin(users, byAuthor),
    db.select().from(posts).innerJoin(author, eq(posts.author, author.id)),
    db.select({ id: posts.id, pw: users.pw }).from(posts).innerJoin(users, byAuthor),
    db.select({ by: { secret: users.pw } }).from(posts).leftJoin(users, byAuthor),
    db.select().from(inner),
    db.select().from(posts).innerJoin(inner, eq(posts.author, inner.id)),
  ];
  const ways = [
    (query) => query.find(),
    (query) => query.first(),
    (query) => Array.fromAsync(query.stream({ batchRows: 1 })),
    (query) => query.prepare().find(),
    (query) => query.prepare().first(),
  ];
  const reads = queries.flatMap((query) => ways.map((way) => () => way(query)));

  for (const read of reads) {
    const plain = JSON.stringify(await read());
    const remove = db.hook("after", "select", users, ({ rows }) => {
      for (const row of rows) if (row.pw) row.pw = "***";
    });
    assertEquals(plain.includes('"one"'), true);
    assertEquals(JSON.stringify(await read()), plain.replaceAll('"one"', '"***"'));
    remove();
  }

  const remove = db.hook("after", "select", users, ({ rows }) => {
    for (const row of rows) delete row.pw;
  });
  assertEquals(await queries[1].find(), [{}]);
  remove();

  db.hook("before", "select", users, () => Promise.reject(new Error("private")));
  const counts = queries.map((query) => () => query.count());
  for (const read of [...reads, ...counts]) await assertRejects(read, Error, "private");
});

Deno.test("a hook can give its event a `session` of its own", async () => {
  await using db = memory();
  const t = table("t", { id: integer() });
  await db.createTables(t);

  const logged = [];
  db.hook("after", "insert", t, (event) => {
    event.session = "web-1";
    logged.push({ ...event }.session);
  });
  await db.insert(t).values({ id: 1 }).run();
  assertEquals(logged, ["web-1"]);
});

Deno.test("the hooks of a select cover each operand of a set operation", async () => {
  await using db = await openBlog();
  const secrets = db.select({ v: users.pw }).from(users);
  const others = db.select({ v: sql`'post'`.reads("text") }).from(posts);
  const mixed = [
    others.union(secrets),
    secrets.unionAll(others),
    others.unionAll(others.union(secrets)),
    db.select().from(others.union(secrets).as("both")),
  ];

  const removeMask = db.hook("after", "select", users, ({ rows }) => {
    for (const row of rows) row.pw = `<${row.pw}>`;
  });
  for (const query of mixed) await assertRejects(() => query.find(), Error, "separately");
  assertEquals(await secrets.unionAll(secrets).find(), [{ v: "<one>" }, { v: "<one>" }]);
  assertEquals(await secrets.except(others).find(), [{ v: "<one>" }]);
  assertEquals(await others.except(secrets).find(), [{ v: "post" }]);
  const ids = db.select({ id: posts.id }).from(posts).union(
    db.select({ id: users.id }).from(users),
  );
  assertEquals(await ids.orderBy(posts.id).find(), [{ id: 1 }, { id: 7 }, { id: 8 }]);
  removeMask();

  db.hook("before", "select", users, () => Promise.reject(new Error("private")));
  const chain = recursive("chain", others, () => secrets);
  const all = [...mixed, others.intersect(secrets), db.with(chain).select().from(chain)];
  for (const query of all) {
    await assertRejects(() => query.find(), Error, "private");
    await assertRejects(() => query.count(), Error, "private");
  }
});

Deno.test("the hooks of a select see the rows of a recursive query", async () => {
  await using db = await openBlog();
  const all = db.select({ id: users.id, pw: users.pw }).from(users);
  const chain = recursive("chain", all, (self) => all.innerJoin(self, eq(self.id, users.id)));
  db.hook("after", "select", users, ({ rows }) => {
    for (const row of rows) row.pw = `<${row.pw}>`;
  });
  assertEquals(await db.with(chain).select().from(chain).find(), [{ id: 1, pw: "<one>" }]);
});

/** Features that meet in one statement, on both databases. */
import { assertEquals, assertRejects } from "@std/assert";
import {
  add,
  alias,
  type Database,
  DatabaseError,
  divide,
  eq,
  excluded,
  ilike,
  inArray,
  integer,
  interval,
  json,
  lower,
  lt,
  ne,
  recursive,
  type Sql,
  sql,
  sum,
  table,
  text,
  timestamp,
  upper,
} from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const users = table("users", { id: integer().primaryKey(), name: text(), role: text() });

async function addUsers(db: Database): Promise<void> {
  await db.createTables(users);
  await db.insert(users).values([{ id: 3, name: "ann", role: "guest" }, {
    id: 4,
    name: "bob",
    role: "admin",
  }]);
}

databaseTest("set operations match fields of the same names by name", async (db) => {
  await addUsers(db);
  const { id, name, role } = users;
  const left = db.select({ name, role }).from(users).where(eq(id, 3));
  const right = db.select({ role, name }).from(users).where(eq(id, 4));
  const renamed = db.select({ a: name, b: role }).from(users).where(eq(id, 4));
  for (const other of [right, right.union(right), right.distinctOn(role), renamed]) {
    assertEquals(await left.unionAll(other).orderBy(name).find(), [
      { name: "ann", role: "guest" },
      { name: "bob", role: "admin" },
    ]);
  }
});

databaseTest("`recursive()` matches the fields of its step by name", async (db) => {
  await addUsers(db);
  const steps = recursive(
    "steps",
    db.select({ a: users.id, b: add(users.id, 10) }).from(users).where(eq(users.id, 3)),
    (self) => db.select({ b: self.b, a: add(self.a, 1) }).from(self).where(lt(self.a, 4)),
  );
  assertEquals(await db.with(steps).select().from(steps).find(), [{ a: 3, b: 13 }, {
    a: 4,
    b: 13,
  }]);
});

databaseTest("an upsert follows the rules of an update", async (db) => {
  let edit = 0;
  const notes = table("notes", {
    id: integer().primaryKey(),
    body: text(),
    edit: integer().onUpdateWith(() => edit),
    version: integer().notNull().default(1),
    deletedAt: timestamp(),
  }, (t) => ({ version: t.version, softDelete: t.deletedAt }));
  await db.createTables(notes);
  const upsert = (body: string, more = {}) =>
    db.insert(notes).values({ id: 1, body })
      .onConflict({ columns: [notes.id], set: { body: excluded(notes.body), ...more } });
  const read = () =>
    db.select({ body: notes.body, edit: notes.edit, version: notes.version }).from(notes).first();
  await upsert("a");
  edit = 1;
  await upsert("b");
  assertEquals(await read(), { body: "b", edit: 1, version: 2 });
  const stale = db.update(notes).set({ body: "lost" }).where(eq(notes.id, 1)).ifVersion(1);
  assertEquals((await assertRejects(() => stale.run(), DatabaseError)).code, "stale");
  await db.delete(notes).all();
  assertEquals(await upsert("c").run(), 1);
  assertEquals(await read(), { body: "c", edit: 1, version: 4 });
  await db.delete(notes).all();
  assertEquals(await upsert("d", { deletedAt: null, edit: 0, version: 9 }).run(), 1);
  assertEquals(await read(), { body: "d", edit: 0, version: 9 });
});

databaseTest("`divide()` truncates a sum of integers", async (db) => {
  await addUsers(db);
  const total = sum(users.id);
  const drop = { keepFraction: false };
  const fields = { half: divide(total, 2, drop), negative: divide(add(total, -14), 2, drop) };
  assertEquals(await db.select(fields).from(users).first(), { half: 3, negative: -3 });
  const named = db.select({ total }).from(users).as("named");
  const query = db.select({
    half: divide(named.total, 2, drop),
    share: divide(users.id, named.total as Sql<number>, drop),
  });
  assertEquals(await query.from(named).crossJoin(users).first(), { half: 3, share: 0 });
});

databaseTest("JSON compares equal in any order of keys, and a Map is refused", async (db) => {
  const docs = table(
    "docs",
    { data: json<object>() },
    (t) => ({ checks: { filled: ne(t.data, {}) } }),
  );
  await db.createTables(docs);
  await db.insert(docs).values({ data: { a: 2, b: [{ x: 1, y: {} }] } });
  const same = { b: [{ y: {}, x: 1 }], a: 2 };
  const others = Array.from({ length: 9 }, (_, a) => ({ a }));
  const count = (condition: Sql) => db.select().from(docs).where(condition).count();
  assertEquals(await count(eq(docs.data, same)), 1);
  assertEquals(await count(ne(docs.data, same)), 0);
  assertEquals(await count(inArray(docs.data, others)), 0);
  assertEquals(await count(inArray(docs.data, [...others, same])), 1);
  for (const data of [new Map([["a", 1]]), { tags: new Set([1]) }]) {
    await assertRejects(
      () => db.insert(docs).values({ data }).run(),
      DatabaseError,
      "which JSON cannot hold",
    );
  }
  // The schema must not need a function that only this driver has.
  if (db.dialect.name !== "sqlite") return;
  assertEquals(await db.query(sql`SELECT 1 FROM sqlite_master WHERE instr(sql, 'json_key')`), []);
});

databaseTest("`distinct()` and set operations ignore the order of JSON's keys", async (db) => {
  const docs = table("docs", { id: integer(), data: json<object>() });
  await db.createTables(docs);
  await db.insert(docs).values([{ id: 1, data: { a: 1, b: 2 } }, { id: 2, data: { b: 2, a: 1 } }]);
  const all = db.select({ data: docs.data }).from(docs);
  const [first, second] = [all.where(eq(docs.id, 1)), all.where(eq(docs.id, 2))];
  const both = recursive("both", second, (self) => first.crossJoin(self));
  const queries = [all.distinct(), first.union(second), second.intersect(first)];
  for (const query of [...queries, db.with(both).select().from(both)]) {
    assertEquals(await query.find(), [{ data: { a: 1, b: 2 } }]);
  }
  assertEquals(await first.except(second).find(), []);
  await db.query(sql`INSERT INTO docs VALUES (3, '[9007199254740993]'), (3, '[9007199254740992]')`);
  assertEquals(await all.distinct().count(), 3);
});

databaseTest("a set operation sorts intervals by their length", async (db) => {
  const spans = table("spans", { span: interval() });
  await db.createTables(spans);
  await db.insert(spans).values([{ span: "PT10H" }, { span: "PT9H" }]);
  const all = db.select().from(spans);
  assertEquals(await all.union(all).orderBy(spans.span).find(), [{ span: "PT9H" }, {
    span: "PT10H",
  }]);
});

databaseTest("`lower()`, `upper()` and `ilike()` fold the case of all letters", async (db) => {
  await db.createTables(users);
  await db.insert(users).values({ name: "Émile ΟΔΟΣ groß é" });
  const fields = {
    low: lower(users.name),
    high: upper(users.name),
    fits: ilike(users.name, "éM%É"),
    none: lower(users.role),
  };
  assertEquals<unknown>(await db.select(fields).from(users).first(), {
    low: "émile οδοσ groß é",
    high: "ÉMILE ΟΔΟΣ GROß É",
    fits: true,
    none: null,
  });
});

// The engine's `lower` ignores collations.
databaseTest("`{ unicode: false }` folds the case of A to Z only, under `C`", async (db) => {
  const users = table("users", { name: text().collate("C") });
  await db.createTables(users);
  await db.insert(users).values({ name: "ÉMILE" });
  const ascii = { unicode: false };
  const fields = { low: lower(users.name, ascii), fits: ilike(users.name, "ém%", ascii) };
  assertEquals(await db.select(fields).from(users).first(), { low: "Émile", fits: false });
}, { onEngine: false });

databaseTest(
  "a column of the database's own text type folds all letters",
  async (db) => {
    const words = table("words", { word: text().databaseType("text") });
    await db.createTables(words);
    await db.insert(words).values({ word: "ÉMILE" });
    const expected = db.dialect.name === "sqlite"
      ? [{ low: "émile" }]
      : await db.query(sql`SELECT lower('ÉMILE') AS low`);
    assertEquals(await db.select({ low: lower(words.word) }).from(words).find(), expected);
  },
);

databaseTest("`first()` keeps a limit of zero", async (db) => {
  await addUsers(db);
  assertEquals(await db.select().from(users).limit(0).first(), undefined);
});

databaseTest("`sql` takes a table and an alias", async (db) => {
  await addUsers(db);
  for (const source of [users, alias(users, "u")]) {
    const rows = await db.query(sql`SELECT ${source.name} FROM ${source} WHERE ${source.id} = 3`);
    assertEquals(rows, [{ name: "ann" }]);
  }
});

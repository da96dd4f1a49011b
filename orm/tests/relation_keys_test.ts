// @ts-nocheck: tests need no type annotations
/** The rows that a relation pairs, where its keys differ in mapping, type or collation. */
import { assertEquals } from "@std/assert";
import * as orm from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { Sealed, WRAPPERS } from "../testdata/column_mappings.ts";
import { databaseTest } from "../testdata/databases.ts";

const CELSIUS = { read: (n) => n - 273, write: (n) => n + 273 };
const STATES = ["draft", "live"];
const BY_POSITION = { read: (n) => STATES[n], write: (name) => STATES.indexOf(name) };

/** Stores users and notes with these keys, and returns the numbers of each user's notes. */
async function notesOfUsers(db, [userKey, noteKey], userKeys, noteKeys) {
  const users = orm.table("users", { id: orm.integer(), key: userKey });
  const notes = orm.table("notes", { id: orm.integer(), key: noteKey });
  await db.createTables(users, notes);
  await db.insert(users).values(userKeys.map((key, id) => ({ id, key }))).run();
  await db.insert(notes).values(noteKeys.map((key, id) => ({ id, key }))).run();

  const relations = { users: { notes: orm.many("notes", { from: "key", to: "key" }) } };
  const rows = await new orm.Schema({ users, notes }, relations)
    .find(db, "users", { orderBy: [users.id], with: { notes: { orderBy: [notes.id] } } });
  return rows.map((user) => user.notes.map(({ id }) => id));
}

Deno.test("a relation pairs keys that are mapped to a class with private fields", async () => {
  await using db = orm.memory();
  const key = orm.integer().mapped(WRAPPERS.sealed);
  const keys = [new Sealed(1), new Sealed(2)];
  assertEquals(await notesOfUsers(db, [key, key], keys, keys), [[0], [1]]);
});

Deno.test("a relation finds the rows whose key is equal but has another case", async () => {
  await using db = orm.memory();
  const key = orm.text().databaseType("TEXT COLLATE NOCASE");
  assertEquals(await notesOfUsers(db, [key, key], ["Ada"], ["Ada", "ada"]), [[0, 1]]);
});

Deno.test("a relation finds the rows whose key is equal but has another scale", async () => {
  await using db = orm.memory();
  const keys = [orm.numeric(10, 0), orm.numeric(10, 2)];
  assertEquals(await notesOfUsers(db, keys, ["1"], ["1"]), [[0]]);
});

postgresTest(
  "a relation finds the rows of a `timestamp()` key that holds microseconds",
  async () => {
    await using db = orm.postgres(await cluster.createDatabase());
    const keys = [orm.raw("'2027-03-01T10:00:00.123456Z'")];
    const key = orm.timestamp().databaseType("timestamptz");
    assertEquals(await notesOfUsers(db, [key, key], keys, keys), [[0]]);
  },
);

databaseTest(
  "a relation pairs the program's values of keys that are stored in different ways",
  async (db) => {
    const fromZero = orm.integer().mapped({ read: (n) => n + 1, write: (n) => n - 1 });
    const upper = { read: (text) => text.toUpperCase(), write: (text) => text.toLowerCase() };
    const position = orm.integer().mapped(BY_POSITION);
    const cases = [
      [[orm.text(), position], ["live", "draft", "gone"], ["draft", "live"]],
      [[position, orm.text()], ["live", "draft"], ["draft", "live"]],
      [[orm.integer(), fromZero], [1, 2], [1, 2]],
      [[orm.text(), orm.text().mapped(upper)], ["US", "us"], ["US"]],
      [[orm.text(), position], ["gone"], ["live"]],
    ];

    const results = [];
    for (const each of cases) {
      await db.script("DROP TABLE IF EXISTS users; DROP TABLE IF EXISTS notes");
      results.push(await notesOfUsers(db, ...each));
    }
    assertEquals(results, [[[1], [0], []], [[1], [0]], [[0], [1]], [[0], []], [[]]]);
  },
  { onEngine: false },
);

Deno.test("a foreign key pairs the stored values of keys with different mappings", async () => {
  await using db = orm.memory();
  const users = orm.table("users", { id: orm.integer().mapped(CELSIUS).primaryKey() });
  const notes = orm.table("notes", {
    a: orm.integer().references(() => users.id),
    b: orm.integer(),
  }, (t) => ({ foreignKeys: [{ columns: [t.b], references: () => [users.id] }] }));
  await db.createTables(users, notes);
  await db.script("INSERT INTO users VALUES (1), (274)");
  await db.insert(notes).values({ a: 274, b: 274 }).run();

  const schema = new orm.Schema({ users, notes, copies: orm.alias(users, "copies") }, {
    notes: {
      first: orm.many("users", { from: "a", to: "id" }),
      second: orm.many("users", { from: "b", to: "id" }),
      third: orm.many("copies", { from: "a", to: "id" }),
    },
  });
  const note = await schema.first(db, "notes", {
    with: { first: true, second: true, third: true },
  });
  assertEquals([note.first, note.second, note.third].map((rows) => rows.map(({ id }) => id)), [
    [1],
    [1],
    [1],
  ]);
});

Deno.test("on SQLite, a relation from a number finds the texts that a join finds", async () => {
  await using db = orm.memory();
  assertEquals(await notesOfUsers(db, [orm.integer(), orm.text()], [1, 2], ["1", "02"]), [[0], [
    1,
  ]]);
});

postgresTest(
  "on PostgreSQL, a parent's key may be too large for the type of its reference",
  async () => {
    await using db = orm.postgres(await cluster.createDatabase());
    const keys = [orm.integer(), orm.integer().databaseType("smallint")];
    assertEquals(await notesOfUsers(db, keys, [1, 70_000], [1]), [[0], []]);
  },
);

postgresTest("a relation takes at most one statement for everyday keys", async () => {
  const url = await cluster.createDatabase();
  const cases = [
    [orm.integer(), [1, 2]],
    [orm.integer().mapped(WRAPPERS.open), [{ stored: 1 }, { stored: 2 }]],
    [orm.uuid(), [crypto.randomUUID(), crypto.randomUUID()]],
    [orm.text(), ["ada", "Ada", "éva"]],
    [orm.text().databaseType("char(2)"), ["de", "fr"]],
  ];

  const counts = [];
  for (const [key, keys] of cases) {
    let selects = 0;
    const log = ({ text }) => selects += Number(/^(?:SELECT|WITH)/.test(text));
    await using db = orm.postgres(url, { log });
    await db.script("DROP TABLE IF EXISTS users, notes");
    await notesOfUsers(db, [key, key], keys, keys);
    counts.push(selects);
  }
  assertEquals(counts, [1, 1, 1, 2, 2]);
});

// @ts-nocheck: tests need no type annotations
/** Ordinary slips and accidents must not lose, leak or change data. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { exposedPaths, temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { surviveRejections } from "../../_internal/testing/rejections.ts";
import { until } from "../../_internal/testing/until.ts";
import {
  add,
  coalesce,
  DatabaseError,
  eq,
  excluded,
  gt,
  insertSchema,
  integer,
  isNotNull,
  isNull,
  json,
  jsonContains,
  jsonGet,
  or,
  placeholder,
  raw,
  sql,
  sqlite,
  table,
  text,
  timestamp,
} from "../mod.ts";
import { migrateUp } from "../migrations.ts";
import { databaseTest } from "../testdata/databases.ts";

const names = table("names", { name: text().unique() });
const codeOf = (work) => work.then(() => "done", (error) => error.code);

ifAllowed.test("SQLite's new files are private, and a backup replaces only if asked", async () => {
  using folder = temporaryFolder();
  await using db = sqlite(`${folder.path}/app.db`);
  await db.createTables(names);
  const copy = `${folder.path}/copy.db`;
  await db.backup(copy);
  assertEquals(exposedPaths(folder.path), []);

  await db.insert(names).values({ name: "Ada" });
  await assertRejects(() => db.backup(copy), DatabaseError, "replace: true");
  await db.backup(copy, { replace: true });
  await using saved = sqlite(copy);
  assertEquals(await saved.select().from(names).count(), 1);
});

ifAllowed.test("SQLite refuses writes once its file is deleted", async () => {
  if (Deno.build.os === "windows") return;
  using folder = temporaryFolder();
  Deno.mkdirSync(`${folder.path}/data`);
  await using db = sqlite(`${folder.path}/data/app.db`);
  await db.createTables(names);
  await db.insert(names).values({ name: "Ada" });
  Deno.removeSync(`${folder.path}/data`, { recursive: true });

  const write = (session) => session.update(names).set({ name: "Ada" }).all().run();
  await until(async () => await codeOf(write(db)) === "other");
  await assertRejects(() => db.transaction(write), DatabaseError, "was deleted");
  await db.backup(`${folder.path}/saved.db`);
  await using saved = sqlite(`${folder.path}/saved.db`);
  assertEquals(await saved.select().from(names).find(), [{ name: "Ada" }]);
});

databaseTest("a write that is not awaited commits or fails with its transaction", async (db) => {
  await db.createTables(names);
  const add = (tx, name) => tx.insert(names).values({ name });
  await db.transaction(async (tx) => {
    await add(tx, "a");
    await tx.transaction((inner) => add(inner, "a").run()).catch(() => {});
    add(tx, "b").run().then(() => add(tx, "c"));
  });

  const slips = [
    (tx) => add(tx, "a").run(),
    (tx) => add(tx, "a").returning().firstOrThrow(),
    (tx) => add(tx, "a").prepare().run(),
    (tx) => tx.update(names).set({ name: "a" }).all().run(),
    (tx) => tx.run(sql`INSERT INTO names VALUES ('a')`),
    (tx) => tx.transaction((inner) => add(inner, "a").run()),
  ];
  for (const slip of slips) {
    const last = db.transaction(async (tx) => {
      await add(tx, "half");
      slip(tx);
    });
    assertEquals(await codeOf(last), "unique");
    const first = db.transaction(async (tx) => {
      slip(tx);
      for (const name of "vwxyz") await add(tx, name);
    });
    await assertRejects(() => first, DatabaseError);
  }
  assertEquals(await db.select().from(names).count(), 3);
});

databaseTest("the save of a row with an old version is stale", async (db) => {
  const notes = table(
    "notes",
    { text: text(), v: integer().notNull().default(1) },
    (t) => ({ version: t.v }),
  );
  await db.createTables(notes);
  const row = await db.insert(notes).values({}).returning().first();
  const save = (values) => db.update(notes).set(values).all();
  assertEquals(await save({ ...row, text: "first" }), 1);
  assertEquals(await codeOf(save({ ...row, text: "second" })), "stale");

  const prepared = save({ text: "third", v: placeholder("v") }).prepare();
  assertEquals(await codeOf(prepared.run({ v: 1 })), "stale");
  assertEquals(await prepared.run({ v: 2 }), 1);
  assertEquals(await save({ v: 4 }).where(eq(notes.v, 3)), 1);
  assertEquals(await db.select().from(notes).find(), [{ text: "third", v: 4 }]);
});

const versioned = table(
  "versioned",
  { id: integer().primaryKey(), text: text(), v: integer().default(1) },
  (t) => ({ version: t.v }),
);

databaseTest("an update refuses a version that the row has not reached", async (db) => {
  await db.createTables(versioned);
  const row = await db.insert(versioned).values({ id: 1 }).returning().first();
  const save = (v) => db.update(versioned).set({ ...row, text: "new", v }).all();
  const prepared = save(placeholder("v")).prepare();
  for (const run of [() => save(2).run(), () => save(50).run(), () => prepared.run({ v: 2 })]) {
    const error = await assertRejects(run, DatabaseError, "the version that was read");
    assertEquals(error.code, "bad_query");
  }
  assertEquals(await db.select().from(versioned).find(), [row]);

  assertEquals(await save(2).ifVersion(1), 1);
  assertEquals(await codeOf(save(2).ifVersion(1)), "stale");
  assertEquals(await save(3).where(raw("v = 2")), 1);
  assertEquals(await codeOf(save(3).where(raw("v = 2"))), "stale");
  assertEquals(await codeOf(save(9).where(eq(versioned.id, 2))), "stale");
});

databaseTest("an upsert always advances the version", async (db) => {
  await db.createTables(versioned);
  await db.insert(versioned).values({ id: 1, v: null });
  const upsert = (v) =>
    db.insert(versioned).values({ id: 1 }).onConflict({ columns: [versioned.id], set: { v } });
  const versions = [];
  for (const v of [undefined, 1, 1, excluded(versioned.v), versioned.v, null, 20]) {
    versions.push((await upsert(v).returning().first()).v);
  }
  assertEquals(versions, [1, 2, 3, 4, 5, 6, 20]);
  assertEquals((await upsert(placeholder("v")).returning().prepare().find({ v: 3 }))[0].v, 21);
});

databaseTest(
  "a write that fails in `forEach(async …)` rolls its transaction back",
  async (db) => {
    await db.createTables(names);
    const insert = (tx, name) => tx.insert(names).values({ name }).run();
    const attempt = (tx, name) => tx.transaction((inner) => insert(inner, name));
    const wrapped = (tx, name) =>
      attempt(tx, name).catch((cause) => Promise.reject(new Error("Cannot add", { cause })));

    using _listener = surviveRejections();
    try {
      for (const write of [insert, attempt, wrapped]) {
        for (const pauseMs of [undefined, 5]) {
          const work = db.transaction(async (tx) => {
            ["a", "a", "b"].forEach(async (name) => void await write(tx, name));
            await insert(tx, "last");
            if (pauseMs) await delay(pauseMs);
          });
          const error = await assertRejects(() => work);
          assert([error, error.cause].some((part) => part instanceof DatabaseError));
          assertEquals(await db.select().from(names).count(), 0);
        }
      }

      // This write has neither the transaction's handle nor an `await`.
      const slipped = db.transaction(async (tx) => {
        await insert(tx, "a");
        insert(db, "b");
      });
      await assertRejects(() => slipped, DatabaseError, "Refused to leave");
      assertEquals(await db.select().from(names).count(), 0);

      // An error that is handled late is still handled.
      await db.transaction(async (tx) => {
        const writes = ["a", "a", "b"].map(async (name) => await attempt(tx, name));
        await insert(tx, "last");
        await delay(5);
        await Promise.allSettled(writes);
      });
      assertEquals(await db.select().from(names).count(), 3);
    } finally {
      await delay(5);
    }
  },
);

databaseTest("an upsert that meets a soft-deleted row acts as an insert", async (db) => {
  const stock = table("stock", {
    key: text().primaryKey(),
    note: text(),
    qty: integer(),
    data: json(),
    at: timestamp(),
    goneAt: timestamp(),
  }, (t) => ({ softDelete: t.goneAt }));
  await db.createTables(stock);
  const old = { key: "k", note: "secret", qty: 5, data: [1], at: new Date(0), goneAt: null };
  const fresh = { key: "k", note: null, qty: 1, data: null, at: null, goneAt: null };
  const qty = excluded(stock.qty);
  const constants = { note: "set", qty: 9, data: { a: 1 }, at: new Date(9) };
  const cases = [
    [{ set: { qty: add(stock.qty, qty) } }, { qty: 6 }],
    [{ set: { note: coalesce(excluded(stock.note), stock.note) } }, {}],
    [{ set: { qty }, where: or(isNotNull(stock.goneAt), gt(qty, stock.qty)) }, {}],
    [{ set: { qty }, where: isNull(excluded(stock.goneAt)) }, { qty: 1 }],
    [{ set: constants }, constants],
    [{ set: { note: stock.qty } }, { note: "5" }],
  ];
  if (db.dialect.name === "postgres") {
    cases.push([{ set: { qty, at: sql`DEFAULT` } }, { qty: 1, at: null }]);
  }

  const upsert = (options) =>
    db.insert(stock).values({ key: "k", qty: 1 }).onConflict({ columns: [stock.key], ...options });
  for (const [options, changed] of cases) {
    await db.delete(stock).all().hard();
    await db.insert(stock).values(old);
    await upsert(options);
    assertEquals(await db.select().from(stock).find(), [{ ...old, ...changed }]);
    await db.delete(stock).all();
    assertEquals(await upsert(options), 1);
    assertEquals(await db.select().from(stock).find(), [fresh]);
  }

  await db.delete(stock).all();
  for (const where of [isNull(stock.goneAt), eq(stock.note, "another owner's")]) {
    assertEquals(await upsert({ set: { qty }, where }), 0);
  }
});

databaseTest("an upsert that deletes a row can be repeated", async (db) => {
  const items = table(
    "items",
    { id: integer().primaryKey(), name: text(), goneAt: timestamp() },
    (t) => ({ softDelete: t.goneAt }),
  );
  await db.createTables(items);
  const goneAt = new Date(9);
  await db.insert(items).values({ id: 1, name: "Tea" });

  const cases = [
    [{ id: 1 }, { goneAt }],
    [{ id: 1, goneAt }, { goneAt: excluded(items.goneAt) }],
    [{ id: 1, goneAt }, { name: "Tea" }],
  ];
  for (const [row, set] of [...cases, ...cases]) {
    await db.insert(items).values(row).onConflict({ columns: [items.id], set });
    const rows = await db.select().from(items).withDeleted().find();
    assertEquals(rows, [{ id: 1, name: "Tea", goneAt }]);
  }
});

const visitColumns = () => ({
  id: integer().primaryKey(),
  patient: text(),
  reason: text(),
  goneAt: timestamp(),
});

databaseTest("an upsert does not inherit the values of a soft-deleted row", async (db) => {
  const visits = table(
    "visits",
    { ...visitColumns(), slot: text().unique() },
    (t) => ({ softDelete: t.goneAt }),
  );
  await db.createTables(visits);
  await db.insert(visits).values({ slot: "9", patient: "Ada", reason: "private" });
  const bob = db.insert(visits).values({ slot: "9", patient: "Bob" });
  const reasonAfter = async (more) => {
    const set = { patient: excluded(visits.patient), ...more };
    return (await bob.onConflict({ columns: [visits.slot], set }).returning().first()).reason;
  };
  assertEquals(await reasonAfter({}), "private");
  await db.delete(visits).all();
  assertEquals(await reasonAfter({ goneAt: null }), "private");
  await db.delete(visits).all();
  await assertRejects(() => bob.run(), DatabaseError, "where: isNull(t.goneAt)");
  assertEquals(await reasonAfter({}), null);
});

databaseTest("a partial index frees the values of soft-deleted rows", async (db) => {
  const visits = table("visits", { ...visitColumns(), slot: text() }, (t) => ({
    softDelete: t.goneAt,
    indexes: [{ columns: [t.slot], unique: true, where: isNull(t.goneAt) }],
  }));
  await db.createTables(visits);
  const book = () => db.insert(visits).values({ slot: "9" }).run();
  await book();
  await db.delete(visits).all();
  await book();
  assert(!(await assertRejects(book, DatabaseError)).message.includes("soft-deleted"));
});

databaseTest("a `json()` column keeps the digits of 64-bit integers", async (db) => {
  const cards = table("cards", { data: json(), list: json().array() });
  await db.createTables(cards);
  await db.run(raw(`INSERT INTO cards (data) VALUES ('{"id": -1234567890123456789}')`));
  const numbers = [1e21, 2 ** 60, 1.2345678901234567e30, 0.1 + 0.2, "1234567890123456789"];
  const { data } = await db.select().from(cards).first();
  await db.update(cards).set({ data: { ...data, numbers }, list: [data] }).all();
  const id = -1234567890123456789n;
  assertEquals(await db.select().from(cards).find(), [{ data: { id, numbers }, list: [{ id }] }]);

  const { validate } = insertSchema(cards)["~standard"];
  assertEquals(validate({ data: [{ id: Number(id) }] }).issues?.length, 1);
  assertEquals(validate({ data: [{ id }, 6.02e23] }).issues, undefined);
});

databaseTest("a `json()` column tells a `bigint` from a large number", async (db) => {
  const cards = table("cards", { data: json(), list: json().array() });
  await db.createTables(cards);
  const bigints = [1234567890547082200n, 2n ** 53n, -(10n ** 18n), 10n ** 21n, 10n ** 400n];
  const numbers = [2 ** 53, -(2 ** 60), 1e18, 1e21, 6.02e23, Number.MAX_VALUE, 2 ** 53 - 1];
  const cases = [...[...bigints, ...numbers].map((same) => [same, same]), [5n, 5], [-0n, 0]];
  for (const [written, read] of cases) {
    await db.delete(cards).all();
    await db.insert(cards).values({ data: { n: written, a: "1e+21" }, list: [written] });
    const data = { a: "1e+21", n: read };
    assertEquals(await db.select().from(cards).find(), [{ data, list: [read] }]);

    const part = db.select({ n: jsonGet(cards.data, "n"), data: cards.data }).from(cards);
    assertEquals(await part.find(), [{ n: read, data }]);
    assertEquals(await part.distinct().find(), [{ n: read, data }]);
    assertEquals(await part.where(jsonContains(cards.data, { n: written })).count(), 1);
    assertEquals(await part.where(eq(cards.data, data)).count(), 1);
  }

  // A number with an exponent, as `JSON.stringify()` writes it.
  await db.update(cards).set({ data: raw(`'[6.02e+23]'`) }).all();
  assertEquals((await db.select().from(cards).first()).data, [6.02e23]);
});

Deno.test("a migration's `PRAGMA` ends with it, unless the file keeps it", async () => {
  const pragmas = `PRAGMA ignore_check_constraints = ON; pragma main."recursive_triggers"(1);
    PRAGMA case_sensitive_like = ON; PRAGMA busy_timeout = 1;`;
  const state = raw(`SELECT *, 'a' LIKE 'A' AS folds FROM pragma_ignore_check_constraints,
    pragma_recursive_triggers, pragma_busy_timeout, pragma_synchronous, pragma_query_only`);
  const texts = [
    [pragmas, "done"],
    [`${pragmas} SELECT * FROM absent;`, "missing_table"],
    [`-- no transaction\nPRAGMA synchronous = OFF; ${pragmas}`, "done"],
  ];
  for (const [text, outcome] of texts) {
    await using db = sqlite(":memory:");
    const before = await db.query(state);
    const up = `${text} PRAGMA user_version = 7;`;
    assertEquals(await codeOf(migrateUp(db, [{ name: "0001_import", up }])), outcome);
    assertEquals(await db.query(state), before, up);
    const [{ user_version }] = await db.query(sql`PRAGMA user_version`);
    assertEquals(user_version, outcome === "done" ? 7 : 0);
  }
});

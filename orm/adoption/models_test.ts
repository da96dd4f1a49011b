// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { running } from "../migrations/tests/_test_untouched.ts";
import * as orm from "../mod.ts";
import { generateMigration } from "../migrations.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";
import { Project } from "./_test_project.ts";

const { gt, lt, memory, open, sql } = orm;

const HOUR_MS = 3_600_000;
const DATED = `CREATE TABLE t (id TEXT PRIMARY KEY, at DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP);
  CREATE INDEX t_at ON t (at);`;
const OLD_TIMES = { offset: "'2020-01-02T09:42:58.703+00:00'", milliseconds: "1577958178703" };

/** The distinct forms of a column's stored values. */
async function formsOf(db, column = sql`at`) {
  const rows = await db.query(sql`SELECT quote(${column}) AS stored FROM t`);
  return [...new Set(rows.map(({ stored }) => stored.replaceAll(/\d/g, "9")))];
}

async function introspectScript(script, ...flags) {
  using folder = temporaryFolder();
  const url = `sqlite:${folder.path}/a.db`;
  await using db = open(url);
  await db.script(script);
  return (await running("introspect", url, ...flags)).output;
}

for (const [format, old] of Object.entries(OLD_TIMES)) {
  const form = old.replaceAll(/\d/g, "9");

  Deno.test(`Every insert writes a default time as ${format}, and a purge keeps it`, async () => {
    await using db = memory();
    await db.script(`${DATED} INSERT INTO t VALUES ('old', ${old})`);
    const [t] = (await Project.adopt(db)).tables;

    await db.insert(t).values({ id: "new" }).run();
    await db.insert(t).values([{ id: "given", at: new Date() }, { id: "second" }]).run();
    await db.insert(t).values({ id: orm.placeholder("id") }).prepare().run({ id: "prepared" });
    await db.insert(t).select(db.select({ id: sql`'copy'` }).from(t).limit(1)).run();
    assertEquals(await formsOf(db), [form]);

    const purge = db.delete(t).where(lt(t.at, new Date(Date.now() - HOUR_MS)));
    assertEquals(await purge.returning({ id: t.id }).find(), [{ id: "old" }]);
  });

  Deno.test(`Setting a column to itself brings all its times to ${format}`, async () => {
    await using db = memory();
    await db.script(`${DATED} INSERT INTO t VALUES (1, ${old}), (2, CURRENT_TIMESTAMP)`);
    const [t] = (await Project.adopt(db)).tables;

    await db.update(t).set({ at: t.at }).all();
    assertEquals(await formsOf(db), [form]);
  });

  Deno.test(`A migration fills existing rows with times as ${format}`, async () => {
    await using db = memory();
    await db.script(`${DATED.replace("NOT NULL", "")} INSERT INTO t VALUES (1, ${old}), (2, NULL)`);
    const project = await Project.adopt(db);

    project.edit(/at: (.*),/, "at: $1.notNull(), added: $1,");
    await project.migrate();
    assertEquals([await formsOf(db), await formsOf(db, sql`added`)], [[form], [form]]);
  });

  ifAllowed.test(`\`introspect\` guesses ${format} for mixed and empty columns`, async () => {
    const output = await introspectScript(`${DATED} CREATE TABLE empty (at DATETIME);
      INSERT INTO t VALUES (1, ${old}), (2, CURRENT_TIMESTAMP)`);
    assertEquals(output.split(`at: timestamp({ format: "${format}" })`).length, 3);
    assertMatch(output, /Guessed .* --date-format .*\n {2}t\.at\n {2}empty\.at/);
  });

  Deno.test(`An upsert finds the ${format} that was written to an empty table`, async () => {
    await using db = memory();
    await db.script("CREATE TABLE t (at DATETIME UNIQUE); CREATE TABLE _prisma_migrations (id)");
    const [t] = (await Project.adopt(db, format === "offset" ? {} : { dateFormat: format })).tables;

    await db.script(`INSERT INTO t VALUES (${old})`);
    const at = new Date(Number(OLD_TIMES.milliseconds));
    await db.insert(t).values({ at }).onConflict({ columns: [t.at], set: { at } }).run();
    assertEquals(await db.select().from(t).find(), [{ at }]);
  });
}

for (const [rows, deleted] of [[101, 1], [500, 50], [500, 300]]) {
  Deno.test(`A comparison notices a reused rowid among ${deleted} of ${rows} rows`, async () => {
    await using db = memory();
    const fill = (from) =>
      `WITH RECURSIVE n (i) AS (SELECT ${from} UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
      INSERT INTO t SELECT i, 1577958178703 + ${from} FROM n WHERE i <= ${rows}`;
    await db.script(DATED + fill(1));
    const [t] = (await Project.adopt(db)).tables;
    const future = () => db.select().from(t).where(gt(t.at, new Date("2100-01-01"))).find();
    assertEquals(await future(), []);

    await db.script(`DELETE FROM t WHERE rowid > ${rows - deleted};
      INSERT INTO t (id) VALUES ('new'); ${fill(rows - deleted + 2)}`);
    assertEquals(await future(), []);
  });
}

ifAllowed.test("`introspect` names what columns may mean, and who filled them", async () => {
  const script = `CREATE TABLE t (id text PRIMARY KEY, createdAt integer, updatedAt integer,
    done integer DEFAULT false, tags text, size integer);
    INSERT INTO t VALUES ('a', 1577958178, 1577958178703, 1, '[1]', 1073741824)`;

  const plain = await introspectScript(script);
  assertStringIncludes(plain, "createdAt: integer()");
  assertStringIncludes(plain, '--dates or write timestamp({ format: "seconds" }):\n  t.createdAt');
  assertMatch(plain, /boolean\(\).*\n {2}t\.done/);
  assertMatch(plain, /json\(\).*\n {2}t\.tags/);
  assertMatch(plain, /crypto\.randomUUID.*\n {2}t\.id/);
  assert(!plain.includes("t.size"));

  const dated = await introspectScript(script, "--dates");
  assertStringIncludes(dated, 'updatedAt: timestamp({ format: "milliseconds" })');
  assertStringIncludes(dated, ".onUpdateWith(() => new Date()):\n  t.updatedAt");
  assertStringIncludes(dated, ".defaultWith(() => new Date()):\n  t.createdAt");
  assertStringIncludes(await introspectScript(script, "--date-format", "unix"), "one of iso");
});

serverTest("`introspect --dates` gives a Date for a plain timestamp", async () => {
  const url = await cluster.createDatabase();
  await using db = open(url);
  await db.script(`CREATE TABLE t (at timestamp, name text); INSERT INTO t VALUES ('2020-01-02');
    CREATE SCHEMA drizzle; CREATE TABLE drizzle.__drizzle_migrations (id serial)`);

  const { output } = await running("introspect", url);
  assertStringIncludes(output, "For a Date, add --dates:\n  t.at");
  assertStringIncludes(output, "No model for the table drizzle.__drizzle_migrations");
  assertStringIncludes((await running("introspect", url, "--dates")).output, "at: timestamp()");

  const project = await Project.adopt(db, { dates: true });
  assertEquals((await db.select().from(project.tables[0]).first()).at, new Date("2020-01-02"));
  assertEquals(await project.differences(), []);
});

serverTest("The JSON functions work on a column of type json", async () => {
  await using db = open(await cluster.createDatabase());
  await db.script(`CREATE TABLE t (data json); INSERT INTO t VALUES ('{"n": 2, "list": [1]}')`);
  const [t] = (await Project.adopt(db)).tables;

  const row = await db.select({
    number: orm.jsonNumber(t.data, "n"),
    length: orm.jsonLength(orm.jsonGet(t.data, "list")),
    contains: orm.jsonContains(t.data, { n: 2 }),
    text: orm.jsonText(t.data, "n"),
    has: orm.jsonHas(t.data, "n"),
  }).from(t).first();
  assertEquals(row, { number: 2, length: 1, contains: true, text: "2", has: true });
});

serverTest("A stored check with plain JSON functions needs no migration", async () => {
  await using db = open(await cluster.createDatabase());
  const up = `CREATE TABLE t (data jsonb, CONSTRAINT has CHECK (data @> '[1]'), CONSTRAINT short
    CHECK (CASE jsonb_typeof(data) WHEN 'array' THEN jsonb_array_length(data) END < 3))`;
  const t = orm.table("t", { data: orm.json() }, ({ data }) => ({
    checks: { has: orm.jsonContains(data, [1]), short: lt(orm.jsonLength(data), 3) },
  }));
  const history = [{ name: "0001_start", up, down: "" }];
  assertEquals(await generateMigration(history, [t], "next", {}, db), undefined);
});

databaseTest("Introspected relations follow foreign keys and join tables", async (db) => {
  await db.script(`CREATE TABLE users (id int PRIMARY KEY, boss int REFERENCES users);
    CREATE TABLE profiles (user_id int UNIQUE REFERENCES users);
    CREATE TABLE posts (id int PRIMARY KEY, author_id int NOT NULL REFERENCES users,
      editor_id int REFERENCES users, editor text);
    CREATE TABLE category (id int PRIMARY KEY);
    CREATE TABLE _links (a int REFERENCES posts, b int REFERENCES category, PRIMARY KEY (a, b));
    CREATE TABLE one (a int, b int, FOREIGN KEY (a, b) REFERENCES _links);
    INSERT INTO users VALUES (1, NULL), (2, 1); INSERT INTO profiles VALUES (1);
    INSERT INTO posts VALUES (5, 1, 2, ''); INSERT INTO category VALUES (9);
    INSERT INTO _links VALUES (5, 9); INSERT INTO one VALUES (5, 9)`);
  const { schema } = (await Project.adopt(db, { relations: true })).models;

  const ids = { columns: ["id"] };
  const author = { ...ids, with: { profile: true, users: ids, postsByEditor: ids } };
  const related = {
    author,
    editorByEditorId: ids,
    categories: true,
    links: { with: { ones: true } },
  };
  assertEquals(await schema.first(db, "posts", { ...ids, with: related }), {
    id: 5,
    author: { id: 1, profile: { user_id: 1 }, users: [{ id: 2 }], postsByEditor: [] },
    editorByEditorId: { id: 2 },
    categories: [{ id: 9 }],
    links: [{ a: 5, b: 9, ones: [{ a: 5, b: 9 }] }],
  });
});

ifAllowed.test("`introspect` names the text columns that it takes for dates", async () => {
  const output = await introspectScript(`CREATE TABLE t (iso text, plain text, typed DATETIME);
    CREATE TABLE recorded ( /* kinds v2 */ "at" /* kind: timestamp */ TEXT);
    INSERT INTO t VALUES ('2020-01-02T09:42:58.703Z', CURRENT_TIMESTAMP, CURRENT_TIMESTAMP);
    INSERT INTO recorded SELECT iso FROM t`);

  assertMatch(output, /For a string, write text\(\):\n {2}t\.iso\n {2}t\.plain(?!\n {2})/);
});

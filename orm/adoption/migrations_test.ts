// @ts-nocheck: tests need no type annotations
// Slow: it replays migrations in the SQL engine.
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { running } from "../migrations/tests/_test_untouched.ts";
import * as orm from "../mod.ts";
import {
  adoptDatabase,
  introspect,
  migrateUp,
  modelSource,
  pushSchema,
  writeMigration,
} from "../migrations.ts";
import { cluster, postgresTest, serverTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";
import { Project } from "./_test_project.ts";

const { DatabaseError, memory, open, sql, table, text } = orm;

const byHand = (...texts) => texts.map((up, at) => ({ name: `000${at + 1}_hand`, up, down: "" }));

const INDEXES = [
  "`users_email` ON `users` (`email`)",
  "[users_email] ON [users] ([email])",
  "users_email\n  on USERS(email)",
  '`users_email` ON `users` (`email`) WHERE "users"."name" <> \'\'',
];
for (const index of INDEXES) {
  Deno.test(`A rebuild keeps the index ${JSON.stringify(index)}`, async () => {
    await using db = memory();
    await db.script("CREATE TABLE `users` (`id` integer PRIMARY KEY, `email` text, `name` text)");
    await db.script(`CREATE UNIQUE INDEX ${index}`);
    const project = await Project.adopt(db);

    project.edit("name: text()", "$&.notNull()");
    await project.migrate();
    await project.down();
    await project.up();
    assertEquals([...(await introspect(db)).tables.get("users").indexes.keys()], ["users_email"]);
  });
}

for (const age of ['"users"."age"', "users.age", "`users`.age", 'main.Users."age"']) {
  Deno.test(`A rebuild keeps a check on ${age}`, async () => {
    await using db = memory();
    await db.script(`CREATE TABLE users (age int, name text, CONSTRAINT born CHECK(${age} > 0.5))`);
    const project = await Project.adopt(db);

    project.edit("name: text()", "$&.notNull()");
    await project.migrate();
    await project.down();
    await assertRejects(() => db.script("INSERT INTO users VALUES (0, '')"), DatabaseError, "born");
  });
}

databaseTest("A model whose name starts with an underscore is created and reverted", async (db) => {
  const project = new Project(db, 'export const links = table("_links", { a: text() });', []);
  assertEquals((await project.differences()).length, 1);

  await project.migrate();
  assertEquals(await db.hasTable(project.models.links), true);
  await project.down();
  assertEquals(await db.hasTable(project.models.links), false);
});

const POSTS = "CREATE TABLE posts (id text PRIMARY KEY, title text);";
const JOIN_TABLE = `CREATE TABLE "_PostToTag" ("A" text NOT NULL REFERENCES posts (id), "B" text);`;

databaseTest("A join table is in the baseline, and stays without a model", async (db) => {
  await db.script(`${POSTS} ${JOIN_TABLE} CREATE TABLE _prisma_migrations (id text)`);
  const project = await Project.adopt(db);
  assertStringIncludes(project.migrations[0].up, "_PostToTag");
  assert(!project.migrations[0].up.includes("_prisma_migrations"));

  project.edit(/export const _PostToTag[^]*/, "");
  assertEquals(await pushSchema(db, project.tables, { allowLoss: true }), []);

  project.edit("title: text()", "$&.notNull()");
  const { up, down } = await project.migrate();
  assert(!(up + down).includes("_PostToTag"), up + down);
});

databaseTest("A baseline that lacks a join table can be completed", async (db) => {
  await db.script(POSTS + JOIN_TABLE);
  const baseline = await adoptDatabase(db, byHand(POSTS));
  const project = new Project(db, modelSource(await introspect(db)), baseline);
  const added = await project.generate();
  project.migrations.push(added);

  assertEquals(await adoptDatabase(db, project.migrations, "", { through: added.name }), [
    added,
  ]);
  assertEquals([await project.up(), await project.differences()], [[], []]);
});

async function collationsOf(db, name) {
  return (await introspect(db)).tables.get(name).columns.map(({ collation }) => collation);
}

serverTest("A new reference takes its key's collation, and an old one keeps its own", async () => {
  await using db = open(await cluster.createDatabase());
  await db.script(`CREATE TABLE users (id text PRIMARY KEY);
    CREATE TABLE posts (old text COLLATE "C" REFERENCES users, plain text COLLATE "C")`);
  const project = await Project.adopt(db);
  assertEquals(await project.generate(), undefined);

  const reference = "text().references(() => users.id)";
  project.edit("plain: text()", `plain: ${reference}, editor: ${reference}, note: text()`);
  project.source += `export const likes = table("likes", { fan: ${reference} });`;
  await project.migrate();
  assertEquals(await collationsOf(db, "posts"), ['"C"', undefined, undefined, undefined]);
  assertEquals(await collationsOf(db, "likes"), [undefined]);
  assertEquals(await project.differences(), []);

  await project.down();
  assertEquals(await collationsOf(db, "posts"), ['"C"', '"C"']);
});

serverTest("`createTables()` gives a reference the collation that its key declares", async () => {
  await using db = open(await cluster.createDatabase());
  const users = table("users", { id: text().collate("C").primaryKey() });
  await db.createTables(users, table("posts", { editor: text().references(() => users.id) }));
  assertEquals(await collationsOf(db, "posts"), ['"C"']);
});

serverTest("A down file without a way back says why, and leaves other columns alone", async () => {
  await using db = open(await cluster.createDatabase());
  await db.script(`CREATE TYPE role AS ENUM ('USER'); CREATE TABLE other (name text NOT NULL);
    CREATE TABLE users (role role, code text NOT NULL, nick text NOT NULL)`);
  const project = await Project.adopt(db);

  project.edit('"USER"', '"USER", "ADMIN"');
  assertEquals((await project.migrate()).down.match(/ALTER .*/g), null);
  await assertRejects(() => project.down(), DatabaseError, "Cannot take ADMIN from the type role");

  project.edit(/code: .*\n {2}nick/, "alias");
  const { down } = await project.migrate({ columns: { "users.nick": "alias" } });
  assert(!down.includes("DROP NOT NULL"), down);
  await assertRejects(() => project.down(), DatabaseError, "Cannot add users.code");
});

for (
  const later of ["UPDATE posts SET title = 'new'", "ALTER TABLE posts ADD body DEFAULT 'new'"]
) {
  ifAllowed.test(`\`adopt --through\` leaves a later ${later.split(" ")[0]} pending`, async () => {
    using folder = temporaryFolder();
    const url = `sqlite:${folder.path}/a.db`;
    const migrate = async (...args) =>
      (await running("migrate", ...args, "--dir", folder.path, "--database", url)).output;
    await using db = open(url);
    await db.script(`${POSTS} INSERT INTO posts VALUES ('a', 'old')`);
    for (const migration of byHand(POSTS, later)) await writeMigration(folder.path, migration);

    assertStringIncludes(await migrate("adopt", "--through", "0001"), "no such migration");
    assertEquals(await migrate("adopt", "--through", "0001_hand"), "adopted 0001_hand");
    assertEquals(await migrate("up"), "applied 0002_hand");
    assertEquals((await db.run(sql`SELECT * FROM posts`)).rows[0].at(-1), "new");
  });
}

const ROLE_CHANGES = [
  "SET ROLE pg_monitor;",
  "SET LOCAL ROLE pg_monitor;",
  "SELECT set_config('role', 'pg_monitor', false);",
  "SET SESSION AUTHORIZATION pg_monitor;",
  "-- no transaction\nSET ROLE pg_monitor;",
  "SET ROLE pg_monitor; COMMIT;",
];
postgresTest("A migration's role lasts to its end, and no longer", async () => {
  for (const change of ROLE_CHANGES) {
    await using db = open(await cluster.createDatabase());
    await db.script("GRANT ALL ON SCHEMA public TO pg_monitor");
    await migrateUp(db, byHand(`${change} CREATE TABLE a (); SELECT 1;`, "CREATE TABLE b ()"));

    const { rows } = await db.run(
      sql`SELECT tableowner FROM pg_tables WHERE tablename IN ('a', 'b') ORDER BY tablename`,
    );
    assertEquals(rows.flat(), ["pg_monitor", cluster.user], change);
  }
});

async function alterOutsideTables(db, start = "") {
  await db.script("CREATE TABLE jobs (id int, old int); CREATE TABLE logs (id int)");
  const migrations = byHand(
    `${start} ALTER TABLE jobs ADD COLUMN tries int; CREATE INDEX by_tries ON jobs (tries);
    UPDATE jobs SET tries = old; ALTER TABLE jobs DROP COLUMN old;`,
    "ALTER TABLE logs RENAME TO events; ALTER TABLE events ADD COLUMN at int;",
  );
  const project = new Project(db, 'export const tags = table("tags", { a: text() });', migrations);
  const changes = async () => (await project.generate()).up.match(/\w+ TABLE \S+/g);
  assertEquals(await changes(), ['CREATE TABLE "tags"']);

  await project.up();
  assertEquals(await changes(), ['CREATE TABLE "tags"']);

  project.source = modelSource(await introspect(db)) + project.source;
  await project.migrate();
  assertEquals(await project.differences(), []);

  migrations.push({ name: "0004_typo", up: "ALTER TABLE jbos ADD COLUMN a int", down: "" });
  await assertRejects(() => project.generate(), DatabaseError, "jbos");
}

databaseTest("`generate` accepts changes to tables that were made outside", alterOutsideTables);

postgresTest(
  "`generate` accepts changes to outside tables when the server replays them",
  async () => {
    await using db = open(await cluster.createDatabase());
    await alterOutsideTables(db, "CREATE DOMAIN odd AS int CHECK (VALUE NOT BETWEEN 1 AND 2);");
  },
);

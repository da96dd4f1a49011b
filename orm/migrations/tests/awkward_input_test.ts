/** Files and databases that the commands once misread in silence, or refused. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { existsSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { EngineServer } from "../../../servers/postgres/mod.ts";
import {
  DatabaseError,
  integer,
  memory,
  open,
  raw,
  sql,
  table,
  tableWith,
  text,
} from "../../mod.ts";
import {
  adoptDatabase,
  checkSchema,
  describeMigrations,
  describeModels,
  diffSchemas,
  generateMigration,
  mergeMigrations,
  migrateUp,
} from "../../migrations.ts";
import { cluster, postgresTest, serverTest } from "../../postgres/_test_cluster.ts";
import { modelsIn, sourceOf } from "../../testdata/round_trip.ts";
import { running } from "./_test_untouched.ts";

const IMPORT = `import { table, text } from "${import.meta.resolve("../../mod.ts")}";\n`;

ifAllowed.test("`migrate check` fails on a file that looks like a migration and is skipped", async () => {
  using folder = temporaryFolder();
  const dir = `${folder.path}/migrations`;
  const migrate = (command: string) =>
    running("migrate", command, "--dir", dir, "--database", `sqlite:${folder.path}/a.db`);
  Deno.mkdirSync(`${dir}/0002_b`, { recursive: true });
  for (const file of ["0001_a.up.sql", "seed.sql", "README.md", "0002_c.up.sql.replaced"]) {
    Deno.writeTextFileSync(`${dir}/${file}`, "SELECT 1");
  }
  await migrate("up");
  assertEquals((await migrate("check")).code, 0);

  for (const file of ["0002_b.up.sql.txt", "0002_b.up.pgsql", "0002_b/up.sql", "0002_b.sql"]) {
    Deno.writeTextFileSync(`${dir}/${file}`, "SELECT 1");
    assertEquals(await migrate("check"), {
      code: 1,
      output: `skipped ${dir}/${file}: a migration needs a file named NAME.up.sql`,
    });
    assertEquals((await migrate("up")).code, 0);
    Deno.removeSync(`${dir}/${file}`);
  }
});

ifAllowed.test("`migrate generate` refuses models with conflict markers or in Latin-1 (Deno)", async () => {
  const marker = (character: string) => character.repeat(7);
  const conflict = [
    `${IMPORT}export const t = table("t", {`,
    ...[`${marker("<")} HEAD`, "a: text(),", marker("="), "b: text(),", `${marker(">")} other`],
    "});",
  ].join("\n");
  const cases = [
    [conflict, 1, "line 3 starts a merge conflict"],
    [`${IMPORT}export const t = table("t", { a: text().default("Zoë") });`, 1, "not UTF-8"],
    [`${IMPORT}// By Zoë\nexport const t = table("t", { a: text() });`, 1, "not UTF-8"],
    [`${IMPORT}export const t = table("t", { a: text() });`, 0, "Wrote"],
  ] as const;

  for (const [source, code, message] of cases) {
    for (const entry of ["tables.ts", "models.ts"]) {
      using folder = temporaryFolder();
      const latin1 = Uint8Array.from(source, (character) => character.charCodeAt(0));
      Deno.writeFileSync(`${folder.path}/tables.ts`, latin1);
      Deno.writeTextFileSync(`${folder.path}/models.ts`, 'export * from "./tables.ts";');
      const flags = ["--models", `${folder.path}/${entry}`, "--dir", `${folder.path}/migrations`];
      const result = await running("migrate", "generate", "start", ...flags);
      assertStringIncludes(result.output, message);
      assertEquals(result.code, code);
    }
  }
});

Deno.test("A rename may use the models' spelling of a column", async () => {
  const snake = tableWith({ casing: "snake_case" });
  const first = await generateMigration([], [snake("rooms", { hourlyRate: integer() })], "start");
  for (const [old, name] of [["hourlyRate", "baseRate"], ["hourly_rate", "base_rate"]]) {
    const models = [snake("rooms", { baseRate: integer() })];
    const renames = { columns: { [`rooms.${old}`]: name! } };
    const { up, down } = (await generateMigration([first!], models, "rate", renames))!;
    assertEquals([up, down], [
      '-- generated v1: for sqlite\nALTER TABLE "rooms" RENAME COLUMN "hourly_rate" TO "base_rate";\n',
      'ALTER TABLE "rooms" RENAME COLUMN "base_rate" TO "hourly_rate";\n',
    ]);
  }
});

serverTest("A unique constraint with options that models cannot declare stays", async () => {
  await using db = open(await cluster.createDatabase());
  const seats = table("seats", { place: integer(), name: text() });
  const up = `CREATE TABLE seats (place bigint UNIQUE DEFERRABLE INITIALLY DEFERRED,
    name text COLLATE "C", UNIQUE (name) INCLUDE (place))`;
  const migrations = [{ name: "0001_seats", up, down: "" }];
  await migrateUp(db, migrations);
  assertEquals(await generateMigration(migrations, [seats], "nothing", {}, db), undefined);
  assertEquals((await checkSchema(db, [seats])).statements, []);
});

ifAllowed.test("A SQLite database with strings in double quotes is adopted and rebuilt (Deno)", async () => {
  using folder = temporaryFolder();
  const old = new DatabaseSync(`${folder.path}/a.db`, { enableDoubleQuotedStringLiterals: true });
  old.exec(`CREATE TABLE "jobs" (n INTEGER, s TEXT CHECK ("s" IN ("new","it's done")), "next" TEXT);
    CREATE INDEX "fresh" ON "jobs" (n) WHERE s = "new"; INSERT INTO jobs VALUES (1, 'new', NULL)`);
  old.close();

  await using db = open(`sqlite:${folder.path}/a.db`);
  const history = await adoptDatabase(db, []);
  assertStringIncludes(history[0]!.up, `CHECK ("s" IN ('new','it''s done')), "next" TEXT`);
  const source = await sourceOf(db);
  assertEquals(await generateMigration(history, await modelsIn(source), "nothing"), undefined);

  const models = await modelsIn(source.replace("n: integer()", "n: integer().notNull()"));
  history.push((await generateMigration(history, models, "required"))!);
  await using fresh = memory();
  for (const target of [db, fresh]) {
    await migrateUp(target, history);
    assertEquals((await checkSchema(target, models)).statements, []);
  }
});

ifAllowed.test("A trial of SQLite's migrations writes to no file that they name", async () => {
  using folder = temporaryFolder();
  await using archive = open(`sqlite:${folder.path}/archive.db`);
  await archive.script("CREATE TABLE log (n INTEGER); INSERT INTO log VALUES (1)");
  const up = `-- no transaction
    ATTACH DATABASE '${folder.path}/archive.db' AS archive; DELETE FROM archive.log;
    CREATE TABLE copied AS SELECT * FROM archive.log; DETACH archive;
    VACUUM INTO '${folder.path}/backup.db';`;

  const { tables } = await describeMigrations([{ name: "0001_move", up, down: "" }]);
  assertEquals([...tables.keys()], ["copied"]);
  assertEquals(await archive.query(sql`SELECT n FROM log`), [{ n: 1 }]);
  assertEquals(existsSync(`${folder.path}/backup.db`), false);
});

ifAllowed.test("`introspect` names the views and tables for which it writes no model", async () => {
  using folder = temporaryFolder();
  const url = `sqlite:${folder.path}/a.db`;
  await using db = open(url);
  await db.script(`CREATE TABLE t (n INTEGER); CREATE VIEW v AS SELECT n FROM t;
    CREATE TABLE __proto__ (n INTEGER)`);
  assertEquals((await running("introspect", url)).output.match(/^No model .*/gm), [
    "No model for the view v; migrations leave it as it is.",
  ]);
});

ifAllowed.test("`introspect` names the schemas whose tables it leaves out", async () => {
  await using server = await EngineServer.start({ port: 0, password: "secret" });
  const url = `postgres://postgres:secret@127.0.0.1:${server.port}/postgres`;
  await using db = open(url);
  await db.script(`CREATE SCHEMA billing; CREATE TABLE billing.invoices (n int);
    CREATE SCHEMA vacant; CREATE TABLE users (n int)`);
  const named = async (...flags: string[]) =>
    (await running("introspect", url, ...flags)).output.match(/^No models .*?\./gm);

  assertEquals(await named(), ["No models for the schema billing: add --schema billing."]);
  assertEquals(await named("--schema", "billing"), null);
});

Deno.test("Renames with an unknown key are refused, since the column would be dropped", async () => {
  const before = table("users", { id: integer().primaryKey(), age: integer() });
  const after = table("users", { id: integer().primaryKey(), years: integer() });
  const history = [(await generateMigration([], [before], "init"))!];
  const schema = await describeModels([before]);
  const mistakes = [
    [{ "users.age": "years" }, '{ columns: { "users.age": "years" } }'],
    [{ users: "people" }, '{ tables: { "users": "people" } }'],
    [{ column: { "users.age": "years" } }, '{ columns: { "table.old": "new" } }'],
    [{ columns: { users: { age: "years" } } }, '{ columns: { "table.old": "new" } }'],
    [{ columns: new Map([["users.age", "years"]]) }, '{ columns: { "table.old": "new" } }'],
    ["users.age=years", '{ columns: { "table.old": "new" } }'],
  ] as [never, string][];
  for (const [renames, advice] of mistakes) {
    for (const make of [generateMigration, mergeMigrations]) {
      await assertRejects(() => make(history, [after], "next", renames), DatabaseError, advice);
    }
    await assertRejects(() => diffSchemas(schema, schema, renames), DatabaseError, advice);
  }
});

postgresTest("A replayed guard sees the server's roles and extensions", async () => {
  await using db = open(await cluster.createDatabase());
  await db.script("CREATE EXTENSION citext");
  const guards = {
    role: "EXISTS (SELECT FROM pg_catalog.pg_roles WHERE pg_roles.rolname = 'gw_trust')",
    login: "EXISTS (SELECT FROM pg_user WHERE usename = 'gw_trust')",
    named: "to_regrole('gw_trust') IS NOT NULL",
    extension: "EXISTS (SELECT FROM pg_extension WHERE extname = 'citext')",
    nobody: "EXISTS (SELECT FROM pg_roles WHERE rolname = 'gw_nobody')",
  };
  const blocks = Object.entries(guards).map(([column, guard]) =>
    `DO $$ BEGIN IF ${guard} THEN EXECUTE 'ALTER TABLE a ADD ${column} int'; END IF; END $$;`
  );
  const up = `CREATE TABLE a (); ${blocks.join("\n")}`;

  const { tables } = await describeMigrations([{ name: "0001_a", up, down: "" }], db);
  const columns = tables.get("a")!.columns.map(({ name }) => name);
  assertEquals(columns, ["role", "login", "named", "extension"]);
});

postgresTest("Dynamic SQL is replayed although `dblink` is installed", async () => {
  await using db = open(await cluster.createDatabase());
  const up = `CREATE EXTENSION IF NOT EXISTS dblink; CREATE EXTENSION "postgres_fdw";
    DO $$ BEGIN EXECUTE 'CREATE TABLE made (n int)'; END $$;`;
  const { tables } = await describeMigrations([{ name: "0001_a", up, down: "" }], db);
  assertEquals([...tables.keys()], ["made"]);
});

postgresTest(
  "Conditions that PostgreSQL prints in its own way need one migration only",
  async () => {
    const conditions = [
      "port not between 1 and 1023",
      "port between symmetric 9 and 5",
      "port between 1 and 9 and port <> 5",
      "port < 0 or port not between 1 and 9 or port = 5",
      "port * interval '1' day < interval '9 days'",
    ];
    for (const condition of conditions) {
      await using db = open(await cluster.createDatabase());
      const models = [table("ports", {
        port: integer().check(raw(condition)),
        holds: integer().generatedAs(raw(`(${condition})::integer`)),
      }, (t) => ({ indexes: [{ columns: [t.port], where: raw(condition) }] }))];
      const history = [(await generateMigration([], models, "init", {}, db))!];
      await migrateUp(db, history);

      assertEquals((await checkSchema(db, models)).statements, [], condition);
      assertEquals(await generateMigration(history, models, "next", {}, db), undefined, condition);
    }
  },
);

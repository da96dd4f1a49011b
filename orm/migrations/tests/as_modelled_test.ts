/** A file names its database and keeps its consent, and a migration makes every change of a model. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import "../../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import * as orm from "../../mod.ts";
import {
  checkSchema,
  introspect,
  migrateDown,
  type Migration,
  pushSchema,
  type Renames,
} from "../../migrations.ts";
import { DatabaseError, table, text } from "../../mod.ts";
import { generateMigration, migrateUp } from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { checkBypasses } from "../check/check_database.ts";

type Advance = (models: orm.TableBase[], renames?: Renames) => Promise<Migration[]>;

/** Runs a test on both databases, with a function that migrates to some models and checks the result. */
function onBoth(name: string, run: (db: orm.Database, advance: Advance) => Promise<void>): void {
  const test = async (url: string) => {
    await using db = orm.open(url);
    let history: Migration[] = [];
    await run(db, async (models, renames = {}) => {
      const next = await generateMigration(history, models, "step", renames, db, {
        allowLoss: true,
      });
      await migrateUp(db, [...history, next!]);
      assertEquals((await checkSchema(db, models)).statements, []);
      return history = [...history, next!];
    });
  };
  Deno.test(`${name} (SQLite)`, () => test("sqlite::memory:"));
  postgresTest(`${name} (PostgreSQL)`, async () => test(await cluster.createDatabase()));
}

const places = table("places", { id: orm.uuid().primaryKey(), lat: orm.real() });
const withoutHeader = (migration: Migration) => ({
  ...migration,
  up: migration.up.replace(/^-- generated .*\n/, ""),
});

postgresTest(
  "A file is refused on another database, and `generate` follows the folder",
  async () => {
    await using server = orm.open(await cluster.createDatabase());
    await using local = orm.memory();
    for (
      const [own, other, title] of [[local, server, "SQLite"], [
        server,
        local,
        "PostgreSQL",
      ]] as const
    ) {
      const first = (await generateMigration([], [places], "places", {}, own))!;
      for (const file of [first, withoutHeader(first)]) {
        await assertRejects(
          () => migrateUp(other, [file]),
          DatabaseError,
          `generated for ${title}`,
        );
        assertEquals(await other.hasTable(places), false);
      }
      const next = await generateMigration([first], [places, table("more", { a: text() })]);
      assertStringIncludes(next!.up, `-- generated v1: for ${own.dialect.name}\n`);
      await assertRejects(
        () => generateMigration([first], [], "x", {}, other),
        DatabaseError,
        title,
      );
    }

    const newer = { name: "0001_a", up: "-- generated v2: for sqlite\n" };
    await assertRejects(() => migrateUp(local, [newer]), DatabaseError, "a newer release");
  },
);

onBoth(
  "Consent is kept in the file, and without it only a table with rows asks",
  async (db, advance) => {
    const start = await advance([table("a", { x: text(), y: text() })]);
    await db.script("INSERT INTO a VALUES ('x', 'y')");
    const [models, renames] = [[table("b", { x: text() })], { tables: { a: "b" } }];
    const generate = (options = {}) =>
      generateMigration(start, models, "drop", renames, db, options);
    await assertRejects(() => generate({ allowLoss: [] }), DatabaseError, "column b.y");
    const unasked = [...start, (await generate())!];
    await assertRejects(() => migrateUp(db, unasked), DatabaseError, "column b.y");

    const history = await advance(models, renames);
    assertStringIncludes(history[1]!.up, "-- allows loss v1: column b.y\n");
    await db.script("DELETE FROM b");
    const byHand = { name: "0003_drop", up: "-- loses: table b\nDROP TABLE b;" };
    assertEquals(await migrateUp(db, [...history, byHand]), ["0003_drop"]);
  },
);

onBoth("A renamed table's index frees its default name", async (db, advance) => {
  const users = (name: string) =>
    table(name, { e: text() }, (t) => ({ indexes: [{ columns: [t.e] }] }));
  await advance([users("users")]);
  const history = await advance([users("old_users")], { tables: { users: "old_users" } });
  await migrateDown(db, history);
  assertEquals([...(await introspect(db)).tables.get("users")!.indexes.keys()], [
    "users_e_index",
  ]);
  await advance([users("users"), users("old_users")]);
});

const tickets = (...values: string[]) =>
  table("tickets", {
    state: orm.enumeration(...values).default(values[0]!),
    native: orm.enumeration(...values).databaseType("ticket_state").default(values[0]!),
    tags: orm.enumeration(...values).array(),
  });

onBoth("The values of enumerations are renamed in the rows, and back", async (db, advance) => {
  const [before, after] = [tickets("open", "done"), tickets("it's new", "done")];
  await advance([before]);
  await db.insert(before).values({ tags: ["open", "done", "open"] }).run();

  const keys = ["state", "native", "tags"].map((name) => [`tickets.${name}.open`, "it's new"]);
  const history = await advance([after], { values: Object.fromEntries(keys) });
  const rowWith = (
    value: string,
  ) => [{ state: value, native: value, tags: [value, "done", value] }];
  assertEquals(await db.select().from(after).find(), rowWith("it's new"));
  await migrateDown(db, history);
  assertEquals(await db.select().from(before).find(), rowWith("open"));
});

onBoth("A value is removed from enumerations once no row has it", async (db, advance) => {
  const before = tickets("open", "done");
  await advance([before]);
  await db.insert(before).values({ tags: ["open", "done"] }).run();
  await assertRejects(() => advance([tickets("open")]), DatabaseError, "Cannot apply");

  await db.update(before).set({ tags: ["open"] }).all().run();
  await advance([tickets("open")]);
  await assertRejects(() => db.insert(before).values({ native: "done" }).run(), DatabaseError);
});

postgresTest(
  "A file consents to a bypass, and `check` finds one that was made by hand",
  async () => {
    await using db = orm.open(await cluster.createDatabase());
    const loss = "guard listed: bypasses the policies of notes";
    const start = {
      name: "0001_start",
      up: `CREATE TABLE notes (a text); ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
      CREATE VIEW listed AS SELECT * FROM notes; CREATE VIEW other AS SELECT * FROM notes;
      GRANT SELECT ON listed TO PUBLIC;`,
    };
    const history = [start, { name: "0002_consent", up: `-- allows loss v1: ${loss}\n` }];
    await assertRejects(() => migrateUp(db, [start]), DatabaseError, loss);
    await migrateUp(db, history);
    assertEquals(await checkBypasses(db, history, {}), { faults: [], notes: [] });

    await db.script("GRANT SELECT ON other TO PUBLIC");
    const { faults, notes } = await checkBypasses(db, [start], {});
    assertStringIncludes(faults.join(), "through other");
    assertStringIncludes(notes.join(), "through listed");
  },
);

postgresTest("Forced row-level security hides no row from the question of consent", async () => {
  const url = new URL(await cluster.createDatabase());
  const owner = `owner_${crypto.randomUUID().slice(0, 8)}`;
  await using admin = orm.open(url.href);
  await admin.script(`CREATE ROLE ${owner}; GRANT ALL ON SCHEMA public TO ${owner}`);
  await using db = orm.open(url.href, { postgres: { settings: { role: owner } } });
  await db.script(`CREATE TABLE t AS SELECT 1 AS a;
    ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`);

  const drop = { name: "0001_drop", up: "-- loses: table t\nDROP TABLE t;" };
  await assertRejects(() => migrateUp(db, [drop]), DatabaseError, "allowLoss: table t");
  await admin.script("DELETE FROM t");
  assertEquals(await migrateUp(db, [drop]), ["0001_drop"]);
});

postgresTest("A model's view bypasses policies only while the catalog says so", async () => {
  await using db = orm.open(await cluster.createDatabase());
  const notes = table("notes", { tenant: text() }, (t) => ({
    policies: [orm.policy("own", { using: orm.matchesSetting(t.tenant, "app.tenant") })],
  }));
  const listed = orm.view("listed", (q) => q.select().from(notes));
  const all = orm.view("everyone", (q) => q.select().from(notes), { securityInvoker: false });
  const grant = "GRANT SELECT ON listed, everyone TO PUBLIC;";
  const first = (await generateMigration([], [notes, listed, all], "start", {}, db))!;
  const history = [first, { name: "0002_grant", up: grant }];
  await migrateUp(db, history);

  const reset = "ALTER VIEW listed RESET (security_invoker);";
  const texts = [
    "CREATE OR REPLACE VIEW listed AS SELECT * FROM notes;",
    `DROP VIEW listed; CREATE VIEW listed AS SELECT * FROM notes; ${grant}`,
    reset,
  ];
  for (const up of texts) {
    const run = () => migrateUp(db, [...history, { name: "0003_open", up }]);
    await assertRejects(run, DatabaseError, "guard listed: bypasses the policies of notes");
  }
  await db.script(reset);
  assertStringIncludes((await checkBypasses(db, history, {})).faults.join(), "through listed");
});

postgresTest(
  "A model's view does not bypass row-level security that is turned on by hand",
  async () => {
    await using db = orm.open(await cluster.createDatabase());
    const notes = table("notes", { tenant: text() });
    const listed = orm.view("listed", (q) => q.select().from(notes));
    const history = [
      (await generateMigration([], [notes, listed], "start", {}, db))!,
      { name: "0002_guard", up: "ALTER TABLE notes ENABLE ROW LEVEL SECURITY;" },
      { name: "0003_grant", up: "GRANT SELECT ON listed TO PUBLIC;" },
    ];
    await assertRejects(() => migrateUp(db, history), DatabaseError, "guard listed: bypasses");
  },
);

const RENAMED_VALUES = [
  { name: "a chain", values: ["b", "c"], renames: { a: "b", b: "c" } },
  { name: "a swap", values: ["a", "b"], renames: { a: "b", b: "a" } },
];
for (const { name, values, renames } of RENAMED_VALUES) {
  onBoth(`Each value is renamed once in ${name}`, async (db, advance) => {
    const [before, after] = [tickets("a", "b"), tickets(...values)];
    const rowsOf = (tags: string[]) => tags.map((state) => ({ state, native: state, tags }));
    await advance([before]);
    await db.insert(before).values(rowsOf(["a", "b"])).run();

    const keys = ["state", "native", "tags"].flatMap((column) =>
      Object.entries(renames).map(([old, value]) => [`tickets.${column}.${old}`, value])
    );
    const history = await advance([after], { values: Object.fromEntries(keys) });
    assertEquals(await db.select().from(after).find(), rowsOf([renames.a, renames.b]));
    await migrateDown(db, history);
    assertEquals(await db.select().from(before).find(), rowsOf(["a", "b"]));
  });
}

onBoth("A hand-written drop asks about rows that were there before", async (db) => {
  const start = {
    name: "0001_start",
    up: `CREATE TABLE t (a text, b text, c text, g text GENERATED ALWAYS AS (a) STORED);
      CREATE TABLE unused (a text); INSERT INTO t (a) VALUES ('a');`,
  };
  const history = [start, { name: "0002_early", up: "ALTER TABLE t DROP COLUMN c;" }];
  await migrateUp(db, history);

  const apply = (up: string) => migrateUp(db, [...history, { name: "0003_drop", up }]);
  const drops = [
    { up: "ALTER TABLE t DROP COLUMN b;", loss: "column t.b" },
    { up: 'alter table T /* old */ drop "b";', loss: "column t.b" },
    { up: "DROP TABLE IF EXISTS t;", loss: "table t" },
  ];
  for (const { up, loss } of drops) {
    await assertRejects(() => apply(up), DatabaseError, `allowLoss: ${loss}`);
  }
  const harmless = `DROP TABLE unused; DROP TABLE IF EXISTS absent; ALTER TABLE t DROP COLUMN g;
    CREATE TABLE copy AS SELECT * FROM t; DROP TABLE copy;`;
  const allowed = `-- allows loss v1: column t.b\n${drops[0]!.up}`;
  assertEquals(await apply(allowed + harmless), ["0003_drop"]);
});

onBoth("A hand-written rebuild drops what it replaces without asking", async (db) => {
  const history = [{ name: "0001_start", up: "CREATE TABLE t (a text, b text);" }];
  await migrateUp(db, history);
  await db.script("INSERT INTO t VALUES ('a', 'b')");

  history.push({
    name: "0002_table",
    up: `CREATE TABLE t_new (a text NOT NULL, b text); INSERT INTO t_new SELECT * FROM t;
      DROP TABLE t; ALTER TABLE t_new RENAME TO t;`,
  }, {
    name: "0003_column",
    up: `ALTER TABLE t ADD COLUMN b2 text; UPDATE t SET b2 = upper(b);
      ALTER TABLE t DROP COLUMN b; ALTER TABLE t RENAME COLUMN b2 TO b;`,
  });
  assertEquals(await migrateUp(db, history), ["0002_table", "0003_column"]);

  const schema = db.dialect.name === "sqlite" ? "main." : "";
  const drop = { name: "0004_drop", up: `DROP TABLE ${schema}t;` };
  await assertRejects(() => migrateUp(db, [...history, drop]), DatabaseError, "allowLoss: table t");
});

onBoth("Consent can be added to a file that another database has applied", async (db) => {
  const start = { name: "0001_start", up: "CREATE TABLE t (a text, b text);" };
  const drop = { name: "0002_drop", up: "ALTER TABLE t DROP COLUMN b;" };
  await migrateUp(db, [start, drop]);

  const consenting = { ...drop, up: `-- allows loss v1: column t.b\n${drop.up}` };
  assertEquals(await migrateUp(db, [start, consenting]), []);
});

postgresTest("An invalid index differs from the model's", async () => {
  await using db = orm.open(await cluster.createDatabase());
  await db.createTables(table("t", { a: text() }));
  await db.script("INSERT INTO t VALUES ('x'), ('x')");
  await assertRejects(() => db.script("CREATE UNIQUE INDEX CONCURRENTLY one ON t (a)"));

  const model = table("t", { a: text() }, (t) => ({
    indexes: [{ name: "one", columns: [t.a], unique: true }],
  }));
  await db.script("DELETE FROM t");
  assertEquals(await pushSchema(db, [model]), ['REINDEX INDEX "one"']);
  assertEquals(await pushSchema(db, [model]), []);
}, { needsPrivate: true });

postgresTest("A dry run says that it cannot use a new label", async () => {
  await using db = orm.open(await cluster.createDatabase());
  const first = (await generateMigration([], [tickets("a")], "start", {}, db))!;
  await migrateUp(db, [first]);
  const next = (await generateMigration([first], [tickets("b", "a")], "label", {}, db))!;
  const run = () => migrateUp(db, [first, next], { dryRun: true });
  await assertRejects(run, DatabaseError, "A dry run cannot try");
}, { needsPrivate: true });

postgresTest("One statement converts the columns of a table", async () => {
  await using db = orm.open(await cluster.createDatabase());
  const before = table("t", { a: orm.integer().default(1), b: orm.integer() });
  const after = table("t", { a: text().default("x"), b: text() });
  const first = (await generateMigration([], [before], "start", {}, db))!;
  await migrateUp(db, [first]);
  await db.script("INSERT INTO t VALUES (2, 3)");

  const next = (await generateMigration([first], [after], "types", {}, db))!;
  assertStringIncludes(next.up, 'USING "a"::text,\n  ALTER COLUMN "b" TYPE text');
  await migrateUp(db, [first, next]);
  assertEquals(await db.select().from(after).find(), [{ a: "2", b: "3" }]);
});

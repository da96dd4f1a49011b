/** A file names its database and keeps its consent, and a migration makes every change of a model. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import "../../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import * as orm from "../../mod.ts";
import { DatabaseError, generateMigration, migrateUp, table, text } from "../../mod.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { checkBypasses } from "../check/check_database.ts";

type Advance = (models: orm.TableBase[], renames?: orm.Renames) => Promise<orm.Migration[]>;

/** Runs a test on both databases, with a function that migrates to some models and checks the result. */
function onBoth(name: string, run: (db: orm.Database, advance: Advance) => Promise<void>): void {
  const test = async (url: string) => {
    await using db = orm.open(url);
    let history: orm.Migration[] = [];
    await run(db, async (models, renames = {}) => {
      const next = await generateMigration(history, models, "step", renames, db, {
        allowLoss: true,
      });
      await migrateUp(db, [...history, next!]);
      assertEquals((await orm.checkSchema(db, models)).statements, []);
      return history = [...history, next!];
    });
  };
  Deno.test(`${name} (SQLite)`, () => test("sqlite::memory:"));
  postgresTest(`${name} (PostgreSQL)`, async () => test(await cluster.createDatabase()));
}

const places = table("places", { id: orm.uuid().primaryKey(), lat: orm.real() });
const withoutHeader = (migration: orm.Migration) => ({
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
  await orm.migrateDown(db, history);
  assertEquals([...(await orm.introspect(db)).tables.get("users")!.indexes.keys()], [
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
  await orm.migrateDown(db, history);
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

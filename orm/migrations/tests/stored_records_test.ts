// @ts-nocheck: tests need no type annotations
/** Migrations whose records of rules, grants and guards releases have written, and killed blocks. */
import { assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../../_internal/testing/store/fixtures.ts";
import * as orm from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateUp,
  migrationStatus,
  readMigrations,
  writeMigration,
} from "../../migrations.ts";
import { cluster, findPrograms, postgresTest } from "../../postgres/_test_cluster.ts";

const RULES = {
  folder: new URL("../../testdata/folders/declared_rules/", import.meta.url),
  format: 1,
};
const GUARDS = {
  folder: new URL("../../testdata/folders/declared_guards/", import.meta.url),
  format: 1,
};
const BLOCKS = {
  folder: new URL("../../testdata/folders/killed_blocks/", import.meta.url),
  format: 1,
};

const CHECKS = { in_stock: orm.sql`stock >= 0`, small: orm.sql`stock < 100` };
const BY_HAND = "CREATE UNIQUE INDEX one_name ON variants (name);";

/** Returns a model with some of the checks, and with or without a unique index. */
function variantsWith(checks, hasIndex) {
  const columns = { sku: orm.text(), name: orm.text(), stock: orm.integer() };
  return orm.table("variants", columns, (t) => ({
    checks: Object.fromEntries(checks.map((name) => [name, CHECKS[name]])),
    indexes: hasIndex ? [{ name: "one_sku", unique: true, columns: [t.sku] }] : [],
  }));
}

async function generate(path, model, title, options) {
  const next = await generateMigration(await readMigrations(path), [model], title, options);
  await writeMigration(path, next);
}

recordFixtures("declared rules", async () => {
  using folder = temporaryFolder();
  const path = join(folder.path, "migrations");
  fs.mkdirSync(path);
  await generate(path, variantsWith(["in_stock", "small"], true), "start");
  await writeMigration(path, {
    name: "0002_by_hand",
    up: BY_HAND,
    down: "DROP INDEX one_name;",
  });
  await generate(path, variantsWith(["in_stock"], true), "larger");

  // The last migration stays pending.
  const db = orm.open(`sqlite:${join(folder.path, "app.db")}`);
  await migrateUp(db, (await readMigrations(path)).slice(0, -1));
  await db.script("INSERT INTO variants VALUES ('a', 'Tea', 5)");
  await db.close();
  saveFixture(newFixture(RULES), packFolder(folder.path));
});

ifAllowed.test("stored records let a model remove its own rules, and keep those written by hand", () =>
  checkFixtures(RULES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const path = join(folder.path, "migrations");
    await using db = orm.open(`sqlite:${join(folder.path, "app.db")}`);
    const migrate = async () => await migrateUp(db, await readMigrations(path));
    const plain = variantsWith([], false);
    const insert = (sku, name, stock) => db.insert(plain).values({ sku, name, stock }).run();

    await assertRejects(() => insert("b", "Mug", 100), orm.DatabaseError, "small");
    assertEquals(await migrate(), ["0003_larger"]);
    await insert("b", "Mug", 100);
    await assertRejects(() => insert("c", "Pot", -1), orm.DatabaseError, "in_stock");
    await assertRejects(() => insert("a", "Pot", 1), orm.DatabaseError, "sku");

    await generate(path, plain, "no_rules");
    assertEquals(await migrate(), ["0004_no_rules"]);
    await insert("a", "Pot", -1);
    await assertRejects(() => insert("d", "Tea", 1), orm.DatabaseError, "name");
    assertEquals(await db.select().from(plain).orderBy(plain.name).find(), [
      { sku: "b", name: "Mug", stock: 100 },
      { sku: "a", name: "Pot", stock: -1 },
      { sku: "a", name: "Tea", stock: 5 },
    ]);
  }));

/** Every server has this role, with the same OID. A stored bypass names its role by that. */
const READER = "pg_monitor";
/** The lines of a dump that are for `psql`, or that change the session. */
const SESSION_LINE = /^(?:--|\\|SET |SELECT pg_catalog\.set_config).*\n/gm;
const ACCEPTED = "guard accepted: bypasses the policies of notes";
const START = {
  name: "0001_start",
  up: `CREATE TABLE notes (tenant text);
    INSERT INTO notes VALUES ('red'), ('blue');
    ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON notes USING (tenant = current_setting('app.tenant', true));
    CREATE VIEW accepted AS SELECT * FROM notes;
    CREATE VIEW opened AS SELECT * FROM notes;
    GRANT SELECT ON accepted TO ${READER};`,
};
/** Commits a grant that its text does not show, and then loses its connection. */
const KILLED = {
  name: "0002_block",
  up: `-- no transaction
    DO $$ BEGIN
      EXECUTE 'G' || 'RANT SELECT ON opened TO ${READER}';
      COMMIT;
      PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(1);
    END $$;`,
};

recordFixtures("killed blocks", async () => {
  using folder = temporaryFolder();
  const url = await cluster.createDatabase();
  await using db = orm.open(url);
  await migrateUp(db, [START], { allowLoss: [ACCEPTED] });
  await assertRejects(() => migrateUp(db, [START, KILLED]), orm.DatabaseError);

  const args = ["--column-inserts", "--no-owner", url];
  const dump = execFileSync(join(findPrograms(), "pg_dump"), args, { encoding: "utf8" });
  fs.writeFileSync(join(folder.path, "dump.sql"), dump.replace(SESSION_LINE, ""));
  saveFixture(newFixture(BLOCKS), packFolder(folder.path));
});

postgresTest(
  "a stored database whose block was killed loses the new bypass, and resumes",
  () =>
    checkFixtures(BLOCKS, async (fixture) => {
      using folder = temporaryFolder();
      unpackFixture(fixture, folder.path);
      await using db = orm.open(await cluster.createDatabase());
      await db.script(fs.readFileSync(join(folder.path, "dump.sql"), "utf8"));
      const findReadableViews = async () => {
        const rows = await db.query(orm.sql`SELECT viewname::text AS name FROM pg_views
        WHERE schemaname = 'public'
          AND has_table_privilege(${READER}, schemaname || '.' || viewname, 'SELECT') ORDER BY 1`);
        return rows.map(({ name }) => name);
      };

      const corrected = [START, { ...KILLED, up: "-- no transaction\nSELECT 1;" }];
      const states = await migrationStatus(db, [START, KILLED]);
      assertEquals(states.map(({ state }) => state), ["applied", "dirty"]);
      assertEquals(await findReadableViews(), ["accepted", "opened"]);

      const resume = () => migrateUp(db, corrected, { resume: true });
      await assertRejects(
        resume,
        orm.DatabaseError,
        "guard opened: bypasses the policies of notes",
      );
      assertEquals(await findReadableViews(), ["accepted"]);
      assertEquals(await resume(), ["0002_block"]);
    }),
);

const tags = orm.table("tags", { name: orm.text() });

function guardedTable(name, policies, grants = {}) {
  return orm.table(name, { owner: orm.text() }, (t) => ({
    policies: policies.map((policy) =>
      orm.policy(policy, { using: orm.matchesSetting(t.owner, "app.user") })
    ),
    grants,
  }));
}

const archive = guardedTable("archive", ["own"]);
const GUARDED = [archive, guardedTable("notes", ["own"], { [READER]: ["select"] }), tags];

recordFixtures("declared guards", async () => {
  using folder = temporaryFolder();
  await using db = orm.open(await cluster.createDatabase());
  const next = (history, models, title, options = {}) =>
    generateMigration(history, models, title, options, db);
  const notes = guardedTable("notes", []);

  const start = await next([], [notes], "start");
  const history = [
    start,
    await next([start], [guardedTable("notes", ["own"])], "a"),
    await next([start], [notes, tags], "b"),
  ];
  const renames = { tables: { notes: "archive" } };
  history.push(await next(history, [archive, notes, tags], "replace", renames));
  history.push(await next(history, GUARDED, "guard"));

  for (const migration of history) await writeMigration(folder.path, migration);
  saveFixture(newFixture(GUARDS), packFolder(folder.path));
});

postgresTest(
  "stored branches apply, and a model can remove the guard and the grant that they record",
  () =>
    checkFixtures(GUARDS, async (fixture) => {
      using folder = temporaryFolder();
      unpackFixture(fixture, folder.path);
      await using db = orm.open(await cluster.createDatabase());
      const readAccess = async () => {
        const [access] = await db.query(orm.sql`SELECT
        (SELECT string_agg(tablename, ',' ORDER BY tablename) FROM pg_policies) AS guarded,
        has_table_privilege(${READER}, 'notes', 'SELECT') AS granted`);
        return access;
      };

      const history = await readMigrations(folder.path);
      await migrateUp(db, history);
      assertEquals((await checkSchema(db, GUARDED)).statements, []);
      assertEquals(await readAccess(), { guarded: "archive,notes", granted: true });

      const models = [archive, guardedTable("notes", []), tags];
      const opening = await generateMigration(history, models, "open", {}, db);
      await migrateUp(db, [...history, opening], { allowLoss: true });
      assertEquals(await readAccess(), { guarded: "archive", granted: false });
    }),
);

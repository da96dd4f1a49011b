/** A migration that fails leaves nothing, or is dirty. No statement of it runs twice. */
import { assertEquals, assertRejects } from "@std/assert";
import { type Database, DatabaseError, open, sql } from "../../mod.ts";
import {
  describeMigrations,
  migrateDown,
  migrateUp,
  type Migration,
  migrationStatus,
} from "../../migrations.ts";
import { cluster, postgresTest, serverTest } from "../../postgres/_test_cluster.ts";
import { databaseTest } from "../../testdata/databases.ts";

const START = {
  name: "0001_money",
  up: "CREATE TABLE m (cents integer); INSERT INTO m VALUES (5);",
  down: "",
};
const SCALE = "UPDATE m SET cents = cents * 100;";
const FAIL = "CREATE INDEX i ON m (nope);";

const history = (up: string, down = ""): Migration[] => [START, { name: "0002_scale", up, down }];

async function outcome(db: Database, migrations: Migration[]): Promise<[unknown, string]> {
  const [row] = await db.query(sql`SELECT cents FROM m`);
  return [Number(row!.cents), (await migrationStatus(db, migrations))[1]!.state];
}

databaseTest(
  "A migration that fails after its own COMMIT is dirty, and resumes there",
  async (db) => {
    const failing = history(`BEGIN; ${SCALE} COMMIT; ${FAIL}`);
    await assertRejects(() => migrateUp(db, failing), DatabaseError, "nope");
    await assertRejects(() => migrateUp(db, failing), DatabaseError, "dirty");
    await assertRejects(() => migrateUp(db, failing, { resume: true }), DatabaseError, "nope");
    assertEquals(await outcome(db, failing), [500, "dirty"]);

    const rewritten = history("BEGIN; UPDATE m SET cents = 1; COMMIT;");
    await assertRejects(() => migrateUp(db, rewritten, { resume: true }), DatabaseError, "changed");
    const corrected = history(`BEGIN; ${SCALE} COMMIT; CREATE INDEX i ON m (cents);`);
    assertEquals(await migrateUp(db, corrected, { resume: true }), ["0002_scale"]);
    assertEquals(await outcome(db, corrected), [500, "applied"]);
    assertEquals([...(await describeMigrations(corrected, db)).tables.get("m")!.indexes.keys()], [
      "i",
    ]);
  },
);

databaseTest(
  "A migration within BEGIN and COMMIT is all or nothing, also in a dry run",
  async (db) => {
    const failing = history(`BEGIN; ${SCALE} ${FAIL} COMMIT;`);
    await assertRejects(() => migrateUp(db, failing), DatabaseError, "nope");
    assertEquals(await outcome(db, failing), [5, "pending"]);

    const sound = history(
      `/* -- */ BEGIN; ${SCALE} /* COMMIT; */ COMMIT; -- done`,
      "BEGIN; UPDATE m SET cents = cents / 100; END;",
    );
    await migrateUp(db, sound, { dryRun: true });
    assertEquals(await outcome(db, sound), [5, "pending"]);
    await migrateUp(db, sound);
    assertEquals(await outcome(db, sound), [500, "applied"]);
    await migrateDown(db, sound);
    assertEquals(await outcome(db, sound), [5, "pending"]);
  },
);

databaseTest("A dirty migration whose progress has no checksum resumes", async (db) => {
  const migrations = history(`-- no transaction\n${SCALE} INSERT INTO later VALUES (1);`);
  await assertRejects(() => migrateUp(db, migrations), DatabaseError, "later");
  await db.script(`UPDATE _migrations SET progress = 'up 1' WHERE name = '0002_scale';
    CREATE TABLE later (n integer)`);
  await migrateUp(db, migrations, { resume: true });
  assertEquals(await outcome(db, migrations), [500, "applied"]);
});

serverTest("A migration may commit a label, use it, and change the search path", async () => {
  await using db = open(await cluster.createDatabase());
  const migrations = history(`CREATE TYPE mood AS ENUM ('a'); CREATE SCHEMA other; COMMIT;
    alter type mood add value 'b'; SET search_path = other, public; COMMIT AND CHAIN;
    SELECT 'b'::mood; ${SCALE}`);
  assertEquals(await migrateUp(db, migrations), ["0001_money", "0002_scale"]);
  assertEquals(await outcome(db, migrations), [500, "applied"]);
  assertEquals(await db.query(sql`SELECT 1 FROM pg_locks WHERE locktype = 'advisory'`), []);
});

postgresTest(
  "No statement runs twice, wherever the client of a migration with parts is lost",
  async () => {
    const add = (n: number) => `UPDATE m SET cents = cents + ${n};`;
    const statements = [
      ...[add(10), "COMMIT;", add(100), "BEGIN;", add(7), "ROLLBACK;"],
      ...["START TRANSACTION;", add(1_000), "END;", add(10_000)],
    ];
    // The sequence makes it strike only once, since no rollback undoes it.
    const kill = "SELECT pg_terminate_backend(pg_backend_pid()) WHERE nextval('kills') = 1;";
    await using db = open(await cluster.createDatabase());

    for (const head of ["", "-- no transaction\n"]) {
      for (let stop = 0; stop <= statements.length; stop++) {
        await db.script("DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE SEQUENCE kills");
        const migrations = history(head + statements.toSpliced(stop, 0, kill).join("\n"));
        await assertRejects(() => migrateUp(db, migrations), DatabaseError);
        await migrateUp(db, migrations, { resume: true });
        assertEquals(
          await outcome(db, migrations),
          [11_115, "applied"],
          `${head}statement ${stop}`,
        );
      }
    }
  },
);

serverTest("A resumed migration has the settings of its `set_config()` again", async () => {
  await using db = open(await cluster.createDatabase());
  const start = `CREATE SCHEMA other; CREATE TABLE other.m (cents integer);
    SELECT pg_catalog.set_config('search_path', 'other', false); COMMIT;`;
  await assertRejects(() => migrateUp(db, history(`${start} ${FAIL}`)), DatabaseError, "nope");

  await db.script("RESET search_path");
  await migrateUp(db, history(`${start} ${SCALE}`), { resume: true });
  assertEquals(await db.query(sql`SELECT cents FROM public.m`), [{ cents: 5 }]);
});

postgresTest("A resumed migration replaces the invalid index that it has left", async () => {
  await using db = open(await cluster.createDatabase());
  for (const name of ["IF NOT EXISTS Plain", '"Quoted ""name"']) {
    await db.script("DROP SCHEMA public CASCADE; CREATE SCHEMA public");
    const migrations = history(`-- no transaction
      INSERT INTO m VALUES (5); CREATE UNIQUE INDEX CONCURRENTLY ${name} ON public.m(cents);`);
    await assertRejects(() => migrateUp(db, migrations), DatabaseError, "unique");

    await db.script("DELETE FROM m");
    await migrateUp(db, migrations, { resume: true });
    const indexes = sql`SELECT indisvalid FROM pg_index WHERE indrelid = 'm'::regclass`;
    assertEquals(await db.query(indexes), [{ indisvalid: true }]);
  }
});

/** Checks migrations by an owner from whom forced row-level security hides the rows. */
import { assertEquals } from "@std/assert";
import { integer, open, table } from "../../mod.ts";
import { generateMigration, migrateDown, migrateUp } from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { PostgresConnection } from "../../postgres/mod.ts";

const OWNER = `DO $$ BEGIN CREATE ROLE forced_owner LOGIN PASSWORD 'forced_owner';
  EXCEPTION WHEN duplicate_object THEN NULL; END $$; GRANT ALL ON SCHEMA public TO forced_owner`;
const STATE = `SELECT relname, relforcerowsecurity, convalidated FROM pg_constraint
  JOIN pg_class c ON c.oid IN (conrelid, confrelid) WHERE contype = 'f' ORDER BY 1`;

function modelsOf(keyType: string, referenceType: string) {
  const tickets = table(
    "tickets",
    { id: integer().databaseType(keyType).primaryKey() },
    () => ({ forceRowSecurity: true }),
  );
  const ticket = integer().databaseType(referenceType).references(() => tickets.id);
  return [tickets, table("notes", { ticket })];
}

postgresTest("An owner can widen a foreign key to a table whose rows it cannot see", async () => {
  const url = new URL(await cluster.createDatabase());
  await using superuser = await PostgresConnection.connect(url.href);
  await superuser.script(OWNER);
  url.username = url.password = "forced_owner";
  await using db = open(url.href);

  const first = (await generateMigration([], modelsOf("integer", "integer"), "start", {}, db))!;
  await migrateUp(db, [first]);
  await superuser.script("INSERT INTO tickets VALUES (1); INSERT INTO notes VALUES (1)");

  const types = [["bigint", "bigint"], ["bigint", "integer"], ["integer", "bigint"]] as const;
  for (const [keyType, referenceType] of types) {
    const next = await generateMigration(
      [first],
      modelsOf(keyType, referenceType),
      "widen",
      {},
      db,
    );
    for (const migrate of [migrateUp, migrateDown]) {
      assertEquals(await migrate(db, [first, next!], { allowLoss: true }), [next!.name]);
      assertEquals((await superuser.query<unknown[]>(STATE, [], { asArray: true })).rows, [
        ["notes", false, true],
        ["tickets", true, true],
      ]);
    }
  }
});

postgresTest("A migration still sees every row after `RESET ALL`", async () => {
  const url = new URL(await cluster.createDatabase());
  await using superuser = await PostgresConnection.connect(url.href);
  await superuser.script(OWNER);
  url.username = url.password = "forced_owner";
  await using db = open(url.href);

  const first = (await generateMigration([], modelsOf("integer", "integer"), "start", {}, db))!;
  await migrateUp(db, [first]);
  await superuser.script("INSERT INTO tickets VALUES (1)");
  await migrateUp(db, [first, { name: "0002_x", up: "RESET ALL; UPDATE tickets SET id = 2;" }]);

  assertEquals((await superuser.query("SELECT id FROM tickets")).rows, [{ id: 2 }]);
});

/** Checks that a migration and the readers of its views wait for each other without a deadlock. */
import { assertEquals } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { matchesSetting, open, policy, table, varchar, view } from "../../mod.ts";
import { generateMigration, migrateUp } from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { PostgresConnection } from "../../postgres/mod.ts";

const WAITING = `SELECT 1 FROM pg_stat_activity
  WHERE datname = current_database() AND wait_event_type = 'Lock'`;
const BY_HAND = `INSERT INTO tickets VALUES ('red');
  CREATE VIEW outer_view AS SELECT * FROM declared; CREATE VIEW sibling AS SELECT * FROM tickets`;

function modelsOf(length: number) {
  const tickets = table("tickets", { tenant: varchar(length) }, (t) => ({
    policies: [policy("own_rows", { using: matchesSetting(t.tenant, "app.tenant") })],
  }));
  return [tickets, view("declared", (q) => q.select().from(tickets))];
}

for (const name of ["declared", "outer_view", "sibling"]) {
  postgresTest(`A migration does not deadlock with a reader of the view ${name}`, async () => {
    const url = await cluster.createDatabase();
    await using db = open(url);
    await using holder = await PostgresConnection.connect(url);
    await using reader = await PostgresConnection.connect(url);
    await using observer = await PostgresConnection.connect(url);
    const untilWaiting = (count: number) =>
      until(async () => (await observer.query(WAITING)).rows.length === count);

    const first = (await generateMigration([], modelsOf(20), "start", {}, db))!;
    const second = (await generateMigration([first], modelsOf(40), "widen", {}, db))!;
    await migrateUp(db, [first]);
    await db.script(BY_HAND);

    // The reader arrives while the migration waits for the table.
    await holder.script("BEGIN; SELECT 1 FROM tickets");
    const migrating = migrateUp(db, [first, second]);
    await untilWaiting(1);
    const reading = reader.query(`SELECT tenant FROM ${name}`);
    await untilWaiting(2);

    const [applied, { rows }] = await Promise.all([migrating, reading, holder.script("COMMIT")]);
    assertEquals(applied, [second.name]);
    assertEquals(rows, [{ tenant: "red" }]);
  });
}

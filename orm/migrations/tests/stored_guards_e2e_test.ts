// @ts-nocheck: tests need no type annotations
/** Migrations that 0.5.0 has generated, which know nothing of guards that were added by hand. */
import { assertEquals } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { open, raw } from "../../mod.ts";
import { migrateDown, migrateUp, writeMigration } from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import STORED from "../../testdata/guarded_migrations.json" with { type: "json" };

const CLI = fromFileUrl(new URL("../../cli.ts", import.meta.url));
const OPTIONS = "SELECT array_to_string(reloptions, ',') FROM pg_class WHERE relname = 'listed'";
const IS_OWN = "SELECT qual LIKE '%app.tenant%' FROM pg_policies";
const INVOKER = "ALTER VIEW listed SET (security_invoker = true);";

async function valueOf(db, query) {
  return Object.values((await db.run(raw(query))).rows[0])[0];
}

/** Returns the exit code of `migrate check`. */
async function check(url, migrations) {
  using folder = temporaryFolder();
  for (const migration of migrations) await writeMigration(folder.path, migration);

  const command = ["migrate", "check", "--database", url, "--dir", folder.path];
  const args = ["run", "-A", "--no-check", ...STD_FLAGS, CLI, ...command];
  return (await new Deno.Command(Deno.execPath(), { args }).output()).code;
}

postgresTest("A stored migration that is pending keeps the guards, up and down", async () => {
  await using db = open(await cluster.createDatabase());
  const migrations = STORED.widenedColumn;
  await migrateUp(db, migrations.slice(0, -1));
  await db.script("ALTER POLICY own ON tickets USING (tenant = current_setting('app.tenant'))");

  for (const migrate of [migrateUp, migrateDown]) {
    await migrate(db, migrations, { allowLoss: true });
    assertEquals(await valueOf(db, OPTIONS), "security_invoker=true");
    assertEquals(await valueOf(db, IS_OWN), true);
  }
});

postgresTest(
  "`migrate check` notices that a stored migration has taken an option off a view",
  async () => {
    const url = await cluster.createDatabase();
    await using db = open(url);
    const migrations = [...STORED.changedView];
    await migrateUp(db, migrations);

    // 0.5.0 applied the last of them without putting the option back.
    const up = "ALTER VIEW listed RESET (security_invoker);";
    await db.script(up);
    assertEquals(await check(url, migrations), 1);

    await db.script(INVOKER);
    assertEquals(await check(url, migrations), 0);

    migrations.push({ name: "0004_open", up, down: "" });
    await migrateUp(db, migrations);
    assertEquals(await check(url, migrations), 0);
  },
);

import { Database, postgresDialect, PostgresDriver } from "@groundwork/std/orm";
import { migrateUp, readMigrations } from "@groundwork/std/orm/migrations";
import type { PostgresPool } from "@groundwork/std/orm/postgres";
import { requireEnv } from "./env.ts";

/** Opens the database, and applies the pending migrations. Closing `db` closes `pool` too. */
export async function openDatabase(): Promise<{ db: Database; pool: PostgresPool }> {
  const driver = new PostgresDriver(requireEnv("DATABASE_URL"), postgresDialect);
  const db = new Database(driver);
  await migrateUp(db, await readMigrations("migrations", { required: true }), { allowNewer: true });
  return { db, pool: driver.pool };
}

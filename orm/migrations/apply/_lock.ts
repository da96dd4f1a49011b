/** The lock that lets one program at a time migrate a database. */
import type { Log } from "../../../_internal/log.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { read } from "../schema_diff.ts";
import { PostgresLock } from "./_postgres_lock.ts";

/** The lock for one run of migrations on one connection. */
export interface MigrationLock {
  /** Starts a transaction, during which no other program migrates. */
  begin(): Promise<void>;
  /**
   * From now on, also excludes the others between transactions. Call it in a transaction. If it
   * returns `false`, it had to roll that back, and another program may have migrated meanwhile.
   */
  extend(): Promise<boolean>;
  /** Throws if the lock has been lost between two transactions. */
  check(): void;
  release(): Promise<void>;
}

/** Waits for the lock, or leaves that to `begin()` where only a transaction can hold it. */
export async function lockMigrations(
  dialect: Dialect,
  connection: DriverConnection,
  log?: Log,
): Promise<MigrationLock> {
  if (dialect.name === "postgres") return await PostgresLock.take(connection, log);

  // The transaction of a step is the lock. Foreign keys cannot be switched off within one.
  const [[enforced]] = await read(connection, "PRAGMA foreign_keys") as [[number]];
  await connection.script("PRAGMA foreign_keys = OFF");
  return {
    begin: async () => await connection.script("BEGIN IMMEDIATE"),
    extend: () => Promise.resolve(true),
    check() {},
    async release() {
      // A step that failed halfway may have left it on: no rollback undoes a PRAGMA.
      await connection.script("PRAGMA legacy_alter_table = OFF");
      await connection.script(`PRAGMA foreign_keys = ${enforced === 1 ? "ON" : "OFF"}`);
    },
  };
}

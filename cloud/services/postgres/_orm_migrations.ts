/** Applies a folder that the ORM has generated, as `migrate up` does. */
import { messageOf } from "../../../_internal/message_of.ts";
import { open } from "../../../orm/mod.ts";
import { migrateUp, readMigrations } from "../../../orm/migrations.ts";
import { TestServiceError } from "../../drivers/test_service_error.ts";
import { loginOf, type PostgresSettings } from "./definition.ts";
import type { InitTarget } from "./_init_target.ts";

/** Runs the migrations as the settings' user. A database for tests has nothing to lose. */
export async function migrateWithOrm(
  target: InitTarget,
  settings: PostgresSettings,
  folder: string,
): Promise<void> {
  const { user, database } = loginOf(settings);
  await using db = open("postgres://localhost?sslmode=disable", {
    postgres: {
      user,
      database,
      password: target.secret,
      socket: () => target.connect(),
      connectTimeoutMs: 0,
      silenceTimeoutMs: 0,
    },
  });
  try {
    await migrateUp(db, await readMigrations(folder), { allowLoss: true });
  } catch (cause) {
    const message = `Cannot run the migrations in ${folder}: ${messageOf(cause)}`;
    throw new TestServiceError("migration_failed", message, { cause });
  }
}

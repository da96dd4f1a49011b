import { checkOptions } from "../../../_internal/options.ts";
import type { Database } from "../../database.ts";
import { infoOf, type TableBase } from "../../table.ts";
import { BypassWatch } from "./_bypass_watch.ts";
import { checkSchema } from "../schema/introspect.ts";
import { refuseLosses } from "../text/losses.ts";
import { commitNewLabels, inOneStep } from "./migrate.ts";
import { MIGRATE_POLICY, type MigrateOptions, PUSH_RULES } from "../options.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";
import { migrationText } from "../schema_diff.ts";

/**
 * Brings a development database straight to what the models say, without migrations; returns the
 * statements that it ran. All of them happen or none.
 *
 * It has no history, so it cannot tell whether a constraint, a default or an index that the models
 * lack was written by hand. Dropping one is a loss, such as `rule variants: check no_oversell`.
 *
 * @throws {DatabaseError} With code `bad_query` if data or a rule would be lost without `allowLoss`, or
 * rows have no value for a new column.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { integer, memory, table, text } from "@groundwork/std/orm";
 * import { pushSchema } from "@groundwork/std/orm/migrations";
 *
 * await using db = memory();
 * await pushSchema(db, [table("users", { id: integer().primaryKey() })]);
 * const users = table("users", { id: integer().primaryKey(), name: text() });
 * assertEquals(await pushSchema(db, [users]), ['ALTER TABLE "users" ADD COLUMN "name" TEXT']);
 * assertEquals(await pushSchema(db, [users]), []);
 * ```
 *
 * @category Migrations
 */
export async function pushSchema(
  db: Database,
  tables: Iterable<TableBase>,
  options: Pick<MigrateOptions, "allowLoss" | "dryRun"> = {},
): Promise<readonly string[]> {
  options = checkOptions("pushSchema()", options, PUSH_RULES, MIGRATE_POLICY);
  const models = [...tables];
  const { statements, losses } = await checkSchema(db, models);
  refuseLosses(losses, options);
  if (options.dryRun || statements.length === 0) return statements;
  await inOneStep(db, async (connection, lock) => {
    const rest = await commitNewLabels(lock, connection, migrationText({ statements, losses }));
    const bypasses = new BypassWatch(connection, db.dialect);
    const mayCommit = await bypasses.before({
      migration: undefined,
      text: rest,
      declared: models.map(infoOf).filter(({ view }) => view?.options?.securityInvoker === false)
        .map(({ name }) => name),
      consent: options,
      isDryRun: false,
    });
    await schemaDialectOf(db.dialect).apply(connection, rest, []);
    if (!await mayCommit()) throw bypasses.refusal();
  });
  return statements;
}

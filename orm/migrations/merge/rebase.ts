/**
 * A generated migration is right for the schema that it was generated from, its base. After a merge of
 * two branches it meets another schema. Rebasing adjusts its text so that it keeps what it never saw,
 * and reports a conflict where both branches changed the same thing.
 *
 * A migration's down file describes its base, since it restores whatever the up file replaces. Files
 * therefore need no record of their ancestors, and may be renumbered. Without a usable down file, the
 * numbers tell which migrations it cannot have seen.
 *
 * @module
 */
import { checkGuards } from "./guard_history.ts";
import { rebaseSqlite } from "./_rebase_sqlite.ts";
import { rebaseStatements } from "./_rebase_statements.ts";
import { checkTargets } from "./_sqlite_targets.ts";
import { checkTableEvents } from "./table_events.ts";
import type { RebasedStep, Step } from "../_step.ts";
import { REBUILD } from "../schema_diff.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";

/**
 * Adjusts each step to those before it. Steps that were generated one after another stay as they are.
 * The database is neither read nor changed.
 */
export async function rebase(
  dialect: Dialect,
  connection: DriverConnection,
  steps: readonly Step[],
): Promise<RebasedStep[]> {
  const rebased = rebaseStatements(steps, dialect.name);
  if (dialect.name !== "sqlite") return checkTableEvents(checkGuards(rebased));

  const dropsTables = steps.some(({ text }) =>
    text.includes(REBUILD) || text.includes("DROP TABLE")
  );
  if (!dropsTables) return checkTargets(rebased);
  return checkTargets(
    await rebaseSqlite(rebased, (run) => schemaDialectOf(dialect).scratch(connection, run)),
  );
}

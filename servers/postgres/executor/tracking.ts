// Times statements for `pg_stat_statements`.
import type { Fingerprint } from "../state/statement_statistics.ts";
import type { Task } from "../state/wait.ts";
import type { ExecutorContext } from "./context.ts";
import type { Result } from "./result.ts";

/** Runs a statement and counts it if it succeeds. */
export function* tracked(
  { clock, database, settings }: ExecutorContext,
  statement: Fingerprint,
  task: Task<Result>,
): Task<Result> {
  const role = settings.currentRole, start = clock.monotonic();
  const result = yield* task;
  const elapsedMs = clock.monotonic() - start;
  const entry = database.statements.record(statement, role, result.count ?? 0, elapsedMs);
  const { more } = result;
  if (!more) return result;
  // The later batches of a stream add to the same call.
  const fetch = more.fetch.bind(more);
  let callMs = elapsedMs;
  more.fetch = function* (...args) {
    const resumed = clock.monotonic();
    const rows = yield* fetch(...args);
    const batchMs = clock.monotonic() - resumed;
    entry.rows += rows.length;
    entry.totalMs += batchMs;
    entry.maxMs = Math.max(entry.maxMs, callMs += batchMs);
    return rows;
  };
  return result;
}

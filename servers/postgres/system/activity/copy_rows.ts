// The rows of `pg_stat_progress_copy` (PostgreSQL 15, section 28.4.6).
import { PREDEFINED_ROLES } from "../../catalog/shared_objects.ts";
import { CopyProgress } from "../../commands/copy/progress.ts";
import type { SystemContext } from "../context.ts";
import type { SystemRow } from "../system_table.ts";

export function copyRows({ database, names: { rights, shared } }: SystemContext): SystemRow[] {
  return database.cluster.backends().flatMap((session): SystemRow[] => {
    const progress = CopyProgress.of(session);
    if (!progress) return [];

    const datname = session.database.config.database;
    const identity = { pid: session.pid, datid: shared.findDatabase(datname)?.oid, datname };
    const readers = [session.settings.loginRole, PREDEFINED_ROLES.pg_read_all_stats];
    if (!readers.some((role) => rights.hasPrivilegesOf(role))) return [identity];

    return [{
      ...identity,
      relid: progress.table,
      command: "COPY FROM",
      type: progress.fileBytes === undefined ? "PIPE" : "FILE",
      bytes_processed: progress.readBytes,
      bytes_total: progress.fileBytes ?? 0,
      tuples_processed: progress.insertedRows,
      tuples_excluded: progress.excludedRows,
      tuples_skipped: progress.skippedRows,
    }];
  });
}

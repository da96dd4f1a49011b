/**
 * A migration changes the settings of SQLite's connection only for itself: the application goes on to
 * use that connection. No rollback undoes them.
 *
 * @module
 */
import { read } from "../schema_diff.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";

/** The pragmas that belong to a connection. Those of the file, such as `user_version`, are to last. */
const PRAGMAS = [
  "analysis_limit",
  "automatic_index",
  "busy_timeout",
  "cache_size",
  "cache_spill",
  "case_sensitive_like",
  "cell_size_check",
  "checkpoint_fullfsync",
  "count_changes",
  "foreign_keys",
  "full_column_names",
  "fullfsync",
  "ignore_check_constraints",
  "journal_mode",
  "journal_size_limit",
  "legacy_alter_table",
  "locking_mode",
  "max_page_count",
  "mmap_size",
  "query_only",
  "read_uncommitted",
  "recursive_triggers",
  "reverse_unordered_selects",
  "secure_delete",
  "short_column_names",
  "synchronous",
  "temp_store",
  "threads",
  "trusted_schema",
  "wal_autocheckpoint",
  "writable_schema",
];

async function valueOf(connection: DriverConnection, name: string): Promise<unknown> {
  // This pragma can only be written.
  const query = name === "case_sensitive_like" ? "SELECT 'a' NOT LIKE 'A'" : `PRAGMA ${name}`;
  return (await read(connection, query))[0]?.[0];
}

/** Notes the pragmas that a migration's text may change. Returns a function that restores them. */
export async function keepPragmas(
  dialect: Dialect,
  connection: DriverConnection,
  text: string,
): Promise<() => Promise<void>> {
  const before = new Map<string, unknown>();
  if (dialect.name === "sqlite" && /\bPRAGMA\b/i.test(text)) {
    const lowered = text.toLowerCase();
    for (const name of PRAGMAS) {
      if (lowered.includes(name)) before.set(name, await valueOf(connection, name));
    }
  }

  return async () => {
    for (const [name, value] of before) {
      // Some cannot be set within a transaction, even to the value that they have.
      const present = await valueOf(connection, name);
      const isInFile = name === "journal_mode" && (present === "wal" || present === "delete");
      if (present !== value && !isInFile) await connection.script(`PRAGMA ${name} = ${value}`);
    }
  };
}

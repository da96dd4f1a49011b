// The functions behind the views of the extension `pg_stat_statements` (PostgreSQL 15, appendix F.32).
import { formatPreciseTime, nowMicros } from "../../../_internal/time.ts";
import { PREDEFINED_ROLES } from "../catalog/shared_objects.ts";
import { Library, VOLATILE } from "../functions/library.ts";
import { int8Value } from "../state/sequences.ts";
import * as t from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";

const timings = (phase: string) =>
  ["total", "min", "max", "mean", "stddev"].map((figure) => `${figure}_${phase}_time float8`);
const counters = (prefix: string, names: string, type = "int8") =>
  names.split(" ").map((name) => `${prefix}_${name} ${type}`);

const COLUMNS = [
  "userid oid, dbid oid, toplevel bool, queryid int8, query text, plans int8",
  timings("plan"),
  "calls int8",
  timings("exec"),
  "rows int8",
  counters("shared_blks", "hit read dirtied written"),
  counters("local_blks", "hit read dirtied written"),
  counters("temp_blks", "read written"),
  counters("blk", "read_time write_time", "float8"),
  counters("temp_blk", "read_time write_time", "float8"),
  "wal_records int8, wal_fpi int8, wal_bytes numeric, jit_functions int8, jit_generation_time float8",
  ...["inlining", "optimization", "emission"].map((step) =>
    `jit_${step}_count int8, jit_${step}_time float8`
  ),
].flat().join(", ");

/** The counters of blocks, WAL, JIT and planning are zero. */
function statementRows(
  backend: SystemContext,
  fields: readonly t.Field[],
  showsText: boolean,
): t.SqlRow[] {
  const { rights, shared } = backend.names;
  const seesAll = rights.role.superuser ||
    shared.memberships(rights.role.oid, true).has(PREDEFINED_ROLES.pg_read_all_stats);
  const zero = t.numeric.parse("0", backend);
  return Array.from(backend.database.statements.entries.values(), (entry) => {
    const isVisible = seesAll || entry.role === rights.role.oid;
    const row: Record<string, t.Value> = {
      userid: entry.role,
      dbid: shared.currentDatabase.oid,
      toplevel: true,
      queryid: isVisible ? int8Value(entry.id) : null,
      query: !showsText ? null : isVisible ? entry.text : "<insufficient privilege>",
      calls: entry.calls,
      total_exec_time: entry.totalMs,
      min_exec_time: entry.minMs,
      max_exec_time: entry.maxMs,
      mean_exec_time: entry.totalMs / entry.calls,
      stddev_exec_time: Math.sqrt(entry.squaredMs / entry.calls),
      rows: entry.rows,
      wal_bytes: zero,
    };
    return new t.SqlRow(fields, fields.map(({ name }) => name in row ? row[name]! : 0));
  });
}

/** An argument of zero matches everything. */
function reset(
  backend: SystemContext,
  role: number,
  database: number,
  id: number | bigint,
): string {
  const { names: { shared }, database: { statements } } = backend;
  if (database && database !== shared.currentDatabase.oid) return "";
  for (const [key, entry] of statements.entries) {
    if ((!role || role === entry.role) && (!id || BigInt(id) === entry.id)) {
      statements.entries.delete(key);
    }
  }
  if (!role && !id) {
    Object.assign(statements, { evictions: 0, resetMicros: nowMicros(backend.clock) });
  }
  return "";
}

export function addStatementFunctions({ registry }: Library): void {
  const library = new Library(registry, "pg_stat_statements");
  library.set(
    `pg_stat_statements(showtext bool) -> (${COLUMNS})`,
    ({ context, result }) => (showsText) =>
      statementRows(context as SystemContext, result.fields!, showsText),
    VOLATILE,
  );
  library.generic(
    "pg_stat_statements_info() -> (dealloc int8, stats_reset timestamptz)",
    ({ context, result }) => () => {
      const { evictions, resetMicros } = (context as SystemContext).database.statements;
      const since = t.timestamptz.parse(formatPreciseTime(resetMicros / 1000), context);
      return new t.SqlRow(result.fields!, [evictions, since]);
    },
    VOLATILE,
  );
  definer(library, VOLATILE)(
    "pg_stat_statements_reset(userid oid = 0, dbid oid = 0, queryid int8 = 0) -> void",
    reset,
  );
}

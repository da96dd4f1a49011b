// How PostgreSQL 16, 17 and 18 have changed the catalogs of 15.
import { sinceReset } from "./activity/counter_rows.ts";
import type { SystemColumnType, SystemTable } from "./system_table.ts";
import { waitEventRows } from "./activity/waits.ts";

/** New columns of one type. They go to the end, unless they are first or follow a named column. */
interface Addition {
  readonly add: readonly string[];
  readonly type: SystemColumnType;
  readonly after?: string;
  readonly isFirst?: true;
}

type ColumnChange = Addition | { readonly remove: string };

/** By version and relation. Names have their prefix, and `*` stands for `all`, `sys` and `user`. */
const COLUMN_CHANGES: Record<number, Record<string, readonly ColumnChange[]>> = {
  16: {
    pg_attribute: [
      { remove: "attndims" },
      { add: ["attndims"], type: "int2", after: "atttypmod" },
      { remove: "attinhcount" },
      { remove: "attstattarget" },
      { add: ["attinhcount", "attstattarget"], type: "int2", after: "attislocal" },
    ],
    pg_auth_members: [
      { add: ["oid"], type: "oid", isFirst: true },
      { add: ["inherit_option", "set_option"], type: "bool" },
    ],
    pg_collation: [{ add: ["collicurules"], type: "text", after: "colliculocale" }],
    pg_constraint: [
      { remove: "coninhcount" },
      { add: ["coninhcount"], type: "int2", after: "conislocal" },
    ],
    pg_database: [{ add: ["daticurules"], type: "text", after: "daticulocale" }],
    pg_prepared_statements: [{
      add: ["result_types"],
      type: "regtype[]",
      after: "parameter_types",
    }],
    pg_replication_slots: [{ add: ["conflicting"], type: "bool" }],
    pg_stat_database_conflicts: [{ add: ["confl_active_logicalslot"], type: "int8" }],
    pg_stat_gssapi: [{ add: ["credentials_delegated"], type: "bool" }],
    pg_stat_subscription: [{ add: ["leader_pid"], type: "int4", after: "pid" }],
    "pg_stat_*_indexes": [{ add: ["last_idx_scan"], type: "timestamptz", after: "idx_scan" }],
    "pg_stat_*_tables": [
      { add: ["last_seq_scan"], type: "timestamptz", after: "seq_scan" },
      { add: ["last_idx_scan"], type: "timestamptz", after: "idx_scan" },
      { add: ["n_tup_newpage_upd"], type: "int8", after: "n_tup_hot_upd" },
    ],
    pg_subscription: [
      { remove: "substream" },
      { add: ["substream"], type: "char", after: "subbinary" },
      { add: ["suborigin"], type: "text" },
      { add: ["subpasswordrequired", "subrunasowner"], type: "bool", after: "subdisableonerr" },
    ],
  },
  17: {
    element_types: [{ remove: "domain_default" }],
    pg_attribute: [
      { remove: "attstattarget" },
      { add: ["attstattarget"], type: "int2", after: "attcollation" },
    ],
    pg_collation: [
      { add: ["colllocale"], type: "text", after: "colliculocale" },
      { remove: "colliculocale" },
    ],
    pg_database: [
      { add: ["dathasloginevt"], type: "bool", after: "datallowconn" },
      { add: ["datlocale"], type: "text", after: "daticulocale" },
      { remove: "daticulocale" },
    ],
    pg_replication_slots: [
      { add: ["inactive_since"], type: "timestamptz", after: "two_phase" },
      { add: ["invalidation_reason"], type: "text" },
      { add: ["failover", "synced"], type: "bool" },
    ],
    pg_stat_bgwriter: [
      { remove: "checkpoints_timed" },
      { remove: "checkpoints_req" },
      { remove: "checkpoint_write_time" },
      { remove: "checkpoint_sync_time" },
      { remove: "buffers_checkpoint" },
      { remove: "buffers_backend" },
      { remove: "buffers_backend_fsync" },
    ],
    pg_stat_progress_vacuum: [
      { remove: "max_dead_tuples" },
      { remove: "num_dead_tuples" },
      {
        add: [
          "max_dead_tuple_bytes",
          "dead_tuple_bytes",
          "num_dead_item_ids",
          "indexes_total",
          "indexes_processed",
        ],
        type: "int8",
      },
    ],
    pg_stat_subscription: [{ add: ["worker_type"], type: "text", after: "subname" }],
    pg_stats: [
      { add: ["range_length_histogram"], type: "anyarray" },
      { add: ["range_empty_frac"], type: "float4" },
      { add: ["range_bounds_histogram"], type: "anyarray" },
    ],
    pg_statistic_ext: [
      { remove: "stxstattarget" },
      { add: ["stxstattarget"], type: "int2", after: "stxkeys" },
    ],
    pg_subscription: [{ add: ["subfailover"], type: "bool", after: "subrunasowner" }],
  },
  18: {
    pg_attribute: [{ remove: "attcacheoff" }],
    pg_class: [{ add: ["relallfrozen"], type: "int4", after: "relallvisible" }],
    pg_constraint: [
      { add: ["conenforced"], type: "bool", after: "condeferred" },
      { add: ["conperiod"], type: "bool", after: "connoinherit" },
    ],
    pg_publication: [{ add: ["pubgencols"], type: "char" }],
    pg_replication_slots: [{ add: ["two_phase_at"], type: "pg_lsn", after: "two_phase" }],
    "pg_stat_*_tables": [{
      add: [
        "total_vacuum_time",
        "total_autovacuum_time",
        "total_analyze_time",
        "total_autoanalyze_time",
      ],
      type: "float8",
    }],
    pg_stat_checkpointer: [
      { add: ["num_done"], type: "int8", after: "num_requested" },
      { add: ["slru_written"], type: "int8", after: "buffers_written" },
    ],
    pg_stat_database: [{
      add: ["parallel_workers_to_launch", "parallel_workers_launched"],
      type: "int8",
      after: "sessions_killed",
    }],
    pg_stat_progress_vacuum: [{ add: ["delay_time"], type: "float8" }],
    pg_stat_io: [
      { remove: "op_bytes" },
      { add: ["read_bytes"], type: "numeric", after: "reads" },
      { add: ["write_bytes"], type: "numeric", after: "writes" },
      { add: ["extend_bytes"], type: "numeric", after: "extends" },
    ],
  },
};

function changesOf(relation: string): { since: number; change: ColumnChange }[] {
  const key = relation.replace(/_(?:all|sys|user)_/, "_*_");
  return Object.entries(COLUMN_CHANGES).flatMap(([since, relations]) =>
    relations[key]?.map((change) => ({ since: Number(since), change })) ?? []
  );
}

/** The first version after `version` that adds a column. */
export function versionAdding(
  relation: string,
  column: string,
  version: number,
): number | undefined {
  return changesOf(relation).find(({ since, change }) =>
    since > version && "add" in change && change.add.includes(column)
  )?.since;
}

function positionOf({ after, isFirst }: Addition, columns: readonly { name: string }[]): number {
  if (isFirst) return 0;
  if (after === undefined) return columns.length;
  return columns.findIndex(({ name }) => name === after) + 1;
}

/** The columns of a relation in a version, from those that it had at first. */
export function columnsInVersion<Column extends { name: string }>(
  relation: string,
  original: readonly Column[],
  version: number,
  columnOf: (name: string, type: SystemColumnType) => Column,
): Column[] {
  let columns = [...original];
  for (const { change } of changesOf(relation).filter(({ since }) => since <= version)) {
    if ("remove" in change) {
      columns = columns.filter(({ name }) => name !== change.remove);
    } else {
      const added = change.add.map((name) => columnOf(name, change.type));
      columns.splice(positionOf(change, columns), 0, ...added);
    }
  }
  return columns;
}

/** The engine has no buffers or checkpoints to count. */
export const LATER_VIEWS: Record<string, SystemTable> = {
  pg_stat_io: {
    since: 16,
    columns: {
      backend_type: "text",
      object: "text",
      context: "text",
      reads: "int8",
      read_time: "float8",
      writes: "int8",
      write_time: "float8",
      writebacks: "int8",
      writeback_time: "float8",
      extends: "int8",
      extend_time: "float8",
      op_bytes: "int8",
      hits: "int8",
      evictions: "int8",
      reuses: "int8",
      fsyncs: "int8",
      fsync_time: "float8",
      stats_reset: "timestamptz",
    },
  },
  pg_stat_checkpointer: {
    since: 17,
    columns: {
      num_timed: "int8",
      num_requested: "int8",
      restartpoints_timed: "int8",
      restartpoints_req: "int8",
      restartpoints_done: "int8",
      write_time: "float8",
      sync_time: "float8",
      buffers_written: "int8",
      stats_reset: "timestamptz",
    },
    hasCounters: true,
    rows: sinceReset("checkpointer"),
  },
  pg_wait_events: {
    since: 17,
    columns: { type: "text", name: "text", description: "text" },
    rows: waitEventRows,
  },
};

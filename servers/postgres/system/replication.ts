// The functions and views of logical replication (PostgreSQL 15, sections 9.27.6 and 54.19).
//
// A slot's `restart_lsn` is its confirmed LSN.
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { type Library, NULLABLE, VOLATILE } from "../functions/library.ts";
import type { CallSite, Implementation } from "../functions/mod.ts";
import type { Row } from "../plan/rows.ts";
import { emitMessage } from "../replication/capture.ts";
import { allSlots, findSlot, type FoundSlot } from "../replication/find_slot.ts";
import { pausing, type Task } from "../state/wait.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import { SqlRow } from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";
import { activityRow } from "./pg_views.ts";
import type { SystemRow, SystemTable } from "./system_table.ts";

const VOID = "";
/** By the names of their code. */
const SLOT_FUNCTIONS = {
  create:
    "pg_create_logical_replication_slot(slot_name name, plugin name, temporary bool = false, twophase bool = false, failover bool = false) -> (slot_name name, lsn pg_lsn)",
  copy:
    "pg_copy_logical_replication_slot(name, name [, bool [, name]) -> (slot_name name, lsn pg_lsn)",
  advance:
    "pg_replication_slot_advance(slot_name name, upto_lsn pg_lsn) -> (slot_name name, end_lsn pg_lsn)",
  drop: "pg_drop_replication_slot(name) -> void",
};
const COUNTERS = [
  "spill_txns",
  "spill_count",
  "spill_bytes",
  "stream_txns",
  "stream_count",
  "stream_bytes",
];

type SlotFunctions = typeof import("../replication/slot_functions.ts");

let code: SlotFunctions | undefined;

function lsnValue(lsn: number | undefined): bigint | null {
  return lsn ? BigInt(lsn) : null;
}

function slotRow(backend: SystemContext, { slot, feed, database }: FoundSlot): SystemRow {
  const { name, plugin, pid, confirmedLsn, isLost, inactiveMicros } = slot;
  const safeBytes = feed.limitBytes - feed.retainedBytes(slot);
  return {
    slot_name: name,
    plugin,
    slot_type: "logical",
    datoid: backend.names.shared.findDatabase(database)?.oid,
    database,
    temporary: slot.isTemporary,
    active: pid !== undefined,
    active_pid: pid,
    restart_lsn: isLost ? null : lsnValue(confirmedLsn ?? slot.id),
    confirmed_flush_lsn: lsnValue(confirmedLsn),
    wal_status: isLost ? "lost" : safeBytes < 0 ? "unreserved" : "reserved",
    safe_wal_size: isLost || feed.configuredLimitBytes === undefined ? null : safeBytes,
    two_phase: false,
    inactive_since: pid === undefined ? inactiveMicros! + UNIX_EPOCH : null,
    conflicting: isLost && backend.version === 16,
    invalidation_reason: isLost ? "wal_removed" : null,
    failover: slot.failover,
    synced: false,
  };
}

function senderRow(backend: SystemContext, one: SystemContext): SystemRow {
  const activity = activityRow(backend.names, one);
  // Those who may not see a session's start may not see its progress.
  if (activity["backend_start"] === undefined) return activity;
  const { state, sentLsn, writeLsn, flushLsn, replayLsn, replyTime } = one.sender!;
  return {
    ...activity,
    state,
    sent_lsn: lsnValue(sentLsn),
    write_lsn: lsnValue(writeLsn),
    flush_lsn: lsnValue(flushLsn),
    replay_lsn: lsnValue(replayLsn),
    sync_priority: 0,
    sync_state: "async",
    reply_time: replyTime,
  };
}

export const REPLICATION_VIEWS: Record<string, SystemTable> = {
  pg_stat_replication: {
    columns: {
      pid: "int4",
      usesysid: "oid",
      usename: "name",
      application_name: "text",
      client_addr: "inet",
      client_hostname: "text",
      client_port: "int4",
      backend_start: "timestamptz",
      backend_xmin: "xid",
      state: "text",
      sent_lsn: "pg_lsn",
      write_lsn: "pg_lsn",
      flush_lsn: "pg_lsn",
      replay_lsn: "pg_lsn",
      write_lag: "interval",
      flush_lag: "interval",
      replay_lag: "interval",
      sync_priority: "int4",
      sync_state: "text",
      reply_time: "timestamptz",
    },
    rows: (backend) =>
      backend.database.cluster.backends().filter(({ sender }) => sender)
        .map((one) => senderRow(backend, one)),
  },
  pg_replication_slots: {
    columns: {
      slot_name: "name",
      plugin: "name",
      slot_type: "text",
      datoid: "oid",
      database: "name",
      temporary: "bool",
      active: "bool",
      active_pid: "int4",
      xmin: "xid",
      catalog_xmin: "xid",
      restart_lsn: "pg_lsn",
      confirmed_flush_lsn: "pg_lsn",
      wal_status: "text",
      safe_wal_size: "int8",
      two_phase: "bool",
    },
    rows: (backend) => allSlots(backend).map((found) => slotRow(backend, found)),
  },
};

/** The rows of `pg_stat_replication_slots`. Decoding neither spills a transaction nor sends it early. */
export function slotStatistics(backend: SystemContext): SystemRow[] {
  return allSlots(backend).map(({ slot: { name, decoded } }) => ({
    ...Object.fromEntries(COUNTERS.map((counter) => [counter, 0])),
    slot_name: name,
    total_txns: decoded.transactions,
    total_bytes: decoded.bytes,
  }));
}

/** Most engines never need the plugins, and start sooner without them. */
function* loadCode({ scheduler }: SystemContext): Task<SlotFunctions> {
  if (code) return code;
  const loading = importOutsideContext(() => import("../replication/slot_functions.ts"))
    .then((module) => code = module);
  return yield* scheduler.wait(loading);
}

/** Binds a function that needs the right to use slots, and that may wait. */
function binder<T>(
  run: (code: SlotFunctions, backend: SystemContext, args: Row, site: CallSite) => Task<T>,
): (site: CallSite) => Implementation<T> {
  return (site) => {
    const backend = site.context as SystemContext;
    return pausing(backend, function* (...args) {
      const functions = yield* loadCode(backend);
      functions.requireReplicationRole(backend, "slots");
      return yield* run(functions, backend, args, site);
    });
  };
}

function* recordsOf({ result }: CallSite, rows: Iterable<Row>): Generator<SqlRow, void> {
  for (const row of rows) yield new SqlRow(result.fields!, row);
}

function addReadFunction(library: Library, verb: "get" | "peek", isBinary: boolean): void {
  const name = `pg_logical_slot_${verb}_${isBinary ? "binary_" : ""}changes`;
  const result = `(lsn pg_lsn, xid xid, data ${isBinary ? "bytea" : "text"})`;
  const bind = binder(function* ({ read }, backend, args, site) {
    return recordsOf(site, yield* read(backend, args, { isBinary, consumes: verb === "get" }));
  });
  for (const options of ["", ", ...options text"]) {
    const signature = `${name}(slot_name name, upto_lsn pg_lsn, upto_nchanges int4${options})`;
    library.set(`${signature} -> ${result}`, bind, { ...VOLATILE, ...NULLABLE });
  }
}

function addSlotFunctions(library: Library): void {
  for (const [name, signature] of Object.entries(SLOT_FUNCTIONS)) {
    const bind = binder(function* (functions, backend, args, { result }) {
      const row = yield* functions[name as keyof typeof SLOT_FUNCTIONS](backend, args);
      return row ? new SqlRow(result.fields!, row) : VOID;
    });
    library.generic(signature, bind, VOLATILE);
  }
}

export function addReplicationFunctions(library: Library): void {
  addSlotFunctions(library);
  for (const verb of ["get", "peek"] as const) {
    for (const isBinary of [false, true]) addReadFunction(library, verb, isBinary);
  }
  for (const type of ["text", "bytea"]) {
    definer(library, VOLATILE)(
      `pg_logical_emit_message(transactional bool, prefix text, message ${type}, flush bool = false) -> pg_lsn`,
      (backend, isTransactional, prefix, content) =>
        BigInt(emitMessage(backend, isTransactional, prefix, content)),
    );
  }
  definer(library)("pg_stat_reset_replication_slot(text) -> void", (backend, name) => {
    for (const { slot } of name === null ? allSlots(backend) : [findSlot(backend, name)]) {
      slot.decoded = { transactions: 0, bytes: 0 };
    }
    return VOID;
  }, { ...VOLATILE, ...NULLABLE });
}

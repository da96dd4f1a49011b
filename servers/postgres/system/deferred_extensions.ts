// The signatures of `dblink` and of the extensions that inspect storage. Their code is loaded at
// the first call, as most engines never need it.
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { Library, VOLATILE } from "../functions/library.ts";
import type { CallSite, Implementation, Registry } from "../functions/mod.ts";
import { pausing, type Task } from "../state/wait.ts";
import type { SystemContext } from "./context.ts";
import * as t from "../types/mod.ts";

const NOTIFICATION = "(notify_name text, be_pid int4, extra text)";
const DBLINK_SCALARS = [
  "dblink_connect(text [, text]) -> text",
  "dblink_connect_u(text [, text]) -> text",
  "dblink_disconnect() -> text",
  "dblink_disconnect(text) -> text",
  "dblink_exec(text [, bool]) -> text",
  "dblink_exec(text, text [, bool]) -> text",
  "dblink_open(text, text [, bool]) -> text",
  "dblink_open(text, text, text [, bool]) -> text",
  "dblink_close(text [, bool]) -> text",
  "dblink_close(text, text [, bool]) -> text",
  "dblink_send_query(text, text) -> int4",
  "dblink_is_busy(text) -> int4",
  "dblink_cancel_query(text) -> text",
  "dblink_error_message(text) -> text",
  "dblink_get_connections() -> text[]",
  "dblink_current_query() -> text",
  "dblink_build_sql_insert(text, int2vector, int4, text[], text[]) -> text",
  "dblink_build_sql_update(text, int2vector, int4, text[], text[]) -> text",
  "dblink_build_sql_delete(text, int2vector, int4, text[]) -> text",
];
const DBLINK_SETS = [
  "dblink(text [, bool]) -> record",
  "dblink(text, text [, bool]) -> record",
  "dblink_fetch(text, int4 [, bool]) -> record",
  "dblink_fetch(text, text, int4 [, bool]) -> record",
  "dblink_get_result(text [, bool]) -> record",
  "dblink_get_pkey(text) -> (position int4, colname text)",
  `dblink_get_notify() -> ${NOTIFICATION}`,
  `dblink_get_notify(conname text) -> ${NOTIFICATION}`,
];

const DEAD = "dead_tuple_count int8, dead_tuple_len int8, dead_tuple_percent float8";
/** The columns of each function of `pgstattuple`. */
const PAGE_STATISTICS = {
  pgstattuple:
    `table_len int8, tuple_count int8, tuple_len int8, tuple_percent float8, ${DEAD}, free_space int8, free_percent float8`,
  pgstattuple_approx:
    `table_len int8, scanned_percent float8, approx_tuple_count int8, approx_tuple_len int8, approx_tuple_percent float8, ${DEAD}, approx_free_space int8, approx_free_percent float8`,
  pgstatindex:
    "version int4, tree_level int4, index_size int8, root_block_no int8, internal_pages int8, leaf_pages int8, empty_pages int8, deleted_pages int8, avg_leaf_density float8, leaf_fragmentation float8",
  pgstatginindex: "version int4, pending_pages int4, pending_tuples int8",
  pgstathashindex:
    "version int4, bucket_pages int8, overflow_pages int8, bitmap_pages int8, unused_pages int8, live_items int8, dead_items int8, free_percent float8",
  pg_relpages: "pg_relpages int8",
};

/** The exports of such a module. */
interface Code {
  call(name: string, site: CallSite, args: t.Value[]): Task<t.Value | t.Value[]>;
}

function binder<Result>(
  signature: string,
  load: () => Promise<Code>,
): (site: CallSite) => Implementation<Result> {
  return (site) => {
    const backend = site.context as SystemContext;
    return pausing(backend, function* (...args) {
      const { call } = yield* backend.wait(load());
      return (yield* call(signature.split("(")[0]!, site, args)) as Result;
    });
  };
}

function addStorageInspection(registry: Registry): void {
  const load = () => importOutsideContext(() => import("./inspection/calls.ts"));
  const amcheck = new Library(registry, "amcheck");
  const checks = [
    [amcheck, "bt_index_check(index regclass [, heapallindexed bool]) -> void"],
    [
      amcheck,
      "bt_index_parent_check(index regclass [, heapallindexed bool [, rootdescend bool]) -> void",
    ],
    [
      amcheck.since(17),
      "bt_index_check(index regclass, heapallindexed bool, checkunique bool) -> void",
    ],
    [
      amcheck.since(17),
      "bt_index_parent_check(index regclass, heapallindexed bool, rootdescend bool, checkunique bool) -> void",
    ],
  ] as const;
  for (const [library, one] of checks) library.generic(one, binder(one, load), VOLATILE);

  // The defaults of the blocks are NULL, which a signature cannot say.
  const blocks = { args: [t.int8, t.int8], defaults: [null, null] };
  const traits = { volatility: "volatile", strict: false } as const;
  registry.addFunction({
    kind: "set",
    name: "verify_heapam",
    extension: "amcheck",
    args: [t.regclass, t.bool, t.bool, t.text, ...blocks.args],
    argNames: ["relation", "on_error_stop", "check_toast", "skip", "startblock", "endblock"],
    defaults: ["false", "false", "none", ...blocks.defaults],
    result: t.record,
    columns: Object.entries({ blkno: t.int8, offnum: t.int4, attnum: t.int4, msg: t.text })
      .map(([name, type]) => ({ name, type, typmod: -1 })),
    bind: binder("verify_heapam", load),
    ...traits,
  });
  registry.addFunction({
    kind: "scalar",
    name: "pg_prewarm",
    extension: "pg_prewarm",
    args: [t.regclass, t.text, t.text, ...blocks.args],
    argNames: ["", "mode", "fork", "first_block", "last_block"],
    defaults: ["buffer", "main", ...blocks.defaults],
    result: t.int8,
    bind: binder("pg_prewarm", load),
    ...traits,
  });

  const pages = "pg_buffercache_pages() -> record";
  new Library(registry, "pg_buffercache").set(pages, binder(pages, load), VOLATILE);

  const locks = "pgrowlocks(relname text) -> " +
    "(locked_row tid, locker xid, multi bool, xids xid[], modes text[], pids int4[])";
  new Library(registry, "pgrowlocks").set(locks, binder(locks, load), VOLATILE);
}

export function addDeferredExtensions({ registry }: Library): void {
  addStorageInspection(registry);

  const dblink = new Library(registry, "dblink");
  const loadDblink = () => importOutsideContext(() => import("./dblink/calls.ts"));
  for (const one of DBLINK_SCALARS) dblink.generic(one, binder(one, loadDblink), VOLATILE);
  for (const one of DBLINK_SETS) dblink.set(one, binder(one, loadDblink), VOLATILE);

  const pgstattuple = new Library(registry, "pgstattuple");
  for (const [name, columns] of Object.entries(PAGE_STATISTICS)) {
    for (const type of ["text", "regclass"]) {
      const bind = binder<t.Value>(
        name,
        () => importOutsideContext(() => import("./page_statistics.ts")),
      );
      pgstattuple.generic(`${name}(${type}) -> (${columns})`, bind, VOLATILE);
    }
  }
}

// Transaction ids, snapshots as values, and sharing snapshots between sessions (PostgreSQL 15, sections 9.26.8 and 9.27.5).
import { type Library, VOLATILE } from "../functions/library.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";
import { SqlError } from "../sql_error.ts";
import { SqlArray } from "../types/mod.ts";

function currentSnapshot({ transaction }: SystemContext): number[] {
  const [next, ...open] = transaction.horizon;
  open.sort((a, b) => a - b);
  return [Math.min(transaction.id, open[0] ?? next!), next!, ...open];
}

function shownId({ transaction }: SystemContext): number {
  transaction.isIdShown = true;
  return transaction.id;
}

function statusOf(backend: SystemContext, id: number): string | null {
  const { next, cluster } = backend.database;
  if (id >= next.transaction) throw new SqlError("22023", `transaction ID ${id} is in the future`);
  const prepared = [...cluster.databases.values()].flatMap((one) =>
    Array.from(one.preparedTransactions.values(), ({ id }) => id)
  );
  if (prepared.includes(id) || cluster.backends().some((one) => one.transactionId === id)) {
    return "in progress";
  }
  if (id <= 0 || id < cluster.aborted.firstKnown) return null;
  return cluster.aborted.ids.has(id) ? "aborted" : "committed";
}

/** A READ ONLY DEFERRABLE transaction waits for the serializable ones that may write. */
function snapshotBlockers({ database }: SystemContext, pid: number): SqlArray {
  const open = database.cluster.backends().filter((one) =>
    one.transactionId !== undefined && one.setting("transaction_isolation") === "serializable"
  );
  const isReader = (one: SystemContext) => one.setting("transaction_read_only") === "on";
  const isWaiting = open.some((one) =>
    one.pid === pid && isReader(one) && one.setting("transaction_deferrable") === "on" &&
    !one.transaction.hasQueried
  );
  const writers = open.filter((one) => isWaiting && !isReader(one) && one.transaction.hasQueried);
  return new SqlArray(writers.map((one) => one.pid));
}

/** The engine has no multixacts, and `track_commit_timestamp` is off. */
function addUntrackedFunctions(library: Library): void {
  const define = definer(library, VOLATILE);
  const NO_AGE = 2 ** 31 - 1;
  definer(library)("mxid_age(xid) -> int4", (_, id) => id === 0 ? NO_AGE : 1 - id | 0);
  library.set("pg_get_multixact_members(xid) -> (xid xid, mode text)", () => (id) => {
    throw new SqlError(
      "XX000",
      `MultiXactId ${id} has not been created yet -- apparent wraparound`,
    );
  }, VOLATILE);
  for (
    const signature of [
      "pg_xact_commit_timestamp(xid) -> timestamptz",
      "pg_xact_commit_timestamp_origin(xid) -> (timestamp timestamptz, roident oid)",
      "pg_last_committed_xact() -> (xid xid, timestamp timestamptz, roident oid)",
    ]
  ) {
    define(signature, () => {
      throw new SqlError("55000", "could not get commit timestamp data", {
        hint: "Turn on the setting track_commit_timestamp.",
      });
    });
  }
}

export function addSnapshotFunctions(library: Library): void {
  addUntrackedFunctions(library);
  definer(library, VOLATILE)("pg_safe_snapshot_blocking_pids(int4) -> int4[]", snapshotBlockers);
  for (
    const [current, status, id] of [
      ["pg_current_xact_id", "pg_xact_status", "xid8"],
      ["txid_current", "txid_status", "int8"],
    ]
  ) {
    definer(library)(`${current}() -> ${id}`, shownId);
    definer(library)(`${current}_if_assigned() -> ${id}`, (backend) => {
      const { isIdShown, writes } = backend.transaction;
      return isIdShown || writes.current.size > 0 ? shownId(backend) : null;
    });
    definer(library, VOLATILE)(`${status}(${id}) -> text`, statusOf);
  }
  definer(library, VOLATILE)(
    "pg_export_snapshot() -> text",
    ({ transaction }) => transaction.exportSnapshot(),
  );
  for (const [prefix, id] of [["pg", "xid8"], ["txid", "int8"]]) {
    const type = `${prefix}_snapshot`;
    definer(library)(`${prefix}_current_snapshot() -> ${type}`, currentSnapshot);
    library.scalar(`${type}_xmin(${type}) -> ${id}`, ([first]) => first);
    library.scalar(`${type}_xmax(${type}) -> ${id}`, ([, next]) => next);
    library.set(`${type}_xip(${type}) -> ${id}`, () => (ids) => ids.slice(2));
    library.scalar(
      `${prefix}_visible_in_snapshot(${id}, ${type}) -> bool`,
      (one, [, next, ...open]) => one < next && !open.includes(one),
    );
  }
}

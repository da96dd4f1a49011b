// The rows of `pg_locks` (PostgreSQL 15, section 54.12).
import { type Lock, ROW_LOCKS, TABLE_LOCKS } from "../../storage/locks.ts";
import type { SystemContext } from "../context.ts";
import type { SystemRow } from "../system_table.ts";

/** As in PostgreSQL, a lock on a row shows only while it is awaited. */
function lockRows([{ pid, resource, mode }, granted]: [Lock, boolean]): SystemRow[] {
  const name =
    Object.entries({ ...ROW_LOCKS, ...TABLE_LOCKS }).find(([, one]) => one === mode)?.[0] ??
      "share";
  const row = {
    pid,
    granted,
    fastpath: false,
    virtualtransaction: `${pid}/0`,
    mode: `${name} lock`.replace(/(?:^| )(\w)/g, (_, first) => first.toUpperCase()),
  };
  if (typeof resource === "number" && resource < 0) {
    return [{ ...row, locktype: "relation", relation: -resource }];
  }
  const [locktype, ...keys] = String(resource).split(" ");
  const [classid, objid, objsubid] = keys.map(Number);
  return locktype === "advisory"
    ? [{ ...row, locktype, classid, objid, objsubid }]
    : granted
    ? []
    : [{ ...row, locktype: "tuple" }];
}

/** A session may hold the same lock several times, and for several durations. */
function distinctRows(rows: SystemRow[]): SystemRow[] {
  return [...new Map(rows.map((row) => [JSON.stringify(row), row])).values()];
}

/** The ID of a session's transaction, once that has written or has asked for its ID. */
export function assignedId(session: SystemContext): number | null {
  if (session.transactionId === undefined) return null;
  const { id, isIdShown, writes } = session.transaction;
  return isIdShown || writes.current.size > 0 ? id : null;
}

/** Each open transaction holds a lock on its own IDs. */
function transactionRows(session: SystemContext): SystemRow[] {
  if (!session.isActive && session.state !== "block") return [];

  const { pid } = session;
  const virtualxid = `${pid}/0`;
  const held = { pid, virtualtransaction: virtualxid, mode: "ExclusiveLock", granted: true };
  const virtual = { ...held, locktype: "virtualxid", virtualxid, fastpath: true };

  const transactionid = assignedId(session);
  if (transactionid === null) return [virtual];
  return [virtual, { ...held, locktype: "transactionid", transactionid, fastpath: false }];
}

export function allLockRows({ database: { cluster }, names }: SystemContext): SystemRow[] {
  const onObjects = [...cluster.databases].flatMap(([name, { locks }]) =>
    distinctRows([...locks.entries()].flatMap(lockRows)).map((row) => ({
      ...row,
      database: names.shared.findDatabase(name)?.oid,
    }))
  );
  return [...cluster.backends().flatMap(transactionRows), ...onObjects];
}

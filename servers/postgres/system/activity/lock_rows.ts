// The rows of `pg_locks` (PostgreSQL 15, section 54.12).
import { type Lock, TABLE_LOCKS } from "../../storage/locks.ts";
import type { SystemContext } from "../context.ts";
import type { SystemRow } from "../system_table.ts";
import { waitOf } from "./waits.ts";

/** As in PostgreSQL, locks on rows and keys are not listed. */
function lockRows([{ pid, resource, mode }, granted]: [Lock, boolean]): SystemRow[] {
  const name = Object.entries(TABLE_LOCKS).find(([, one]) => one === mode)?.[0] ??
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
  return locktype === "advisory" ? [{ ...row, locktype, classid, objid, objsubid }] : [];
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

/** A session that waits for a row or a key asks for a lock on the ID of the transaction that has it. */
function waitRows(session: SystemContext, sessions: SystemContext[]): SystemRow[] {
  if (waitOf(session) !== "transactionid") return [];

  const { pid, database } = session;
  const [holder] = database.locks.blockersOf(pid);
  return [{
    pid,
    virtualtransaction: `${pid}/0`,
    locktype: "transactionid",
    transactionid: sessions.find((other) => other.pid === holder)?.transactionId,
    mode: "ShareLock",
    granted: false,
    fastpath: false,
  }];
}

/** Each open transaction holds a lock on its own IDs. */
function transactionRows(session: SystemContext, waits: SystemRow[]): SystemRow[] {
  if (!session.isActive && session.state !== "block") return [];

  const { pid } = session;
  const virtualxid = `${pid}/0`;
  const held = { pid, virtualtransaction: virtualxid, mode: "ExclusiveLock", granted: true };
  const virtual = { ...held, locktype: "virtualxid", virtualxid, fastpath: true };

  const isAwaited = waits.some((wait) => wait.transactionid === session.transactionId);
  const transactionid = isAwaited ? session.transactionId : assignedId(session);
  if (!transactionid) return [virtual];
  return [virtual, { ...held, locktype: "transactionid", transactionid, fastpath: false }];
}

export function allLockRows({ database: { cluster }, names }: SystemContext): SystemRow[] {
  const onObjects = [...cluster.databases].flatMap(([name, { locks }]) =>
    distinctRows([...locks.entries()].flatMap(lockRows)).map((row) => ({
      ...row,
      database: names.shared.findDatabase(name)?.oid,
    }))
  );
  const sessions = [...cluster.backends()];
  const waits = sessions.flatMap((session) => waitRows(session, sessions));
  return [
    ...sessions.flatMap((session) => transactionRows(session, waits)),
    ...waits,
    ...onObjects,
  ];
}

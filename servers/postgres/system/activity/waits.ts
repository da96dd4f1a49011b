// What a session waits for, by PostgreSQL's names (PostgreSQL 15, section 28.2.3).
import { isRelation } from "../../catalog/objects.ts";
import { isRowMode, type Lock } from "../../storage/locks.ts";
import type { SystemContext } from "../context.ts";
import type { SystemRow } from "../system_table.ts";

const WAITS = {
  ClientRead: ["Client", "The session waits for its client to send."],
  ClientWrite: ["Client", "The session waits for its client to read."],
  PgSleep: ["Timeout", "The statement sleeps in pg_sleep or a function like it."],
  advisory: ["Lock", "The statement waits for an advisory lock."],
  object: ["Lock", "The statement waits for a lock on an object other than a relation."],
  relation: ["Lock", "The statement waits for a lock on a relation."],
  transactionid: ["Lock", "The statement waits for the transaction that holds a row or a key."],
  virtualxid: ["Lock", "The statement waits for the transactions that use a table to end."],
} as const;

type WaitName = keyof typeof WAITS;

function lockWaitOf({ database }: SystemContext, { resource, mode }: Lock): WaitName {
  if (isRowMode(mode)) return "transactionid";
  if (mode.letsOthersPass) return "virtualxid";
  if (typeof resource === "number") {
    const object = database.committedCatalog().find(-resource);
    return object === undefined || isRelation(object) ? "relation" : "object";
  }
  // A name or a key is held by a transaction that has yet to commit it.
  return resource.startsWith("advisory ") ? "advisory" : "transactionid";
}

export function waitOf(session: SystemContext): WaitName | undefined {
  const { awaited } = session.scheduler;
  if (typeof awaited === "object") return lockWaitOf(session, awaited);
  if (session.client.isBehind?.()) return "ClientWrite";
  return session.isActive ? awaited : "ClientRead";
}

/** The two columns of `pg_stat_activity`. */
export function waitColumns(session: SystemContext): SystemRow {
  const name = waitOf(session);
  return { wait_event_type: name && WAITS[name][0], wait_event: name };
}

/** The rows of `pg_wait_events`: the waits that the engine has. */
export function waitEventRows(): SystemRow[] {
  return Object.entries(WAITS).map(([name, [type, description]]) => ({ type, name, description }));
}

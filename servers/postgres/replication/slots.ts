// Creating, holding and dropping logical replication slots, with PostgreSQL's checks. SQL's functions and the
// commands of the replication protocol share these.
import { sleep } from "../../../_internal/time.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Slot } from "../state/change_feed.ts";
import type { Task } from "../state/wait.ts";
import { MAX_NAME_BYTES } from "../syntax/lexer.ts";
import { needsVersion } from "../versions.ts";
import type { ReplicationContext } from "./context.ts";
import { allSlots, findSlot } from "./find_slot.ts";
import { findPlugin } from "./plugins.ts";

const POLL_MS = 10;

export interface SlotRequest extends Pick<Slot, "name" | "plugin" | "isTemporary" | "failover"> {
  isTwoPhase?: boolean;
}

export function requireReplicationRole(backend: ReplicationContext, use: "slots" | "sender"): void {
  const { superuser, replication } = backend.names.rights.role;
  if (superuser || replication) return;
  const [earlier, action, object] = use === "slots"
    ? ["use replication slots", "use replication slots", "use replication slots"]
    : ["start walsender", "start WAL sender", "start a WAL sender process"];
  if (backend.version < 16) {
    throw insufficientPrivilege(`must be superuser or replication role to ${earlier}`);
  }
  throw insufficientPrivilege(`permission denied to ${action}`, {
    detail: `It takes the REPLICATION attribute to ${object}.`,
  });
}

export function requireDecoding(backend: ReplicationContext): void {
  // PostgreSQL 17 began to quote the names of settings.
  const quote = (text: string) => backend.version >= 17 ? `"${text}"` : text;
  if (backend.setting("max_replication_slots") === "0") {
    const message = `replication slots can only be used if ${quote("max_replication_slots")} > 0`;
    throw new SqlError("55000", message);
  }
  if (backend.setting("wal_level") === "logical") return;
  const message = `logical decoding requires ${quote("wal_level")} >= ${quote("logical")}`;
  throw new SqlError("55000", message);
}

function checkName(name: string): void {
  const subject = `replication slot name "${name}"`;
  if (name === "") throw new SqlError("42602", `${subject} is too short`);
  if (name.length > MAX_NAME_BYTES) throw new SqlError("42622", `${subject} is too long`);
  if (!/^[a-z0-9_]+$/.test(name)) {
    throw new SqlError("42602", `${subject} contains invalid character`, {
      hint: 'Use only a to z, 0 to 9 and "_" in a slot\'s name.',
    });
  }
}

function checkRequest(backend: ReplicationContext, request: SlotRequest): void {
  requireDecoding(backend);
  checkName(request.name);
  if (request.isTwoPhase) throw unsupported("decoding prepared transactions (two_phase)");
  if (request.failover && backend.version < 17) {
    throw needsVersion(unsupported("a failover slot"), 17);
  }
  if (request.failover && request.isTemporary) {
    throw new SqlError("0A000", "cannot enable failover for a temporary replication slot");
  }
  const slots = allSlots(backend);
  if (slots.some(({ slot }) => slot.name === request.name)) {
    throw new SqlError("42710", `replication slot "${request.name}" already exists`);
  }
  if (slots.length >= Number(backend.setting("max_replication_slots"))) {
    const setting = backend.version >= 17 ? '"max_replication_slots"' : "max_replication_slots";
    throw new SqlError("53400", "all replication slots are in use", {
      hint: `Drop a slot, or raise ${setting}.`,
    });
  }
  findPlugin(request.plugin);
}

/** Waits a little in real time, since the engine's clock may stand still. */
function pause({ scheduler }: ReplicationContext): Task {
  return scheduler.synchronousCallers > 0
    ? scheduler.sleep(POLL_MS)
    : scheduler.wait(sleep(POLL_MS));
}

/** The ids of the transactions that have written, prepared ones included. */
function writers({ database: { backends, preparedTransactions } }: ReplicationContext): number[] {
  const open = [...backends.values()].filter((one) =>
    one.transactionId !== undefined &&
    (one.transaction.isIdShown || one.transaction.writes.current.size > 0)
  );
  return [
    ...open.map(({ transactionId }) => transactionId!),
    ...Array.from(preparedTransactions.values(), ({ id }) => id),
  ];
}

/**
 * Creates a slot that delivers exactly the commits after the moment at which this returns. Like PostgreSQL, it
 * waits for the transactions that have written, since their earlier changes were not recorded.
 */
export function* createSlot(backend: ReplicationContext, request: SlotRequest): Task<Slot> {
  const { feed } = backend.database;
  const { name, plugin, isTemporary, failover } = request;
  checkRequest(backend, request);
  const earlier = new Set(writers(backend));
  if (earlier.has(backend.transactionId!)) {
    const message =
      "cannot create logical replication slot in transaction that has performed writes";
    throw new SqlError("25001", message);
  }

  const slot = feed.create({ name, plugin, isTemporary, failover }, backend.pid);
  try {
    while (writers(backend).some((id) => earlier.has(id))) yield* pause(backend);
    feed.confirm(slot, feed.currentLsn);
  } finally {
    if (slot.confirmedLsn === undefined) feed.drop(slot);
  }
  feed.release(slot);
  return slot;
}

/** Creates a slot at the position of another. */
export function copySlot(backend: ReplicationContext, source: Slot, request: SlotRequest): Slot {
  const { feed } = backend.database;
  const { name, plugin, isTemporary, failover } = request;
  if (source.isLost) {
    throw new SqlError("55000", "cannot copy a replication slot that doesn't reserve WAL");
  }
  if (source.confirmedLsn === undefined) {
    throw new SqlError("0A000", `cannot copy unfinished logical replication slot "${source.name}"`);
  }
  requireOwnDatabase(backend, source);
  checkRequest(backend, request);

  const slot = feed.create({ name, plugin, isTemporary, failover }, backend.pid);
  try {
    feed.confirm(slot, source.confirmedLsn);
  } finally {
    if (slot.confirmedLsn === undefined) feed.drop(slot);
  }
  feed.release(slot);
  return slot;
}

/** A session may use its own temporary slots, unless it is reading them already. */
function isFree({ pid }: ReplicationContext, slot: Slot): boolean {
  return slot.pid === undefined || (slot.pid === pid && slot.readLsn === undefined);
}

export function requireFree(backend: ReplicationContext, slot: Slot): void {
  if (isFree(backend, slot)) return;
  throw new SqlError("55006", `replication slot "${slot.name}" is active for PID ${slot.pid}`);
}

function requireOwnDatabase({ database: { feed } }: ReplicationContext, slot: Slot): void {
  if (feed.slots.get(slot.name) === slot) return;
  throw new SqlError("55000", `replication slot "${slot.name}" was not created in this database`);
}

export function* dropSlot(backend: ReplicationContext, name: string, waits = false): Task {
  while (waits && !isFree(backend, findSlot(backend, name).slot)) {
    yield* pause(backend);
  }
  const { slot, feed } = findSlot(backend, name);
  requireFree(backend, slot);
  feed.drop(slot);
}

/** A session's use of a slot. PostgreSQL's error for a lost one depends on it. */
export type SlotUse = "stream" | "read" | "advance";

export function lostSlot({ version }: ReplicationContext, { name }: Slot, use: SlotUse): SqlError {
  const tooLarge = "The slot fell too far behind, and the changes that it kept were discarded.";
  const unreserved = "The slot keeps no changes: it never did, or it has lost them.";
  const noChanges = `can no longer get changes from replication slot "${name}"`;
  const [message, detail] = version >= 18
    ? [
      `can no longer access replication slot "${name}"`,
      'The changes that the slot kept are gone ("wal_removed").',
    ]
    : use === "advance"
    ? [`replication slot "${name}" cannot be advanced`, unreserved]
    : version >= 16
    ? [noChanges, tooLarge]
    : use === "read"
    ? [noChanges, unreserved]
    : [`cannot read from logical replication slot "${name}"`, tooLarge];
  return new SqlError("55000", message, { detail });
}

/** Runs `work` while the session holds a slot of its database. */
export function* holdingSlot<T>(
  backend: ReplicationContext,
  name: string,
  use: SlotUse,
  work: (slot: Slot) => Task<T>,
): Task<T> {
  if (use !== "advance") requireDecoding(backend);
  const { slot, feed } = findSlot(backend, name);
  requireFree(backend, slot);
  requireOwnDatabase(backend, slot);
  if (slot.isLost) throw lostSlot(backend, slot, use);

  slot.pid = backend.pid;
  slot.readLsn = slot.confirmedLsn;
  try {
    return yield* work(slot);
  } finally {
    feed.release(slot);
  }
}

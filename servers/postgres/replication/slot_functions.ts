// SQL's functions for slots. `system/replication.ts` has their signatures, and loads this at the first call.
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import type { Slot } from "../state/change_feed.ts";
import { formatLsn } from "../state/change_log.ts";
import type { Task } from "../state/wait.ts";
import type { ReplicationContext } from "./context.ts";
import { findSlot } from "./find_slot.ts";
import type { PluginOption } from "./plugin.ts";
import { readChanges, type ReadRequest } from "./read_changes.ts";
import { copySlot, createSlot, dropSlot, holdingSlot, requireDecoding } from "./slots.ts";

export { requireReplicationRole } from "./slots.ts";

function nameAndLsn({ name, confirmedLsn }: Slot): Row {
  return [name, BigInt(confirmedLsn!)];
}

function pluginOptions(words: (string | null)[]): PluginOption[] {
  if (words.includes(null)) throw new SqlError("0A000", "array must not contain nulls");
  if (words.length % 2 > 0) throw new SqlError("0A000", "array must have even number of elements");
  return words.flatMap((name, i) => i % 2 === 0 ? [[name!, words[i + 1]!] as const] : []);
}

export function* create(backend: ReplicationContext, args: Row): Task<Row> {
  const [name, plugin] = args as string[];
  const [isTemporary, isTwoPhase, failover] = args.slice(2) as [boolean, boolean, boolean];
  const request = { name: name!, plugin: plugin!, isTemporary, isTwoPhase, failover };
  const slot = yield* createSlot(backend, request);
  backend.replayLog.noteUnrepeatable();
  return nameAndLsn(slot);
}

// deno-lint-ignore require-yield
export function* copy(backend: ReplicationContext, args: Row): Task<Row> {
  const { slot } = findSlot(backend, args[0] as string);
  const [, name, isTemporary = slot.isTemporary, plugin = slot.plugin] = args as [
    string,
    string,
    boolean?,
    string?,
  ];
  const request = { name, plugin, isTemporary, failover: false };
  return nameAndLsn(backend.replayLog.once(copySlot, () => copySlot(backend, slot, request)));
}

export function* drop(backend: ReplicationContext, [name]: Row): Task {
  yield* dropSlot(backend, name as string);
  backend.replayLog.noteUnrepeatable();
}

export function* advance(backend: ReplicationContext, [name, target]: Row): Task<Row> {
  const { feed } = backend.database;
  if (target === 0n) {
    throw new SqlError(backend.version >= 17 ? "22023" : "XX000", "invalid target WAL LSN");
  }
  const lsn = Math.min(Number(target), feed.currentLsn);
  return yield* holdingSlot(backend, name as string, "advance", function* (slot) {
    if (lsn < slot.confirmedLsn!) {
      const [wanted, least] = [lsn, slot.confirmedLsn!].map(formatLsn);
      const message = `cannot advance replication slot to ${wanted}, minimum is ${least}`;
      throw new SqlError("55000", message);
    }
    feed.confirm(slot, lsn);
    return nameAndLsn(slot);
  });
}

/** Null or 0 stands for no limit. */
export function read(
  backend: ReplicationContext,
  [name, lastLsn, maxRows, ...words]: Row,
  form: Pick<ReadRequest, "isBinary" | "consumes">,
): Task<Iterable<Row>> {
  requireDecoding(backend);
  if (name === null) throw new SqlError("22004", "slot name must not be null");
  return readChanges(backend, {
    ...form,
    name: name as string,
    lastLsn: Number(lastLsn) || Infinity,
    maxRows: Number(maxRows) || Infinity,
    options: pluginOptions(words as (string | null)[]),
  });
}

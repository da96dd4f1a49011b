// `pg_logical_slot_get_changes()` and its relatives.
import { Buffer } from "node:buffer";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import type { Slot } from "../state/change_feed.ts";
import type { Task } from "../state/wait.ts";
import type { Forest } from "../storage/versions.ts";
import type { ReplicationContext } from "./context.ts";
import { commitsOf, Decoder, type Output } from "./decoder.ts";
import type { PluginOption } from "./plugin.ts";
import { holdingSlot } from "./slots.ts";

/** A larger result is decoded a second time, while its rows are read. */
const MAX_KEPT_BYTES = 2 ** 20;
const ROW_BYTES = 100;

export interface ReadRequest {
  name: string;
  /** No commit after this LSN is read. */
  lastLsn: number;
  /** No further commit is read once there are so many rows. */
  maxRows: number;
  options: PluginOption[];
  isBinary: boolean;
  consumes: boolean;
}

function rowOf({ lsn, data }: Output, xid: number, isBinary: boolean): Row {
  // The bytes of a plugin are a `Buffer`, whose text is its UTF-8.
  return [BigInt(lsn), xid >>> 0, isBinary ? new Uint8Array(Buffer.from(data)) : data.toString()];
}

/** The rows of the commits in a range, by a new decoder. Its warnings have been given already. */
function* decodeAgain(
  backend: ReplicationContext,
  decoder: Decoder,
  forest: Forest,
  [fromLsn, endLsn]: [number, number],
  isBinary: boolean,
): Generator<Row, void> {
  for (const commit of commitsOf(forest, fromLsn)) {
    if (commit.lsn >= endLsn) return;
    for (const outputs of decoder.decode(forest, commit)) {
      backend.tick();
      for (const output of outputs) yield rowOf(output, commit.xid, isBinary);
    }
  }
}

function* read(backend: ReplicationContext, slot: Slot, request: ReadRequest): Task<Iterable<Row>> {
  const { scheduler, database: { feed, forest } } = backend;
  const { lastLsn, maxRows, options, isBinary } = request;
  const decoder = new Decoder(backend, slot, options);
  if (decoder.isBinary && !isBinary) {
    const name = `pg_logical_slot_${request.consumes ? "get" : "peek"}_changes`;
    throw new SqlError(
      "0A000",
      `logical decoding output plugin "${slot.plugin}" produces binary output, but function "${name}(name,pg_lsn,integer,text[])" expects textual data`,
    );
  }

  const fromLsn = slot.confirmedLsn!;
  let endLsn = Math.min(feed.currentLsn, lastLsn);
  const durable = scheduler.synchronousCallers === 0 && feed.durable();
  if (durable) yield* backend.wait(durable);

  const kept: Row[] = [];
  let [count, sizeBytes] = [0, 0];
  for (const commit of commitsOf(forest, fromLsn)) {
    if (commit.lsn >= endLsn) break;
    for (const outputs of decoder.decode(forest, commit)) {
      for (const output of outputs) {
        count++;
        sizeBytes += ROW_BYTES + output.data.length;
        slot.decoded.bytes += output.data.length;
        if (sizeBytes <= MAX_KEPT_BYTES) kept.push(rowOf(output, commit.xid, isBinary));
      }
      if (--scheduler.fuel < 0) yield* scheduler.pause();
    }
    slot.decoded.transactions++;
    if (count >= maxRows || commit.endLsn > endLsn) endLsn = commit.endLsn;
  }

  if (request.consumes) {
    backend.replayLog.noteUnrepeatable();
    feed.confirm(slot, endLsn);
  }
  if (sizeBytes <= MAX_KEPT_BYTES) return kept;
  const again = new Decoder(backend, slot, options, () => {});
  return decodeAgain(backend, again, forest, [fromLsn, endLsn], isBinary);
}

/** Returns rows of LSN, transaction id and data. As in PostgreSQL, all are consumed even if few are read. */
export function readChanges(
  backend: ReplicationContext,
  request: ReadRequest,
): Task<Iterable<Row>> {
  return holdingSlot(backend, request.name, "read", (slot) => read(backend, slot, request));
}

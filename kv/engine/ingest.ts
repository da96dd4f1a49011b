/** Takes a sorted run in as tables, past the log and the memtable. */
import { systemClock } from "../../_internal/time.ts";
import { checkBytes } from "../_arguments.ts";
import { compareBytes } from "../_bytes.ts";
import { TABLE_BYTES } from "../compaction/compaction.ts";
import type { Engine } from "./engine.ts";
import { MAX_KEY, MAX_VALUE } from "./operations.ts";
import { wrapValue } from "./envelope.ts";
import { MAX_SEQUENCE, userKey } from "../tables/internal_key.ts";
import { turn } from "../../_internal/event_loop.ts";
import { TableBuilder } from "../tables/table_builder.ts";
import { LEVELS, newTable, type Table } from "../recovery/version.ts";
import { LimitError, OrderError } from "../errors.ts";
import type { StorageFile } from "../../_internal/disk/file_system.ts";

/**
 * How far ahead the sequence number of the run lies. It is stored in each key of the tables before
 * it is known how many writes others make meanwhile; numbers in between are left out.
 */
const AHEAD = 2 ** 28;
const BREATH_MS = 10;

/**
 * Entries in order of key.
 *
 * @category Import and maintenance
 */
export type SortedRun =
  | Iterable<readonly [Uint8Array, Uint8Array]>
  | AsyncIterable<readonly [Uint8Array, Uint8Array]>;

/** Writes the tables, then shows them all at once; gives the number of entries. */
export async function ingest(
  engine: Engine,
  run: SortedRun,
  signal: AbortSignal | undefined,
): Promise<number> {
  engine.writable("an ingest");
  const sequence = engine.sequence + AHEAD;
  if (sequence > MAX_SEQUENCE) {
    throw new LimitError("sequence number", MAX_SEQUENCE, sequence);
  }
  const tables: Table[] = [];
  let open: { number: number; file: StorageFile; builder: TableBuilder } | undefined;
  const finish = () => {
    const { number, file, builder } = open!;
    const sizeBytes = builder.finish();
    file.close();
    open = undefined;
    tables.push(newTable(number, sizeBytes, builder.smallest, builder.largest));
  };
  let count = 0;
  let done = false;
  try {
    let last: Uint8Array | undefined;
    let started = systemClock.monotonic();
    for await (const [key, value] of pausing(run)) {
      checkBytes("key", key);
      checkBytes("value", value);
      if (key.length > MAX_KEY) throw new LimitError("key", MAX_KEY, key.length);
      if (value.length > MAX_VALUE) throw new LimitError("value", MAX_VALUE, value.length);
      if (last && compareBytes(last, key) >= 0) throw new OrderError(count);
      last = new Uint8Array(key);
      count++;
      if (!open) {
        const { number, file } = engine.files.createTable();
        const { compression, blockBytes } = engine.options;
        open = { number, file, builder: new TableBuilder(file, compression, blockBytes) };
      }
      const stored = engine.ttl ? wrapValue(value, undefined) : value;
      open.builder.add(key, 0, key.length, sequence, true, stored, 0, stored.length);
      if (open.builder.sizeBytes >= TABLE_BYTES) finish();
      if (systemClock.monotonic() - started < BREATH_MS) continue;
      await turn();
      signal?.throwIfAborted();
      engine.writable("an ingest");
      started = systemClock.monotonic();
    }
    signal?.throwIfAborted();
    engine.writable("an ingest");
    if (open) finish();
    if (count > 0) install(engine, tables, sequence);
    done = true;
  } finally {
    open?.file.close();
    if (open) tables.push(newTable(open.number, 0, new Uint8Array(8), new Uint8Array(8)));
    for (const { number } of tables) {
      if (!done && !engine.closed) engine.removeTable(number);
    }
  }
  return count;
}

async function* pausing(run: SortedRun): AsyncGenerator<readonly [Uint8Array, Uint8Array]> {
  yield* run;
}

/** Puts the tables as deep as nothing older lies above or beside them. */
function install(engine: Engine, tables: Table[], sequence: number): void {
  if (engine.sequence >= sequence) {
    throw new LimitError("number of writes during an ingest", AHEAD, engine.sequence - sequence);
  }
  engine.guard("an ingest", () => {
    engine.files.assertPresent();
    // The memtable is looked up first, and what is in it is older than the run.
    engine.flush();
    const first = userKey(tables[0]!.smallest);
    const last = userKey(tables.at(-1)!.largest);
    let level = 0;
    const { compactor, version } = engine;
    // A compaction that runs may be about to put tables beside them.
    if (!compactor.busy) {
      while (level < LEVELS - 1 && version.overlapping(level, first, last).length === 0) level++;
      if (version.overlapping(level, first, last).length > 0) level--;
    }
    let placed = tables;
    if (level <= 0) {
      level = 0;
      // The newest file of level 0 counts, and others may have come since these were numbered.
      placed = tables.map(({ number, sizeBytes, smallest, largest }) => {
        const newer = engine.files.next++;
        engine.files.fs.rename(
          engine.files.nameOf(number, "ldb"),
          engine.files.nameOf(newer, "ldb"),
        );
        return newTable(newer, sizeBytes, smallest, largest);
      });
    }
    const { sequence: before } = engine;
    engine.sequence = sequence;
    try {
      engine.apply({ removed: [], added: placed.map((table) => ({ level, table })) });
    } catch (error) {
      engine.sequence = before;
      for (const { number } of placed) engine.removeTable(number);
      throw error;
    }
    engine.durable = engine.marked = sequence;
    engine.rowCache.clear();
    engine.emptyRanges.clear();
    const batch = { sequence, operations: [], ingested: { first, last } };
    engine.recorder?.([], sequence, batch.ingested);
    engine.notify(batch);
  }, true);
  engine.compactor.wake();
}

/** Work on a whole open database: compaction of a range, sizes, checks, copies. */
import { systemClock } from "../../_internal/time.ts";
import { turn } from "../../_internal/event_loop.ts";
import { inPlace, type Picked, scoreOf, widen } from "../compaction/compaction.ts";
import { copyRecord } from "./encoding_record.ts";
import type { Engine } from "./engine.ts";
import { TRAILER_BYTES } from "../tables/internal_key.ts";
import { writeEmptyLog } from "../write_ahead_log/log.ts";
import { errorOfLoss, logName } from "../recovery/losses.ts";
import { writeManifest } from "../recovery/manifest.ts";
import { boundsOf } from "../reads/range.ts";
import { compareUser } from "../tables/table_builder.ts";
import { TableReader } from "../tables/table_reader.ts";
import { compareInternal, LEVELS, type Table } from "../recovery/version.ts";
import { CorruptionError, DatabaseExistsError } from "../errors.ts";
import type { FileSystem, StorageFile } from "../../_internal/disk/file_system.ts";
import { Inventory } from "../../_internal/disk/inventory.ts";
import type { KeyRange } from "../iterator.ts";

const BREATH_MS = 10;

/** Bytes of tables that hold the keys of a range, to about a block; the memtable does not count. */
export function approximateSize(engine: Engine, range: KeyRange): number {
  engine.usable();
  const { from, to } = boundsOf(range);
  let size = 0;
  for (let level = 0; level < LEVELS; level++) {
    for (const table of engine.version.overlapping(level, from, to)) {
      const low = from === undefined || compareUser(from, 0, from.length, table.smallest) <= 0;
      const high = to === undefined || compareUser(to, 0, to.length, table.largest) > 0;
      if (low && high) size += table.sizeBytes;
      else {
        const reader = engine.files.reader(table);
        const end = to === undefined || high ? table.sizeBytes : offsetOf(reader, to);
        size += Math.max(0, end - (from === undefined || low ? 0 : offsetOf(reader, from)));
      }
    }
  }
  return size;
}

function offsetOf(reader: TableReader, key: Uint8Array): number {
  const number = reader.locate(key, 0, key.length, Infinity);
  return number < reader.count ? reader.offsets[number]! : reader.fileBytes;
}

/** Compacts every level with keys of the range into the next, down to the lowest that has any. */
export async function compactRange(
  engine: Engine,
  range: KeyRange,
  signal: AbortSignal | undefined,
): Promise<void> {
  engine.writable("a compaction");
  const bounds = boundsOf(range);
  const from = bounds.from && new Uint8Array(bounds.from);
  const to = bounds.to && new Uint8Array(bounds.to);
  engine.guard("a flush", () => engine.flush());
  let deepest = 0;
  for (let level = 0; level < LEVELS; level++) {
    if (engine.version.overlapping(level, from, to).length > 0) deepest = level;
  }
  // What is at the bottom and is not merged with anything above may still hold what has expired or
  // is deleted: it is rewritten in place.
  const old = deepest === 0 ? [] : engine.version.overlapping(deepest, from, to);
  const last = Math.max(1, deepest);
  for (let level = 0; level < last; level++) {
    const pending = engine.version.overlapping(level, from, to);
    await compactTables(engine, level, pending, signal, (left) => ({
      ...widen(engine.version, level, level === 0 ? left : [left[0]!]),
      move: false,
    }));
  }
  await compactTables(engine, last, old, signal, (left) => inPlace(engine.version, last, left[0]!));
}

/** Compacts tables of a level until none of them is left, some at a time so that others may write. */
async function compactTables(
  engine: Engine,
  level: number,
  tables: readonly Table[],
  signal: AbortSignal | undefined,
  choose: (left: readonly Table[]) => Picked,
): Promise<void> {
  const pending = new Set(tables);
  const { compactor } = engine;
  for (;;) {
    signal?.throwIfAborted();
    engine.writable("a compaction");
    // No await may come between this check and the start: a write may start a job of its own.
    if (compactor.busy) {
      await compactor.settle();
      continue;
    }
    const left = engine.version.levels[level]!.filter((table) => pending.has(table));
    if (left.length === 0) return;
    compactor.start(choose(left));
  }
}

/**
 * The result of `Database.verify()`.
 *
 * @category Import and maintenance
 */
export interface VerifyReport {
  /** Tables that were read, every block of them. */
  readonly tables: number;
  /** Versions of keys in them. */
  readonly entries: number;
  /** Bytes of the tables. */
  readonly sizeBytes: number;
  /** What is wrong; empty for a sound database. */
  readonly problems: readonly CorruptionError[];
}

/** Reads every table past the caches and checks sums, order and ranges. */
export async function verify(
  engine: Engine,
  signal: AbortSignal | undefined,
): Promise<VerifyReport> {
  engine.usable();
  const { version } = engine;
  version.references++;
  const problems: CorruptionError[] = [];
  let entries = 0;
  let sizeBytes = 0;
  let tables = 0;
  try {
    for (const table of version.all()) {
      for (const step of checkTable(engine, table)) {
        if (step instanceof CorruptionError) problems.push(step);
        else entries += step;
        await turn();
        signal?.throwIfAborted();
        engine.usable();
      }
      tables++;
      sizeBytes += table.sizeBytes;
    }
  } finally {
    engine.unref(version);
  }
  return { tables, entries, sizeBytes, problems };
}

/** Checks one table; yields how many entries it has read every few milliseconds, or the damage. */
function* checkTable(engine: Engine, table: Table): Generator<number | CorruptionError> {
  let entries = 0;
  let reader: TableReader | undefined;
  try {
    const { name, file } = engine.files.openTable(table.number);
    try {
      reader = new TableReader(file, name, table.number, undefined);
    } catch (error) {
      file.close();
      throw error;
    }
    const wrong = (offset: number, reason: string) => new CorruptionError(name, offset, reason);
    if (reader.fileBytes !== table.sizeBytes) {
      throw wrong(reader.fileBytes, "the size is not that of the manifest");
    }
    const cursor = reader.cursor();
    try {
      let last: Uint8Array = new Uint8Array(0);
      let started = systemClock.monotonic();
      for (cursor.first(); cursor.valid; cursor.next()) {
        const key = cursor.key.slice(0, cursor.keyLength + TRAILER_BYTES);
        if (last.length > 0 && compareInternal(last, key) >= 0) {
          throw wrong(0, "the keys are out of order");
        }
        if (last.length === 0 && compareInternal(key, table.smallest) !== 0) {
          throw wrong(0, "the first key is not that of the manifest");
        }
        last = key;
        entries++;
        if (systemClock.monotonic() - started < BREATH_MS) continue;
        yield entries;
        entries = 0;
        started = systemClock.monotonic();
      }
      if (last.length === 0 || compareInternal(last, table.largest) !== 0) {
        throw wrong(0, "the last key is not that of the manifest");
      }
    } finally {
      cursor.close();
    }
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
    yield error;
  } finally {
    reader?.release();
  }
  yield entries;
}

/** Copies the state of this moment to a new directory; tables are linked where that works. */
export async function checkpoint(
  engine: Engine,
  path: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (engine.readOnly) engine.usable();
  else engine.writable("a checkpoint");
  const { fs } = engine.files;
  if (fs.list(path).length > 0) throw new DatabaseExistsError(path);
  if (!engine.readOnly) engine.guard("a flush", () => engine.flush());
  const { version, sequence } = engine;
  const nextFile = Math.max(engine.files.next, ...engine.replayedLogs.map((log) => log.number + 1));
  version.references++;
  try {
    fs.makeDirectory(path);
    let started = systemClock.monotonic();
    for (const { number } of version.all()) {
      const { name, file } = engine.files.openTable(number);
      const target = `${path}${name.slice(engine.files.path.length)}`;
      try {
        fs.link(name, target);
      } catch (error) {
        if (!engine.readOnly) throw error;
        copyFile(fs, file, file.size(), target); // the program beside us has dropped it
      } finally {
        file.close();
      }
      if (systemClock.monotonic() - started < BREATH_MS) continue;
      await turn();
      signal?.throwIfAborted();
      engine.usable();
      started = systemClock.monotonic();
    }
    const { comparator } = engine;
    for (const { number, file, end } of engine.replayedLogs) {
      copyFile(fs, file, end, `${path}/${logName(number)}`);
    }
    writeEmptyLog(fs.create(`${path}/${logName(nextFile)}`), sequence);
    copyRecord(fs, engine.files.path, path);
    // `CURRENT` comes last: without it the copy does not open.
    writeManifest(fs, path, nextFile + 1, {
      comparator,
      logNumber: engine.replayedLogs[0]?.number ?? nextFile,
      nextFile: nextFile + 2,
      lastSequence: sequence,
      version,
    }).file.close();
    if (engine.replayedLogs.length > 0) recordCopiedLogs(engine, path);
  } finally {
    engine.unref(version);
  }
}

/** Gives a copy that has batches in logs an inventory of them. */
function recordCopiedLogs(engine: Engine, folder: string): void {
  const lock = { release() {} };
  const inventory = Inventory.open({
    folder,
    fileSystem: engine.files.fs,
    lock,
    refuse: errorOfLoss,
  });
  for (const { number, end } of engine.replayedLogs) inventory.synced(logName(number), end);
  inventory.close();
}

/** Writes a durable copy of a file's first bytes. */
function copyFile(fs: FileSystem, from: StorageFile, sizeBytes: number, path: string): void {
  const to = fs.create(path);
  try {
    const piece = new Uint8Array(2 ** 20);
    for (let at = 0; at < sizeBytes;) {
      const length = from.read(piece.subarray(0, sizeBytes - at), at);
      if (length === 0) throw new CorruptionError(path, at, "the file that is copied is cut short");
      to.append(piece.subarray(0, length));
      at += length;
    }
    to.sync();
  } finally {
    to.close();
  }
}

/**
 * One level as `Database.stats()` shows it.
 *
 * @category Import and maintenance
 */
export interface LevelStats {
  /** From 0, where the memtable is written to, down to 6. */
  readonly level: number;
  /** Its tables. */
  readonly tables: number;
  /** Their bytes. */
  readonly sizeBytes: number;
  /** How full it is. At 1 or more, it is due for compaction. */
  readonly score: number;
}

/**
 * The statistics of an open database.
 *
 * @category Import and maintenance
 */
export interface DatabaseStats {
  /** The sequence number of the last visible write. */
  readonly sequence: number;
  /** The levels, 0 to 6. */
  readonly levels: readonly LevelStats[];
  /** Entries and bytes that are in memory and in the log only. */
  readonly memtable: { readonly entries: number; readonly sizeBytes: number };
  /** Bytes of the log that is being written. */
  readonly logBytes: number;
  /** Blocks and rows in memory, their bytes and the bound, and how often a block had to be read. */
  readonly blockCache: {
    readonly sizeBytes: number;
    readonly limitBytes: number;
    readonly misses: number;
  };
  /** Open tables and the bytes of their indexes and filters. */
  readonly tableCache: { readonly tables: number; readonly sizeBytes: number };
  /** Compactions since opening: jobs, tables that only changed level, bytes in and out. */
  readonly compaction: {
    readonly running: boolean;
    readonly jobs: number;
    readonly moves: number;
    readonly readBytes: number;
    readonly writtenBytes: number;
  };
  /** Calls since opening. */
  readonly counters: {
    readonly gets: number;
    readonly batches: number;
    readonly operations: number;
    readonly writtenBytes: number;
    readonly flushes: number;
    readonly syncs: number;
  };
  /** Snapshots and iterators that are open. */
  readonly open: { readonly snapshots: number; readonly iterators: number };
}

/** The figures of this moment. */
export function statsOf(engine: Engine): DatabaseStats {
  engine.usable();
  const { version, compactor, memtable, immutable } = engine;
  const { blockCache, tableCache } = engine.files;
  return {
    sequence: engine.sequence,
    levels: version.levels.map((tables, level) => ({
      level,
      tables: tables.length,
      sizeBytes: version.bytes[level]!,
      score: scoreOf(version, level),
    })),
    memtable: {
      entries: memtable.count + (immutable?.count ?? 0),
      sizeBytes: memtable.sizeBytes + (immutable?.sizeBytes ?? 0),
    },
    logBytes: engine.log?.sizeBytes ?? engine.replayedLogs.reduce((sum, { end }) => sum + end, 0),
    blockCache: {
      sizeBytes: blockCache.sizeBytes + engine.rowCache.sizeBytes,
      limitBytes: blockCache.limitBytes + engine.rowCache.limitBytes,
      misses: blockCache.misses,
    },
    tableCache: { tables: tableCache.tables.length, sizeBytes: tableCache.sizeBytes },
    compaction: {
      running: compactor.busy,
      ...compactor.counters,
    },
    counters: { ...engine.counters },
    open: { snapshots: engine.snapshots.size, iterators: engine.scans.size },
  };
}

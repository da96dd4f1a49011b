/** What is done to a database that is not open: repairing and destroying it. */
import { visitBatch } from "../write_ahead_log/batch_format.ts";
import { CompactionJob } from "../compaction/compaction.ts";
import type { Cursor } from "../reads/cursor.ts";
import { isMark, LOG_BLOCK, readLog, writeEmptyLog } from "../write_ahead_log/log.ts";
import { errorOfLoss, inventoryPlace, logName } from "./losses.ts";
import { listOwnFiles } from "./own_files.ts";
import { ENCODINGS_FILE } from "../engine/encoding_record.ts";
import { Memtable } from "../engine/memtable.ts";
import { turn } from "../../_internal/event_loop.ts";
import { type ManifestState, readManifest, writeManifest } from "./manifest.ts";
import { TableReader } from "../tables/table_reader.ts";
import {
  decodeEdit,
  LEVELDB_COMPARATOR,
  LEVELS,
  MAX_FILE,
  type Table,
  Version,
} from "./version.ts";
import { CorruptionError } from "../errors.ts";
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import { Inventory } from "../../_internal/disk/inventory.ts";
import { LOST_FOLDER, moveToLost, UNREPAIRED_FILE } from "../../_internal/disk/lost_folder.ts";

const FILE = /^(?:CURRENT|MANIFEST-\d+|\d+\.(?:ldb|sst|log|dbtmp))$/;

/**
 * The result of `Database.repair()`.
 *
 * @category Import and maintenance
 */
export interface RepairReport {
  /** Entries that the database has now. */
  readonly entries: number;
  /** Tables that it has now. */
  readonly tables: number;
  /** Tables and logs that were read. */
  readonly files: number;
  /** What could not be read; the files are in the folder `lost`. */
  readonly problems: readonly CorruptionError[];
}

/** Merges all that can be read into new tables; the old files go to the folder `lost`. */
export async function repair(
  fs: FileSystem,
  path: string,
  comparator: string | undefined,
  signal: AbortSignal | undefined,
): Promise<RepairReport> {
  const problems: CorruptionError[] = [];
  const note = (error: unknown) => {
    if (!(error instanceof CorruptionError)) throw error;
    problems.push(error);
  };
  let state: ManifestState | undefined;
  try {
    if (fs.list(path).includes("CURRENT")) state = readManifest(fs, path);
    else note(new CorruptionError(`${path}/CURRENT`, 0, "it is missing"));
  } catch (error) {
    note(error);
  }
  comparator = state?.comparator ?? comparator;
  for (const loss of Inventory.losses(inventoryPlace(fs, path, state))) {
    note(errorOfLoss(loss));
    // What is left of a manifest names tables that are gone, and lacks those that took their place.
    if (loss.name === state?.name) state = undefined;
  }
  const names = listOwnFiles(fs, path, state);
  if (!state) comparator = comparatorIn(fs, path, names) ?? comparator;
  const numbersOf = (pattern: RegExp) =>
    names.filter((name) => pattern.test(name)).map((name) => ({
      name,
      number: parseInt(name, 10),
    }));
  // With a manifest only what it names counts: other tables are what compaction has left behind.
  const live = state && new Set(state.tables.flat().map((table) => table.number));
  const tables = numbersOf(/^\d+\.(ldb|sst)$/).filter(({ number }) => live?.has(number) ?? true);
  for (const number of live ?? []) {
    if (tables.some((table) => table.number === number)) continue;
    const name = `${path}/${String(number).padStart(6, "0")}.ldb`;
    note(new CorruptionError(name, 0, "the table is missing"));
  }
  const logs = numbersOf(/^\d+\.log$/).filter(({ number }) => number >= (state?.logNumber ?? 0))
    .sort((a, b) => a.number - b.number);
  let nextFile = Math.max(state?.nextFile ?? 2, 2);
  for (const name of names) {
    const number = Number(/\d+/.exec(name)?.[0] ?? 0);
    if (number < MAX_FILE) nextFile = Math.max(nextFile, number + 1);
  }
  let sequence = state?.lastSequence ?? 0;
  const cursors: Cursor[] = [];
  const readers: TableReader[] = [];
  let job: CompactionJob | undefined;
  try {
    for (const { name } of logs) {
      const memtable = new Memtable();
      sequence = Math.max(sequence, salvageLog(fs, `${path}/${name}`, memtable, note));
      cursors.push(memtable.cursor());
    }
    for (const { name, number } of tables) {
      const file = fs.open(`${path}/${name}`);
      let reader: TableReader;
      try {
        reader = new TableReader(file, `${path}/${name}`, number, undefined);
      } catch (error) {
        file.close();
        note(error);
        continue;
      }
      readers.push(reader);
      cursors.push(reader.cursor(false, note));
    }
    const plan = {
      oldest: Infinity,
      expired: undefined,
      deeper: [],
      compression: "snappy" as const,
      blockBytes: 4096,
      tolerant: true,
    };
    const create = () => {
      const number = nextFile++;
      return { number, file: fs.create(`${path}/${String(number).padStart(6, "0")}.ldb`) };
    };
    job = new CompactionJob(plan, cursors, { create }, path);
    while (!job.step(2 ** 20)) {
      await turn();
      signal?.throwIfAborted();
    }
    sequence = Math.max(sequence, job.newest);
    const levels: Table[][] = Array.from({ length: LEVELS }, () => []);
    levels[LEVELS - 1]!.push(...job.added);
    while (fs.list(path).includes(logName(nextFile))) nextFile++;
    const logNumber = nextFile++;
    writeEmptyLog(fs.create(`${path}/${String(logNumber).padStart(6, "0")}.log`), sequence);
    if (names.includes(UNREPAIRED_FILE)) {
      fs.remove(`${path}/${UNREPAIRED_FILE}`);
      fs.syncDirectory(path);
    }
    const manifest = nextFile++;
    writeManifest(fs, path, manifest, {
      comparator: comparator ?? LEVELDB_COMPARATOR,
      logNumber,
      nextFile,
      lastSequence: sequence,
      version: new Version(levels),
    }).file.close();
    Inventory.discard(path, fs);
    for (const name of names) {
      if (FILE.test(name) && name !== "CURRENT") moveToLost(fs, path, `${path}/${name}`);
    }
    const { entriesOut, added } = job;
    const files = logs.length + tables.length;
    return { entries: entriesOut, tables: added.length, files, problems };
  } catch (error) {
    job?.abort();
    throw error;
  } finally {
    for (const cursor of cursors) cursor.close();
    for (const reader of readers) reader.release();
  }
}

/** The order that any manifest names. Throws `ComparatorError` if it is not ours. */
function comparatorIn(fs: FileSystem, path: string, names: readonly string[]): string | undefined {
  let comparator: string | undefined;
  for (const name of names.filter((name) => /^MANIFEST-\d+$/.test(name))) {
    const file = fs.open(`${path}/${name}`);
    try {
      readLog(file, (data, start, length, offset) => {
        const edit = decodeEdit(data.slice(start, start + length), `${path}/${name}`, offset);
        comparator = edit.comparator ?? comparator;
      });
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
    } finally {
      file.close();
    }
  }
  return comparator;
}

/** Reads the whole batches of a log, also those behind damage; the last sequence number. */
function salvageLog(
  fs: FileSystem,
  name: string,
  memtable: Memtable,
  note: (error: unknown) => void,
): number {
  const file = fs.open(name);
  let newest = 0;
  try {
    for (let from = 0;;) {
      const end = readLog(
        file,
        (data, start, length, offset) => {
          if (isMark(data, start, length)) return;
          // Twice over the batch: a malformed one must not leave its first half behind.
          const last = visitBatch(data, start, length, () => {});
          if (last < newest) {
            note(new CorruptionError(name, offset, "a batch is malformed or out of order"));
            return;
          }
          visitBatch(data, start, length, (sequence, data, keyStart, keyLength, at, size) => {
            memtable.add(data, keyStart, keyLength, sequence, data, at, size);
          });
          newest = last;
        },
        undefined,
        from,
      );
      if (end.damage === undefined) return newest;
      note(new CorruptionError(name, end.end, end.damage));
      from = end.stopped - end.stopped % LOG_BLOCK + LOG_BLOCK;
    }
  } finally {
    file.close();
  }
}

/** Removes the files of a database, and its directory where nothing else is in it. */
export function destroy(fs: FileSystem, path: string): void {
  Inventory.discard(path, fs);
  for (const name of listOwnFiles(fs, path)) {
    if (FILE.test(name) || name === ENCODINGS_FILE) fs.remove(`${path}/${name}`);
  }
  if (fs.list(path).includes(LOST_FOLDER)) {
    for (const name of fs.list(`${path}/${LOST_FOLDER}`)) {
      if (FILE.test(name)) fs.remove(`${path}/${LOST_FOLDER}/${name}`);
    }
    if (fs.list(`${path}/${LOST_FOLDER}`).length === 0) {
      fs.removeDirectory(`${path}/${LOST_FOLDER}`);
    }
  }
  if (fs.list(path).every((name) => name === "LOCK")) {
    if (fs.list(path).includes("LOCK")) fs.remove(`${path}/LOCK`);
    fs.removeDirectory(path);
  }
}

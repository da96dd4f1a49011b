/**
 * Opening: the manifest says which tables there are and which logs are not in them yet; those are
 * replayed. What a crash leaves behind is cut or removed, damage that no crash explains is an error.
 */
import { visitBatch } from "../write_ahead_log/batch_format.ts";
import type { Engine } from "../engine/engine.ts";
import { Flush, type FlushHost } from "../compaction/flush.ts";
import { isMark, LogWriter, markedSequence, readLog, refuseLoss } from "../write_ahead_log/log.ts";
import { logName, manifestName } from "./losses.ts";
import { type ManifestState, writeManifest } from "./manifest.ts";
import { listOwnFiles } from "./own_files.ts";
import { Memtable } from "../engine/memtable.ts";
import { MAX_FILE, type Table, Version } from "./version.ts";
import { CorruptionError } from "../errors.ts";
import type { FileSystem } from "../../_internal/disk/file_system.ts";

/** The parts of an engine that recovery fills. */
export type RecoveryTarget =
  & FlushHost
  & Pick<
    Engine,
    | "apply"
    | "comparator"
    | "createLog"
    | "cuts"
    | "durable"
    | "files"
    | "log"
    | "logNumber"
    | "manifest"
    | "manifestNumber"
    | "marked"
    | "memtable"
    | "oldLogs"
    | "options"
    | "readOnly"
    | "replayedBatches"
    | "replayedLogs"
    | "sequence"
    | "settle"
    | "trimLogs"
    | "undone"
    | "version"
  >;

const FILE = /^(?:MANIFEST-(\d+)|(\d+)\.(ldb|sst|log|dbtmp))$/;

/** Fills an engine from its files. `state` is undefined for a database that is to be created. */
export function recover(engine: RecoveryTarget, state: ManifestState | undefined): void {
  const { fs, path } = engine.files;
  const names = listOwnFiles(fs, path, state, engine.files.inventory);
  for (const name of names) {
    const [, manifest, file] = FILE.exec(name) ?? [];
    const number = Number(manifest ?? file ?? 0);
    if (number < MAX_FILE) engine.files.next = Math.max(engine.files.next, number + 1);
  }
  if (state !== undefined) {
    engine.sequence = state.lastSequence;
    engine.logNumber = state.logNumber;
    engine.files.next = Math.max(engine.files.next, state.nextFile);
    engine.manifestNumber = Number(state.name.slice(9));
    engine.version = new Version(state.tables);
    engine.version.check(`${path}/${state.name}`);
    refuseMissing(engine.files, state);
  }
  const logs = state === undefined ? [] : names.filter((name) => /^\d+\.log$/.test(name))
    .map((name) => parseInt(name, 10)).sort((a, b) => a - b);
  const replay = new Replay(engine);
  for (const number of logs) if (number >= engine.logNumber) replay.log(number);
  engine.sequence = engine.undone.recover(names, engine.sequence);
  if (engine.undone.isDue) engine.durable = engine.sequence;
  engine.oldLogs = logs.filter((number) => number < engine.logNumber).map((number) => {
    const file = fs.open(engine.files.nameOf(number, "log"));
    try {
      return { number, sizeBytes: file.size() };
    } finally {
      file.close();
    }
  });
  const { reusable } = replay;
  const whole = state?.reusable !== undefined && replay.added.length === 0;
  if (whole && reusable !== undefined && reusable.number === state.logNumber) {
    engine.log = new LogWriter(
      fs.openToAppend(engine.files.nameOf(reusable.number, "log")),
      reusable.sizeBytes,
    );
    // A killed process may have left batches unsynced, on which the program is about to act.
    if (engine.replayedBatches > 0) engine.log.file.sync();
    openManifest(engine, state);
  } else start(engine, state, replay, logs);
  engine.settle();
  engine.files.inventory!.written(manifestName(engine.manifestNumber), engine.manifest!.sizeBytes);
  engine.files.inventory!.written(logName(engine.logNumber), engine.log!.sizeBytes);
  const current = [manifestName(engine.manifestNumber), logName(engine.logNumber)];
  for (const name of engine.files.inventory!.names()) {
    if (!current.includes(name)) engine.files.inventory!.release(name);
  }
  removeObsolete(engine, names);
  engine.trimLogs();
}

/** Reads what is in no table yet into memory. */
export function replayLogs(engine: RecoveryTarget, state: ManifestState): void {
  engine.sequence = state.lastSequence;
  engine.logNumber = state.logNumber;
  const replay = new Replay(engine);
  const numbers = listOwnFiles(engine.files.fs, engine.files.path, state)
    .filter((name) => /^\d+\.log$/.test(name))
    .map((name) => parseInt(name, 10)).sort((a, b) => a - b);
  for (const number of numbers) {
    if (number < state.logNumber) continue;
    const log = { number, file: engine.files.fs.open(engine.files.nameOf(number, "log")), end: 0 };
    engine.replayedLogs.push(log);
    log.end = replay.log(number);
  }
}

/** Throws unless the tables and the first log that the manifest names are there, the tables in full. */
export function refuseMissing(files: Engine["files"], state: ManifestState): void {
  for (const { number, sizeBytes } of state.tables.flat()) {
    const { name, file } = files.openTable(number);
    const foundBytes = file.size();
    file.close();
    if (foundBytes !== sizeBytes) {
      throw new CorruptionError(name, foundBytes, "the size is not that of the manifest");
    }
  }
  // LevelDB gives the number 0 to a log that it has yet to create.
  if (state.logNumber > 0 && !files.fs.list(files.path).includes(logName(state.logNumber))) {
    throw new CorruptionError(files.nameOf(state.logNumber, "log"), 0, "the file is missing");
  }
}

/** Without `CURRENT` there must be nothing that a user could miss. */
export function refuseOrphans(fs: FileSystem, path: string): void {
  const names = listOwnFiles(fs, path);
  const missing = (what: string) =>
    new CorruptionError(`${path}/CURRENT`, 0, `it is missing but ${what} are there`);
  if (names.some((name) => /^\d+\.(ldb|sst)$/.test(name))) throw missing("tables");
  for (const name of names.filter((name) => /^\d+\.log$/.test(name))) {
    const file = fs.open(`${path}/${name}`);
    try {
      readLog(file, (data, start, length) => {
        if (!isMark(data, start, length)) throw missing("batches in logs");
      });
    } finally {
      file.close();
    }
  }
}

class Replay {
  engine: RecoveryTarget;
  added: Table[] = [];
  cut: CorruptionError | undefined;
  /** The log, when it is the only one and writing can go on in it. */
  reusable: { number: number; sizeBytes: number } | undefined;
  count = 0;
  /** Whether each log that is cut short ends before its first record. */
  #isCutEmpty = false;

  constructor(engine: RecoveryTarget) {
    this.engine = engine;
  }

  /** Replays a log; gives the offset behind its last whole batch. */
  log(number: number): number {
    const { engine } = this;
    const name = engine.files.nameOf(number, "log");
    const file = engine.files.fs.open(name);
    try {
      const end = readLog(file, (data, start, length, offset) => {
        if (isMark(data, start, length)) {
          const marked = markedSequence(data, start);
          // A log that could not be begun may stay behind. It had no batch if the next one misses none.
          if (this.#isCutEmpty && marked <= engine.sequence) this.cut = undefined;
          // The numbers of undone writes are in no batch.
          if (!this.cut) engine.sequence = Math.max(engine.sequence, marked);
          return;
        }
        // A power cut while logs are switched leaves a torn log and an empty newer one; batches
        // behind a torn log would leave a hole.
        if (this.cut) throw this.cut;
        this.batch(data, start, length, name, offset);
      });
      refuseLoss(file, name, end, engine.sequence);
      this.reusable = undefined;
      if (end.damage === undefined) {
        if (this.count++ === 0 && end.marked) this.reusable = { number, sizeBytes: end.sizeBytes };
        return end.end;
      }
      if (engine.files.inventory?.hasAcknowledged(logName(number), end.end)) {
        throw new CorruptionError(name, end.end, end.damage);
      }
      this.count++;
      this.#isCutEmpty = end.end === 0 && (this.cut === undefined || this.#isCutEmpty);
      this.cut = new CorruptionError(name, end.end, "the log is cut short and a newer one follows");
      engine.cuts.push({
        file: name,
        offset: end.end,
        droppedBytes: end.sizeBytes - end.end,
        reason: end.damage,
      });
      return end.end;
    } finally {
      file.close();
    }
  }

  batch(data: Uint8Array, start: number, length: number, name: string, offset: number): void {
    const { engine } = this;
    const isFull = engine.memtable.sizeBytes >= engine.options.memtableBytes;
    if (isFull && !engine.readOnly) this.writeOut();
    const { memtable } = engine;
    const last = visitBatch(
      data,
      start,
      length,
      (sequence, data, keyStart, keyLength, at, size) => {
        memtable.add(data, keyStart, keyLength, sequence, data, at, size);
      },
    );
    if (last < 0) throw new CorruptionError(name, offset, "a batch of the log is malformed");
    engine.sequence = Math.max(engine.sequence, last);
    engine.replayedBatches++;
  }

  writeOut(): void {
    // The version knows nothing of the tables so far: what they hold may be deleted in these.
    const flush = new Flush(this.engine, this.engine.memtable, this.added.length === 0);
    this.added.push(...flush.step(Infinity)!);
    this.engine.memtable = new Memtable();
  }
}

/** Goes on in the manifest that there is. */
function openManifest(engine: RecoveryTarget, state: ManifestState): void {
  const file = engine.files.fs.openToAppend(`${engine.files.path}/${state.name}`);
  engine.manifest = new LogWriter(file, state.reusable!);

  // A killed process may have left its last edit or `CURRENT` unsynced. Files are about to be
  // removed on their word.
  file.sync();
  engine.files.fs.syncDirectory(engine.files.path);
}

/** Puts what was replayed into tables and begins a log, and a manifest where it must. */
function start(
  engine: RecoveryTarget,
  state: ManifestState | undefined,
  replay: Replay,
  logs: readonly number[],
): void {
  replay.writeOut();
  const { log, number } = engine.createLog();
  engine.log = log;
  engine.durable = engine.marked = engine.sequence;
  const old = engine.logNumber;
  engine.logNumber = number;
  const added = replay.added.map((table) => ({ level: 0, table }));
  if (state?.reusable !== undefined) {
    openManifest(engine, state);
    engine.apply({ logNumber: number, removed: [], added });
  } else {
    const levels = engine.version.levels.map((tables) => [...tables]);
    for (const table of replay.added) levels[0]!.push(table);
    engine.version = new Version(levels);
    engine.manifestNumber = engine.files.next++;
    engine.manifest = writeManifest(engine.files.fs, engine.files.path, engine.manifestNumber, {
      comparator: engine.comparator,
      logNumber: number,
      nextFile: engine.files.next,
      lastSequence: engine.sequence,
      version: engine.version,
    });
  }
  // They are in tables now, but readers of changes may still want them. One that was cut ends early.
  if (replay.cut === undefined) {
    for (const replayed of logs) {
      if (replayed < old) continue;
      const file = engine.files.fs.open(engine.files.nameOf(replayed, "log"));
      engine.oldLogs.push({ number: replayed, sizeBytes: file.size() });
      file.close();
    }
  }
}

/** Removes what no state needs: the rest of what a crash interrupted. */
function removeObsolete(engine: RecoveryTarget, names: readonly string[]): void {
  const tables = new Set(engine.version.all().map((table) => table.number));
  const logs = new Set([engine.logNumber, ...engine.oldLogs.map((log) => log.number)]);
  for (const name of names) {
    const [, manifest, file, kind] = FILE.exec(name) ?? [];
    const number = Number(file);
    const keep = manifest !== undefined
      ? Number(manifest) === engine.manifestNumber
      : kind === undefined || (kind === "log" ? logs.has(number) : tables.has(number));
    if (!keep || kind === "dbtmp") engine.files.remove(`${engine.files.path}/${name}`);
  }
}

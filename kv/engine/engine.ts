/**
 * The state of an open database and its writes. Files, look-ups, commits, compaction, recovery and
 * maintenance are in files of their own, which say what they need of it.
 */
import { countBytes, turnIfDue } from "../../_internal/event_loop.ts";
import { invariant } from "../../_internal/invariant.ts";
import { checkOptions } from "../../_internal/options.ts";
import { type Clock, deadline } from "../../_internal/time.ts";
import {
  checkBytes,
  checkOperations,
  ITERATOR_RULES,
  notBytes,
  POLICY,
  WRITE_RULES,
} from "../_arguments.ts";
import { bloomHash } from "../tables/bloom.ts";
import { copyRange, EMPTY, writeFixed32, writeFixed64, writeVarint } from "../_bytes.ts";
import { Compactor } from "../compaction/compactor.ts";
import type { Cursor } from "../reads/cursor.ts";
import { DatabaseFiles } from "./files.ts";
import { Flush } from "../compaction/flush.ts";
import { areWorkersUseful, FLUSH_THREAD } from "../compaction/flush_thread.ts";
import { LevelCursor } from "../reads/level_cursor.ts";
import { GroupCommit } from "../write_ahead_log/group_commit.ts";
import { LookUp } from "../reads/look_up.ts";
import { BATCH_HEADER, CHUNK_BYTES, LogWriter } from "../write_ahead_log/log.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";
import { UndoneRanges } from "../write_ahead_log/undone_ranges.ts";
import { logName, manifestName } from "../recovery/losses.ts";
import { Memtable } from "./memtable.ts";
import { prepare, readableValue, sizeOfBatch } from "./operations.ts";
import { MANIFEST_BYTES, readManifest, writeManifest } from "../recovery/manifest.ts";
import { RowCache } from "../reads/row_cache.ts";
import { boundsOf, EmptyRanges } from "../reads/range.ts";
import { Scan, Slab } from "../reads/scan.ts";
import type { Compression } from "../tables/table_builder.ts";
import {
  type Edit,
  encodeEdit,
  LEVELS,
  type Table,
  TTL_COMPARATOR,
  Version,
} from "../recovery/version.ts";
import {
  CorruptionError,
  DatabaseClosedError,
  DatabaseOptionsError,
  ReadOnlyError,
  WriteError,
} from "../errors.ts";
import type { FileSystem, StorageFile, StorageLock } from "../../_internal/disk/file_system.ts";
import type { IteratorOptions, ReadOptions } from "../iterator.ts";
import {
  type CommittedBatch,
  type CommittedOperation,
  copyOperation,
  type Operation,
  type WriteOptions,
} from "../operation.ts";
import { Snapshot } from "../snapshot.ts";
import type { CommitRecorder } from "../transactions/transaction_manager.ts";

/** Options with their defaults filled in. */
export interface EngineOptions {
  readonly memtableBytes: number;
  readonly cacheBytes: number;
  readonly tableCacheBytes: number;
  readonly maxOpenTables: number;
  readonly blockBytes: number;
  readonly compression: Compression;
  readonly retainLogBytes: number;
  /** Whether a worker merges tables, for which it must see the same files. */
  readonly worker: boolean;
  readonly flushWorker: boolean;
  /** Whether workers take on both jobs under load. */
  readonly adaptsToLoad: boolean;
  readonly pooledReads?: boolean | undefined;
  readonly clock: Clock;
}

/**
 * A damaged log that recovery has truncated.
 *
 * @category Database
 */
export interface CutLog {
  /** The log file. */
  readonly file: string;
  /** Where its whole records end. */
  readonly offset: number;
  /** The number of bytes after `offset` that were dropped. */
  readonly droppedBytes: number;
  /** What was wrong. */
  readonly reason: string;
}

/** Bytes flushed for each byte written. */
const FLUSH_PACE = 2;
/** The most steps that a flush takes. */
const FLUSH_SLICES = 64;
/** While the worker flushes, from how full a memtable writes are slowed, wait for it, and flush by themselves. */
const SLOW_FROM = 1;
const WAIT_FROM = 1.8;
const TAKE_BACK_FROM = 2;
/**
 * Workers are worth their memory and their start once a memtable gets this many entries within this
 * time. For a few large entries, the copy costs more than the worker saves.
 */
const LOAD_ENTRIES = 10_000;
const LOAD_MS = 1_000;
/** A write waits this long for each whole memtable by which the worker is behind. */
const SLOWDOWN_MS = 10;
/** How full the memtable is when a background sync of its log starts, which leaves little for the one at the end. */
const SYNC_AHEAD_FROM = 0.75;
/** Writes without a sync reach the inventory in steps of at most this, since each costs as much as a write. */
const RECORD_EVERY_BYTES = 16_384;

/** A full memtable on its way to tables, and the log that holds its batches until then. */
interface Frozen {
  readonly flush: Flush;
  readonly log: { number: number; sizeBytes: number };
  dueBytes: number;
  hasFailed?: true;
  /** Settles when the worker is done with it, whatever came of that. */
  inWorker?: Promise<void> | undefined;
}

function isOnlySnapshot(options: ReadOptions | null): boolean {
  for (const name in options) if (name !== "snapshot") return false;
  return options?.snapshot !== undefined;
}

/** An open database. */
export class Engine {
  readonly files: DatabaseFiles;
  readonly options: EngineOptions;
  readonly comparator: string;
  /** Whether values are in envelopes that may hold the end of their life. */
  readonly ttl: boolean;
  /** Nothing is written: no lock is held, and another program may write. */
  readOnly = false;
  /** The logs of a database that is only read, and how far they were whole. */
  readonly replayedLogs: { readonly number: number; readonly file: StorageFile; end: number }[] =
    [];
  readonly rowCache: RowCache;
  readonly emptyRanges: EmptyRanges = new EmptyRanges(this);
  memtable: Memtable = new Memtable();
  version: Version = new Version(Array.from({ length: LEVELS }, () => []));
  sequence = 0;
  log: LogWriter | undefined;
  logNumber = 0;
  /** Logs whose batches are in tables, kept for readers of changes, oldest first. */
  oldLogs: { number: number; sizeBytes: number }[] = [];
  manifest: LogWriter | undefined;
  manifestNumber = 0;
  readonly snapshots: Set<Snapshot> = new Set();
  readonly scans: Set<Scan> = new Set();
  readonly listeners: Set<(batch: CommittedBatch) => void> = new Set();
  /** While transactions are open, what takes down the keys of commits. It must not keep the arrays. */
  recorder: CommitRecorder | undefined;
  readonly closeListeners: Set<() => void> = new Set();
  /** Called with the last sequence number that is left, when a failed write is undone. */
  readonly undoListeners: Set<(sequence: number) => void> = new Set();
  readonly undone: UndoneRanges;
  readonly compactor: Compactor;
  /** The newest sequence number that is known to be durable, and whether the log says so. */
  durable = 0;
  marked = 0;
  poison: unknown;
  /** Reads go on until the files are closed, writes do not. */
  closing = false;
  closed = false;
  readonly cuts: CutLog[] = [];
  replayedBatches = 0;
  readonly counters = { gets: 0, batches: 0, operations: 0, writtenBytes: 0, flushes: 0, syncs: 0 };
  readonly #lock: StorageLock;
  readonly #slab: Slab;
  /** For bytes that never reach the program. */
  readonly #pool = new Slab();
  /** The size from which the manifest is written anew. */
  #manifestLimitBytes = MANIFEST_BYTES;
  readonly #lookUp: LookUp;
  readonly #commits: GroupCommit;
  #frozen: Frozen | undefined;
  /** A flushed memtable whose memory the next one takes. */
  #spare: Memtable | undefined;
  /** When the memtable got its first entry. */
  #fillingSinceMs = -Infinity;
  /** Whether the program has awaited anything since then. */
  #hasYielded = false;
  #loadedUntilMs = -Infinity;
  /** Up to where the log and its batches are with the operating system. */
  #settledBytes = 0;
  #settledSequence = 0;
  /** The size of the log from which the inventory is next told of writes without a sync. */
  #recordAtBytes = 0;
  /** Resolves once a close that is under way is done, whatever came of it. */
  #closeDone: Promise<void> | undefined;

  constructor(
    path: string,
    fs: FileSystem,
    lock: StorageLock,
    options: EngineOptions,
    comparator: string,
  ) {
    this.#lock = lock;
    this.#slab = new Slab(options.pooledReads);
    this.options = options;
    this.comparator = comparator;
    this.ttl = comparator === TTL_COMPARATOR;
    this.rowCache = new RowCache(Math.floor(options.cacheBytes / 4));
    this.files = new DatabaseFiles(path, fs, {
      blockBytes: options.cacheBytes - this.rowCache.limitBytes,
      tableBytes: options.tableCacheBytes,
      openTables: options.maxOpenTables,
    });
    this.undone = new UndoneRanges(this.files);
    this.#lookUp = new LookUp(this);
    this.#commits = new GroupCommit(this);
    this.compactor = new Compactor(this);
  }

  /** The memtable before the current one, until its flush is done. */
  get immutable(): Memtable | undefined {
    return this.#frozen?.flush.memtable;
  }

  /** The numbers of all logs, oldest first. */
  logNumbers(): number[] {
    if (this.readOnly) return this.replayedLogs.map((log) => log.number);
    const full = this.#frozen ? [...this.oldLogs, this.#frozen.log] : this.oldLogs;
    return [...full.map((log) => log.number), this.logNumber];
  }

  /** A table that look-ups pass through in vain. */
  suggest(table: Table): void {
    this.compactor.suggest(table);
  }

  usable(): void {
    if (this.closed) throw new DatabaseClosedError("database");
  }

  writable(what = "a write"): void {
    if (this.closing) throw new DatabaseClosedError("database");
    if (this.readOnly) throw new ReadOnlyError(what, undefined);
    if (this.poison !== undefined) throw new ReadOnlyError(what, this.poison);
  }

  /** Ends writing if the folder has vanished. */
  checkFolder(): void {
    const vanished = this.files.inventory?.vanished();
    if (vanished !== undefined) this.poison ??= new Error(vanished);
  }

  // Reads

  #sequenceOf(options: ReadOptions | undefined): number {
    if (options === undefined) return this.sequence;
    // Every read of a transaction comes here with only a snapshot, which needs no table of rules.
    if (!isOnlySnapshot(options)) checkOptions("a read", options, ITERATOR_RULES, POLICY);
    return this.#sequenceAt(options.snapshot);
  }

  #sequenceAt(snapshot: Snapshot | undefined): number {
    if (snapshot === undefined) return this.sequence;
    if (!(snapshot instanceof Snapshot)) {
      throw new DatabaseOptionsError("`snapshot` is one that `Database.snapshot()` has made");
    }
    if (snapshot.disposed) throw new DatabaseClosedError("snapshot");
    return snapshot.sequence;
  }

  #timeOf(options: ReadOptions | undefined): number | undefined {
    return this.ttl ? options?.snapshot?.time ?? this.options.clock.now() : undefined;
  }

  get(key: Uint8Array, options: ReadOptions | undefined): Uint8Array | undefined {
    return this.#get(key, options, this.#slab);
  }

  getPooled(key: Uint8Array, options: ReadOptions | undefined): Uint8Array | undefined {
    return this.#get(key, options, this.#pool);
  }

  #get(key: Uint8Array, options: ReadOptions | undefined, slab: Slab): Uint8Array | undefined {
    if (this.closed) throw new DatabaseClosedError("database");
    if (!(key instanceof Uint8Array)) throw notBytes("key", key);
    this.counters.gets++;
    const sequence = options === undefined ? this.sequence : this.#sequenceOf(options);
    const found = this.#lookUp.find(key, sequence, this.ttl ? this.#timeOf(options) : undefined);
    if (found === undefined) return undefined;
    const { bytes, start, length } = found;
    countBytes(length);
    const { rowCache } = this;
    return bytes === rowCache.ring && (start & 3) === 0 && slab.isPooled
      ? slab.copyWords(rowCache.words, start, length)
      : slab.copy(bytes, start, length);
  }

  has(key: Uint8Array, options: ReadOptions | undefined): boolean {
    if (this.closed) throw new DatabaseClosedError("database");
    checkBytes("key", key);
    const sequence = this.#sequenceOf(options);
    return this.#lookUp.find(key, sequence, this.#timeOf(options)) !== undefined;
  }

  /** When an entry ends; Infinity for never, undefined where there is none. */
  expires(key: Uint8Array, options: ReadOptions | undefined): number | undefined {
    this.usable();
    checkBytes("key", key);
    const found = this.#lookUp.findStored(key, this.#sequenceOf(options));
    const time = this.#timeOf(options);
    if (found === undefined || time === undefined) return found && Infinity;
    const expiry = this.#lookUp.expiryOf(found);
    return expiry <= time ? undefined : expiry;
  }

  /** Cursors over all that there is; they pin `version`. */
  #cursors(version: Version, sequence: number, fill: boolean): Cursor[] {
    const cursors: Cursor[] = [];
    if (this.memtable.count > 0) cursors.push(this.memtable.cursor(sequence));
    if (this.immutable) cursors.push(this.immutable.cursor(sequence));
    try {
      for (const table of version.levels[0]!) cursors.push(this.files.reader(table).cursor(fill));
    } catch (error) {
      for (const cursor of cursors) cursor.close();
      throw error;
    }
    for (let level = 1; level < LEVELS; level++) {
      const tables = version.levels[level]!;
      if (tables.length > 0) {
        cursors.push(new LevelCursor(version, level, (table) => this.files.reader(table), fill));
      }
    }
    return cursors;
  }

  /** Starts a scan with options that the caller has checked. */
  scan(options: IteratorOptions): Scan {
    this.usable();
    const sequence = this.#sequenceAt(options.snapshot);
    const { from, to } = boundsOf(options);
    const { version } = this;
    const cursors = this.#cursors(version, sequence, true);
    version.references++;
    const scan: Scan = new Scan({
      cursors,
      sequence,
      from,
      to,
      reverse: options.reverse === true,
      time: this.#timeOf(options),
      slab: this.#slab,
      emptyRanges: this.emptyRanges,
      path: this.files.path,
      onClose: (scan) => {
        this.scans.delete(scan);
        this.unref(version);
      },
    });
    this.scans.add(scan);
    return scan;
  }

  // Versions and files

  /** Lets go of a version; files that no version holds are removed. */
  unref(version: Version): void {
    if (--version.references > 0) return;
    for (const table of version.all()) {
      if (--table.versions > 0) continue;
      this.files.release(table);
      if (!this.closed) this.removeTable(table.number);
    }
  }

  removeTable(number: number): void {
    if (this.poison !== undefined) return; // what the manifest says now is for recovery to find out
    this.files.remove(this.files.nameOf(number, "ldb"));
  }

  /** Runs a step after whose failure nobody knows what the disk holds: no more writes. */
  #syncing(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.poison ??= error;
      throw error;
    }
  }

  /** Makes an edit durable, then shows it to readers. Created files are made durable with it. */
  apply(edit: Edit): void {
    const { levels } = this.version;
    invariant(
      edit.removed.every(({ level, number }) =>
        levels[level]!.some((table) => table.number === number)
      ),
      "an edit removes only tables that the manifest lists",
    );

    const { sequence } = this;
    const logNumber = this.#frozen?.log.number ?? this.logNumber;
    const manifest = this.manifest!;
    this.#syncing(() => this.files.fs.syncDirectory(this.files.path));
    const full = { logNumber, nextFile: this.files.next, lastSequence: sequence, ...edit };
    const { sizeBytes } = manifest;
    try {
      manifest.append(encodeEdit(full));
      manifest.drain();
    } catch (error) {
      this.#syncing(() => manifest.cutBack(sizeBytes));
      throw error;
    }
    this.#syncing(() => manifest.file.sync());
    this.files.inventory!.synced(manifestName(this.manifestNumber), manifest.sizeBytes);
    const old = this.version;
    this.version = old.apply(edit);
    this.unref(old);
    if (manifest.sizeBytes > this.#manifestLimitBytes) this.#renewManifest(full.logNumber!);
  }

  /** Replaces the manifest's history by its result. It never throws: the last edit stands. */
  #renewManifest(logNumber: number): void {
    const { files, comparator, version, sequence: lastSequence } = this;
    const old = this.manifest!;
    const oldName = manifestName(this.manifestNumber);
    const number = files.next++;
    const state = { comparator, logNumber, nextFile: files.next, lastSequence, version };

    try {
      files.assertPresent();
      this.manifest = writeManifest(files.fs, files.path, number, state);
      this.manifestNumber = number;
      old.file.close();
      files.inventory!.synced(manifestName(number), this.manifest.sizeBytes);
      files.inventory!.release(oldName);
      files.remove(`${files.path}/${oldName}`);
    } catch (error) {
      if (this.#isCurrent(oldName)) files.remove(`${files.path}/${manifestName(number)}`);
      else this.poison ??= error;
    }
    this.#manifestLimitBytes = Math.max(MANIFEST_BYTES, 2 * this.manifest!.sizeBytes);
  }

  /** Whether `CURRENT` is known to name this manifest. */
  #isCurrent(name: string): boolean {
    try {
      return readManifest(this.files.fs, this.files.path).name === name;
    } catch {
      return false;
    }
  }

  /** Creates the next log, which starts with a durable mark. */
  createLog(): { log: LogWriter; number: number } {
    this.files.assertPresent();
    const number = this.files.takeLogNumber();
    const name = this.files.nameOf(number, "log");
    const log = new LogWriter(this.files.fs.create(name));
    try {
      log.mark(this.sequence);
      log.drain();
      log.file.sync();
    } catch (error) {
      log.file.close();
      this.files.remove(name);
      throw error;
    }
    return { log, number };
  }

  /** The newest sequence number that every snapshot sees. */
  oldestSequence(): number {
    let oldest = this.sequence;
    for (const snapshot of this.snapshots) oldest = Math.min(oldest, snapshot.sequence);
    return oldest;
  }

  /** Where values have envelopes, the time at which no snapshot is left to see what had ended. */
  oldestTime(): number | undefined {
    if (!this.ttl) return undefined;
    let oldest = this.options.clock.now();
    for (const snapshot of this.snapshots) oldest = Math.min(oldest, snapshot.time);
    return oldest;
  }

  /** Writes everything in memory to tables. */
  flush(): void {
    this.#rotate();
    this.#advanceFlush(Infinity);
  }

  /** Freezes the memtable and goes on with an empty one and a new log. */
  #rotate(): void {
    if (this.memtable.count === 0) return;
    this.drainLog();
    this.#advanceFlush(Infinity);
    const old = this.log!;
    // Otherwise a power cut could keep batches of the new log and lose earlier ones.
    this.#syncing(() => old.file.sync());
    this.recordSynced(old.sizeBytes);
    const { log, number } = this.createLog();
    this.#frozen = {
      flush: new Flush(this, this.memtable),
      log: { number: this.logNumber, sizeBytes: old.sizeBytes },
      dueBytes: 0,
    };
    this.memtable = new Memtable(this.#spare);
    this.#spare = undefined;
    this.log = log;
    this.logNumber = number;
    this.durable = this.marked = this.sequence;
    this.settle();
    old.file.close();
    this.#syncing(() => this.files.fs.syncDirectory(this.files.path));
    this.recordSynced(log.sizeBytes);
    this.#recordAtBytes = 0;
  }

  /** Writes some of the frozen memtable; after the last of it, tables take its place. */
  #advanceFlush(bytes: number): void {
    if (this.#frozen === undefined) return;
    this.#frozen.inWorker = undefined;
    const tables = this.#frozen.flush.step(bytes);
    if (tables !== undefined) this.#installFlush(tables);
  }

  /** Whether writes come so fast that workers should help, where the options leave that open. */
  get isUnderLoad(): boolean {
    return this.options.clock.monotonic() < this.#loadedUntilMs;
  }

  #startMeasuringLoad(): void {
    this.#fillingSinceMs = this.options.clock.monotonic();
    this.#hasYielded = false;
    void Promise.resolve().then(() => this.#hasYielded = true);
  }

  /** Judges the load by the memtable, which is full. */
  #measureLoad(): void {
    // A loop that awaits nothing receives no reply from a worker, so its tables would pile up.
    if (!this.#hasYielded) {
      this.#loadedUntilMs = -Infinity;
      return;
    }

    const nowMs = this.options.clock.monotonic();
    const isHeavy = this.memtable.count >= LOAD_ENTRIES && nowMs - this.#fillingSinceMs < LOAD_MS;
    if (isHeavy && areWorkersUseful()) this.#loadedUntilMs = nowMs + LOAD_MS;
  }

  #flushInWorker(frozen: Frozen): void {
    frozen.inWorker = frozen.flush.runInWorker((tables) => {
      if (this.poison === undefined) this.guard("a flush", () => this.#installFlush(tables));
    }).then(() => {
      frozen.inWorker = undefined;
    });
  }

  /** Delays the answer to a write while the worker is behind: many short waits in place of a long one. */
  async #waitForWorker(done: Promise<void>, inWorker: Promise<void>): Promise<void> {
    await done;
    const filled = this.memtable.sizeBytes / this.options.memtableBytes;
    if (filled > WAIT_FROM) await inWorker;
    else await deadline(inWorker, Math.max(0, filled - SLOW_FROM) * SLOWDOWN_MS, () => {});
  }

  #installFlush(tables: readonly Table[]): void {
    const { flush, log } = this.#frozen!;
    const added = tables.map((table) => ({ level: 0, table }));
    try {
      this.apply({ logNumber: this.logNumber, removed: [], added });
    } catch (error) {
      flush.discard();
      throw error;
    }
    this.#frozen = undefined;
    if (this.scans.size === 0 && flush.memtable.sizeBytes <= 2 * this.options.memtableBytes) {
      this.#spare = flush.memtable;
    }
    this.counters.flushes++;
    this.files.inventory!.release(logName(log.number));
    this.oldLogs.push(log);
    this.trimLogs();
    this.compactor.wake();
  }

  /** Does the share of the flush that falls to a write of this size. */
  #paceFlush(size: number): void {
    const frozen = this.#frozen;
    if (frozen === undefined || frozen.hasFailed) return;
    frozen.dueBytes += size * FLUSH_PACE;
    if (frozen.dueBytes < this.options.memtableBytes / FLUSH_SLICES) return;
    try {
      this.guard("a flush", () => this.#advanceFlush(frozen.dueBytes));
      frozen.dueBytes = 0;
    } catch {
      // The log has the data. The write that needs the room tries again and reports the error.
      frozen.hasFailed = true;
    }
  }

  /** Makes room in the memtable for a batch. */
  #makeRoom(size: number): void {
    const filled = (this.memtable.sizeBytes + size) / this.options.memtableBytes;
    const isInWorker = this.#frozen?.inWorker !== undefined;
    if (filled > (isInWorker ? TAKE_BACK_FROM : 1) && this.memtable.count > 0) {
      if (this.options.adaptsToLoad) this.#measureLoad();
      this.guard("a flush", () => this.#rotate());
      const wantsWorker = this.options.flushWorker || this.isUnderLoad;
      if (this.#frozen && wantsWorker && FLUSH_THREAD.isReady()) this.#flushInWorker(this.#frozen);
      return;
    }
    if (!isInWorker) this.#paceFlush(size);
    if (filled > SYNC_AHEAD_FROM && this.log!.sizeBytes > CHUNK_BYTES) this.#commits.syncAhead();
  }

  /** Removes logs beyond what is kept for readers of changes. */
  trimLogs(): void {
    let kept = this.oldLogs.reduce((sum, log) => sum + log.sizeBytes, 0);
    while (this.oldLogs.length > 0 && kept > this.options.retainLogBytes) {
      const { number, sizeBytes } = this.oldLogs.shift()!;
      kept -= sizeBytes;
      this.files.remove(this.files.nameOf(number, "log"));
    }
  }

  /**
   * Runs a step that writes and undoes itself when it fails. Damage ends writing for good, as does
   * what the step has put into `poison`.
   *
   * @param storesWrite Whether the step stores a caller's write, which may then last.
   */
  guard<T>(what: string, step: () => T, storesWrite = false): T {
    try {
      return step();
    } catch (error) {
      if (error instanceof CorruptionError) this.poison ??= error;
      this.checkFolder();
      if (this.poison !== undefined) throw new ReadOnlyError(what, this.poison, storesWrite);
      throw error instanceof WriteError ? error : new WriteError(what, error);
    }
  }

  /** Everything written so far is with the operating system. */
  settle(): void {
    this.#settledBytes = this.log!.sizeBytes;
    this.#settledSequence = this.sequence;
    this.undone.settle();
    this.#commits.settle();
  }

  /** Hands batches to the log's file, or undoes those that have not got there. */
  drainLog(): void {
    try {
      const vanished = this.files.inventory!.vanished();
      if (vanished !== undefined) throw new Error(vanished);
      this.log!.drain();
    } catch (error) {
      this.#undo(error);
      throw error;
    }
    this.settle();
  }

  recordWritten(): void {
    const sizeBytes = this.#settledBytes;
    if (sizeBytes < this.#recordAtBytes) return;
    this.#recordAtBytes = sizeBytes + Math.min(RECORD_EVERY_BYTES, sizeBytes / 8);
    this.files.inventory!.written(logName(this.logNumber), sizeBytes);
  }

  recordSynced(sizeBytes: number): void {
    this.files.inventory!.synced(logName(this.logNumber), sizeBytes);
  }

  /**
   * Takes back the batches that are not settled and tells those who wait for them. The sequence
   * numbers are left out: snapshots and readers of changes may know them.
   */
  #undo(cause: unknown): void {
    try {
      this.log!.cutBack(this.#settledBytes);
    } catch {
      this.poison ??= cause;
      return;
    }
    this.memtable.undo(this.#settledSequence);
    this.emptyRanges.clear();
    // Cutting back has synced the log. A lower mark would read as the start of an undone range.
    this.durable = this.sequence;
    this.marked = -1;
    this.#commits.fail(new WriteError("a write", cause));
    for (const listener of [...this.undoListeners]) listener(this.#settledSequence);
    this.undone.add(this.#settledSequence, this.sequence);
  }

  /** Lets the log record the numbers of undone writes, if the disk has room by now. */
  #recordUndone(): void {
    this.undone.writeTo(this.log!);
    try {
      this.drainLog();
    } catch (error) {
      throwIfDenial(error);
    }
  }

  // Writes

  write(operations: readonly Operation[], options: WriteOptions | undefined): Promise<void> {
    try {
      checkOperations(operations);
      if (options !== undefined) options = checkOptions("a write", options, WRITE_RULES, POLICY);
      return this.#accept(operations, options?.sync === true);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Makes a batch visible; the promise is for its way to the file. */
  #accept(given: readonly Operation[], sync: boolean): Promise<void> {
    this.writable();
    const operations = prepare(this, given);
    const size = sizeOfBatch(operations, this.ttl);
    const count = operations.length;
    if (count > 0) this.#commit(operations, count, size);
    const done = sync ? this.#commits.syncSoon() : this.#commits.drainSoon();
    if (this.compactor.stalled) return this.compactor.relief(done);
    const inWorker = this.#frozen?.inWorker;
    if (inWorker && this.memtable.sizeBytes > SLOW_FROM * this.options.memtableBytes) {
      return this.#waitForWorker(done, inWorker);
    }
    const turn = turnIfDue(count + (size >> 12));
    return turn === undefined ? done : done.then(() => turn);
  }

  /** Makes a batch visible. Call `drainSync()` in the same tick: nobody else hears of a failure. */
  writeSync(given: readonly Operation[]): void {
    this.writable();
    const operations = prepare(this, given);
    const size = sizeOfBatch(operations, this.ttl);
    if (operations.length > 0) this.#commit(operations, operations.length, size);
  }

  /** Hands all batches to the operating system, or throws. */
  drainSync(): void {
    this.writable();
    this.guard("a write", () => this.drainLog(), true);
    this.recordWritten();
  }

  #commit(operations: readonly CommittedOperation[], count: number, size: number): void {
    this.compactor.pace(size);
    this.#makeRoom(size);
    this.writable();
    const log = this.log!;
    const { memtable, rowCache } = this;
    if (memtable.count === 0 && this.options.adaptsToLoad) this.#startMeasuringLoad();
    const first = this.sequence + 1;
    if (this.undone.isDue) this.undone.writeTo(log);
    if (this.durable > this.marked) {
      log.mark(this.durable);
      this.marked = this.durable;
    }
    let at = log.begin(size);
    const whole = at >= 0;
    const target = whole ? log.chunk : new Uint8Array(size);
    const start = whole ? at : 0;
    writeFixed64(target, start, first);
    writeFixed32(target, start + 8, count);
    at = start + BATCH_HEADER;
    let sequence = this.sequence;
    for (let i = 0; i < count; i++) {
      const operation = operations[i]!;
      const { key } = operation;
      const keyLength = key.length;
      sequence++;
      const hash = bloomHash(key, 0, keyLength);
      rowCache.remove(hash);
      if (operation.type === "put") {
        const { value } = operation;
        const valueLength = value.length;
        target[at] = 1;
        at = writeVarint(target, at + 1, keyLength);
        copyRange(key, 0, keyLength, target, at);
        at = writeVarint(target, at + keyLength, valueLength);
        copyRange(value, 0, valueLength, target, at);
        at += valueLength;
        memtable.add(key, 0, keyLength, sequence, value, 0, valueLength, hash);
        this.emptyRanges.exclude(key);
      } else {
        target[at] = 0;
        at = writeVarint(target, at + 1, keyLength);
        copyRange(key, 0, keyLength, target, at);
        at += keyLength;
        memtable.add(key, 0, keyLength, sequence, EMPTY, 0, -1, hash);
      }
    }
    if (whole) log.finish(size);
    else {
      this.guard("a write", () => {
        try {
          log.append(target, size);
        } catch (error) {
          this.#undo(error);
          throw error;
        }
      }, true);
    }
    this.sequence = sequence;
    const { counters } = this;
    counters.batches++;
    counters.operations += count;
    counters.writtenBytes += size;
    if (this.recorder !== undefined) this.recorder(operations, first, undefined);
    if (this.listeners.size > 0) this.#announce(operations, first);
    if (log.chunkLength >= CHUNK_BYTES) this.guard("a write", () => this.drainLog(), true);
    else if (log.chunkLength === 0) this.settle();
  }

  #announce(operations: readonly CommittedOperation[], sequence: number): void {
    const copies = operations.map((operation): CommittedOperation => {
      const key = new Uint8Array(operation.key);
      if (operation.type === "delete") return { type: "delete", key };
      return readableValue(this, key, new Uint8Array(operation.value));
    });
    const batch = { sequence, operations: copies };
    this.notify(batch);
  }

  /** Calls the listeners; one that throws must not look like a write that failed. */
  notify(batch: CommittedBatch): void {
    for (const listener of this.listeners) {
      try {
        // A listener may change its bytes.
        const isShared = this.listeners.size > 1;
        listener(isShared ? { ...batch, operations: batch.operations.map(copyOperation) } : batch);
      } catch (error) {
        reportError(error);
      }
    }
  }

  takeSnapshot(): Snapshot {
    this.usable();
    const snapshot = new Snapshot(
      this.sequence,
      this.options.clock.now(),
      (gone) => this.snapshots.delete(gone),
    );
    this.snapshots.add(snapshot);
    return snapshot;
  }

  closeFiles(): void {
    this.closing = this.closed = true;
    this.compactor.stop();
    this.#frozen?.flush.discard();
    for (const listener of [...this.closeListeners]) listener();
    for (const scan of [...this.scans]) scan.close();
    for (const table of this.version.all()) {
      this.files.release(table);
    }
    for (const file of this.files.held.values()) file.close();
    for (const { file } of this.replayedLogs) file.close();
    this.log?.file.close();
    this.manifest?.file.close();
    this.files.inventory?.close();
    this.#lock.release();
  }

  async close(): Promise<void> {
    if (this.closing) return await this.#closeDone;
    this.closing = true;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#closeDone = promise;
    try {
      await this.compactor.pause();
      await this.#frozen?.inWorker;
      this.checkFolder();
      if (this.closed || this.readOnly || this.poison !== undefined) return;
      if (this.undone.isDue) this.#recordUndone();
      if (this.durable !== this.sequence || this.#commits.syncing) await this.#commits.syncSoon();
      if (this.closed) return;
      this.#paceFlush(Infinity);
      if (this.poison === undefined) this.compactor.reclaimBeforeClose();
    } finally {
      if (!this.closed) this.closeFiles();
      resolve();
    }
  }
}

/** The database: a log, a memtable, and levels of sorted tables, in LevelDB's format. */
import { type CutLog, Engine, type EngineOptions } from "./engine/engine.ts";
import { ingest, type SortedRun } from "./engine/ingest.ts";
import { ITERATOR_RULES, POLICY, RANGE_RULES, WATCH_RULES } from "./_arguments.ts";
import { putOperation, rangeOperation } from "./engine/operations.ts";
import { turnIfDue } from "../_internal/event_loop.ts";
import { checkOptions, integer, oneOf, type OptionRules } from "../_internal/options.ts";
import { absolutePath } from "../_internal/platform.ts";
import { callerClock, type Clock } from "../_internal/time.ts";
import { Inventory } from "../_internal/disk/inventory.ts";
import { type Log, logTornTail } from "../_internal/log.ts";
import { errorOfLoss, inventoryPlace, withAdvice } from "./recovery/losses.ts";
import { loggedBatches } from "./write_ahead_log/log_changes.ts";
import {
  approximateSize,
  checkpoint,
  compactRange,
  type DatabaseStats,
  statsOf,
  verify,
  type VerifyReport,
} from "./engine/maintenance.ts";
import { OuterWrites } from "./transactions/outer_writes.ts";
import { addOwner, admitOperations, notePendingUses } from "./engine/owners.ts";
import { openToRead } from "./recovery/read_only.ts";
import { type ManifestState, readManifest } from "./recovery/manifest.ts";
import { recover, refuseOrphans } from "./recovery/recovery.ts";
import { destroy, repair, type RepairReport } from "./recovery/repair.ts";
import { EncodingRecord } from "./engine/encoding_record.ts";
import { listOwnFiles } from "./recovery/own_files.ts";
import { rejectWrite, startWrite, throwIfUnhandled } from "./transactions/failed_writes.ts";
import { decodingReaders } from "./reads/decoding_readers.ts";
import { KeySource, PairSource, ValueSource } from "./reads/scan.ts";
import { LEVELDB_COMPARATOR, OWN_COMPARATOR, TTL_COMPARATOR } from "./recovery/version.ts";
import { requireZstd } from "./tables/table_builder.ts";
import { Batch } from "./batch.ts";
import {
  changesOf,
  type ChangesOptions,
  type ChangeSource,
  type WatchEvent,
  watchOf,
  type WatchOptions,
} from "./changes.ts";
import {
  DatabaseExistsError,
  DatabaseLockedError,
  DatabaseNotFoundError,
  DatabaseOptionsError,
  ReadOnlyError,
} from "./errors.ts";
import {
  type FileSystem,
  RealFileSystem,
  type StorageLock,
} from "../_internal/disk/file_system.ts";
import {
  DatabaseIterator,
  type IteratorOptions,
  type KeyRange,
  type ReadOptions,
} from "./iterator.ts";
import {
  type Encoded,
  type Encoding,
  entryPrefixOf,
  hasKeys,
  type Namespace,
  namespaceOf,
  type NamespaceOptions,
} from "./namespace.ts";
import type {
  CommittedBatch,
  Operation,
  PutOperation,
  PutOptions,
  WriteOptions,
} from "./operation.ts";
import { Watchers } from "./engine/watchers.ts";
import type { Snapshot } from "./snapshot.ts";
import { end, Transaction, type TransactionOptions } from "./transaction.ts";
import { TransactionManager } from "./transactions/transaction_manager.ts";

const MIB = 2 ** 20;

/**
 * Options of {@linkcode Database.open}.
 *
 * @category Database
 */
export interface DatabaseOptions {
  /** Create the database where there is none. Default `true`. */
  readonly createIfMissing?: boolean;
  /**
   * Opens the current state for reading only, without taking the lock. It works on a read-only or
   * full disk, and while another program writes. Needs only `--allow-read`. Default `false`.
   */
  readonly readOnly?: boolean;
  /** Refuse a database that exists. Default `false`. */
  readonly errorIfExists?: boolean;
  /**
   * What the caches and two memtables may take together, in bytes; it sets the defaults of the
   * options below. Iterators and results come on top: a few blocks for each iterator.
   *
   * @default {each size has its own default}
   */
  readonly memoryBytes?: number;
  /** Memtable size at which it is written out, in bytes. Default 4 MiB. */
  readonly memtableBytes?: number;
  /** The maximum size of the block cache, in bytes. Default 32 MiB. */
  readonly cacheBytes?: number;
  /**
   * The maximum size of the indexes and filters of open tables, in bytes. They take about 1/30 of
   * the tables' size. If they do not fit, uncached reads become many times slower. By default it
   * grows with the tables that are read, up to 1 GiB.
   */
  readonly tableCacheBytes?: number;
  /** The most file descriptors held for reading tables. Default 1000. */
  readonly maxOpenTables?: number;
  /** Size at which a block of a table is closed, in bytes before compression. Default 4096. */
  readonly blockBytes?: number;
  /** The compression of blocks. `"zstd"` needs `levelDbCompatible: false`. @default {"snappy"} */
  readonly compression?: "none" | "snappy" | "zstd";
  /**
   * Whether LevelDB can open the database too. Creating it with `false`, or with `ttl`, rules that
   * out permanently.
   *
   * @default {true}
   */
  readonly levelDbCompatible?: boolean;
  /**
   * Whether entries may have a lifetime. Settled when the database is created, since every value
   * then has one or nine bytes in front of it. Default `false`, or what the database was created with.
   */
  readonly ttl?: boolean;
  /** Bytes of logs kept for `changes()` although their batches are in tables. Default 16 MiB. */
  readonly retainLogBytes?: number;
  /**
   * Where tables are built and merged: in this thread, in small steps during writes and idle time,
   * or in workers, which need a second core. While they are behind, a memtable may grow to twice
   * its size. By default, workers help only while many small writes fill a memtable within a
   * second. With `memoryBytes` or `fileSystem`, the default is `"thread"`.
   */
  readonly compaction?: "thread" | "worker";
  /**
   * Returns keys and values of up to 2 KiB as views of a shared buffer, like Node.js' small
   * `Buffer`s. Reading bytes is faster, but a result's `.buffer` then holds other entries, which
   * `structuredClone()` and `postMessage()` pass on.
   * @default {false}
   */
  readonly pooledReads?: boolean;
  /** The file system. Default: the machine's. */
  readonly fileSystem?: FileSystem;
  /** The clock by which entries expire. Default: `Date.now()`, also where fake timers replace it. */
  readonly clock?: Clock | undefined;
  /**
   * Receives an entry when opening discards an incomplete last record, or when the folder is
   * deleted while in use.
   *
   * @default {nothing is logged}
   */
  readonly log?: Log | undefined;
}

/**
 * Options of a long-running operation.
 *
 * @category Database
 */
export interface LongOptions {
  /** Ends it with the signal's reason. @default {none} */
  readonly signal?: AbortSignal;
}

const OPEN_RULES: OptionRules<DatabaseOptions> = {
  createIfMissing: "boolean",
  readOnly: "boolean",
  errorIfExists: "boolean",
  memoryBytes: integer(1),
  memtableBytes: integer(1),
  cacheBytes: integer(0),
  tableCacheBytes: integer(1),
  maxOpenTables: integer(1),
  blockBytes: integer(1),
  compression: oneOf("none", "snappy", "zstd"),
  levelDbCompatible: "boolean",
  ttl: "boolean",
  retainLogBytes: integer(0),
  compaction: oneOf("thread", "worker"),
  pooledReads: "boolean",
  fileSystem: "object",
  clock: "clock",
  log: "log",
};
const LONG_RULES: OptionRules<LongOptions> = { signal: "signal" };
const DESTROY_RULES = { fileSystem: "object" } as const;
const REPAIR_RULES = {
  ...DESTROY_RULES,
  ...LONG_RULES,
  ttl: "boolean",
  levelDbCompatible: "boolean",
} as const;
const CHANGES_RULES: OptionRules<ChangesOptions> = { ...LONG_RULES, since: "number" };

function engineOptions(options: DatabaseOptions): EngineOptions {
  if (options.compression === "zstd") requireZstd();
  const { memoryBytes } = options;
  const share = (part: number, least: number, otherwise: number) =>
    memoryBytes === undefined ? otherwise : Math.max(least, Math.floor(memoryBytes * part));
  return {
    memtableBytes: options.memtableBytes ?? share(1 / 8, 65536, 4 * MIB),
    cacheBytes: options.cacheBytes ?? share(1 / 2, 65536, 32 * MIB),
    tableCacheBytes: options.tableCacheBytes ?? share(1 / 4, 65536, 1024 * MIB),
    maxOpenTables: options.maxOpenTables ?? 1000,
    blockBytes: options.blockBytes ?? 4096,
    compression: options.compression ?? "snappy",
    retainLogBytes: options.retainLogBytes ?? 16 * MIB,
    worker: options.compaction === "worker" && (options.fileSystem?.shared ?? true),
    flushWorker: options.compaction === "worker",
    // A worker would exceed a budget of memory, and would keep a simulation from replaying.
    adaptsToLoad: (options.compaction ?? memoryBytes ?? options.fileSystem) === undefined,
    pooledReads: options.pooledReads ?? false,
    clock: options.clock ?? callerClock,
  };
}

/** The comparator to create a database with, or to check one that exists against. */
function comparatorOf(options: DatabaseOptions, state: ManifestState | undefined): string {
  const compatible = options.levelDbCompatible;
  if (options.ttl && compatible) {
    throw new DatabaseOptionsError("`ttl` cannot go together with `levelDbCompatible: true`");
  }
  const comparator = state?.comparator ??
    (options.ttl ? TTL_COMPARATOR : compatible === false ? OWN_COMPARATOR : LEVELDB_COMPARATOR);
  const has = (name: string, wanted: boolean | undefined, is: boolean) => {
    if (wanted === undefined || wanted === is) return;
    throw new DatabaseOptionsError(
      `Cannot open the database with \`${name}: ${wanted}\`: it was created with ${is}`,
    );
  };
  has("ttl", options.ttl, comparator === TTL_COMPARATOR);
  has("levelDbCompatible", compatible, comparator === LEVELDB_COMPARATOR);
  if (options.compression === "zstd" && comparator === LEVELDB_COMPARATOR) {
    throw new DatabaseOptionsError('`compression: "zstd"` needs `levelDbCompatible: false`');
  }
  return comparator;
}

/** The path of a folder; on the machine's own disk it stays the same after `Deno.chdir()`. */
function folderOf(folder: string | URL, fs: FileSystem): string {
  if (typeof folder !== "string" && !(folder instanceof URL) || folder === "") {
    throw new DatabaseOptionsError("The folder of a database is a path or a `file:` URL");
  }
  return fs.shared || typeof folder !== "string" ? absolutePath(folder) : folder;
}

/** Locks a folder and recovers its database, or creates one. */
function openToWrite(
  path: string,
  fs: FileSystem,
  settings: EngineOptions,
  options: DatabaseOptions,
): Engine {
  const missing = () => !fs.list(path).includes("CURRENT");
  if (missing() && options.createIfMissing === false) {
    refuseOrphans(fs, path);
    throw new DatabaseNotFoundError(path);
  }
  fs.makeDirectory(path);
  const lock = fs.lock(`${path}/LOCK`);
  if (typeof lock === "number") throw new DatabaseLockedError(path, lock < 0 ? undefined : lock);
  let engine: Engine | undefined;
  try {
    const exists = !missing();
    if (exists && options.errorIfExists) throw new DatabaseExistsError(path);
    if (!exists) refuseOrphans(fs, path);
    const state = exists ? readManifest(fs, path) : undefined;
    engine = new Engine(path, fs, lock, settings, comparatorOf(options, state));
    const place = inventoryPlace(fs, path, state);
    const { log } = options;
    engine.files.inventory = Inventory.open({ ...place, lock, log, refuse: errorOfLoss });
    recover(engine, state);
    for (const { file, droppedBytes } of engine.cuts) logTornTail(log, file, droppedBytes);
    engine.compactor.wake();
    return engine;
  } catch (error) {
    if (engine) engine.closeFiles();
    else lock.release();
    throw error;
  }
}

/** Takes the lock of a directory. Returns `undefined` if it has no files of a database. */
function lockExisting(fs: FileSystem, path: string): StorageLock | undefined {
  const known = /^(?:CURRENT|MANIFEST-\d+|\d+\.(?:ldb|sst|log))$/;
  if (!listOwnFiles(fs, path).some((name) => known.test(name))) return undefined;
  const lock = fs.lock(`${path}/LOCK`);
  if (typeof lock === "number") throw new DatabaseLockedError(path, lock < 0 ? undefined : lock);
  return lock;
}

/**
 * An ordered key-value store of bytes in LevelDB's format, which LevelDB itself can open. Needs
 * `--allow-read` and `--allow-write` for its directory. A failed write is rolled back, and later
 * writes may still succeed. After a failed sync, the database is read-only. Damage found in a file
 * throws `CorruptionError`.
 *
 * Asynchronous methods yield to the event loop every 8 ms, so a server keeps responding during a
 * long scan. The `Sync` methods do not yield.
 *
 * The folder is locked while the database is open, and a process that dies releases the lock.
 * Locking works between Deno and Node.js, between workers, and between containers that share a
 * volume. On Linux, Node.js opens no folder without the `flock` program, and Node.js 20 does not lock out
 * LevelDB itself. The commands of `groundwork kv` that only read also work while a program has the
 * database open.
 *
 * Reads get many times slower if the indexes, about 1/30 of the data's size, do not fit in
 * `memoryBytes`. Under many small writes, a worker thread builds and merges the tables, unless you
 * set `memoryBytes` or `compaction: "thread"`. Set `compaction: "worker"` to always use a worker.
 * The worker needs read access to the library's unbundled files. Until a worker has started, the
 * main thread does its work.
 *
 * @example
 * ```ts
 * import { Database } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * const path = await Deno.makeTempDir();
 * await using db = await Database.open(path);
 * const bytes = (text: string) => new TextEncoder().encode(text);
 * await db.put(bytes("a"), bytes("1"), { sync: true });
 * assertEquals(db.getSync(bytes("a")), bytes("1"));
 * assertEquals([...db.iterator()], [[bytes("a"), bytes("1")]]);
 * ```
 *
 * @category Start here
 */
export class Database implements AsyncDisposable {
  #engine: Engine;
  /** One at a time: each has a sequence number ahead of all writes. */
  #ingests: Promise<void> = Promise.resolve();
  readonly #watchers = new Watchers();
  /** What tells the watchers, while there are any. */
  #watching: Disposable | undefined;
  readonly #transactions: TransactionManager;
  readonly #outerWrites = new OuterWrites();

  private constructor(engine: Engine) {
    const { clock } = engine.options;
    this.#engine = engine;
    const { path, fs } = engine.files;
    const encodings = new EncodingRecord({
      fs,
      path,
      isWritable: () => !engine.readOnly && !engine.closing && this.failure === undefined,
      hasEntries: (namespace) => hasKeys(this, entryPrefixOf(namespace)),
    });
    addOwner(this, { path, fileSystem: fs instanceof RealFileSystem ? undefined : fs, encodings });
    decodingReaders.set(this, engine);
    this.#transactions = new TransactionManager(this, clock, this.#outerWrites, (recorder) => {
      engine.recorder = recorder;
    });
  }

  /**
   * Opens the database in a directory, given as a path or a `file:` URL, and replays its log. Throws `DatabaseLockedError`
   * when it is open elsewhere, `DatabaseNotFoundError` or `DatabaseExistsError` as the options
   * say, `DatabaseOptionsError` when they contradict what it was created with, and
   * `CorruptionError` for a file that is damaged, cut short or missing.
   *
   * A crash may have torn the end of the newest log. Opening discards the torn end and reports it
   * in {@linkcode Database.cuts}. It fails instead if later records show that a durable batch was
   * lost.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals(await stock.get("tea"), 3);
   * ```
   */
  // deno-lint-ignore require-await -- the work is synchronous; errors must reject
  static async open(folder: string | URL, options: DatabaseOptions = {}): Promise<Database> {
    options = checkOptions("Database.open()", options, OPEN_RULES, POLICY);
    const settings = engineOptions(options);
    const fs = options.fileSystem ?? new RealFileSystem();
    const path = folderOf(folder, fs);
    try {
      return new Database(
        options.readOnly
          ? openToRead(path, fs, settings, (state) => comparatorOf(options, state))
          : openToWrite(path, fs, settings, options),
      );
    } catch (error) {
      throw withAdvice(error, path, options.ttl);
    }
  }

  /**
   * Recovers the readable data of a damaged database, which must be closed. It merges the tables
   * and logs into new tables, skips damaged blocks and records, and moves the old files to the
   * subfolder `lost`. If the manifest is unreadable, all tables are used, so deleted keys may
   * reappear. In that case, pass the `ttl` and `levelDbCompatible` that the database was created
   * with. Throws `DatabaseLockedError`, `DatabaseNotFoundError`, the signal's reason, or the file
   * system's error.
   */
  static async repair(
    folder: string | URL,
    options: Pick<DatabaseOptions, "ttl" | "levelDbCompatible" | "fileSystem"> & LongOptions = {},
  ): Promise<RepairReport> {
    options = checkOptions("Database.repair()", options, REPAIR_RULES, POLICY);
    const fs = options.fileSystem ?? new RealFileSystem();
    const path = folderOf(folder, fs);
    const lock = lockExisting(fs, path);
    if (lock === undefined) throw new DatabaseNotFoundError(path);
    try {
      return await repair(fs, path, comparatorOf(options, undefined), options.signal);
    } finally {
      lock.release();
    }
  }

  /**
   * Removes the database in a directory, and the directory if nothing else is in it. Does
   * nothing if there is no database. Throws `DatabaseLockedError` when it is open.
   */
  // deno-lint-ignore require-await -- errors must reject
  static async destroy(
    folder: string | URL,
    options: Pick<DatabaseOptions, "fileSystem"> = {},
  ): Promise<void> {
    options = checkOptions("Database.destroy()", options, DESTROY_RULES, POLICY);
    const fs = options.fileSystem ?? new RealFileSystem();
    const path = folderOf(folder, fs);
    const lock = lockExisting(fs, path);
    if (lock === undefined) return;
    try {
      destroy(fs, path);
    } finally {
      lock.release();
    }
  }

  /** The directory. */
  get path(): string {
    return this.#engine.files.path;
  }

  /** The sequence number of the last visible write. */
  get sequence(): number {
    return this.#engine.sequence;
  }

  /** Whether entries may have a lifetime, as settled when the database was created. */
  get ttl(): boolean {
    return this.#engine.ttl;
  }

  /** The incomplete log ends, left by a crash, that `open()` discarded. */
  get cuts(): readonly CutLog[] {
    return this.#engine.cuts;
  }

  /**
   * Why the database takes no more writes until it is opened again, such as a failed sync or a
   * folder that was deleted. It is `undefined` while the database is writable. It is cheap enough
   * for a health check.
   */
  get failure(): Error | undefined {
    const engine = this.#engine;
    if (!engine.closing) engine.checkFolder();
    return engine.poison === undefined ? undefined : new ReadOnlyError("a write", engine.poison);
  }

  /**
   * Returns a copy of a key's value, or `undefined` if the key is missing. Throws
   * `CorruptionError`.
   */
  getSync(key: Uint8Array, options?: ReadOptions): Uint8Array | undefined {
    return this.#engine.get(key, options);
  }

  /** As {@linkcode Database.getSync}, in a promise, which costs more than the read. */
  async get(key: Uint8Array, options?: ReadOptions): Promise<Uint8Array | undefined> {
    const value = this.#engine.get(key, options);
    const turn = turnIfDue();
    if (turn) await turn;
    return value;
  }

  /** The values of several keys as of one moment, in the order of the keys. */
  getManySync(keys: readonly Uint8Array[], options?: ReadOptions): (Uint8Array | undefined)[] {
    return keys.map((key) => this.#engine.get(key, options));
  }

  /** As {@linkcode Database.getManySync}, in a promise. */
  async getMany(
    keys: readonly Uint8Array[],
    options?: ReadOptions,
  ): Promise<(Uint8Array | undefined)[]> {
    const values = this.getManySync(keys, options);
    const turn = turnIfDue(keys.length);
    if (turn) await turn;
    return values;
  }

  /** Whether the key has a value. */
  hasSync(key: Uint8Array, options?: ReadOptions): boolean {
    return this.#engine.has(key, options);
  }

  /**
   * Returns a key's expiry time in epoch milliseconds: `Infinity` if it has no TTL, and `undefined`
   * if the key is missing.
   */
  expiresSync(key: Uint8Array, options?: ReadOptions): number | undefined {
    return this.#engine.expires(key, options);
  }

  /** As {@linkcode Database.hasSync}, in a promise. */
  async has(key: Uint8Array, options?: ReadOptions): Promise<boolean> {
    const isThere = this.#engine.has(key, options);
    const turn = turnIfDue();
    if (turn) await turn;
    return isThere;
  }

  /** Sets a key. Errors as {@linkcode Database.write}. */
  put(key: Uint8Array, value: Uint8Array, options?: PutOptions): Promise<void> {
    let operation: PutOperation;
    try {
      operation = putOperation(key, value, options);
    } catch (error) {
      return Promise.reject(error);
    }
    return this.#write([operation], options?.sync ? { sync: true } : undefined);
  }

  /** Removes a key, if it is there. Errors as {@linkcode Database.write}. */
  delete(key: Uint8Array, options?: WriteOptions): Promise<void> {
    return this.#write([{ type: "delete", key }], options);
  }

  /**
   * Removes the keys from `from` (inclusive) to `to` (exclusive). Errors as
   * {@linkcode Database.write}.
   */
  deleteRange(from: Uint8Array, to: Uint8Array, options?: WriteOptions): Promise<void>;
  /** Removes the keys of a range that has a bound; `{ gte: new Uint8Array() }` means all. */
  deleteRange(range: KeyRange, options?: WriteOptions): Promise<void>;
  deleteRange(
    first: Uint8Array | KeyRange,
    second?: Uint8Array | WriteOptions,
    third?: WriteOptions,
  ): Promise<void> {
    return startWrite(this, () => {
      if (first instanceof Uint8Array || second instanceof Uint8Array) {
        return this.#write([rangeOperation(first, second as Uint8Array)], third);
      }
      return this.#write([rangeOperation(first)], second);
    });
  }

  /** A batch to fill and write. */
  batch(): Batch {
    return new Batch((operations, options) => this.#write(operations, options));
  }

  /**
   * Writes operations all or not at all, in order. They are visible when the call returns; the
   * promise resolves once they are with the operating system, or with `sync` once they are durable.
   * Concurrent `sync` writes share one fdatasync. The promise resolves later when compaction falls
   * behind, so await it to keep memory and level 0 bounded.
   *
   * The limits are 1 MiB for a key, 1 GiB for a value, and 1,025 MiB for a batch, including 16
   * bytes for each operation. A larger write fails with `LimitError`, and nothing is written. A
   * `deleteRange` looks its keys up and is written as a deletion of each, which counts towards the
   * batch: LevelDB's format has no other form. Rejects with `WriteError` if the write failed and
   * was rolled back, and with `ReadOnlyError` after a failed sync. In that case, reopen the
   * database to see whether the batch was stored.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await db.write([stock.putOperation("tea", 3), stock.deleteOperation("cake")]);
   * assertEquals(await stock.get("tea"), 3);
   * ```
   */
  write(operations: readonly Operation[], options?: WriteOptions): Promise<void> {
    return this.#write(operations, options);
  }

  /** Calls `listener` with each batch at the moment at which it becomes visible. */
  onCommit(listener: (batch: CommittedBatch) => void): Disposable {
    const engine = this.#engine;
    engine.usable();
    const own = this.#outerWrites.bind(listener);
    engine.listeners.add(own);
    return { [Symbol.dispose]: () => void engine.listeners.delete(own) };
  }

  #write(operations: readonly Operation[], options: WriteOptions | undefined): Promise<void> {
    try {
      this.#outerWrites.check();
      if (Array.isArray(operations)) admitOperations(this, operations);
    } catch (error) {
      return rejectWrite(this, error);
    }
    return this.#engine.write(operations, options);
  }

  #source(): ChangeSource {
    const engine = this.#engine;
    return {
      get sequence() {
        return engine.sequence;
      },
      onCommit: (listener) => this.onCommit(listener),
      onOperation: (range, watcher) => {
        const watchers = this.#watchers;
        if (watchers.isEmpty) this.#watching = this.onCommit((batch) => watchers.tell(batch));
        const remove = watchers.add(range, watcher);
        return {
          [Symbol.dispose]: () => {
            remove();
            if (watchers.isEmpty) this.#watching?.[Symbol.dispose]();
          },
        };
      },
      onClose: (listener) => {
        engine.closeListeners.add(listener);
        return { [Symbol.dispose]: () => void engine.closeListeners.delete(listener) };
      },
      onUndo: (listener) => {
        engine.undoListeners.add(listener);
        return { [Symbol.dispose]: () => void engine.undoListeners.delete(listener) };
      },
      readLogs: (since) => loggedBatches(engine, since),
    };
  }

  /**
   * Committed batches in order, first from the logs and then as they come. Throws
   * `ChangesGoneError` when the batches after `since` are no longer in a log (see
   * `retainLogBytes`), or were ingested; reads of the logs throw `CorruptionError`. It ends when
   * the database is closed.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * await db.put(Uint8Array.of(1), Uint8Array.of(10));
   * for await (const { sequence, operations } of db.changes({ since: 0 })) {
   *   assertEquals([sequence, operations.length], [1, 1]);
   *   break;
   * }
   * ```
   */
  changes(options: ChangesOptions = {}): AsyncIterableIterator<CommittedBatch> & AsyncDisposable {
    options = checkOptions("changes()", options, CHANGES_RULES, POLICY);
    this.#engine.usable();
    return changesOf(this.#source(), options);
  }

  /**
   * Operations on the keys of a range, from the call on. A reader that falls behind by more than
   * 16 MiB gets a `LimitError`. It ends when the database is closed.
   */
  watch(options: WatchOptions = {}): AsyncIterableIterator<WatchEvent> & AsyncDisposable {
    options = checkOptions("watch()", options, WATCH_RULES, POLICY);
    this.#engine.usable();
    return watchOf(this.#source(), options);
  }

  /**
   * Takes a snapshot of the current state. Dispose of it when you are done.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * using snapshot = db.snapshot();
   * await stock.put("tea", 3);
   * assertEquals(await stock.get("tea", { snapshot }), undefined);
   * ```
   */
  snapshot(): Snapshot {
    return this.#engine.takeSnapshot();
  }

  /** Entries in order of key, as of the call. */
  iterator(options: IteratorOptions = {}): DatabaseIterator<[Uint8Array, Uint8Array]> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    return new DatabaseIterator(new PairSource(this.#engine.scan(options)), options);
  }

  /**
   * Iterates over the keys in order, as they are at the call.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * await db.put(Uint8Array.of(1), Uint8Array.of(10));
   * assertEquals([...db.keys()], [Uint8Array.of(1)]);
   * ```
   */
  keys(options: IteratorOptions = {}): DatabaseIterator<Uint8Array> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    return new DatabaseIterator(new KeySource(this.#engine.scan(options)), options);
  }

  /** Values in order of their keys, as of the call. */
  values(options: IteratorOptions = {}): DatabaseIterator<Uint8Array> {
    options = checkOptions("an iterator", options, ITERATOR_RULES, POLICY);
    return new DatabaseIterator(new ValueSource(this.#engine.scan(options)), options);
  }

  /**
   * Bulk-loads entries straight into tables, bypassing the log and the memtable, and returns their
   * number. They become visible together. They must ascend by key, each key once (`OrderError`).
   * After a crash or failure, either all of them are stored or none. They are durable once the
   * promise resolves. They are newer than every write so far. `onCommit` and `changes` report the
   * range and no operations, `watch` nothing. Others may write meanwhile.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * function* run(): Generator<[Uint8Array, Uint8Array]> {
   *   for (let i = 0; i < 200; i++) yield [Uint8Array.of(i), new Uint8Array(10)];
   * }
   * assertEquals(await db.ingest(run()), 200);
   * assertEquals(db.hasSync(Uint8Array.of(199)), true);
   * ```
   */
  ingest(run: SortedRun, options: LongOptions = {}): Promise<number> {
    return startWrite(this, () => {
      const { signal } = checkOptions("ingest()", options, LONG_RULES, POLICY);
      this.#outerWrites.check();

      const mine = this.#ingests.then(() => ingest(this.#engine, run, signal));
      this.#ingests = mine.then(() => {}, () => {});
      // The line above has handled `mine`, which would hide an error that the caller ignores.
      return mine.then();
    });
  }

  /** Bytes that the keys of a range take in tables, to about a block; what is in memory does not count. */
  approximateSize(range: KeyRange = {}): number {
    range = checkOptions("approximateSize()", range, RANGE_RULES, POLICY);
    return approximateSize(this.#engine, range);
  }

  /**
   * Writes the memtable out and merges the levels over a range, which drops what was deleted,
   * overwritten or has expired. Costs reading and writing all of it. Rejects with `ReadOnlyError`
   * as a write does, or with the signal's reason. Completed merges are kept.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * await db.put(Uint8Array.of(1), Uint8Array.of(2));
   * await db.compactRange();
   * assertEquals(db.stats().memtable.entries, 0);
   * ```
   */
  async compactRange(range: KeyRange & LongOptions = {}): Promise<void> {
    range = checkOptions("compactRange()", range, WATCH_RULES, POLICY);
    await compactRange(this.#engine, range, range.signal);
  }

  /**
   * Copies the state of this moment to a directory that is new or empty, while writes go on.
   * Tables are immutable and linked, not copied, where the file system can. The copy opens as a
   * database of its own; one that was interrupted does not open at all. Throws
   * `DatabaseExistsError`, the signal's reason, or the error of the file system.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * await db.put(Uint8Array.of(1), Uint8Array.of(10));
   * const folder = `${await Deno.makeTempDir()}/backup`;
   * await db.checkpoint(folder);
   *
   * await using backup = await Database.open(folder);
   * assertEquals(await backup.get(Uint8Array.of(1)), Uint8Array.of(10));
   * ```
   */
  async checkpoint(folder: string | URL, options: LongOptions = {}): Promise<void> {
    options = checkOptions("checkpoint()", options, LONG_RULES, POLICY);
    await checkpoint(this.#engine, folderOf(folder, this.#engine.files.fs), options.signal);
  }

  /**
   * Reads every table from the disk, bypassing the caches, and verifies checksums, order and
   * ranges. Damage is reported and not thrown; the files stay as they are.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * assertEquals((await db.verify()).problems, []);
   * ```
   */
  async verify(options: LongOptions = {}): Promise<VerifyReport> {
    options = checkOptions("verify()", options, LONG_RULES, POLICY);
    return await verify(this.#engine, options.signal);
  }

  /** Returns the current statistics. It is cheap. */
  stats(): DatabaseStats {
    return statsOf(this.#engine);
  }

  /**
   * Makes what was written durable and closes the database. Closing again does nothing.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   *
   * const db = await Database.open(await Deno.makeTempDir());
   * await db.close();
   * ```
   */
  close(): Promise<void> {
    return this.#engine.close();
  }

  /**
   * Runs a function as a transaction and commits what it wrote, all or nothing, once it has
   * returned; when it throws, nothing is written and its error passes on. Until the commit, only
   * the function sees its writes. After a conflict it runs again, so it should have no other side
   * effects. A write through the database inside it fails with a `DatabaseOptionsError`. Keep it short: it holds a snapshot, and it
   * conflicts if others commit more than 65,536 keys, or 16 MiB of keys, while it runs.
   *
   * Throws `TransactionConflictError` when it still conflicts after `retries`, the reason of
   * `signal`, and what {@linkcode Database.write} throws. Costs little more than a write: the check is
   * of the keys that were committed in the meantime.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const key = new TextEncoder().encode("counter");
   * const add = () =>
   *   db.transaction({ isolation: "serializable" }, async (tx) => {
   *     const value = (await tx.get(key))?.[0] ?? 0;
   *     tx.put(key, Uint8Array.of(value + 1));
   *   });
   * await Promise.all([add(), add(), add()]);
   * assertEquals(db.getSync(key), Uint8Array.of(3));
   * ```
   */
  transaction<T>(
    run: (transaction: Transaction) => T | Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;
  /** Runs a function as a transaction, with the options first. */
  transaction<T>(
    options: TransactionOptions,
    run: (transaction: Transaction) => T | Promise<T>,
  ): Promise<T>;
  transaction<T>(
    first: TransactionOptions | ((transaction: Transaction) => T | Promise<T>),
    second?: TransactionOptions | ((transaction: Transaction) => T | Promise<T>),
  ): Promise<T> {
    const [run, options] = typeof first === "function" ? [first, second] : [second, first];
    return startWrite(this, () => {
      if (typeof run !== "function") {
        throw new DatabaseOptionsError("A transaction is a function that reads and writes");
      }
      const given = options as TransactionOptions | undefined ?? {};
      return this.#outerWrites.nest(this.#transactions.run(given, run), given.readOnly);
    });
  }

  /**
   * @internal Runs a synchronous function as a transaction, which can have no conflict, and commits
   * it at once. A failed write throws from this call or from `drainSync()`, which must follow in the
   * same tick.
   */
  transactionSync<T>(run: (transaction: Transaction) => T): T {
    const transaction = new Transaction(
      this,
      { isolation: "snapshot" },
      this.#engine.options.clock,
    );
    let result: T;
    try {
      result = run(transaction);
      throwIfUnhandled(transaction);
      notePendingUses(transaction);
    } catch (error) {
      end(transaction);
      throw error;
    }
    this.#engine.writeSync(end(transaction).writes.operations());
    return result;
  }

  /** @internal Hands the commits of `transactionSync()` to the operating system, or throws. */
  drainSync(): void {
    this.#engine.drainSync();
  }

  /**
   * A part of the database with its own encodings of keys and values, apart from all others. Throws
   * `EncodingError` for a name that is empty, longer than 255 bytes, or holds `!`.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
   * await stock.put("tea", 3);
   * assertEquals([...stock.iterator()], [["tea", 3]]);
   * ```
   */
  namespace<KE extends Encoding<unknown> = "bytes", VE extends Encoding<unknown> = "bytes">(
    name: string,
    options: NamespaceOptions<KE, VE> = {},
  ): Namespace<Encoded<KE>, Encoded<VE>> {
    return namespaceOf("namespace", this, name, options);
  }

  /**
   * Returns a sublevel that is compatible with `sublevel()` of the npm package `level`. Its entries
   * are separate from those of a namespace with the same name. Keys and values are strings by
   * default.
   *
   * @example
   * ```ts
   * import { Database } from "@groundwork/std/kv";
   * import { assertEquals } from "@std/assert";
   *
   * await using db = await Database.open(await Deno.makeTempDir());
   * const users = db.sublevel("users", { valueEncoding: "json" });
   * await users.put("ada", { born: 1815 });
   * assertEquals(new TextDecoder().decode([...db.keys()][0]), "!users!ada");
   * ```
   */
  sublevel<KE extends Encoding<unknown> = "utf8", VE extends Encoding<unknown> = "utf8">(
    name: string,
    options: NamespaceOptions<KE, VE> = {},
  ): Namespace<Encoded<KE>, Encoded<VE>> {
    return namespaceOf("sublevel", this, name, options);
  }

  /** As {@linkcode Database.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

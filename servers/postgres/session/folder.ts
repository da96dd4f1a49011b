// The folder of an engine: page files with the rows and indexes (see storage/pager.ts), and one `kv` database
// for all else. Whatever is queued without a pause, such as a commit, is written to that as one atomic batch.
// It has keys of a tag byte and two 48-bit big-endian numbers, and values in JSON:
//
//   0, 0, 0              { format, oid, position, transaction?, loggedBytes? }: the version and the next unused numbers
//   1 to 3, 6 to 8       the first database, see disk.ts and migration.ts
//   4, 0, 0              { identifier, settings, databases: [name, id][], names? }; may be absent
//   5, id, 0             the prefix of the keys of a further database
//
// A range of keys, such as those of a dropped database, is too large to delete in its commit's batch. The
// header lists it as `garbage: [from, to][]` in hexadecimal until it has been deleted in parts, which opening
// completes after a crash.
//
// This is format 12. Opening a folder from before format 10 adds `needsUpgrade` to its header,
// which stays until upgrade.ts has brought its definitions and rows up to date. Formats 7 to 11 need
// no other change:
//
//   7  has large values within their rows, no values of dropped columns, and has had no replication slot
//   8  may have had a replication slot
//   9  may have large values on pages of their own, but has no base types or conversions
//  10  has definitions that see every extension, whatever its schema, and no index in the order of a
//      user's operator class
//  11  has no type in the order of a default operator class
//
// Opening converts the earlier ones, which have a key for each row and no pages:
//
//   1  the first
//   2  the same while it has `garbage`
//   3  may have rows that lack the last columns of their table
//   4  may also have the keys of indexes
//   5  may also have definitions with the features of PostgreSQL 16 to 18
//   6  may also have partition keys with a locale, and databases or collations whose letters are not those of
//      Unicode. A partition key without a locale is ordered by code point.
import { Buffer } from "node:buffer";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import { type FileSystem, RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { Inventory } from "../../../_internal/disk/inventory.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { logEntry } from "../../../_internal/log.ts";
import { collectGarbage } from "../../../_internal/memory.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { CorruptionError, Database as Store, KvError, type Operation } from "../../../kv/mod.ts";
import { SqlError } from "../sql_error.ts";
import { currentLsn } from "../state/change_log.ts";
import { isOn } from "../state/settings.ts";
import { isEntry } from "../storage/items.ts";
import { type LargeValue, largeValuesOf } from "../storage/large_value.ts";
import type { PageFile } from "../storage/page_file.ts";
import { Pager } from "../storage/pager.ts";
import { copyTree, leavesOf } from "../storage/tree_pages.ts";
import type { Forest } from "../storage/versions.ts";
import type { Cluster } from "./cluster.ts";
import { copyLivePages, hasMuchGarbage, inSteps, storedTrees } from "./compaction.ts";
import type { Database } from "./database.ts";
import { Disk, rowTrees } from "./disk.ts";
import {
  CLUSTER,
  FORMATS,
  FURTHER_DATABASE,
  HEADER,
  KEY_BYTES,
  keyOf,
  LAST_TAG,
  operation,
  parseJson,
  rangeOf,
  ROW,
} from "./folder_keys.ts";
import { dropLeftovers, type Extent } from "./leftovers.ts";
import { Migration } from "./migration.ts";

const SWEPT_KEYS = 2_000;
/** The size of the log at which a checkpoint is due. It bounds the time of a start after a crash. */
const MAX_LOG_BYTES = 4 * 2 ** 20;
/** The `kv` database holds little, and its log is read at each start. */
const STORE_OPTIONS = {
  memtableBytes: 4 * 2 ** 20,
  cacheBytes: 2 ** 20,
  retainLogBytes: 0,
  pooledReads: true,
};
/** Only a garbage collection shows that no snapshot needs a deleted file. One is forced for so many, or so large a one. */
const MAX_DELETED_FILES = 4, MAX_DELETED_BYTES = 256 * 2 ** 20;
/** The errors of opening that no repair helps with: memory, the format, a failed write, a taken name. */
const REFUSALS = ["53100", "53200", "55000", "58030", "42P04"];
/** A batch whose sync has failed may still be on the disk. */
const UNKNOWN_OUTCOME = { detail: "A commit in progress may or may not have been stored." };

export interface FolderOptions {
  cacheBytes: number;
  fileSystem?: FileSystem;
}

export function absolutePath(path: string | URL): string {
  return resolve(path instanceof URL ? fileURLToPath(path) : path);
}

function writeFailure(cause: unknown, isPassing = false, fields = {}): SqlError {
  const message = `could not write to the database: ${(cause as Error).message}`;
  const error = isPassing
    ? new SqlError("53100", message, { hint: "Make room on the disk." })
    : new SqlError("58030", message, {
      hint: "Remove the cause and open the database again.",
      ...fields,
    });
  return Object.assign(error, { cause });
}

function adviceFor(path: string | URL): string {
  const folder = absolutePath(path);
  const word = /^[\w./:\\-]+$/.test(folder) ? folder : `'${folder.replaceAll("'", `'\\''`)}'`;
  return `Restore a backup, or save what can be read with: ${
    commandLine("postgres repair")
  } ${word}`;
}

/** Adds the way to repair to an error that damage has caused. */
function withAdvice(error: unknown, path: string | URL): unknown {
  if (error instanceof CorruptionError) {
    // The store's own advice would leave definitions and rows at odds.
    const plain = new CorruptionError(error.file, error.offset, error.reason);
    return Object.assign(plain, { message: `${plain.message}. ${adviceFor(path)}` });
  }
  const isRefusal = error instanceof SqlError && REFUSALS.includes(error.code);
  if (isRefusal || error instanceof KvError) return error;
  const message = `cannot read "${path}": ${(error as Error).message}. ${adviceFor(path)}`;
  return Object.assign(new SqlError("XX001", message), { cause: error });
}

export class Folder {
  /** Settles when all commits so far are durable. After a `failure` it stays rejected. */
  flushed: Promise<void> = Promise.resolve();
  /** The error of a write that has failed for good. From then on the databases are as on disk, and can only be read. */
  failure: SqlError | undefined;
  /** The latest failed write of a change. What began before it may have seen undone commits. */
  refusal: SqlError | undefined;
  /** The numbers of the latest batch that is queued, that is written, and that somebody takes for written. */
  readonly #batches = { queued: 0, written: 0, acknowledged: 0 };
  /** The number of the latest batch that has more than a checkpoint or a compaction. */
  #lastChange = 0;
  /** Why the checkpoint that is due has been put off. */
  #checkpointFailure: unknown;
  /** Whether the inventory has shown at the start that the store has all its commits. */
  #isComplete = false;
  #hasFailedSync = false;
  /** It is an earlier one only until the folder has been converted. */
  #format: number = FORMATS.latest;
  #needsUpgrade = false;
  /** The LSN in the latest header that has been queued. */
  #savedLsn = 0;
  /** The state of each database before the commits that are queued. */
  #beforeQueued = new Map<Database, Forest>();
  /** The commits that wait for the write in progress, to be written together. */
  readonly #queued: Operation[][] = [];
  readonly #ids = new WeakMap<Database, number>();
  #isClusterSaved = false;
  /** Returns to the set of databases and the settings that are durable. */
  #restoreCluster: (() => void) | undefined;
  #garbage: [from: string, to: string][] = [];
  /** The files whose pages the queued operations refer to. */
  readonly #unsynced = new Set<PageFile>();
  /** The sizes of the nodes without pages and of the log, which a checkpoint brings back to 0. */
  #dirtyBytes = 0;
  #logBytes = 0;
  /** The size of the page files at the last checkpoint. */
  #checkedBytes = 0;
  #compaction: Promise<void> | undefined;
  /** A compaction that was due at the start. If closing ended it, short runs would free nothing. */
  #overdueCompaction: Promise<void> | undefined;
  /** The result of a compaction, into which the next checkpoint goes. */
  #newFile: PageFile | undefined;
  /** After a compaction has failed, the size of the page files from which it is tried again. */
  #retryAtBytes = 0;
  readonly #closing = new AbortController();

  private constructor(readonly store: Store, readonly pager: Pager, readonly cluster: Cluster) {
    pager.checkFolder = () => {
      if (store.failure) throw store.failure;
    };
  }

  static async #at(path: string | URL, cluster: Cluster, options: FolderOptions): Promise<Folder> {
    const { cacheBytes, fileSystem } = options;
    const isComplete = Inventory.isPresent({ folder: absolutePath(path), fileSystem });
    const store = await Store.open(path, {
      ...STORE_OPTIONS,
      ...fileSystem && { fileSystem },
      log: cluster.log,
    });
    const pager = new Pager(fileSystem ?? new RealFileSystem(), absolutePath(path), cacheBytes);
    const folder = new Folder(store, pager, cluster);
    folder.#isComplete = isComplete;
    return folder;
  }

  /** Fills a new cluster from a folder. If the folder is empty, it gets the cluster's state instead. */
  static async open(path: string | URL, cluster: Cluster, options: FolderOptions): Promise<Folder> {
    const folder = await Folder.#at(path, cluster, options).catch((error) => {
      throw error instanceof CorruptionError ? withAdvice(error, path) : error;
    });
    cluster.pager = folder.pager;
    try {
      if (folder.#readHeader(path)) await folder.#load();
      else {
        folder.#isComplete = false;
        folder.#dropLeftovers([]);
        for (const database of cluster.databases.values()) folder.add(database);
      }
      await folder.flushed;
      await folder.#compactIfOverdue();
      return folder;
    } catch (error) {
      await folder.#release();
      throw withAdvice(error, path);
    }
  }

  /** Writes a cluster that nobody changes to a new folder. Its header comes last, so that no part of it opens. */
  static async copy(path: string | URL, cluster: Cluster): Promise<void> {
    const folder = await Folder.#at(path, cluster, { cacheBytes: Infinity });
    try {
      const roots: Operation[] = [];
      for (const database of cluster.databases.values()) {
        const disk = database.disk = folder.#newDisk(database);
        await folder.store.write(disk.definitions());
        for (const entry of rowTrees(database.forest)) {
          const tree = await inSteps(copyTree(entry.tree, folder.pager.current));
          roots.push(disk.storeRoot({ ...entry, tree }));
        }
      }
      folder.enqueue(roots);
      await folder.flushed;
    } finally {
      await folder.#release();
    }
  }

  /** Stores a new database, and from then on its commits. It shares the pages of its template. */
  add(database: Database): void {
    this.checkWritable();
    const disk = this.#newDisk(database);
    this.enqueue([...disk.definitions(), ...disk.checkpoint()]);
    database.disk = disk;
    this.saveCluster();
  }

  /** Fails after a failed write. */
  checkWritable(): void {
    if (this.failure) throw writeFailure(this.failure.cause);
  }

  /** Notes that the changes so far count as stored before they are. Their refusal then ends all writing. */
  acknowledge(): void {
    this.#batches.acknowledged = this.#lastChange;
  }

  /** Has the pages of a file synced before the next batch is written. */
  syncFirst(file: PageFile): void {
    this.#unsynced.add(file);
  }

  /** Counts the memory that a checkpoint would let the cache free, or that of trees that were dropped. */
  noteDirty(sizeBytes: number): void {
    this.#dirtyBytes += sizeBytes;
    // Temporary tables change without a write to the folder.
    if (this.#dirtyBytes > this.pager.dirtyBytes && !this.failure) this.#schedule([]);
  }

  noteLogged(sizeBytes: number): void {
    this.#logBytes += sizeBytes;
  }

  /** Resolves when the log is empty, all rows are in pages, and a compaction that is due has ended. */
  async checkpoint(): Promise<void> {
    this.noteDirty(Infinity);
    await this.flushed;
    if (this.#checkpointFailure) throw this.#checkpointFailure;
    await this.#compaction;
  }

  /** Reads all files and checks their checksums. Returns a message for each fault. */
  async verify(): Promise<string[]> {
    const { problems } = await this.store.verify();
    return [...problems.map(({ message }) => message), ...await this.#verifyPages()];
  }

  /** Stores the settings and the names of the databases, as they are once the caller has returned. */
  saveCluster(): void {
    this.#isClusterSaved = false;
    this.enqueue([]);
  }

  /** Resolves when all commits so far are durable, and no crash can bring the present LSN back. */
  saveLsn(): Promise<void> {
    if (currentLsn(this.cluster.next) > this.#savedLsn) this.enqueue([]);
    return this.flushed;
  }

  /** Queues a change. That of a commit names its database, in which it is not visible yet. */
  enqueue(operations: Operation[], database?: Database): void {
    this.checkWritable();
    if (database && !this.#beforeQueued.has(database)) {
      this.#beforeQueued.set(database, database.forest);
    }
    this.#schedule(operations);
    this.#lastChange = this.#batches.queued;
  }

  #schedule(operations: Operation[]): void {
    if (this.#queued.push(operations) > 1) return;
    const batch = ++this.#batches.queued;
    this.flushed = this.flushed.then(() => this.#flush(batch));
    // Sessions report the failure when they wait for it.
    this.flushed.catch(() => {});
  }

  /**
   * Runs `upgrade` if the folder is from an earlier format, and at each start until it returns
   * `true`.
   */
  async upgrade(upgrade: () => Promise<boolean>): Promise<void> {
    if (!this.#needsUpgrade || !await upgrade()) return;
    this.#needsUpgrade = false;
    this.enqueue([]);
  }

  /** It ends with a checkpoint, so that the next start has no log to apply. */
  async close(): Promise<void> {
    await this.#overdueCompaction;
    this.#closing.abort();
    await this.#compaction;
    try {
      if (!this.failure) this.enqueue([]);
      await this.flushed.catch((error) => {
        // Nothing that was acknowledged is missing after a refusal on a full disk.
        if (this.failure) throw error;
      });
      // The log has all commits, so a disk without room for their pages loses nothing.
      if (this.#logBytes > 0) await this.checkpoint().catch(() => {});
    } finally {
      await this.#release();
    }
  }

  async #release(): Promise<void> {
    this.#closing.abort();
    await this.#compaction;
    await this.store.close().finally(() => this.pager.release());
  }

  async #verifyPages(): Promise<string[]> {
    const loss = this.pager.loss(true);
    const messages = new Set(loss ? [loss.message] : []);
    const onDamage = (error: unknown) => messages.add(messageOf(error));
    const verifyValues = async (values: LargeValue[]) => {
      for (const value of values) {
        try {
          value.verify();
        } catch (error) {
          onDamage(error);
        }
        await turnIfDue(32);
      }
    };

    for (const tree of storedTrees(this.cluster)) {
      for (const items of leavesOf(tree, { onDamage, rereads: true })) {
        if (tree.page!.valueBytes > 0) {
          await verifyValues(items.flatMap((one) => isEntry(one) ? [] : largeValuesOf(one.values)));
        }
        const pause = turnIfDue(32);
        if (pause) await pause;
      }
    }
    for (const { disk } of this.cluster.databases.values()) {
      await verifyValues(disk?.loggedValues() ?? []);
    }
    return [...messages];
  }

  #newDisk(database: Database): Disk {
    return this.#diskOf(database, database === this.cluster.first ? undefined : database.newOid());
  }

  #diskOf(database: Database, id: number | undefined): Disk {
    if (id === undefined) return new Disk(this, database, new Uint8Array());
    this.#ids.set(database, id);
    return new Disk(this, database, keyOf(FURTHER_DATABASE, id));
  }

  async #flush(batch: number): Promise<void> {
    const restoreCluster = this.#isClusterSaved ? this.#restoreCluster : this.cluster.mark();
    const before = this.#beforeQueued;
    this.#beforeQueued = new Map();
    const [newFile, garbage, savedLsn] = [this.#newFile, [...this.#garbage], this.#savedLsn];
    let movesPages = false;
    try {
      const operations = this.#takeBatch();
      movesPages = newFile !== undefined && this.#newFile === undefined;
      // Whatever `fsync` says, the old page file is deleted only once the new one is durable.
      const sync = movesPages || this.#closing.signal.aborted || this.#syncsCommits;
      for (const file of this.#takeUnsynced(sync)) await this.#sync(file);
      await this.store.write(operations, { sync });
    } catch (error) {
      this.#newFile ??= newFile;
      this.#garbage = garbage;
      this.#savedLsn = savedLsn;
      const hasChanges = this.#lastChange > this.#batches.written;
      if (!hasChanges && this.#isPassing(error)) return this.#postponeCheckpoint(error);

      for (const [database, forest] of [...this.#beforeQueued, ...before]) database.forest = forest;
      this.#restoreCluster?.();
      throw this.#refuse(error);
    }

    this.#batches.written = batch;
    this.#restoreCluster = restoreCluster;
    if (movesPages) this.#removeOldPages();
    // The commits are durable. If this fails, the header still lists the ranges for the next attempt.
    if (this.#garbage.length > 0) await this.#sweep().catch(() => {});
  }

  async #sync(file: PageFile): Promise<void> {
    file.flush();
    this.#unsynced.delete(file);
    try {
      await file.sync();
    } catch (error) {
      // A second sync would not report the lost pages again.
      this.#hasFailedSync = true;
      throw error;
    }
  }

  /** Whether writing can go on after this failure, once the disk has room. */
  #isPassing(error: unknown): boolean {
    const { written, acknowledged } = this.#batches;
    return isDiskFull(error) && !this.store.failure && acknowledged <= written &&
      !this.#hasFailedSync;
  }

  /** No commit is undone, so sessions need not hear of it. */
  #postponeCheckpoint(error: unknown): void {
    this.#checkpointFailure = writeFailure(error, true);
    this.#resume();
  }

  /** Drops what is queued. After a full disk, it goes on from what the store has. */
  #refuse(error: unknown): SqlError {
    const isPassing = this.#isPassing(error);
    this.refusal = writeFailure(error, isPassing, UNKNOWN_OUTCOME);
    if (!isPassing) return this.failure = this.refusal;

    this.#queued.length = 0;
    this.#beforeQueued.clear();
    this.#batches.written = this.#batches.queued;
    this.flushed = Promise.resolve();
    this.#resume();
    return this.refusal;
  }

  #resume(): void {
    this.#isClusterSaved = false;
    for (const { disk } of this.cluster.databases.values()) disk?.resume();
    for (const file of this.pager.files()) file.isShortOfRoom = true;
  }

  get #syncsCommits(): boolean {
    const { config, settings } = this.cluster;
    const text = config.settings.get("fsync") ?? settings.get("fsync");
    return text === undefined || isOn(text, "fsync");
  }

  /** Without `isSynced`, the files wait for a later batch. */
  #takeUnsynced(isSynced: boolean): PageFile[] {
    const loss = this.pager.loss(isSynced && this.#unsynced.size > 0);
    if (loss) throw loss;
    if (!isSynced) this.#unsynced.forEach((file) => file.flush());
    if (!isSynced || this.#unsynced.size === 0) return [];
    return [...this.#unsynced];
  }

  /** The queued commits, and a checkpoint if one is due. */
  #takeBatch(): Operation[] {
    const { databases } = this.cluster;
    const isDue = this.#newFile ||
      this.#logBytes > Math.min(MAX_LOG_BYTES, this.pager.dirtyBytes) ||
      this.#dirtyBytes + this.#settledBytes - this.#checkedBytes > this.pager.dirtyBytes;
    const operations = [
      ...this.#queued.splice(0),
      isDue && this.cluster.pager === this.pager ? this.#checkpoint() : [],
      ...Array.from(databases.values(), ({ disk }) => disk?.takeCounters() ?? []),
    ].flat().filter((one) => {
      if (one.type !== "deleteRange") return true;
      this.#garbage.push([
        Buffer.from(one.from).toString("hex"),
        Buffer.from(one.to).toString("hex"),
      ]);
      return false;
    });
    operations.push(this.#headerOperation());
    this.#savedLsn = currentLsn(this.cluster.next);
    if (!this.#isClusterSaved) operations.push(this.#clusterOperation());
    this.#isClusterSaved = true;
    return operations;
  }

  /** The size of the page files without the end that a rollback can cut off, unless a checkpoint comes after it. */
  get #settledBytes(): number {
    let sum = 0;
    for (const file of this.pager.files()) sum += file.settledBytes;
    return sum;
  }

  #checkpoint(): Operation[] {
    const { cluster, pager } = this;
    const newFile = this.#newFile;
    if (newFile) pager.current = newFile;
    this.#checkpointFailure = undefined;
    try {
      for (const { disk } of cluster.databases.values()) disk?.savePages(newFile !== undefined);
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      // The commits may still fit into the log, and one of them may be the DROP TABLE that makes room.
      this.#checkpointFailure = error;
      return [];
    }

    const operations = [...cluster.databases.values()].flatMap(({ disk }) =>
      disk?.checkpoint(newFile !== undefined) ?? []
    );
    this.#newFile = undefined;
    this.#dirtyBytes = this.#logBytes = 0;
    this.#checkedBytes = pager.sizeBytes;

    const mayCompact = !newFile && !this.#compaction && !this.#closing.signal.aborted &&
      pager.sizeBytes >= this.#retryAtBytes;
    if (mayCompact && hasMuchGarbage(cluster, pager)) {
      this.#compaction = this.#compact().finally(() => this.#compaction = undefined);
    }
    return operations;
  }

  /** Garbage adds up over runs that each write too little for a checkpoint. */
  async #compactIfOverdue(): Promise<void> {
    // This overestimates the garbage after a replay of the log, so the checkpoint decides.
    if (!hasMuchGarbage(this.cluster, this.pager)) return;

    this.noteDirty(Infinity);
    await this.flushed;
    this.#overdueCompaction = this.#compaction;
  }

  /** A failure, such as that of a full disk, only leaves the garbage where it is. */
  async #compact(): Promise<void> {
    const { cluster, pager } = this, { signal } = this.#closing;
    try {
      await this.flushed;
      if (this.#checkpointFailure) throw this.#checkpointFailure;
      this.#newFile = await copyLivePages(cluster, pager, signal);
      this.#retryAtBytes = 0;
      this.checkWritable();
      this.#schedule([]);
      await this.flushed;
      if (this.#checkpointFailure) throw this.#checkpointFailure;
    } catch (error) {
      if (signal.aborted || this.failure) return;
      // A finished copy only waits for the next checkpoint.
      if (!this.#newFile) this.#retryAtBytes = pager.sizeBytes * 1.25;
      const message = `could not free unused pages: ${messageOf(error)}`;
      cluster.log?.(logEntry("warn", message, {}, cluster.config.clock));
    }
  }

  #removeOldPages(): void {
    const { pager } = this;
    const oldBytes = pager.sizeBytes - pager.current.sizeBytes;
    try {
      pager.removeEarlier();
    } catch {
      // The next start removes them.
    }
    this.#checkedBytes = pager.sizeBytes;
    pager.cache.clear();
    if (oldBytes > MAX_DELETED_BYTES || pager.deletedFiles > MAX_DELETED_FILES) collectGarbage();
  }

  async #sweep(): Promise<void> {
    for (const [from, to] of this.#garbage) {
      const lt = Buffer.from(to, "hex");
      for (let gte: Uint8Array = Buffer.from(from, "hex");;) {
        const keys = [...this.store.keys({ gte, lt, limit: SWEPT_KEYS })];
        if (keys.length === 0) break;
        await this.store.write(keys.map((key) => operation(key)));
        gte = keys.at(-1)!;
      }
    }
    this.#garbage = [];
    await this.store.write([this.#headerOperation()]);
  }

  #headerOperation(): Operation {
    const { oid, position, transaction } = this.cluster.next;
    const loggedBytes = this.cluster.next.loggedBytes || undefined;
    const garbage = this.#garbage.length > 0 ? this.#garbage : undefined;
    const format = Math.max(this.#format, garbage ? FORMATS.garbage : FORMATS.first);
    const needsUpgrade = this.#needsUpgrade && format >= FORMATS.currentOids || undefined;
    const next = { oid, position, transaction, loggedBytes };
    return operation(keyOf(HEADER), { format, ...next, garbage, needsUpgrade });
  }

  #clusterOperation(): Operation {
    const { identifier, storedSettings, databases, first, unknownNames } = this.cluster;
    const further = [...databases].filter(([, database]) => database !== first);
    return operation(keyOf(CLUSTER), {
      identifier,
      settings: [...storedSettings],
      databases: further.map(([name, database]) => [name, this.#ids.get(database)]),
      names: unknownNames.stored,
    });
  }

  /** Returns `false` for an empty store. */
  #readHeader(path: string | URL): boolean {
    const [entry] = this.store.iterator({ limit: 1 });
    if (!entry) return false;
    const [key] = entry;
    const hasLostHeader = key[0] !== HEADER && key[0]! <= LAST_TAG &&
      key.length % KEY_BYTES === 0;
    if (hasLostHeader) throw new SqlError("XX001", "its header is missing");
    const isHeader = Buffer.compare(key, keyOf(HEADER)) === 0;
    const { format, garbage, needsUpgrade, ...next } = parseJson(
      isHeader ? entry[1] : Buffer.from("{}"),
    );
    const isKnown = format >= FORMATS.shortRows && format <= FORMATS.latest;
    if (!isKnown && format !== (garbage ? FORMATS.garbage : FORMATS.first)) {
      const reason = format
        ? `it has format ${format}, and this version reads formats up to ${FORMATS.latest}`
        : "it is not a SQL database";
      throw new SqlError("55000", `cannot open "${path}": ${reason}`);
    }
    this.#format = isKnown ? format : FORMATS.first;
    this.#needsUpgrade = needsUpgrade === true || this.#format < FORMATS.currentOids;
    Object.assign(this.cluster.next, next);
    this.cluster.aborted.firstKnown = this.cluster.next.transaction;
    this.#garbage = garbage ?? [];
    return true;
  }

  async #load(): Promise<void> {
    const { cluster } = this;
    if (this.#garbage.length > 0) await this.#sweep();
    const disks = [this.#diskOf(cluster.first, undefined)];
    const bytes = this.store.getSync(keyOf(CLUSTER));
    const { identifier = cluster.identifier, settings, databases = [], names = {} } = bytes
      ? parseJson(bytes)
      : {};
    cluster.identifier = identifier;
    cluster.unknownNames.stored = names;
    cluster.storedSettings = new Map(settings);
    for (const [name, id] of databases) {
      if (cluster.databases.has(name)) {
        throw new SqlError("42P04", `database "${name}" already exists`, {
          hint: "The database option names the first database, and does not select another.",
        });
      }
      disks.push(this.#diskOf(cluster.create(name), id));
    }

    const operations = this.#format < FORMATS.pages
      ? await this.#convert(disks)
      : await this.#loadPages(disks);
    this.#format = FORMATS.latest;
    for (const disk of disks) disk.database.disk = disk;
    cluster.settings = cluster.storedSettings;
    this.#checkedBytes = this.pager.sizeBytes;
    this.enqueue(operations);
    for (const { database } of disks) database.feed.load();
    if (!operations.some(({ type }) => type === "deleteRange")) return;

    await this.flushed;
    // Nothing else would make the store give back the room of the old rows.
    await this.store.compactRange().catch(() => {});
  }

  async #loadPages(disks: Disk[]): Promise<Operation[]> {
    // New pages must not go to another file than those that are there.
    const needed = disks.flatMap((disk) => disk.openPages());
    // A power cut must not bring back a root that the last process had replaced.
    await this.store.write([], { sync: true });
    this.#dropLeftovers(needed);
    const operations = [];
    for (const disk of disks) operations.push(await disk.load());
    return operations.flat();
  }

  #dropLeftovers(needed: Extent[]): void {
    const { cluster } = this;
    for (const path of dropLeftovers(this.pager, needed, this.#isComplete)) {
      const message = `moved pages that belong to no table to ${path}`;
      cluster.log?.(logEntry("warn", message, {}, cluster.config.clock));
    }
  }

  /** Returns the batch that puts the pages in the place of the rows. Until then, the folder is as it was. */
  async #convert(disks: Disk[]): Promise<Operation[]> {
    const { cluster, store } = this;
    const migration = new Migration(
      store,
      (message) => cluster.log?.(logEntry("info", message, {}, cluster.config.clock)),
    );
    this.#dropLeftovers([]);
    const operations: Operation[][] = [];
    for (const disk of disks) {
      const { gte: from, lt: to } = rangeOf(ROW, disk.prefix);
      operations.push(await disk.load((backend) => migration.convert(backend, disk.prefix)));
      operations.push([{ type: "deleteRange", from, to }]);
    }

    migration.announce("verifying the pages");
    for (const disk of disks) disk.database.disk = disk;
    for (const file of this.#unsynced) await file.sync();
    const [fault] = await this.#verifyPages();
    if (fault) throw new SqlError("58030", `could not convert the folder: ${fault}`);
    migration.announce("deleting the old rows");
    return operations.flat();
  }
}

/**
 * The state machine of a member with a data directory: the state, kept in `kv`.
 *
 * The data of its snapshots is `state 1 INDEX`: the format's version, and an entry up to which the database is durable.
 * A snapshot that holds a bbolt file instead, as after `--force-new-cluster`, is imported at the start.
 *
 * Between members the state travels as chunks of protobuf fields: 1 is a key of the database, 2 its value.
 */
import type { Log } from "../../_internal/log.ts";
import { type Clock, systemClock, type Timer } from "../../_internal/time.ts";
import { CorruptionError, Database, DatabaseNotFoundError, type Operation } from "../../kv/mod.ts";
import type { Histogram } from "../../web/telemetry/mod.ts";
import type { EtcdApi } from "./_etcd_api.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import {
  type ConfChange,
  type DurableStateMachine,
  type Entry,
  NEWER_FORMAT,
  NO_BYTES,
  ProtoReader,
  RaftError,
  RealDisk,
  type Snapshot,
  SnapshotFiles,
  type SnapshotPosition,
  type StateExport,
  unlessDamaged,
} from "../../raft/internal.ts";
import { recordsOfBackup } from "./_backup.ts";
import { type Buckets, decodeBolt, sourceOf } from "./_bolt.ts";
import { fromText, sizeOf, toText } from "./_mvcc_store.ts";
import {
  BUCKETS,
  type Contents,
  encodeBucket,
  encodeLease,
  encodeNumber,
  encodeVersion,
  freezeRecords,
  revisionKey,
  type SmallBucket,
  type StateRecord,
} from "./_records.ts";
import type { Applied, EtcdState } from "./_state.ts";
import { databaseKey, putOf, recordOf, StateDatabase } from "./_state_database.ts";
import type { StateFolder } from "./_state_folder.ts";

/** Changes are written after this time, as in etcd. */
const BATCH_INTERVAL_MS = 100;
/** About as much as is encoded or stored in a few milliseconds. */
const BATCH_BYTES = 256 * 1024;
/** Bytes that wait for the database before new writes wait too. */
const MAX_QUEUED_BYTES = 8 * 2 ** 20;
/** The system caches the files too. In a larger cache, the blocks of a scan grow old, and then wait for a full collection. */
const CACHE_BYTES = 4 * 2 ** 20;
export const MAX_DATABASE_MEMORY_BYTES = 32 * 2 ** 20;

export interface DurableStateOptions {
  folder: StateFolder;
  /** For the caches and memtables of the database. Default: the most that it gets. */
  memoryBytes?: number;
  /** Takes the duration of each write to the database. */
  commits?: Histogram;
  /** The clock of the database. Default: the system's. */
  clock?: Clock;
  /** Hears of a torn tail of the database. */
  log?: Log | undefined;
}

function noteOf(index: number): Uint8Array {
  return fromText(`state 1 ${index}`);
}

/** Returns the format and the index; null for no snapshot, or one that holds a bbolt file. */
function readNote(snapshot: Snapshot | undefined): RegExpExecArray | null {
  return /^state (\d+) (\d+)$/.exec(toText(snapshot?.data.subarray(0, 64) ?? NO_BYTES));
}

/** Whether a data directory is that of a `RaftNode` with another state machine than this one. */
export function hasOtherMachine(dataDir: string): boolean {
  const disk = new RealDisk();
  const names = disk.list(`${dataDir}/member`);
  if (names.length === 0 || names.includes("state")) return false;
  return readNote(new SnapshotFiles(disk, `${dataDir}/member/snap`).newest()) === null;
}

async function* decodeChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<StateRecord[]> {
  for await (const chunk of chunks) {
    const records: StateRecord[] = [];
    for (const reader = new ProtoReader(chunk); reader.next() !== 0;) {
      const key = reader.bytes();
      reader.next();
      records.push(recordOf(key, reader.bytes()));
    }
    yield records;
  }
}

function* inBatches<T>(items: Iterable<T>, bytesOf: (item: T) => number): Generator<T[]> {
  const batch: T[] = [];
  let bytes = 0;
  for (const item of items) {
    batch.push(item);
    if ((bytes += bytesOf(item)) < BATCH_BYTES) continue;
    bytes = 0;
    yield batch.splice(0);
  }
  if (batch.length > 0) yield batch;
}

function* batchesOfBackup(buckets: Buckets, index: number): Generator<StateRecord[]> {
  yield* inBatches(recordsOfBackup(buckets), ({ key, value }) => key.length + value.length);
  yield [{ bucket: "meta", key: fromText("consistent_index"), value: encodeNumber(index) }];
}

export class DurableState implements DurableStateMachine<Applied> {
  readonly #state: EtcdState;
  readonly #api: EtcdApi;
  readonly #options: DurableStateOptions;
  readonly #unsaved = { buckets: new Set<SmallBucket>(), leases: new Set<bigint>() };
  #savedRevision = 0;
  #database: StateDatabase | undefined;
  #timer: Timer | undefined;

  constructor(state: EtcdState, api: EtcdApi, options: DurableStateOptions) {
    this.#state = state;
    this.#api = api;
    this.#options = options;
    state.unsaved = this.#unsaved;
  }

  get diskError(): Error | undefined {
    return this.#database?.diskError;
  }

  /** Whether the database is far behind, and able to catch up. */
  get isBacklogged(): boolean {
    const { queuedBytes, diskError, failure } = this.#database!;
    return queuedBytes > MAX_QUEUED_BYTES && !diskError && !failure;
  }

  /** The error of a read or a write after which the database cannot be relied on. */
  get failure(): Error | undefined {
    return this.#database?.failure;
  }

  async open(
    { snapshot, isNew }: { snapshot: Snapshot | undefined; isNew: boolean },
  ): Promise<number> {
    const { folder } = this.#options;
    const current = folder.current();
    if (current !== undefined) await this.#load(current);
    const { index } = this.#state;
    if (isNew && index > 0) throw this.#corrupted("its log is missing");
    const note = readNote(snapshot);
    if (note !== null && note[1] !== "1") {
      throw new RaftError(
        "corrupted",
        `Cannot open ${folder.path}: format ${note[1]} needs a newer version`,
        { cause: NEWER_FORMAT },
      );
    }
    if (note !== null && index < Number(note[2])) {
      if (current === undefined) {
        throw this.#corrupted("its file CURRENT is missing, and the log needs it");
      }
      throw this.#corrupted(`it ends at entry ${index}, but the log needs it up to ${note[2]}`);
    }
    if (note === null && snapshot && index < snapshot.index) {
      await this.#install(batchesOfBackup(decodeBolt(sourceOf(snapshot.data)), snapshot.index));
    } else if (current === undefined) await this.#install([]);
    else await folder.removeUnused();
    return this.#state.index;
  }

  #corrupted(reason: string): RaftError {
    return new RaftError("corrupted", `Corrupted state ${this.#options.folder.path}: ${reason}`);
  }

  /**
   * Opens what is left of the state, to be read. It stays empty if the database is damaged and the log, which has
   * all entries up to `replayableIndex`, can take its place. Returns false if something may be missing.
   */
  async salvage(snapshot: Snapshot | undefined, replayableIndex: number): Promise<boolean> {
    const { folder } = this.#options;
    // A damaged `CURRENT` may still have a number.
    const [current, numbers] = [unlessDamaged(() => folder.current()), folder.numbers()];
    const number = numbers.find((number) => number === current) ?? numbers[0];
    const isLoaded = number !== undefined && await this.#load(number).then(() => true, (error) => {
      if (error.code !== "corrupted") throw error;
      return false;
    });
    if (snapshot && this.#state.index < snapshot.index && !readNote(snapshot)) {
      this.#state.restore(snapshot.data, snapshot);
      return true;
    }
    if (isLoaded || replayableIndex > 0 && replayableIndex >= (snapshot?.index ?? 0)) return true;
    if (number === undefined) return false;
    await this.#database?.close();
    try {
      await Database.repair(`${folder.path}/${number}`);
    } catch (error) {
      if (error instanceof DatabaseNotFoundError) return false;
      throw error;
    }
    await this.#load(number);
    return false;
  }

  async #openDatabase(number: number, createIfMissing: boolean): Promise<StateDatabase> {
    const {
      folder: { path, fileSystem },
      memoryBytes = MAX_DATABASE_MEMORY_BYTES,
      clock = systemClock,
    } = this.#options;
    const database = await Database.open(`${path}/${number}`, {
      fileSystem,
      createIfMissing,
      memoryBytes,
      cacheBytes: Math.min(memoryBytes, CACHE_BYTES),
      pooledReads: true,
      clock,
      compression: "none",
      retainLogBytes: 0,
      log: this.#options.log,
    });
    return new StateDatabase(database, this.#api, this.#options.commits);
  }

  async #load(number: number): Promise<void> {
    try {
      this.#database = await this.#openDatabase(number, false);
      this.#adopt(await this.#database.load());
    } catch (error) {
      if (error instanceof CorruptionError) throw this.#corrupted(`${error.file}: ${error.reason}`);
      throw error instanceof DatabaseNotFoundError ? this.#corrupted(error.message) : error;
    }
  }

  #adopt(contents: Contents): void {
    this.#savedRevision = contents.store.revision;
    this.#state.replace(contents);
  }

  /** Builds another database beside the one in use, and keeps the one that is further along. Returns the new one's index. */
  async #install(batches: AsyncIterable<StateRecord[]> | Iterable<StateRecord[]>): Promise<number> {
    const { folder } = this.#options;
    this.#checkDatabase();
    const number = await folder.next();
    let unused: StateDatabase | undefined = await this.#openDatabase(number, true);
    try {
      const contents = await unused.fill(batches);
      await folder.prepare(number);
      if (contents.index >= this.#state.index) {
        this.#commitFolder();
        [this.#database, unused] = [unused, this.#database];
        this.#adopt(contents);
      }
      return contents.index;
    } finally {
      await unused?.close();
      this.#checkDatabase();
      await folder.removeUnused();
    }
  }

  #commitFolder(): void {
    try {
      this.#options.folder.commit();
    } catch (error) {
      if (this.#database !== undefined) this.#database.failure = error as Error;
      throw error;
    }
  }

  #checkDatabase(): void {
    if (this.#database?.failure !== undefined) throw this.#database.failure;
  }

  apply(entries: readonly Entry[]): Applied[] {
    this.#checkDatabase();
    this.#timer ??= systemClock.after(BATCH_INTERVAL_MS, () => this.#save());
    return this.#state.apply(entries);
  }

  changeMembership(change: ConfChange, at: SnapshotPosition): void {
    this.#state.changeMembership(change, at);
  }

  /** Queues all changes since the last call. */
  #save(sync = false): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    const { store } = this.#state;
    for (const versions of inBatches(store.takeUnsaved(this.#savedRevision), sizeOf)) {
      this.#database!.enqueue({
        operations: () =>
          versions.map((one) =>
            putOf("key", revisionKey(one), encodeVersion(store, one, this.#api))
          ),
        written: () => versions.forEach((one) => one.value = undefined),
        sizeBytes: versions.reduce((sum, one) => sum + sizeOf(one), 0),
      });
    }
    this.#savedRevision = store.revision;
    const others = this.#takeOtherChanges();
    const written = this.#database!.enqueue({ operations: () => others, sync });
    this.#database!.sweep();
    return written;
  }

  /** Leases are many, and change one by one. The other buckets are replaced as a whole. */
  #takeOtherChanges(): Operation[] {
    const { buckets, leases } = this.#unsaved;
    const operations = [...buckets].map((bucket): Operation => {
      const number = BUCKETS.indexOf(bucket);
      return { type: "deleteRange", from: Uint8Array.of(number), to: Uint8Array.of(number + 1) };
    });
    for (const bucket of buckets.add("meta")) {
      for (const pair of encodeBucket(bucket, this.#state, this.#api)) {
        operations.push(putOf(bucket, ...pair));
      }
    }
    for (const id of leases) {
      const [key, lease] = [databaseKey("lease", encodeNumber(id)), this.#state.leases.get(id)];
      operations.push(
        lease
          ? { type: "put", key, value: encodeLease(lease, this.#api) }
          : { type: "delete", key },
      );
    }
    buckets.clear();
    leases.clear();
    return operations;
  }

  async snapshot(): Promise<Uint8Array> {
    const { index } = this.#state;
    await this.#save(true);
    this.#checkDatabase();
    return noteOf(index);
  }

  exportState(): StateExport {
    const frozen = freezeRecords(this.#state, this.#api);
    return {
      *[Symbol.iterator]() {
        const chunk = new ProtobufWriter();
        for (const [bucket, pairs] of frozen.buckets) {
          for (const [key, value] of pairs) {
            chunk.bytesField(1, databaseKey(bucket, key));
            chunk.bytesField(2, value);
            if (chunk.length < BATCH_BYTES) continue;
            yield chunk.copy();
            chunk.length = 0;
          }
        }
        yield chunk.copy();
      },
      [Symbol.dispose]: () => frozen[Symbol.dispose](),
    };
  }

  async importState(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
    return noteOf(await this.#install(decodeChunks(chunks)));
  }

  /**
   * Fills the database from a backup, as the state at an index. The members of this state take the place of the
   * backup's, and alarms are dropped. Returns the data of its snapshot.
   */
  async importBackup(backup: Buckets, index: number): Promise<Uint8Array> {
    const buckets = new Map(backup);
    for (const bucket of ["members", "members_removed", "alarm"] as const) {
      buckets.set(bucket, encodeBucket(bucket, this.#state, this.#api));
    }
    return noteOf(await this.#install(batchesOfBackup(buckets, index)));
  }

  async close(): Promise<void> {
    if (this.#timer !== undefined) this.#save();
    await this.#database?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * A member's durable state: the write-ahead log and the snapshots, as `member/wal` and `member/snap`
 * of etcd's data directory. What the core reads of it is in memory: the entries behind the snapshot
 * before the last, and no snapshot's data.
 */
import { Inventory } from "../../_internal/disk/inventory.ts";
import type { Log } from "../../_internal/log.ts";
import { listSegments } from "./wal_reader.ts";
import type { Disk, DiskLock, Synced } from "../disk.ts";
import { RaftError } from "../errors.ts";
import { SnapshotFiles } from "./snapshot_files.ts";
import { MemoryStorage } from "../storage.ts";
import { type Entry, type HardState, NO_BYTES, type Snapshot } from "../types.ts";
import { type SnapshotMark, type WalContents, type WalMetadata, WriteAheadLog } from "./wal.ts";

/** Keeps only the position of snapshots. Their data are read when a follower needs them. */
class PositionStorage extends MemoryStorage {
  override applySnapshot(snapshot: Snapshot): void {
    super.applySnapshot({ ...snapshot, data: NO_BYTES });
  }

  override setSnapshot(snapshot: Snapshot): void {
    super.setSnapshot({ ...snapshot, data: NO_BYTES });
  }
}

export interface LogStoreOptions {
  disk: Disk;
  directory: string;
  metadata: WalMetadata;
  segmentBytes: number;
  log?: Log | undefined;
}

export interface LogStore {
  /** What the core reads. */
  readonly storage: MemoryStorage;
  /** The snapshot to restore the state machine from; whoever does that clears it. */
  restored: Snapshot | undefined;
  /** Whether the member has never begun: a start that was cut short counts for nothing. */
  readonly isNew: boolean;
  /** Whether something was added that a response may promise, and is not durable yet. */
  readonly needsSync: boolean;
  /** Tells why the files are no longer this member's, if they were deleted or replaced. */
  vanished?(isUrgent?: boolean): string | undefined;
  /** Sets room aside for entries of this size. Throws if the disk has none. */
  reserve?(sizeBytes: number): void;
  /** Adds to what the next {@linkcode write} writes. */
  append(state: HardState | undefined, entries: readonly Entry[]): void;
  /** Sets {@linkcode needsSync} for the sake of the commit index, which alone needs no sync. */
  keepCommitIndex?(): void;
  /** Throws where the disk takes nothing more; then it can be called again. */
  write(): void;
  /** Nothing may be appended until it calls back. An error is final: what is on disk is not known. */
  sync(done: Synced): void;
  /** Writes a snapshot beside the log, which does not refer to it yet. */
  saveSnapshot(snapshot: Snapshot, done: Synced): void;
  /** Reads the data of the newest snapshot. Rejects if it is damaged, or has been replaced. */
  readSnapshot(mark: SnapshotMark): Promise<Uint8Array>;
  /** Adds the reference to a saved snapshot of this log. */
  markSnapshot(snapshot: Snapshot): void;
  /** Adds the reference to a saved snapshot that takes the place of all entries. */
  replaceLog(snapshot: Snapshot, state: HardState): void;
  /** Drops from memory the entries up to `index`, and from the disk what no start needs any more. */
  compact(index: number): void;
  close(): void;
}

/** Keeps everything in memory, for tests and for groups that may forget. */
export class VolatileLogStore implements LogStore {
  readonly storage = new PositionStorage();
  restored = undefined;
  readonly isNew = true;
  readonly needsSync = false;
  /** The snapshots that are saved, by index, from the one that the log refers to. */
  readonly #saved = new Map<number, Uint8Array>();

  append(state: HardState | undefined, entries: readonly Entry[]): void {
    if (state !== undefined) this.storage.setHardState(state);
    this.storage.append(entries);
  }
  write(): void {}
  sync(done: Synced): void {
    done();
  }
  saveSnapshot({ index, data }: Snapshot, done: Synced): void {
    // A copy, since the state machine may keep the array and change it.
    this.#saved.set(index, new Uint8Array(data));
    done();
  }
  readSnapshot({ index }: SnapshotMark): Promise<Uint8Array> {
    const data = this.#saved.get(index);
    if (data !== undefined) return Promise.resolve(data);
    return Promise.reject(new RaftError("compacted", `The snapshot of entry ${index} is gone`));
  }
  markSnapshot(snapshot: Snapshot): void {
    this.storage.setSnapshot(snapshot);
    this.#dropSnapshotsBefore(snapshot.index);
  }
  replaceLog(snapshot: Snapshot, state: HardState): void {
    this.storage.setHardState(state);
    this.storage.applySnapshot(snapshot);
    this.#dropSnapshotsBefore(snapshot.index);
  }
  #dropSnapshotsBefore(index: number): void {
    for (const saved of this.#saved.keys()) if (saved < index) this.#saved.delete(saved);
  }
  compact(index: number): void {
    this.storage.compact(index);
  }
  close(): void {}
}

/** The lock of a data directory and, on the machine's file system, the inventory of its log. */
class Claim {
  readonly inventory: Inventory | undefined;
  /** The last segment that the inventory has from before the oldest one. A snapshot should stand for it. */
  absent: string | undefined;
  readonly #unlock: DiskLock;

  constructor(disk: Disk, directory: string, log: Log | undefined) {
    const release = this.#unlock = disk.lock(`${directory}/LOCK`);
    const { isLost } = release;
    if (isLost === undefined) return;
    const folder = `${directory}/member/wal`;
    try {
      const oldest = listSegments(disk, folder)[0]?.name ?? "";
      this.inventory = Inventory.open({
        folder,
        log,
        lock: { release, isLost },
        isNeeded: (name) => {
          if (name < oldest) this.absent = `${folder}/${name}`;
          return name >= oldest;
        },
        refuse: ({ path, reason }) => new RaftError("corrupted", `Cannot read ${path}: ${reason}`),
      });
    } catch (error) {
      release();
      throw error;
    }
  }

  release(): void {
    this.inventory?.close();
    this.#unlock();
  }
}

export class DurableLogStore implements LogStore {
  readonly storage: MemoryStorage;
  readonly isNew: boolean;
  restored: Snapshot | undefined;
  readonly #log: WriteAheadLog;
  readonly #files: SnapshotFiles;
  readonly #claim: Claim;
  /** The newest snapshots; a start can fall back on the one before the last. */
  #marks: SnapshotMark[] = [];
  /** A stop between the saving of a snapshot and the next compaction leaves a file too many. */
  #mayHaveLeftovers = true;

  private constructor(
    log: WriteAheadLog,
    contents: WalContents | undefined,
    files: SnapshotFiles,
    claim: Claim,
  ) {
    this.#log = log;
    this.#files = files;
    this.#claim = claim;
    this.storage = new PositionStorage();
    if (contents !== undefined) this.#load(contents);
    this.isNew = contents?.hardState === undefined && this.restored === undefined;
    if (claim.inventory !== undefined) log.recordIn(claim.inventory);
  }

  static open(
    { disk, directory, metadata, segmentBytes, log: report }: LogStoreOptions,
    done: (error: Error | undefined, store?: DurableLogStore) => void,
  ): void {
    let claim: Claim | undefined;
    const fail = (error: unknown) => {
      claim?.release();
      done(error as Error);
    };
    try {
      const wal = `${directory}/member/wal`;
      disk.makeDirectory(wal);
      claim = new Claim(disk, directory, report);
      const files = new SnapshotFiles(disk, `${directory}/member/snap`);
      if (!WriteAheadLog.exists(disk, wal)) {
        return WriteAheadLog.create(disk, wal, metadata, segmentBytes, (error, log) => {
          if (error !== undefined) return fail(error);
          done(undefined, new DurableLogStore(log, undefined, files, claim!));
        });
      }
      const contents = WriteAheadLog.open(disk, wal, segmentBytes, (error, log) => {
        if (error !== undefined) return fail(error);
        let store: DurableLogStore;
        try {
          checkOwner(directory, metadata, contents.metadata);
          store = new DurableLogStore(log, contents, files, claim!);
        } catch (error) {
          log.close();
          return fail(error);
        }
        done(undefined, store);
      }, report);
    } catch (error) {
      fail(error);
    }
  }

  #load({ hardState, entries, snapshots }: WalContents): void {
    const committed = hardState?.commit ?? 0;
    const usable = snapshots.filter(({ index }) => index > 0);
    const failures: Error[] = [];
    while (usable.length > 0 && this.restored === undefined) {
      try {
        this.restored = this.#files.load(usable.at(-1)!);
      } catch (error) {
        failures.push(error as Error);
        usable.pop();
      }
    }
    const start = this.restored?.index ?? 0;
    // An older snapshot, or none, will do where the log still reaches back to it.
    if (start + 1 < (entries[0]?.index ?? (failures.length > 0 ? Infinity : 0))) {
      const { absent } = this.#claim;
      const reason = `The entries from ${start + 1} on are missing in the log`;
      throw failures[0] ??
        new RaftError("corrupted", absent ? `${reason}: ${absent} is gone` : reason);
    }
    if (this.restored !== undefined) this.storage.applySnapshot(this.restored);
    this.storage.append(entries);
    if (hardState !== undefined) {
      this.storage.setHardState({ ...hardState, commit: Math.max(committed, start) });
    }
    this.#marks = usable.slice(-2);
  }

  vanished(isUrgent = false): string | undefined {
    return this.#claim.inventory?.vanished(isUrgent);
  }

  reserve(sizeBytes: number): void {
    this.#log.reserve(sizeBytes);
  }

  get needsSync(): boolean {
    return this.#log.needsSync;
  }

  append(state: HardState | undefined, entries: readonly Entry[]): void {
    this.#log.append(state, entries);
    if (state !== undefined) this.storage.setHardState(state);
    this.storage.append(entries);
  }

  keepCommitIndex(): void {
    this.#log.needsSync = true;
  }

  write(): void {
    this.#log.write();
  }

  sync(done: Synced): void {
    this.#log.sync(done);
  }

  saveSnapshot(snapshot: Snapshot, done: Synced): void {
    const reason = this.vanished(true);
    if (reason !== undefined) return done(new RaftError("disk", reason));
    try {
      // Later on, a file without a mark may be a snapshot that is being saved.
      if (this.#mayHaveLeftovers) this.#files.prune([...this.#marks, snapshot]);
    } catch (error) {
      return done(error as Error);
    } finally {
      this.#mayHaveLeftovers = false;
    }
    this.#files.save(snapshot, done);
  }

  async readSnapshot(mark: SnapshotMark): Promise<Uint8Array> {
    return (await this.#files.loadAsync(mark)).data;
  }

  markSnapshot(snapshot: Snapshot): void {
    this.#mark(snapshot);
    this.storage.setSnapshot(snapshot);
  }

  replaceLog(snapshot: Snapshot, state: HardState): void {
    // The commit index rises only behind the mark, or a torn write would commit the entries that are replaced.
    this.#log.append({ ...state, commit: this.storage.initialState().hardState?.commit ?? 0 }, []);
    this.#mark(snapshot);
    this.storage.setHardState(state);
    this.storage.applySnapshot(snapshot);
  }

  #mark(snapshot: Snapshot): void {
    this.#log.markSnapshot(snapshot, snapshot.confState);
    this.#marks = [...this.#marks.slice(-1), { index: snapshot.index, term: snapshot.term }];
  }

  compact(index: number): void {
    this.storage.compact(index);
    if (this.vanished(true)) return;
    this.#log.release(this.#marks.length < 2 ? 0 : this.#marks[0]!.index);
    this.#files.prune(this.#marks);
  }

  close(): void {
    this.#log.close();
    this.#claim.release();
  }
}

function checkOwner(directory: string, expected: WalMetadata, found: WalMetadata): void {
  if (expected.memberId !== found.memberId) {
    throw new RaftError(
      "wrong_member",
      `Cannot start member ${expected.memberId.toString(16)}: ${directory} holds the data of ` +
        `member ${found.memberId.toString(16)}`,
    );
  }
  // A repair writes 0 if the id is lost.
  if (expected.clusterId !== found.clusterId && found.clusterId !== 0n) {
    throw new RaftError(
      "wrong_cluster",
      `Cannot start in cluster ${expected.clusterId.toString(16)}: ${directory} belongs to ` +
        `cluster ${found.clusterId.toString(16)}`,
    );
  }
}

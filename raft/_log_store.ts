/**
 * A member's durable state: the write-ahead log and the snapshots, as `member/wal` and `member/snap`
 * of etcd's data directory. What the core reads of it is in memory: the entries behind the snapshot
 * before the last, and no snapshot's data.
 */
import type { Disk, Synced } from "./disk.ts";
import { RaftError } from "./errors.ts";
import { SnapshotFiles } from "./_snapshot_files.ts";
import { MemoryStorage } from "./storage.ts";
import { type Entry, type HardState, NO_BYTES, type Snapshot } from "./types.ts";
import { type SnapshotMark, type WalContents, type WalMetadata, WriteAheadLog } from "./_wal.ts";

/** Keeps only the position of snapshots: a follower that needs one is sent the current state. */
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
  /** Adds to what the next {@linkcode write} writes. */
  append(state: HardState | undefined, entries: readonly Entry[]): void;
  /** Throws where the disk takes nothing more; then it can be called again. */
  write(): void;
  /** Nothing may be appended until it calls back. An error is final: what is on disk is not known. */
  sync(done: Synced): void;
  /** Writes a snapshot beside the log, which does not refer to it yet. */
  saveSnapshot(snapshot: Snapshot, done: Synced): void;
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

  append(state: HardState | undefined, entries: readonly Entry[]): void {
    if (state !== undefined) this.storage.setHardState(state);
    this.storage.append(entries);
  }
  write(): void {}
  sync(done: Synced): void {
    done();
  }
  saveSnapshot(_snapshot: Snapshot, done: Synced): void {
    done();
  }
  markSnapshot(snapshot: Snapshot): void {
    this.storage.setSnapshot(snapshot);
  }
  replaceLog(snapshot: Snapshot, state: HardState): void {
    this.storage.setHardState(state);
    this.storage.applySnapshot(snapshot);
  }
  compact(index: number): void {
    this.storage.compact(index);
  }
  close(): void {}
}

export class DurableLogStore implements LogStore {
  readonly storage: MemoryStorage;
  readonly isNew: boolean;
  restored: Snapshot | undefined;
  readonly #log: WriteAheadLog;
  readonly #files: SnapshotFiles;
  readonly #release: () => void;
  /** The newest snapshots; a start can fall back on the one before the last. */
  #marks: SnapshotMark[] = [];

  private constructor(
    log: WriteAheadLog,
    contents: WalContents | undefined,
    files: SnapshotFiles,
    release: () => void,
  ) {
    this.#log = log;
    this.#files = files;
    this.#release = release;
    this.storage = new PositionStorage();
    if (contents !== undefined) this.#load(contents);
    this.isNew = contents?.hardState === undefined && this.restored === undefined;
  }

  static open(
    { disk, directory, metadata, segmentBytes }: LogStoreOptions,
    done: (error: Error | undefined, store?: DurableLogStore) => void,
  ): void {
    let release = () => {};
    const fail = (error: unknown) => {
      release();
      done(error as Error);
    };
    try {
      const wal = `${directory}/member/wal`;
      disk.makeDirectory(wal);
      release = disk.lock(`${directory}/LOCK`);
      const files = new SnapshotFiles(disk, `${directory}/member/snap`);
      if (!WriteAheadLog.exists(disk, wal)) {
        return WriteAheadLog.create(disk, wal, metadata, segmentBytes, (error, log) => {
          if (error !== undefined) return fail(error);
          done(undefined, new DurableLogStore(log, undefined, files, release));
        });
      }
      const contents = WriteAheadLog.open(disk, wal, segmentBytes, (error, log) => {
        if (error !== undefined) return fail(error);
        let store: DurableLogStore;
        try {
          checkOwner(directory, metadata, contents.metadata);
          store = new DurableLogStore(log, contents, files, release);
        } catch (error) {
          log.close();
          return fail(error);
        }
        done(undefined, store);
      });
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
      throw failures[0] ??
        new RaftError("corrupted", `The entries from ${start + 1} on are missing in the log`);
    }
    if (this.restored !== undefined) this.storage.applySnapshot(this.restored);
    this.storage.append(entries);
    if (hardState !== undefined) {
      this.storage.setHardState({ ...hardState, commit: Math.max(committed, start) });
    }
    this.#marks = usable.slice(-2);
  }

  get needsSync(): boolean {
    return this.#log.needsSync;
  }

  append(state: HardState | undefined, entries: readonly Entry[]): void {
    this.#log.append(state, entries);
    if (state !== undefined) this.storage.setHardState(state);
    this.storage.append(entries);
  }

  write(): void {
    this.#log.write();
  }

  sync(done: Synced): void {
    this.#log.sync(done);
  }

  saveSnapshot(snapshot: Snapshot, done: Synced): void {
    this.#files.save(snapshot, done);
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
    this.#log.release(this.#marks.length < 2 ? 0 : this.#marks[0]!.index);
    this.#files.prune(this.#marks);
  }

  close(): void {
    this.#log.close();
    this.#release();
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
  if (expected.clusterId !== found.clusterId) {
    throw new RaftError(
      "wrong_cluster",
      `Cannot start in cluster ${expected.clusterId.toString(16)}: ${directory} belongs to ` +
        `cluster ${found.clusterId.toString(16)}`,
    );
  }
}

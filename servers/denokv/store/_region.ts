import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import {
  type CallError,
  FIRST_POSITION,
  type Group,
  type GroupMachine,
  type GroupState,
  type MachineSnapshot,
  parseJson,
  type Position,
  Reader,
} from "../../multi_raft/internal.ts";
import { busy, type RegionChange, staleRoute, stampOf, WRITE_HEAD_BYTES } from "./_protocol.ts";
import {
  deleteRegion,
  type Descriptor,
  descriptorRow,
  type Progress,
  progressRow,
  putJson,
  putProgress,
  putRegion,
} from "./_records.ts";
import { RegionRows } from "./_region_rows.ts";
import type { RowChange, RowStore } from "./_row_store.ts";
import { keyBytes } from "./_span_map.ts";
import type { Commands, Span, Timestamp } from "./contract.ts";
import { rowsOf } from "./row_keys.ts";

const CHUNK_BYTES = 2 ** 19;

/** The store, as its regions see it. */
export interface RegionHome {
  readonly rows: RowStore;
  readonly commands: Commands;
  region(id: number): Region | undefined;
  /** Starts the right half of a split, whose records are written. */
  adopt(descriptor: Descriptor, progress: Progress, campaigns: boolean): void;
  /** Ends a region whose rows another has taken over. */
  absorbed(region: Region): void;
  /** Deletes a replica that cannot follow its log, so that it is fetched again. */
  evict(region: Region): void;
  /** Tells that the region's span, members or leader have changed. */
  changed(): void;
  fail(error: unknown): void;
}

/** One replica of a range of keys: the state machine of its group. */
export class Region implements GroupMachine, Span {
  readonly id: number;
  readonly start: Uint8Array;
  end: Uint8Array;
  descriptor: Descriptor;
  readonly progress: Progress;
  readonly rows: RegionRows;
  group!: Group;
  /** This replica has every write that a read at this time can see. */
  completeAt: Timestamp = 0;
  /** Whether it has changed since the scheduler was told. */
  isUnreported = true;
  /** Called once each, after the next run of entries. */
  readonly watchers = new Set<() => void>();
  readonly #home: RegionHome;
  readonly #progressRow: Uint8Array;

  constructor(home: RegionHome, descriptor: Descriptor, progress: Progress) {
    this.#home = home;
    this.id = descriptor.id;
    this.start = keyBytes(descriptor.start);
    this.end = keyBytes(descriptor.end);
    this.descriptor = descriptor;
    this.progress = progress;
    this.#progressRow = progressRow(this.id);
    this.rows = new RegionRows(home.rows, this, progress, () => this.#saveNow());
  }

  get state(): GroupState {
    const { index, term } = this.progress;
    return { id: this.id, members: this.descriptor.members, applied: { index, term } };
  }

  get isFrozen(): boolean {
    return this.descriptor.merge?.role === "source";
  }

  get pinsMembers(): boolean {
    return this.descriptor.merge !== undefined;
  }

  /** Returns why a request that was routed by this version cannot be served. */
  refusal(version: number): CallError | undefined {
    if (version < this.descriptor.version) return staleRoute();
    if (version > this.descriptor.version) return busy("The replica has not caught up yet");
    return this.isFrozen ? busy("The region is being merged") : undefined;
  }

  /** Returns the response, or the `CallError` for the client. */
  apply(command: Uint8Array, position: Position): unknown {
    if (command[0] !== 0) return this.#change(parseJson(command.subarray(1)), position);
    const reader = new Reader(command);
    reader.at = WRITE_HEAD_BYTES;
    reader.varint();
    let result: Uint8Array | CallError | undefined = this.refusal(reader.varint());
    if (result === undefined) {
      const stamp = stampOf(command);
      result = this.rows.run(() => this.#home.commands.apply(this.rows, reader.rest(), stamp));
      if (stamp > this.completeAt) this.completeAt = stamp;
    }
    this.#reach(position);
    return result;
  }

  #reach({ index, term }: Position): void {
    this.progress.index = index;
    this.progress.term = term;
  }

  /** Writes the rows that wait, together with the position that they belong to. */
  #save(more: readonly RowChange[] = []): Promise<void> {
    const changes = this.rows.takeChanges();
    if (this.group.members !== this.descriptor.members) {
      this.#describe({ members: this.group.members });
      changes.push(putJson(descriptorRow(this.id), this.descriptor));
    }
    changes.push(...more, putProgress(this.#progressRow, this.progress));
    return this.#home.rows.write(changes);
  }

  #saveNow(more?: readonly RowChange[]): void {
    this.#save(more).catch((error) => this.#home.fail(error));
  }

  #describe(change: Partial<Descriptor>): void {
    this.descriptor = { ...this.descriptor, ...change };
    if (change.end !== undefined) this.end = keyBytes(change.end);
    this.isUnreported = true;
    this.#home.changed();
  }

  applied({ applied }: GroupState): Promise<void> {
    this.#reach(applied);
    this.isUnreported = true;
    const saved = this.#save();
    for (const watcher of this.watchers) watcher();
    return saved;
  }

  leaderChanged(): void {
    this.isUnreported = true;
    if (this.group.isLeader) this.#home.changed();
  }

  #change(change: RegionChange, position: Position): void {
    this.#saveNow();
    this.#reach(position);
    const { version, members, merge, lastMerge } = this.descriptor;
    const isFree = "version" in change && change.version === version && merge === undefined;
    switch (change.kind) {
      case "split":
        return isFree ? this.#split(change) : undefined;
      case "resize":
        return isFree ? this.#resize(change.size) : undefined;
      case "prepare":
        if (!isFree || change.epoch !== members.epoch || change.merge.id <= lastMerge) return;
        return this.#rewrite({ merge: change.merge, lastMerge: change.merge.id });
      case "absorb":
        return merge?.id === change.merge ? this.#absorb(merge.partner, merge.id) : undefined;
      case "release":
        return this.#rewrite({
          merge: merge?.id === change.merge ? undefined : merge,
          lastMerge: Math.max(lastMerge, change.merge),
        });
    }
  }

  #resize([sizeBytes, rows]: readonly [number, number]): void {
    Object.assign(this.progress, { sizeBytes, rows, deletions: 0 });
  }

  #rewrite(change: Partial<Descriptor>, more: readonly RowChange[] = []): void {
    this.#describe(change);
    this.#saveNow([...more, putJson(descriptorRow(this.id), this.descriptor)]);
  }

  #split({ key, id, left, right }: Extract<RegionChange, { kind: "split" }>): void {
    const version = this.descriptor.version + 1;
    const descriptor = { ...this.descriptor, id, start: key, version };
    const { safePoint } = this.progress;
    const [sizeBytes, rows] = right;
    const progress = { ...FIRST_POSITION, safePoint, sizeBytes, rows, deletions: 0 };
    this.#resize(left);
    this.#rewrite({ end: key, version }, putRegion(descriptor, progress));
    this.#home.adopt(descriptor, progress, this.group.isLeader);
  }

  #absorb(id: number, merge: number): void {
    const source = this.#home.region(id);
    // Every store had the source frozen. This one has since lost it, to a snapshot that was cut off.
    if (source?.descriptor.merge?.id !== merge) return this.#home.evict(this);
    const { progress } = this;
    progress.safePoint = Math.max(progress.safePoint, source.progress.safePoint);
    progress.sizeBytes += source.progress.sizeBytes;
    progress.rows += source.progress.rows;
    progress.deletions += source.progress.deletions;
    this.completeAt = 0;
    const version = Math.max(this.descriptor.version, source.descriptor.version) + 1;
    this.#rewrite({ end: source.descriptor.end, version, merge: undefined }, deleteRegion(id));
    this.#home.absorbed(source);
  }

  /** A chunk is a run of rows: the name and the value, each after its length. */
  snapshot(): MachineSnapshot {
    this.#home.rows.check();
    const { from, to } = rowsOf(this);
    const rows = this.#home.rows.rows(from, to);
    const header: SnapshotHeader = { descriptor: this.descriptor, progress: { ...this.progress } };
    const out = new ByteWriter();
    return {
      header,
      next() {
        out.clear();
        for (let row; out.length < CHUNK_BYTES && (row = rows.nextSync()) !== undefined;) {
          out.prefixed(row[0]);
          out.prefixed(row[1]);
        }
        return out.length === 0 ? undefined : out.view();
      },
      close: () => rows[Symbol.dispose](),
    };
  }
}

export interface SnapshotHeader {
  readonly descriptor: Descriptor;
  readonly progress: Progress;
}

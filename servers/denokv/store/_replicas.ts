import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import type { Log } from "../../../_internal/log.ts";
import { compare } from "../_keys.ts";
import {
  type Application,
  FIRST_POSITION,
  type GroupMachine,
  type IncomingSnapshot,
  MultiRaft,
  type Peers,
  Reader,
  type Runtime,
} from "../../multi_raft/internal.ts";
import { ClusterMachine, type ClusterRecord } from "./_cluster_machine.ts";
import { type Doubt, SCHEDULER_GROUP } from "./_protocol.ts";
import {
  deleteRegion,
  type Descriptor,
  getJson,
  type Progress,
  putJson,
  putRegion,
  readRegions,
  SCHEDULER,
} from "./_records.ts";
import { Region, type RegionHome, type SnapshotHeader } from "./_region.ts";
import type { Row, RowChange, RowStore } from "./_row_store.ts";
import { contains, keyBytes, overlap, SpanMap } from "./_span_map.ts";
import type { Commands, Span } from "./contract.ts";
import { rowsOf } from "./row_keys.ts";
import type { StoreSettings } from "./settings.ts";

const NO_KEY = new Uint8Array(0);
const CLEAR_BATCH_BYTES = 2 ** 20;
/** Smaller regions are not worth a table of their own, or a compaction. */
const LARGE_BYTES = 2 ** 20;

export interface ReplicasOptions {
  readonly rows: RowStore;
  readonly logPath: string;
  readonly fileSystem: FileSystem;
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly commands: Commands;
  readonly settings: StoreSettings;
  readonly log?: Log | undefined;
  /** Tells that a group's span, members or leader have changed. */
  changed(): void;
  failed(error: unknown): void;
}

function spanOf({ start, end }: Descriptor): Span {
  return { start: keyBytes(start), end: keyBytes(end) };
}

async function* rowsIn(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Row> {
  for await (const chunk of chunks) {
    for (const reader = new Reader(chunk); !reader.done;) {
      yield [reader.prefixed(), reader.prefixed()];
    }
  }
}

/**
 * The replicas on one store. No two overlap, and the keys between them have no rows, except in spans
 * that are reserved while they are cleared or filled.
 */
export class Replicas implements Application, RegionHome {
  readonly rows: RowStore;
  readonly commands: Commands;
  readonly raft: MultiRaft;
  readonly regions = new SpanMap<Region>();
  /** This store's replica of the scheduler's state, if it has one. */
  cluster: ClusterMachine | undefined;
  readonly #options: ReplicasOptions;
  readonly #reserved = new Map<Span, Promise<void>>();
  #isClosed = false;

  constructor(options: ReplicasOptions) {
    const { rows, fileSystem, peers, runtime, settings: { tickMs, logBytes } } = options;
    this.#options = options;
    this.rows = rows;
    this.commands = options.commands;
    const regions = readRegions(rows);
    const record = getJson<ClusterRecord>(rows, SCHEDULER);
    const path = options.logPath;
    const application = this as Application;
    const mustExist = regions.some(([, { index }]) => index > FIRST_POSITION.index);
    const shared = { fileSystem, peers, runtime, tickMs, logBytes, log: options.log };
    this.raft = new MultiRaft({ ...shared, path, application, mustExist });
    if (record !== undefined) {
      this.cluster = new ClusterMachine(this, record.cluster);
      if (this.raft.start(record.state, this.cluster) === undefined) this.removed(SCHEDULER_GROUP);
    }
    for (const [descriptor, progress] of regions) this.adopt(descriptor, progress, false);
    this.#clearGaps();
  }

  /** A crash may have interrupted a snapshot or a removal. */
  #clearGaps(): void {
    let start: Uint8Array | undefined = NO_KEY;
    for (const region of this.regions.items) {
      if (compare(start!, region.start) < 0) this.#clear({ start: start!, end: region.start });
      start = region.end.length === 0 ? undefined : region.end;
    }
    if (start !== undefined) this.#clear({ start, end: NO_KEY });
  }

  #write(changes: readonly RowChange[]): void {
    this.rows.write(changes).catch((error) => this.fail(error));
  }

  #reserve(span: Span, work: () => Promise<void>): Promise<void> {
    const done = work().finally(() => this.#reserved.delete(span));
    this.#reserved.set(span, done.catch(() => {}));
    return done;
  }

  #clear({ start, end }: Span): Promise<void> {
    const span = { start, end };
    return this.#reserve(span, () => this.#deleteRows(span)).catch((error) => this.fail(error));
  }

  async #deleteRows(span: Span): Promise<void> {
    const { from, to } = rowsOf(span);
    let deletedBytes = 0;
    {
      using rows = this.rows.rows(from, to);
      while (!this.#isClosed) {
        const changes: RowChange[] = [];
        const limit = deletedBytes + CLEAR_BATCH_BYTES;
        for (let row; deletedBytes < limit && (row = rows.nextSync()) !== undefined;) {
          changes.push({ type: "delete", key: row[0] });
          deletedBytes += row[0].length + row[1].length + 256;
        }
        if (changes.length === 0) break;
        await this.rows.write(changes);
        await new Promise<void>((resolve) => this.#options.runtime.defer(resolve));
      }
    }
    if (deletedBytes < LARGE_BYTES || this.#isClosed) return;
    this.rows.reclaim(from, to).catch((error) => this.fail(error));
  }

  region(id: number): Region | undefined {
    return this.regions.get(id);
  }

  adopt(descriptor: Descriptor, progress: Progress, campaigns: boolean): void {
    const region = new Region(this, descriptor, progress);
    this.regions.add(region);
    const group = this.raft.start(region.state, region);
    if (group === undefined) return void this.evict(region);
    region.group = group;
    if (campaigns) group.campaign();
  }

  absorbed(region: Region): void {
    this.regions.delete(region);
    this.raft.retire(region.id);
  }

  evict(region: Region): Promise<void> {
    this.raft.stop(region.id);
    this.regions.delete(region);
    this.#write(deleteRegion(region.id));
    return this.#clear(region);
  }

  removed(id: number): void {
    if (id === SCHEDULER_GROUP) {
      this.cluster = undefined;
      this.#write([{ type: "delete", key: SCHEDULER }]);
      return this.changed();
    }
    const region = this.regions.get(id);
    if (region !== undefined) this.evict(region);
  }

  /** Tells whether the local replica of a merge's target has yet to take over this region's rows. */
  #isAwaited({ descriptor: { merge } }: Region, except?: number): boolean {
    if (merge?.role !== "source" || merge.partner === except) return false;
    const target = this.regions.get(merge.partner)?.descriptor;
    return target !== undefined && (target.lastMerge < merge.id || target.merge?.id === merge.id);
  }

  /** Acts on what the scheduler has said about a replica. */
  settle({ id, member }: Doubt, wasMerged: boolean): void {
    const region = this.regions.get(id);
    if (this.raft.groups.get(id)?.member !== member) return;
    if (region !== undefined && this.#isAwaited(region)) return;
    this.raft.retire(id, wasMerged ? undefined : member);
    this.removed(id);
  }

  accepts({ state, header }: IncomingSnapshot): boolean {
    if (state.id === SCHEDULER_GROUP) return true;
    const { descriptor } = header as SnapshotHeader;
    const span = spanOf(descriptor);
    for (const reserved of this.#reserved.keys()) if (overlap(reserved, span)) return false;
    // A region keeps its first key for life, so a later owner of that key proves that it is gone.
    return this.regions.overlapping(span).every((other) =>
      other.id === state.id ||
      contains(span, other.start) && other.descriptor.version < descriptor.version &&
        !this.#isAwaited(other, state.id)
    );
  }

  async restore(snapshot: IncomingSnapshot, begin: (machine: GroupMachine) => void): Promise<void> {
    const { state, header } = snapshot;
    if (state.id === SCHEDULER_GROUP) {
      const record = { state, cluster: header } as ClusterRecord;
      this.cluster = undefined;
      this.changed();
      await this.rows.write([putJson(SCHEDULER, record)]);
      await this.rows.sync();
      return begin(this.cluster = new ClusterMachine(this, record.cluster));
    }
    const { descriptor, progress } = header as SnapshotHeader;
    const span = spanOf(descriptor);
    await this.#reserve(span, async () => {
      await Promise.all(
        this.regions.overlapping(span).map((other) => {
          if (other.id !== state.id) this.raft.retire(other.id);
          return this.evict(other);
        }),
      );
      await this.#fill(span, snapshot.chunks, progress.sizeBytes);
      if (this.#isClosed) return;
      await this.rows.write(putRegion(descriptor, progress));
      await this.rows.sync();
      const region = new Region(this, descriptor, progress);
      this.regions.add(region);
      begin(region);
      region.group = this.raft.groups.get(state.id)!;
    });
  }

  async #fill(span: Span, chunks: AsyncIterable<Uint8Array>, sizeBytes: number): Promise<void> {
    if (sizeBytes >= LARGE_BYTES) {
      // The old records must be gone for good before the new rows appear.
      await this.rows.sync();
      return await this.rows.ingest(rowsIn(chunks));
    }
    try {
      let changes: RowChange[] = [];
      for await (const [key, value] of rowsIn(chunks)) {
        if (changes.push({ type: "put", key, value }) < 1_000) continue;
        await this.rows.write(changes);
        changes = [];
      }
      if (changes.length > 0) await this.rows.write(changes);
    } catch (error) {
      await this.#deleteRows(span);
      throw error;
    }
  }

  sync(): Promise<void> {
    return this.rows.sync();
  }

  changed(): void {
    this.#options.changed();
  }

  fail(error: unknown): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.raft.close();
    this.#options.failed(error);
  }

  failed(error: unknown): void {
    this.fail(error);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const stopped = this.raft.close();
    for (const { watchers } of this.regions.items) for (const watcher of watchers) watcher();
    await stopped;
    await Promise.all(this.#reserved.values());
  }
}

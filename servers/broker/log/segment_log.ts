/**
 * A log is a folder, which is made at its first append.
 *
 * ```text
 * meta:        a small file (_files.ts) of JSON: { name, startOffset, segments?, gapless? }
 * checkpoint:  a small file of JSON that belongs to the log's user
 * cleanings:   the times of compactions (cleanings.ts)
 * OFFSET.log, OFFSET.index: the segments (_segment.ts)
 * ```
 *
 * Beside the folder is the file `FOLDER.exists`, by which the loss of the whole folder shows. It is made
 * once `meta` is durable, and removed before the log is deleted. It may hold the log's name, for a repair.
 * The store's inventory has the acknowledged size of each segment that has records.
 *
 * Compaction leaves gaps between segments, so a lost one shows only in `segments`: the first offsets of
 * files that must exist. A file is listed after it is made, and removed after it is no longer listed.
 *
 * A batch's checksum leaves out its offset. `gapless` names the last segment while no offset is left out
 * in it, as a replica's may be, so that recovery notices an offset that damage has raised.
 *
 * A merge first replaces the oldest of its segments. After a crash the others may still be there,
 * and are recognized by the batches that they share with it.
 */
import type { Inventory } from "../../../_internal/disk/inventory.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { invariant } from "../../../_internal/invariant.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { type Clock, immediate, type Timer } from "../../../_internal/time.ts";
import { diskError, encodeJson, type Files, readJson } from "./_files.ts";
import { Segment, SEGMENT_HEADER } from "./_segment.ts";
import type { LogReader, WritableLog } from "./log.ts";
import { BrokerLogError } from "./log_error.ts";
import {
  batchesOf,
  encodeBatch,
  type LogRecord,
  type NewRecord,
  type RecordBatch,
  setInt64,
} from "./record_batch.ts";

/**
 * When appends are synced: before they are acknowledged, every second, or when a segment is full.
 * Acknowledged records survive the end of the process in each mode, and a power cut only in the first.
 */
export type SyncMode = "always" | "interval" | "never";

/** The things that the logs of a store share. */
export interface LogContext {
  readonly files: Files;
  readonly root: string;
  readonly clock: Clock;
  readonly sync: SyncMode;
  readonly segmentBytes: number;
  /** That of a store on the machine's file system. */
  inventory?: Inventory;
  warn(message: string, details: object): void;
}

/** The contents of a log's `meta` file. */
export interface LogMeta {
  readonly name: string;
  readonly startOffset: number;
  readonly segments?: readonly number[];
  readonly gapless?: number | undefined;
}

/** Returns a batch's own bytes, those of a smaller one, or nothing. */
type BatchEditor = (batch: RecordBatch) => Uint8Array | undefined | Promise<Uint8Array | undefined>;

const SYNC_INTERVAL_MS = 1000;
const CHUNK_BYTES = 2 ** 18;
const EMPTY = new Uint8Array(0);

/** The end of the name of the file that says that a log's folder must exist. */
export const WITNESS = ".exists";

/** Makes that file if it can. The log is sound without it, and the next start tries again. */
export function addWitness({ disk }: Files, folder: string, name: string): void {
  try {
    const file = disk.create(folder + WITNESS);
    using _file = { [Symbol.dispose]: () => file.close() };
    file.append(new TextEncoder().encode(name));
  } catch {
    // The disk is full, which the next append reports.
  }
}

/** Returns the name in that file; empty if there is none. */
export function readWitness(files: Files, folder: string): string {
  return new TextDecoder().decode(files.readWhole(folder + WITNESS));
}

/** Iterates over a log's batches, from the one that holds `offset`, and checks their checksums. */
export function* readBatches(log: LogReader, offset: number, end?: number): Generator<RecordBatch> {
  for (let bytes; (bytes = log.read(offset, CHUNK_BYTES, end)).length > 0;) {
    for (const batch of batchesOf(bytes)) {
      if (!batch.isIntact) {
        const message = `Cannot read ${log.name}: it is damaged at offset ${batch.baseOffset}`;
        throw new BrokerLogError("damaged", message);
      }
      offset = batch.nextOffset;
      yield batch;
    }
  }
}

/** Implements `LogReader.records()`. */
export function* readRecords(log: LogReader, offset: number, end: number): Generator<LogRecord> {
  for (const batch of readBatches(log, offset, end)) {
    if (batch.isControl) continue;
    for (const record of batch.records()) {
      if (record.offset >= Math.max(offset, log.startOffset) && record.offset < end) yield record;
    }
  }
}

/** A log on this broker's disk. */
export class SegmentLog implements WritableLog {
  readonly name: string;
  startOffset = 0;
  endOffset = 0;
  durableOffset = 0;
  /** The size at which a new segment starts, in place of the store's. */
  segmentBytes: number | undefined;
  readonly #context: LogContext;
  readonly #folder: string;
  readonly #ended = new AbortController();
  readonly #listeners = new Set<() => void>();
  #segments: Segment[] = [];
  /** Segments that were merged into others, and whose files are still to be removed. */
  readonly #absorbed: Segment[] = [];
  #rewriting: Promise<unknown> = Promise.resolve();
  #holds = 0;
  #failure: BrokerLogError | undefined;
  /** The sync that will cover the next append, and the one under way. */
  #next: PromiseWithResolvers<void> | undefined;
  #running: Promise<void> | undefined;
  #timer: Timer | undefined;
  #hasWarned = false;
  /** The first offset of the last segment, while that is known to have no gaps. */
  #gapless: number | undefined;

  /** Recovers the log if its `meta` file is given. */
  constructor(context: LogContext, name: string, folder: string, meta?: LogMeta) {
    this.#context = context;
    this.name = name;
    this.#folder = folder;

    if (meta === undefined) return;
    const { startOffset, segments = [] } = meta;
    const { files } = context;
    try {
      for (const file of files.disk.list(folder).sort()) {
        if (file.endsWith(".tmp")) files.remove(`${folder}/${file}`);
        if (file.endsWith(".log")) this.#segments.push(new Segment(files, folder, parseInt(file)));
      }
      for (const segment of this.#segments.slice(0, -1)) segment.load();
      const last = this.#segments.at(-1);
      this.#gapless = meta.gapless;
      const sizeBytes = last?.recover(
        (position) => context.inventory?.hasAcknowledged(this.#nameOf(last), position) ?? false,
        last.baseOffset === meta.gapless,
      ) ?? 0;
      if (sizeBytes > 0) {
        context.warn("cut the torn tail of a log", { name, file: last!.path, sizeBytes });
      }
      this.startOffset = startOffset;
      this.endOffset = this.durableOffset = Math.max(startOffset, last?.endOffset ?? 0);
      this.#free();
      this.#expect(segments);
      this.#findAbsorbed();
      for (const segment of this.#segments) {
        this.#record("synced", segment, segment.sizeBytes);
      }
    } catch (error) {
      for (const segment of this.#segments) files.close(segment.path);
      throw diskError(`open ${name}`, error);
    }
  }

  /** The oldest segments may be gone, as after a drop on a full disk. Any other loss is damage. */
  #expect(listed: readonly number[]): void {
    const found = new Set(this.#segments.map(({ baseOffset }) => baseOffset));
    const missing = listed.findLast((offset) => !found.has(offset));
    if (missing === undefined) return;
    const startOffset = this.#segments[0]?.baseOffset ?? -1;
    if (missing > startOffset) {
      const { path } = new Segment(this.#context.files, this.#folder, missing);
      throw new BrokerLogError("damaged", `Cannot read ${path}: it is missing`);
    }
    this.startOffset = Math.max(this.startOffset, startOffset);
    this.#context.warn("the oldest segments of a log are gone", { name: this.name, startOffset });
  }

  #nameOf({ path }: Segment): string {
    return path.slice(this.#context.root.length + 1);
  }

  #record(state: "synced" | "written", segment: Segment, sizeBytes: number): void {
    const { inventory } = this.#context;
    if (inventory === undefined || segment.isEmpty) return;
    inventory[state](this.#nameOf(segment), sizeBytes);
  }

  /** Removes a segment that `meta` no longer needs. */
  #remove(segment: Segment): void {
    this.#context.inventory?.release(this.#nameOf(segment));
    segment.remove();
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  get sizeBytes(): number {
    return this.#segments.reduce((sum, segment) => sum + segment.sizeBytes, 0);
  }

  /** @internal The segments, oldest first. All but the last are sealed. */
  get segments(): readonly Pick<
    Segment,
    "baseOffset" | "endOffset" | "sizeBytes" | "maxTimestamp"
  >[] {
    return this.#segments;
  }

  append(records: readonly NewRecord[]): number {
    return this.appendBatch(encodeBatch(records, { now: this.#context.clock.now() }));
  }

  /** A replica passes the batch's offset, which may lie beyond the end of a compacted log. */
  appendBatch(batch: Uint8Array, offset: number = this.endOffset): number {
    if (this.#failure) throw this.#failure;
    const vanished = this.#context.inventory?.vanished();
    if (vanished !== undefined) throw this.#fail(new Error(vanished));
    invariant(offset >= this.endOffset, "no offset is used twice");

    let segment = this.#segments.at(-1);
    const maxBytes = this.segmentBytes ?? this.#context.segmentBytes;
    if (!segment || !segment.isEmpty && segment.sizeBytes + batch.length > maxBytes) {
      this.roll();
      segment = this.#segments.at(-1)!;
    }
    if (offset > segment.endOffset && segment.baseOffset === this.#gapless) this.#allowGaps();
    setInt64(batch, 0, offset);
    try {
      segment.append(batch);
    } catch (error) {
      this.#orFail(() => segment.writer().truncate!(segment.sizeBytes));
      throw diskError(`append to ${this.name}`, error);
    }
    this.endOffset = segment.endOffset;
    if (this.#next === undefined) {
      this.#next = Promise.withResolvers();
      this.#next.promise.catch(() => {});
      if (this.#running === undefined) immediate(() => this.#commit());
    }
    return offset;
  }

  /** No client sees a queue's offsets, so a raised one does less harm than a repair that cuts it off. */
  #forbidGaps({ baseOffset }: Segment): void {
    if (!this.name.startsWith("amqp:queue:")) this.#gapless = baseOffset;
  }

  #allowGaps(): void {
    const gapless = this.#gapless;
    this.#gapless = undefined;
    try {
      this.#writeMeta(this.startOffset);
    } catch (error) {
      this.#gapless = gapless;
      throw diskError(`append to ${this.name}`, error);
    }
  }

  /** Runs a step after whose failure nobody knows what the file holds. */
  #orFail(step: () => void): void {
    try {
      step();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  #fail(error: unknown): BrokerLogError {
    if (this.#failure) return this.#failure;
    this.#context.warn("a log has failed, and takes no more writes", { name: this.name, error });
    return this.#end(diskError(`write ${this.name}`, error));
  }

  #end(failure: BrokerLogError): BrokerLogError {
    this.#failure = failure;
    this.#timer?.cancel();
    this.#next?.reject(failure);
    this.#next = undefined;
    this.#ended.abort(failure);
    return failure;
  }

  async #commit(): Promise<void> {
    const { sync, clock } = this.#context;
    for (let group; (group = this.#next) !== undefined;) {
      const { endOffset } = this;
      this.#next = undefined;
      this.#running = group.promise;
      try {
        if (sync === "always") await this.sync();
      } catch (error) {
        group.reject(error);
        break;
      }
      const last = this.#segments.at(-1);
      if (sync !== "always" && last && !this.#failure) {
        this.#record("written", last, last.sizeBytes);
      }
      if (sync === "interval") {
        this.#timer ??= clock.after(SYNC_INTERVAL_MS, () => {
          this.#timer = undefined;
          this.sync().catch(() => {});
        }).unref();
      }
      this.durableOffset = Math.max(this.durableOffset, endOffset);
      group.resolve();
      for (const listener of this.#listeners) listener();
    }
    this.#running = undefined;
  }

  /** Syncs what has been appended, whatever the store's mode. */
  async sync(): Promise<void> {
    if (this.#failure) throw this.#failure;
    const segment = this.#segments.at(-1);
    if (segment === undefined || segment.syncedBytes === segment.sizeBytes) return;
    const { sizeBytes } = segment;
    try {
      await segment.writer().syncLater();
    } catch (error) {
      throw this.#fail(error);
    }
    segment.syncedBytes = Math.max(segment.syncedBytes, sizeBytes);
    // Meanwhile the log may have been deleted, or the segment sealed, which records it, and compacted.
    if (!this.#failure && segment === this.#segments.at(-1)) {
      this.#record("synced", segment, sizeBytes);
    }
  }

  #syncNow(): void {
    const segment = this.#segments.at(-1);
    if (segment === undefined || segment.syncedBytes === segment.sizeBytes) return;
    this.#orFail(() => segment.writer().sync());
    segment.syncedBytes = segment.sizeBytes;
    this.#record("synced", segment, segment.sizeBytes);
  }

  flush(): Promise<void> {
    if (this.#failure) return Promise.reject(this.#failure);
    return this.#next?.promise ?? this.#running ?? Promise.resolve();
  }

  onDurable(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #writeMeta(startOffset: number, without?: Segment): void {
    const { files, root } = this.#context;
    const isNew = this.#segments.length === 0;
    if (isNew) files.disk.makeDirectory(this.#folder);
    const segments = this.#segments
      .filter((segment) => segment !== without && segment.endOffset > startOffset)
      .map(({ baseOffset }) => baseOffset);
    const meta: LogMeta = { name: this.name, startOffset, segments, gapless: this.#gapless };
    files.writeSmall(`${this.#folder}/meta`, encodeJson(meta));
    files.disk.syncDirectory(this.#folder);
    if (!isNew) return;
    files.disk.syncDirectory(root);
    addWitness(files, this.#folder, this.name);
  }

  /** Seals the last segment, unless it is empty, so that it can be compacted. */
  roll(): void {
    if (this.#failure) throw this.#failure;
    const last = this.#segments.at(-1);
    if (last?.isEmpty) return;
    const { files } = this.#context;
    const segment = new Segment(files, this.#folder, this.endOffset);
    this.#syncNow();
    try {
      if (last === undefined) {
        this.#forbidGaps(segment);
        this.#writeMeta(this.startOffset);
      }
      segment.create();
    } catch (error) {
      throw diskError(`append to ${this.name}`, error);
    }
    this.#orFail(() => files.disk.syncDirectory(this.#folder));
    last?.seal();
    this.#segments.push(segment);
    this.#forbidGaps(segment);
    try {
      if (last !== undefined) this.#writeMeta(this.startOffset);
    } catch {
      // The segment is sound without its entry, which the next `meta` will have.
    }
  }

  read(offset: number, maxBytes: number, end: number = this.durableOffset): Uint8Array {
    if (this.#failure?.code === "closed") throw this.#failure;
    offset = Math.max(offset, this.startOffset);
    if (offset >= end) return EMPTY;
    const segments = this.#segments;
    const low = partitionPoint(0, segments.length, (at) => segments[at]!.endOffset <= offset);
    const segment = segments[low];
    try {
      return segment === undefined || segment.isEmpty ? EMPTY : segment.read(offset, maxBytes, end);
    } catch (error) {
      if (!this.#hasWarned) this.#context.warn("cannot read a log", { name: this.name, error });
      this.#hasWarned = true;
      throw diskError(`read ${this.name}`, error);
    }
  }

  records(offset: number, end: number = this.durableOffset): IterableIterator<LogRecord> {
    return readRecords(this, offset, end);
  }

  /** Returns the first durable record whose timestamp is at least the given one. */
  findByTime(timestamp: number): LogRecord | undefined {
    for (const segment of this.#segments) {
      if (segment.isEmpty || segment.maxTimestamp < timestamp) continue;
      const end = Math.min(segment.endOffset, this.durableOffset);
      for (const record of this.records(segment.offsetNear(timestamp), end)) {
        if (record.timestamp >= timestamp) return record;
      }
    }
    return undefined;
  }

  /** A replica may pass an offset beyond the end, at which the log then goes on. */
  // deno-lint-ignore require-await
  async dropBefore(offset: number): Promise<void> {
    if (this.#failure) throw this.#failure;
    if (offset <= this.startOffset) return;
    this.#syncNow();
    try {
      try {
        this.#writeMeta(offset);
      } catch (error) {
        // Dropping is the way out of a full disk, so the segments go first there.
        if (diskError("", error).code !== "disk_full" || this.#segments.length < 2) throw error;
        while (this.#segments.length > 1 && this.#segments[0]!.endOffset <= offset) {
          this.#context.inventory?.forget([this.#nameOf(this.#segments[0]!)]);
          this.#segments.shift()!.remove();
          this.#context.files.disk.syncDirectory(this.#folder);
          this.startOffset = Math.min(offset, this.#segments[0]!.baseOffset);
        }
        this.#writeMeta(offset);
      }
      this.startOffset = offset;
      this.endOffset = Math.max(this.endOffset, offset);
      this.durableOffset = Math.max(this.durableOffset, offset);
      this.#free();
    } catch (error) {
      throw diskError(`drop records of ${this.name}`, error);
    }
  }

  #free(): void {
    while (this.#segments.length > 0 && this.#segments[0]!.endOffset <= this.startOffset) {
      this.#remove(this.#segments.shift()!);
    }
  }

  /** @internal Keeps compaction from removing records until the result is called. */
  hold(): () => void {
    this.#holds++;
    return () => void this.#holds--;
  }

  /** Runs a change of the sealed segments after the earlier ones. */
  #inTurn<Result>(change: () => Promise<Result>): Promise<Result> {
    const done = this.#rewriting.then(() => {
      // Their files would bring back the records that the change removes.
      this.#removeAbsorbed();
      return change();
    });
    this.#rewriting = done.catch(() => {});
    return done;
  }

  /**
   * @internal Rewrites the sealed segments that start before `end`, each at once and in order.
   * Returns false if the log was held or closed before all were done.
   */
  rewrite(end: number, edit: BatchEditor): Promise<boolean> {
    return this.#inTurn(async () => {
      for (const segment of this.#segments.slice(0, -1)) {
        if (segment.baseOffset >= end) break;
        const isDone = await this.#replace([segment], edit);
        if (!isDone && this.#segments.includes(segment)) return false;
      }
      return this.#failure === undefined;
    });
  }

  /**
   * @internal Merges neighbouring sealed segments before `end`, up to the size of a segment. Their
   * latest timestamps must fall into the same period, since retention drops only whole segments.
   */
  merge(end: number, periodMs: number): Promise<void> {
    const maxBytes = this.segmentBytes ?? this.#context.segmentBytes;
    const periodOf = ({ maxTimestamp }: Segment) => Math.floor(maxTimestamp / periodMs);

    return this.#inTurn(async () => {
      const runs: { segments: Segment[]; sizeBytes: number }[] = [];
      for (const segment of this.#segments.slice(0, -1)) {
        if (segment.endOffset > end) break;
        const run = runs.at(-1);
        const fits = run !== undefined && run.sizeBytes + segment.sizeBytes <= maxBytes &&
          periodOf(run.segments[0]!) === periodOf(segment);
        if (fits) {
          run.segments.push(segment);
          run.sizeBytes += segment.sizeBytes;
        } else runs.push({ segments: [segment], sizeBytes: segment.sizeBytes });
      }

      for (const { segments } of runs) {
        if (segments.length > 1) await this.#replace(segments, ({ bytes }) => bytes);
      }
      this.#removeAbsorbed();
    });
  }

  /** Replaces the first of some neighbours by the edited batches of all, unless it is stopped. */
  async #replace(run: readonly Segment[], edit: BatchEditor): Promise<boolean> {
    const { files } = this.#context;
    const first = run[0]!;
    const mustStop = () =>
      this.#failure !== undefined || this.#holds > 0 || !this.#segments.includes(first);
    if (mustStop()) return false;

    const path = `${first.path}.tmp`;
    const file = files.disk.create(path);
    try {
      file.append(SEGMENT_HEADER);
      let isChanged = run.length > 1;
      for (const batch of readBatches(this, first.baseOffset, run.at(-1)!.endOffset)) {
        const bytes = await edit(batch);
        isChanged ||= bytes !== batch.bytes;
        if (bytes !== undefined) file.append(bytes);
        await turnIfDue(batch.count);
        if (mustStop()) return false;
      }
      if (!isChanged) return true;

      await file.syncLater();
      if (mustStop()) return false;
      this.#install(first, file.size() > SEGMENT_HEADER.length ? path : undefined);
      return true;
    } finally {
      file.close();
      files.remove(path);
    }
  }

  /** Puts a synced file in a segment's place. Without a file, it removes the segment. */
  #install(segment: Segment, path: string | undefined): void {
    this.#context.inventory?.forget([this.#nameOf(segment)]);
    if (path !== undefined) {
      segment.replace(path, this.#folder);
      this.#findAbsorbed();
    } else {
      this.#writeMeta(this.startOffset, segment);
      // If its file stays, so must the segment, or the tombstones of its records would go.
      segment.remove();
      this.#segments.splice(this.#segments.indexOf(segment), 1);
    }

    // A later segment may lose the tombstone of a record that this one has lost.
    this.#context.files.disk.syncDirectory(this.#folder);
    if (path !== undefined) this.#record("synced", segment, segment.sizeBytes);
  }

  #findAbsorbed(): void {
    const segments = this.#segments;
    for (let at = 1; at < segments.length - 1;) {
      const segment = segments[at]!;
      if (segments[at - 1]!.hasAbsorbed(segment)) {
        this.#absorbed.push(...segments.splice(at, 1));
        this.#context.files.close(segment.path);
      } else at++;
    }
  }

  #removeAbsorbed(): void {
    if (this.#failure) return;
    this.#findAbsorbed();
    if (this.#absorbed.length === 0) return;

    const { inventory, files } = this.#context;
    this.#writeMeta(this.startOffset);
    inventory?.forget(this.#absorbed.map((segment) => this.#nameOf(segment)));
    for (const segment of this.#absorbed) segment.remove();
    files.disk.syncDirectory(this.#folder);
    this.#absorbed.length = 0;
  }

  /** Returns what `saveCheckpoint()` was last given on this broker, if it is still there. */
  loadCheckpoint<State>(file: "checkpoint" | "cleanings" = "checkpoint"): State | undefined {
    return readJson(this.#context.files, `${this.#folder}/${file}`);
  }

  /** Keeps state that was built from the log, so that it need not all be read again. */
  saveCheckpoint(state: unknown, file: "checkpoint" | "cleanings" = "checkpoint"): void {
    if (this.#failure || this.#segments.length === 0) return;
    this.#syncNow();
    this.#context.files.writeSmall(`${this.#folder}/${file}`, encodeJson(state));
  }

  /** Ends the log's use; its store calls this. */
  close(): void {
    for (const segment of this.#segments) this.#context.files.close(segment.path);
    this.#end(new BrokerLogError("closed", `Cannot use ${this.name}: it is closed or deleted`));
  }
}

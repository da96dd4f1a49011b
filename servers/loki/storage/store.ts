/**
 * The write side of a store. A batch goes to the write-ahead log, and all batches that wait share
 * one fsync. Only then do readers see it. A full head is frozen and becomes a segment in the
 * background, while the next head fills.
 */
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import type { LogWriter } from "../../common/disk/log_writer.ts";
import { invariant } from "../../../_internal/invariant.ts";
import { logTornTail } from "../../../_internal/log.ts";
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import type { Timer } from "../../../_internal/time.ts";
import { formatLabels, labelsKey } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";
import type { LogStoreStats } from "../protocol.ts";
import { Admission, BatchIds, type Refusal } from "./admission.ts";
import { chunkSize, requireCodec } from "./chunk.ts";
import { Contents, type Settings } from "./contents.ts";
import { type Batch, type Run, sourceOf } from "./entry.ts";
import type { StateFile } from "../../series/internal.ts";
import { Folder, repairAdvice } from "./_folder.ts";
import { Head } from "./_head.ts";
import { withoutRepeats } from "./_repeats.ts";
import { MemorySegments, Segment } from "./segment.ts";
import { encodeBatch, encodeCheckpoint, replay, writeRecords } from "./_wal.ts";

export interface Receipt {
  readonly lines: number;
  readonly isDuplicate: boolean;
  readonly refusals: readonly Refusal[];
}

/** Hears of durable lines, and with `undefined` of the store's end. */
export type Listener = (runs: readonly Run[] | undefined) => void;

const MAINTENANCE_MS = 60_000;
/** A head is flushed at this age, so that retention reaches the lines of a quiet store. */
const MAX_HEAD_AGE_MS = 3_600_000;
/** Two heads with two bytes for each character then take a quarter of the heap. */
const HEAP_HEAD_BYTES = heapLimitBytes() / 16;
const RATE_SECONDS = 5;

export class Store {
  readonly contents: Contents;
  readonly listeners: Set<Listener> = new Set();
  readonly #folder: Folder | undefined;
  readonly #admission: Admission;
  readonly #batchIds = new BatchIds();
  /** Changes to the log and the head. */
  readonly #writes = new Mutex();
  /** Changes to existing segments. */
  readonly #rewrites = new Mutex();
  bytesWritten = 0;
  readonly #counts = { linesWritten: 0, linesRefused: 0, duplicateBatches: 0 };
  /** The lines that were stored in each of the last seconds. */
  readonly #recent = new Map<number, number>();
  /** The batches with an ID that are on their way to the disk. */
  readonly #pending = new Map<string, Promise<void>>();
  /** The streams of waiting batches that the head does not have yet, and their number by source. */
  readonly #pendingStreams = new Set<string>();
  readonly #pendingBySource = new Map<string, number>();
  #group: { batches: Batch[]; done: Promise<void> } | undefined;
  #wal: LogWriter | undefined;
  #walNumber = 1;
  /** Higher than the durable one after a failed write, whose lines a crash could still bring back. */
  #lastSequence = 0;
  #flushing: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isFull = false;
  #hasLoggedRefusal = false;
  #closed: Promise<void> | undefined;

  private constructor(readonly settings: Settings, folder: Folder | undefined) {
    this.#folder = folder;
    this.contents = new Contents(folder ?? new MemorySegments(), settings);
    this.#admission = new Admission(settings.limits, settings.retentionMsOf, settings.clock);
  }

  static async open(fs: FileSystem, path: string | undefined, settings: Settings): Promise<Store> {
    requireCodec(settings.codec);
    let folder: Folder | undefined;
    try {
      folder = path === undefined ? undefined : await Folder.open(fs, path, settings);
      const store = new Store(settings, folder);
      if (folder) await store.#recover(folder);
      store.#timer = settings.clock.every(MAINTENANCE_MS, () => void store.#maintain()).unref();
      return store;
    } catch (error) {
      folder?.close();
      if (!isDiskFull(error)) throw error;
      throw new LogsError("full", `Cannot open the log store in ${path}: the disk is full`);
    }
  }

  /** A file beside the lines; none for a store in memory. */
  stateFile<State>(name: string): StateFile<State> | undefined {
    return this.#folder?.stateFile(name);
  }

  async #recover(folder: Folder): Promise<void> {
    const { contents } = this, numbers = folder.list("seg"), flushed = numbers.at(-1) ?? 0;
    const { repair, log } = this.settings;
    for (const number of numbers) {
      const size = folder.sizeOf(number);
      const segment = Segment.open(folder, number, size, (labels) => contents.streamOf(labels));
      if (!segment && repair) {
        contents.report("warn", "removed an unreadable segment", { file: folder.nameOf(number) });
        folder.keepCopy(number, "seg");
        folder.remove(number);
      } else if (!segment) {
        const reason = `${folder.nameOf(number)} is unreadable: ${repairAdvice()}`;
        contents.unreadable.push(reason);
        contents.reportDamage({}, reason);
      } else {
        contents.add(segment);
        contents.sequence = Math.max(contents.sequence, segment.maxSequence);
        const lost = segment.chunks.filter((chunk) =>
          repair && chunk.offset + chunkSize(chunk) > size
        );
        if (lost.length > 0) folder.keepCopy(number, "seg");
        await contents.rewrite(segment, new Map(lost.map((chunk) => [chunk, undefined])));
      }
    }
    folder.removeWalsUpTo(flushed);
    const logs = folder.list("wal");
    let lastBytes = 0;
    let hasHoles = false;
    for (const number of logs) {
      const bytes = folder.readWal(number), name = folder.nameOf(number, "wal");
      const { end, damaged } = replay(bytes, (record) => {
        if ("runs" in record) return this.#apply(record);
        contents.sequence = Math.max(contents.sequence, record.sequence);
        for (const [agent, ids] of record.batchIds) {
          for (const id of ids) this.#batchIds.add(agent, id);
        }
      });
      // A power cut may also leave holes, but only among the batches that were never acknowledged.
      const lossAt = [...damaged, ...end < bytes.length ? [end] : []]
        .find((offset) => folder.hasAcknowledged(number, offset));
      if (lossAt !== undefined && !repair) throw folder.damageError(number, lossAt);

      hasHoles ||= damaged.length > 0;
      for (const offset of damaged) {
        contents.reportDamage({}, `a batch is missing: ${name} is damaged at offset ${offset}`);
      }
      if (end < bytes.length) logTornTail(log, name, bytes.length - end);
      const cutsLines = end < bytes.length && repair;
      if (damaged.length > 0 || cutsLines) folder.keepCopy(number, "wal");
      if (number !== logs.at(-1)) folder.noteWal(number, end);
      contents.head.closedWalBytes += lastBytes;
      lastBytes = end;
    }
    this.#lastSequence = contents.sequence;
    this.#walNumber = logs.at(-1) ?? flushed + 1;
    this.#wal = logs.length > 0
      ? folder.continueWal(this.#walNumber, lastBytes)
      : await folder.createWal(this.#walNumber, this.#checkpoint());
    folder.noteWal(this.#walNumber, this.#wal.size());
    // The holes now count as acknowledged, and would stop the next start.
    if (hasHoles) await this.flush();
  }

  #checkpoint(): Uint8Array {
    return encodeCheckpoint({ sequence: this.#lastSequence, batchIds: this.#batchIds.list() });
  }

  #apply({ runs, agent, id }: Batch): void {
    const { contents } = this, nowMs = this.settings.clock.now();
    for (const { labels, entries } of runs) {
      contents.head.add(contents.streamOf(labels), entries, nowMs);
      contents.sequence = Math.max(contents.sequence, entries.at(-1)!.sequence);
    }
    this.#batchIds.add(agent, id);
  }

  /**
   * Stores the valid lines of a batch, and resolves when they are durable.
   *
   * @throws {LogsError} With the code `rate_limited`, `full` or `closed`. Then nothing was stored,
   * unless it has `isOutcomeUnknown`.
   */
  async append(batch: Batch): Promise<Receipt> {
    this.contents.checkOpen();
    const { agent, id, refusesFuture } = batch;
    const key = `${agent}\n${id}`, earlier = this.#pending.get(key);
    const { runs, refusals } = this.#admission.sort(
      batch.runs,
      this.settings.discoverLabels,
      refusesFuture,
    );
    if (earlier || this.#batchIds.has(agent, id)) {
      await earlier;
      this.#counts.duplicateBatches++;
      // The sender has missed the first response, and must still learn which lines were refused.
      return { lines: 0, isDuplicate: true, refusals };
    }
    if (runs.length > 0) {
      const added = this.#newStreams(runs);
      this.#admission.charge(runs);
      this.#countPending(added, 1);
      const done = this.#enqueue({ ...batch, runs });
      if (id !== "") this.#pending.set(key, done);
      try {
        await done;
      } finally {
        this.#pending.delete(key);
        this.#countPending(added, -1);
      }
    }
    for (const { entries, reason } of refusals) this.countRefused(entries.length, reason);
    const lines = runs.reduce((sum, { entries }) => sum + entries.length, 0);
    return { lines, isDuplicate: false, refusals };
  }

  /** Counts lines that are lost for good. The log gets the first reason of each minute. */
  countRefused(lines: number, reason: string): void {
    this.#counts.linesRefused += lines;
    if (!this.#hasLoggedRefusal) this.contents.report("warn", "refused lines", { reason });
    this.#hasLoggedRefusal = true;
  }

  #countPending(streams: ReadonlyMap<string, string>, change: 1 | -1): void {
    for (const [key, source] of streams) {
      const count = (this.#pendingBySource.get(source) ?? 0) + change;
      if (count > 0) this.#pendingBySource.set(source, count);
      else this.#pendingBySource.delete(source);
      if (change > 0) this.#pendingStreams.add(key);
      else this.#pendingStreams.delete(key);
    }
  }

  /** The streams that a batch adds to the head. @throws {LogsError} If they are too many. */
  #newStreams(runs: readonly Run[]): Map<string, string> {
    const { streams, head } = this.contents,
      { maxStreams, maxStreamsPerSource } = this.settings.limits;
    const added = new Map<string, string>();
    const bySource = new Map<string, number>();
    let total = streams.size + this.#pendingStreams.size;
    for (const { labels } of runs) {
      const key = labelsKey(labels), known = streams.get(key);
      if (head.streams.has(known!) || added.has(key) || this.#pendingStreams.has(key)) continue;
      const source = sourceOf(labels),
        count = (bySource.get(source) ?? this.#pendingBySource.get(source) ?? 0) + 1;
      const limit = count + (head.sources.get(source) ?? 0) > maxStreamsPerSource
        ? "maxStreamsPerSource"
        : !known && ++total > maxStreams && "maxStreams";
      if (limit) {
        throw new LogsError(
          "rate_limited",
          `maximum active stream limit exceeded when trying to create stream ${
            formatLabels(labels)
          }` +
            `; move values such as IDs from labels into the line, or raise ${limit}`,
        );
      }
      bySource.set(source, count);
      added.set(key, source);
    }
    return added;
  }

  #enqueue(batch: Batch): Promise<void> {
    if (!this.#group) {
      const batches: Batch[] = [];
      const done = this.#writes.run(async () => {
        this.#group = undefined;
        try {
          await this.#commit(batches);
          this.#isFull = false;
        } catch (error) {
          this.#noteFailure(error);
          throw error;
        }
      });
      this.#group = { batches, done };
    }
    this.#group.batches.push(batch);
    return this.#group.done;
  }

  #noteFailure(error: unknown): void {
    // The inventory has logged that, once.
    if (this.failure !== undefined) return;
    const wasFull = this.#isFull;
    this.#isFull = error instanceof LogsError && error.code === "full";
    if (!this.#isFull) this.contents.report("error", "cannot write to the log store", { error });
    else if (!wasFull) {
      this.contents.report("error", "refusing new lines", { reason: (error as Error).message });
    }
  }

  get #storageBytes(): number {
    const { heads, segmentBytes } = this.contents;
    const sizeOf = (head: Head) => this.#folder ? head.closedWalBytes : head.memoryBytes;
    return heads.reduce(
      (sum, head) => sum + sizeOf(head),
      segmentBytes + (this.#wal?.size() ?? 0),
    );
  }

  async #makeRoom(): Promise<void> {
    const { contents } = this, { limits, retentionBytes, capacityBytes } = this.settings;
    // Evictions take whole segments, so a small store needs small ones.
    if (
      contents.head.memoryBytes >=
        Math.min(limits.maxHeadBytes, HEAP_HEAD_BYTES, retentionBytes / 4)
    ) {
      await this.#freeze();
      this.#flushFrozen().catch((error) => this.#noteFailure(error));
    }
    if (this.#storageBytes >= retentionBytes) await this.#flushFrozen();
    while (this.#storageBytes >= retentionBytes) {
      if (!contents.evict("the store has reached retentionBytes")) break;
    }

    if (this.#storageBytes >= capacityBytes) await this.#flushFrozen();
    if (this.#storageBytes < capacityBytes) return;
    throw new LogsError(
      "full",
      "Cannot store lines: the store in memory is full; give it a folder, or set retentionBytes " +
        "(--retention-size) to drop the oldest lines",
    );
  }

  async #commit(given: readonly Batch[]): Promise<void> {
    this.#folder?.checkPresent(false);
    await this.#makeRoom();
    const batches = withoutRepeats(this.contents, given);
    if (batches.length === 0) return;
    const runs = batches.flatMap((batch) => batch.runs), before = this.#lastSequence;
    invariant(before >= this.contents.sequence, "no sequence number is used twice");
    for (const { entries } of runs) {
      for (const entry of entries) entry.sequence = ++this.#lastSequence;
    }
    if (this.#wal) {
      await this.#writeToLog(this.#wal, batches.map(encodeBatch));
      this.#folder!.noteWal(this.#walNumber, this.#wal.size());
    }
    for (const batch of batches) this.#apply(batch);
    for (const { entries } of runs) {
      for (const { line } of entries) this.bytesWritten += line.length;
    }
    const lines = this.#lastSequence - before, second = this.#second;
    this.#counts.linesWritten += lines;
    this.#recent.set(second, (this.#recent.get(second) ?? 0) + lines);
    for (const old of this.#recent.keys()) {
      if (old < second - RATE_SECONDS) this.#recent.delete(old);
    }
    for (const listener of this.listeners) listener(runs);
  }

  async #writeToLog(wal: LogWriter, records: readonly Uint8Array[]): Promise<void> {
    try {
      await this.contents.withRoom(() => writeRecords(wal, records));
    } catch (cause) {
      if (!wal.failure) throw cause;

      // The records could not be taken back, so a restart may find them.
      const code = cause instanceof LogsError ? cause.code : "unavailable";
      throw new LogsError(code, (cause as Error).message, { cause, isOutcomeUnknown: true });
    }
  }

  get #second(): number {
    return Math.floor(this.settings.clock.monotonic() / 1000);
  }

  /** Starts a new head and a new log. It waits for the previous flush, which slows writers down. */
  async #freeze(): Promise<void> {
    const { contents } = this, folder = this.#folder;
    await this.#flushFrozen();
    if (contents.head.lines === 0) return;
    if (folder) {
      const next = await contents.withRoom(() =>
        folder.createWal(this.#walNumber + 1, this.#checkpoint())
      );
      contents.head.closedWalBytes += this.#wal!.size();
      this.#wal!.close();
      this.#wal = next;
    }
    contents.frozen = { head: contents.head, number: this.#walNumber++ };
    contents.head = new Head();
  }

  #flushFrozen(): Promise<void> {
    const { frozen } = this.contents;
    if (!frozen) return this.#flushing ?? Promise.resolve();
    return this.#flushing ??= this.contents.flushFrozen()
      .then(() => this.#folder?.removeWalsUpTo(frozen.number))
      .finally(() => this.#flushing = undefined);
  }

  /** Moves all lines so far into segments. */
  async flush(): Promise<void> {
    await this.#writes.run(() => this.#freeze());
    await this.#flushFrozen();
    // A log that an earlier flush failed to remove would be replayed once a deletion has removed its segment.
    this.#folder?.removeWalsUpTo(this.#folder.list("seg").at(-1) ?? 0);
  }

  /** Runs a change to the segments, while no other runs. */
  rewrite<Result>(change: () => Promise<Result>): Promise<Result> {
    return this.#rewrites.run(async () => {
      this.contents.checkOpen();
      try {
        return await change();
      } finally {
        this.contents.sweepStreams();
      }
    });
  }

  async #maintain(): Promise<void> {
    const { contents } = this;
    this.#admission.forgetIdleSources();
    this.#hasLoggedRefusal = false;
    try {
      await this.rewrite(async () => {
        await contents.expire();
        const isOld = this.settings.clock.now() - contents.head.startedMs >= MAX_HEAD_AGE_MS;
        await (isOld ? this.flush() : this.#flushFrozen());
      });
    } catch (error) {
      if (!contents.isClosed) this.#noteFailure(error);
    }
  }

  /** The reason for which the store takes no more lines until it is opened again. */
  get failure(): string | undefined {
    return this.#folder?.failure();
  }

  stats(): LogStoreStats {
    const { heads, segments, streams, counts } = this.contents, second = this.#second;
    let lines = heads.reduce((sum, head) => sum + head.lines, 0), chunks = 0, recent = 0;
    for (const segment of segments) {
      lines += segment.lines;
      chunks += segment.chunks.length;
    }
    for (const [at, count] of this.#recent) if (at > second - RATE_SECONDS) recent += count;
    const periodSeconds = this.settings.clock.monotonic() / 1000 - second + RATE_SECONDS - 1;
    return {
      lines,
      streams: streams.size,
      chunks,
      storageBytes: this.#storageBytes,
      linesPerSecond: Math.round(recent / periodSeconds),
      ...this.#counts,
      ...counts,
      tails: this.listeners.size,
      isFull: this.#isFull,
      ...this.failure !== undefined && { failure: this.failure },
    };
  }

  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(): Promise<void> {
    this.contents.isClosed = true;
    this.#timer?.cancel();
    await this.#rewrites.run(() => {});
    try {
      await (this.#folder ? this.flush() : this.#writes.run(() => this.#flushFrozen()));
    } catch (error) {
      // The log still has every line.
      this.#noteFailure(error);
    }
    for (const listener of this.listeners) listener(undefined);
    this.listeners.clear();
    this.#wal?.close();
    this.#folder?.close();
  }
}

/** The storage of a database: the head in memory and, with a folder, its log and blocks. */
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { logEntry } from "../../../_internal/log.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { microtask, type Timer } from "../../../_internal/time.ts";
import {
  HeapAllowance,
  histogramBytes,
  type LabelList,
  type Matcher,
  type NativeHistogram,
  type Samples,
  type SeriesSource,
  StateFile,
  TimeSeriesError,
  type TimeSeriesErrorCode,
  WRITING_BYTES,
} from "../../series/internal.ts";
import { Failures } from "../_failures.ts";
import type { Settings } from "../options.ts";
import type { Cardinality, TimeSeriesStats } from "../stats.ts";
import { overlaps } from "./_block.ts";
import { cardinalityOf } from "./_cardinality.ts";
import { copyDatabase } from "./_copy.ts";
import { DeletedEnds } from "./_deleted_ends.ts";
import { Folder, LATE_HINT } from "./_folder.ts";
import { Head } from "./_head.ts";
import type { HeadSeries } from "./_head_series.ts";
import { ImportBatch } from "./_import.ts";
import { saveLateSamples } from "./_late_samples.ts";
import { WriteAheadLog } from "./log.ts";
import { type Host, Maintenance, samplesOf, spansOf, trimHead, windowOf } from "./_maintenance.ts";
import { recover } from "./_recovery.ts";
import type { Interval } from "./sample_edits.ts";
import { isOutdated } from "./_summary_blocks.ts";
import { type Sender, undoBatch } from "./_undo.ts";
import { Retention, View } from "./view.ts";
import {
  histogramFault,
  labelsFault,
  MAX_TIME_MS,
  type Refusal,
  refusal,
  seriesLimitFault,
} from "./admission.ts";

export type { Refusal, Sender };

const MAINTENANCE_EVERY_MS = 60_000;
/** A batch is written before it grows beyond this. */
const BATCH_BYTES = 1 << 20;
const SERIES_BYTES = 1000;

/** The labels of a series. Whoever keeps the object saves looking them up at the next append. */
export interface SeriesRef {
  readonly labels: LabelList;
  found?: HeadSeries | undefined;
}

type Fault = readonly [code: TimeSeriesErrorCode, reason: string];

const NO_MEMORY: Fault = ["full", "there is no more memory for recent samples"];

function toError(error: unknown): unknown {
  return isDiskFull(error)
    ? new TimeSeriesError("full", "Cannot write samples: the disk is full", { cause: error })
    : error;
}

export class Store implements SeriesSource, Host {
  readonly head: Head = new Head();
  readonly failures: Failures = new Failures();
  readonly signal: AbortSignal;
  minValidMs: number = -MAX_TIME_MS;
  readonly #closing = new AbortController();
  readonly wal: WriteAheadLog | undefined;
  readonly #maintenance: Maintenance | undefined;
  readonly #readers = new Set<Promise<void>>();
  /** The end of the work that must not overlap: maintenance, deletions, imports and copies. */
  #work: Promise<unknown> = Promise.resolve();
  readonly #forSeries = new HeapAllowance();
  readonly #forHistograms = new HeapAllowance();
  /** The latest time of a sample that was refused for lack of room. */
  #crowdedOutMs = -Infinity;
  #timer: Timer | undefined;
  #closed: Promise<void> | undefined;
  #isCommitDue = false;
  /** Whether the log has samples that it could not write. No more are taken until it can. */
  #isStuck = false;
  /** The one whose samples the batch has. Those of others are kept after a failure, for the next try. */
  #sender: Sender | undefined;
  #appendedSamples = 0;
  #refusedSamples = 0;
  #deletedEnds: DeletedEnds | undefined;

  private constructor(
    readonly files: FileSystem,
    readonly folder: Folder | undefined,
    readonly settings: Settings,
  ) {
    this.signal = this.#closing.signal;
    this.wal = folder && new WriteAheadLog(folder.files, `${folder.path}/wal`, folder);
    this.head.onForget = (series) => this.wal?.retire(series);
    this.#maintenance = folder && new Maintenance(this, folder, this.wal!);
  }

  static async open(
    files: FileSystem,
    path: string | undefined,
    settings: Settings,
  ): Promise<Store> {
    const folder = path === undefined ? undefined : new Folder(files, path, settings),
      store = new Store(files, folder, settings);
    try {
      folder?.load();
      if (folder && await recover(folder, store.wal!, store, settings)) {
        await saveLateSamples(store.head, folder);
      }
      folder?.removeDerived();
    } catch (error) {
      folder?.close();
      throw toError(error);
    }
    store.minValidMs = Math.max(store.minValidMs, folder?.headMinMs ?? -Infinity);
    store.#scheduleMaintenance();
    return store;
  }

  #scheduleMaintenance(): void {
    this.#timer = this.settings.clock.after(MAINTENANCE_EVERY_MS, async () => {
      await this.compact().catch((error) =>
        this.signal.aborted || this.#report("cannot compact the time-series database", error)
      );
      if (!this.signal.aborted && !this.folder?.failure()) this.#scheduleMaintenance();
    }).unref();
  }

  #report(message: string, error: unknown): void {
    this.settings.log(logEntry("error", message, { error }, this.settings.clock));
  }

  #checkOpen(): void {
    if (this.signal.aborted) throw this.signal.reason;
  }

  /** Samples without room count too. Otherwise time would stand still in a full head, and never empty it. */
  get newestMs(): number {
    return Math.max(this.head.maxMs, this.#crowdedOutMs);
  }

  /** Never after the newest sample, so that a clock that jumps ahead expires nothing. */
  get nowMs(): number {
    const newestMs = (this.folder?.blocks ?? []).reduce(
      (newest, { interval }) => Math.max(newest, interval[1]),
      this.newestMs,
    );
    return Math.min(newestMs, this.settings.clock.now());
  }

  get #retention(): Retention {
    return new Retention(this.nowMs, this.settings.retentionMs, this.settings.rules);
  }

  /** Stores each sample that it can. Returns the first reason for which it refused one. */
  append(ref: SeriesRef, samples: Samples, sender?: Sender): Refusal | undefined {
    this.#checkOpen();
    // It comes first, since undoing a batch can remove the series.
    const roomFault = this.#roomFault(samples, sender);
    const { head } = this, batch = this.wal?.batch;
    let series = ref.found?.isRemoved === false ? ref.found : head.find(ref.labels),
      refused: Refusal | undefined;
    const common = roomFault ?? (series ? undefined : this.#seriesFault(ref.labels));
    const latestMs = Math.min(this.settings.clock.now() + this.settings.maxFutureMs, MAX_TIME_MS);
    for (let i = 0; i < samples.length; i++) {
      const fault = common ?? this.#sampleFault(series, samples, i, latestMs);
      if (fault === "equal") continue;
      if (fault) {
        (refused ??= refusal(...fault, ref.labels)).count++;
        this.#refusedSamples++;
        if (fault === common && fault[0] !== "bad_data" && samples.times[i]! <= latestMs) {
          this.#crowdedOutMs = Math.max(this.#crowdedOutMs, samples.times[i]!);
        }
        continue;
      }
      if (!series) {
        series = head.restore(ref.labels, this.wal?.formerIds.take(ref.labels) ?? head.nextId);
        batch?.series(series.id, series.labels);
      }
      head.add(series, samples, i);
      batch?.sample(series.id, samples, i);
      this.#appendedSamples++;
    }
    ref.found = series;
    if (batch && !this.#isCommitDue) this.#commitSoon();
    return refused;
  }

  #roomFault(samples: Samples, sender?: Sender): Fault | undefined {
    if (this.head.sizeBytes > this.settings.limits.maxHeadBytes) return NO_MEMORY;
    if (samples.histograms) {
      const sizeBytes = samples.histograms.reduce(
        (sum, one) => sum + (one ? histogramBytes(one) : 0),
        0,
      );
      // With less to spare than new series need, so that those are refused first.
      if (!this.#forHistograms.take(sizeBytes, 0.75 * this.#writingBytes)) return NO_MEMORY;
    }
    const joinsBatch = sender === this.#sender && sender?.failure === undefined;
    if (joinsBatch && !this.#isStuck && (this.wal?.batch.sizeBytes ?? 0) < BATCH_BYTES) return;
    try {
      if (sender?.failure !== undefined) throw sender.failure;
      this.commit();
      this.#sender = sender;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      return ["full", "the disk is full"];
    }
  }

  #seriesFault(labels: LabelList): Fault | undefined {
    const { limits } = this.settings, malformed = labelsFault(labels, limits);
    if (malformed) return ["bad_data", malformed];
    const excessive = seriesLimitFault(this.head, labels, limits);
    if (excessive) return ["too_many_series", excessive];
    const sizeBytes = labels.reduce((sum, text) => sum + 2 * text.length, SERIES_BYTES);
    return this.#forSeries.take(sizeBytes, this.#writingBytes)
      ? undefined
      : ["too_many_series", "there is no more memory for new series"];
  }

  /** The memory that it takes to write the head as a block, or to query all of it. */
  get #writingBytes(): number {
    return WRITING_BYTES * this.head.series.size;
  }

  #sampleFault(
    series: HeadSeries | undefined,
    samples: Samples,
    index: number,
    latestMs: number,
  ): Fault | "equal" | undefined {
    const timeMs = samples.times[index]!, histogram = samples.histograms?.[index];
    if (!(timeMs <= latestMs)) {
      return ["out_of_bounds", `out of bounds: timestamp ${timeMs} is too far in the future`];
    }
    if (timeMs < this.minValidMs) {
      return [
        "out_of_bounds",
        `out of bounds: timestamp ${timeMs} is too old to append, and must be imported`,
      ];
    }
    const malformed = histogram && histogramFault(histogram);
    if (malformed) return ["bad_data", malformed];
    if (!series || timeMs > series.maxMs) return undefined;
    const stored = series.compare(samples, index);
    if (stored === "equal") return stored;
    if (stored === "different") {
      return ["duplicate_sample", `duplicate sample for timestamp ${timeMs}`];
    }
    if (
      timeMs >= Math.min(this.head.maxMs, this.settings.clock.now()) - this.settings.lateWindowMs
    ) return undefined;
    return [
      "out_of_bounds",
      `too old sample: timestamp ${timeMs} is outside the window for late samples`,
    ];
  }

  #commitSoon(): void {
    this.#isCommitDue = true;
    microtask(() => {
      this.#isCommitDue = false;
      try {
        if (!this.#isStuck && !this.signal.aborted) this.commit();
      } catch (error) {
        if (!this.folder?.failure()) this.#report("cannot write to the write-ahead log", error);
      }
    });
  }

  /** Hands all samples so far to the operating system, so that they survive the end of the process. */
  commit(): void {
    this.#checkOpen();
    try {
      this.#isStuck = true;
      this.folder?.checkPresent();
      this.wal?.write();
      this.#isStuck = false;
    } catch (error) {
      if (this.#sender) this.#undo(this.#sender, toError(error));
      throw toError(error);
    }
  }

  #undo(sender: Sender, failure: unknown): void {
    const before = sender.undoneFloats + sender.undoneHistograms, log = this.wal!;
    if (log.batch.sizeBytes === 0) return;
    undoBatch(this.head, log.batch, sender);
    log.batch.clear();
    sender.failure = failure;
    const count = sender.undoneFloats + sender.undoneHistograms - before;
    this.#appendedSamples -= count;
    this.#refusedSamples += count;
  }

  /** Resolves when all samples so far are on disk. */
  async sync(): Promise<void> {
    this.commit();
    await this.wal?.sync();
  }

  reader(): View {
    this.#checkOpen();
    const { folder, head } = this,
      blocks = folder?.raw ?? [],
      { promise, resolve } = Promise.withResolvers<void>();
    const levelTtlsMs = this.settings.levels;
    const levels = new Map(
      [...levelTtlsMs.keys()].map((
        resolutionMs,
      ) => [resolutionMs, folder!.downsampled(resolutionMs)]),
    );
    const outdated = new Set(
      [...levels.values()].flat().filter((block) => isOutdated(block, blocks, head)),
    );

    const release = () => void (this.#readers.delete(promise) && resolve());
    this.#readers.add(promise);
    const retention = this.#retention;
    return new View({ head, blocks, levels, levelTtlsMs, outdated, retention, release });
  }

  async readersGone(): Promise<void> {
    await Promise.all(this.#readers);
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#work.then(() => {
      this.#checkOpen();
      this.folder?.checkPresent(true);
      return work();
    }).catch((error) => Promise.reject(toError(error)));
    this.#work = result.catch(() => {});
    return result;
  }

  compact(): Promise<void> {
    return this.#inTurn(async () => {
      this.#deletedEnds?.save();
      const run = () => this.#maintenance!.run();
      if (this.#maintenance) return await this.failures.watch("compactions_failed", run);
      const retention = this.#retention;
      if (retention.ttlMs < Infinity || retention.rules.length > 0) {
        await trimHead(this.head, (labels) => retention.firstMs(labels));
      }
    });
  }

  /** The newest deleted sample of each metric. */
  get deletedEnds(): DeletedEnds {
    return this.#deletedEnds ??= new DeletedEnds(this.stateFile("deleted.json"), (path, reason) => {
      const { log, clock } = this.settings;
      log(logEntry("warn", "set aside the damaged times of deletions", { path, reason }, clock));
    });
  }

  /** Yields each series whose last sample in the head or in a block is in the interval, with its time. */
  *#endsIn(matchers: readonly Matcher[], interval: Interval): Generator<[LabelList, number]> {
    for (const { labels, maxMs } of this.head.select(matchers, interval)) {
      if (maxMs <= interval[1]) yield [labels, maxMs];
    }
    for (const block of this.folder?.raw ?? []) {
      if (!overlaps(block.interval, interval)) continue;
      for (const { labels, chunks } of block.select(matchers, interval)) {
        const maxMs = chunks.at(-2)!;
        if (maxMs <= interval[1]) yield [labels, maxMs];
      }
    }
  }

  /** Adds the tombstones of series to the log's batch, under each number that the log has for them. */
  #logDeletion(found: readonly HeadSeries[], [minMs, maxMs]: Interval): void {
    const { wal } = this;
    if (wal === undefined) return;
    const add = (id: number, series: HeadSeries) =>
      wal.batch.tombstone(id, [Math.max(minMs, series.minMs), Math.min(maxMs, series.maxMs)]);

    for (const series of found) add(series.id, series);
    const deleted = new Set(found);
    for (const [id, labels] of wal.aliases) {
      const series = this.head.find(labels);
      if (series && series.id !== id && deleted.has(series)) add(id, series);
    }
  }

  delete(selectors: readonly (readonly Matcher[])[], interval: Interval): Promise<void> {
    return this.#inTurn(async () => {
      for (const matchers of selectors) {
        const keptFromMs = this.nowMs - this.settings.retentionMs;
        this.deletedEnds.record(this.#endsIn(matchers, interval), keptFromMs);

        // Summaries first: a crash in between then leaves none of deleted samples.
        const blocks = this.folder?.blocks.filter((block) => overlaps(block.interval, interval)) ??
            [],
          raw = new Set(this.folder?.raw);
        for (const block of blocks.sort((a, b) => Number(raw.has(a)) - Number(raw.has(b)))) {
          this.folder!.delete(block, matchers, interval);
          await turnIfDue(64);
        }
        // A batch is replayed with its tombstones last, so samples must not share one with them.
        this.commit();
        const found = this.head.select(matchers, interval);
        this.#logDeletion(found, interval);
        try {
          this.wal?.write();
        } catch (error) {
          this.wal!.batch.clear();
          throw error;
        }
        for (const series of found) this.head.delete(series, interval);
        this.head.sweep();
        await this.sync();
      }
      // Last, so that it never takes the room that the deletion needs.
      this.#deletedEnds?.save();
    });
  }

  /** A second value for one time fails its batch, unless `onDuplicate` takes it; then it is not counted. */
  async import<Item>(
    items: Iterable<Item> | AsyncIterable<Item>,
    read: (item: Item) => [LabelList, number, number | NativeHistogram],
    onDuplicate?: (refused: Refusal) => void,
  ): Promise<number> {
    this.#checkOpen();
    const refuse = (code: TimeSeriesErrorCode, reason: string | undefined, labels: LabelList) => {
      if (reason) throw new TimeSeriesError(code, refusal(code, reason, labels).message);
    };
    let count = 0;
    const batch = new ImportBatch(
      (labels) => refuse("bad_data", labelsFault(labels, this.settings.limits), labels),
      (refused) => {
        if (!onDuplicate) throw new TimeSeriesError(refused.code, refused.message);
        onDuplicate(refused);
        count--;
      },
    );
    const latestMs = Math.min(this.settings.clock.now() + this.settings.maxFutureMs, MAX_TIME_MS),
      retention = this.#retention;
    for await (const item of items) {
      const [labels, timeMs, value] = read(item),
        isOld = timeMs < Math.max(retention.firstMs(labels), -MAX_TIME_MS);
      if (isOld || timeMs > latestMs) {
        refuse(
          "out_of_bounds",
          `out of bounds: timestamp ${timeMs} is ${
            isOld ? "older than the retention" : "too far in the future"
          }`,
          labels,
        );
      }
      if (typeof value !== "number") refuse("bad_data", histogramFault(value), labels);
      batch.add(labels, timeMs, value);
      count++;
      const pause = batch.isFull ? this.#inTurn(() => this.#write(batch)) : turnIfDue();
      if (pause) await pause;
    }
    await this.#inTurn(() => this.#write(batch));
    return count;
  }

  async #write(batch: ImportBatch): Promise<void> {
    const { folder, head, signal } = this,
      all = batch.take(),
      starts = new Set<number>(),
      spanMs = spansOf(this.settings)[0]!;
    for (const { labels, samples } of all) {
      if (folder) {
        for (const timeMs of samples.times.subarray(0, samples.length)) {
          starts.add(timeMs - (timeMs % spanMs + spanMs) % spanMs);
        }
        continue;
      }
      const fault = this.#roomFault(samples) ??
        (head.find(labels) ? undefined : this.#seriesFault(labels));
      if (fault) throw new TimeSeriesError(fault[0], refusal(...fault, labels).message);
      const series = head.find(labels) ?? head.create(labels);
      for (let i = 0; i < samples.length; i++) {
        if (samples.times[i]! > series.maxMs || series.compare(samples, i) === "absent") {
          head.add(series, samples, i);
        }
      }
      await turnIfDue(samples.length / 16);
    }
    for (const startMs of starts) {
      await folder!.write("", {
        series: samplesOf(all, windowOf(startMs, spanMs)),
        compaction: { level: 1, hints: [LATE_HINT] },
        signal,
      });
    }
  }

  copyTo(target: string, kind: "snapshot" | "export"): Promise<void> {
    return this.#inTurn(() => copyDatabase(this, target, kind));
  }

  /** A file beside the samples; none for a database in memory. */
  stateFile<State>(name: string): StateFile<State> | undefined {
    return this.folder && new StateFile(this.folder.files, this.folder.path, name);
  }

  /** Set after a failed fsync. Nothing is acknowledged until the database is opened again. */
  get syncFailure(): string | undefined {
    const error = this.wal?.failure;
    return error ? `cannot sync the write-ahead log: ${messageOf(error)}` : undefined;
  }

  stats(): TimeSeriesStats {
    const { series, sizeBytes, minMs, maxMs } = this.head, blocks = this.folder?.blocks ?? [];
    const failure = this.folder?.failure() ?? this.syncFailure;
    return {
      headSeries: series.size,
      headChunks: [...series.values()].reduce((sum, { chunkCount }) => sum + chunkCount, 0),
      headBytes: sizeBytes,
      headMinMs: minMs <= maxMs ? minMs : undefined,
      headMaxMs: minMs <= maxMs ? maxMs : undefined,
      blocks: blocks.length,
      blockBytes: blocks.reduce((sum, block) => sum + block.sizeBytes, 0),
      appendedSamples: this.#appendedSamples,
      refusedSamples: this.#refusedSamples,
      ...failure !== undefined && { failure },
    };
  }

  cardinality(limit: number): Cardinality {
    return cardinalityOf(this.head, limit);
  }

  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(): Promise<void> {
    this.#closing.abort(new TimeSeriesError("closed", "Cannot use the database: it is closed"));
    this.#timer?.cancel();
    try {
      await this.#work;
      await this.readersGone();
      if (this.folder?.failure(true)) return;
      this.wal?.write();
      await this.wal?.sync();
      if (this.folder === undefined) return;
      if (this.#deletedEnds?.save() === false) {
        const { log, clock } = this.settings;
        log(logEntry("warn", "cannot write the times of deletions: the disk is full", {}, clock));
      }
      await saveLateSamples(this.head, this.folder).catch((error) =>
        this.#report("cannot write late samples as a block", error)
      );
    } catch (error) {
      throw toError(error);
    } finally {
      this.wal?.close();
      this.folder?.close();
    }
  }
}

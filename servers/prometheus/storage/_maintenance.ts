/** The work on blocks: cutting them from the head, downsampling, retention, merging and packing. */
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { heapGuard } from "../../../_internal/memory.ts";
import { type LabelList, Samples, WRITING_BYTES } from "../../series/internal.ts";
import type { Failures } from "../_failures.ts";
import type { Settings } from "../options.ts";
import { type Block, overlaps } from "./_block.ts";
import type { BlockContent } from "./_block_writer.ts";
import { toChunks } from "./chunks.ts";
import { type Folder, LATE_HINT, LEVEL_FOLDERS, PACKED } from "./_folder.ts";
import type { Head } from "./_head.ts";
import type { WriteAheadLog } from "./log.ts";
import { Packer, toSummaryChunk } from "./_packed_chunk.ts";
import type { Interval } from "./sample_edits.ts";
import { notSummarized } from "./_summarize.ts";
import {
  hasLostSources,
  isOutdated,
  isPartial,
  PARTIAL_HINT,
  sourcesOf,
} from "./_summary_blocks.ts";
import { Retention, View, type ViewSeries } from "./view.ts";

const HOUR_MS = 3_600_000, DAY_MS = 24 * HOUR_MS;
/** The lengths of blocks, as in Prometheus. Each begins at a multiple of its length. */
const SPANS_MS = [2, 6, 18, 54, 162, 486].map((hours) => hours * HOUR_MS);
const MAX_BACKLOG_BYTES = 2 ** 30;

export interface Readable {
  readonly labels: LabelList;
  read(into: Samples, interval: Interval): void;
}

export interface Host {
  readonly settings: Settings;
  readonly head: Head;
  readonly failures: Failures;
  /** The time of the newest sample that was appended. */
  readonly newestMs: number;
  /** The time that ages count back from. */
  readonly nowMs: number;
  readonly signal: AbortSignal;
  /** Samples before this time are refused. */
  minValidMs: number;
  /** Resolves when the queries that run now have ended. */
  readersGone(): Promise<void>;
}

/** The samples of an interval, as the series of a block. */
export function samplesOf(
  all: readonly Readable[],
  interval: Interval,
  isPacked = false,
): BlockContent["series"] {
  return function* (nextPlace) {
    const samples = new Samples(), packer = isPacked ? new Packer() : undefined;
    for (const series of all) {
      samples.clear();
      series.read(samples, interval);
      yield {
        labels: series.labels,
        samples: samples.length,
        chunks: packer?.chunks(samples, nextPlace) ?? toChunks(samples),
      };
    }
  };
}

/** The summaries of a day, as the series of a block. */
function summariesOf(all: readonly ViewSeries[], day: Interval): BlockContent["series"] {
  return function* () {
    for (const series of all) {
      const summaries = series.summaries() ?? [notSummarized(day)];
      yield {
        labels: series.labels,
        samples: summaries.length,
        chunks: summaries.length > 0 ? [toSummaryChunk(summaries)] : [],
      };
    }
  };
}

export function windowOf(timeMs: number, spanMs: number): Interval {
  const startMs = Math.floor(timeMs / spanMs) * spanMs;
  return [startMs, startMs + spanMs - 1];
}

/** The day of summaries that a time belongs to. Like their periods, it includes its end. */
function dayOf(timeMs: number): Interval {
  const [first, last] = windowOf(timeMs - 1, DAY_MS);
  return [first + 1, last + 1];
}

/** The lengths that blocks may have, longest first: at most a tenth of the time that they are kept. */
export function spansOf({ retentionMs }: Settings): number[] {
  return SPANS_MS.filter((spanMs, i) => i === 0 || spanMs <= retentionMs / 10).reverse();
}

/** Whether there is memory to merge blocks, whose series are all listed at once. */
function fitsHeap(blocks: readonly Block[]): boolean {
  const sizeBytes = blocks.reduce(
    (sum, { meta: { stats } }) =>
      sum + 2 * WRITING_BYTES * (stats?.numSeries ?? 0) + 60 * (stats?.numChunks ?? 0),
    0,
  );
  // Small groups always pass, so that a full heap does not let blocks pile up.
  return sizeBytes < 2 ** 20 ||
    (sizeBytes < heapGuard.limitBytes && heapGuard.excessBytes(sizeBytes) === 0);
}

/** Removes samples from the head, in steps between which others can run. */
export async function trimHead(
  head: Head,
  firstMsOf: (labels: LabelList) => number,
): Promise<void> {
  for (const series of [...head.series.values()]) {
    series.remove([-Infinity, firstMsOf(series.labels) - 1]);
    await turnIfDue(8);
  }
  head.sweep();
}

export class Maintenance {
  /** For each block, the longest TTL whose expired series are known to be gone from it. */
  readonly #purged = new WeakMap<Block, number>();

  /** The last segment of the log at the last cut of the head, until the log is truncated. */
  #sealed: number | undefined;

  /** The blocks that the last rewrite has replaced, until their files are gone. */
  #replaced: readonly Block[] = [];

  constructor(readonly host: Host, readonly folder: Folder, readonly log: WriteAheadLog) {}

  /** Retention comes even if writing fails, since it is what makes room on a full disk. */
  async run(): Promise<void> {
    const levels = [...this.host.settings.levels.keys()];
    let unsummarized: Interval[] = [];
    try {
      await this.host.failures.watch("head_truncations_failed", () => this.#cutHead());
      await this.host.failures.watch("wal_truncations_failed", () => this.#truncateLog());
      await this.#removeReplaced(this.#replaced);
      for (const resolutionMs of levels) {
        for (const day of this.#dueDays(resolutionMs)) await this.#downsample(resolutionMs, day);
      }
    } catch (error) {
      // After any other failure, such as closing, expired samples wait for their summaries.
      if (!isDiskFull(error)) unsummarized = levels.flatMap((level) => this.#dueDays(level));
      throw error;
    } finally {
      const isNeeded = ({ interval }: Block) => unsummarized.some((day) => overlaps(day, interval));
      await this.#remove(this.#expired().filter((block) => !isNeeded(block)));
      await this.#remove(this.#excess());
    }

    for (let group; (group = this.#nextGroup());) await this.#merge(group);
    for (const resolutionMs of LEVEL_FOLDERS.keys()) await this.#purgeSummaries(resolutionMs);
  }

  /** The time before which no more samples are expected. */
  get #closedMs(): number {
    const { head, settings } = this.host;
    const newestMs = this.folder.blocks.reduce(
      (newest, { interval }) => Math.max(newest, interval[1]),
      head.maxMs,
    );
    return Math.min(
      head.minMs,
      Math.max(
        this.host.minValidMs,
        Math.min(newestMs, this.host.nowMs) - Math.max(HOUR_MS, settings.lateWindowMs),
      ),
    );
  }

  /** A block is durable before the log forgets its samples, and visible before the head does. */
  async #cutHead(): Promise<void> {
    const { host, folder } = this, { head, settings, signal } = host;
    const limitMs = Math.min(host.newestMs, host.nowMs) - Math.max(HOUR_MS, settings.lateWindowMs),
      before = folder.headMinMs;
    for (
      let interval;
      (interval = spansOf(settings).map((span) => windowOf(head.minMs, span)).find(([, last]) =>
        last < limitMs
      ));
    ) {
      const endMs = interval[1] + 1;
      host.minValidMs = Math.max(host.minValidMs, endMs);
      const view = new View({ head, blocks: [], ignoresHeap: true });
      const series = samplesOf(await view.find([], interval), interval);
      await folder.write("", {
        series,
        interval: [Math.max(head.minMs, interval[0]), interval[1]],
        compaction: { level: 1 },
        signal,
      });
      folder.setHeadMin(Math.max(folder.headMinMs, endMs));
      await host.readersGone();
      await trimHead(head, () => endMs);
    }
    if (folder.headMinMs > before) this.#sealed = this.log.seal();
  }

  /** The log waits for remote write to have sent what it had at the last cut, unless it grows too large. */
  async #truncateLog(): Promise<void> {
    const { log, host: { head, settings, failures } } = this, sealed = this.#sealed;
    if (sealed === undefined) return;
    const isNeeded = [...log.followers.values()].some(({ segment }) => segment <= sealed);
    const limitBytes = Math.min(MAX_BACKLOG_BYTES, settings.retentionBytes / 4);
    if (isNeeded && log.sizeBytes < limitBytes) return;
    const truncate = () => log.truncate(this.folder.headMinMs, sealed, head.series.values());
    await failures.watch("checkpoint_creations_failed", truncate);
    await failures.watch("checkpoint_deletions_failed", () => log.removeObsolete());
    this.#sealed = undefined;
  }

  /** The closed days that have samples, and no summaries that are up to date. */
  #dueDays(resolutionMs: number): Interval[] {
    const { folder, host: { nowMs, settings } } = this;
    const { raw } = folder;
    const closedMs = this.#closedMs;
    const current = folder.downsampled(resolutionMs).filter((block) => !isOutdated(block, raw));
    const seen = new Set(current.map(({ interval }) => interval[0]));

    const days: Interval[] = [];
    for (const { interval: [minMs, maxMs] } of raw) {
      let day = dayOf(Math.ceil(Math.max(minMs, nowMs - settings.levels.get(resolutionMs)!)));
      for (; day[0] <= maxMs && day[1] < closedMs; day = dayOf(day[1] + 1)) {
        if (!seen.has(day[0])) days.push(day);
        seen.add(day[0]);
      }
    }
    return days;
  }

  /** Writes a day's summaries. Existing ones are updated, since their samples may be gone. */
  async #downsample(resolutionMs: number, day: Interval): Promise<void> {
    const { folder, host: { nowMs, settings, signal } } = this;
    const isOfDay = ({ interval }: Block) => overlaps(interval, day);
    const raw = folder.raw.filter(isOfDay);
    const old = folder.downsampled(resolutionMs).filter(isOfDay);
    const view = new View({
      blocks: raw,
      levels: new Map([[resolutionMs, old]]),
      outdated: new Set(old),
      retention: new Retention(nowMs, Infinity, settings.rules),
    });
    const all = await view.find([], day, [resolutionMs]);
    if (all.length === 0) return;

    const lacksSamples = old.length > 0
      ? old.some(isPartial)
      : folder.summaries.some((other) => isOfDay(other) && hasLostSources(other, raw));
    const compaction = {
      level: 1,
      sources: sourcesOf([...raw, ...old]),
      ...old.length > 0 && { parents: parentsOf(old) },
      ...lacksSamples && { hints: [PARTIAL_HINT] },
    };
    const content = { series: summariesOf(all, day), interval: day, compaction, signal };
    await folder.write(LEVEL_FOLDERS.get(resolutionMs)!, content, old);
    await this.#removeReplaced(old);
  }

  /** The last time of a block as retention sees it. Samples go by whole days if those are downsampled. */
  #lastMsOf(block: Block): number {
    if (this.host.settings.levels.size === 0) return block.interval[1];
    const lastMs = dayOf(block.interval[1])[1];
    return lastMs < this.#closedMs ? lastMs : Infinity;
  }

  #expired(): Block[] {
    const { folder, host: { nowMs, settings: { retentionMs, rules, levels } } } = this;
    const firstMs = (ttlMs: number) => nowMs - Math.max(ttlMs, ...rules.map((rule) => rule.ttlMs));
    const raw = folder.raw.filter((block) =>
      block.interval[1] < firstMs(retentionMs) && this.#lastMsOf(block) < firstMs(retentionMs)
    );
    const summaries = [...levels].flatMap(([resolutionMs, ttlMs]) =>
      folder.downsampled(resolutionMs).filter(({ interval }) => interval[1] < nowMs - ttlMs)
    );
    return [...raw, ...summaries];
  }

  /** The oldest blocks beyond the limit on size. */
  #excess(): Block[] {
    const { retentionBytes } = this.host.settings;
    if (retentionBytes === Infinity) return [];
    let sizeBytes = this.log.sizeBytes;
    return this.folder.blocks.toSorted((a, b) => b.interval[1] - a.interval[1])
      .filter((block) => (sizeBytes += block.sizeBytes) > retentionBytes);
  }

  async #remove(blocks: readonly Block[]): Promise<void> {
    if (blocks.length === 0) return;
    this.folder.forget(blocks);
    await this.host.readersGone();
    const remove = () => this.folder.removeAll(blocks);
    await this.host.failures.watch("reloads_failures", remove);
  }

  /** Only their successor marks these blocks as obsolete, so no other rewrite may come before this has succeeded. */
  async #removeReplaced(blocks: readonly Block[]): Promise<void> {
    this.#replaced = blocks;
    await this.#remove(blocks);
    this.#replaced = [];
  }

  /** Tells which series have wholly expired in a block. `ttlMs` is for those without a rule. */
  #expiryIn(
    block: Block,
    ttlMs: number,
  ): { isExpired(labels: LabelList): boolean; hasAny: boolean } {
    const { nowMs, settings: { rules } } = this.host,
      retention = new Retention(nowMs, ttlMs, rules);
    const ttls = [ttlMs, ...rules.map((rule) => rule.ttlMs)].filter((ttl) =>
      block.interval[1] < nowMs - ttl
    );
    const lastMs = ttls.length > 0 ? this.#lastMsOf(block) : Infinity;
    const longest = Math.max(0, ...ttls.filter((ttl) => lastMs < nowMs - ttl));
    const isExpired = (labels: LabelList) => lastMs < retention.firstMs(labels);
    const hasAny = longest > (this.#purged.get(block) ?? 0) &&
      block.select([], block.interval).some(({ labels }) => isExpired(labels));
    if (!hasAny) this.#purged.set(block, longest);
    return { isExpired, hasAny };
  }

  #isPackable({ interval }: Block): boolean {
    return interval[1] < this.host.nowMs - this.host.settings.packAfterMs;
  }

  /** The next blocks to write again as one: those of a closed window, or one that holds what it should not. */
  #nextGroup(): Block[] | undefined {
    const { raw } = this.folder, { settings } = this.host, closedMs = this.#closedMs;
    // Merged blocks go by size only together, so they stay small beside that limit.
    const fits = (group: Block[]) =>
      settings.retentionBytes === Infinity ||
      group.reduce((sum, block) => sum + block.sizeBytes, 0) <= settings.retentionBytes / 10;
    // A merge would hide that summaries lack a block's samples.
    const outdated = this.folder.summaries.filter((day) => isOutdated(day, raw));
    const mergeable = raw.filter((block) => !outdated.some((day) => isOutdated(day, [block])));
    for (const spanMs of spansOf(settings)) {
      const groups = Map.groupBy(mergeable, ({ interval }) => {
        const [startMs, lastMs] = windowOf(interval[0], spanMs);
        return interval[1] <= lastMs && lastMs < closedMs ? startMs : undefined;
      });
      const group = [...groups].find(([startMs, blocks]) =>
        startMs !== undefined && blocks.length > 1 && fits(blocks) && fitsHeap(blocks)
      );
      if (group) return group[1];
    }
    const block = raw.find((block) =>
      block.tombstones.size > 0 || (this.#isPackable(block) && block.parent === this.folder.path) ||
      this.#expiryIn(block, settings.retentionMs).hasAny
    );
    return block && [block];
  }

  async #merge(blocks: readonly Block[]): Promise<void> {
    const { folder, host: { settings, signal } } = this;
    const last = blocks.reduce((a, b) => a.interval[1] > b.interval[1] ? a : b),
      isPacked = this.#isPackable(last);
    const interval: Interval = [blocks[0]!.interval[0], last.interval[1]],
      { isExpired } = this.#expiryIn(last, settings.retentionMs);
    const all = (await new View({ blocks }).find([], interval)).filter(({ labels }) =>
      !isExpired(labels)
    );
    const compaction = {
      level: Math.max(...blocks.map(({ meta }) => meta.compaction.level)) + 1,
      sources: sourcesOf(blocks),
      parents: parentsOf(blocks),
      ...interval[1] >= folder.headMinMs && { hints: [LATE_HINT] },
    };
    await folder.write(isPacked ? PACKED : "", {
      series: samplesOf(all, interval, isPacked),
      interval,
      compaction,
      signal,
    }, blocks);
    await this.#removeReplaced(blocks);
  }

  /** Writes downsampled blocks again without the series that are wholly deleted, or expired by a rule. */
  async #purgeSummaries(resolutionMs: number): Promise<void> {
    for (const block of this.folder.downsampled(resolutionMs)) {
      const { isExpired, hasAny } = this.#expiryIn(block, Infinity),
        { interval, meta, tombstones } = block;
      if (!hasAny && tombstones.size === 0) continue;
      const view = new View({
        blocks: this.folder.raw,
        levels: new Map([[resolutionMs, [block]]]),
      });
      const all = (await view.find([], interval, [resolutionMs])).filter(({ labels }) =>
        !isExpired(labels)
      );
      const series = summariesOf(all, interval);
      const compaction = { ...meta.compaction, parents: parentsOf([block]) },
        { signal } = this.host;
      await this.folder.write(LEVEL_FOLDERS.get(resolutionMs)!, {
        series,
        interval,
        compaction,
        signal,
      }, [block]);
      await this.#removeReplaced([block]);
    }
  }
}

function parentsOf(blocks: readonly Block[]): { ulid: string; minTime: number; maxTime: number }[] {
  return blocks.map(({ name, meta: { minTime, maxTime } }) => ({ ulid: name, minTime, maxTime }));
}

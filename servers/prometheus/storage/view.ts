/** The series of the head and of some blocks, as one. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { compareText } from "../../../_internal/go_text.ts";
import {
  checkHeap,
  compareLabels,
  getLabel,
  type LabelList,
  labelsBytes,
  labelsKey,
  type Matcher,
  matchesAll,
  Samples,
  type SelectedSeries,
  type Selection,
  type SeriesReader,
  type Summary,
} from "../../series/internal.ts";
import type { Settings } from "../options.ts";
import { type Block, type BlockSeries, joinIntervals, overlaps } from "./_block.ts";
import type { Head } from "./_head.ts";
import type { HeadSeries } from "./_head_series.ts";
import { type Interval, mergeRuns } from "./sample_edits.ts";
import { hasOriginals, updateSummaries } from "./_summarize.ts";
import { isPartial } from "./_summary_blocks.ts";

const ONLY_SUMMARIES = "older samples have expired and only their summaries are left; " +
  "use rate() or an _over_time function, with the times, the step and the range in multiples of their resolution";
const OTHER_RESOLUTION = "older samples have expired, and some of their summaries exist only in " +
  "another resolution than the one that the query's times, step and range select";

/** The ages at which data is gone. Queries apply them exactly; the disk follows block by block. */
export class Retention {
  constructor(readonly nowMs: number, readonly ttlMs: number, readonly rules: Settings["rules"]) {}

  /** The same rules, with at least this TTL for the series that have none. */
  atLeast(ttlMs: number): Retention {
    return new Retention(this.nowMs, Math.max(this.ttlMs, ttlMs), this.rules);
  }

  /** The first time that is kept of a series, or of one without a rule. */
  firstMs(labels?: LabelList): number {
    const rule = labels && this.rules.find(({ matchers }) => matchesAll(matchers, labels));
    return Math.ceil(this.nowMs - (rule?.ttlMs ?? this.ttlMs));
  }
}

export interface ViewContent {
  readonly head?: Head | undefined;
  /** In the order of their first times. */
  readonly blocks: readonly Block[];
  /** The downsampled blocks of each resolution. */
  readonly levels?: ReadonlyMap<number, readonly Block[]>;
  /** The downsampled blocks for whose days samples have come since. */
  readonly outdated?: ReadonlySet<Block>;
  /** How long the summaries of each resolution are kept. */
  readonly levelTtlsMs?: ReadonlyMap<number, number>;
  readonly retention?: Retention;
  /** Goes on when the heap is full: for writing the head, which is what frees it. */
  readonly ignoresHeap?: boolean;
  readonly release?: () => void;
}

/** The size of a {@linkcode ViewSeries} without its labels. */
const SERIES_BYTES = 250;

const scratch = new Samples();

/** One series in all places that have it. */
export class ViewSeries implements SelectedSeries {
  readonly parts: [Block, BlockSeries][] = [];
  readonly downsampled: [Block, BlockSeries][] = [];
  inHead: HeadSeries | undefined;

  constructor(
    readonly labels: LabelList,
    readonly content: ViewContent,
    readonly interval: Interval,
    readonly resolutionMs: number,
  ) {}

  read(into: Samples, [minMs, maxMs]: Interval = this.interval): void {
    const firstMs = this.content.retention?.firstMs(this.labels) ?? minMs;
    this.#readStored(into, [Math.max(minMs, firstMs), maxMs]);
  }

  /** Also reads samples that have expired but are still on disk. */
  #readStored(into: Samples, interval: Interval): void {
    this.readBlocks(into, interval);
    const { length } = into;
    this.inHead?.read(interval, into);
    mergeRuns(into, length);
  }

  /** Reads the samples that are in blocks, whether or not they have expired. */
  readBlocks(into: Samples, interval: Interval): void {
    for (const [block, series] of this.parts) {
      const { length } = into;
      if (overlaps(block.interval, interval)) block.read(series, interval, into);
      mergeRuns(into, length);
    }
  }

  /** Takes the stored summaries, and makes or updates those of other periods from the samples. */
  summaries(): Summary[] | undefined {
    const { resolutionMs, interval: [minMs, maxMs], content: { retention, levelTtlsMs } } = this;
    const firstMsFor = (ttlMs: number) =>
      retention?.atLeast(ttlMs).firstMs(this.labels) ?? -Infinity;
    const removed: Interval[] = [
      [-Infinity, firstMsFor(Infinity) - 1],
      ...this.downsampled.flatMap(([block, { id }]) => block.tombstones.get(id) ?? []),
    ];

    const all = this.downsampled.flatMap(([block, series]) => block.summaries(series));
    if (all.some(({ count }) => count === 0)) return undefined;
    const stored = all.filter(({ endMs, firstMs, lastMs }) =>
      endMs >= minMs && endMs <= maxMs && !removed.some((gone) => overlaps(gone, [firstMs, lastMs]))
    );

    const gaps = this.#gaps(removed);
    const isIn = ([from, to]: Interval, { endMs }: Summary) => endMs >= from && endMs <= to;
    const parts = [stored.filter((summary) => !gaps.some((gap) => isIn(gap, summary)))];
    const firstMs = firstMsFor(levelTtlsMs?.get(resolutionMs) ?? 0);
    for (const gap of gaps) {
      const old = stored.filter((summary) => isIn(gap, summary));
      scratch.clear();
      this.#readStored(scratch, [Math.max(gap[0], firstMs), gap[1]]);

      if (!scratch.histograms) parts.push(updateSummaries(old, scratch, resolutionMs));
      else if (old.every((summary) => hasOriginals(summary, scratch))) return undefined;
      else parts.push(old);
    }
    return parts.flat().sort((a, b) => a.endMs - b.endMs);
  }

  /** The selected times for which there are no stored summaries, or none that are up to date. */
  #gaps(removed: readonly Interval[]): Interval[] {
    const { resolutionMs, interval: [minMs, maxMs], content: { levels, outdated } } = this;
    const periodEnd = (timeMs: number) => Math.ceil(timeMs / resolutionMs) * resolutionMs;
    const gaps = removed
      .map(([from, to]): Interval => [periodEnd(from) - resolutionMs + 1, periodEnd(to)]);

    let nextMs = minMs;
    for (const block of levels?.get(resolutionMs) ?? []) {
      if (outdated?.has(block)) continue;
      gaps.push([nextMs, block.interval[0] - 1]);
      nextMs = Math.max(nextMs, block.interval[1] + 1);
    }
    gaps.push([nextMs, maxMs]);

    const selected = gaps
      .map(([from, to]): Interval => [Math.max(from, minMs), Math.min(to, maxMs)]);
    return joinIntervals(selected.filter(([from, to]) => from <= to));
  }

  /** Whether it may have data in the selected time, as far as the index tells. */
  get isPresent(): boolean {
    const firstMs = this.content.retention?.firstMs(this.labels) ?? -Infinity;
    return (this.inHead !== undefined && this.inHead.maxMs >= firstMs) ||
      this.parts.some(([block, series]) =>
        series.chunks.at(-2)! >= firstMs && !block.isDeleted(series)
      ) ||
      this.downsampled.some(([block, series]) => !block.isDeleted(series));
  }
}

export class View implements SeriesReader {
  readonly resolutionsMs: readonly number[];

  constructor(readonly content: ViewContent) {
    this.resolutionsMs = [...content.levels?.keys() ?? []];
  }

  select({ matchers, minMs, maxMs, resolutionMs, warn }: Selection): Promise<ViewSeries[]> {
    const { levels, retention } = this.content, firstMs = retention?.firstMs() ?? -Infinity;
    const expired: Interval = [minMs, Math.min(maxMs, firstMs - 1)];
    if (levels !== undefined && minMs < firstMs) {
      const usable = resolutionMs === undefined ? [] : levels.get(resolutionMs) ?? [];
      const days = new Set(usable.flatMap((block) => isPartial(block) ? [] : block.interval[0]));
      const hasGap = [...levels.values()].flat()
        .some(({ interval }) => overlaps(interval, expired) && !days.has(interval[0]));
      if (hasGap) warn(resolutionMs === undefined ? ONLY_SUMMARIES : OTHER_RESOLUTION);
    }

    return this.find(matchers, [minMs, maxMs], resolutionMs === undefined ? [] : [resolutionMs]);
  }

  /** The matching series in the order of their labels, also from the downsampled blocks of some resolutions. */
  async find(
    matchers: readonly Matcher[],
    interval: Interval,
    resolutionsMs: readonly number[] = [],
  ): Promise<ViewSeries[]> {
    const { content } = this, found = new Map<string, ViewSeries>();
    const entryOf = (labels: LabelList) => {
      const key = labelsKey(labels);
      return found.get(key) ??
        found.set(key, new ViewSeries(labels, content, interval, resolutionsMs[0] ?? 0)).get(key)!;
    };
    const downsampled = resolutionsMs.flatMap((resolutionMs) =>
      content.levels?.get(resolutionMs) ?? []
    );
    for (
      const [field, blocks] of [["parts", content.blocks], ["downsampled", downsampled]] as const
    ) {
      for (const block of blocks.filter((block) => overlaps(block.interval, interval))) {
        const matching = block.select(matchers, interval);
        for (const series of matching) {
          checkHeap(SERIES_BYTES + labelsBytes(series.labels));
          entryOf(series.labels)[field].push([block, series]);
        }
        await turnIfDue(8 + matching.length);
      }
    }
    const recent = content.head?.select(matchers, interval) ?? [];
    if (!content.ignoresHeap) checkHeap(SERIES_BYTES * recent.length);
    if (found.size === 0) {
      return recent.map((inHead) =>
        Object.assign(new ViewSeries(inHead.labels, content, interval, resolutionsMs[0] ?? 0), {
          inHead,
        })
      );
    }
    for (const series of recent) {
      if (!content.ignoresHeap) checkHeap(SERIES_BYTES + labelsBytes(series.labels));
      entryOf(series.labels).inHead = series;
    }
    return [...found.values()].sort((a, b) => compareLabels(a.labels, b.labels));
  }

  /** The labels of the series that match any of some selectors. */
  async series(
    selectors: readonly (readonly Matcher[])[],
    interval: Interval,
  ): Promise<LabelList[]> {
    const found: LabelList[] = [];
    for (const matchers of selectors) {
      for (const { labels, isPresent } of await this.find(matchers, interval, this.resolutionsMs)) {
        checkHeap(SERIES_BYTES + labelsBytes(labels));
        if (isPresent) found.push(labels);
      }
    }
    // A map would need keys, which take twice the memory of the labels.
    return found.sort(compareLabels)
      .filter((labels, at) => at === 0 || compareLabels(found[at - 1]!, labels) !== 0);
  }

  /** The values of a label, or without one the names of labels. Without selectors it reads no series. */
  async labels(
    name: string | undefined,
    selectors: readonly (readonly Matcher[])[] | undefined,
    interval: Interval,
  ): Promise<string[]> {
    const { head, blocks, levels } = this.content, found = new Set<string>();
    const relevant = [blocks, ...levels?.values() ?? []].flat().filter((block) =>
      overlaps(block.interval, interval)
    );
    if (selectors || relevant.some(({ tombstones }) => tombstones.size > 0)) {
      for (const labels of await this.series(selectors ?? [[]], interval)) {
        if (name !== undefined) found.add(getLabel(labels, name));
        else for (let i = 0; i < labels.length; i += 2) found.add(labels[i]!);
      }
    } else {
      for (
        const place of head && overlaps([head.minMs, head.maxMs], interval)
          ? [...relevant, head]
          : relevant
      ) {
        const index = "index" in place ? place.index : place;
        for (const text of name === undefined ? index.names() : index.values(name)) {
          checkHeap(text.length);
          found.add(text);
        }
        await turnIfDue(64);
      }
    }
    found.delete("");
    return [...found].sort(compareText);
  }

  [Symbol.dispose](): void {
    this.content.release?.();
  }
}

/** The series of the last hours, in memory. */
import { detach } from "../../../_internal/detach.ts";
import {
  compareLabels,
  type LabelList,
  type Matcher,
  type Samples,
} from "../../series/internal.ts";
import { HeadSeries } from "./_head_series.ts";
import { findCandidates, labelsTest, type PostingsIndex } from "./_postings.ts";
import type { Interval } from "./sample_edits.ts";
import { Slots } from "./_slots.ts";

/** A label's name or value, stored once, with what belongs to it. */
interface Named<Content> {
  readonly text: string;
  content: Content;
}

export class Head implements PostingsIndex {
  minMs = Infinity;
  maxMs = -Infinity;
  nextId = 1;
  /** The latest time that a tombstone in the log covers. */
  deletedMaxMs = -Infinity;
  /** Is told of each series that `sweep()` forgets. */
  onForget: ((series: HeadSeries) => void) | undefined;
  readonly series: Map<number, HeadSeries> = new Map();
  /** Series by a hash of their labels. A key of the labels themselves would double their memory. */
  readonly #byHash = new Map<number, HeadSeries[]>();
  readonly #postings = new Map<string, Named<Map<string, Named<number[]>>>>();
  readonly #slots = new Slots();
  readonly #seed = crypto.getRandomValues(new Int32Array(1))[0]!;

  /** The size of all chunks. */
  get sizeBytes(): number {
    return this.#slots.usedBytes;
  }

  #hash(labels: LabelList): number {
    let hash = this.#seed;
    for (const text of labels) {
      for (let i = 0; i < text.length; i++) {
        hash = Math.imul(hash ^ text.charCodeAt(i), 0x5bd1_e995);
        hash ^= hash >>> 15;
      }
      hash += text.length;
    }
    return hash >> 2;
  }

  find(labels: LabelList): HeadSeries | undefined {
    return this.#byHash.get(this.#hash(labels))?.find((series) =>
      compareLabels(series.labels, labels) === 0
    );
  }

  create(labels: LabelList): HeadSeries {
    return this.restore(labels, this.nextId);
  }

  /** Adds a series under the number that a log gave it. */
  restore(given: LabelList, id: number): HeadSeries {
    const labels = given.slice(), hash = this.#hash(given);
    for (let i = 0; i < labels.length; i += 2) {
      const name = intern(this.#postings, labels[i]!, () => new Map<string, Named<number[]>>());
      const value = intern(name.content, labels[i + 1]!, (): number[] => []), ids = value.content;
      let at = ids.length;
      while (at > 0 && ids[at - 1]! > id) at--;
      if (ids.length === 0) value.content = [id];
      else ids.splice(at, 0, id);
      labels[i] = name.text;
      labels[i + 1] = value.text;
    }
    const series = new HeadSeries(id, labels, this.#slots);
    this.nextId = Math.max(this.nextId, id + 1);
    this.series.set(id, series);
    this.#byHash.set(hash, this.#byHash.get(hash)?.concat(series) ?? [series]);
    return series;
  }

  /** Adds a sample at a time at which the series has none. */
  add(series: HeadSeries, samples: Samples, index: number): void {
    const timeMs = samples.times[index]!;
    if (timeMs > series.maxMs) series.append(samples, index);
    else series.insert(samples, index);
    if (timeMs <= this.deletedMaxMs) series.hasLateSamples = true;
    if (timeMs > this.maxMs) this.maxMs = timeMs;
    if (timeMs < this.minMs) this.minMs = timeMs;
  }

  /** Applies a tombstone. Prometheus would also apply it to samples that are added later. */
  delete(series: HeadSeries, interval: Interval): void {
    this.deletedMaxMs = Math.max(this.deletedMaxMs, Math.min(interval[1], series.maxMs));
    series.remove(interval);
  }

  /** Forgets the series without samples, and measures the others again. Call it after removing samples. */
  sweep(): void {
    const touched = new Map<Named<number[]>, [string, string]>();
    [this.minMs, this.maxMs] = [Infinity, -Infinity];
    for (const series of this.series.values()) {
      const { labels, id, minMs, maxMs } = series;
      this.minMs = Math.min(this.minMs, minMs);
      this.maxMs = Math.max(this.maxMs, maxMs);
      if (minMs <= maxMs) continue;
      const hash = this.#hash(labels),
        others = this.#byHash.get(hash)!.filter((other) => other !== series);
      series.isRemoved = this.series.delete(id);
      this.onForget?.(series);
      if (others.length > 0) this.#byHash.set(hash, others);
      else this.#byHash.delete(hash);
      for (let i = 0; i < labels.length; i += 2) {
        touched.set(this.#postings.get(labels[i]!)!.content.get(labels[i + 1]!)!, [
          labels[i]!,
          labels[i + 1]!,
        ]);
      }
    }
    for (const [list, [name, value]] of touched) {
      const values = this.#postings.get(name)!.content;
      list.content = list.content.filter((id) => this.series.has(id));
      if (list.content.length === 0) values.delete(value);
      if (values.size === 0) this.#postings.delete(name);
    }
  }

  /** The matching series whose samples reach into an interval, in the order of their labels. */
  select(matchers: readonly Matcher[], [minMs, maxMs]: Interval): HeadSeries[] {
    if (this.minMs > maxMs || this.maxMs < minMs) return [];
    const matches = labelsTest(matchers);
    return Array.from(findCandidates(this, matchers), (id) => this.series.get(id)!)
      .filter((series) => series.minMs <= maxMs && series.maxMs >= minMs && matches(series.labels))
      .sort((a, b) => compareLabels(a.labels, b.labels));
  }

  names(): Iterable<string> {
    return this.#postings.keys();
  }

  values(name: string): Iterable<string> {
    return this.#postings.get(name)?.content.keys() ?? [];
  }

  valueCount(name: string): number {
    return this.#postings.get(name)?.content.size ?? 0;
  }

  count(name: string, value: string): number {
    return this.postings(name, value).length;
  }

  postings(name: string, value: string): readonly number[] {
    return this.#postings.get(name)?.content.get(value)?.content ?? [];
  }

  all(): number[] {
    // A series that came back has its old number.
    return [...this.series.keys()].sort((a, b) => a - b);
  }
}

function intern<Content>(
  all: Map<string, Named<Content>>,
  given: string,
  make: () => Content,
): Named<Content> {
  let found = all.get(given);
  if (!found) {
    found = { text: detach(given), content: make() };
    all.set(found.text, found);
  }
  return found;
}

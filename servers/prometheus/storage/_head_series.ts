/** The recent samples of one series. Its floats are in XOR chunks that each fill a slot. */
import { partitionPoint } from "../../../_internal/partition_point.ts";
import {
  checkHeapAfterChunk,
  type LabelList,
  sameHistogram,
  Samples,
} from "../../series/internal.ts";
import { readChunk, toChunks } from "./chunks.ts";
import {
  copySample,
  type Interval,
  keepInterval,
  mergeRuns,
  removeInterval,
} from "./sample_edits.ts";
import { SLOT_BYTES, type Slots } from "./_slots.ts";
import { readXorChunk, SAMPLE_BYTES, XorAppender } from "./_xor_chunk.ts";

/** A slot takes another sample up to this many bits. The writer touches four bytes beyond its own. */
const FULL_BITS = 8 * (SLOT_BYTES - SAMPLE_BYTES - 4);
/** Histograms wait as objects until there are enough for a chunk. */
const WAITING_HISTOGRAMS = 16;

/** A slot, or a chunk of histograms behind its encoding. */
type Place = number | Uint8Array;

const scratch = new Samples();

export class HeadSeries {
  minMs = Infinity;
  maxMs = -Infinity;
  /** Whether it has taken a sample that was not its latest, or that a tombstone may cover. */
  hasLateSamples = false;
  isRemoved = false;
  readonly #slots: Slots;
  /** For each chunk its first time and its place. */
  #chunks: Place[] = [];
  /** While its count is not 0, it writes the last chunk, which has `#bits` so far. */
  #appender = new XorAppender();
  #bits = 0;
  #waiting: Samples | undefined;

  constructor(readonly id: number, readonly labels: LabelList, slots: Slots) {
    this.#slots = slots;
  }

  get chunkCount(): number {
    return this.#chunks.length / 2;
  }

  /** Adds a sample that is later than all others. */
  append(samples: Samples, index: number): void {
    const timeMs = this.maxMs = samples.times[index]!, appender = this.#appender;
    if (timeMs < this.minMs) this.minMs = timeMs;
    if (samples.histograms?.[index]) {
      copySample(samples, index, this.#waiting ??= new Samples(WAITING_HISTOGRAMS));
      if (this.#waiting.length === WAITING_HISTOGRAMS) this.#writeWaiting();
      return;
    }
    if (this.#waiting) this.#writeWaiting();
    if (appender.count === 0 || this.#bits > FULL_BITS) {
      this.#chunks.push(timeMs, this.#slots.take());
      this.#bits = appender.count = 0;
    }
    const out = this.#slots.writerAt(this.#chunks[this.#chunks.length - 1] as number, this.#bits),
      { position } = out;
    appender.append(out, timeMs, samples.words[2 * index + 1]!, samples.words[2 * index]!);
    this.#bits += out.position - position;
  }

  #writeWaiting(): void {
    for (const { minMs, encoding, bytes } of this.#waiting ? toChunks(this.#waiting) : []) {
      const stored = new Uint8Array(1 + bytes.length).fill(encoding, 0, 1);
      stored.set(bytes, 1);
      this.#chunks.push(minMs, stored);
      this.#slots.usedBytes += stored.length;
      this.#appender.count = 0;
    }
    this.#waiting = undefined;
  }

  /** The position in `#chunks` of the chunk that a time falls into, or of the first. */
  #find(timeMs: number): number {
    const chunk =
      partitionPoint(1, this.chunkCount, (at) => this.#chunks[2 * at] as number <= timeMs) - 1;
    return 2 * chunk;
  }

  #readChunk(at: number, into: Samples): void {
    const place = this.#chunks[at + 1]!;
    if (typeof place === "number") {
      readXorChunk(this.#slots.pageOf(place), this.#slots.offsetOf(place), into);
    } else readChunk(place[0]!, place, 1, into);
  }

  /** Adds the samples of an interval to a buffer. */
  read(interval: Interval, into: Samples): void {
    const first = into.length, chunks = this.#chunks;
    for (
      let at = this.#find(interval[0]);
      at < chunks.length && chunks[at] as number <= interval[1];
      at += 2
    ) {
      this.#readChunk(at, into);
      checkHeapAfterChunk(into);
    }
    // Through a chunk, so that their hints are the same before and after they are stored.
    for (const { encoding, bytes } of this.#waiting ? toChunks(this.#waiting) : []) {
      readChunk(encoding, bytes, 0, into);
    }
    keepInterval(into, interval, first);
  }

  /** Compares a sample with the one that it has at the same time, if any. */
  compare(samples: Samples, index: number): "absent" | "equal" | "different" {
    const timeMs = samples.times[index]!, histogram = samples.histograms?.[index];
    scratch.clear();
    this.read([timeMs, timeMs], scratch);
    if (scratch.length === 0) return "absent";
    const stored = scratch.histograms?.[0];
    const isEqual = histogram && stored ? sameHistogram(histogram, stored) : histogram === stored &&
      scratch.words[0] === samples.words[2 * index] &&
      scratch.words[1] === samples.words[2 * index + 1];
    return isEqual ? "equal" : "different";
  }

  /** Adds a sample before the latest, by writing its chunk again. */
  insert(samples: Samples, index: number): void {
    this.hasLateSamples = true;
    this.#rewrite([samples.times[index]!, samples.times[index]!], (old) => {
      copySample(samples, index, old);
      mergeRuns(old, old.length - 1);
    });
  }

  remove(interval: Interval): void {
    if (interval[0] > this.maxMs || interval[1] < this.minMs) return;
    this.#rewrite(interval, (old) => removeInterval(old, interval));
  }

  /** Writes the chunks that an interval touches again, with the next one, which takes what no longer fits. */
  #rewrite([minMs, maxMs]: Interval, change: (samples: Samples) => void): void {
    this.#writeWaiting();
    const chunks = this.#chunks,
      from = this.#find(minMs),
      later = chunks.splice(this.#find(maxMs) + 4);
    const open = { appender: this.#appender, bits: this.#bits, maxMs: this.maxMs };
    scratch.clear();
    for (let at = from; at < chunks.length; at += 2) {
      const place = chunks[at + 1]!;
      this.#readChunk(at, scratch);
      if (typeof place === "number") this.#slots.release(place);
      else this.#slots.usedBytes -= place.length;
    }
    change(scratch);
    chunks.length = from;
    this.#appender = new XorAppender();
    for (let i = 0; i < scratch.length; i++) this.append(scratch, i);
    if (later.length > 0) {
      this.#writeWaiting();
      this.#chunks = chunks.concat(later);
      [this.#appender, this.#bits, this.maxMs] = [open.appender, open.bits, open.maxMs];
    } else if (scratch.length === 0) {
      if (from > 0) this.#readChunk(from - 2, scratch);
      this.maxMs = from > 0 ? scratch.times[scratch.length - 1]! : -Infinity;
    }
    this.minMs = this.#chunks[0] as number | undefined ?? this.#waiting?.times[0] ?? Infinity;
  }
}

/** Samples in any order, collected for blocks. */
import { heapGuard } from "../../../_internal/memory.ts";
import {
  compareLabels,
  histogramBytes,
  type LabelList,
  labelsKey,
  type NativeHistogram,
  sameHistogram,
  Samples,
} from "../../series/internal.ts";
import type { Readable } from "./_maintenance.ts";
import { copySample, findTime } from "./sample_edits.ts";
import { type Refusal, refusal } from "./admission.ts";

const BATCH_BYTES = Math.min(96 * 2 ** 20, heapGuard.limitBytes / 4);
const SAMPLE_BYTES = 24, SERIES_BYTES = 2000;

function isSame({ values, histograms }: Samples, i: number, j: number): boolean {
  const a = histograms?.[i], b = histograms?.[j];
  return a && b ? sameHistogram(a, b) : a === b && Object.is(values[i], values[j]);
}

export class ImportBatch {
  readonly #series = new Map<string, { labels: LabelList; samples: Samples }>();
  #sizeBytes = 0;

  /** `check` is called once for each series, and `onDuplicate` for each further value for one time. */
  constructor(
    readonly check: (labels: LabelList) => void,
    readonly onDuplicate: (refused: Refusal) => void,
  ) {}

  get isFull(): boolean {
    return this.#sizeBytes >= BATCH_BYTES;
  }

  add(labels: LabelList, timeMs: number, value: number | NativeHistogram): void {
    const key = labelsKey(labels);
    let series = this.#series.get(key);
    if (!series) {
      this.check(labels);
      this.#series.set(key, series = { labels, samples: new Samples(4) });
      this.#sizeBytes += SERIES_BYTES + 4 * key.length;
    }
    series.samples.push(timeMs, value);
    const sizeBytes = typeof value === "number" ? SAMPLE_BYTES : histogramBytes(value);
    this.#sizeBytes += sizeBytes;
    // Only so that it collects the earlier batches in time. V8 can abort while they wait as garbage.
    heapGuard.excessBytes(sizeBytes);
  }

  /** Takes all series out, in order and with their samples in order. */
  take(): (Readable & { samples: Samples })[] {
    const all = [...this.#series.values()].sort((a, b) => compareLabels(a.labels, b.labels));
    this.#series.clear();
    this.#sizeBytes = 0;
    return all.map((series) => {
      const { labels, samples: given } = series,
        { times, length } = given,
        samples = series.samples = new Samples(length);
      const order = Array.from({ length }, (_, i) => i).sort((i, j) => times[i]! - times[j]!);
      let kept = -1;
      for (const index of order) {
        if (kept < 0 || times[index] !== times[kept]) copySample(given, kept = index, samples);
        else if (!isSame(given, index, kept)) {
          const reason = `duplicate sample for timestamp ${times[index]}`;
          this.onDuplicate(refusal("duplicate_sample", reason, labels));
        }
      }
      return {
        labels,
        samples,
        read(into, [minMs, maxMs]) {
          for (let i = findTime(samples, minMs), to = findTime(samples, maxMs + 1); i < to; i++) {
            copySample(samples, i, into);
          }
        },
      };
    });
  }
}

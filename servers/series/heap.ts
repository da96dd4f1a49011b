/**
 * How the database shares the heap. Stored data stops at the limit of `heapGuard`, and early enough
 * that it can still be written as a block. Work that gives its memory back may go a little further.
 */
import { heapGuard } from "../../_internal/memory.ts";
import { TimeSeriesError } from "./errors.ts";
import type { NativeHistogram } from "./histogram.ts";
import type { LabelList } from "./labels.ts";
import type { Samples } from "./samples.ts";

/** The memory that writing a block takes for each of its series. */
export const WRITING_BYTES = 700;
const LABEL_BYTES = 32;
const ALLOWANCE_BYTES = 256 * 1024, MIN_CLAIM_BYTES = 2048;

/** A generous estimate of what work has taken since some was last stopped. */
let claimedBytes = 0;

export function histogramBytes({ positive, negative }: NativeHistogram): number {
  return 400 + 16 * (positive.counts.length + negative.counts.length);
}

/** The memory of a series' labels as a key, and as an object in a result. */
export function labelsBytes(labels: LabelList): number {
  return labels.reduce((sum, text) => sum + LABEL_BYTES + 2 * text.length, 0);
}

/** Whether work that is about to take some bytes has to stop, which it does at 75 % of the heap. */
export function isHeapSpent(growthBytes: number): boolean {
  if (heapGuard.excessBytes(growthBytes) <= heapGuard.limitBytes / 14) {
    claimedBytes += Math.max(2 * growthBytes, MIN_CLAIM_BYTES);
    return false;
  }
  // The work now drops what it holds. Unless the guard is told, it refuses others until its next collection.
  heapGuard.released(claimedBytes);
  claimedBytes = 0;
  return true;
}

/** Call it before reading stored data into memory. */
export function checkHeap(growthBytes: number): void {
  if (!isHeapSpent(growthBytes)) return;
  throw new TimeSeriesError("full", "Cannot read so many series or samples: the heap is too small");
}

/** Call it after each chunk of a series. Floats are outside the heap, and short reads always pass. */
export function checkHeapAfterChunk({ histograms, length }: Samples): void {
  const last = length > 1024 && histograms?.[length - 1];
  if (!last) return;

  const chunkBytes = 120 * histogramBytes(last);
  heapGuard.kept(chunkBytes);
  checkHeap(chunkBytes);
}

/** Grants memory for stored data in portions, since asking for a large reserve is slow. */
export class HeapAllowance {
  #leftBytes = 0;

  /** Returns whether some bytes may be stored, with `reserveBytes` to spare. */
  take(sizeBytes: number, reserveBytes: number): boolean {
    if (sizeBytes > this.#leftBytes) {
      if (heapGuard.excessBytes(sizeBytes + ALLOWANCE_BYTES + reserveBytes) > 0) return false;
      this.#leftBytes = sizeBytes + ALLOWANCE_BYTES;
    }
    this.#leftBytes -= sizeBytes;
    return true;
  }
}

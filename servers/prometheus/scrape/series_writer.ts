/** Writes the series of a target or a rule round by round, and marks those stale that have gone. */
import {
  type LabelList,
  labelsKey,
  type NativeHistogram,
  Samples,
  type TimeSeriesErrorCode,
} from "../../series/internal.ts";
import type { Store } from "../storage/store.ts";

/** A series of a writer. It stays valid for as long as it is written in every round. */
export interface WrittenSeries {
  readonly ref: { readonly labels: LabelList };
  /** The last round in which it was written. */
  round: number;
  needsMarker: boolean;
}

export interface RoundResult {
  /** The series that the round before did not have. */
  readonly added: number;
  /** The number of refused samples with the reason for the first, or nothing. */
  readonly problem: string;
}

const BUFFER = new Samples();

export class SeriesWriter {
  readonly #store: Store;
  readonly #series = new Map<string, WrittenSeries>();
  #round = 1;
  #lastMs = -Infinity;
  #added = 0;
  #refused = 0;
  #reason = "";

  constructor(store: Store) {
    this.#store = store;
  }

  series(labels: LabelList): WrittenSeries {
    const key = labelsKey(labels);
    let series = this.#series.get(key);
    if (!series) this.#series.set(key, series = { ref: { labels }, round: 0, needsMarker: false });
    return series;
  }

  /**
   * Returns the code of a refusal, which `endRound()` also counts.
   *
   * @param isTracked Whether the series gets a stale marker after the first round without it.
   */
  write(
    series: WrittenSeries,
    timeMs: number,
    value: number | NativeHistogram,
    isTracked = true,
  ): TimeSeriesErrorCode | undefined {
    BUFFER.clear();
    BUFFER.push(timeMs, value);
    const refusal = this.#store.append(series.ref, BUFFER);
    if (refusal && this.#refused++ === 0) this.#reason = refusal.message;
    if (!refusal && series.round === 0) this.#added++;
    if (!refusal) series.needsMarker = isTracked;
    series.round = this.#round;
    return refusal?.code;
  }

  /** @throws {TimeSeriesError} If the disk is full. */
  endRound(timeMs: number): RoundResult {
    BUFFER.clear();
    BUFFER.pushStale(timeMs);
    for (const [key, series] of this.#series) {
      if (series.round === this.#round) continue;
      // A refusal means that another writer has taken the series over.
      if (series.needsMarker) this.#store.append(series.ref, BUFFER);
      this.#series.delete(key);
    }
    const added = this.#added, refused = this.#refused;
    this.#round++;
    this.#lastMs = timeMs;
    this.#added = this.#refused = 0;
    this.#store.commit();
    const samples = refused === 1 ? "1 sample was" : `${refused} samples were`;
    return { added, problem: refused === 0 ? "" : `${samples} refused: ${this.#reason}` };
  }

  /** Marks all series stale, because their source has been removed. */
  retire(nowMs: number): void {
    this.endRound(Math.max(nowMs, this.#lastMs + 1));
  }
}

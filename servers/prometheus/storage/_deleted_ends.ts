/** The time of each metric's newest deleted sample, which tells a deleted result from a missed one. */
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import { getLabel, type LabelList, METRIC_NAME, type StateFile } from "../../series/internal.ts";

type Entry = [metric: string, timeMs: number];

function isSound(entries: Entry[]): boolean {
  return entries.every(([metric, timeMs]) => typeof metric === "string" && Number.isFinite(timeMs));
}

export class DeletedEnds {
  readonly #file: StateFile<Entry[]> | undefined;
  #timesMs: Map<string, number>;
  #isSaved = true;

  /** @param onDamage Is told that the file was unreadable, and has been set aside. */
  constructor(
    file: StateFile<Entry[]> | undefined,
    onDamage: (path: string, reason: string) => void,
  ) {
    this.#file = file;
    this.#timesMs = new Map(file?.salvage(isSound, onDamage));
  }

  /** Returns the time up to which a metric's samples were deleted, or `-Infinity`. */
  of(metric: string): number {
    return this.#timesMs.get(metric) ?? -Infinity;
  }

  /** Records the last times that series are about to lose, and drops those before `keptFromMs`. */
  record(ends: Iterable<[LabelList, timeMs: number]>, keptFromMs: number): void {
    const timesMs = new Map([...this.#timesMs].filter(([, timeMs]) => timeMs >= keptFromMs));
    let isChanged = false;
    for (const [labels, timeMs] of ends) {
      const metric = getLabel(labels, METRIC_NAME);
      if (timeMs < keptFromMs || timeMs <= (timesMs.get(metric) ?? -Infinity)) continue;
      timesMs.set(metric, timeMs);
      isChanged = true;
    }
    if (!isChanged) return;

    this.#timesMs = timesMs;
    this.#isSaved = false;
  }

  /** Makes the times durable. Returns false if the disk is full, which leaves them for the next call. */
  save(): boolean {
    if (this.#isSaved) return true;
    try {
      this.#file?.write([...this.#timesMs]);
      this.#isSaved = true;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
    return this.#isSaved;
  }
}

/**
 * The recent starts of a name's jobs, which the column `starts` holds as JSON: for each group, a list
 * of times with a number of starts. The group `""` stands for the whole name.
 */
import type { JobRate } from "./types.ts";

/** Starts within this part of a window share an entry, which keeps a list short for any limit. */
const ENTRY_SHARE = 1 / 20;

type Entry = [lastMs: number, count: number];

export class Rates {
  readonly #nowMs: number;
  readonly #getRate: (group: string) => JobRate | undefined;
  readonly #starts = new Map<string, Entry[]>();

  constructor(json: string, nowMs: number, getRate: (group: string) => JobRate | undefined) {
    this.#nowMs = nowMs;
    this.#getRate = getRate;
    for (const [group, entries] of Object.entries<Entry[]>(JSON.parse(json))) {
      const windowMs = getRate(group)?.windowMs ?? 0;
      // A start far in the future is from a clock that was ahead.
      const recent = entries.filter(([lastMs]) => Math.abs(nowMs - lastMs) < windowMs);
      if (recent.length > 0) this.#starts.set(group, recent);
    }
  }

  /** The groups with recent starts. */
  groups(): Iterable<string> {
    return this.#starts.keys();
  }

  /** Returns how many more jobs of a group may start now. */
  getRoom(group: string): number {
    const limit = this.#getRate(group)?.limit ?? Infinity;
    return (this.#starts.get(group) ?? []).reduce((room, [, count]) => room - count, limit);
  }

  /** Returns the time until the first of the groups without room has some, or `Infinity`. */
  getWaitMs(): number {
    let waitMs = Infinity;
    for (const [group, [oldest]] of this.#starts) {
      if (this.getRoom(group) > 0) continue;
      waitMs = Math.min(waitMs, oldest![0] + this.#getRate(group)!.windowMs - this.#nowMs);
    }
    return waitMs;
  }

  addStart(group: string): void {
    const rate = this.#getRate(group);
    if (rate === undefined) return;

    const entries = this.#starts.get(group) ?? [];
    const toSlice = (timeMs: number) => Math.floor(timeMs / (rate.windowMs * ENTRY_SHARE));
    const isShared = entries.length > 0 && toSlice(entries.at(-1)![0]) === toSlice(this.#nowMs);
    entries.push([this.#nowMs, 1 + (isShared ? entries.pop()![1] : 0)]);
    this.#starts.set(group, entries);
  }

  toString(): string {
    return JSON.stringify(Object.fromEntries(this.#starts));
  }
}

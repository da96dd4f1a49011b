/** Names in the order of the times at which they expire: the fields of a hash, or the hashes that have such fields. */
import { ZSetValue } from "./zset.ts";

/** Times are epoch milliseconds. A change costs O(log n). */
export class ExpiryQueue {
  #times = new ZSetValue();
  /** The earliest time, or Infinity. */
  earliest = Infinity;

  /** The number of names. */
  get size(): number {
    return this.#times.size;
  }

  /** Estimated bytes. */
  get bytes(): number {
    return this.#times.bytes;
  }

  /** Returns the time of a name. */
  get(name: string): number | undefined {
    return this.#times.score(name);
  }

  /** Adds a name, or moves it. */
  set(name: string, at: number): void {
    const before = this.#times.score(name);
    this.#times.set(name, at);
    if (at <= this.earliest) this.earliest = at;
    else if (before === this.earliest) this.#findEarliest();
  }

  /** Removes a name; false when it is absent. */
  delete(name: string): boolean {
    const before = this.#times.score(name);
    if (before === undefined) return false;
    this.#times.delete(name);
    if (before === this.earliest) this.#findEarliest();
    return true;
  }

  /** Returns the first names whose time is `now` or earlier, up to a number of them. */
  due(now: number, limit: number): string[] {
    const names: string[] = [];
    if (this.earliest > now) return names;
    this.#times.order.forRange(0, Math.min(limit, this.size) - 1, false, (name, at) => {
      if (at <= now) names.push(name);
    });
    return names;
  }

  /** Returns an independent copy. */
  clone(): ExpiryQueue {
    const copy = new ExpiryQueue();
    copy.#times = this.#times.clone();
    copy.earliest = this.earliest;
    return copy;
  }

  #findEarliest(): void {
    this.earliest = Infinity;
    if (this.size > 0) this.#times.order.forRange(0, 0, false, (_, at) => this.earliest = at);
  }
}

import { BinaryHeap } from "@std/data-structures";

/** Virtual time: a heap of things to do, by time and then by the order in which they were planned. */
export class Clock {
  /** Milliseconds since the start. */
  now = 0;
  #heap = new BinaryHeap<{ at: number; order: number; run: () => void }>(
    (a, b) => a.at - b.at || a.order - b.order,
  );
  #order = 0;

  after(delayMs: number, run: () => void): void {
    this.#heap.push({ at: this.now + delayMs, order: this.#order++, run });
  }

  /** Does the next thing; false where there is none before `end`. */
  step(end: number): boolean {
    const next = this.#heap.peek();
    if (next === undefined || next.at > end) return false;
    this.#heap.pop();
    this.now = next.at;
    next.run();
    return true;
  }
}

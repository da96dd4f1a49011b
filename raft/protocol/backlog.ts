import { Deque } from "@std/data-structures";

/**
 * Batches of entries that wait for something: an acknowledgement, a commit, or the state machine.
 * Batches finish in the order of the log, so an index finishes all batches up to it.
 */
export class Backlog {
  readonly #batches = new Deque<{ lastIndex: number; sizeBytes: number }>();
  #sizeBytes = 0;

  /** The number of batches. */
  get length(): number {
    return this.#batches.length;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Whether another batch may follow. An empty backlog takes one, however low the limit is. */
  isBelow(maxBytes: number): boolean {
    return this.#sizeBytes < maxBytes || this.#batches.isEmpty();
  }

  add(lastIndex: number, sizeBytes: number): void {
    this.#batches.pushBack({ lastIndex, sizeBytes });
    this.#sizeBytes += sizeBytes;
  }

  finishUpTo(index: number): void {
    while (!this.#batches.isEmpty() && this.#batches.peekFront()!.lastIndex <= index) {
      this.#sizeBytes -= this.#batches.popFront()!.sizeBytes;
    }
  }
}

/** A FIFO queue with amortized O(1) operations that holds on to nothing it has handed out. */
export class Queue<T> {
  #incoming: T[] = [];
  /** The oldest item last. */
  #outgoing: T[] = [];

  push(item: T): void {
    this.#incoming.push(item);
  }

  shift(): T | undefined {
    if (this.#outgoing.length === 0) {
      const empty = this.#outgoing;
      this.#outgoing = this.#incoming.reverse();
      this.#incoming = empty;
    }
    return this.#outgoing.pop();
  }

  get length(): number {
    return this.#incoming.length + this.#outgoing.length;
  }

  clear(): void {
    this.#incoming.length = this.#outgoing.length = 0;
  }
}

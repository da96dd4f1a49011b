/** Who watches which keys, so that a write only costs the watchers of its keys. */
import { textOf } from "../_bytes.ts";
import { type Bounds, isWithin } from "../reads/range.ts";
import { type CommittedBatch, type CommittedOperation, copyOperation } from "../operation.ts";

/** Told of an operation on a watched key, its sequence number, and that of its batch. */
export type Watcher = (operation: CommittedOperation, sequence: number, batch: number) => void;

interface Entry {
  readonly bounds: Bounds;
  readonly watcher: Watcher;
}

/** Returns the prefix that all keys of a range share. */
export function commonPrefix({ from, to }: Bounds): Uint8Array {
  if (from === undefined || to === undefined) return new Uint8Array(0);
  let length = 0;
  while (length < from.length && length < to.length && from[length] === to[length]) length++;
  // The end of all that begin with a prefix is that prefix with its last byte raised.
  const isEnd = length === to.length - 1 && length < from.length &&
    to[length] === from[length]! + 1;
  return from.subarray(0, isEnd ? length + 1 : length);
}

/** The watchers of a database. */
export class Watchers {
  /** By what the keys begin with that they watch. */
  readonly #entries = new Map<string, Set<Entry>>();
  /** How many of those prefixes have each length. */
  readonly #lengths = new Map<number, number>();

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** Adds a watcher; gives what removes it. */
  add(bounds: Bounds, watcher: Watcher): () => void {
    const prefix = textOf(commonPrefix(bounds));
    const entry = { bounds, watcher };
    let group = this.#entries.get(prefix);
    if (group === undefined) {
      this.#entries.set(prefix, group = new Set());
      this.#lengths.set(prefix.length, (this.#lengths.get(prefix.length) ?? 0) + 1);
    }
    group.add(entry);
    return () => {
      if (!group.delete(entry) || group.size > 0) return;
      this.#entries.delete(prefix);
      const left = this.#lengths.get(prefix.length)! - 1;
      if (left > 0) this.#lengths.set(prefix.length, left);
      else this.#lengths.delete(prefix.length);
    };
  }

  /** Tells the watchers of a batch's keys. */
  tell(batch: CommittedBatch): void {
    let { sequence } = batch;
    for (const operation of batch.operations) {
      const key = textOf(operation.key);
      let isTaken = false;
      for (const length of this.#lengths.keys()) {
        if (length > key.length) continue;
        const group = this.#entries.get(key.slice(0, length));
        if (group === undefined) continue;
        for (const { bounds, watcher } of group) {
          if (!isWithin(operation.key, bounds)) continue;
          watcher(isTaken ? copyOperation(operation) : operation, sequence, batch.sequence);
          isTaken = true;
        }
      }
      sequence++;
    }
  }
}

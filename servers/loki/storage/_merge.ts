import { type Entry, type Position, sizeOf } from "./entry.ts";

/** Some consecutive lines of a chunk, in the order of the scan. */
export interface Window {
  readonly entries: readonly Entry[];
  /** The memory that they keep alive. */
  readonly sizeBytes: number;
  /** The chunk's next line, if it has more. */
  readonly next: Position | undefined;
}

const NO_ENTRIES: readonly Entry[] = [];

/**
 * A place in a chunk, with or without the lines from there on. Copying the key of its next line saves
 * two cache misses a comparison.
 */
class Cursor<Part> {
  entries = NO_ENTRIES;
  sizeBytes = 0;
  next: Position | undefined;
  at = 0;
  time = 0;
  nanos = 0;
  sequence = 0;

  constructor(readonly part: Part, readonly sign: number) {}

  get position(): Position {
    return { timeMs: this.sign * this.time, nanos: this.nanos, sequence: this.sequence };
  }

  moveTo({ timeMs, nanos, sequence }: Position): void {
    this.time = this.sign * timeMs;
    this.nanos = nanos;
    this.sequence = sequence;
  }

  precedes(other: Cursor<Part>): boolean {
    if (this.time !== other.time) return this.time < other.time;
    return this.sign * (this.nanos - other.nanos || this.sequence - other.sequence) < 0;
  }
}

/** Merges the lines of chunks. Its heap changes the top in place, which `BinaryHeap` cannot. */
export class Merge<Part> {
  /** The memory of all windows. */
  sizeBytes = 0;
  readonly #heap: Cursor<Part>[] = [];

  /** `sign` is 1 for the oldest line first, and -1 for the newest. */
  constructor(readonly sign: number) {}

  /** The number of chunks that were begun and not finished. */
  get size(): number {
    return this.#heap.length;
  }

  /** The chunk with the next line, if that is below a horizon and has to be read first. */
  due(horizon: number): { readonly part: Part; readonly position: Position } | undefined {
    const top = this.#heap[0];
    return top && top.time < horizon && top.entries === NO_ENTRIES ? top : undefined;
  }

  /** Begins a chunk. */
  add(part: Part, window: Window): void {
    const heap = this.#heap, cursor = new Cursor(part, this.sign);
    if (!this.#fill(cursor, window)) return;
    let at = heap.length;
    for (let parent; at > 0 && cursor.precedes(heap[parent = at - 1 >> 1]!); at = parent) {
      heap[at] = heap[parent]!;
    }
    heap[at] = cursor;
  }

  /** Goes on with the chunk that is due. */
  resume(window: Window): void {
    const top = this.#heap[0]!;
    this.#replaceTop(this.#fill(top, window) ? top : this.#heap.pop()!);
  }

  /** Drops all lines, and keeps the places. */
  unload(): void {
    for (const cursor of this.#heap) this.#empty(cursor);
  }

  clear(): void {
    this.#heap.length = this.sizeBytes = 0;
  }

  /** Removes the next lines that are in memory and whose time, multiplied by the sign, is below a horizon. */
  take(horizon: number, maxBytes: number): Entry[] {
    const heap = this.#heap, group: Entry[] = [];
    for (let size = 0; size < maxBytes && heap.length > 0 && heap[0]!.time < horizon;) {
      let cursor = heap[0]!;
      if (cursor.entries === NO_ENTRIES) break;
      const entry = cursor.entries[cursor.at++]!;
      group.push(entry);
      size += sizeOf(entry);
      if (cursor.at < cursor.entries.length) cursor.moveTo(cursor.entries[cursor.at]!);
      else {
        this.#empty(cursor);
        if (cursor.next) cursor.moveTo(cursor.next);
        else cursor = heap.pop()!;
      }
      this.#replaceTop(cursor);
    }
    return group;
  }

  #fill(cursor: Cursor<Part>, { entries, sizeBytes, next }: Window): boolean {
    const first = entries[0] ?? next;
    if (!first) return false;
    cursor.entries = entries.length > 0 ? entries : NO_ENTRIES;
    cursor.sizeBytes = sizeBytes;
    cursor.next = next;
    cursor.at = 0;
    cursor.moveTo(first);
    this.sizeBytes += sizeBytes;
    return true;
  }

  #empty(cursor: Cursor<Part>): void {
    this.sizeBytes -= cursor.sizeBytes;
    cursor.sizeBytes = 0;
    cursor.entries = NO_ENTRIES;
  }

  #replaceTop(cursor: Cursor<Part>): void {
    const heap = this.#heap;
    if (heap.length === 0) return;
    let at = 0;
    for (let child; (child = 2 * at + 1) < heap.length; at = child) {
      if (child + 1 < heap.length && heap[child + 1]!.precedes(heap[child]!)) child++;
      if (!heap[child]!.precedes(cursor)) break;
      heap[at] = heap[child]!;
    }
    heap[at] = cursor;
  }
}

/** A transaction's own writes, and reading them merged with its snapshot. */
import { textOf } from "../_bytes.ts";
import { Slab } from "../reads/scan.ts";
import { type SortedCursor, SortedList } from "../engine/sorted_list.ts";
import { LimitError } from "../errors.ts";
import type { DatabaseIterator, IteratorSource } from "../iterator.ts";
import type { Operation } from "../operation.ts";
import { addRange, bytesOf, holding, type TextRange } from "../reads/range.ts";

type Entry = [Uint8Array, Uint8Array];

/** A key that a transaction has written; without a value it is deleted. */
interface OwnWrite {
  readonly text: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly lifetime: Lifetime | undefined;
}

/** How long an entry is to live, from the commit on, or until when. */
interface Lifetime {
  readonly ttlMs?: number | undefined;
  readonly expires?: number | undefined;
}

/** For copies of keys and values: a typed array with memory of its own costs several times as much. */
const slab = new Slab();

export function copyOf(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return slab.copy(bytes, 0, bytes.length);
}

const OVERHEAD = 64;
const MAX_BYTES = 2 ** 30;
/** The writes of one transaction. Ranges were deleted before all single keys that it holds. */
export class WriteSet {
  readonly writes: Map<string, OwnWrite> = new Map();
  /** In order and apart. */
  #ranges: TextRange[] = [];
  /** Whether an iterator holds on to them as they are. */
  #rangesShared = false;
  /** The same writes in order of key, once that was asked for. */
  #sorted: SortedList<OwnWrite> | undefined;
  #sizeBytes = 0;

  get ranges(): readonly TextRange[] {
    return this.#ranges;
  }

  /** The deleted ranges of now, which then stay as they are. */
  keepRanges(): readonly TextRange[] {
    this.#rangesShared = true;
    return this.#ranges;
  }

  get isEmpty(): boolean {
    return this.writes.size === 0 && this.ranges.length === 0;
  }

  #grow(bytes: number): void {
    const size = this.#sizeBytes + bytes + OVERHEAD;
    if (size > MAX_BYTES) throw new LimitError("transaction", MAX_BYTES, size);
    this.#sizeBytes = size;
  }

  set(write: OwnWrite): void {
    this.#grow(write.key.length + (write.value?.length ?? 0));
    this.writes.set(write.text, write);
    this.#sorted?.set(write);
  }

  deleteRange(from: Uint8Array, to: Uint8Array): void {
    const range = { from: textOf(from), to: textOf(to) };
    if (range.from >= range.to) return;
    this.#grow(from.length + to.length);
    if (this.writes.size > 0) {
      this.#sorted ??= new SortedList(this.writes.values());
      for (const { text } of this.#sorted.remove(range.from, range.to)) this.writes.delete(text);
    }
    if (this.#rangesShared) this.#ranges = this.#ranges.slice();
    this.#rangesShared = false;
    addRange(this.#ranges, range);
  }

  /** Goes over the writes of now in order of key. */
  cursor(): SortedCursor<OwnWrite> {
    this.#sorted ??= new SortedList(this.writes.values());
    return this.#sorted.cursor();
  }

  operations(): Operation[] {
    const operations: Operation[] = [];
    for (const { from, to } of this.ranges) {
      operations.push({ type: "deleteRange", from: bytesOf(from), to: bytesOf(to!) });
    }
    for (const { key, value, lifetime } of this.writes.values()) {
      if (value === undefined) operations.push({ type: "delete", key });
      else if (lifetime === undefined) operations.push({ type: "put", key, value });
      else {
        const { ttlMs, expires } = lifetime;
        operations.push(
          ttlMs !== undefined
            ? { type: "put", key, value, ttlMs }
            : expires !== undefined
            ? { type: "put", key, value, expires }
            : { type: "put", key, value },
        );
      }
    }
    return operations;
  }
}

/** The part of a range that an iterator has looked at so far. */
export class ObservedRange {
  #range: TextRange;
  #reverse: boolean;
  /** The last key that it gave. */
  last: string | undefined;
  /** Whether it came to the end. */
  ended = false;

  constructor(range: TextRange, reverse: boolean) {
    this.#range = range;
    this.#reverse = reverse;
  }

  /** What was seen, or undefined where nothing was. */
  range(): TextRange | undefined {
    const { from, to } = this.#range;
    if (this.ended) return this.#range;
    if (this.last === undefined) return undefined;
    return this.#reverse ? { from: this.last, to } : { from, to: `${this.last}\0` };
  }
}

/** The entries of a snapshot and of the transaction's own writes, in one order. */
export class MergedSource implements IteratorSource<Entry> {
  #base: DatabaseIterator;
  /** Its current item is the next of the writes, in the order of the iteration. */
  #writes: SortedCursor<OwnWrite> | undefined;
  #deleted: readonly TextRange[];
  #range: TextRange;
  #reverse: boolean;
  /** The next entry of the snapshot, once it was asked for. */
  #peeked: Entry | undefined;
  #peekedText = "";
  #onSeek: ((range: TextRange) => ObservedRange) | undefined;
  #observed: ObservedRange | undefined;
  #onClose: (source: MergedSource) => void;
  /** Nothing of the transaction's own stands before the rest of the iteration. */
  #plain: boolean;

  constructor(
    base: DatabaseIterator,
    writes: WriteSet,
    range: TextRange,
    reverse: boolean,
    onSeek: ((range: TextRange) => ObservedRange) | undefined,
    onClose: (source: MergedSource) => void,
  ) {
    this.#base = base;
    this.#deleted = writes.keepRanges();
    this.#range = range;
    this.#reverse = reverse;
    if (writes.writes.size > 0) {
      this.#writes = writes.cursor();
      if (reverse) this.#writes.seekBefore(range.to);
      else this.#writes.seek(range.from);
      if (!this.#own()) this.#writes = undefined;
    }
    this.#plain = !this.#writes && this.#deleted.length === 0;
    this.#onSeek = onSeek;
    this.#observed = onSeek?.(range);
    this.#onClose = onClose;
  }

  /** The next of the transaction's writes inside the range. */
  #own(): OwnWrite | undefined {
    const own = this.#writes?.current;
    if (!own) return undefined;
    const { from, to } = this.#range;
    return own.text >= from && (to === undefined || own.text < to) ? own : undefined;
  }

  /** The next entry of the snapshot that the transaction has not deleted with a range. */
  #peek(): Entry | undefined {
    if (this.#peeked) return this.#peeked;
    for (;;) {
      const entry = this.#base.nextSync();
      if (!entry) return undefined;
      const text = textOf(entry[0]);
      const deleted = holding(this.#deleted, text);
      if (!deleted) {
        this.#peekedText = text;
        return this.#peeked = entry;
      }
      // Behind the whole range; in reverse the seek may end on the first key of the range itself.
      if (this.#reverse) {
        if (text !== deleted.from) this.#base.seek(bytesOf(deleted.from));
      } else if (this.#range.to !== undefined && deleted.to! >= this.#range.to) return undefined;
      else this.#base.seek(bytesOf(deleted.to!));
    }
  }

  next(): Entry | undefined {
    const observed = this.#observed;
    if (this.#plain) {
      const entry = this.#base.nextSync();
      if (observed) {
        if (entry) observed.last = textOf(entry[0]);
        else observed.ended = true;
      }
      return entry;
    }
    for (;;) {
      const base = this.#peek();
      const own = this.#own();
      if (
        !own ||
        base && this.#peekedText !== own.text && (this.#peekedText < own.text) !== this.#reverse
      ) {
        this.#peeked = undefined;
        if (observed) {
          if (base) observed.last = this.#peekedText;
          else observed.ended = true;
        }
        return base;
      }
      if (base && this.#peekedText === own.text) this.#peeked = undefined;
      if (this.#reverse) this.#writes!.previous();
      else this.#writes!.next();
      if (own.value === undefined) continue;
      if (observed) observed.last = own.text;
      return [own.key.slice(), own.value.slice()];
    }
  }

  seek(key: Uint8Array): void {
    const text = textOf(key);
    const { from, to } = this.#range;
    this.#peeked = undefined;
    this.#base.seek(key);
    if (text < from || to !== undefined && text >= to) {
      if (this.#reverse) this.#writes?.seekBefore(from);
      else {
        this.#writes?.seekBefore(undefined);
        this.#writes?.next();
      }
      this.#observed = undefined;
      return;
    }
    if (this.#reverse) this.#writes?.seekBefore(`${text}\0`);
    else this.#writes?.seek(text);
    this.#observed = this.#onSeek?.(
      this.#reverse ? { from, to: `${text}\0` } : { from: text, to },
    );
  }

  close(): void {
    this.#base.close();
    this.#onClose(this);
  }
}

export function mapped<T>(source: MergedSource, map: (entry: Entry) => T): IteratorSource<T> {
  return {
    next() {
      const entry = source.next();
      return entry && map(entry);
    },
    seek: (key) => source.seek(key),
    close: () => source.close(),
  };
}

import {
  type ConfState,
  EMPTY_CONF_STATE,
  type Entry,
  entryBytes,
  type HardState,
  NO_BYTES,
  type Snapshot,
  type Storage,
} from "../../raft/internal.ts";
import { ENTRY_TYPES } from "./_messages.ts";
import type { Segments } from "./_segments.ts";

/** Entries that wait to be applied are kept in memory, up to this much for all groups. */
const CACHE_BYTES = 32 * 2 ** 20;
/** Entries that lie this close in a file are read with one call. */
const RUN_BYTES = 2 ** 18;

/** The parts that the logs of all groups share. */
export interface LogSpace {
  readonly segments: Segments;
  cachedBytes: number;
  entries: number;
}

/** One group's part of the shared log: its votes, and where its entries are. */
export class GroupLog implements Storage {
  readonly group: number;
  readonly member: number;
  hardState: HardState = { term: 0, vote: 0n, commit: 0 };
  confState: ConfState = EMPTY_CONF_STATE;
  /** The entry before the first. */
  baseIndex = 0;
  baseTerm = 0;
  readonly #space: LogSpace;
  #terms: number[] = [];
  /** Where the data of each entry begins. */
  #places: number[] = [];
  /** Twice the length of the data, plus the entry's type. */
  #shapes: number[] = [];
  /** The last entries. */
  #cached: Entry[] = [];

  constructor(space: LogSpace, group: number, member: number) {
    this.#space = space;
    this.group = group;
    this.member = member;
  }

  initialState(): { hardState: HardState; confState: ConfState } {
    return { hardState: this.hardState, confState: this.confState };
  }

  firstIndex(): number {
    return this.baseIndex + 1;
  }

  lastIndex(): number {
    return this.baseIndex + this.#terms.length;
  }

  term(index: number): number | undefined {
    return index === this.baseIndex ? this.baseTerm : this.#terms[index - this.baseIndex - 1];
  }

  /** Only tells a follower that the log does not reach back far enough: it fetches the state itself. */
  snapshot(): Snapshot {
    const { baseIndex: index, baseTerm: term, confState } = this;
    return { index, term, confState, data: NO_BYTES };
  }

  entries(from: number, to: number, maxBytes: number): Entry[] | undefined {
    if (from <= this.baseIndex) return undefined;
    const firstCached = this.lastIndex() + 1 - this.#cached.length;
    const entries: Entry[] = [];
    let run = NO_BYTES;
    let runPlace = 0;
    for (let index = from, bytes = 0; index < to; index++) {
      let entry = index >= firstCached ? this.#cached[index - firstCached] : undefined;
      if (entry === undefined) {
        const i = index - this.baseIndex - 1;
        const place = this.#places[i]!;
        const shape = this.#shapes[i]!;
        if (place < runPlace || place + (shape >> 1) > runPlace + run.length) {
          run = this.#readRun(i, Math.min(to, firstCached) - this.baseIndex - 1);
          runPlace = place;
        }
        const data = run.subarray(place - runPlace, place - runPlace + (shape >> 1));
        entry = { term: this.#terms[i]!, index, type: ENTRY_TYPES[shape & 1]!, data };
      }
      bytes += entryBytes(entry);
      if (bytes > maxBytes && index > from) break;
      entries.push(entry);
    }
    return entries;
  }

  #readRun(first: number, end: number): Uint8Array {
    const start = this.#places[first]!;
    let last = first;
    while (last + 1 < end && this.#places[last + 1]! - start < RUN_BYTES) last++;
    const length = this.#places[last]! + (this.#shapes[last]! >> 1) - start;
    return this.#space.segments.read(start, length);
  }

  /** Returns the last entry that lies before a place; `baseIndex` if there is none. */
  lastBefore(place: number): number {
    let count = 0;
    while (count < this.#places.length && this.#places[count]! < place) count++;
    return this.baseIndex + count;
  }

  /** Drops what follows an entry. If the log does not have that entry, it starts anew there. */
  continueAfter(index: number, term: number): void {
    if (this.term(index) !== term) return this.reset(index, term);
    if (index === this.lastIndex()) return;
    this.release(Infinity);
    this.#space.entries -= this.lastIndex() - index;
    this.#terms.length = this.#places.length = this.#shapes.length = index - this.baseIndex;
  }

  push(term: number, place: number, shape: number): void {
    this.#terms.push(term);
    this.#places.push(place);
    this.#shapes.push(shape);
    this.#space.entries++;
  }

  /** Keeps the entries that were just pushed in memory, if there is room. */
  cache(entries: readonly Entry[]): void {
    if (this.#space.cachedBytes > CACHE_BYTES) return this.release(Infinity);
    for (let i = 0; i < entries.length; i++) {
      this.#cached.push(entries[i]!);
      this.#space.cachedBytes += entryBytes(entries[i]!);
    }
  }

  /** Lets go of the entries in memory up to an index. */
  release(index: number): void {
    const cached = this.#cached;
    let count = 0;
    for (; count < cached.length && cached[count]!.index <= index; count++) {
      this.#space.cachedBytes -= entryBytes(cached[count]!);
    }
    if (count > 0) this.#cached = cached.slice(count);
  }

  /** Drops the entries up to this one. If the log does not have it, it starts anew there. */
  truncate(index: number, term: number): void {
    if (index < this.baseIndex) return;
    if (this.term(index) !== term) return this.reset(index, term);
    const count = index - this.baseIndex;
    this.release(index);
    this.#terms = this.#terms.slice(count);
    this.#places = this.#places.slice(count);
    this.#shapes = this.#shapes.slice(count);
    this.#space.entries -= count;
    this.baseIndex = index;
    this.baseTerm = term;
  }

  reset(index: number, term: number): void {
    this.release(Infinity);
    this.#space.entries -= this.#terms.length;
    this.#terms = [];
    this.#places = [];
    this.#shapes = [];
    this.baseIndex = index;
    this.baseTerm = term;
  }
}

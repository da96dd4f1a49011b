// Sorts the entries of an index that need not fit into memory: sorted runs go to a scratch file, and are merged.
import type { Scheduler } from "../../state/scheduler.ts";
import type { Task } from "../../state/wait.ts";
import type { Tree } from "../../storage/btree.ts";
import type { IndexEntry } from "../../storage/items.ts";
import type { PageFile } from "../../storage/page_file.ts";
import type { Draft } from "../../storage/draft.ts";
import type { Pager } from "../../storage/pager.ts";
import { RunMerge } from "../../storage/run_merge.ts";
import { rowBytes } from "../../storage/sizes.ts";
import { leavesOf, TreeBuilder } from "../../storage/tree_pages.ts";
import { sortWithPauses } from "./paused_sort.ts";

const ENTRY_BYTES = 64;
/** An abbreviation and the index of its entry share the 53 bits of a number. Longer runs would cost V8 more to free. */
const MAX_RUN_LENGTH = 2 ** 15;
const ABBREVIATIONS = 2 ** 38;
/** The characters of seven bits that fit beside an index, and those that fit alone. */
const SORTED_CHARACTERS = 5, MERGED_CHARACTERS = 7;
const LAST_ASCII = 0x7f;

export interface EntryOrder {
  compare(a: IndexEntry, b: IndexEntry): number;
  /** The part that alone decides the order where it differs: the rank, or the first key as a number or by code point. */
  readonly leading: "rank" | "number" | "text" | undefined;
  /** Sees each pair of neighbours in the result. */
  check(first: IndexEntry, second: IndexEntry): void;
}

/** Maps numbers to integers below `ABBREVIATIONS`, in the same order. */
function scale(numbers: Float64Array): void {
  let [least, greatest] = [Infinity, -Infinity];
  for (const number of numbers) {
    if (!Number.isFinite(number)) continue;
    least = Math.min(least, number);
    greatest = Math.max(greatest, number);
  }
  const factor = greatest > least ? (ABBREVIATIONS - 3) / (greatest - least) : 0;
  for (let i = 0; i < numbers.length; i++) {
    const number = numbers[i]!;
    if (Number.isFinite(number)) numbers[i] = 1 + Math.floor((number - least) * factor);
    else numbers[i] = number < 0 ? 0 : ABBREVIATIONS - 1;
  }
}

/** The length of the prefix that the first keys of entries share. */
function sharedLength(entries: readonly IndexEntry[]): number {
  const model = entries.find(({ key }) => key[0] !== null)?.key[0] as string ?? "";
  let shared = model.length;
  for (let i = 0; i < entries.length && shared > 0; i++) {
    const text = entries[i]!.key[0] as string ?? model;
    let length = 0;
    while (length < shared && text.charCodeAt(length) === model.charCodeAt(length)) length++;
    shared = length;
  }
  return shared;
}

/** A number that has the order of some characters. */
function abbreviateText(text: string, start: number, count: number): number {
  let number = 0;
  // After a character that has no digit of its own, the rest says nothing.
  for (let at = start, isOpen = true; at < start + count; at++) {
    const code: number = isOpen && at < text.length ? Math.min(text.charCodeAt(at), LAST_ASCII) : 0;
    isOpen &&= code < LAST_ASCII;
    number = number * (LAST_ASCII + 1) + code;
  }
  return number;
}

/** Returns a function whose results are ordered as entries are, but may tie. `shared` is that of `sharedLength()`. */
function abbreviator(
  { leading }: EntryOrder,
  shared: number,
  characters: number,
): (entry: IndexEntry) => number {
  if (leading === "rank") return ({ rank }) => rank;
  if (leading === "number") return ({ key }) => Number(key[0] ?? Infinity);
  if (!leading) return () => 0;
  return ({ key }) =>
    key[0] === null ? Infinity : abbreviateText(key[0] as string, shared, characters);
}

/** Sorts numbers that are ordered as the entries are, but may tie. That is several times as fast as comparing. */
function sortAbbreviated(entries: IndexEntry[], order: EntryOrder): IndexEntry[] {
  const { compare, leading } = order;
  const abbreviate = abbreviator(
    order,
    leading === "text" ? sharedLength(entries) : 0,
    SORTED_CHARACTERS,
  );
  const numbers = new Float64Array(entries.length);
  for (let i = 0; i < entries.length; i++) numbers[i] = abbreviate(entries[i]!);
  scale(numbers);
  for (let i = 0; i < numbers.length; i++) numbers[i] = numbers[i]! * MAX_RUN_LENGTH + i;
  numbers.sort();

  const sorted = new Array<IndexEntry>(entries.length);
  for (let start = 0, end = 0; start < sorted.length; start = end) {
    const base = Math.floor(numbers[start]! / MAX_RUN_LENGTH) * MAX_RUN_LENGTH;
    let isInOrder = true;
    for (; end < sorted.length && numbers[end]! < base + MAX_RUN_LENGTH; end++) {
      sorted[end] = entries[numbers[end]! - base]!;
      isInOrder &&= end === start || compare(sorted[end - 1]!, sorted[end]!) < 0;
    }
    if (isInOrder) continue;
    const ties = sorted.slice(start, end).sort(compare);
    for (let i = 0; i < ties.length; i++) sorted[start + i] = ties[i]!;
  }
  return sorted;
}

export class EntrySorter implements Disposable {
  /** While all entries come in order, as those of a serial column do, they go straight to the index. */
  #ordered: TreeBuilder<IndexEntry> | undefined;
  #last: IndexEntry | undefined;
  #entries: IndexEntry[] = [];
  #sizeBytes = 0;
  readonly #runs: Tree<IndexEntry>[] = [];
  /** The least and the greatest entry of each run, apart from NULL. */
  readonly #bounds: IndexEntry[] = [];
  #scratch: PageFile | undefined;

  constructor(
    readonly pager: Pager,
    readonly scheduler: Scheduler,
    readonly order: EntryOrder,
    readonly draft?: Draft,
  ) {
    this.#ordered = new TreeBuilder(pager.current, draft);
  }

  /** Whether it is time for `spill()`. */
  get isFull(): boolean {
    return this.#sizeBytes > this.pager.dirtyBytes / 2 || this.#entries.length >= MAX_RUN_LENGTH;
  }

  add(entry: IndexEntry): void {
    if (this.#ordered) {
      if (!this.#last || this.order.compare(this.#last, entry) < 0) {
        if (entry.key[0] !== null) this.#bounds[Math.min(this.#bounds.length, 1)] = entry;
        return this.#append(entry);
      }
      this.#runs.push(this.#ordered.finish());
      this.#ordered = this.#last = undefined;
    }
    this.#entries.push(entry);
    this.#sizeBytes += ENTRY_BYTES + rowBytes(entry.key);
  }

  *spill(): Task {
    const builder = new TreeBuilder<IndexEntry>(this.#scratch ??= this.pager.scratch());
    for (const entry of yield* this.#takeSorted()) builder.add(entry);
    this.#runs.push(builder.finish());
  }

  *finish(): Task<Tree<IndexEntry>> {
    if (this.#ordered) return this.#ordered.finish();
    const { scheduler, order: { compare } } = this;
    const sources = [
      ...this.#runs.map((run) => leavesOf(run)),
      [yield* this.#takeSorted()].values(),
    ];
    const shared = this.order.leading === "text" ? sharedLength(this.#bounds) : 0;
    const abbreviate = abbreviator(this.order, shared, MERGED_CHARACTERS);
    const merge = new RunMerge(sources, compare, abbreviate);

    this.#ordered = new TreeBuilder(this.pager.current, this.draft);
    for (let entry; (entry = merge.next());) {
      this.#append(entry);
      if (--scheduler.fuel < 0) yield* scheduler.pause();
    }
    return this.#ordered.finish();
  }

  [Symbol.dispose](): void {
    this.#scratch?.close();
  }

  #append(entry: IndexEntry): void {
    if (this.#last) this.order.check(this.#last, entry);
    this.#ordered!.add(this.#last = entry);
  }

  *#takeSorted(): Task<IndexEntry[]> {
    const entries = this.#entries;
    this.#entries = [];
    this.#sizeBytes = 0;
    if (!this.order.leading) {
      return yield* sortWithPauses(this.scheduler, entries, this.order.compare);
    }
    const sorted = sortAbbreviated(entries, this.order);
    const last = sorted.findLast(({ key }) => key[0] !== null);
    if (last) this.#bounds.push(sorted[0]!, last);
    return sorted;
  }
}

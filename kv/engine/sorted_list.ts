/**
 * A sorted list whose state of any moment can be kept at no cost: it lies in short runs, and a change
 * copies one of them where somebody still reads it.
 */

/** What the list sorts by. */
interface Keyed {
  readonly text: string;
}

const MOST = 512;

interface Run<T> {
  /** The state in which it was made; only that state may change it. */
  readonly state: object;
  readonly items: T[];
}

/** Goes over a state of a {@linkcode SortedList}, which stays as it is. */
export class SortedCursor<T extends Keyed> {
  #runs: readonly Run<T>[];
  #run = 0;
  #place = 0;

  /** Takes runs that nobody changes any more. */
  constructor(runs: readonly Run<T>[]) {
    this.#runs = runs;
  }

  /** The item at which it stands; undefined at either end. */
  get current(): T | undefined {
    return this.#runs[this.#run]?.items[this.#place];
  }

  /** Goes to the first item at `text` or behind it. */
  seek(text: string): void {
    this.#run = runOf(this.#runs, text);
    const items = this.#runs[this.#run]?.items ?? [];
    this.#place = placeOf(items, text);
    if (this.#place === items.length) this.next();
  }

  /** Goes to the last item before `text`, or to the last of all. */
  seekBefore(text: string | undefined): void {
    if (text === undefined) {
      this.#run = this.#runs.length;
      this.#place = 0;
    } else {
      this.#run = runOf(this.#runs, text);
      this.#place = placeOf(this.#runs[this.#run]?.items ?? [], text);
    }
    this.previous();
  }

  /** Goes on by one. */
  next(): void {
    if (++this.#place < (this.#runs[this.#run]?.items.length ?? 0)) return;
    this.#run++;
    this.#place = 0;
  }

  /** Goes back by one. */
  previous(): void {
    if (--this.#place >= 0) return;
    this.#run--;
    this.#place = (this.#runs[this.#run]?.items.length ?? 0) - 1;
  }
}

/** The last run that begins at `text` or before it; the first one otherwise. */
function runOf<T extends Keyed>(runs: readonly Run<T>[], text: string): number {
  let low = 1;
  let high = runs.length;
  while (low < high) {
    const middle = low + high >>> 1;
    if (runs[middle]!.items[0]!.text <= text) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** The place of the first item at `text` or behind it. */
function placeOf(items: readonly Keyed[], text: string): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = low + high >>> 1;
    if (items[middle]!.text < text) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Items in order of their text, each text once. */
export class SortedList<T extends Keyed> {
  #runs: Run<T>[] = [];
  #state: object = {};
  /** Whether a cursor has the runs of now. */
  #shared = false;

  /** Takes items in any order. */
  constructor(items: Iterable<T> = []) {
    const all = [...items].sort((a, b) => a.text < b.text ? -1 : 1);
    for (let at = 0; at < all.length; at += MOST / 2) {
      this.#runs.push({ state: this.#state, items: all.slice(at, at + MOST / 2) });
    }
  }

  /** A cursor over the state of now. */
  cursor(): SortedCursor<T> {
    this.#shared = true;
    return new SortedCursor(this.#runs);
  }

  /** A run that may be changed. */
  #open(index: number): T[] {
    if (this.#shared) {
      this.#shared = false;
      this.#state = {};
      this.#runs = this.#runs.slice();
    }
    const run = this.#runs[index]!;
    if (run.state === this.#state) return run.items;
    const items = run.items.slice();
    this.#runs[index] = { state: this.#state, items };
    return items;
  }

  /** Adds an item, in the place of one with the same text. */
  set(item: T): void {
    if (this.#runs.length === 0) {
      this.#shared = false;
      this.#runs = [{ state: this.#state, items: [item] }];
      return;
    }
    const index = runOf(this.#runs, item.text);
    const items = this.#open(index);
    const place = placeOf(items, item.text);
    items.splice(place, items[place]?.text === item.text ? 1 : 0, item);
    if (items.length <= MOST) return;
    const half = { state: this.#state, items: items.splice(MOST / 2) };
    this.#runs.splice(index + 1, 0, half);
  }

  /** Takes out the items from `from` up to `to`, and gives them. */
  remove(from: string, to: string): T[] {
    const removed: T[] = [];
    if (this.#runs.length === 0) return removed;
    for (let index = runOf(this.#runs, from); index < this.#runs.length;) {
      const { items } = this.#runs[index]!;
      const start = placeOf(items, from);
      const end = placeOf(items, to);
      if (start < end) {
        const own = this.#open(index);
        for (const item of own.splice(start, end - start)) removed.push(item);
        if (own.length === 0) {
          this.#runs.splice(index, 1);
          continue;
        }
      }
      if (end < items.length && start === end) break;
      if (this.#runs[index]!.items.at(-1)!.text >= to) break;
      index++;
    }
    return removed;
  }
}

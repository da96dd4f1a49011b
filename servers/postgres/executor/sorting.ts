// Tests that sort by a key with ties often depend, unawares, on the order that PostgreSQL leaves the ties
// in. The quicksort of Bentley and McIlroy ("Engineering a Sort Function", 1993) gives the same order,
// with one observed addition: a part that is already sorted stays as it is.

/** Longer inputs use the platform's merge sort, which is never quadratic. */
export const MAX_QUICKSORT_LENGTH = 1000;

/** The paper sorts shorter parts by insertion, and splits a part of this length at its middle. */
const MIN_SPLIT_LENGTH = 7;
/** It takes the pivot of a longer part from nine samples instead of three. */
const MAX_LENGTH_FOR_THREE_SAMPLES = 40;

type Compare<T> = (a: T, b: T) => number;

/** The positions from `start` up to, but without, `end`. */
interface Part {
  readonly start: number;
  readonly end: number;
}

function exchange(rows: unknown[], a: number, b: number): void {
  const row = rows[a];
  rows[a] = rows[b];
  rows[b] = row;
}

/** One end of a part that is being split. It grows inwards, with the pivot's equals at its edge. */
class Side<T> {
  /** The first position that it does not have yet. */
  next: number;
  #equals = 0;

  constructor(readonly rows: T[], readonly edge: number, readonly inwards: 1 | -1) {
    this.next = edge;
  }

  /** Takes rows until one belongs to the other side. Returns whether it has met such a row. */
  grow(other: Side<T>, pivot: T, compare: Compare<T>): boolean {
    const { rows, inwards } = this;
    const limit = other.next + inwards;
    while (this.next !== limit) {
      const order = compare(rows[this.next]!, pivot);
      if (order === 0) this.takeEqual();
      else if (order * inwards < 0) this.take();
      else return true;
    }
    return false;
  }

  take(): void {
    this.next += this.inwards;
  }

  takeEqual(): void {
    exchange(this.rows, this.#at(this.#equals++), this.next);
    this.take();
  }

  /** Brings the rows that differ from the pivot to the edge, and returns their number. */
  turnInsideOut(): number {
    const others = Math.abs(this.next - this.edge) - this.#equals;
    const count = Math.min(this.#equals, others);
    const offset = Math.max(this.#equals, others);
    for (let i = 0; i < count; i++) exchange(this.rows, this.#at(i), this.#at(i + offset));
    return others;
  }

  #at(distance: number): number {
    return this.inwards > 0 ? this.edge + distance : this.edge - distance;
  }
}

/** Splits a part around its first row, and returns the parts of the lesser and the greater rows. */
function split<T>(rows: T[], compare: Compare<T>, { start, end }: Part): [Part, Part] {
  const pivot = rows[start]!;
  const lesser = new Side(rows, start, 1);
  const greater = new Side(rows, end - 1, -1);
  lesser.takeEqual();

  while (lesser.grow(greater, pivot, compare) && greater.grow(lesser, pivot, compare)) {
    exchange(rows, lesser.next, greater.next);
    lesser.take();
    // Both sides stop at the same row only if a user's ordering contradicts itself.
    if (lesser.next <= greater.next) greater.take();
  }

  const lesserEnd = start + lesser.turnInsideOut();
  const greaterStart = end - greater.turnInsideOut();
  return [{ start, end: lesserEnd }, { start: greaterStart, end }];
}

function findPivot<T>(rows: T[], compare: Compare<T>, { start, end }: Part): number {
  const isLess = (a: number, b: number) => compare(rows[a]!, rows[b]!) < 0;
  const medianOf = (a: number, b: number, c: number): number => {
    const rises = isLess(a, b);
    const goesOn = rises ? isLess(b, c) : isLess(c, b);
    if (goesOn) return b;
    return isLess(a, c) === rises ? c : a;
  };

  const length = end - start;
  const middle = start + Math.floor(length / 2);
  const last = end - 1;
  if (length === MIN_SPLIT_LENGTH) return middle;
  if (length <= MAX_LENGTH_FOR_THREE_SAMPLES) return medianOf(start, middle, last);

  const gap = Math.floor(length / 8);
  const medianAround = (at: number) => medianOf(at - gap, at, at + gap);
  return medianOf(medianAround(start + gap), medianAround(middle), medianAround(last - gap));
}

/** Sorts a short part by insertion, and only looks at a longer one. Returns whether it is sorted. */
function settle<T>(rows: T[], compare: Compare<T>, { start, end }: Part): boolean {
  for (let next = start + 1; next < end; next++) {
    for (let at = next; at > start && compare(rows[at - 1]!, rows[at]!) > 0; at--) {
      if (end - start >= MIN_SPLIT_LENGTH) return false;
      exchange(rows, at - 1, at);
    }
  }
  return true;
}

/** Sorts in place. It is not stable. */
export function sortRows<T>(rows: T[], compare: Compare<T>): T[] {
  if (rows.length > MAX_QUICKSORT_LENGTH) return rows.sort(compare);

  const unsorted: Part[] = [{ start: 0, end: rows.length }];
  while (unsorted.length > 0) {
    const part = unsorted.pop()!;
    if (settle(rows, compare, part)) continue;

    exchange(rows, part.start, findPivot(rows, compare, part));
    unsorted.push(...split(rows, compare, part));
  }
  return rows;
}

/** The first `count` rows in order, by the heap with which PostgreSQL finds them under a LIMIT. */
export function leastRows<T>(
  rows: readonly T[],
  compare: Compare<T>,
  count: number,
): T[] {
  const heap: T[] = [];
  const replaceGreatest = (row: T) => {
    let at = 0;
    for (let child; (child = 2 * at + 1) < heap.length; at = child) {
      if (child + 1 < heap.length && compare(heap[child]!, heap[child + 1]!) < 0) child++;
      if (compare(row, heap[child]!) >= 0) break;
      heap[at] = heap[child]!;
    }
    heap[at] = row;
  };

  for (const row of count > 0 ? rows : []) {
    if (heap.length < count) {
      let at = heap.length;
      for (; at > 0 && compare(row, heap[at - 1 >> 1]!) > 0; at = at - 1 >> 1) {
        heap[at] = heap[at - 1 >> 1]!;
      }
      heap[at] = row;
    } else if (compare(row, heap[0]!) < 0) replaceGreatest(row);
  }

  const sorted: T[] = [];
  while (heap.length > 0) {
    sorted.push(heap[0]!);
    const last = heap.pop()!;
    if (heap.length > 0) replaceGreatest(last);
  }
  return sorted.reverse();
}

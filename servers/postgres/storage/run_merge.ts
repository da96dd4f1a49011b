// Merges sorted runs of index entries, of which it keeps one leaf each in memory.
// It has its own heap, since `BinaryHeap` cannot replace its top: each entry would need two sifts.
import type { IndexEntry } from "./items.ts";

type Leaves = Iterator<readonly IndexEntry[], void>;
type Compare = (a: IndexEntry, b: IndexEntry) => number;
/** Its results are ordered as the entries are, but may tie. */
type Abbreviate = (entry: IndexEntry) => number;

/** The entries of a run that the merge has yet to take. */
class Run {
  head: IndexEntry | undefined;
  abbreviation = Infinity;
  #leaf: readonly IndexEntry[] = [];
  #index = 0;

  constructor(readonly leaves: Leaves, readonly number: number, readonly abbreviate: Abbreviate) {
    this.advance();
  }

  advance(): void {
    if (this.#index === this.#leaf.length) {
      this.#leaf = this.leaves.next().value ?? [];
      this.#index = 0;
    }
    this.head = this.#leaf[this.#index++];
    if (this.head) this.abbreviation = this.abbreviate(this.head);
  }
}

/** Equal entries come in the order of their runs. */
export class RunMerge {
  /** The index of the run that the last entry came from. */
  source = -1;
  /** A binary heap. */
  readonly #runs: Run[];
  readonly #compare: Compare;

  constructor(sources: readonly Leaves[], compare: Compare, abbreviate: Abbreviate) {
    this.#compare = compare;
    this.#runs = sources.map((leaves, i) => new Run(leaves, i, abbreviate))
      .filter(({ head }) => head);
    // floor-ignore: `BinaryHeap` cannot sift in place
    for (let i = this.#runs.length - 1; i >= 0; i--) this.#siftDown(i);
  }

  next(): IndexEntry | undefined {
    const runs = this.#runs;
    if (runs.length === 0) return undefined;
    const run = runs[0]!, entry = run.head;
    this.source = run.number;

    run.advance();
    if (!run.head) {
      runs[0] = runs.at(-1)!;
      runs.pop();
    }
    // floor-ignore: `BinaryHeap` cannot sift in place
    if (runs.length > 1) this.#siftDown(0);
    return entry;
  }

  #precedes(a: Run, b: Run): boolean {
    return a.abbreviation === b.abbreviation
      ? (this.#compare(a.head!, b.head!) || a.number - b.number) < 0
      : a.abbreviation < b.abbreviation;
  }

  // floor-ignore: `BinaryHeap` cannot sift in place
  #siftDown(index: number): void {
    const runs = this.#runs, run = runs[index]!;
    for (let child; (child = 2 * index + 1) < runs.length; index = child) {
      if (child + 1 < runs.length && this.#precedes(runs[child + 1]!, runs[child]!)) child++;
      if (this.#precedes(run, runs[child]!)) break;
      runs[index] = runs[child]!;
    }
    runs[index] = run;
  }
}

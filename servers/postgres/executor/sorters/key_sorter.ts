// Sorts keys that need not fit into memory: sorted runs go to a scratch file, and are merged.
import type { Row } from "../../plan/rows.ts";
import type { Scheduler } from "../../state/scheduler.ts";
import type { Task } from "../../state/wait.ts";
import type { Tree } from "../../storage/btree.ts";
import { IndexEntry } from "../../storage/items.ts";
import type { PageFile } from "../../storage/page_file.ts";
import type { Pager } from "../../storage/pager.ts";
import { RunMerge } from "../../storage/run_merge.ts";
import { rowBytes } from "../../storage/sizes.ts";
import { leavesOf, TreeBuilder } from "../../storage/tree_pages.ts";
import { sortWithPauses } from "./paused_sort.ts";

/** The memory of a key's entry in a map. */
const ENTRY_BYTES = 64;

/** Collects keys, and yields each distinct key once, in order. */
export class KeySorter implements Disposable {
  readonly #keys = new Map<unknown, Row>();
  #sizeBytes = 0;
  readonly #runs: Tree<IndexEntry>[] = [];
  #scratch: PageFile | undefined;

  /** `hash` gives the same value only for equal keys. */
  constructor(
    readonly pager: Pager,
    readonly scheduler: Scheduler,
    readonly compare: (a: Row, b: Row) => number,
    readonly hash: (key: Row) => unknown,
  ) {}

  /** Whether it is time for `spill()`. */
  get isFull(): boolean {
    return this.#sizeBytes > this.pager.dirtyBytes;
  }

  add(key: Row): void {
    const hash = this.hash(key);
    if (this.#keys.has(hash)) return;
    this.#keys.set(hash, key);
    this.#sizeBytes += ENTRY_BYTES + rowBytes(key);
  }

  *spill(): Task {
    const builder = new TreeBuilder<IndexEntry>(this.#scratch ??= this.pager.scratch());
    for (const key of yield* this.#takeSorted()) {
      builder.add(new IndexEntry(0, 0, key, 0));
      if (--this.scheduler.fuel < 0) yield* this.scheduler.pause();
    }
    this.#runs.push(builder.finish());
  }

  /** The result is valid until the sorter is disposed of. */
  *finish(): Task<Iterable<Row>> {
    if (this.#runs.length === 0) return yield* this.#takeSorted();
    yield* this.spill();
    return this.#merge();
  }

  [Symbol.dispose](): void {
    this.#scratch?.close();
  }

  *#takeSorted(): Task<Row[]> {
    const keys = [...this.#keys.values()];
    this.#keys.clear();
    this.#sizeBytes = 0;
    return yield* sortWithPauses(this.scheduler, keys, this.compare);
  }

  *#merge(): Generator<Row, void> {
    const sources = this.#runs.map((run) => leavesOf(run));
    const merge = new RunMerge(sources, (a, b) => this.compare(a.key, b.key), () => 0);

    let last: Row | undefined;
    for (let entry; (entry = merge.next());) {
      if (last && this.compare(last, entry.key) === 0) continue;
      last = entry.key;
      yield last;
    }
  }
}

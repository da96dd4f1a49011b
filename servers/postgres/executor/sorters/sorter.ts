import type { Task } from "../../state/wait.ts";
import { rowBytes } from "../../storage/sizes.ts";
import { isRow, type Row, type RowStream } from "../../plan/rows.ts";
import { leastRows, sortRows } from "../sorting.ts";
import type { Workspace } from "../workspace.ts";

/** The most rows that are sorted in one step, between two chances to pause. */
const RUN_ROWS = 8192;
const PAGE_BYTES = 16 * 1024;

type Compare = (a: Row, b: Row) => number;

/** Sorted rows: `rows` from `index` on, then the `pages`, last first. */
interface Run {
  rows: readonly Row[];
  index: number;
  pages: number[];
}

/** A stable external merge sort, which keeps only the first `bound` rows. */
export class Sorter {
  #rows: Row[] = [];
  #resident: Run[] = [];
  readonly #spilled: Run[] = [];
  /** No row from this one on is within the bound. */
  #cutoff: Row | undefined;

  constructor(
    readonly workspace: Workspace,
    readonly compare: Compare,
    readonly bound = Infinity,
  ) {}

  /** Returns whether `flush()` is due. */
  add(row: Row): boolean {
    if (this.#cutoff && this.compare(row, this.#cutoff) >= 0) return false;
    this.workspace.grow(rowBytes(row));
    return this.#rows.push(row) >= Math.min(RUN_ROWS, 2 * this.bound + 1024) ||
      this.workspace.isFull;
  }

  *flush(): Task {
    const { workspace } = this;
    const rows = this.#rows.sort(this.compare);
    if (rows.length > this.bound) {
      for (const row of rows.splice(this.bound)) workspace.shrink(rowBytes(row));
      this.#cutoff = rows.at(-1);
    }
    if (rows.length > RUN_ROWS / 2 || workspace.isFull) this.#endRun();
    if (workspace.isFull) yield* this.#spill();
    yield* workspace.backend.scheduler.pause();
  }

  /** The rows in order. Unless `stable`, a short input has its ties where PostgreSQL leaves them. */
  sorted(stable = true): RowStream {
    if (stable) this.#rows.sort(this.compare);
    else if (this.#rows.length > 2 * this.bound) {
      this.#rows = leastRows(this.#rows, this.compare, this.bound);
    } else sortRows(this.#rows, this.compare);
    this.#endRun();
    return this.#merge([...this.#spilled, ...this.#resident]);
  }

  #endRun(): void {
    this.#resident.push({ rows: this.#rows, index: 0, pages: [] });
    this.#rows = [];
  }

  *#spill(): Task {
    const { workspace } = this;
    const count = this.#resident.reduce((sum, { rows }) => sum + rows.length, 0);
    const pageRows = PAGE_BYTES * count / workspace.bytes;
    const pages = [], rows: Row[] = [];
    for (const item of this.#merge(this.#resident.splice(0))) {
      if (!isRow(item)) yield item;
      else if (rows.push(item) >= pageRows) pages.push(workspace.writePage(rows.splice(0)));
    }
    if (rows.length > 0) pages.push(workspace.writePage(rows));
    this.#spilled.push({ rows: [], index: 0, pages: pages.reverse() });
    workspace.shrink(workspace.bytes);
  }

  #take(run: Run): Row | undefined {
    if (run.index === run.rows.length) {
      if (run.pages.length === 0) return undefined;
      run.rows = this.workspace.readPage(run.pages.pop()!);
      run.index = 0;
    }
    return run.rows[run.index++];
  }

  /** A tournament tree, whose node `n` holds the winner of the nodes `2n` and `2n + 1`. */
  *#merge(runs: Run[]): RowStream {
    const { scheduler } = this.workspace.backend;
    const heads = runs.map((run) => this.#take(run));
    const tree = [...runs.keys(), ...runs.keys()];
    const play = (node: number) => {
      const a = tree[2 * node]!, b = tree[2 * node + 1]!;
      tree[node] = !heads[b] || (heads[a] && (this.compare(heads[a], heads[b]) || a - b) < 0)
        ? a
        : b;
    };
    for (let node = runs.length - 1; node > 0; node--) play(node);
    for (let winner; heads[winner = tree[1]!];) {
      yield heads[winner]!;
      heads[winner] = this.#take(runs[winner]!);
      for (let node = runs.length + winner >> 1; node > 0; node >>= 1) play(node);
      if (--scheduler.fuel < 0) yield* scheduler.pause();
    }
  }
}

/** Reads all of `source`, and returns a stream of its rows in order. */
export function* sortStream(sorter: Sorter, source: RowStream, stable: boolean): Task<RowStream> {
  for (const item of source) {
    if (!isRow(item)) yield item;
    else if (sorter.add(item)) yield* sorter.flush();
  }
  return sorter.sorted(stable);
}

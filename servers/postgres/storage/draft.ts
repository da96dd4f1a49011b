// The pages that only one open transaction needs. Knowing them lets a full disk get their room back.
import { lastBatch } from "./btree.ts";
import type { PageFile } from "./page_file.ts";

/** Nodes of earlier batches then count as shared, which only means that their pages stay. */
const MAX_BATCHES = 65_536;

/** The unpublished nodes and pages of a transaction. */
export class Draft {
  /** After its end, a cursor may still write pages for it. Those count as shared. */
  isOpen = true;
  #batches: Set<number> | undefined;
  /** The first batch of the running call of `make()`. */
  #firstBatch = Infinity;
  #files: Set<PageFile> | undefined;

  /** Runs a function that makes nodes for this transaction alone. It may save them meanwhile. */
  make<T>(work: () => T): T {
    const outer = this.#firstBatch;
    this.#firstBatch = Math.min(outer, lastBatch() + 1);
    try {
      return work();
    } finally {
      const batches = this.#batches ??= new Set();
      if (batches.size > MAX_BATCHES) batches.clear();
      const last = Math.min(lastBatch(), this.#firstBatch + MAX_BATCHES);
      for (let batch = this.#firstBatch; batch <= last; batch++) batches.add(batch);
      this.#firstBatch = outer;
    }
  }

  /** Whether no committed tree can have a node of this batch. */
  hasMade(batch: number): boolean {
    return batch >= this.#firstBatch || this.#batches?.has(batch) === true;
  }

  get hasPages(): boolean {
    return this.#files !== undefined;
  }

  /** Notes a file that has got one of its pages. */
  noteFile(file: PageFile): void {
    (this.#files ??= new Set()).add(file);
  }

  /** After a commit, its pages are everybody's. After a rollback, nobody needs them. */
  end(isCommitted: boolean): void {
    this.isOpen = false;
    this.#files?.forEach((file) => file.endDraft(this, isCommitted));
    this.#files = this.#batches = undefined;
  }
}

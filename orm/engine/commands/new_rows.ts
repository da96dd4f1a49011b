import type { Table } from "../catalog/objects.ts";
import type { ExecutorContext } from "../executor/context.ts";
import type { Row } from "../plan/rows.ts";
import type { StateContext } from "../state/context.ts";
import { PagedTuple } from "../storage/items.ts";
import { rowBytes } from "../storage/sizes.ts";
import { leavesOf, TreeBuilder } from "../storage/tree_pages.ts";
import { heapOf, type Tuple } from "../storage/versions.ts";

/**
 * The rows that are to replace all of a table. They are collected first, since computing them may read the old
 * ones. With a folder, they go to pages once they are too many for the memory.
 */
export class NewRows {
  count = 0;
  readonly #backend: StateContext;
  /** Under an id of their own, the rows are known to have no pending checks. */
  readonly #xmin: number;
  readonly #rows: Row[] = [];
  #sizeBytes = 0;
  #builder: TreeBuilder<Tuple> | undefined;

  constructor(backend: StateContext, rows: Iterable<Row> = []) {
    this.#backend = backend;
    this.#xmin = backend.database.next.transaction++;
    for (const row of rows) this.add(row);
  }

  add(row: Row): void {
    const { pager } = this.#backend.database;
    this.count++;
    this.#rows.push(row);
    if (!pager || (!this.#builder && (this.#sizeBytes += rowBytes(row)) < pager.spillBytes)) return;

    this.#builder ??= new TreeBuilder(pager.current, this.#backend.transaction.draft);
    for (const values of this.#rows) {
      const position = this.#backend.database.next.position++;
      this.#builder.add(new PagedTuple(position, position, this.#xmin, values, undefined));
    }
    this.#rows.length = 0;
  }

  /** Puts them in the place of a table's rows. Its indexes stay as they are. */
  storeIn(oid: number): void {
    const { transaction } = this.#backend, heap = heapOf(oid);
    if (this.#builder) return transaction.writes.replace(heap, this.#builder.finish());
    transaction.writes.clear(oid);
    this.#rows.forEach((values, i, rows) =>
      transaction.addTuple(heap, values, rows[i - 1], undefined, this.#xmin)
    );
  }
}

/** Replication slots get the rows of CREATE TABLE AS as insertions. */
export function recordNewRows(backend: ExecutorContext, table: Table): void {
  for (const tuples of leavesOf(backend.transaction.latest(heapOf(table.oid)))) {
    for (const { values } of tuples) backend.recordRow(table, undefined, values);
  }
}

import type { Table } from "../catalog/objects.ts";
import type { ExecutorContext } from "../executor/context.ts";
import type { Row } from "../plan/rows.ts";
import type { StateContext } from "../state/context.ts";
import type { Task } from "../state/wait.ts";
import { PagedTuple } from "../storage/items.ts";
import { storeLargeValues } from "../storage/large_value.ts";
import { BYTES_PER_ROW_OF_WORK, heldBytes, MIN_LARGE_BYTES, rowBytes } from "../storage/sizes.ts";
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

  constructor(backend: StateContext) {
    this.#backend = backend;
    this.#xmin = backend.database.next.transaction++;
  }

  /** Collects rows, with pauses for other sessions. */
  static *of(backend: StateContext, rows: Iterable<Row>): Task<NewRows> {
    const { scheduler } = backend, collected = new NewRows(backend);
    for (const row of rows) {
      collected.add(row);
      if ((scheduler.fuel -= 8) < 0) yield* scheduler.pause();
    }
    return collected;
  }

  add(given: Row): void {
    const { database: { pager }, transaction: { draft } } = this.#backend;
    this.count++;
    if (!pager) return void this.#rows.push(given);

    const sizeBytes = rowBytes(given);
    this.#backend.scheduler.fuel -= Math.floor(heldBytes(given, sizeBytes) / BYTES_PER_ROW_OF_WORK);
    const row = sizeBytes < MIN_LARGE_BYTES ? given : storeLargeValues(given, pager.current, draft);
    this.#rows.push(row);
    if (!this.#builder && (this.#sizeBytes += heldBytes(row, sizeBytes)) < pager.spillBytes) return;

    this.#builder ??= new TreeBuilder(pager.current, draft);
    for (const values of this.#rows) {
      const position = this.#backend.database.next.position++;
      this.#builder.add(new PagedTuple(position, position, this.#xmin, values, undefined));
    }
    this.#rows.length = 0;
  }

  /** Puts them in the place of a table's rows. Its indexes stay as they are. */
  *storeIn(oid: number): Task {
    const { transaction, scheduler } = this.#backend, heap = heapOf(oid);
    if (this.#builder) return transaction.writes.replace(heap, this.#builder.finish());
    transaction.writes.clear(oid);
    for (const [i, values] of this.#rows.entries()) {
      transaction.addTuple(heap, values, this.#rows[i - 1], undefined, this.#xmin);
      if ((scheduler.fuel -= 4) < 0) yield* scheduler.pause();
    }
  }
}

/** Replication slots get the rows of CREATE TABLE AS as insertions. */
export function recordNewRows(backend: ExecutorContext, table: Table): void {
  for (const tuples of leavesOf(backend.transaction.latest(heapOf(table.oid)))) {
    for (const { values } of tuples) backend.recordRow(table, undefined, values);
  }
}

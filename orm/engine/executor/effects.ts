import type { Constraint, Trigger } from "../catalog/objects.ts";
import type { Backend } from "../session/backend.ts";

/** The work that a statement leaves for its end: constraint checks, cascades and AFTER triggers. */
export class Effects {
  /** Common tables that write, which run to completion even if nobody reads them. */
  readonly unfinished: (() => unknown)[] = [];
  readonly #queue: (() => void)[] = [];

  constructor(readonly backend: Backend) {}

  /** Queues work, for the end of the transaction if `source` is deferred. `table` is where the row changed. */
  after(run: () => void, source?: Constraint | Trigger, table = source?.parent): void {
    const { transaction } = this.backend;
    if (source && transaction.isDeferred(source)) {
      transaction.deferred.push({ source, table: table!, run });
    } else this.#queue.push(run);
  }

  finish(): void {
    for (const run of this.unfinished) run();
    for (const run of this.#queue) run();
  }
}

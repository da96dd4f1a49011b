import type { Constraint, Trigger } from "../catalog/objects.ts";
import type { StateContext } from "../state/context.ts";
import type { Task } from "../state/wait.ts";

/** The work that a statement leaves for its end: constraint checks, cascades and AFTER triggers. */
export class Effects {
  /** Common tables that write, which run to completion even if nobody reads them. */
  readonly unfinished: Task<unknown>[] = [];
  /** Whether the inserted values have been detached from the text that they were read from. */
  isDetached = false;
  readonly #queue: (() => Task<unknown>)[] = [];

  constructor(readonly backend: StateContext) {}

  /**
   * Queues work, for the end of the transaction if `source` is deferred. `table` is where the row changed.
   * For a row that a foreign key refers to, `partition` is the part of that table which held it.
   */
  after(
    run: () => Task<unknown>,
    source?: Constraint | Trigger,
    table = source?.parent,
    partition?: number,
  ): void {
    const { transaction, settings, version } = this.backend;
    // Since version 18, a trigger runs with the role that has queued it.
    if (source?.kind === "trigger" && version >= 18) {
      const [role, fire] = [settings.currentRole, run];
      run = () => settings.asRole(role, fire);
    }

    if (source && transaction.isDeferred(source, partition)) {
      transaction.deferred.push({ source, table: table!, partition, run });
    } else this.#queue.push(run);
  }

  *finish(): Task {
    const { scheduler, transaction } = this.backend;
    // A statement within another, as in a trigger, leaves the indexes to that one.
    const hasRuns = () => transaction.writes.runCount > 0 && transaction.running.length <= 1;
    for (const task of this.unfinished) yield* task;
    if (hasRuns()) yield* transaction.updateIndexes();

    for (const run of this.#queue) {
      yield* run();
      if (hasRuns()) yield* transaction.updateIndexes();
      if ((scheduler.fuel -= 8) < 0) yield* scheduler.pause();
    }
  }
}

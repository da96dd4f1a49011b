import type { Result } from "../executor/result.ts";
import type { Row } from "../plan/rows.ts";
import type { OpenReader } from "../state/transaction.ts";
import type { Task } from "../state/wait.ts";
import type { PlpgsqlContext } from "./context.ts";

// How far PostgreSQL reads ahead, as a call of nextval() in the query shows.
const FIRST_BATCH_ROWS = 10;
const LATER_BATCH_ROWS = 50;

/** The rows of a FOR loop over a query. Those that the result lacks are computed in batches. */
export class LoopRows implements OpenReader, Disposable {
  readonly query: OpenReader["query"];
  readonly #readers: Set<OpenReader>;
  readonly #more: Result["more"];
  readonly #readsAhead: boolean;
  #pending: Row[];
  #batchRows = FIRST_BATCH_ROWS;

  constructor(backend: PlpgsqlContext, { rows, more, query }: Result) {
    this.query = query;
    this.#pending = [...rows];
    this.#more = more;
    this.#readsAhead = !backend.mayEndTransaction();
    this.#readers = backend.transaction.readers.add(this);
  }

  /** The next rows, or none at the end. */
  *nextBatch(): Task<Row[]> {
    yield* this.#fill(this.#readsAhead ? this.#batchRows : 1);
    this.#batchRows = LATER_BATCH_ROWS;

    const batch = this.#pending;
    this.#pending = [];
    return batch;
  }

  readRest(): Task {
    return this.#fill(Infinity);
  }

  [Symbol.dispose](): void {
    this.#readers.delete(this);
    this.#more?.close();
  }

  *#fill(count: number): Task {
    while (this.#more && !this.#more.isDone && this.#pending.length < count) {
      const rows = yield* this.#more.fetch(count - this.#pending.length);
      this.#pending = this.#pending.concat(rows);
    }
  }
}

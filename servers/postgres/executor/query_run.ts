import type { Analysis } from "../analyzer/scope.ts";
import { isRow, type Row, type RowStream } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { sessionOf } from "../state/running_session.ts";
import type { Task } from "../state/wait.ts";
import { rowBytes } from "../storage/sizes.ts";
import type { ExecutorContext } from "./context.ts";
import { Execution } from "./execution.ts";

/** How many rows a reader that streams fetches at a time. */
export const BATCH_ROWS = 1000;
/** A limited fetch also stops at this size, which a session may use even when the heap is full. */
const MAX_FETCH_BYTES = 128 * 1024;

/** The relations that a run with these parameters must lock. */
export function locksOf({ locks, partitionLocks }: Analysis, params: Row): Analysis["locks"] {
  if (partitionLocks.length === 0) return locks;
  const partitions = partitionLocks.flatMap((select) => select(params));
  return locks.concat(partitions.map((partition) => [partition, "access share"]));
}

/** Each run of a plan gets an error of its own, to which its callers add their context. */
function copyOf({ code, message, fields, stack }: SqlError): SqlError {
  return Object.assign(new SqlError(code, message, { ...fields }), { stack });
}

/** A query that has its locks and its snapshot, and computes its rows as they are fetched. */
export class QueryRun {
  isDone = false;
  /** The number of rows that have been counted and not returned. */
  discarded = 0;
  readonly #locks: Analysis["locks"];
  readonly #execution: Execution;
  #rows: RowStream | undefined;
  #listedIn: Set<{ close(): void }> | undefined;
  /** The error after the rows of the last fetch. */
  #failure: SqlError | undefined;

  constructor(
    analysis: Analysis<ExecutorContext>,
    start: (execution: Execution) => RowStream,
    params: Row,
  ) {
    const backend = sessionOf(analysis.backend);
    const { transaction, routine } = backend;
    const { writes, denial } = analysis;
    if (writes) backend.checkWritable(writes);
    if (denial) throw copyOf(denial);
    const locks = locksOf(analysis, params);
    // A stable or immutable function sees the database as the query that calls it does.
    const inherited = routine && routine.volatility !== "volatile" && transaction.activeSnapshot;
    const seen = inherited ? inherited.forest : undefined;
    for (const lock of locks) transaction.lockTable(lock[0], lock[1], seen);
    this.#locks = locks;
    this.#execution = new Execution(backend, params, inherited || transaction.snapshot());
    this.#rows = start(this.#execution);
  }

  /**
   * The next rows, at most `maxRows` and fewer if they are large. `isDone` says if they are the last. A limited
   * fetch returns the rows before an error, and the next one throws it. With `discards`, it only counts them.
   */
  *fetch(maxRows: number, discards = false): Task<Row[]> {
    const { transaction, memory } = this.#execution.backend;
    const locks = this.#locks;
    const rows: Row[] = [];
    if (this.isDone) return rows;
    if (!this.#rows) throw this.#takeFailure();
    const outer = transaction.activeSnapshot;
    const maxBytes = maxRows === Infinity ? Infinity : MAX_FETCH_BYTES;
    let bytes = 0;
    transaction.activeSnapshot = this.#execution.snapshot;
    transaction.running.push(locks);
    try {
      for (const source = this.#rows; rows.length < maxRows && bytes < maxBytes && !this.isDone;) {
        const item = source.next().value;
        if (item === undefined) this.isDone = true;
        else if (!isRow(item)) yield item;
        else if (discards) this.discarded++;
        else {
          const size = rowBytes(item);
          bytes += size;
          memory.allocate(size);
          rows.push(item);
        }
      }
      if (this.isDone && this.#execution.queued) yield* this.#execution.queued.finish();
      if (transaction.running.length === 1 && locks.length > 0) transaction.checkSerializable();
      if (this.isDone) this.close();
      else this.#listedIn = transaction.openQueries.add(this);
      return rows;
    } catch (error) {
      this.close();
      if (
        !(error instanceof SqlError) || maxRows === Infinity || rows.length === 0 || this.isDone
      ) {
        throw error;
      }
      this.#failure = error;
      return rows;
    } finally {
      memory.free(bytes);
      transaction.running.pop();
      transaction.activeSnapshot = outer;
    }
  }

  /** Throws the error that the next fetch would, for a reader that may stop early. */
  checkFailure(): void {
    if (this.#failure) throw this.#takeFailure();
  }

  #takeFailure(): SqlError {
    const failure = this.#failure ?? new SqlError("55000", "portal cannot be run");
    this.#failure = undefined;
    return failure;
  }

  /** Frees its memory and files. The end of the transaction does that too. */
  close(): void {
    this.#rows = undefined;
    this.#listedIn?.delete(this);
    this.#execution.close();
  }
}

import type { Prepared, StartListener } from "../executor/prepared.ts";
import { BATCH_ROWS } from "../executor/query_run.ts";
import type { Result } from "../executor/result.ts";
import type { Row } from "../plan/rows.ts";
import type { Task } from "../state/wait.ts";

/** A statement with its arguments, whose rows are taken in parts: by Execute, or by FETCH if it has a name. */
export class Portal {
  result: Result | undefined;
  /** How many of the result's `rows` have been taken. */
  taken = 0;

  /** `binary` tells for each column whether it is sent in the binary format. */
  constructor(
    readonly prepared: Prepared,
    public params: Row = [],
    public binary: readonly boolean[] = [],
    readonly statementName = "",
  ) {}

  get isDone(): boolean {
    const { result } = this;
    return result !== undefined && this.taken === result.rows.length &&
      (result.more?.isDone ?? true);
  }

  /** The task that gives the `result`, with up to `maxRows` first rows. */
  start(maxRows: number, started?: StartListener): Task<Result> {
    return this.prepared.execute(this.params, Math.min(maxRows, BATCH_ROWS), started);
  }

  /** Computes up to `maxRows` further rows, if all earlier ones have been taken. */
  *refill(maxRows: number): Task<Result> {
    if (!this.result) return this.result = yield* this.start(maxRows);
    if (this.result.more && this.taken === this.result.rows.length) {
      this.result.rows = yield* this.result.more.fetch(Math.min(maxRows, BATCH_ROWS));
      this.taken = 0;
    }
    return this.result;
  }

  *fetch(maxRows: number): Task<Row[]> {
    const rows = (yield* this.refill(maxRows)).rows.slice(this.taken, this.taken + maxRows);
    this.taken += rows.length;
    return rows;
  }

  close(): void {
    this.result?.more?.close();
  }
}

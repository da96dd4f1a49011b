/** The writes of one call, and what has become of them. */
import type { SearchError } from "../errors.ts";

export class WriteRun implements Disposable {
  /** Once it is set, the run takes no further writes. */
  failure: SearchError | undefined;
  /** Its writes from this sequence on were taken back, since they could not be made durable. */
  undoneFrom: number = Infinity;
  readonly #running: Set<WriteRun>;

  constructor(running: Set<WriteRun>) {
    this.#running = running.add(this);
  }

  [Symbol.dispose](): void {
    this.#running.delete(this);
  }
}

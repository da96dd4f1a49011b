/**
 * Bounds the results of reads that wait for one connection. A client may have thousands of calls
 * under way, and each result would otherwise be encoded at once, whether or not the client reads.
 */
import type { Http2ServerStream } from "../../web/http2/mod.ts";
import type { ReadBudget } from "./_read_budget.ts";

const MAX_UNSENT_BYTES = 16 * 2 ** 20;
/** Smaller results are bounded by the number of streams, and not worth counting. */
const MIN_COUNTED_BYTES = 4096;

export class ResponseBacklog {
  readonly #budget: ReadBudget;
  #unsentBytes = 0;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(budget: ReadBudget) {
    this.#budget = budget;
  }

  /** A promise to wait for while the backlog is full. Ask again after it: others may have filled it. */
  get drained(): Promise<void> | undefined {
    return this.#drained?.promise;
  }

  /** Counts a result until its stream has ended. */
  add(stream: Http2ServerStream, sizeBytes: number): void {
    if (sizeBytes < MIN_COUNTED_BYTES) return;
    this.#unsentBytes += sizeBytes;
    this.#budget.unsentBytes += sizeBytes;
    if (this.#unsentBytes >= MAX_UNSENT_BYTES) this.#drained ??= Promise.withResolvers();
    const release = () => {
      this.#budget.unsentBytes -= sizeBytes;
      // At half, so that the waiting calls are not all woken for each response that leaves.
      if ((this.#unsentBytes -= sizeBytes) > MAX_UNSENT_BYTES / 2) return;
      this.#drained?.resolve();
      this.#drained = undefined;
    };
    stream.closed.then(release, release);
  }
}

/** The stream of a call, and the backlog of its connection. */
export interface Outlet {
  readonly stream: Http2ServerStream;
  readonly backlog: ResponseBacklog;
}

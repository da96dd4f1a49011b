/** Starts the threads that search only once a server is busy, so that most servers never load them. */
import { importOutsideContext } from "../../../../_internal/async_context.ts";
import { heapLimitBytes } from "../../../../_internal/memory.ts";
import { systemClock } from "../../../../_internal/time.ts";
import type { SearchSnapshot } from "../../snapshot.ts";
import type { Entry } from "../_catalog.ts";
import type { ShardRequest, ShardResult } from "../_shard_search.ts";
import type { SearchThreads } from "./search_threads.ts";

/** Threads start when searches have taken this long within a period. */
const BUSY_MS = 1_000;
const PERIOD_MS = 10_000;
/** Each thread has a heap as large as the server's, which whoever keeps that small would not want. */
const MIN_HEAP_BYTES = 2 ** 29;
const MAX_HITS = 100;
const MAX_DEFAULT_THREADS = 8;

export class LazyThreads {
  readonly #count: number | undefined;
  #threads: SearchThreads | undefined;
  #mayStart: boolean;
  #isClosed = false;
  #busyMs = 0;
  #periodEndMs = 0;

  /** @param count The number of threads with the server's own. Default: that of the cores, or 1 with a small heap. */
  constructor(count: number | undefined) {
    this.#count = count;
    this.#mayStart = count === undefined ? heapLimitBytes() >= MIN_HEAP_BYTES : count > 1;
  }

  /** Has a thread search, or else calls `searchHere`. */
  async search(
    entry: Entry,
    snapshot: SearchSnapshot,
    request: ShardRequest,
    searchHere: () => Promise<ShardResult>,
  ): Promise<ShardResult> {
    // A long page costs more to pass between threads than to find.
    if (request.plan.size > MAX_HITS) return await searchHere();
    if (this.#threads) {
      return await this.#threads.search(entry, snapshot, request) ?? await searchHere();
    }
    if (!this.#mayStart) return await searchHere();
    const startMs = systemClock.monotonic();
    const result = await searchHere();
    if (startMs > this.#periodEndMs) {
      this.#periodEndMs = startMs + PERIOD_MS;
      this.#busyMs = 0;
    }
    this.#busyMs += systemClock.monotonic() - startMs;
    // Where threads cannot be made, as in a bundle, the server goes on with its own.
    if (this.#busyMs >= BUSY_MS && this.#mayStart) await this.#start().catch(() => {});
    return result;
  }

  async #start(): Promise<void> {
    this.#mayStart = false;
    const count = this.#count ??
      Math.min(
        MAX_DEFAULT_THREADS,
        (await importOutsideContext(() => import("node:os"))).availableParallelism(),
      );
    const { SearchThreads } = await importOutsideContext(() => import("./search_threads.ts"));
    if (count === 1 || this.#isClosed) return;
    this.#threads = new SearchThreads(count - 1, () => {
      this.#threads = undefined;
      this.#mayStart = true;
    });
  }

  forget(index: string): void {
    this.#threads?.forget(index);
  }

  close(): void {
    this.#isClosed = true;
    this.#threads?.close();
  }
}

/** Bounds the memory that the results of reads take. */
import { heapGuard, heapLimitBytes } from "../../_internal/memory.ts";
import { GrpcError, status } from "../../rpc/grpc/mod.ts";
import type { Http2ServerStream } from "../../web/http2/mod.ts";

const MAX_UNSENT_BYTES = 16 * 2 ** 20;
/** Smaller results are bounded by the number of streams, and not worth counting. */
const MIN_COUNTED_BYTES = 4096;
/** The heap that a key takes in a response, with the objects of its bytes. The bytes are outside it. */
const HEAP_BYTES_PER_KEY = 640;
/** A response up to this size always passes. */
const SMALL_BYTES = 2 ** 20;

/** Is called before so many keys with so many bytes are read, and may throw. */
export type Admit = (keys: number, sizeBytes: number) => void;

/** Refuses the reads that would end the process. A response is built whole, as in etcd. */
export class ReadBudget {
  /** The bytes of results that their clients have not taken yet. */
  unsentBytes = 0;
  /** The heap's size is what tells how much memory the process is meant to use. */
  readonly #maxUnsentBytes = heapLimitBytes();

  /** Throws unless there is room for so many keys with so many bytes. A result that is alone may have any size. */
  readonly check: Admit = (keys, sizeBytes) => {
    const heapBytes = keys * HEAP_BYTES_PER_KEY;
    const isCrowded = sizeBytes > SMALL_BYTES && this.unsentBytes > 0 &&
      this.unsentBytes + sizeBytes > this.#maxUnsentBytes;
    if (!isCrowded && (heapBytes <= SMALL_BYTES || heapGuard.excessBytes(heapBytes) === 0)) return;
    throw new GrpcError(
      status.RESOURCE_EXHAUSTED,
      `etcdserver: there is no memory for ${keys} keys at once; ask for fewer, or enlarge the heap`,
    );
  };
}

/**
 * The results that wait for one connection. A client may have thousands of calls under way, and
 * each result would otherwise be encoded at once, whether or not the client reads.
 */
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

/** Refuses the reads that would end the process. A response is built whole, as in etcd. */
import { heapGuard, heapLimitBytes } from "../../_internal/memory.ts";
import { GrpcError, status } from "../../rpc/grpc/mod.ts";

/** The heap that a key takes in a response, with the objects of its bytes. The bytes are outside it. */
const HEAP_BYTES_PER_KEY = 640;
/** A response up to this size always passes. */
const SMALL_BYTES = 2 ** 20;

/** Is called before so many keys with so many bytes are read, and may throw. */
export type Admit = (keys: number, sizeBytes: number) => void;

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

/** Bounds the unary responses that wait for one connection, whose client may have a thousand calls open and read none. */
import { Waiters } from "../../_internal/sync/waiters.ts";
import { GrpcError, status } from "./status.ts";

const MAX_UNSENT_BYTES = 16 * 2 ** 20;
/** The most that one response counts, so that a few stalled streams behind a proxy do not hold up all others. */
const MAX_COUNTED_BYTES = MAX_UNSENT_BYTES / 8;
/** Smaller responses are bounded by the number of streams. */
export const MIN_COUNTED_BYTES = 16_384;

export class Backlog {
  #unsentBytes = 0;
  readonly #waiting = new Waiters();

  get isFull(): boolean {
    return this.#unsentBytes >= MAX_UNSENT_BYTES;
  }

  /** Counts a response until its write has settled. */
  add(sizeBytes: number, written: Promise<void>): void {
    const countedBytes = Math.min(sizeBytes, MAX_COUNTED_BYTES);
    this.#unsentBytes += countedBytes;
    const release = () => {
      // At half, so that the waiting calls are not all woken for each response that leaves.
      if ((this.#unsentBytes -= countedBytes) > MAX_UNSENT_BYTES / 2) return;
      this.#waiting.wake();
    };
    written.then(release, release);
  }

  /** Waits until there has been room; other calls may have taken it again. Rejects when the signal aborts. */
  async wait(signal: AbortSignal): Promise<void> {
    await this.#waiting.wait(signal);
    if (signal.aborted) throw new GrpcError(status.CANCELLED, "The call is over");
  }
}

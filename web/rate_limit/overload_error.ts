/**
 * The reason for an {@linkcode OverloadError}:
 *
 * - `queue_full`: too many callers are already waiting;
 * - `queue_timeout`: the caller has waited too long.
 *
 * @category Rate limits
 */
export type OverloadErrorCode = "queue_full" | "queue_timeout";

/**
 * Work was refused because too much of it is waiting.
 *
 * @example
 * ```ts
 * import { Bulkhead, OverloadError } from "@groundwork/std/web";
 * import { assertRejects } from "@std/assert";
 *
 * const reports = new Bulkhead({ maxConcurrent: 1, maxQueued: 0 });
 * const { promise, resolve } = Promise.withResolvers<void>();
 * const first = reports.run(() => promise);
 *
 * await assertRejects(() => reports.run(() => "second"), OverloadError);
 * resolve();
 * await first;
 * ```
 *
 * @category Rate limits
 */
export class OverloadError extends Error {
  /** The stable name of the class. */
  override readonly name = "OverloadError";
  /** The limit that was reached. */
  readonly code: OverloadErrorCode;

  /** Makes the error for a code. */
  constructor(code: OverloadErrorCode) {
    super(
      `Cannot start: ${code === "queue_full" ? "the queue is full" : "timed out in the queue"}`,
    );
    this.code = code;
  }
}

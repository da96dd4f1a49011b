/**
 * The reads of `Git` that can take long: `log()`, `blame()` and `readFiles()`.
 *
 * @module
 */
import { onAbort } from "../../_internal/sync/wait_list.ts";
import { runPaced, type Steps } from "../history/steps.ts";
import type { Context } from "../verbs/context.ts";
import { withLazyFetch } from "../verbs/lazy_fetch.ts";
import { promisorRemotes } from "../verbs/promisor.ts";
import type { CallQueue } from "./call_queue.ts";

/** A read that resolves its names in its first step, and after that needs only objects. */
export type LongRead<Result> = (context: Context) => Steps<Result>;

/**
 * Runs a read with pauses, and lets later calls start at the first pause. `enqueue` runs a verb in
 * its turn. An abort rejects at once while the read waits for that, and otherwise after its cleanup.
 */
export function runLongRead<Result>(
  read: LongRead<Result>,
  queue: CallQueue,
  enqueue: (verb: (context: Context) => Promise<Result>) => Promise<Result>,
  signal: AbortSignal | undefined,
): Promise<Result> {
  signal?.throwIfAborted();

  return new Promise((resolve, reject) => {
    const stopListening = signal && onAbort(signal, () => reject(signal.reason));
    enqueue((context) => {
      stopListening?.();
      signal?.throwIfAborted();

      // In a partial clone, a read fetches and starts again, so the refs must stay as they are.
      const onFirstPause = promisorRemotes(context).length > 0
        ? undefined
        : () => queue.stepAside();
      return withLazyFetch(context, () => runPaced(read(context), signal, onFirstPause));
    }).finally(stopListening).then(resolve, reject);
  });
}

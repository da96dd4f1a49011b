/**
 * An entry for Jest's `setupFiles`. Before each test file it resets the worker's own forks of the
 * services of `globalSetup()`, and points `DATABASE_URL` and the other variables at them.
 *
 * @module
 */
import { claimForks } from "./shared.ts";

/** Prepares the worker's services. Jest calls it. */
export default function setUpWorker(): Promise<void> {
  return claimForks("JEST_WORKER_ID");
}

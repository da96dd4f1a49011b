import { isWorkerd } from "../runtime.ts";
import { callerClock, sleep } from "../time.ts";

const HEARTBEAT_MS = 100;
const POLL_MS = 10;
/** About a second. Polls are counted because a stalled event loop delays the heartbeat too. */
const MAX_SILENT_POLLS = 100;

/** Work that one request of workerd began, and that others may wait for. */
export interface RequestWork {
  /** Resolves to `true` when the work has settled, or to `false` if it was dropped or the signal aborts. */
  settles(signal?: AbortSignal): Promise<boolean>;
}

/**
 * Watches shared work on workerd, and returns `undefined` on other runtimes.
 *
 * When a request ends, workerd drops its timers and I/O without notice, so its promises never settle.
 * A heartbeat stops with them, which tells other requests to repeat the work. They poll, because workerd
 * also cancels a waiting request that has no timer or I/O of its own.
 */
export function watchRequestWork(work: Promise<unknown>): RequestWork | undefined {
  if (!isWorkerd() || isWorkerdStarting()) return undefined;

  let beats = 0;
  let isSettled = false;
  const heartbeat = callerClock.every(HEARTBEAT_MS, () => beats++);
  const end = () => {
    isSettled = true;
    heartbeat.cancel();
  };
  work.then(end, end);

  return {
    async settles(signal) {
      let silentPolls = 0;
      while (!isSettled && !signal?.aborted && silentPolls < MAX_SILENT_POLLS) {
        const before = beats;
        await sleep(POLL_MS, { signal, clock: callerClock });
        silentPolls = beats === before ? silentPolls + 1 : 0;
      }
      return isSettled;
    },
  };
}

/** Whether workerd is running the global scope, where its clocks read 0 and timers are refused. */
export function isWorkerdStarting(): boolean {
  return isWorkerd() && callerClock.now() === 0;
}

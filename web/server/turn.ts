import { systemClock } from "../../_internal/time.ts";
import { turn } from "../../_internal/event_loop.ts";

/** How long one connection may keep the program to itself, in milliseconds. */
const TURN_MS = 4;
/** How many steps are taken without a look at the clock. */
const STEPS = 16;
/** Turns of the microtask queue that middleware, or a stream with data at hand, takes at most. */
const MICROTASK_TURNS = 32;

/**
 * Lets others have their turn. Reads and writes of a client that is always ready settle at once, so that a
 * loop over them would never let the event loop turn: no timer, no other connection.
 */
export class Turns {
  #steps = 0;
  #sinceMs = 0;

  /** Called once in each step; a promise where it is somebody else's turn. */
  take(): Promise<void> | undefined {
    if (++this.#steps % STEPS !== 0) return undefined;
    const nowMs = systemClock.monotonic();
    if (this.#steps === STEPS) this.#sinceMs = nowMs;
    if (nowMs - this.#sinceMs < TURN_MS) return undefined;
    return turn().then(() => void (this.#sinceMs = systemClock.monotonic()));
  }
}

/** Whether a promise settles without input from outside, in a few turns of the microtask queue. */
export async function settlesSoon(promise: Promise<unknown>): Promise<boolean> {
  let settled = false;
  const settle = () => void (settled = true);
  promise.then(settle, settle);
  for (let turn = 0; turn < MICROTASK_TURNS && !settled; turn++) await undefined;
  return settled;
}

import { systemClock } from "../../_internal/time.ts";
import { turn } from "../../_internal/event_loop.ts";

/** How long one connection may keep the program to itself, in milliseconds. */
const TURN_MS = 4;
/** How many steps are taken without a look at the clock. */
const STEPS = 16;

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

/** Waiting in tests, on real time, for something that no event announces. */
import { IS_SOAK } from "./settings.ts";
import { sleep, systemClock } from "../time.ts";

/** Enough for a busy machine, and less than a test's deadline. Soak tests move gigabytes. */
const PATIENCE_MS = IS_SOAK ? 1_200_000 : 180_000;
const MAX_PAUSE_MS = 25;

type Look<Value> = () => Value | Promise<Value>;
type Wait<Value> = [look: Look<Value>] | [what: string, look: Look<Value>];
type Found<Value> = Exclude<NonNullable<Value>, false>;

async function poll<Value>(wait: Wait<Value>, mayFail: boolean): Promise<Found<Value>> {
  const look = wait.at(-1) as Look<Value>;
  const endMs = systemClock.monotonic() + PATIENCE_MS;
  let cause: unknown;
  for (let pauseMs = 1; systemClock.monotonic() < endMs; pauseMs++) {
    try {
      const value = await look();
      if (value) return value as Found<Value>;
    } catch (error) {
      if (!mayFail) throw error;
      cause = error;
    }
    await sleep(Math.min(pauseMs, MAX_PAUSE_MS));
  }
  throw new Error(`Never happened: ${wait[0]}`, { cause });
}

/**
 * Calls a function until its result is truthy, and returns that.
 *
 * @throws {Error} After three minutes, naming `what` or else quoting the function.
 */
export function until<Value>(...wait: Wait<Value>): Promise<Found<Value>> {
  return poll(wait, false);
}

/** Like {@linkcode until}, but an error counts as "not yet", as from a server that is starting. */
export function eventually<Value>(...wait: Wait<Value>): Promise<Found<Value>> {
  return poll(wait, true);
}

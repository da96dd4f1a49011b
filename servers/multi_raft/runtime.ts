import { type Clock, immediate, systemClock } from "../../_internal/time.ts";

/** Time, chance and the event loop, which a simulator replaces. */
export interface Runtime {
  /** The source of time and timers. */
  readonly clock: Clock;
  /** Returns a number from 0 up to, not including, 1. */
  random(): number;
  /** Calls `run` after the work that is ready now, so that one call can serve all of it. */
  defer(run: () => void): void;
}

/** Returns the runtime of this process. */
export function realRuntime(clock: Clock = systemClock): Runtime {
  return { clock, random: Math.random, defer: immediate };
}

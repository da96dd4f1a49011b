/** A timer for the upkeep of something that several tests may share, such as a pool. */
import { isDeno } from "./runtime.ts";
import { systemClock, type Timer } from "./time.ts";

/** Fake timers replace this function. */
const { timeout } = AbortSignal;

/**
 * Calls `run` every `intervalMs`, without holding the process. Deno's sanitizers blame an ordinary
 * timer on the test that happens to start or stop it, but ignore that of `AbortSignal.timeout()`.
 */
export function housekeeping(intervalMs: number, run: () => void): Timer {
  if (!isDeno()) return systemClock.every(intervalMs, run).unref();

  let task: (() => void) | undefined = run;
  const wait = () => {
    const signal = timeout.call(AbortSignal, Math.ceil(intervalMs));
    // The signal's own `addEventListener()` would hold the process.
    EventTarget.prototype.addEventListener.call(signal, "abort", () => {
      if (task === undefined) return;
      wait();
      task();
    });
  };
  wait();

  const timer: Timer = { cancel: () => task = undefined, unref: () => timer };
  return timer;
}

import type { Clock, Timer } from "../../../_internal/time.ts";

/** Starts a timer that a jump of the clock does not shorten, as long as one of its members is connected. */
export function memberTimer(
  { clock, clientClock }: { readonly clock: Clock; readonly clientClock: Clock },
  delayMs: number,
  members: () => readonly { readonly signal?: AbortSignal | undefined }[],
  run: () => void,
): Timer {
  const dueAt = clientClock.monotonic() + delayMs;
  const check = () => {
    const leftMs = clock === clientClock ? 0 : dueAt - clientClock.monotonic();
    if (leftMs < 1 || !members().some(({ signal }) => signal?.aborted === false)) run();
    else timer = clock.after(leftMs, check).unref();
  };
  let timer = clock.after(delayMs, check).unref();
  const outer: Timer = { cancel: () => timer.cancel(), unref: () => outer };
  return outer;
}

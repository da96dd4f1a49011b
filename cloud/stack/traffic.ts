/** The traffic of a server that only keeps a count of its commands. */
import { systemClock } from "../../_internal/time.ts";
import type { RequestMetrics } from "./metrics.ts";

const SAMPLE_MS = 250;

/** Reports the growth of a count to the stack's metrics, until the result is disposed of. */
export function reportCommands(
  metrics: RequestMetrics,
  service: string,
  total: () => number,
): Disposable {
  let reported = total();
  const timer = systemClock.every(SAMPLE_MS, () => {
    const growth = total() - reported;
    if (growth <= 0) return;
    reported += growth;
    metrics.countCommands(service, growth);
  }).unref();
  return { [Symbol.dispose]: () => timer.cancel() };
}

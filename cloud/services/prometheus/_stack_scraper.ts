/** Stores the stack's own metrics. It reads them in the process, so it needs no console and no password. */
import { systemClock, type Timer } from "../../../_internal/time.ts";
import {
  type MetricsRecorder,
  recordMetrics,
  type TimeSeries,
} from "../../../servers/prometheus/mod.ts";
import { Metrics } from "../../../web/mod.ts";
import type { Target } from "./page.ts";
import type { ServiceContext } from "../../stack/service.ts";

const INTERVAL_MS = 15_000;
const STARTUP_POLL_MS = 200;
/** The recorder's own timer tells nobody the outcome, so it is left with almost nothing to do. */
const RECORDER_INTERVAL_MS = 86_400_000;
const LABELS = { instance: "stack", job: "groundwork" };

export class StackScraper implements AsyncDisposable {
  /** The outcome of the last scrape. */
  target: Target = {
    scrapePool: LABELS.job,
    scrapeUrl: "The services of this stack",
    labels: LABELS,
    health: "unknown",
    lastError: "",
    lastScrape: "",
    lastScrapeDuration: 0,
  };
  readonly #recorder: MetricsRecorder;
  #timer: Timer;
  #running: Promise<void> | undefined;

  constructor(context: ServiceContext, db: TimeSeries) {
    // The figures with a cost would put a command into Redis's MONITOR and SLOWLOG at each scrape.
    const metrics = new Metrics();
    metrics.register(() => context.collectMetrics?.() ?? []);
    metrics.gauge("up", { help: "Whether the target could be scraped." }).set(1);
    this.#recorder = recordMetrics(db, metrics, {
      labels: LABELS,
      intervalMs: RECORDER_INTERVAL_MS,
    });
    const scrape = () => {
      if (context.signal.aborted) return;
      this.#running ??= this.#scrape().finally(() => this.#running = undefined);
    };
    // Services that start after this one must not be recorded as down.
    this.#timer = systemClock.every(STARTUP_POLL_MS, () => {
      if (context.services.some(({ state }) => state === "stopped" || state === "starting")) return;
      this.#timer.cancel();
      this.#timer = systemClock.every(INTERVAL_MS, scrape).unref();
      scrape();
    }).unref();
  }

  async #scrape(): Promise<void> {
    const lastScrape = new Date(systemClock.now()).toISOString(), startMs = systemClock.monotonic();
    const lastError = await this.#recorder.record().then(() => "", (error: Error) => error.message);
    const lastScrapeDuration = (systemClock.monotonic() - startMs) / 1000;
    const health = lastError === "" ? "up" : "down";
    this.target = { ...this.target, health, lastError, lastScrape, lastScrapeDuration };
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#timer.cancel();
    return this.#recorder.close();
  }
}

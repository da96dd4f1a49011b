/** The scrapes of one target. A scrape stores all of its samples or, if it fails, none. */
import { detach } from "../../../_internal/detach.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { logEntry } from "../../../_internal/log.ts";
import { heapGuard } from "../../../_internal/memory.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import type { HttpClientResponse } from "../../../web/http_client/mod.ts";
import { type LabelList, METRIC_NAME, setLabel } from "../../series/internal.ts";
import type { Internals } from "../_internals.ts";
import { formatOf, linesOf } from "./_response.ts";
import { checkSeries, withCanonicalBound, withTargetLabels } from "./series_labels.ts";
import { type ExpositionMetadata, ExpositionParser, type ExpositionSample } from "./exposition.ts";
import type { Job, Target } from "./job.ts";
import { Schedule } from "./schedule.ts";
import { SeriesWriter, type WrittenSeries } from "./series_writer.ts";

/** The fate of a series as the target writes it. Without labels, relabelling has dropped it. */
interface CacheEntry {
  readonly labels: LabelList | undefined;
  series?: WrittenSeries;
  /** The number of the last scrape that had it. */
  seen: number;
}

/** The contents of one response. */
class Reading {
  readonly entries: CacheEntry[] = [];
  readonly values: number[] = [];
  readonly timesMs: (number | undefined)[] = [];
  readonly metadata = new Map<string, ExpositionMetadata>();
  scraped = 0;
}

export interface ScrapeState {
  readonly health: "unknown" | "up" | "down";
  readonly error: string;
  readonly timeMs: number | undefined;
  readonly durationMs: number;
}

/** Estimates of the memory for a sample that waits to be stored, and for a new series or family. */
const SAMPLE_BYTES = 64, ENTRY_BYTES = 1024;
const MAX_STARTS = 20;

export class ScrapeLoop {
  state: ScrapeState = { health: "unknown", error: "", timeMs: undefined, durationMs: 0 };
  metadata: ReadonlyMap<string, ExpositionMetadata> = new Map();
  /** A reason to fail each scrape without a request. */
  forcedError: string | undefined;
  /** The monotonic times at which its latest scrapes began. */
  readonly startsMs: number[] = [];
  readonly #internals: Internals;
  readonly #writer: SeriesWriter;
  readonly #reports: SeriesWriter;
  #job: Job;
  #target: Target;
  #cache = new Map<string, CacheEntry>();
  #scrapes = 0;
  #stop = new AbortController();
  #running: Promise<void>;

  constructor(internals: Internals, job: Job, target: Target) {
    this.#internals = internals;
    this.#writer = new SeriesWriter(internals.store);
    this.#reports = new SeriesWriter(internals.store);
    this.#job = job;
    this.#target = target;
    this.#running = this.#repeat();
  }

  get target(): Target {
    return this.#target;
  }

  /** Takes new settings for the same target. A scrape that is under way ends with the old ones. */
  update(job: Job, target: Target): void {
    const isRescheduled = target.intervalMs !== this.#target.intervalMs;
    if (job !== this.#job) this.#cache = new Map();
    this.#job = job;
    this.#target = target;
    if (!isRescheduled) return;
    this.#stop.abort();
    this.#stop = new AbortController();
    this.#running = Promise.all([this.#running, this.#repeat()]).then(() => {});
  }

  /** After this call it writes nothing more. */
  close(): Promise<void> {
    this.#stop.abort();
    return this.#running;
  }

  /** Closes it, and marks the target's series stale. */
  retire(): Promise<void> {
    const closed = this.close(), nowMs = this.#internals.clock.now();
    this.#store(() => {
      this.#writer.retire(nowMs);
      this.#reports.retire(nowMs);
    });
    return closed;
  }

  #repeat(): Promise<void> {
    const { intervalMs, key } = this.#target, { clock } = this.#internals, { signal } = this.#stop;
    return new Schedule(intervalMs, key).repeat(clock, signal, (plannedMs) => {
      // Evenly spaced times compress best, so a small delay is not recorded.
      const isPunctual = clock.now() - plannedMs <= Math.max(2, intervalMs / 100);
      return this.#scrape(isPunctual ? plannedMs : clock.now(), signal);
    });
  }

  async #scrape(timeMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#internals, startedAt = clock.monotonic();
    const job = this.#job, cache = this.#cache, { url, timeoutMs } = this.#target;
    const reading = new Reading(),
      headers = {
        "accept": job.accept,
        "accept-encoding": job.acceptsGzip ? "gzip" : "identity",
        "x-prometheus-scrape-timeout-seconds": String(timeoutMs / 1000),
      };
    let failure = this.forcedError, problem = "";
    this.#scrapes++;
    if (this.startsMs.push(startedAt) > MAX_STARTS) this.startsMs.shift();
    try {
      const read = (response: HttpClientResponse) => this.#read(response, job, cache, reading);
      if (!failure) await job.endpoint.exchange(url, { headers, timeoutMs, signal }, read);
    } catch (error) {
      failure = messageOf(error);
    }
    if (signal.aborted) return;
    for (const [text, { seen }] of cache) if (failure || seen !== this.#scrapes) cache.delete(text);
    const durationMs = clock.monotonic() - startedAt;
    const unstored = this.#store(() => {
      if (!failure) this.#write(reading, timeMs);
      const round = this.#writer.endRound(timeMs);
      const reported = this.#report(timeMs, {
        up: failure ? 0 : 1,
        scrape_duration_seconds: durationMs / 1000,
        scrape_samples_scraped: reading.scraped,
        scrape_samples_post_metric_relabeling: reading.entries.length,
        scrape_series_added: round.added,
      });
      problem = round.problem || reported;
    });
    const error = failure ?? unstored ?? problem;
    if (error !== "" && this.state.error === "") this.#log("scrape failed", error);
    this.state = { health: failure ? "down" : "up", error, timeMs, durationMs };
  }

  async #read(
    response: HttpClientResponse,
    job: Job,
    cache: Map<string, CacheEntry>,
    reading: Reading,
  ): Promise<void> {
    const parser = new ExpositionParser({ format: formatOf(response, job.fallbackFormat) });
    let type = "", growthBytes = 0;
    for await (const lines of linesOf(response, job.maxBodyBytes)) {
      for (const line of lines) {
        const parsed = parser.parseLine(line);
        if (parsed?.kind === "metadata") {
          reading.metadata.set(parsed.metric, parsed);
          type = parsed.type;
          growthBytes += ENTRY_BYTES + line.length;
        } else if (parsed) {
          let entry = cache.get(parsed.series);
          if (!entry) {
            cache.set(detach(parsed.series), entry = this.#entryOf(parsed, type, job));
            growthBytes += ENTRY_BYTES + 2 * line.length;
          }
          entry.seen = this.#scrapes;
          reading.scraped++;
          if (entry.labels) {
            reading.entries.push(entry);
            reading.values.push(parsed.value);
            reading.timesMs.push(job.honorsTimestamps ? parsed.timeMs : undefined);
            growthBytes += SAMPLE_BYTES;
          }
        }
        if (growthBytes < 1 << 18) continue;
        if (heapGuard.excessBytes(growthBytes) > 0) throw new Error("out of memory");
        growthBytes = 0;
        await turnIfDue(256);
      }
      if (reading.entries.length > job.maxSamples) {
        this.#internals.store.failures.counts.target_scrapes_exceeded_sample_limit_total++;
        throw new Error("sample limit exceeded");
      }
      await turnIfDue(lines.length);
    }
    parser.end();
  }

  #entryOf(sample: ExpositionSample, type: string, job: Job): CacheEntry {
    const exposed = withCanonicalBound(sample.labels, type);
    const labels = job.relabelMetric(
      withTargetLabels(exposed, this.#target.labels, job.honorsLabels),
    );
    if (labels?.length) checkSeries(labels, job);
    return { labels: labels?.length ? labels : undefined, seen: 0 };
  }

  #write({ entries, values, timesMs, metadata }: Reading, timeMs: number): void {
    const writer = this.#writer, { tracksTimestamps } = this.#job;
    entries.forEach((entry, i) => {
      const series = entry.series ??= writer.series(entry.labels!), ownMs = timesMs[i];
      const isTracked = ownMs === undefined || tracksTimestamps;
      if (writer.write(series, ownMs ?? timeMs, values[i]!, isTracked) !== "duplicate_sample") {
        return;
      }
      this.#internals.store.failures.counts.target_scrapes_sample_duplicate_timestamp_total++;
    });
    this.metadata = metadata;
    for (const [metric, family] of metadata) this.#internals.metadata.set(metric, family);
  }

  #report(timeMs: number, values: Record<string, number>): string {
    for (const [name, value] of Object.entries(values)) {
      const series = this.#reports.series(setLabel(this.#target.labels, METRIC_NAME, name));
      this.#reports.write(series, timeMs, value);
    }
    return this.#reports.endRound(timeMs).problem;
  }

  /** Runs writes, and returns the reason if the database takes none. */
  #store(write: () => void): string | undefined {
    try {
      write();
    } catch (error) {
      this.#cache.clear();
      return messageOf(error);
    }
  }

  #log(message: string, reason: string): void {
    const { log, clock } = this.#internals, { url } = this.#target;
    const target = url.origin + url.pathname;
    log(logEntry("warn", message, { job: this.#job.name, target, reason }, clock));
  }
}

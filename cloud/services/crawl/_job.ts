import { systemClock } from "../../../_internal/time.ts";
import {
  Crawler,
  type CrawlEvent,
  type CrawlOptions,
  type CrawlResult,
} from "../../../web/crawler/mod.ts";

/** The crawl shares its process with the other services. */
const LIMITS = { urls: 2_000, resultBytes: 16 * 2 ** 20 };
const MAX_RECENT = 100;

/** One crawl that was started from the console. */
export class CrawlJob {
  readonly crawler: Crawler;
  /** The latest pages and problems, newest first. */
  readonly recent: Exclude<CrawlEvent, { type: "fetch" }>[] = [];
  result: CrawlResult | undefined;
  /** The message of an error that ended the whole crawl. */
  failure: string | undefined;
  readonly #stop = new AbortController();
  readonly #startMs = systemClock.monotonic();
  readonly #finished: Promise<unknown>;
  #endMs: number | undefined;

  constructor(url: string, options: CrawlOptions) {
    this.crawler = new Crawler(url, {
      ...options,
      limits: LIMITS,
      signal: this.#stop.signal,
      onEvent: (event) => {
        if (event.type !== "fetch" && this.recent.unshift(event) > MAX_RECENT) this.recent.pop();
      },
    });
    this.#finished = this.crawler.run()
      .then((result) => this.result = result, (error) => this.failure = String(error))
      .finally(() => this.#endMs = systemClock.monotonic());
  }

  get isRunning(): boolean {
    return this.#endMs === undefined;
  }

  get elapsedMs(): number {
    return (this.#endMs ?? systemClock.monotonic()) - this.#startMs;
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#finished;
  }
}

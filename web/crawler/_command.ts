/** `crawl`: the crawler's command line. */
import { systemClock } from "../../_internal/time.ts";
import {
  readDuration,
  readNumber,
  readSize,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import type { Given, LazyCommand } from "../../_internal/cli/commands.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { asUsage } from "../commands/internal.ts";
import { formatEvent, formatProgress, formatSummary } from "./_report.ts";
import { type CrawlOptions, type CrawlResult, DEFAULT_CRAWL_LIMITS } from "./crawl_types.ts";
import { Crawler } from "./crawler.ts";
import { formatCrawlResult } from "./format_crawl_result.ts";

const OPTIONS = {
  "--url <url>": "The first page, which is required. Only its host is crawled.",
  "--depth <number>": "The most links from the first page. [default: 3]",
  "--workers <number>": "Requests at once. [default: 10]",
  "--delay <duration>": "Time between requests to one host. [default: 100ms]",
  "--output <file>": "The file for the results. [default: results.json]",
  "--live": "Show a progress bar instead of a line for each page.",
  "--select <name=css>...": "Extract texts (price=.price) or attributes (image=img@src).",
  "--sitemaps": "Crawl the pages in the site's sitemaps too.",
  "--resources": "Check images, scripts, styles and media too.",
  "--include <regex>...": "Crawl only pages whose URL matches.",
  "--exclude <regex>...": "Request no URL that matches.",
  "--state <file>": "Record progress there, and resume from it.",
  "--host <host>...": 'Crawl this host too; "*" for all.',
  "--allow-address <range>...": "Connect to these private addresses too.",
  "--header <name: value>...": "Send a header to the first page's origin.",
  "--user-agent <text>":
    `The crawler's name, also for robots.txt. [default: groundwork/${VERSION}]`,
  "--retries <number>": "Further attempts after a temporary failure. [default: 2]",
  "--timeout <duration>": "Time for one attempt. [default: 30s]",
  "--max-urls <number>": "The most URLs to visit. [default: 100000]",
  "--max-body <size>": "The largest page. [default: 10mb]",
} as const;

const REDRAW_MS = 100;
const ERASE_BOX = "\x1b[4F\x1b[J";

function readPairs(option: string, values: string[], separator: string): Record<string, string> {
  return Object.fromEntries(values.map((value) => {
    const at = value.indexOf(separator);
    if (at < 1) throw new UsageError(`--${option} needs a name, then "${separator}" and a value.`);
    return [value.slice(0, at), value.slice(at + 1)];
  }));
}

function readCrawl({ text, flags, lists }: Given<typeof OPTIONS>) {
  if (text.url === undefined) throw new UsageError("--url is missing.");
  const options = {
    depth: readNumber("depth", text.depth) ?? 3,
    workers: readNumber("workers", text.workers, 1, 1_000) ?? 10,
    delayMs: readDuration("delay", text.delay) ?? 100,
    retries: readNumber("retries", text.retries),
    select: readPairs("select", lists.select, "="),
    headers: readPairs("header", lists.header, ":"),
    sitemaps: flags.sitemaps,
    resources: flags.resources,
    include: lists.include,
    exclude: lists.exclude,
    statePath: text.state,
    hosts: lists.host,
    allowAddresses: lists["allow-address"],
    userAgent: text["user-agent"],
    limits: {
      timeoutMs: readDuration("timeout", text.timeout) ?? DEFAULT_CRAWL_LIMITS.timeoutMs,
      urls: readNumber("max-urls", text["max-urls"], 1) ?? DEFAULT_CRAWL_LIMITS.urls,
      bodyBytes: readSize("max-body", text["max-body"]) ?? DEFAULT_CRAWL_LIMITS.bodyBytes,
    },
  } satisfies CrawlOptions;
  return { url: text.url, output: text.output ?? "results.json", isLive: flags.live, options };
}

/** Redraws the box in a terminal; elsewhere only its last state is printed. */
async function runLive(crawler: Crawler, workers: number): Promise<CrawlResult> {
  let erase = "";
  const draw = () => {
    console.log(erase + formatProgress(crawler.stats(), workers));
    erase = ERASE_BOX;
  };
  const timer = Deno.stdout.isTerminal() ? systemClock.every(REDRAW_MS, draw) : undefined;
  const result = await crawler.run().finally(() => timer?.cancel());
  draw();
  return result;
}

async function run(given: Given<typeof OPTIONS>): Promise<void> {
  const { url, output, isLive, options } = readCrawl(given);
  const stop = new AbortController();
  const crawler = asUsage(() =>
    new Crawler(url, {
      ...options,
      signal: stop.signal,
      onEvent: (event, worker) => isLive || console.log(`[Worker ${worker}] ${formatEvent(event)}`),
    })
  );
  // A file that cannot be written fails now, not after the crawl.
  await Deno.writeTextFile(output, "", { append: true });
  using _signals = onStopSignal(() => stop.abort());
  if (!isLive) {
    console.log(`Starting crawl of ${url}\n  Max depth: ${options.depth}`);
    console.log(`  Workers: ${options.workers}\n  Delay between requests: ${options.delayMs}ms\n`);
  }
  const startMs = systemClock.monotonic();
  const result = await (isLive ? runLive(crawler, options.workers) : crawler.run());
  console.log(`\n${formatSummary(result, systemClock.monotonic() - startMs)}\n`);
  const [problem] = [...result.errors, ...result.skipped];
  // Earlier results are worth more than an empty list.
  if (result.pages.length === 0) {
    throw new Error(
      `Cannot crawl ${url}: ${problem?.detail ?? problem?.reason ?? "no page was fetched"}`,
    );
  }
  await Deno.writeTextFile(output, formatCrawlResult(result));
  console.log(`Results saved to: ${output}`);
}

export const CRAWL: LazyCommand<void, typeof OPTIONS> = {
  options: OPTIONS,
  details: "Ctrl-C saves what there is.\nPermissions: --allow-net --allow-read --allow-write",
  examples: ["--url http://127.0.0.1:8080 --depth 2 --select price=.price"],
  run,
};

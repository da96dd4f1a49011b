/** `crawl`: the crawler's command line. */
import { systemClock } from "../../_internal/time.ts";
import {
  readArguments,
  readNumber,
  readSize,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { asUsage, readDuration } from "../_command_options.ts";
import { formatEvent, formatProgress, formatSummary } from "./_report.ts";
import { type CrawlOptions, type CrawlResult, DEFAULT_CRAWL_LIMITS } from "./crawl_types.ts";
import { Crawler } from "./crawler.ts";
import { formatCrawlResult } from "./format_crawl_result.ts";

const USAGE =
  `Crawl a site within its robots.txt, and save its pages as JSON. Ctrl-C saves what there is.

Usage:
  ${
    commandName("web", "crawl")
  } --url <url> [--depth 3] [--workers 10] [--delay 100ms] [--output results.json] [options]

Options:
  --url <url>              The first page. Only its host is crawled.
  --depth <number>         The most links from the first page.            [default: 3]
  --workers <number>       Requests at once.                              [default: 10]
  --delay <duration>       Time between requests to one host.             [default: 100ms]
  --output <file>          The file for the results.                      [default: results.json]
  --live                   Show a progress bar instead of a line for each page.
  --select <name=css>      Extract texts (price=.price) or attributes (image=img@src). Repeatable.
  --sitemaps               Crawl the pages in the site's sitemaps too.
  --resources              Check images, scripts, styles and media too.
  --include <regex>        Crawl only pages whose URL matches. Repeatable.
  --exclude <regex>        Request no URL that matches. Repeatable.
  --state <file>           Record progress there, and resume from it.
  --host <host>            Crawl this host too; "*" for all. Repeatable.
  --allow-address <range>  Connect to these private addresses too. Repeatable.
  --header <name: value>   Send a header to the first page's origin. Repeatable.
  --user-agent <text>      The crawler's name, also for robots.txt.       [default: groundwork/${VERSION}]
  --retries <number>       Further attempts after a temporary failure.    [default: 2]
  --timeout <duration>     Time for one attempt.                          [default: 30s]
  --max-urls <number>      The most URLs to visit.                        [default: 100000]
  --max-body <size>        The largest page.                              [default: 10mb]
  --help                   Show this.

Permissions: --allow-net --allow-read --allow-write
`;

const REDRAW_MS = 100;
const ERASE_BOX = "\x1b[4F\x1b[J";

function readPairs(option: string, values: string[], separator: string): Record<string, string> {
  return Object.fromEntries(values.map((value) => {
    const at = value.indexOf(separator);
    if (at < 1) throw new UsageError(`--${option} needs a name, then "${separator}" and a value.`);
    return [value.slice(0, at), value.slice(at + 1)];
  }));
}

function readCommand(args: readonly string[]) {
  const parsed = readArguments(args, {
    text: [
      "url",
      "depth",
      "workers",
      "delay",
      "output",
      "state",
      "user-agent",
      "retries",
      "timeout",
      "max-urls",
      "max-body",
    ],
    flags: ["live", "sitemaps", "resources"],
    lists: ["select", "host", "allow-address", "header", "include", "exclude"],
    words: [0, 0],
  });
  if (typeof parsed === "string") return parsed;
  const { text, flags, lists } = parsed;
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

export async function crawlCommand(args: readonly string[]): Promise<number> {
  const command = readCommand(args);
  if (typeof command === "string") {
    console.log(command === "help" ? USAGE : VERSION);
    return 0;
  }
  const { url, output, isLive, options } = command;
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
  return 0;
}

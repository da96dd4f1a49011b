/** The command `crawl`. */
import {
  printable,
  readDuration,
  readNumber,
  UsageError,
} from "../../../_internal/cli/command_line.ts";
import { type Command, command, type Given } from "../../../_internal/cli/commands.ts";
import { onStopSignal } from "../../../_internal/platform.ts";
import { PageIndex } from "../../../servers/elasticsearch/pages/mod.ts";
import { Crawler } from "../../../web/crawler/mod.ts";
import { indexSite } from "./index_site.ts";

const ENDINGS = {
  complete: "",
  interrupted: "; the crawl was stopped",
  limit_reached: "; the crawl reached a limit",
};

const OPTIONS = {
  "--index <folder>": "The index. [default: search-index]",
  "--depth <number>": "The most links from the first page. [default: 3]",
  "--analyzer <name>": "The language of a new index. [default: english]",
  "--delay <duration>": "The time between requests to one host. [default: 100ms]",
  "--max-urls <number>": "The most URLs to visit. [default: 100000]",
  "--sitemaps": "Crawl the pages in the site's sitemaps too.",
  "--include <regex>...": "Crawl only pages whose URL matches.",
  "--exclude <regex>...": "Crawl no page whose URL matches.",
  "--host <host>...": "Crawl this host too.",
  "--allow-address <range>...": "Connect to these private addresses too.",
  "--user-agent <text>": "The crawler's name, also for robots.txt.",
} as const;

export const CRAWL_COMMAND: Command<void> = command({
  summary: "Put a web site into a search index, or bring it up to date.",
  usage: "URL",
  words: [0, 1],
  options: OPTIONS,
  examples: ["https://example.com/docs/ --index docs"],
  run: crawl,
});

async function crawl({ text, flags, lists, words: [url] }: Given<typeof OPTIONS>): Promise<number> {
  if (url === undefined) throw new UsageError("crawl needs the URL of the first page");
  const urls = readNumber("max-urls", text["max-urls"], 1);
  const options = {
    depth: readNumber("depth", text.depth),
    delayMs: readDuration("delay", text.delay, "ms"),
    userAgent: text["user-agent"],
    sitemaps: flags.sitemaps,
    include: lists.include,
    exclude: lists.exclude,
    hosts: lists.host,
    allowAddresses: lists["allow-address"],
    limits: urls === undefined ? {} : { urls },
  };
  try {
    // A wrong argument must be found before the index's folder is made.
    new Crawler(url, options);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
  const folder = text.index ?? "search-index";
  await using index = await PageIndex.open(folder, { analyzer: text.analyzer });
  const stop = new AbortController();
  using _signals = onStopSignal(() => stop.abort());
  const { pages, status, errors, skipped } = await indexSite(url, index, {
    ...options,
    signal: stop.signal,
    onEvent(event) {
      if (event.type === "page") console.log(printable(event.page.url));
      else if (event.type !== "fetch") {
        console.error(printable(`${event.problem.url}: ${event.problem.reason}`));
      }
    },
  });
  // Each page was written as a segment of its own.
  if (status !== "interrupted") await index.index.merge();
  const counts = Object.entries(pages).filter(([, count]) => count > 0).map(([outcome, count]) =>
    `${count} ${outcome}`
  );
  if (counts.length === 0) {
    const [problem] = [...errors, ...skipped];
    throw new Error(
      `Cannot crawl ${url}: ${problem?.detail ?? problem?.reason ?? "no HTML page was fetched"}`,
    );
  }
  console.log(`Pages in ${folder}: ${counts.join(", ")}${ENDINGS[status]}`);
  return 0;
}

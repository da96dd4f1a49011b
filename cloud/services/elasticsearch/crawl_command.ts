/** The command `crawl`. */
import {
  printable,
  readArguments,
  readNumber,
  UsageError,
} from "../../../_internal/cli/command_line.ts";
import { onStopSignal } from "../../../_internal/platform.ts";
import { PageIndex } from "../../../kv/search/pages/mod.ts";
import { Crawler } from "../../../web/crawler/mod.ts";
import { indexSite } from "./index_site.ts";

const ENDINGS = {
  complete: "",
  interrupted: "; the crawl was stopped",
  limit_reached: "; the crawl reached a limit",
};

export async function crawl(args: readonly string[]): Promise<number | "help" | "version"> {
  const read = readArguments(args, {
    text: ["index", "depth", "delay-ms", "max-urls", "analyzer", "user-agent"],
    flags: ["sitemaps"],
    lists: ["include", "exclude", "host", "allow-address"],
    words: [0, 1],
  });
  if (typeof read === "string") return read;
  const { text, flags, lists, words: [url] } = read;
  if (url === undefined) throw new UsageError("crawl needs the URL of the first page");
  const urls = readNumber("max-urls", text["max-urls"], 1);
  const options = {
    depth: readNumber("depth", text.depth),
    delayMs: readNumber("delay-ms", text["delay-ms"]),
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

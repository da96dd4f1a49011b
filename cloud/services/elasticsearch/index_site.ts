import type { PageIndex, PageOutcome } from "../../../servers/elasticsearch/pages/mod.ts";
import {
  Crawler,
  type CrawlOptions,
  type CrawlResult,
  normalizeUrl,
} from "../../../web/crawler/mod.ts";

/** Options of {@linkcode indexSite}: those of the crawler that choose and fetch pages. */
export type IndexSiteOptions = Omit<CrawlOptions, "onHtml" | "statePath">;

/** The result of {@linkcode indexSite}. */
export interface IndexSiteResult extends Pick<CrawlResult, "status" | "errors" | "skipped"> {
  /** The number of pages with each outcome, and of those that were removed. */
  readonly pages: Readonly<Record<PageOutcome | "removed", number>>;
}

const GONE = /^(?:404|410)\b/;

/**
 * Crawls a site into an index, or brings the index up to date.
 *
 * A page is removed when it answers 404 or 410, or robots.txt disallows it. The pages that an earlier
 * crawl from the same URL added, and that this one did not reach, are removed too, unless this one was
 * cut short or met a failure that may pass.
 *
 * @throws {TypeError} If the URL is not an HTTP URL, or an option is unknown or malformed.
 * @throws {SearchError} If the index cannot be written.
 */
export async function indexSite(
  url: string | URL,
  index: PageIndex,
  options: IndexSiteOptions = {},
): Promise<IndexSiteResult> {
  const refused = ["onHtml", "statePath"].find((name) => Reflect.get(options, name) !== undefined);
  if (refused) {
    throw new TypeError(
      `Cannot use indexSite(): it does not take the crawler's option "${refused}"`,
    );
  }
  const pages = { added: 0, updated: 0, unchanged: 0, duplicate: 0, excluded: 0, removed: 0 };
  const source = normalizeUrl(String(url))!;
  const reached = new Set<string>();
  const result = await new Crawler(url, {
    ...options,
    async onHtml(page, headers, html) {
      reached.add(page);
      const outcome = await index.addPage(page, headers, html, { source });
      pages[outcome]++;
    },
  }).run();
  const { status, errors, skipped } = result;
  const gone = [...errors.filter(({ reason }) => GONE.test(reason)), ...skipped].map(({ url }) =>
    url
  );
  const isWhole = status === "complete" && reached.size > 0 &&
    errors.every(({ reason }) => GONE.test(reason));
  // A start page that is missing may be a passing fault of the whole site.
  for (
    const page of isWhole ? [...gone, ...await index.urls(source)] : reached.size > 0 ? gone : []
  ) {
    if (!reached.has(page) && await index.removePage(page)) pages.removed++;
  }
  return { status, errors, skipped, pages };
}

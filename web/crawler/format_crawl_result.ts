import type { CrawlResult } from "./crawl_types.ts";

/**
 * Formats a result as the JSON that the command line saves: `pages` with `url`, `title`, `links`,
 * `fetched_at` and `data`. `errors` and `skipped` follow if there are any, and `status` unless the crawl
 * is complete.
 */
export function formatCrawlResult({ status, pages, errors, skipped }: CrawlResult): string {
  const document = {
    pages: pages.map(({ fetchedAtMs, data, ...page }) => ({
      ...page,
      fetched_at: new Date(fetchedAtMs).toISOString().replace(/\.\d+Z$/, "Z"),
      data,
    })),
    ...errors.length > 0 && { errors },
    ...skipped.length > 0 && { skipped },
    ...status !== "complete" && { status },
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

/** The text that the command line prints about a crawl. */
import type { CrawlEvent, CrawlProblem, CrawlResult, CrawlStats } from "./crawl_types.ts";
import { originOf } from "./normalize_url.ts";

const BAR_CELLS = 47;
const BOX_COLUMNS = 55;
const ENDINGS = {
  complete: "Crawl complete!",
  interrupted: "Crawl interrupted.",
  limit_reached: "Crawl stopped at its limit.",
};

export function formatEvent(event: CrawlEvent): string {
  if (event.type === "fetch") return `Fetching: ${event.url}`;
  if (event.type !== "page") {
    return `${
      event.type === "skip" ? "Skipped" : "Error"
    }: ${event.problem.url} (${event.problem.reason})`;
  }
  const { url, links: { length } } = event.page;
  return `Found ${length} ${length === 1 ? "link" : "links"} on ${url.slice(originOf(url).length)}`;
}

/** A box of four lines. */
export function formatProgress(
  { active, queued, pages, errors }: CrawlStats,
  workers: number,
): string {
  const share = (pages + errors) / (pages + errors + active + queued || 1);
  const lines = [
    `Active: ${active}/${workers} workers | Queue: ${queued} | Done: ${pages} | Err: ${errors}`,
    `${"█".repeat(share * BAR_CELLS).padEnd(BAR_CELLS, "░")} ${Math.floor(share * 100)}%`,
  ];
  const columns = Math.max(BOX_COLUMNS, lines[0]!.length);
  const rule = "─".repeat(columns + 2);
  return [`┌${rule}┐`, ...lines.map((line) => `│ ${line.padEnd(columns)} │`), `└${rule}┘`].join(
    "\n",
  );
}

export function formatSummary(
  { status, pages, errors, skipped }: CrawlResult,
  elapsedMs: number,
): string {
  return [
    ENDINGS[status],
    `  Pages fetched: ${pages.length}`,
    `  Time elapsed: ${(elapsedMs / 1_000).toFixed(1)}s`,
    `  Errors: ${countWithReasons(errors)}`,
    ...skipped.length > 0 ? [`  Skipped: ${countWithReasons(skipped)}`] : [],
  ].join("\n");
}

function countWithReasons(problems: readonly CrawlProblem[]): string {
  const reasons = [...new Set(problems.map(({ reason }) => reason))];
  return problems.length === 0 ? "0" : `${problems.length} (${reasons.join(", ")})`;
}

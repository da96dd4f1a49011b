import type { Sitemap } from "./_sitemap.ts";
import type { CrawledPage, CrawlProblem } from "./crawl_types.ts";

/**
 * A URL to visit. A `resource` is only checked to exist, unless it is a style sheet. `robots`
 * stands for the list of sitemaps in a robots.txt.
 */
export interface Task {
  readonly kind: "page" | "resource" | "sitemap" | "robots";
  readonly url: string;
  /** The fewest links from the start that are known so far. */
  depth: number;
  /** The redirects in a row that led here. */
  redirects: number;
}

/** The result of a visit, as the state file holds it. */
export type Outcome =
  | { readonly type: "page"; readonly page: CrawledPage }
  | { readonly type: "sitemap"; readonly sitemap: Sitemap }
  | { readonly type: "resource"; readonly resources?: readonly string[] }
  | { readonly type: "redirect"; readonly location: string }
  | { readonly type: "error" | "skip"; readonly problem: CrawlProblem };

export function keyOf(kind: Task["kind"], url: string): string {
  return kind === "page" ? url : `${kind} ${url}`;
}

/**
 * A polite web crawler, with its robots.txt matcher and its streaming HTML tokenizer. It runs no
 * JavaScript and keeps no cookies.
 *
 * @example
 * ```ts
 * import { App, serve } from "@groundwork/std/web";
 * import { Crawler } from "@groundwork/std/web/crawler";
 * import { assertEquals } from "@std/assert";
 *
 * await using site = serve({ port: 0 }, new App().get("/", (c) => c.html("<a href=/gone>")));
 * const { errors } = await new Crawler(site.url).run();
 * const linkedFrom = [`${site.url}/`];
 * assertEquals(errors, [{ url: `${site.url}/gone`, reason: "404 not found", linkedFrom }]);
 * ```
 *
 * @module
 */
export { Crawler } from "./crawler.ts";
export {
  type CrawledPage,
  type CrawlEvent,
  type CrawlLimits,
  type CrawlOptions,
  type CrawlProblem,
  type CrawlResult,
  type CrawlStats,
  DEFAULT_CRAWL_LIMITS,
} from "./crawl_types.ts";
export { formatCrawlResult } from "./format_crawl_result.ts";
export {
  type Doctype,
  type HtmlHandler,
  type HtmlTextState,
  HtmlTokenizer,
  type HtmlTokenizerOptions,
} from "./html_tokenizer.ts";
export { normalizeUrl } from "./normalize_url.ts";
export { RobotsTxt } from "./robots_txt.ts";

// Types that the signatures above name.
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type {
  ClientTlsOptions,
  Dialer,
  DialOptions,
  DialTarget,
  Resolver,
} from "../http_client/mod.ts";

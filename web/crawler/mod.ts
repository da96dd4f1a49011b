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
export * from "./crawler.ts";
export * from "./crawl_types.ts";
export * from "./format_crawl_result.ts";
export * from "./html_tokenizer.ts";
export { normalizeUrl } from "./normalize_url.ts";
export * from "./robots_txt.ts";

// Types that the signatures above name.
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type {
  ClientTlsOptions,
  Dialer,
  DialOptions,
  DialTarget,
  Resolver,
} from "../http_client/mod.ts";

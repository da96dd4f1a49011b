import type { DialOptions } from "../http_client/internal.ts";

/** The bounds of a crawl. */
export interface CrawlLimits {
  /** The most URLs that are visited, redirects and errors included. @default {100000} */
  urls: number;
  /** The approximate size of all results, which are held in memory. @default {268435456} */
  resultBytes: number;
  /** The largest page, after decompression. @default {10485760} */
  bodyBytes: number;
  /** The most distinct links kept of one page; fragments do not count. @default {10000} */
  links: number;
  /** The most redirects in a row. @default {10} */
  redirects: number;
  /** The time for one attempt, from connecting to the body's end. @default {30000} */
  timeoutMs: number;
}

/** The limits that apply unless others are given. */
export const DEFAULT_CRAWL_LIMITS: Readonly<CrawlLimits> = {
  urls: 100_000,
  resultBytes: 268_435_456,
  bodyBytes: 10_485_760,
  links: 10_000,
  redirects: 10,
  timeoutMs: 30_000,
};

/** Options of a {@linkcode Crawler}. */
export interface CrawlOptions {
  /** The most links between the start and a page; 3 by default. */
  depth?: number | undefined;
  /** The most requests at once; 10 by default. */
  workers?: number | undefined;
  /** The least time between two requests to one host; 100 by default. A longer `Crawl-delay` wins. */
  delayMs?: number | undefined;
  /** Further attempts after a network error, 408, 429 or 5xx; 2 by default. */
  retries?: number | undefined;
  /** Hosts to crawl beside the start's, as in `URL.host`; `"*"` for all. */
  hosts?: readonly string[];
  /** Whether the pages in the site's sitemaps are crawled too, at depth 1. */
  sitemaps?: boolean;
  /**
   * Crawls only the pages whose normalised URL matches one of these regular expressions. The start URL
   * and resources are exempt.
   */
  include?: readonly (string | RegExp)[];
  /** Requests no page or resource whose normalised URL matches one of these, except the start URL. */
  exclude?: readonly (string | RegExp)[];
  /** Whether images, scripts, styles and media on the crawl's hosts are checked to exist. */
  resources?: boolean;
  /** Values to extract by name: a CSS selector for texts, with `@name` after it for an attribute. */
  select?: Readonly<Record<string, string>>;
  /** The `User-Agent`, whose first word is looked up in robots.txt; `groundwork/VERSION` by default. */
  userAgent?: string | undefined;
  /** Further headers, such as a login. They are sent to the start URL's origin only. */
  headers?: HeadersInit;
  /** Private addresses or ranges that may be connected to, such as `10.0.0.0/8`. */
  allowAddresses?: readonly string[];
  /** A file that records each result. A later crawl with it fetches only what is missing. */
  statePath?: string | undefined;
  /** Bounds in place of {@linkcode DEFAULT_CRAWL_LIMITS}. */
  limits?: Partial<CrawlLimits>;
  /** A resolver, a dialer or TLS settings in place of the system's. */
  network?: Pick<DialOptions, "resolve" | "dial" | "tls">;
  /** Stops the crawl, which then resolves with what it has. */
  signal?: AbortSignal;
  /** Takes each HTML page's decoded text and its response's headers. The crawl waits for it, and fails if it throws. */
  onHtml?: (url: string, headers: Headers, html: string) => unknown;
  /** Takes progress as it happens; workers count from 1. */
  onEvent?: (event: CrawlEvent, worker: number) => void;
}

/** A page that was fetched. One that is not HTML has neither title nor links, and is not downloaded. */
export interface CrawledPage {
  /** Its normalised URL, after redirects. */
  readonly url: string;
  /** Its title; empty if it has none. */
  readonly title: string;
  /** Its distinct links, those to other hosts too, without those marked `nofollow`. */
  readonly links: readonly string[];
  /** The URLs of its images, scripts, styles and media, with the option `resources`. */
  readonly resources?: readonly string[];
  /** Set if links or resources were dropped for the limit `links`. */
  readonly truncated?: true;
  /** When it was fetched, in epoch milliseconds. */
  readonly fetchedAtMs: number;
  /** The values of each selector, in document order. */
  readonly data?: Readonly<Record<string, readonly string[]>>;
}

/** A URL that gave no page. */
export interface CrawlProblem {
  /** The URL. */
  readonly url: string;
  /** The cause in a few words, such as `404 not found`. */
  readonly reason: string;
  /** The message of the underlying error, if there is one. */
  readonly detail?: string;
  /** In a result's `errors`: up to 100 pages that refer to the URL, directly or through redirects. */
  readonly linkedFrom?: readonly string[];
}

/** A step of a crawl. */
export type CrawlEvent =
  | { readonly type: "fetch"; readonly url: string }
  | { readonly type: "page"; readonly page: CrawledPage }
  | { readonly type: "error" | "skip"; readonly problem: CrawlProblem };

/** The progress of a crawl. */
export interface CrawlStats {
  /** Workers that have a URL. */
  readonly active: number;
  /** URLs that wait. */
  readonly queued: number;
  /** Pages fetched. */
  readonly pages: number;
  /** URLs that failed. */
  readonly errors: number;
}

/** The results of a crawl, with those from its state file. */
export interface CrawlResult {
  /** Whether it reached every page, was stopped, or left out URLs for a limit. */
  readonly status: "complete" | "interrupted" | "limit_reached";
  /** The pages. */
  readonly pages: readonly CrawledPage[];
  /** The URLs that failed. */
  readonly errors: readonly CrawlProblem[];
  /** The URLs that robots.txt disallows, or that redirect to somewhere outside the crawl. */
  readonly skipped: readonly CrawlProblem[];
}

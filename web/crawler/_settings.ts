import { HEADERS, IpRanges, LIMITS, whole } from "../internal.ts";
import {
  checkLimits,
  checkOptions,
  type CustomRule,
  either,
  type OptionRules,
} from "../../_internal/options.ts";
import { checkDialOptions, DIAL_RULES } from "../http_client/internal.ts";
import { VERSION } from "../../_internal/cli/command_line.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { productToken } from "./_robots_syntax.ts";
import { parseSelector } from "./_selector.ts";
import { type CrawlOptions, DEFAULT_CRAWL_LIMITS } from "./crawl_types.ts";
import { hostOf, normalizeUrl } from "./normalize_url.ts";

const PATTERNS: CustomRule = {
  expected: "an array of regular expressions",
  test: (value) =>
    Array.isArray(value) &&
    value.every((each) => each instanceof RegExp || (typeof each === "string" && each !== "")),
};
const RULES: OptionRules<CrawlOptions> = {
  depth: whole(0),
  workers: whole(1),
  delayMs: whole(0),
  retries: whole(0),
  hosts: "strings",
  sitemaps: "boolean",
  include: PATTERNS,
  exclude: PATTERNS,
  resources: "boolean",
  select: "object",
  userAgent: "string",
  headers: HEADERS,
  allowAddresses: "array",
  statePath: either("string", "url"),
  limits: "object",
  network: "object",
  signal: "signal",
  onHtml: "function",
  onEvent: "function",
};

const NETWORK_RULES = { resolve: DIAL_RULES.resolve, dial: DIAL_RULES.dial, tls: DIAL_RULES.tls };

const OWNER = "Crawler";

/** The options of a crawl, checked and with their defaults. */
export type Settings = ReturnType<typeof readSettings>;

export function readSettings(url: string | URL, options: CrawlOptions) {
  options = checkOptions(OWNER, options, RULES);
  const network = checkDialOptions(`${OWNER}'s network`, options.network ?? {}, NETWORK_RULES);
  const { userAgent = `groundwork/${VERSION}`, select = {}, statePath } = options;
  const product = productToken(userAgent);
  if (product === undefined || !/^[ -~]+$/.test(userAgent)) {
    throw new TypeError(`Cannot crawl as "${userAgent}": a user agent is like "FooBot/1.0"`);
  }
  return {
    ...options,
    start: readStart(url),
    network,
    depth: options.depth ?? 3,
    workers: options.workers ?? 10,
    delayMs: options.delayMs ?? 100,
    retries: options.retries ?? 2,
    hosts: (options.hosts ?? []).map(readHost),
    include: (options.include ?? []).map((pattern) => new RegExp(pattern)),
    exclude: (options.exclude ?? []).map((pattern) => new RegExp(pattern)),
    selectors: new Map(Object.entries(select).map(([name, text]) => [name, parseSelector(text)])),
    userAgent,
    product,
    headers: Object.fromEntries(new Headers(options.headers)),
    allowAddresses: new IpRanges(OWNER, options.allowAddresses ?? []),
    statePath: statePath === undefined ? undefined : absolutePath(statePath),
    limits: checkLimits(`${OWNER}'s limits`, DEFAULT_CRAWL_LIMITS, options.limits, LIMITS),
  };
}

function readStart(url: string | URL): string {
  const parsed = URL.parse(url);
  if (parsed?.username || parsed?.password) {
    throw new TypeError(
      "Cannot crawl a URL with credentials: give an Authorization header instead",
    );
  }
  const start = normalizeUrl(String(url));
  if (start !== undefined) return start;
  throw new TypeError(`Cannot crawl "${url}": it is not an http:// or https:// URL`);
}

function readHost(host: string): string {
  if (host === "*") return host;
  const url = /[/*]/.test(host) ? undefined : normalizeUrl(`http://${host}`);
  if (url !== undefined) return hostOf(url);
  throw new TypeError(`Cannot crawl the host "${host}": write it like "docs.example.com", or "*"`);
}

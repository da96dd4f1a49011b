import { type Directive, pathAndQuery, productToken, readDirectives } from "./_robots_syntax.ts";

interface Rule {
  readonly allows: boolean;
  readonly length: number;
  /** The pattern's text around its wildcards. One without `$` ends in a wildcard. */
  readonly parts: readonly string[];
}

/**
 * The rules of a robots.txt for one crawler, by RFC 9309: the groups that name it, or else those for
 * `*`; the longest pattern decides, and `Allow` wins a tie. Matching never backtracks.
 *
 * @example
 * ```ts
 * import { RobotsTxt } from "@groundwork/std/web/crawler";
 * import { assertEquals } from "@std/assert";
 *
 * const robots = new RobotsTxt("User-agent: *\nDisallow: /shop\nAllow: /shop/*.html$", "FooBot");
 * assertEquals([robots.allows("/shop/cart"), robots.allows("/shop/tea.html")], [false, true]);
 * ```
 */
export class RobotsTxt {
  /** The URLs of its `Sitemap` lines. */
  readonly sitemaps: readonly string[];
  /** The `Crawl-delay` for this crawler in milliseconds; 0 if there is none. */
  readonly crawlDelayMs: number;
  readonly #rules: readonly Rule[];

  /** Reads a file for the crawler with this product token, such as `FooBot`. Any content is valid. */
  constructor(content: string | Uint8Array, product: string) {
    const directives = readDirectives(content);
    const own = linesFor(directives, (agent) => productToken(agent) === product.toLowerCase()) ??
      linesFor(directives, (agent) => /^\*(?:$|%20|\t)/.test(agent)) ?? [];
    const delay = Number(own.find(({ key }) => key === "crawl-delay")?.value);
    this.sitemaps = directives.filter(({ key }) => key === "sitemap").map(({ value }) => value);
    this.crawlDelayMs = delay > 0 ? delay * 1_000 : 0;
    this.#rules = own.flatMap(toRules).sort((a, b) => b.length - a.length || +b.allows - +a.allows);
  }

  /** Tells whether a URL or a path may be fetched. It must be percent-encoded, as `URL` writes it. */
  allows(url: string | URL): boolean {
    const path = pathAndQuery(String(url));
    return path === "/robots.txt" ||
      (this.#rules.find(({ parts }) => matches(parts, path))?.allows ?? true);
  }
}

function isRule(key: string): boolean {
  return key === "allow" || key === "disallow";
}

/** The lines of all groups with a matching user agent; `undefined` if there is no such group. */
function linesFor(
  directives: readonly Directive[],
  isMeant: (agent: string) => boolean,
): Directive[] | undefined {
  let lines: Directive[] | undefined;
  let isInGroup = false;
  let hasRules = false;
  for (const directive of directives) {
    if (directive.key === "user-agent") {
      isInGroup = (isInGroup && !hasRules) || isMeant(directive.value.toLowerCase());
      hasRules = false;
    }
    hasRules ||= isRule(directive.key);
    if (isInGroup) (lines ??= []).push(directive);
  }
  return lines;
}

function toRules({ key, value }: Directive): Rule[] {
  if (!isRule(key) || value === "") return [];
  const allows = key === "allow";
  // As at Google, allowing an index page allows its directory.
  const patterns = new Set([value, allows ? value.replace(/\/index\.html?$/, "/$") : value]);
  return [...patterns].map((pattern) => ({
    allows,
    length: pattern.length,
    parts: (pattern.endsWith("$") ? pattern.slice(0, -1) : `${pattern}*`).split(/\*+/),
  }));
}

function matches(parts: readonly string[], path: string): boolean {
  if (parts.length === 1) return path === parts[0];
  if (!path.startsWith(parts[0]!)) return false;
  let at = parts[0]!.length;
  for (const part of parts.slice(1, -1)) {
    at = path.indexOf(part, at);
    if (at < 0) return false;
    at += part.length;
  }
  return path.slice(at).endsWith(parts.at(-1)!);
}

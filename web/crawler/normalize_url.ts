/** The limit of the sitemap protocol; longer URLs are usually a trap that grows with each link. */
const MAX_URL_LENGTH = 2_048;

/** Decodes escapes of unreserved characters, and writes the others in upper case. */
export function normalizeEscapes(text: string): string {
  return text.replace(/%[\da-f]{2}/gi, (escape) => {
    const char = String.fromCharCode(parseInt(escape.slice(1), 16));
    return /[\w.~-]/.test(char) ? char : escape.toUpperCase();
  });
}

/**
 * Resolves a link to the one form of its URL (RFC 3986, section 6.2), without fragment, credentials or
 * an empty query. The order of parameters and a trailing slash are kept, as servers tell them apart.
 * Returns `undefined` unless it is an HTTP or HTTPS URL of at most 2,048 characters.
 *
 * @example
 * ```ts
 * import { normalizeUrl } from "@groundwork/std/web/crawler";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(normalizeUrl("../%7eada#top", "HTTP://Example.com:80/a/"), "http://example.com/~ada");
 * ```
 */
export function normalizeUrl(link: string, base?: string): string | undefined {
  const url = URL.parse(link, base);
  if (url === null || (url.protocol !== "http:" && url.protocol !== "https:")) return undefined;
  const normal = [url.protocol, "//", url.host, normalizeEscapes(url.pathname + url.search)].join(
    "",
  );
  return normal.length > MAX_URL_LENGTH ? undefined : normal;
}

/** The origin of a normalised URL, without the cost of parsing it again. */
export function originOf(url: string): string {
  return url.slice(0, url.indexOf("/", "https://".length));
}

/** The host of a normalised URL, with its port unless that is the default. */
export function hostOf(url: string): string {
  return originOf(url).slice(url.indexOf("//") + 2);
}

import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { trimBlanks } from "../request/headers.ts";
import type { MiddlewareWith } from "../context.ts";
import { requestField } from "../request/request_field.ts";

const RULES: OptionRules<LanguageOptions> = {
  supported: "strings",
  query: "string",
  cookie: "string",
};
const POLICY = {
  aliases: { supportedLanguages: "supported", lookupQueryString: "query", lookupCookie: "cookie" },
  advice: { fallbackLanguage: 'Put it first in "supported".' },
};

/**
 * Options of {@linkcode language}.
 *
 * @category Middleware
 */
export interface LanguageOptions {
  /** The supported languages, such as `en` or `de-CH`, the default first. */
  supported: readonly string[];
  /** A query parameter that overrides the cookie and `Accept-Language`. @default {none} */
  query?: string;
  /** A cookie that overrides `Accept-Language`. @default {none} */
  cookie?: string;
}

/** The most entries of the header that are looked at. */
const MAX_ENTRIES = 32;

/**
 * Chooses the language of a response, as the variable `language`: by a query parameter, a cookie, and
 * the browser's `Accept-Language` with its weights. `de-CH` gets `de` where there is no closer one
 * (RFC 4647, section 3.4). Sets `Content-Language` and `Vary`.
 *
 * @example
 * ```ts
 * import { App, language } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App<{ language: string }>();
 * app.use(language({ supported: ["en", "de"] }));
 * app.get("/", (c) => c.text(c.get("language")));
 * const headers = { "accept-language": "fr, de-CH;q=0.8, en;q=0.5" };
 * assertEquals(await (await app.request("/", { headers })).text(), "de");
 * ```
 *
 * @throws {TypeError} If no language is supported.
 *
 * @category Middleware
 */
export function language(options: LanguageOptions): MiddlewareWith<{ language: string }> {
  options = checkOptions("language()", options, RULES, POLICY);
  const { supported, query, cookie } = options;
  if (!Array.isArray(supported) || supported.length === 0) {
    throw new TypeError("Cannot use language(): no language is supported");
  }
  const known = new Map(supported.map((tag: string) => [tag.toLowerCase(), tag]));
  const find = (wanted: string): string | undefined => {
    let range = wanted.toLowerCase();
    while (range !== "") {
      const tag = known.get(range);
      if (tag !== undefined) return tag;
      range = range.slice(0, Math.max(0, range.lastIndexOf("-")));
    }
    return undefined;
  };
  return (c, next) => {
    const asked = [
      query === undefined ? undefined : c.query(query),
      cookie === undefined ? undefined : c.cookie(cookie),
      ...preferences(requestField(c.lazyReq, "accept-language") ?? ""),
    ];
    const chosen = asked.map((tag) => tag === undefined ? undefined : find(tag))
      .find((tag) => tag !== undefined) ?? supported[0]!;
    c.set("language", chosen);
    c.header("content-language", chosen, "default");
    c.header(
      "vary",
      cookie === undefined ? "Accept-Language" : "Accept-Language, Cookie",
      "append",
    );
    return next();
  };
}

/** The tags of the header, the best first. */
function preferences(header: string): string[] {
  const weighted: { tag: string; weight: number }[] = [];
  for (const entry of header.split(",", MAX_ENTRIES)) {
    const match = /^([A-Za-z\d-]{1,35})[ \t]*(?:;[ \t]*q=([01](?:\.\d{0,3})?))?$/.exec(
      trimBlanks(entry),
    );
    const weight = Number(match?.[2] ?? 1);
    if (match !== null && weight > 0) weighted.push({ tag: match[1]!, weight });
  }
  return weighted.sort((a, b) => b.weight - a.weight).map(({ tag }) => tag);
}

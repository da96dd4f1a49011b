import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import type { Middleware } from "../context.ts";
import { HttpError } from "../http_error.ts";
import { noteOriginCheck } from "./_referrer_policy.ts";
import { type Effects, withEffects } from "./effects.ts";

const EFFECTS: Effects = { statuses: [403], appliesTo: (method) => !SAFE_METHODS.has(method) };
const RULES: OptionRules<CsrfOptions> = { trustedOrigins: "array" };
const POLICY = {
  guards: ["trustedOrigins"],
  advice: {
    origin: 'Write trustedOrigins: ["https://a.example"].',
    secFetchSite: "List the other sites in trustedOrigins, or skip the check with except().",
  },
};

/**
 * Options of {@linkcode csrf}.
 *
 * @category Middleware
 */
export interface CsrfOptions {
  /**
   * Other origins whose pages may send requests that change something, scheme and port included.
   *
   * @default {none}
   */
  trustedOrigins?: readonly string[];
}

const SAFE_METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);

const OTHER_SITE = "This request comes from another site";
const HIDDEN_ORIGIN = `${OTHER_SITE}, or from a page whose Referrer-Policy hides its origin: ` +
  "on plain HTTP, a page with a form needs same-origin rather than no-referrer";

/**
 * Blocks cross-site request forgery: a browser's request from another site's page gets 403.
 * Browsers say where a request comes from, in `Sec-Fetch-Site` or `Origin`, and pages cannot change
 * that: no tokens are needed in forms. Requests with neither header are allowed, since they do not
 * come from a visitor's browser. `GET`, `HEAD` and `OPTIONS` always pass: they must not change
 * anything. The rule is that of Go's `http.CrossOriginProtection`.
 *
 * @example Usage
 * ```ts
 * import { App, csrf } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(csrf());
 * app.post("/pay", (c) => c.text("paid"));
 *
 * const headers = { origin: "https://evil.example", "sec-fetch-site": "cross-site" };
 * assertEquals((await app.request("/pay", { method: "POST", headers })).status, 403);
 * ```
 *
 * @throws {TypeError} If a trusted origin does not have the form `https://example.com`.
 *
 * @category Middleware
 */
export function csrf(options: CsrfOptions = {}): Middleware {
  options = checkOptions("csrf()", options, RULES, POLICY);
  const trusted = new Set(options.trustedOrigins);
  for (const origin of trusted) {
    if (typeof origin === "string" && URL.canParse(origin) && new URL(origin).origin === origin) {
      continue;
    }
    throw new TypeError(
      `Cannot use csrf(): "${origin}" is not an origin such as https://a.example`,
    );
  }
  return withEffects<Middleware>(EFFECTS, (c, next) => {
    noteOriginCheck(c);
    if (SAFE_METHODS.has(c.method)) return next();
    const { headers } = c.lazyReq;
    const origin = headers.get("origin");
    // floor-ignore: an application's own policy, with its own options
    const site = headers.get("sec-fetch-site");
    const isOwn = site === null
      // Without the scheme: a proxy may have taken the encryption off.
      ? origin === null || (URL.canParse(origin) && new URL(origin).host === c.url.host)
      : site === "same-origin" || site === "none";
    if (isOwn || (origin !== null && trusted.has(origin))) return next();
    throw new HttpError(403, site === null && origin === "null" ? HIDDEN_ORIGIN : OTHER_SITE);
  });
}

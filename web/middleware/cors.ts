import { checkOptions, either, type OptionRules } from "../../_internal/options.ts";
import type { Context, Middleware, Next } from "../context.ts";
import { addVary } from "../request/headers.ts";
import { requestField } from "../request/request_field.ts";
import { redirectForms } from "../routing/prefixed.ts";

const RULES: OptionRules<CorsOptions> = {
  origin: either("string", "array", "function"),
  methods: "strings",
  allowHeaders: "strings",
  exposeHeaders: "strings",
  maxAgeSeconds: "number",
  credentials: "boolean",
};
const POLICY = {
  guards: ["origin"],
  aliases: { maxAge: "maxAgeSeconds", allowMethods: "methods" },
};

/**
 * Options of {@linkcode cors}.
 *
 * @category Middleware
 */
export interface CorsOptions {
  /**
   * The origins that may read the responses: `"*"`, an origin, a list or a function. The function
   * allows an origin by returning `true`, that origin or `"*"`. Origins are compared as text,
   * scheme and port included.
   *
   * @default {"*"}
   */
  origin?:
    | string
    | readonly string[]
    | ((
      origin: string,
      context: Context,
    ) => boolean | string | null | undefined | Promise<boolean | string | null | undefined>);
  /**
   * The methods a preflight allows.
   *
   * @default {["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"]}
   */
  methods?: readonly string[];
  /** The headers a preflight allows; by default those that it asks for. */
  allowHeaders?: readonly string[];
  /**
   * The headers of the response that scripts may read, in addition to the CORS-safelisted ones.
   *
   * @default {none}
   */
  exposeHeaders?: readonly string[];
  /**
   * How long a browser may keep the answer to a preflight, in seconds.
   *
   * @default {not sent, so the browser decides}
   */
  maxAgeSeconds?: number;
  /**
   * Whether requests may carry cookies and credentials. Not together with the origin `"*"`.
   *
   * @default {false}
   */
  credentials?: boolean;
}

const DEFAULT_METHODS = ["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"];

/**
 * Cross-origin resource sharing (the Fetch standard): answers preflights, and marks the responses,
 * errors included, that other origins may read. Put it before any authentication middleware: a
 * preflight carries no credentials.
 *
 * @example Usage
 * ```ts
 * import { App, cors } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(cors({ origin: "https://example.com" }));
 * app.put("/a", (c) => c.text("saved"));
 *
 * const headers = { origin: "https://example.com", "access-control-request-method": "PUT" };
 * const response = await app.request("/a", { method: "OPTIONS", headers });
 * assertEquals(response.status, 204);
 * assertEquals(response.headers.get("access-control-allow-origin"), "https://example.com");
 * ```
 *
 * @throws {TypeError} If credentials are allowed for the origin `"*"`, or the origin is given as
 * `undefined` or empty.
 *
 * @category Middleware
 */
export function cors(options: CorsOptions = {}): Middleware {
  options = checkOptions("cors()", options, RULES, POLICY);
  const origin = options.origin ?? "*";
  if (origin === "*" && options.credentials) {
    throw new TypeError(`Cannot allow credentials for the origin "*": name the origins`);
  }
  const isAllowed = originTest(origin);
  const methods = (options.methods ?? DEFAULT_METHODS).join(", ");

  const answer = (c: Context, next: Next, asked: string | null, verdict: unknown) => {
    // Without `Vary`, a cache may give a page the response to a request that had no origin.
    const isForAll = origin === "*" || verdict === "*";
    const mayRead = isForAll || verdict === true || (verdict === asked && asked !== null);
    if (mayRead) {
      c.header("access-control-allow-origin", isForAll ? "*" : asked!);
      if (options.credentials && !isForAll) c.header("access-control-allow-credentials", "true");
      if (options.exposeHeaders?.length) {
        c.header("access-control-expose-headers", options.exposeHeaders.join(", "));
      }
    }
    const isPreflight = c.method === "OPTIONS" && asked !== null &&
      c.lazyReq.headers.has("access-control-request-method");
    return isPreflight ? preflight(c, options, methods, mayRead) : next();
  };

  const asking = (test: typeof isAllowed): Middleware => (c, next) => {
    const asked = requestField(c.lazyReq, "origin");
    if (origin !== "*") c.header("vary", "Origin", "append");

    const verdict = asked !== null && test(asked, c);
    if (typeof verdict === "boolean") return Promise.resolve(answer(c, next, asked, verdict));
    return Promise.resolve(verdict).then((settled) => answer(c, next, asked, settled));
  };

  // An origin function may need middleware that a redirect skips. A real failure recurs at the route.
  const isAllowedOnRedirect = (asked: string, c: Context) =>
    new Promise((resolve) => resolve(isAllowed(asked, c))).catch(() => false);
  const middleware = asking(isAllowed);
  redirectForms.set(middleware, asking(isAllowedOnRedirect));
  return middleware;
}

function preflight(c: Context, options: CorsOptions, methods: string, mayRead: boolean): Response {
  const response = c.body(null, 204);
  const { headers } = response;
  addVary(headers, "Access-Control-Request-Method");
  addVary(headers, "Access-Control-Request-Headers");
  // An origin that is not allowed gets no CORS fields, and the browser refuses for us.
  if (!mayRead) return response;
  headers.set("access-control-allow-methods", methods);
  const allowHeaders = options.allowHeaders?.join(", ") ??
    requestField(c.lazyReq, "access-control-request-headers");
  if (allowHeaders) headers.set("access-control-allow-headers", allowHeaders);
  if (options.maxAgeSeconds !== undefined) {
    headers.set("access-control-max-age", String(options.maxAgeSeconds));
  }
  return response;
}

function originTest(
  origin: NonNullable<CorsOptions["origin"]>,
): (origin: string, context: Context) => unknown {
  if (typeof origin === "function") return origin;
  if (origin === "*") return () => true;
  const allowed = new Set(typeof origin === "string" ? [origin] : origin);
  if (allowed.has("") || allowed.has(undefined as unknown as string)) {
    throw new TypeError("Cannot use cors(): an origin is empty or missing");
  }
  return (asked) => allowed.has(asked);
}

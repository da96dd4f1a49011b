/**
 * `App` by itself, for a program that should not load the rest of `@groundwork/std/web`.
 *
 * @module
 */
import { type Log, logEntry } from "../_internal/log.ts";
import { describeError, escapeControls, formatTime } from "../_internal/log_text.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import { systemClock } from "../_internal/time.ts";
import { activeSpan } from "../_internal/trace/active_trace.ts";
import { isDenoTracing } from "../_internal/trace/open_telemetry.ts";
import { warnOnce } from "../_internal/warn_once.ts";
import { forwarded } from "./request/forwarded.ts";
import { trackConnections } from "./request/running_requests.ts";
import { inflated } from "./request/inflate.ts";
import { isMounted } from "./routing/mount.ts";
import { APP_RULES } from "./_options.ts";
import { MATCHER } from "./routing/compiled_matcher.ts";
import { spanNameOf } from "./telemetry/http_spans.ts";
import { requestIds } from "./request/request_labels.ts";
import { Signer } from "./_signer.ts";
import { type ForwardedHeader, TrustedProxies } from "./request/trusted_proxies.ts";
import type { Context, Middleware } from "./context.ts";
import { CoreApp, type CoreAppOptions, type ErrorHandler } from "./core/core_app.ts";
import { adviseOnHonoMembers } from "./features/advice.ts";
import { ALL_FEATURES } from "./features/all.ts";
import { type Features, handMadeFeatures } from "./features/features.ts";
import type {
  AllVariables,
  EitherMiddleware,
  MiddlewareList,
  ProvidedBy,
  UnlessGeneric,
  VariablesBehind,
} from "./routing/route_types.ts";
import type { RouterOptions } from "./routing/route_set.ts";

export type { Context, ErrorHandler, ForwardedHeader };

const RULES: OptionRules<AppOptions> = {
  ...APP_RULES,
  matcher: MATCHER,
  log: "log",
  maxInflatedBytes: "nonNegative",
  cookieKeys: "array",
  trustedProxies: "array",
  forwardedHeaders: "strings",
};
const POLICY = {
  guards: ["cookieKeys", "trustedProxies"],
  advice: {
    strict: 'For strict: false, write trailingSlash: "ignore".',
    router: "Leave it out: one router takes every pattern.",
    getPath: "To route by host, make an App for each, and choose among them in a fetch handler.",
  },
};

/**
 * Options of an {@linkcode App}.
 *
 * @category Application
 */
export interface AppOptions extends CoreAppOptions, RouterOptions {
  /**
   * Receives each error that became a 500 or broke a stream, instead of `log`.
   *
   * @default {errors go to `log`}
   */
  logError?: (error: unknown, context: Context) => void;
  /**
   * Receives the errors that became a 500 or broke a stream, as structured entries; see
   * {@linkcode consoleLog}.
   *
   * @default {standard error}
   */
  log?: Log;
  /**
   * The maximum size of a compressed request body (gzip, deflate or brotli) after decompression, in
   * bytes. A larger one gets 413. Handlers read it as if it had been sent uncompressed.
   *
   * @default {104857600}
   */
  maxInflatedBytes?: number;
  /**
   * Keys for signed cookies, of at least 16 characters. The first signs, and all of them verify. To
   * rotate keys, put the new one first, and remove the old one when its cookies have expired.
   *
   * @default {none: cookies cannot be signed}
   */
  cookieKeys?: readonly string[];
  /**
   * Addresses of the proxies in front, for servers that lack this option. The client's address,
   * scheme and host that they forward then appear in `c.info` and `c.url`. See the option of
   * `serve()`.
   *
   * @default {no proxy is trusted}
   */
  trustedProxies?: readonly string[];
  /**
   * The headers that the trusted proxies write. A proxy passes the others on as a client has sent
   * them, so they are ignored.
   *
   * @default {all four}
   */
  forwardedHeaders?: readonly ForwardedHeader[];
}

/** The default limit on a compressed request's size after decompression. */
const MAX_INFLATED_BYTES = 104_857_600;

/** Gives the span that a server has made for a request the name of its route. */
function nameServerSpan(c: Context): void {
  // Under `request()` there is no server, and the active span is the caller's.
  const span = "completed" in c.info && !isMounted(c) ? activeSpan() : undefined;
  span?.updateName(spanNameOf(c.method, c.pattern));
  span?.setAttributes({ "http.route": c.pattern });
}

function featuresOf(
  { trustedProxies, forwardedHeaders, maxInflatedBytes = MAX_INFLATED_BYTES }: AppOptions,
): Features {
  const proxies = trustedProxies && new TrustedProxies(trustedProxies, forwardedHeaders);
  if (proxies !== undefined) trackConnections();

  const warn = warnOnce("GROUNDWORK_UNKNOWN_ADDRESS");
  return {
    ...ALL_FEATURES,
    inflated: (request) => inflated(request, maxInflatedBytes),
    ...isDenoTracing() && { onRoute: nameServerSpan },
    ...proxies && { forwarded: (request, info) => forwarded(proxies, request, info, warn) },
  };
}

/**
 * A web application: routes, middleware and error handling behind one fetch-style handler.
 *
 * A `HEAD` request runs the `GET` route and omits the body. `OPTIONS` lists the path's methods. An
 * unsupported method gets 405 with an `Allow` header, and invalid percent-encoding in the path gets
 * 400.
 *
 * A thrown {@linkcode HttpError} sets the response's status. Any other error is logged with its
 * stack trace, and the client gets 500 with the plain text `Internal Server Error`.
 *
 * Paths are normalized before routing: dot segments are resolved, and `//private/x` becomes
 * `/private/x`. `/a` and `/a/` differ, unless the option `trailingSlash` says otherwise.
 *
 * Middleware also runs around 404 responses. A middleware's variables are typed on the app that
 * `use()` returns, and in any route that lists the middleware. This includes your own, such as a
 * `Middleware<{ user: User }>`. `some()` and `except()` may skip a middleware, so they add no
 * types. Types do not follow the pattern in `use("/admin/*", login)`, so prefer a group.
 *
 * @example Usage
 * ```ts
 * import { App, logger, recovery } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(logger({ write: () => {} }), recovery());
 * app.get("/users/:id", (c) => c.json({ id: c.param("id"), name: "John" }));
 *
 * const response = await app.request("/users/7");
 * assertEquals(await response.json(), { id: "7", name: "John" });
 * ```
 *
 * @example On a server
 * ```ts ignore
 * import { App, serve } from "@groundwork/std/web";
 *
 * const app = new App();
 * app.get("/", (c) => c.text("Hello"));
 * await serve({ port: 8080 }, app.fetch).finished;
 * ```
 *
 * @typeParam Variables The variables that middleware sets with {@linkcode Context.set}.
 * @typeParam Base The prefix that {@linkcode RouteGroup.route} will give it, if its handlers read the
 * parameters in there: `"/teams/:team"`.
 *
 * @category Start here
 */
export class App<Variables extends object = Record<string, unknown>, Base extends string = "">
  extends CoreApp<Variables, Base> {
  readonly #options: AppOptions;
  readonly #signer: Signer | undefined;

  /** Makes an application without routes. */
  constructor(options: AppOptions = {}) {
    options = checkOptions("App", options, RULES, POLICY);
    super(options, featuresOf(options));
    this.#options = options;
    if (options.cookieKeys !== undefined) this.#signer = new Signer("App", options.cookieKeys);
  }

  /**
   * Adds middleware around the routes that are registered from now on; see {@linkcode RouteGroup}.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.use("/api/*", (c, next) => {
   *   c.header("x-version", "2");
   *   return next();
   * });
   * app.get("/api/users", (c) => c.json([]));
   *
   * assertEquals((await app.request("/api/users")).headers.get("x-version"), "2");
   * ```
   */
  override use<List extends Middleware<Variables>[]>(
    this: UnlessGeneric<Variables>,
    ...middleware: List | Middleware<Variables>[]
  ): unknown extends ProvidedBy<List> ? this : App<VariablesBehind<Variables, List>, Base> & this;
  /** Adds middleware for a pattern. The result's handlers know the variables that it provides. */
  override use<List extends Middleware<Variables>[]>(
    this: UnlessGeneric<Variables>,
    pattern: string,
    ...middleware: List | Middleware<Variables>[]
  ): unknown extends ProvidedBy<List> ? this : App<VariablesBehind<Variables, List>, Base> & this;
  /** Adds middleware around the routes that are registered from now on. */
  override use(...middleware: Middleware<Variables>[]): this;
  /** Adds middleware around the routes whose path matches a pattern. */
  override use(pattern: string, ...middleware: Middleware<Variables>[]): this;
  /**
   * Adds a mix of Hono's and groundwork's middleware. Only the variables of groundwork's middleware
   * are typed.
   */
  override use<
    List extends [string | EitherMiddleware<Variables>, ...EitherMiddleware<Variables>[]],
  >(
    this: UnlessGeneric<Variables>,
    ...middleware: List
  ): unknown extends ProvidedBy<List> ? this : App<VariablesBehind<Variables, List>, Base> & this;
  /** Adds middleware that was written for Hono, after a pattern if there is one. */
  override use(
    first: string | EitherMiddleware<Variables>,
    ...rest: EitherMiddleware<Variables>[]
  ): this;
  /** Adds typed middleware. The result's handlers know its variables. */
  override use<Added extends object[], List extends unknown[] = unknown[]>(
    ...middleware: MiddlewareList<Added> & List
  ): App<VariablesBehind<Variables & AllVariables<Added>, List>, Base> & this;
  /** Adds typed middleware for a pattern. The result's handlers know its variables. */
  override use<Added extends object[], List extends unknown[] = unknown[]>(
    pattern: string,
    ...middleware: MiddlewareList<Added> & List
  ): App<VariablesBehind<Variables & AllVariables<Added>, List>, Base> & this;
  override use(...given: unknown[]): this {
    return super.use(...given as Middleware<Variables>[]);
  }

  /** Logs an error that became a 500 or broke a stream. */
  override reportError(error: unknown, context: Context): void {
    if (this.#options.logError !== undefined) return super.reportError(error, context);

    const { method, path } = context;
    const requestId: string | undefined = context.get("requestId");
    if (this.#options.log !== undefined) {
      return this.#options.log(
        logEntry("error", "request failed", { ...requestIds(context), method, path, error }),
      );
    }
    const what = `${method} ${escapeControls(path)}${
      requestId === undefined ? "" : ` ${requestId}`
    }`;
    console.error(
      `[${formatTime(new Date(systemClock.now()))}] Error: ${what}:`,
      describeError(error),
    );
  }

  /** Signs the value of a cookie with the first of the `cookieKeys`. */
  signCookie(name: string, value: string): string {
    return this.#cookieSigner().sign(name, value);
  }

  /** The value of a cookie that was signed with any of the `cookieKeys`, else `undefined`. */
  verifyCookie(name: string, signed: string): string | undefined {
    return this.#cookieSigner().verify(name, signed);
  }

  #cookieSigner(): Signer {
    if (this.#signer !== undefined) return this.#signer;
    throw new TypeError("Cannot sign cookies: the App has no cookieKeys");
  }
}

Object.assign(handMadeFeatures, ALL_FEATURES);
adviseOnHonoMembers();

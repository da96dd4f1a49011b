/**
 * `App` with `HttpError` and the types of handlers, for edge runtimes and other programs that should
 * not load the rest of `@groundwork/std/web`. It needs only Web APIs.
 *
 * @module
 */
import { captureContext } from "../_internal/async_context.ts";
import { callSafely } from "../_internal/call_safely.ts";
import { logEntry } from "../_internal/log.ts";
import { describeError, escapeControls, formatTime } from "../_internal/log_text.ts";
import { markCopy } from "../_internal/net/request_copies.ts";
import { ownHandler } from "../_internal/net/request_stand_in.ts";
import { systemClock } from "../_internal/time.ts";
import { findActiveSpan } from "../_internal/trace/active_trace.ts";
import { isDenoTracing, spanNames } from "../_internal/trace/open_telemetry.ts";
import { Signer } from "./_signer.ts";
import { type AppOptions, checkAppOptions, MAX_INFLATED_BYTES } from "./app_options.ts";
import { Context, type ContextHost, type Middleware, type RouteHandler } from "./context.ts";
import { reportCallback } from "./failures/callbacks.ts";
import type { Bindings, ConnectionInfo, ExecutionContext } from "./handler.ts";
import { HttpError } from "./http_error.ts";
import { toBodyError } from "./request/body_error.ts";
import { connectionOf, HostConnection, testConnection } from "./request/connection_of.ts";
import { forwarded } from "./request/forwarded.ts";
import { inflated } from "./request/inflate.ts";
import { requestIds } from "./request/request_labels.ts";
import { CALL_WATCHER, CLEAR_DEADLINE, END_BODIES, HAND_OVER } from "./request/request_link.ts";
import { type ForwardedHeader, TrustedProxies } from "./request/trusted_proxies.ts";
import { finishUpgrade } from "./request/request_origin.ts";
import { guardUpgrade, needsUpgradeGuard } from "./request/upgrade_guard.ts";
import { headOf } from "./response/head.ts";
import { RouteGroup } from "./route_group.ts";
import { compilerFor } from "./routing/compiled_matcher.ts";
import { type Chain, checkResponse, compose, responseOf } from "./routing/compose.ts";
import type { Endpoint } from "./routing/endpoint.ts";
import { checkLogins } from "./routing/idle_guards.ts";
import { selectLayers } from "./routing/layers.ts";
import { isMounted, linkToMount, mountPrefixOf } from "./routing/mount.ts";
import { MalformedPathError, normalizePath, pathOf } from "./routing/path.ts";
import { redirectForms } from "./routing/prefixed.ts";
import { RouteSet } from "./routing/route_set.ts";
import {
  checkNotJoined,
  entered,
  includesMethod,
  type RouteTable,
  withPath,
} from "./routing/route_table.ts";
import type { RouteMatch } from "./routing/route_tree.ts";
import type {
  AllVariables,
  MiddlewareList,
  ProvidedBy,
  UnlessGeneric,
  VariablesBehind,
} from "./routing/route_types.ts";
import { runStartCheck, setStartCheck } from "./routing/start_check.ts";
import { guardWildcard } from "./routing/wildcard_path.ts";
import { asLazyRequest } from "./server/http1_request.ts";
import { spanNameOf } from "./telemetry/http_spans.ts";

export { HttpError };
export type { AppOptions, Bindings, Context, ForwardedHeader, Middleware, RouteHandler };

/**
 * Makes the response for an error that no handler or middleware of an {@linkcode App} caught.
 *
 * @category Application
 */
export type ErrorHandler<Variables extends object> = (
  error: unknown,
  context: Context<Record<string, string | undefined>, Variables>,
) => Response | Promise<Response>;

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
  extends RouteGroup<Base, Variables>
  implements ContextHost {
  /** Exists for the type checker only. */
  declare readonly "~base"?: Base;
  readonly #router: RouteSet<Endpoint>;
  readonly #options: AppOptions;
  readonly #signer: Signer | undefined;
  readonly #proxies: TrustedProxies | undefined;
  readonly #namesSpans = isDenoTracing();
  #notFoundHandler: RouteHandler = (c) => c.text("Not Found", 404);
  readonly #table: RouteTable;
  /** The chain for requests without a route, and the number of layers that it was composed of. */
  #fallback: { readonly chain: Chain; readonly layerCount: number } | undefined;

  /**
   * Handles a request, on any fetch-style server. It is bound to the application, so it can be
   * passed as a callback. A second argument without `remoteAddr` becomes `c.env`, and a third
   * `c.executionCtx`. A handler's error becomes a response.
   *
   * @throws {TypeError} For every request, if a built-in login runs for no route.
   */
  readonly fetch: (
    request: Request,
    info?: ConnectionInfo | Bindings,
    executionCtx?: ExecutionContext,
  ) => Response | Promise<Response>;

  /** Makes an application without routes. */
  constructor(options: AppOptions = {}) {
    options = checkAppOptions(options);
    const router = new RouteSet<Endpoint>(options, compilerFor(options.matcher));
    const table: RouteTable = { router, layers: [], checkedLayers: 0, mounted: [] };
    super(table, "", undefined);
    this.#router = router;
    this.#table = table;
    this.#options = options;

    const { cookieKeys, trustedProxies, forwardedHeaders } = options;
    this.#signer = cookieKeys && new Signer("App", cookieKeys);
    this.#proxies = trustedProxies && new TrustedProxies(trustedProxies, forwardedHeaders);

    this.fetch = ownHandler<App["fetch"]>((request, info, executionCtx) => {
      const connection = connectionOf(request, info, executionCtx);
      // Our own servers, which give a local address, have made a context for the request already.
      if ("localAddr" in connection) return this.#handle(request, connection);

      const { fallbackAddress } = options;
      const completed = fallbackAddress !== undefined && connection instanceof HostConnection
        ? connection.withFallback(fallbackAddress)
        : connection;
      const respond = () => captureContext().run(() => this.#handle(request, completed));
      const isGuarded = request.method === "GET" && needsUpgradeGuard(request);
      return isGuarded ? guardUpgrade(request, completed, respond) : respond();
    });
    setStartCheck(this.fetch, () => {
      checkLogins(table);
      // Each is checked once, so an application may mount itself.
      table.mounted.splice(0).forEach(runStartCheck);
    });
    this.request = this.request.bind(this);
  }

  /** The routes in the order of registration. */
  get routes(): readonly { readonly method: string; readonly pattern: string }[] {
    return this.#router.routes.map(({ method, pattern }) => ({ method, pattern }));
  }

  /**
   * Sets the handler for requests that match no route. The application's middleware runs around it.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web/app";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().notFound((c) => c.json({ missing: c.path }, 404));
   * assertEquals(await (await app.request("/a")).json(), { missing: "/a" });
   * ```
   */
  notFound(handler: RouteHandler<Record<string, string | undefined>, Variables>): this {
    this.#notFoundHandler = handler;
    return this;
  }

  /**
   * Sets the handler for uncaught errors, which are then not logged.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web/app";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().onError((error, c) => c.json({ error: String(error) }, 500));
   * app.get("/", () => {
   *   throw new Error("Disk full");
   * });
   *
   * assertEquals(await (await app.request("/")).json(), { error: "Error: Disk full" });
   * ```
   */
  onError(handler: ErrorHandler<Variables>): this {
    checkNotJoined(this.#table, "set the error handler");
    this.#table.onError = handler;
    return this;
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
  ): unknown extends ProvidedBy<List> ? this
    : App<VariablesBehind<Variables, List>, Base> & this;
  /** Adds middleware for a pattern. The result's handlers know the variables that it provides. */
  override use<List extends Middleware<Variables>[]>(
    this: UnlessGeneric<Variables>,
    pattern: string,
    ...middleware: List | Middleware<Variables>[]
  ): unknown extends ProvidedBy<List> ? this
    : App<VariablesBehind<Variables, List>, Base> & this;
  /** Adds middleware around the routes that are registered from now on. */
  override use(...middleware: Middleware<Variables>[]): this;
  /** Adds middleware around the routes whose path matches a pattern. */
  override use(pattern: string, ...middleware: Middleware<Variables>[]): this;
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

  /**
   * Sends a request to the application without a server, for tests. `env` becomes `c.env`. Without
   * it, the client's address is 127.0.0.1. Bound to the application, like `fetch`.
   *
   * @throws {TypeError} If the path and the options make no valid request.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().post("/echo", async (c) => c.text(await c.req.text()));
   * const response = await app.request("/echo", { method: "POST", body: "Hello" });
   * assertEquals(await response.text(), "Hello");
   * ```
   */
  async request(
    input: string | URL | Request,
    init?: RequestInit,
    env?: Bindings,
    executionCtx?: ExecutionContext,
  ): Promise<Response> {
    const request = input instanceof Request
      ? markCopy(new Request(input, init), input)
      : new Request(new URL(input, "http://localhost"), init);
    return await this.fetch(request, env ?? testConnection(input, executionCtx), executionCtx);
  }

  /** Logs an error that became a 500 or broke a stream. */
  reportError(error: unknown, context: Context): void {
    const { logError } = this.#options;
    if (logError !== undefined) {
      return callSafely(() => logError(error, context), reportCallback("logError"));
    }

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

  /** Makes the "not found" response, with the handler given to {@linkcode App.notFound}. */
  notFoundResponse(context: Context): Response | Promise<Response> {
    return this.#notFoundHandler(context);
  }

  /** Turns an error into a response, with the error handler if there is one. */
  async errorResponse(thrown: unknown, context: Context): Promise<Response> {
    // A thrown response is sent as it is.
    if (thrown instanceof Response) return thrown;
    let cause = toBodyError(thrown) ?? thrown;
    for (const { onError } of [...entered.get(context) ?? [], this.#table]) {
      if (onError === undefined) continue;
      try {
        return checkResponse(await onError(cause, context));
      } catch (thrown) {
        cause = thrown;
      }
    }
    const carried = responseInError(cause);
    if (carried !== undefined) return carried;
    const known = toHttpError(cause, context);
    if (known === undefined || known.status >= 500) this.reportError(cause, context);
    return (known ?? new HttpError(500)).toResponse();
  }

  #handle(received: Request, connection: ConnectionInfo): Response | Promise<Response> {
    checkLogins(this.#table);
    let asked = received;
    let info = connection;
    try {
      if (this.#proxies !== undefined) [asked, info] = forwarded(this.#proxies, asked, info);
    } catch (error) {
      const path = normalizePath(pathOf(asked.url));
      return this.#fail(error, new Context(this, asked, info, {}, undefined, path));
    }

    const rawPath = pathOf(asked.url);
    const path = normalizePath(rawPath);
    // Handlers that read the path themselves must read the one that was routed.
    let request = path === rawPath ? asked : withPath(asked, rawPath, path);
    if (request.method !== "GET" && request.method !== "HEAD") {
      const { maxInflatedBytes = MAX_INFLATED_BYTES } = this.#options;
      request = inflated(asLazyRequest(request), maxInflatedBytes);
    }
    markCopy(request, received);

    let match: RouteMatch<Endpoint> | undefined;
    try {
      match = this.#router.match(request.method, path);
    } catch (error) {
      const context = new Context(this, request, info, {}, undefined, path);
      const handler: RouteHandler = () => {
        throw error;
      };
      return this.#run(compose(this.#ownMiddleware(), handler), context);
    }
    const routed = match?.redirect === undefined ? match : undefined;
    if (routed !== undefined && path.includes("%")) guardWildcard(routed, path);
    const context: Context = new Context(
      this,
      request,
      info,
      routed?.params ?? {},
      routed?.route.pattern,
      path,
    );
    linkToMount(received, context);
    if (match === undefined) return this.#handleUnmatched(context);
    if (match.redirect !== undefined) {
      const location = mountPrefixOf(received) + toggleSlash(request.url, path, match.redirect);
      return this.#redirect(context, match, location);
    }

    if (this.#namesSpans) nameServerSpan(context);
    return this.#run(match.route.value.chain, context);
  }

  /** Redirects a trailing slash, behind the application's middleware and the route's `cors()`. */
  #redirect(
    context: Context,
    match: RouteMatch<Endpoint>,
    location: string,
  ): Response | Promise<Response> {
    const outer = this.#ownMiddleware();
    const inner = match.route.value.middleware.filter((entry) => !outer.includes(entry));
    const middleware = [...outer, ...inner.flatMap((entry) => redirectForms.get(entry) ?? [])];
    return this.#run(compose(middleware, (c) => c.redirect(location, 308)), context);
  }

  /** Automatic OPTIONS, 405 or 404. */
  #handleUnmatched(context: Context): Response | Promise<Response> {
    const { lazyReq: request, path } = context;
    const isOptions = request.method === "OPTIONS";
    const isWholeServer = isOptions && (path === "*" || path === "/*");
    // The method that a preflight asks about selects the middleware that answers it.
    const wanted = isOptions ? request.headers.get("access-control-request-method") : null;
    const allowed: string[] = [];
    let isOnlyCaught = true;
    let neighbour: RouteMatch<Endpoint> | undefined;
    for (const method of this.#router.candidateMethods()) {
      const match = isWholeServer ? undefined : this.#router.match(method, path);
      if (match === undefined && !isWholeServer) continue;
      allowed.push(method);
      if (match === undefined || !CATCH_ALL.test(match.route.pattern)) isOnlyCaught = false;
      if (match !== undefined && (neighbour === undefined || method === wanted)) {
        neighbour = match;
      }
    }
    // A route for every path says nothing of this one: `POST /typo` beside `GET /*` is not there.
    if ((allowed.length === 0 || (isOnlyCaught && !isOptions)) && !isWholeServer) {
      this.#addParamsOfLayers(context);
      return this.#run(this.#fallbackChain(), context);
    }
    if (!allowed.includes("OPTIONS")) allowed.push("OPTIONS");
    const allow = allowed.join(", ");
    const handler: RouteHandler = isOptions ? (c) => c.body(null, 204, { allow }) : () => {
      throw new HttpError(405, undefined, { headers: { allow } });
    };
    addParams(context, neighbour);
    this.#addParamsOfLayers(context);
    const middleware = neighbour === undefined
      ? this.#ownMiddleware()
      : this.#middlewareBeside(neighbour.route.value, context);
    return this.#run(compose(middleware, handler), context);
  }

  /** The middleware that was added to the application itself. */
  #ownMiddleware(): Middleware[] {
    return this.inheritedLayers().map(({ direct }) => direct);
  }

  /** The chain for a path without a route, where any middleware that covers it may respond. */
  #fallbackChain(): Chain {
    const { layers } = this.#table;
    if (this.#fallback?.layerCount !== layers.length) {
      const middleware = selectLayers(layers, [], layers.length).map(({ scoped }) => scoped);
      const chain = compose(middleware, (c) => this.#notFoundHandler(c));
      this.#fallback = { chain, layerCount: layers.length };
    }
    return this.#fallback.chain;
  }

  /** The middleware of a route for another method, up to the last that is a route for this request. */
  #middlewareBeside(neighbour: Endpoint, { method, path }: Context): Middleware[] {
    const last = this.#table.layers.findLast((layer) =>
      layer.kind === "route" && includesMethod(layer, method) && layer.match(path) !== undefined
    );
    return neighbour.middlewareAt(Math.max(neighbour.parts.position, (last?.order ?? -1) + 1));
  }

  #addParamsOfLayers(context: Context): void {
    for (const layer of this.#table.layers) {
      if (!layer.pattern.includes(":") || !includesMethod(layer, context.method)) continue;
      addParams(context, layer.match(context.path));
    }
  }

  #run(chain: Chain, context: Context): Response | Promise<Response> {
    let result: Response | Promise<Response>;
    try {
      result = chain(context);
      if (!(result instanceof Promise)) return this.#finish(result, context);
    } catch (error) {
      return this.#fail(error, context);
    }
    return this.#runLater(result, context);
  }

  async #runLater(result: Promise<Response>, context: Context): Promise<Response> {
    try {
      return await this.#finish(await result, context);
    } catch (error) {
      return await this.#fail(error, context);
    }
  }

  #finish(result: Response, context: Context): Response | Promise<Response> {
    const checked = responseOf(context, result);
    const watched = context[CALL_WATCHER](checked);
    if (watched !== undefined) return watched.then((response) => this.#finish(response, context));

    const response = context[HAND_OVER](checked);
    context[CLEAR_DEADLINE]();
    // An application that mounts this one upgrades, once its own middleware has let the response pass.
    if (response.status === 101) {
      return isMounted(context) ? response : finishUpgrade(context.lazyReq, response);
    }
    if (context.method !== "HEAD") return response;

    const head = response.body === null ? response : headOf(response);
    const end = (head: Response) => context[END_BODIES](head);
    return head instanceof Promise ? head.then(end) : end(head);
  }

  async #fail(error: unknown, context: Context): Promise<Response> {
    try {
      return await this.#finish(await context.errorResponse(error), context);
    } catch (thrown) {
      // A header that middleware set cannot be sent, or the log is broken.
      context[CLEAR_DEADLINE]();
      console.error(`Error: cannot answer with an error: ${describeError(thrown)}`);
      return context[END_BODIES](new HttpError(500).toResponse());
    }
  }
}

/** The response of an error like Hono's own `HTTPException`, which middleware written for Hono throws. */
function responseInError(error: unknown): Response | undefined {
  if (!(error instanceof Error) || error instanceof HttpError) return undefined;
  const response = "getResponse" in error && typeof error.getResponse === "function"
    ? error.getResponse()
    : undefined;
  return response instanceof Response ? response : undefined;
}

/** Gives a request without a route the named parameters of a pattern whose middleware runs for it. */
function addParams({ params }: Context, match: RouteMatch<unknown> | undefined): void {
  for (const [name, value] of Object.entries(match?.params ?? {})) {
    if (name !== "*" && !Object.hasOwn(params, name)) params[name] = value;
  }
}

/** A pattern that takes every path. */
const CATCH_ALL = /^\/\*\w*$/;

/** Maps an error that is not a bug in the program to its own status. */
function toHttpError(error: unknown, context: Context): HttpError | undefined {
  if (error instanceof HttpError) return error;
  if (error instanceof MalformedPathError) return new HttpError(400, "Malformed path");
  const { signal } = context;
  if (!signal.aborted || error !== signal.reason) return undefined;
  // A handler rethrew the reason for its cancellation: its deadline, or a client that is gone and reads nothing.
  return new HttpError(context.req.signal.aborted ? 499 : 503);
}

/** Same path with the slash added or removed, same query. */
function toggleSlash(url: string, path: string, redirect: "add" | "remove"): string {
  const start = url.indexOf("?");
  const query = start < 0 ? "" : url.slice(start);
  return (redirect === "add" ? path + "/" : path.slice(0, -1)) + query;
}

/** Gives the span that a server has made for a request the name of its route. */
function nameServerSpan(c: Context): void {
  // Under `request()` there is no server, and the active span is the caller's.
  if (!("completed" in c.info) || isMounted(c)) return;

  const name = spanNameOf(c.method, c.pattern);
  const span = findActiveSpan((foreign) => {
    spanNames.set(foreign, name);
    return foreign;
  });
  span?.updateName(name);
  span?.setAttributes({ "http.route": c.pattern });
}

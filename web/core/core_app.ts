import { captureContext } from "../../_internal/async_context.ts";
import { reportCallback } from "../failures/callbacks.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import { APP_RULES } from "../_options.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { type Chain, checkResponse, compose, responseOf } from "../routing/compose.ts";
import { redirectForms } from "../routing/prefixed.ts";
import { linkToMount, mountPrefixOf } from "../routing/mount.ts";
import {
  checkNotJoined,
  type Endpoint,
  entered,
  includesMethod,
  pathMatcher,
  type RouteTable,
  withPath,
} from "../routing/route_table.ts";
import { describeError, escapeControls } from "../../_internal/log_text.ts";
import { MalformedPathError, normalizePath, pathOf } from "../routing/path.ts";
import { Context, type ContextHost, type Middleware, type RouteHandler } from "../context.ts";
import type { Bindings, ConnectionInfo, ExecutionContext } from "../handler.ts";
import { HttpError } from "../http_error.ts";
import { RouteGroup } from "../route_group.ts";
import type {
  AllVariables,
  EitherMiddleware,
  MiddlewareList,
  ProvidedBy,
  UnlessGeneric,
  VariablesBehind,
} from "../routing/route_types.ts";
import { toBodyError } from "../request/body_error.ts";
import { type RouterOptions, RouteSet } from "../routing/route_set.ts";
import type { Features } from "../features/features.ts";
import { connectionOf, HostConnection, testConnection } from "../request/connection_of.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";
import { guardUpgrade, needsUpgradeGuard } from "../request/upgrade_guard.ts";
import { keepBody } from "../request/kept_body.ts";
import type { RouteMatch } from "../routing/route_tree.ts";
import { markCopy } from "../../_internal/net/request_copies.ts";

const RULES: OptionRules<CoreAppOptions> = APP_RULES;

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
 * Options of a {@linkcode CoreApp}.
 *
 * @category Application
 */
export interface CoreAppOptions extends Omit<RouterOptions, "matcher"> {
  /**
   * Receives each error that became a 500 or broke a stream. The client never sees its stack trace.
   *
   * @default {console.error}
   */
  logError?: (error: unknown, context: Context) => void;
  /**
   * The IP address of a peer whose own is unknown, as in a bare `app.fetch(request)`. Anyone who can
   * reach the application that way gets this address's rights. Use it in tests, or if only your proxy
   * can reach the server.
   *
   * @default {none: such a peer reads `0.0.0.0`, and is not trusted}
   */
  fallbackAddress?: string;
}

/**
 * An application for small bundles: the routes, middleware and error handling of `App`, which extends it.
 *
 * Cookies, streams and `parseBody()` need the middleware `cookies()`, `streaming()` and `forms()`.
 * `c.file()`, `ws()`, compressed requests, trusted proxies and the compiled router need `App`.
 *
 * @example
 * ```ts
 * import { CoreApp } from "@groundwork/std/web/core";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new CoreApp().get("/users/:id", (c) => c.json({ id: c.param("id") }));
 * assertEquals(await (await app.request("/users/7")).json(), { id: "7" });
 * ```
 *
 * @typeParam Variables The variables that middleware sets with {@linkcode Context.set}.
 * @typeParam Base The prefix that {@linkcode RouteGroup.route} will give it.
 *
 * @category Application
 */
export class CoreApp<Variables extends object = Record<string, unknown>, Base extends string = "">
  extends RouteGroup<Base, Variables>
  implements ContextHost {
  /** Exists for the type checker only. */
  declare readonly "~base"?: Base;
  readonly #router: RouteSet<Endpoint>;
  readonly #options: CoreAppOptions;
  #notFoundHandler: RouteHandler = (c) => c.text("Not Found", 404);
  readonly #table: RouteTable;
  #fallback: Chain | undefined;

  /**
   * Handles a request, on any fetch-style server. It is bound to the application, so it can be
   * passed as a callback. Never throws, unless the error handler's own response fails twice. A
   * second argument without `remoteAddr` becomes `c.env`, and a third `c.executionCtx`.
   */
  readonly fetch: (
    request: Request,
    info?: ConnectionInfo | Bindings,
    executionCtx?: ExecutionContext,
  ) => Response | Promise<Response>;

  /** Makes an application without routes. */
  constructor(options?: CoreAppOptions);
  /**
   * Makes an application with optional parts, of options that are checked already.
   *
   * @internal
   */
  constructor(options: CoreAppOptions & RouterOptions, features: Features);
  constructor(options: CoreAppOptions & RouterOptions = {}, features?: Features) {
    if (features === undefined) {
      options = checkOptions<CoreAppOptions>("CoreApp", options, RULES);
    }
    const router = new RouteSet<Endpoint>(options, features?.compilerFor?.(options.matcher));
    const table: RouteTable = {
      router,
      features: { ...features },
      groups: [],
      passing: [],
      unchecked: [],
    };
    super(table, "", undefined);
    this.#router = router;
    this.#table = table;
    this.#options = options;
    this.fetch = ownHandler<CoreApp["fetch"]>((request, info, executionCtx) => {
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
   * import { CoreApp } from "@groundwork/std/web/core";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new CoreApp().notFound((c) => c.json({ missing: c.path }, 404));
   * assertEquals(await (await app.request("/a")).json(), { missing: "/a" });
   * ```
   */
  notFound(handler: RouteHandler<Record<string, string | undefined>, Variables>): this {
    this.#notFoundHandler = handler;
    this.#fallback = undefined;
    return this;
  }

  /**
   * Sets the handler for uncaught errors, which are then not logged.
   *
   * @example
   * ```ts
   * import { CoreApp } from "@groundwork/std/web/core";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new CoreApp().onError((error, c) => c.json({ error: String(error) }, 500));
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

  /** Adds middleware around the routes that are registered from now on; see {@linkcode RouteGroup}. */
  override use<List extends Middleware<Variables>[]>(
    this: UnlessGeneric<Variables>,
    ...middleware: List | Middleware<Variables>[]
  ): unknown extends ProvidedBy<List> ? this
    : CoreApp<VariablesBehind<Variables, List>, Base> & this;
  /** Adds middleware for a pattern. The result's handlers know the variables that it provides. */
  override use<List extends Middleware<Variables>[]>(
    this: UnlessGeneric<Variables>,
    pattern: string,
    ...middleware: List | Middleware<Variables>[]
  ): unknown extends ProvidedBy<List> ? this
    : CoreApp<VariablesBehind<Variables, List>, Base> & this;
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
  ): unknown extends ProvidedBy<List> ? this
    : CoreApp<VariablesBehind<Variables, List>, Base> & this;
  /** Adds middleware that was written for Hono, after a pattern if there is one. */
  override use(
    first: string | EitherMiddleware<Variables>,
    ...rest: EitherMiddleware<Variables>[]
  ): this;
  /** Adds typed middleware. The result's handlers know its variables. */
  override use<Added extends object[], List extends unknown[] = unknown[]>(
    ...middleware: MiddlewareList<Added> & List
  ): CoreApp<VariablesBehind<Variables & AllVariables<Added>, List>, Base> & this;
  /** Adds typed middleware for a pattern. The result's handlers know its variables. */
  override use<Added extends object[], List extends unknown[] = unknown[]>(
    pattern: string,
    ...middleware: MiddlewareList<Added> & List
  ): CoreApp<VariablesBehind<Variables & AllVariables<Added>, List>, Base> & this;
  override use(...given: unknown[]): this {
    this.#fallback = undefined;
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
   * import { CoreApp } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new CoreApp().post("/echo", async (c) => c.text(await c.req.text()));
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
    console.error(
      `Error: ${context.method} ${escapeControls(context.path)}:`,
      describeError(error),
    );
  }

  /** Makes the "not found" response, with the handler given to {@linkcode CoreApp.notFound}. */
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
    const { features } = this.#table;
    features.guards?.check(this.#table);
    const [asked, info] = features.forwarded?.(received, connection) ?? [received, connection];
    const rawPath = pathOf(asked.url);
    const path = normalizePath(rawPath);
    // Handlers that read the path themselves must read the one that was routed.
    let request = path === rawPath ? asked : withPath(asked, rawPath, path, features);
    if (request.method !== "GET" && request.method !== "HEAD") {
      request = (features.keepBody ?? keepBody)(request);
      request = features.inflated?.(request) ?? request;
    }
    markCopy(request, received);

    let match: RouteMatch<Endpoint> | undefined;
    try {
      match = this.#router.match(request.method, path);
    } catch (error) {
      const context = new Context(this, request, info, {}, undefined, path, features);
      const handler: RouteHandler = () => {
        throw error;
      };
      return this.#run(compose(this.chainOfMiddleware(), handler), context);
    }
    // Without a route, the parameters are filled from the patterns whose middleware runs.
    const routed = match?.redirect === undefined ? match : undefined;
    const context: Context = new Context(
      this,
      request,
      info,
      routed?.params ?? {},
      routed?.route.pattern,
      path,
      features,
    );
    linkToMount(received, context);
    if (match === undefined) return this.#handleUnmatched(context);
    if (match.redirect !== undefined) {
      const location = mountPrefixOf(received) + toggleSlash(request.url, path, match.redirect);
      return this.#redirect(context, match, location);
    }

    features.onRoute?.(context);
    return this.#run(match.route.value.chain, context);
  }

  /** Redirects a trailing slash, behind the application's middleware and the route's `cors()`. */
  #redirect(
    context: Context,
    match: RouteMatch<Endpoint>,
    location: string,
  ): Response | Promise<Response> {
    const outer = this.chainOfMiddleware();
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
      return this.#run(this.#fallbackFor(context), context);
    }
    if (!allowed.includes("OPTIONS")) allowed.push("OPTIONS");
    const allow = allowed.join(", ");
    const handler: RouteHandler = isOptions ? (c) => c.body(null, 204, { allow }) : () => {
      throw new HttpError(405, undefined, { headers: { allow } });
    };
    addParams(context, neighbour);
    const middleware = neighbour?.route.value.middleware ?? this.chainOfMiddleware();
    return this.#run(compose(this.#withPassing(middleware, context), handler), context);
  }

  /** The chain for a path without a route, with the middleware of the group that it is below. */
  #fallbackFor(context: Context): Chain {
    let closest: RouteMatch<true> | undefined;
    let group: RouteTable["groups"][number] | undefined;
    for (const candidate of this.#table.groups) {
      const isCloser = candidate.prefix.length > (group?.prefix.length ?? 0);
      const match = isCloser ? pathMatcher(`${candidate.prefix}/*`)(context.path) : undefined;
      if (match === undefined) continue;
      group = candidate;
      closest = match;
    }
    addParams(context, closest);

    const handler: RouteHandler = (c) => this.#notFoundHandler(c);
    if (group === undefined && this.#table.passing.length === 0) {
      return this.#fallback ??= compose(this.chainOfMiddleware(), handler);
    }
    const middleware = group?.middleware() ?? this.chainOfMiddleware();
    return compose(this.#withPassing(middleware, context), handler);
  }

  /** Adds to some middleware that of the passing routes for a request, where it is not there yet. */
  #withPassing(middleware: readonly Middleware[], context: Context): Middleware[] {
    const all = [...middleware];
    for (const route of this.#table.passing) {
      const match = includesMethod(route, context.method) ? route.matches(context.path) : undefined;
      if (match === undefined) continue;
      addParams(context, match);
      all.push(...route.middleware.filter((entry) => !all.includes(entry)));
    }
    return all;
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
    const response = context.handOver(responseOf(context, result));
    context.clearDeadline();
    const { finishUpgrade, headOf } = this.#table.features;
    if (response.status === 101) return finishUpgrade?.(context, response) ?? response;
    if (context.method !== "HEAD" || response.body === null) return response;
    return headOf?.(response) ?? withoutBody(response);
  }

  async #fail(error: unknown, context: Context): Promise<Response> {
    try {
      return await this.#finish(await context.errorResponse(error), context);
    } catch (thrown) {
      // A header that middleware set cannot be sent, or the log is broken.
      context.clearDeadline();
      console.error(`Error: cannot answer with an error: ${describeError(thrown)}`);
      return new HttpError(500).toResponse();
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

/** The same headers without the body. */
function withoutBody(response: Response): Response {
  response.body!.cancel().catch(() => {});
  return new Response(null, response);
}

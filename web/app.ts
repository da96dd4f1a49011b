/**
 * `App` by itself, for a program that should not load the rest of `@groundwork/std/web`.
 *
 * @module
 */
import { refuseMembers } from "../_internal/refuse_members.ts";
import { reportCallback } from "./_callbacks.ts";
import { callSafely } from "../_internal/call_safely.ts";
import { systemClock } from "../_internal/time.ts";
import { LIST, ROUTER_RULES } from "./_options.ts";
import { checkOptions, numeric, type OptionRules, pickOptions } from "../_internal/options.ts";
import { type Chain, checkResponse, compose, responseOf } from "./_compose.ts";
import { isStreaming } from "./_headers.ts";
import { isMounted, linkToMount } from "./_mount.ts";
import {
  checkNotJoined,
  type Endpoint,
  entered,
  includesMethod,
  pathMatcher,
  type RouteTable,
  withPath,
} from "./_route_table.ts";
import { describeError, escapeControls, formatTime } from "../_internal/log_text.ts";
import { normalizePath, pathOf } from "./_path.ts";
import { peekBody } from "./_peek_body.ts";
import { Context, type ContextHost, type Middleware, type RouteHandler } from "./context.ts";
import type { ConnectionInfo } from "./handler.ts";
import { HttpError } from "./http_error.ts";
import { requestIds } from "./_request_labels.ts";
import { forwarded } from "./_forwarded.ts";
import { TrustedProxies } from "./_trusted_proxies.ts";
import { Signer } from "./_signer.ts";
import { type Log, logEntry } from "../_internal/log.ts";
import { RouteGroup } from "./route_group.ts";
import type {
  AllVariables,
  MiddlewareList,
  ProvidedBy,
  UnlessGeneric,
  VariablesBehind,
} from "./route_types.ts";
import { asLazyRequest } from "./server/http1_request.ts";
import { finishUpgrade } from "./websocket/deno_upgrade.ts";
import { inflated } from "./_inflate.ts";
import { toBodyError } from "./_body_error.ts";
import {
  MalformedPathError,
  type Params,
  type RouteMatch,
  Router,
  type RouterOptions,
} from "./router.ts";

export type { Context };

const RULES: OptionRules<AppOptions> = {
  ...ROUTER_RULES,
  logError: "function",
  log: "log",
  maxInflatedBytes: numeric("nonNegative"),
  cookieKeys: "array",
  trustedProxies: LIST,
};
const POLICY = {
  guards: ["cookieKeys", "trustedProxies"],
  advice: {
    strict: 'For strict: false, write trailingSlash: "ignore".',
    router: "Leave it out: one router takes every pattern.",
    getPath: "To route by host, make an App for each, and choose among them in a fetch handler.",
  },
};

/** Makes the response for a failure that nothing below an {@linkcode App} handled. */
export type ErrorHandler<Variables extends object> = (
  error: unknown,
  context: Context<Record<string, string | undefined>, Variables>,
) => Response | Promise<Response>;

/** Options of an {@linkcode App}. */
export interface AppOptions extends RouterOptions {
  /**
   * Takes each error that became a 500 or broke a stream; with its trace, which the client never
   * sees.
   *
   * @default {console.error}
   */
  logError?: (error: unknown, context: Context) => void;
  /** Takes the same errors as entries with fields; see {@linkcode consoleLog}. */
  log?: Log;
  /**
   * The largest size of a request's body that came compressed (gzip, deflate or brotli), in bytes, once
   * it is unpacked; 413 beyond. Handlers read it as if it had been sent uncompressed.
   *
   * @default {104857600}
   */
  maxInflatedBytes?: number;
  /**
   * Keys for signed cookies, of 16 characters at least. The first signs, all of them verify: put a new
   * one in front, and take the old one away when its cookies have ended.
   */
  cookieKeys?: readonly string[];
  /**
   * Addresses of the proxies in front, for servers that know no such option: what they say of the client
   * is then in `c.info` and `c.url`. See the option of `serve()`.
   */
  trustedProxies?: readonly string[];
}

/** The default limit on a compressed request's size after decompression. */
const MAX_INFLATED_BYTES = 104_857_600;

const DEFAULT_INFO: ConnectionInfo = {
  remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 0 },
} as ConnectionInfo;

/**
 * A web application: routes, middleware and error handling behind one fetch-style handler.
 *
 * `HEAD` is answered by `GET` routes without their body, `OPTIONS` with the methods of the path,
 * a method that a path has no route for with 405 and `Allow`, a path that is not valid
 * percent-encoding with 400. What a handler throws becomes its status if it is an
 * {@linkcode HttpError}, else a 500 whose trace goes to the log only.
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
 */
export class App<Variables extends object = Record<string, unknown>, Base extends string = "">
  extends RouteGroup<Base, Variables>
  implements ContextHost {
  /** Exists for the type checker only. */
  declare readonly "~base"?: Base;
  readonly #router: Router<Endpoint>;
  readonly #options: AppOptions;
  #notFoundHandler: RouteHandler = (c) => c.text("Not Found", 404);
  readonly #table: RouteTable;
  readonly #proxies: TrustedProxies | undefined;
  #fallback: Chain | undefined;

  readonly #signer: Signer | undefined;

  /**
   * Answers a request: a handler for any server that is fetch-style. Bound to the application, so
   * it can be handed over as it is. Never throws, unless the error handler's own response fails twice.
   */
  readonly fetch: (request: Request, info?: ConnectionInfo) => Response | Promise<Response>;

  /** Makes an application without routes. */
  constructor(options: AppOptions = {}) {
    options = checkOptions("App", options, RULES, POLICY);
    const router = new Router<Endpoint>(pickOptions(options, ROUTER_RULES));
    const table: RouteTable = { router, groups: [], passing: [] };
    super(table, "", undefined);
    this.#router = router;
    this.#table = table;
    if (options.cookieKeys !== undefined) this.#signer = new Signer("App", options.cookieKeys);
    if (options.trustedProxies !== undefined) {
      this.#proxies = new TrustedProxies(options.trustedProxies);
    }
    this.#options = options;
    this.fetch = (request, info = DEFAULT_INFO) => this.#handle(request, info);
  }

  /** The routes in the order of registration. */
  get routes(): readonly { readonly method: string; readonly pattern: string }[] {
    return this.#router.routes.map(({ method, pattern }) => ({ method, pattern }));
  }

  /** Sets what answers where no route matches. The application's middleware runs around it. */
  notFound(handler: RouteHandler<Record<string, string | undefined>, Variables>): this {
    this.#notFoundHandler = handler;
    this.#fallback = undefined;
    return this;
  }

  /** Sets what answers for an error that nothing below handled. It is not logged then. */
  onError(handler: ErrorHandler<Variables>): this {
    checkNotJoined(this.#table, "set the error handler");
    this.#table.onError = handler;
    return this;
  }

  /** Adds middleware around the routes that are registered from now on; see {@linkcode RouteGroup}. */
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
  /** Adds typed middleware. The result's handlers know its variables. */
  override use<Added extends object[], List extends unknown[] = unknown[]>(
    ...middleware: MiddlewareList<Added> & List
  ): App<VariablesBehind<Variables & AllVariables<Added>, List>, Base> & this;
  /** Adds typed middleware for a pattern. The result's handlers know its variables. */
  override use<Added extends object[], List extends unknown[] = unknown[]>(
    pattern: string,
    ...middleware: MiddlewareList<Added> & List
  ): App<VariablesBehind<Variables & AllVariables<Added>, List>, Base> & this;
  override use(first: string | Middleware<Variables>, ...rest: Middleware<Variables>[]): this {
    this.#fallback = undefined;
    return typeof first === "string" ? super.use(first, ...rest) : super.use(first, ...rest);
  }

  /**
   * Makes a request of the application without a server: for tests.
   *
   * @throws {TypeError} If the path and the options make no valid request.
   */
  async request(input: string | URL | Request, init?: RequestInit): Promise<Response> {
    const request = input instanceof Request
      ? new Request(input, init)
      : new Request(new URL(input, "http://localhost"), init);
    return await this.fetch(request);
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

  /** Makes the response for what is not there: by {@linkcode App.notFound}. */
  notFoundResponse(context: Context): Response | Promise<Response> {
    return this.#notFoundHandler(context);
  }

  /** Turns an error into a response: by the error handler, else by the defaults. */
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
    const [asked, info] = this.#proxies === undefined
      ? [received, connection]
      : forwarded(this.#proxies, received, connection);
    const rawPath = pathOf(asked.url);
    const path = normalizePath(rawPath);
    // Handlers that read the path themselves must read the one that was routed.
    let request = path === rawPath ? asked : withPath(asked, rawPath, path);
    if (request.method !== "GET" && request.method !== "HEAD") {
      request = inflated(
        asLazyRequest(request),
        this.#options.maxInflatedBytes ?? MAX_INFLATED_BYTES,
      );
    }
    let match: RouteMatch<Endpoint> | undefined;
    try {
      match = this.#router.match(request.method, path);
    } catch (error) {
      const context = new Context(this, request, info, {}, undefined, path);
      const handler: RouteHandler = () => {
        throw error;
      };
      return this.#run(compose(this.chainOfMiddleware(), handler), context);
    }
    if (match === undefined || match.redirect !== undefined) {
      return this.#handleUnmatched(request, info, path, match?.redirect);
    }
    const { route } = match;
    const context: Context = new Context(this, request, info, match.params, route.pattern, path);
    linkToMount(received, context);
    return this.#run(route.value.chain, context);
  }

  /** A redirect of the trailing slash, automatic OPTIONS, 405 or 404. */
  #handleUnmatched(
    request: Request,
    info: ConnectionInfo,
    path: string,
    redirect: "add" | "remove" | undefined,
  ): Response | Promise<Response> {
    // Filled below from the patterns whose middleware runs.
    const params: Params = {};
    const context = new Context(this, request, info, params, undefined, path);
    if (redirect !== undefined) {
      const handler: RouteHandler = (c) => c.redirect(toggleSlash(c.req.url, path, redirect), 308);
      return this.#run(compose(this.chainOfMiddleware(), handler), context);
    }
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
    const handler: RouteHandler = isOptions
      ? (c) => c.body(null, 204, { allow })
      : refuse(405, "Method Not Allowed", { allow });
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
    const response = context.handOver(context.accept(responseOf(context, result)));
    context.clearDeadline();
    if (response.status === 101 && !isMounted(context)) return finishUpgrade(context.req, response);
    return context.method === "HEAD" && response.body !== null ? headOf(response) : response;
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

refuseMembers("app", App.prototype, { fire: "write serve({ port }, app)" });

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

function refuse(status: number, message: string, headers?: HeadersInit): RouteHandler {
  return () => {
    throw new HttpError(status, message, headers === undefined ? {} : { headers });
  };
}

/** Same path with the slash added or removed, same query. */
function toggleSlash(url: string, path: string, redirect: "add" | "remove"): string {
  const start = url.indexOf("?");
  const query = start < 0 ? "" : url.slice(start);
  return (redirect === "add" ? path + "/" : path.slice(0, -1)) + query;
}

/** Longest body that is made for `HEAD` only to tell its length. */
const MAX_HEAD_BYTES = 1024 * 1024;

/** The same headers without the body, and the body's length where it is there at once. */
async function headOf(response: Response): Promise<Response> {
  const body = response.body!;
  const { headers } = response;
  if (isStreaming(body) || headers.has("content-length") || headers.has("content-encoding")) {
    body.cancel().catch(() => {});
    return new Response(null, response);
  }
  const peeked = await peekBody(body, MAX_HEAD_BYTES, true);
  const head = new Response(null, response);
  if (peeked.isComplete) head.headers.set("content-length", String(peeked.bytes.byteLength));
  else if (peeked.body instanceof ReadableStream) peeked.body.cancel().catch(() => {});
  return head;
}

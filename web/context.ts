import { boundAbortController, importOutsideContext } from "../_internal/async_context.ts";
import { markCopy } from "../_internal/net/request_copies.ts";
import { forOthers } from "../_internal/net/request_stand_in.ts";
import { takeBody } from "../_internal/net/take_body.ts";
import { type CookieOptions, parseCookies } from "./cookies.ts";
import type { Bindings, ConnectionInfo, ExecutionContext } from "./handler.ts";
import type { AppRequest } from "./request/app_request.ts";
import { bindUnlessNative } from "./request/bound_stream.ts";
import { checkQueryText, mayBeDamaged } from "./request/charset.ts";
import { readCookie, writeCookie } from "./request/cookie_jar.ts";
import { closerDeadline, type Deadline } from "./request/deadline.ts";
import { DisconnectWatch, isOfDenoServe } from "./request/disconnect.ts";
import type { Fields } from "./request/headers.ts";
import { requestField } from "./request/request_field.ts";
import {
  ACCEPT,
  CALL_WATCHER,
  CLEAR_DEADLINE,
  DESCEND,
  DROP,
  END_BODIES,
  HAND_OVER,
  NOTE_ERROR,
  WATCH,
} from "./request/request_link.ts";
import { linkRequest, middlewareParams } from "./request/request_members.ts";
import { markReplacement } from "./request/request_origin.ts";
import type { StreamSource } from "./response/body_writer.ts";
import { contentDisposition } from "./response/content_disposition.ts";
import { type DeclaredJson, jsonText } from "./response/json_text.ts";
import { renderPage } from "./response/render_page.ts";
import { ResponseState } from "./response/response_state.ts";
import { IMPLICIT_TYPE } from "./response/staged_headers.ts";
import { eventResponse, type Exchange, streamedBody } from "./response/streamed.ts";
import { fieldsOf, TextResponse } from "./response/text_response.ts";
import type { HeaderMode, JsonResponse, ResponseWatcher } from "./response/types.ts";
import { encodeLocation, pathOf, plainQueryValue, queryOf } from "./routing/path.ts";
import { asLazyRequest } from "./server/http1_request.ts";
import { mayHaveStream } from "./server/http1_response.ts";
import type { SseEvent, SseOptions, SseStream } from "./sse.ts";
import type { ServeFileOptions } from "./static/types.ts";

export type { HeaderMode, JsonResponse } from "./response/types.ts";

/**
 * Headers of a response, as a plain record: the cheapest form.
 *
 * @category Application
 */
export type HeaderRecord = Readonly<Record<string, string>>;

/**
 * The status of a response, or its status and headers. Without one, that of `c.status()` or 200.
 *
 * @category Application
 */
export type StatusOrInit<Status extends number = number> =
  | Status
  | (Omit<ResponseInit, "status"> & {
    /** The status code. @default {200, or the status that `c.status()` has set} */
    readonly status?: Status;
  });

/**
 * Headers of a response, where an array gives a header several times.
 *
 * @category Application
 */
export type ResponseHeaders = Readonly<Record<string, string | readonly string[]>>;

/**
 * The application as a {@linkcode Context} needs it.
 *
 * @category Application
 */
export interface ContextHost {
  /** Makes the response for an error. */
  errorResponse(error: unknown, context: Context): Promise<Response>;
  /** Takes an error that can no longer become a response, as the response has begun. */
  reportError(error: unknown, context: Context): void;
  /** Makes the "not found" response. @default {404 as plain text} */
  notFoundResponse?(context: Context): Response | Promise<Response>;
  /** Signs the value of a cookie. */
  signCookie?(name: string, value: string): string;
  /** The value of a signed cookie; `undefined` if its signature is invalid. */
  verifyCookie?(name: string, signed: string): string | undefined;
}

/**
 * The result of a middleware: the response, or nothing if it awaited `next()` and the response is to
 * stay as it is.
 *
 * @category Application
 */
export type MiddlewareResult = Response | void | Promise<Response | void>;

/**
 * Runs the rest of the chain and resolves to this request's copy of its response.
 * May be called once.
 *
 * @category Application
 */
export type Next = () => Promise<Response>;

/**
 * A layer around the handlers below it. It may respond by itself, or await `next()` and return that
 * response, another one, or nothing, which keeps {@linkcode Context.res}.
 *
 * @category Application
 */
export type Middleware<
  // Middleware that does not care about variables fits every application.
  // deno-lint-ignore no-explicit-any
  Variables extends object = any,
> = (
  // deno-lint-ignore no-explicit-any
  context: Context<any, Variables>,
  next: Next,
) => MiddlewareResult;

/**
 * A middleware that sets variables and reads none, so it fits every application. The handlers behind
 * it know their types, unless the application declares variables of the same names.
 *
 * @category Application
 */
export type MiddlewareWith<Provided> =
  & Middleware
  & {
    readonly [
      // The marks are optional and differ by name, so that any middleware can be assigned to any other.
      Name in keyof Provided & string as `~sets ${Name}`
    ]?: Provided[Name];
  };

/**
 * The function that responds to a route's requests, after any middleware.
 *
 * @category Application
 */
export type RouteHandler<
  // deno-lint-ignore no-explicit-any
  PathParameters = any,
  // deno-lint-ignore no-explicit-any
  Variables extends object = any,
> = (context: Context<PathParameters, Variables>) => Response | Promise<Response>;

/**
 * A JSON response whose status the type checker knows. The mark is optional, so that responses of
 * different statuses can be assigned to each other but stay apart in a union.
 *
 * @category Application
 */
export type StatusResponse<Value, Status extends number> = number extends Status
  ? JsonResponse<Value>
  : JsonResponse<Value> & { readonly [Mark in `~${Status}`]?: true };

/**
 * A response that is not JSON. Unlike `Response`, it does not absorb the JSON responses in a union.
 *
 * @category Application
 */
export interface PlainResponse extends Response {
  /** Exists for the type checker only. */
  readonly "~plain"?: true;
}

/**
 * The variables that the package's middleware sets.
 *
 * @internal
 */
type BuiltInVariable =
  | "jwt"
  | "jwtPayload"
  | "language"
  | "requestId"
  | "session"
  | "span"
  | "timing"
  | "token"
  | "username";

/** A content type, and the same as what the platform makes a response of fastest. */
interface ContentType {
  readonly type: string;
  readonly init: ResponseInit;
}

function contentType(type: string): ContentType {
  return { type, init: { headers: { "content-type": type } } };
}

function typed(body: BodyInit | null, status: number, { init }: ContentType): Response {
  const response = new Response(body, status === 200 ? init : { status, headers: init.headers! });
  // Deno's `clone()` loses the type until the headers have been looked at.
  void response.headers;
  return response;
}

const TEXT = contentType(IMPLICIT_TYPE);
const HTML = contentType("text/html; charset=utf-8");
const JSON_TYPE = contentType("application/json");

/** Loaded with the first file that is sent. */
let files: typeof import("./static/answer_with_file.ts") | undefined;

/** Throws only when a binding is read, since Hono's middleware tests for names with `in`. */
const NO_BINDINGS: Bindings = new Proxy(Object.freeze({}), {
  get() {
    throw new TypeError("Cannot use c.env: this host has none; use Deno.env.get() or process.env");
  },
});

/**
 * One request on its way through an {@linkcode App}: the request, its path parameters, the
 * variables set by middleware, and helpers that build responses. Its methods are bound, so a handler
 * may destructure it.
 *
 * @example Usage
 * ```ts
 * import { App } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.get("/users/:id", (c) => {
 *   c.header("cache-control", "no-store");
 *   return c.json({ id: c.param("id"), page: c.query("page", "1") });
 * });
 *
 * const response = await app.request("/users/7?page=2");
 * assertEquals(await response.json(), { id: "7", page: "2" });
 * assertEquals(response.headers.get("cache-control"), "no-store");
 * ```
 *
 * @typeParam PathParameters The parameters that the route's pattern captures.
 * @typeParam Variables The variables that middleware sets.
 *
 * @category Start here
 */
export class Context<
  // deno-lint-ignore no-explicit-any
  PathParameters = any,
  // deno-lint-ignore no-explicit-any
  Variables extends object = any,
> {
  readonly #host: ContextHost;
  #request: Request;
  readonly #response: ResponseState;
  #variables: Partial<Variables> | undefined;
  #search: URLSearchParams | undefined;
  #url: URL | undefined;
  #cookies: Map<string, string> | undefined;
  #deadline: Deadline | undefined;
  #disconnect: DisconnectWatch | undefined;
  /** Stops the producers of a `HEAD` request, whose client never leaves their body. */
  #headEnd: AbortController | undefined;
  #status = 200;
  #failure: { readonly error: unknown } | undefined;

  /** The connection that the request came over. */
  readonly info: ConnectionInfo;
  /** The raw path: percent-encoded, without the query. */
  readonly path: string;
  /** The decoded parameters that the route captured. */
  readonly params: PathParameters;
  /** The pattern of the route, or `undefined` where none matched: a label for metrics. */
  readonly pattern: string | undefined;
  /**
   * Writes the JSON while the handler of a strict route runs.
   *
   * @internal
   */
  declaredJson: DeclaredJson | undefined;

  /** Made by {@linkcode App.fetch}. If you omit `path`, it is taken from the request. */
  constructor(
    host: ContextHost,
    request: Request,
    info: ConnectionInfo,
    params: PathParameters,
    pattern: string | undefined,
    path: string = pathOf(request.url),
  ) {
    this.#host = host;
    this.#request = request;
    this.#response = new ResponseState(request);
    this.info = info;
    this.path = path;
    this.params = params;
    this.pattern = pattern;
  }

  /**
   * The platform's `Request`, which also has Hono's `param()`, `query()`, `header()` and the like.
   *
   * Its body can be read more than once. To pass it on after reading, use `c.req.clone()`.
   */
  get req(): AppRequest<PathParameters, Variables> {
    return linkRequest(forOthers(this.#request), this);
  }

  /** Middleware replaces the request here, e.g. to put a limit on its body. */
  set req(request: Request) {
    const { method } = request;
    if (method === "GET") markReplacement(request, this.#request);
    markCopy(request, this.#request);
    this.#request = method === "GET" || method === "HEAD"
      ? request
      : markCopy(asLazyRequest(request), request);
    this.#response.request = this.#request;
    this.#search = undefined;
    this.#url = undefined;
    this.#cookies = undefined;
  }

  /**
   * The request for this package's own reading. Unlike `req`, it never builds the platform's request,
   * so it must not reach `fetch()` or other people's code.
   *
   * @internal
   */
  get lazyReq(): AppRequest<PathParameters> {
    return linkRequest(this.#request, this);
  }

  /** The method of the request. */
  get method(): string {
    return this.#request.method;
  }

  /** The URL of the request, parsed on first use. */
  get url(): URL {
    return this.#url ??= new URL(this.#request.url);
  }

  /**
   * The response, once there is one: what `next()` resolved to. Until then it is an empty
   * placeholder. Setting a header on the placeholder has the same effect as
   * {@linkcode Context.header}, and reading its `status` or `ok` throws a `TypeError`. That is also
   * so after `next()` has rejected.
   */
  get res(): Response {
    return this.#response.current();
  }

  set res(response: Response | undefined) {
    this.#response.assign(response);
  }

  /**
   * The host's second argument to `fetch()`, such as the bindings of a Cloudflare Worker.
   *
   * If there is none, as under `serve()` and `Deno.serve()`, reading a binding throws a `TypeError`.
   */
  get env(): Bindings {
    return this.info.env ?? NO_BINDINGS;
  }

  set env(value: Bindings) {
    Object.defineProperty(this, "env", { value, writable: true });
  }

  /**
   * The host's third argument to `fetch()`, as Cloudflare Workers have it.
   *
   * @throws {TypeError} If there is none.
   */
  get executionCtx(): Required<ExecutionContext> {
    const { executionCtx } = this.info;
    if (executionCtx !== undefined) return executionCtx as Required<ExecutionContext>;
    throw new TypeError(
      "Cannot use c.executionCtx: this host has none; write c.waitUntil(), " +
        "or let the promise run on without waitUntil() and catch its errors",
    );
  }

  set executionCtx(value: ExecutionContext) {
    Object.defineProperty(this, "executionCtx", { value, writable: true });
  }

  /**
   * Lets work go on after the response, also on a host that would stop it there. Its failure is logged.
   * A graceful shutdown of `serve()` waits for it, within `shutdownTimeoutMs`.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const visits: string[] = [];
   * const app = new App().get("/", (c) => {
   *   c.waitUntil(Promise.resolve().then(() => visits.push(c.path)));
   *   return c.text("Hello");
   * });
   *
   * await app.request("/");
   * assertEquals(visits, ["/"]);
   * ```
   */
  waitUntil(work: Promise<unknown>): void {
    // `Promise.resolve()` would hide the class by which a server knows its own `close()`.
    const promise = work instanceof Promise ? work : Promise.resolve(work);
    const logged = promise.catch((error) => this.#host.reportError(error, this));
    this.#response.keepStreamsFor(logged);
    this.info.executionCtx?.waitUntil(logged);
    this.info.waitUntil?.(logged);
  }

  /**
   * {@linkcode Context.hasRes} under the name that Hono's middleware reads.
   *
   * @internal
   */
  get finalized(): boolean {
    return this.hasRes;
  }

  /**
   * The error that caused the response, as in an error handler.
   *
   * @throws {TypeError} If there is none. Unlike in Hono, `next()` rejects with an error, so code that
   * looks for it here would never see one.
   */
  get error(): unknown {
    if (this.#failure !== undefined) return this.#failure.error;
    throw new TypeError(
      "Cannot read c.error: next() rejects when a handler throws; write try { await next(); } catch (error) { … }, or wrap the middleware in fromHono()",
    );
  }

  /** A copy of all variables, by name. */
  get var(): Readonly<Variables> {
    return { ...this.#variables } as Variables;
  }

  /** Sets the status for the helpers that are given none, such as `c.json(value)`. */
  status(status: number): void {
    this.#status = status;
  }

  /** Whether there is a response to read. */
  get hasRes(): boolean {
    return this.#response.exists;
  }

  /**
   * A decoded parameter of the path. A missing optional one is `undefined`.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/users/:id", (c) => c.text(c.param("id")));
   *
   * const response = await app.request("/users/7");
   * assertEquals(await response.text(), "7");
   * ```
   */
  param<Name extends keyof PathParameters & string>(name: Name): PathParameters[Name] {
    const value = this.params[name];
    // The record inherits from Object, whose members are not parameters; none of them is a string.
    if (typeof value === "string") return value;
    const own = middlewareParams.get(this)?.[name];
    return (typeof own === "string" ? own : undefined) as PathParameters[Name];
  }

  /**
   * The first value of a query parameter, decoded, or `undefined`.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/search", (c) => c.json([c.query("q"), c.query("page", "1")]));
   *
   * const response = await app.request("/search?q=tea");
   * assertEquals(await response.json(), ["tea", "1"]);
   * ```
   */
  query(name: string): string | undefined;
  /** The first value of a query parameter, decoded, or the default. */
  query(name: string, defaultValue: string): string;
  query(name: string, defaultValue?: string): string | undefined {
    if (this.#search === undefined) {
      const value = plainQueryValue(this.#request.url, name);
      if (value !== false) return value ?? defaultValue;
    }

    const value = this.#searchParams().get(name);
    if (value !== null && mayBeDamaged(value)) this.#checkQuery(name);
    return value ?? defaultValue;
  }

  /**
   * A cookie of the request, decoded. A signed one is `undefined` if its signature is invalid.
   *
   * @throws {TypeError} If it is signed and the application has no `cookieKeys`.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.text(c.cookie("theme") ?? "light"));
   *
   * const response = await app.request("/", { headers: { cookie: "theme=dark" } });
   * assertEquals(await response.text(), "dark");
   * ```
   */
  cookie(name: string, options: Pick<CookieOptions, "prefix" | "signed"> = {}): string | undefined {
    this.#cookies ??= parseCookies(requestField(this.#request, "cookie") ?? "");
    return readCookie(this.#cookies, name, options, this, this.#host);
  }

  /**
   * Sets a cookie on the response, in place of an earlier one with the same name, domain and path. By
   * default it is `HttpOnly` and `SameSite=Lax`, and also `Secure` if the request came over HTTPS or
   * the name has a prefix such as `__Host-`.
   *
   * @throws {TypeError} If browsers would drop it: see {@linkcode formatCookie}.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => {
   *   c.setCookie("theme", "dark", { maxAgeSeconds: 60 });
   *   return c.text("Saved");
   * });
   *
   * const response = await app.request("/");
   * assertEquals(response.headers.get("set-cookie")?.includes("Max-Age=60"), true);
   * ```
   */
  setCookie(name: string, value: string, options: CookieOptions = {}): void {
    this.#response.setCookie(writeCookie(name, value, options, this, this.#host));
  }

  /**
   * Makes the browser forget a cookie; path, domain and prefix must be those that it was set with.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => {
   *   c.deleteCookie("theme");
   *   return c.text("Deleted");
   * });
   *
   * const response = await app.request("/");
   * assertEquals(response.headers.get("set-cookie")?.includes("Max-Age=0"), true);
   * ```
   */
  deleteCookie(name: string, options: CookieOptions = {}): void {
    this.setCookie(name, "", { ...options, signed: false, maxAgeSeconds: 0 });
  }

  /**
   * All values of a query parameter in their order, decoded.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.json(c.queries("tag")));
   *
   * const response = await app.request("/?tag=a&tag=b");
   * assertEquals(await response.json(), ["a", "b"]);
   * ```
   */
  queries(name: string): string[] {
    const values = this.#searchParams().getAll(name);
    if (values.some(mayBeDamaged)) this.#checkQuery(name);
    return values;
  }

  #checkQuery(name: string): void {
    checkQueryText(queryOf(this.#request.url), (sent) => sent === name);
  }

  #searchParams(): URLSearchParams {
    return this.#search ??= new URLSearchParams(queryOf(this.#request.url));
  }

  /**
   * A variable that earlier middleware set.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App<{ user: string }>();
   * app.use((c, next) => {
   *   c.set("user", "ada");
   *   return next();
   * });
   * app.get("/", (c) => c.text(c.get("user")));
   *
   * assertEquals(await (await app.request("/")).text(), "ada");
   * ```
   */
  get<Name extends keyof Variables>(name: Name): Variables[Name] {
    return this.#variables?.[name] as Variables[Name];
  }

  /** Replaces a variable of a built-in middleware, in an application that admits any variable. */
  set(name: string extends keyof Variables ? BuiltInVariable : never, value: unknown): void;
  /**
   * Sets a variable for this request. Later handlers see it, and so does earlier middleware once
   * its `next()` returns.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App<{ user: string }>();
   * app.use((c, next) => {
   *   c.set("user", "ada");
   *   return next();
   * });
   * app.get("/", (c) => c.text(c.get("user")));
   *
   * assertEquals(await (await app.request("/")).text(), "ada");
   * ```
   */
  set<Name extends keyof Variables>(name: Name, value: Variables[Name]): void;
  set<Name extends keyof Variables>(name: Name, value: Variables[Name]): void {
    // No prototype: a variable named "constructor" is unset until it is set.
    const variables = this.#variables ??= Object.create(null) as Partial<Variables>;
    variables[name] = value;
  }

  /**
   * Sets a header on the current or future response, even an error response. An existing header is
   * replaced (`"set"`), joined (`"append"` or `{ append: true }`) or kept (`"default"`). The value
   * `undefined` removes it.
   *
   * The later change wins: what a handler puts into its response beats what was set before, and a
   * middleware that sets a header after `next()` beats the handler. Fields that several layers
   * share (`Set-Cookie`, `Vary`, `Link`, `WWW-Authenticate` and the like) are always joined. An
   * error response omits the headers that describe a body or allow caching.
   *
   * @throws {TypeError} If the name or the value is not allowed in a header, at the latest when the
   * response is made.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => {
   *   c.header("cache-control", "no-store");
   *   return c.text("Hello");
   * });
   *
   * const response = await app.request("/");
   * assertEquals(response.headers.get("cache-control"), "no-store");
   * ```
   */
  header(
    name: string,
    value: string | undefined,
    mode: HeaderMode | { append?: boolean } = "set",
  ): void {
    if (typeof mode === "object") mode = mode.append ? "append" : "set";
    this.#response.setHeader(name, value, mode);
  }

  /**
   * A response without a body.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.body(null, 204));
   *
   * const response = await app.request("/");
   * assertEquals(response.status, 204);
   * ```
   */
  body(body: null, status?: StatusOrInit, headers?: ResponseHeaders): PlainResponse;
  /** A response with any body. */
  body(
    body: BodyInit | Uint8Array | null,
    status?: StatusOrInit,
    headers?: ResponseHeaders,
  ): Response;
  body(
    body: BodyInit | Uint8Array | null,
    status?: StatusOrInit,
    headers?: ResponseHeaders,
  ): Response {
    if (body instanceof ReadableStream) body = bindUnlessNative(body);
    return this.#answer(body as BodyInit | null, status, undefined, headers);
  }

  /**
   * {@linkcode Context.body} under the name that Hono's middleware calls.
   *
   * @internal
   */
  newResponse(body: BodyInit | null, status?: StatusOrInit, headers?: ResponseHeaders): Response {
    return this.body(body, status, headers);
  }

  /**
   * Makes the browser save the response as a file of this name, which may be in any script; see
   * {@linkcode contentDisposition}.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => {
   *   c.attachment("a.csv");
   *   return c.text("id\n1\n");
   * });
   *
   * const response = await app.request("/");
   * assertEquals(response.headers.get("content-disposition"), 'attachment; filename="a.csv"');
   * ```
   */
  attachment(filename?: string): void {
    this.header("content-disposition", contentDisposition("attachment", filename));
  }

  /**
   * A response of plain text.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.text("Queued", 202));
   *
   * const response = await app.request("/");
   * assertEquals([response.status, await response.text()], [202, "Queued"]);
   * ```
   */
  text(
    text: string,
    status?: StatusOrInit,
    headers?: ResponseHeaders,
  ): PlainResponse {
    status ??= this.#status;
    if (status === 200 && headers === undefined && HAS_IMPLICIT_TYPE) {
      return this.#standIn(text, status, TEXT) ?? new Response(text);
    }
    return this.#answer(text, status, TEXT, headers);
  }

  /**
   * A response of HTML. The text is sent as it is: it is not escaped.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.html("<h1>Hello</h1>"));
   *
   * const response = await app.request("/");
   * assertEquals(await response.text(), "<h1>Hello</h1>");
   * ```
   */
  html(html: string, status?: StatusOrInit, headers?: ResponseHeaders): PlainResponse;
  /**
   * A response of a JSX element, groundwork's or Hono's. It is a promise if a component is async.
   *
   * @throws {TypeError} If the value would be sent as `[object Object]`, as Preact's elements would,
   * or if it is an array of elements.
   */
  html(
    page: string | { [Symbol.toStringTag]: "JsxElement" } | { isEscaped: true } | Promise<object>,
    status?: StatusOrInit,
    headers?: ResponseHeaders,
  ): PlainResponse | Promise<PlainResponse>;
  /**
   * A response of HTML. This repeats the first overload, since `Parameters` and `ReturnType` read
   * the last.
   */
  html(html: string, status?: StatusOrInit, headers?: ResponseHeaders): PlainResponse;
  html(
    page: unknown,
    status?: StatusOrInit,
    headers?: ResponseHeaders,
  ): PlainResponse | Promise<PlainResponse> {
    const html = typeof page === "string" ? page : renderPage(page);
    return html instanceof Promise
      ? html.then((text) => this.#answer(text, status, HTML, headers))
      : this.#answer(html, status, HTML, headers);
  }

  /**
   * A response of JSON. A `bigint` becomes a string of digits, and a `Uint8Array` Base64.
   *
   * @throws {TypeError} If the value has no JSON form (`undefined`, a function, a cycle).
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.json({ id: 7n }, 201));
   *
   * const response = await app.request("/");
   * assertEquals([response.status, await response.json()], [201, { id: "7" }]);
   * ```
   */
  json<Value>(
    value: Value,
    status?: undefined,
    headers?: ResponseHeaders,
  ): StatusResponse<Value, 200>;
  /** A response of JSON with a status, by which a {@linkcode client} tells it from the others. */
  json<Value, Status extends number = number>(
    value: Value,
    status?: StatusOrInit<Status>,
    headers?: ResponseHeaders,
  ): StatusResponse<Value, Status>;
  json<Value>(
    value: Value,
    status?: StatusOrInit,
    headers?: ResponseHeaders,
  ): JsonResponse<Value> {
    const { declaredJson } = this;
    const declared = declaredJson?.write(value, status ?? this.#status);
    const text = declared ?? jsonText(value);
    if (text === undefined) throw new TypeError("Cannot answer with JSON: the value has none");

    const response = this.#answer(text, status, JSON_TYPE, headers);
    if (declared !== undefined) {
      if (headers !== undefined) fieldsOf(response).delete("content-length");
      declaredJson!.response = response;
    } else if (declaredJson !== undefined) declaredJson.whole = { response, value };
    return response as JsonResponse<Value>;
  }

  /** The application's "not found" response; see {@linkcode App.notFound}. */
  async notFound(): Promise<PlainResponse> {
    return await this.#host.notFoundResponse?.(this) ?? this.text("Not Found", 404);
  }

  /**
   * Redirects the client, by default with 302. The location is sent as it is: one that comes
   * from the request must be checked, or this is an open redirect.
   *
   * @throws {RangeError} If the status is not 301, 302, 303, 307 or 308.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/old", (c) => c.redirect("/new", 301));
   *
   * const response = await app.request("/old");
   * assertEquals(response.headers.get("location"), "/new");
   * ```
   */
  redirect(location: string | URL, status: 301 | 302 | 303 | 307 | 308 = 302): Response {
    if (![301, 302, 303, 307, 308].includes(status)) {
      throw new RangeError(`Cannot redirect with status ${status}`);
    }
    return this.#answer(null, status, undefined, {
      location: encodeLocation(String(location)),
    });
  }

  /**
   * A response whose body is streamed from a stream, an async iterable, or a function that
   * writes. The source starts when the client reads, pauses while the client is slow, and stops
   * when the client disconnects. A failure breaks the connection and goes to the log.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => {
   *   return c.stream(async (writer) => {
   *     for (const line of ["a\n", "b\n"]) await writer.write(line);
   *   });
   * });
   *
   * const response = await app.request("/");
   * assertEquals(await response.text(), "a\nb\n");
   * ```
   */
  stream(source: StreamSource, status: number = this.#status, headers?: HeaderRecord): Response {
    return this.body(streamedBody(source, this.#exchange()), status, headers);
  }

  /**
   * A response of server-sent events, from an async iterable or a function that sends. Backpressure,
   * a client that leaves, and failures are treated as in {@linkcode stream}. A comment keeps a
   * silent stream open. When the server shuts down the stream ends, and the client connects again.
   *
   * @example Usage
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/ticks", (c) =>
   *   c.sse(async (stream) => {
   *     for (let tick = 1; tick <= 2; tick++) await stream.send({ event: "tick", data: tick });
   *   }));
   *
   * const response = await app.request("/ticks");
   * assertEquals(await response.text(), "event: tick\ndata: 1\n\nevent: tick\ndata: 2\n\n");
   * ```
   */
  sse(
    source: AsyncIterable<SseEvent> | ((stream: SseStream) => void | Promise<void>),
    options: SseOptions = {},
  ): Response {
    return eventResponse(source, options, this.#exchange(), this.#response.chosen("content-type"));
  }

  /**
   * Answers with a file; see {@linkcode serveFile}. `path` is a file system path, not a URL path.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const path = await Deno.makeTempFile({ suffix: ".txt" });
   * await Deno.writeTextFile(path, "Terms");
   * const app = new App().get("/terms", (c) => c.file(path));
   *
   * assertEquals(await (await app.request("/terms")).text(), "Terms");
   * await Deno.remove(path);
   * ```
   */
  async file(path: string, options?: ServeFileOptions): Promise<Response> {
    const request = this.#request;
    files ??= await importOutsideContext(() => import("./static/answer_with_file.ts"));
    const response = await files.answerWithFile(request, path, options);

    for (const name of ["content-type", "cache-control"]) {
      const value = response.ok ? this.#response.chosen(name) : undefined;
      if (value !== undefined) response.headers.set(name, value);
    }
    return response;
  }

  /**
   * Aborted when the client is gone, or the deadline has passed. Hand it to everything that is
   * awaited on the request's behalf.
   *
   * `Deno.serve` warns once about its own signal, unless you pass `--unstable-no-legacy-abort`.
   */
  get signal(): AbortSignal {
    const signal = this.#clientSignal();
    return this.#deadline === undefined ? signal : this.#deadline.signalWith(signal);
  }

  #clientSignal(): AbortSignal {
    if (isOfDenoServe(this.info)) this.#disconnect ??= new DisconnectWatch();
    return this.#disconnect?.signalOf(this.#request) ?? this.#request.signal;
  }

  /**
   * Lets middleware see the final response. Returns false if that has been handed over.
   *
   * @internal
   */
  [WATCH](watcher: ResponseWatcher): boolean {
    return this.#response.watch(watcher);
  }

  /**
   * Tells the watchers of an error, before middleware can catch it.
   *
   * @internal
   */
  [NOTE_ERROR](error: unknown): void {
    this.#response.noteError(error);
  }

  /**
   * Gives the final response to the next watcher, if one is left; the application calls it.
   *
   * @internal
   */
  [CALL_WATCHER](response: Response): Promise<Response> | undefined {
    return this.#response.callWatcher(response);
  }

  /**
   * Returns the final response in the form to send; the application calls it.
   *
   * @internal
   */
  [HAND_OVER](response: Response): Response {
    const handedOver = this.#response.handOver(response);
    const final = this.#disconnect?.watch(handedOver) ?? handedOver;
    if (mayHaveStream(final)) this.#response.cancelIfDropped(final, this.info);
    return final;
  }

  /**
   * Stops all streams, for a response that has none of them; the application calls it.
   *
   * @internal
   */
  [END_BODIES](response: Response): Response {
    this.#headEnd?.abort(new DOMException("The response to HEAD has no body", "AbortError"));
    return this.#response.dropOthers(response);
  }

  /** When the response is due, in epoch milliseconds, or `undefined`. */
  get deadline(): number | undefined {
    return this.#deadline?.atMs;
  }

  /**
   * Gives the handlers below at most `timeoutMs` from now, and aborts {@linkcode signal} with a
   * `TimeoutError` when it has passed. A later call can only shorten the deadline. It is cleared
   * once there is a response, so it does not interrupt a streamed body. Read `signal` after this
   * call.
   */
  setDeadline(timeoutMs: number): void {
    this.#deadline = closerDeadline(this.#deadline, timeoutMs);
  }

  /**
   * Ends the deadline; the application calls it when there is a response.
   *
   * @internal
   */
  [CLEAR_DEADLINE](): void {
    this.#deadline?.clear();
  }

  /** Makes the response that the application gives for an error, as if nothing had caught it. */
  errorResponse(error: unknown): Promise<Response> {
    // Middleware has made this error's response already, and has thrown the error again.
    const isAnswered = this.#failure !== undefined && this.#failure.error === error && this.hasRes;
    if (isAnswered) return Promise.resolve(this.res);

    this.#response.discard(error);
    this.#failure = { error };
    return this.#host.errorResponse(error, this);
  }

  /**
   * Makes a copy of a response the current one, with the headers that were set on the context.
   *
   * @internal
   */
  [ACCEPT](response: Response): Response {
    return this.#response.accept(response);
  }

  /**
   * Forgets a response, if it is the current one, since a middleware has failed on its way out.
   *
   * @internal
   */
  [DROP](response: Response): void {
    this.#response.drop(response);
  }

  /**
   * Notes that a middleware runs, so that the response will be copied.
   *
   * @internal
   */
  [DESCEND](): void {
    this.#response.expectCopies();
  }

  #exchange(): Exchange {
    const signal = this.#clientSignal();
    if (this.method === "HEAD") this.#headEnd ??= boundAbortController();
    return {
      request: this.#request,
      info: this.info,
      signal: this.#headEnd ? AbortSignal.any([signal, this.#headEnd.signal]) : signal,
      report: (error) => this.#host.reportError(error, this),
    };
  }

  /** Sets headers one by one: a response that is made with several costs ten times as much. */
  #answer(
    body: BodyInit | null,
    given: StatusOrInit | undefined,
    contentType: ContentType | undefined,
    extra: ResponseHeaders | undefined,
  ): Response {
    const status = given ?? this.#status;
    if (typeof status === "object") return this.#answerWith(body, status, contentType, extra);
    let response: Response;
    const chosenType = contentType === undefined
      ? undefined
      : this.#response.chosen("content-type");
    if (chosenType !== undefined) {
      response = this.#standIn(body, status, contentType!) ?? new Response(body, { status });
      fieldsOf(response).set("content-type", chosenType);
    } else if (contentType === undefined) {
      response = new Response(body, { status });
    } else {
      response = this.#standIn(body, status, contentType) ?? typed(body, status, contentType);
    }
    if (extra !== undefined) this.#setAll(fieldsOf(response), extra);
    return response;
  }

  /** A cheaper response, where the server knows it or will get the platform's own in its place. */
  #standIn(body: BodyInit | null, status: number, { type }: ContentType): Response | undefined {
    if (!this.#response.takesStandIns || typeof body !== "string") return undefined;
    return TextResponse.of(body, status, type);
  }

  #answerWith(
    body: BodyInit | null,
    init: ResponseInit,
    contentType: ContentType | undefined,
    extra: ResponseHeaders | undefined,
  ): Response {
    const { status = this.#status, statusText = "" } = init;
    const headers = new Headers(init.headers);
    const isResponse = init instanceof Response;
    // Its body may be the one that is sent.
    if (isResponse) takeBody(init);
    // A response that is given as the options describes its own body, not this one.
    if (contentType && (isResponse || !headers.has("content-type"))) {
      headers.set("content-type", this.#response.chosen("content-type") ?? contentType.type);
      if (isResponse) headers.delete("content-length");
    }
    if (extra !== undefined) this.#setAll(headers, extra);

    const standIn = statusText === "" && contentType && this.#standIn(body, status, contentType);
    if (!standIn || !headers.has("content-type")) {
      return new Response(body, { status, statusText, headers });
    }
    const fields = fieldsOf(standIn);
    fields.delete("content-type");
    for (const [name, value] of headers) fields.append(name, value);
    return standIn;
  }

  #setAll(headers: Fields, values: ResponseHeaders): void {
    for (const name of Object.keys(values)) {
      const value = values[name]!;
      if (!Array.isArray(value)) {
        headers.set(name, value as string);
        continue;
      }
      if (value.length === 0) this.#response.unstage(name);
      headers.delete(name);
      for (const item of value) headers.append(name, item);
    }
  }
}

// Methods are bound when they are read, so `({ json }) => json(…)` works. Fields with arrow
// functions would cost each request a closure for every method.
const { prototype } = Context;
for (const name of Object.getOwnPropertyNames(prototype)) {
  const method = Object.getOwnPropertyDescriptor(prototype, name)!.value;
  if (!method || method === Context) continue;
  Object.defineProperty(prototype, name, {
    get() {
      return method.bind(this);
    },
    set(value) {
      Object.defineProperty(this, name, { value, writable: true, configurable: true });
    },
  });
}

/** Bun adds the implicit type only when it sends the response, too late for middleware such as `compress()`. */
const HAS_IMPLICIT_TYPE = !("Bun" in globalThis);

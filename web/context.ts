import { isForeign, ownResponse } from "./response/decoded_response.ts";
import { addValue, type Fields, isSharedField } from "./request/headers.ts";
import { type DeclaredJson, jsonText } from "./response/json_text.ts";
import { encodeLocation, pathOf, plainQueryValue, queryOf } from "./routing/path.ts";
import { linkRequest, middlewareParams } from "./request/request_members.ts";
import type { AppRequest } from "./request/app_request.ts";
import type { StreamSource } from "./response/body_writer.ts";
import type { CookieOptions } from "./cookies.ts";
import type { Deadline } from "./features/deadline.ts";
import {
  type ClientWatch,
  type Exchange,
  type Features,
  handMadeFeatures,
  lacks,
  type StagedHeader,
} from "./features/features.ts";
import type { Bindings, ConnectionInfo, ExecutionContext } from "./handler.ts";
import { takeBody } from "../_internal/net/take_body.ts";
import { forOthers } from "../_internal/net/request_stand_in.ts";
import { keepBody } from "./request/kept_body.ts";
import { fieldsOf, TAKES_TEXT, TextResponse } from "./response/text_response.ts";
import type { SseEvent, SseOptions, SseStream } from "./sse.ts";
import type { ServeFileOptions } from "./static/types.ts";
import { type Guarded, markCopy, UPGRADE_GUARD } from "../_internal/net/request_copies.ts";
import { renderPage } from "./response/render_page.ts";
import { copyResponse } from "./response/copy_response.ts";
import { bindUnlessNative } from "./request/bound_stream.ts";
import type { JsonResponse } from "./response/types.ts";

export type { JsonResponse } from "./response/types.ts";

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
 * How {@linkcode Context.header} treats a header that is already set.
 *
 * @category Application
 */
export type HeaderMode = "set" | "append" | "default";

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
  // Deno's `clone()` loses a type that was given in an object, but not in a list.
  return { type, init: { headers: [["content-type", type]] } };
}

/** As the platform writes it, for a response without headers of its own is the cheapest there is. */
function typed(body: BodyInit | null, status: number, { type, init }: ContentType): Response {
  if (status === 200) return new Response(body, init);
  const response = new Response(body, { status });
  response.headers.set("content-type", type);
  return response;
}

const TEXT = contentType("text/plain;charset=UTF-8");
const HTML = contentType("text/html; charset=utf-8");
const JSON_TYPE = contentType("application/json");

/**
 * The request whose cookies each response has. A middleware may keep what `next()` gave it, and
 * return that to other users after an outer layer has added a session.
 */
const cookieOwners = new WeakMap<Response, object>();

/** Throws only when a binding is read, since Hono's middleware tests for names with `in`. */
const NO_BINDINGS: Bindings = new Proxy(Object.freeze({}), {
  get() {
    throw new TypeError("Cannot use c.env: this host has none; use Deno.env.get() or process.env");
  },
});

/**
 * One request on its way through an {@linkcode App}: the request, its path parameters, the
 * variables set by middleware, and helpers that build responses.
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
  /** This request's own copy of the response, unless it needed none and has been handed over. */
  #response: Response | undefined;
  /** The value of `c.res = …`, which its maker may change until the response is next needed. */
  #assigned: Response | undefined;
  #isHandedOver = false;
  #draft: Response | undefined;
  /** All headers that were set on the context, in order: each response in turn gets them. */
  #staged: StagedHeader[] | undefined;
  /** The response that `#response` is a copy of. */
  #copied: Response | undefined;
  #variables: Partial<Variables> | undefined;
  #search: URLSearchParams | undefined;
  #url: URL | undefined;
  #cookies: Map<string, string> | undefined;
  #deadline: Deadline | undefined;
  #disconnect: ClientWatch | undefined;
  /** Stands for this request in `cookieOwners`, which must not keep the request alive. */
  #identity: object | undefined;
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
   * The optional parts that this request has.
   *
   * @internal
   */
  features: Features;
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
    features: Features = handMadeFeatures,
  ) {
    this.features = features;
    this.#host = host;
    this.#request = request;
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
  get req(): AppRequest<PathParameters> {
    return linkRequest(forOthers(this.#request), this);
  }

  /** Middleware replaces the request here, e.g. to put a limit on its body. */
  set req(request: Request) {
    const { method } = request;
    if (method === "GET") this.features.markReplacement?.(request, this.#request);
    markCopy(request, this.#request);
    this.#request = method === "GET" || method === "HEAD"
      ? request
      : markCopy((this.features.keepBody ?? keepBody)(request), request);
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
   * {@linkcode Context.header}.
   */
  get res(): Response {
    this.#takeAssigned();
    return this.#response ?? (this.#draft ??= new Response());
  }

  set res(response: Response | undefined) {
    this.#takeAssigned();
    if (response === undefined) {
      this.#response = this.#copied = undefined;
      return;
    }
    // A 304 has the fields of the response that it stands for: RFC 9110, section 15.4.5.
    if (response.status === 304 && this.#response !== undefined && response !== this.#response) {
      const fields = stagedOf(this.#response).filter(({ name }) =>
        name === "content-location" || !describesBody(name)
      );
      response = withHeaders(copyResponse(response), fields, setEarly);
    }
    this.#takeDraft();
    this.#assigned = response;
  }

  #takeAssigned(): void {
    if (this.#assigned !== undefined) this.accept(this.#assigned);
  }

  /** Treats the headers of the draft as set on the context. */
  #takeDraft(): void {
    if (this.#draft === undefined) return;
    const fields = stagedOf(this.#draft);
    this.#draft = undefined;
    for (const { name, value } of fields) this.header(name, value);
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
      "Cannot read c.error: next() rejects when a handler throws; write try { await next(); } catch (error) { … }",
    );
  }

  /** A copy of all variables, by name. */
  get var(): Readonly<Variables> {
    return { ...this.#variables } as Variables;
  }

  /** Sets the status for the helpers that are given none, such as `c.json(value)`. */
  status(status: number): void {
    bound(this).#status = status;
  }

  /** Whether there is a response to read. */
  get hasRes(): boolean {
    return this.#response !== undefined || this.#assigned !== undefined;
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
    return this.#searchParams().get(name) ?? defaultValue;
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
    const jar = this.features.cookies ?? lacks("c.cookie()", "cookies");
    this.#cookies ??= jar.parse(this.#request);
    return jar.read(this.#cookies, name, options, this.#host);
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
    const jar = this.features.cookies ?? lacks("c.setCookie()", "cookies");
    const cookie = jar.format(name, value, options, this, this.#host);

    this.#takeAssigned();
    const stays = jar.staysBeside(cookie);
    this.#staged = this.#staged?.filter(stays);
    this.#change(jar.headersOf(this.#response).filter(stays), "set-cookie");
    this.header("set-cookie", cookie, "append");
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
    return this.#searchParams().getAll(name);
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
    return bound(this).#variables?.[name] as Variables[Name];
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
    const variables = bound(this).#variables ??= Object.create(null) as Partial<Variables>;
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
    bound(this).#takeDraft();
    this.#takeAssigned();
    if (value === undefined) {
      this.#unstage(name);
      return this.#change([], name);
    }
    if (typeof mode === "object") mode = mode.append ? "append" : "set";
    if (mode === "set" && this.#staged !== undefined && !isSharedField(name)) this.#unstage(name);

    const header = { name, value, mode };
    (this.#staged ??= []).push(header);
    this.#change([header]);
  }

  /** Removes a header from the response, if there is one yet, and then puts others on it. */
  #change(added: readonly StagedHeader[], removed?: string): void {
    const response = this.#response;
    if (response === undefined || this.#isHandedOver) return;
    this.#response = withHeaders(response, added, setLate, removed);
    if (this.#response !== response) this.#copied = response;
    this.#noteCookies(added);
  }

  #noteCookies(added: readonly StagedHeader[]): void {
    if (added.some(isCookie)) cookieOwners.set(this.#response!, this.#identity ??= {});
  }

  /** Forgets the values that were set for a header. */
  #unstage(name: string): void {
    const isSame = (header: StagedHeader) =>
      header.name.length === name.length && header.name.toLowerCase() === name.toLowerCase();
    if (this.#staged?.some(isSame)) this.#staged = this.#staged.filter((header) => !isSame(header));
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
    return bound(this).#answer(body as BodyInit | null, status, undefined, headers);
  }

  /**
   * {@linkcode Context.body} under the name that Hono's middleware calls.
   *
   * @internal
   */
  newResponse(body: BodyInit | null, status?: StatusOrInit, headers?: ResponseHeaders): Response {
    return bound(this).body(body, status, headers);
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
    const disposition = this.features.contentDisposition ?? lacks("c.attachment()", "streaming");
    this.header("content-disposition", disposition("attachment", filename));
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
    // This much needs no context, so it also works for `({ text }) => text("…")`.
    status ??= this === undefined ? 200 : this.#status;
    if (status === 200 && headers === undefined && HAS_IMPLICIT_TYPE) {
      const standIn = this === undefined ? undefined : this.#standIn(text, status, TEXT);
      return standIn ?? new Response(text);
    }
    return bound(this).#answer(text, status, TEXT, headers);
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
    const context = bound(this);
    const html = typeof page === "string" ? page : renderPage(page, context.features.renderHono);
    return html instanceof Promise
      ? html.then((text) => context.#answer(text, status, HTML, headers))
      : context.#answer(html, status, HTML, headers);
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
    const { declaredJson } = bound(this);
    const declared = declaredJson?.write(value, status ?? this.#status);
    const text = declared ?? jsonText(value);
    if (text === undefined) throw new TypeError("Cannot answer with JSON: the value has none");

    const response = this.#answer(text, status, JSON_TYPE, headers);
    if (declared !== undefined) {
      if (headers !== undefined) fieldsOf(response).delete("content-length");
      declaredJson!.response = response;
    }
    return response as JsonResponse<Value>;
  }

  /** The application's "not found" response; see {@linkcode App.notFound}. */
  async notFound(): Promise<PlainResponse> {
    return await bound(this).#host.notFoundResponse?.(this) ?? this.text("Not Found", 404);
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
    return bound(this).#answer(null, status, undefined, {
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
    const stream = this.features.stream ?? lacks("c.stream()", "streaming");
    return this.body(stream(source, this.#exchange()), status, headers);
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
    const sse = this.features.sse ?? lacks("c.sse()", "streaming");
    return sse(source, options, this.#exchange());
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
    const send = this.features.file ?? lacks("c.file()");
    return await send(path, options, this.#exchange());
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
    this.#disconnect ??= this.features.watchDisconnect?.(this.info);
    return this.#disconnect?.signalOf(this.#request) ?? this.#request.signal;
  }

  /**
   * Returns the final response in the form to send; the application calls it.
   *
   * @internal
   */
  handOver(response: Response): Response {
    const needsCopy = this.#staged !== undefined || this.#draft !== undefined || this.hasRes ||
      this.method === "HEAD" || isForeign(response) || cookieOwners.has(response);
    let final = needsCopy ? this.accept(response) : response;
    // Another application may pass this one on, cookies included.
    if (this.#identity !== undefined) {
      final = copyResponse(final);
      cookieOwners.delete(final);
    }

    this.#response = final;
    this.#isHandedOver = true;
    return this.#disconnect === undefined ? final : this.#disconnect.watch(final);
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
    const closer = this.features.closerDeadline ?? lacks("c.setDeadline()", "timeout");
    this.#deadline = closer(this.#deadline, timeoutMs);
  }

  /** Ends the deadline; the application calls it when there is a response. */
  clearDeadline(): void {
    this.#deadline?.clear();
  }

  /** Makes the response that the application gives for an error, as if nothing had caught it. */
  errorResponse(error: unknown): Promise<Response> {
    this.#takeDraft();
    // The response that an outer layer may have had is void, but not what the layers had set.
    this.#response = this.#copied = this.#assigned = undefined;
    this.#staged = this.#staged?.filter(fitsError);
    this.#failure = { error };
    return this.#host.errorResponse(error, this);
  }

  /** Makes a copy of a response the current one, with the headers that were set on the context. */
  accept(response: Response): Response {
    this.#assigned = undefined;
    this.#takeDraft();
    const before = this.#response;
    if (response === before) return response;
    (this.#request as Guarded)[UPGRADE_GUARD]?.note(response);
    // A layer that kept the original: the copy has all that was set since.
    if (before !== undefined && response === this.#copied) return before;

    const copy = copyResponse(response);
    const owner = cookieOwners.get(response);
    if (owner !== undefined && owner !== this.#identity) copy.headers.delete("set-cookie");
    this.#copied = response;
    if (this.#staged === undefined) return this.#response = copy;

    // One that takes another's place describes its own body.
    const staged = before === undefined
      ? this.#staged
      : this.#staged.filter(({ name }) => !describesBody(name));
    this.#response = withHeaders(copy, staged, setEarly);
    this.#noteCookies(staged);
    return this.#response;
  }

  /** The value that was set for a header, which overrides a helper's default. */
  #chosen(name: string): string | undefined {
    return this.#staged?.findLast((header) =>
      header.mode === "set" && header.name.toLowerCase() === name
    )?.value;
  }

  #exchange(): Exchange {
    return {
      request: this.#request,
      info: this.info,
      signal: () => this.#clientSignal(),
      chosen: (name) => this.#chosen(name),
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
    const chosenType = contentType === undefined ? undefined : this.#chosen("content-type");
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

  /** A cheaper response, where the server that has read the request knows it. */
  #standIn(body: BodyInit | null, status: number, { type }: ContentType): Response | undefined {
    const takesText = (this.#request as { [TAKES_TEXT]?: boolean })[TAKES_TEXT];
    return takesText && typeof body === "string" ? TextResponse.of(body, status, type) : undefined;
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
      headers.set("content-type", this.#chosen("content-type") ?? contentType.type);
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
      if (value.length === 0) this.#unstage(name);
      headers.delete(name);
      for (const item of value) headers.append(name, item);
    }
  }
}

/** Returns the context that a method was called on. Unlike Hono's, the methods cannot be taken off it. */
function bound<Self>(context: Self): Self {
  if (context !== undefined) return context;
  throw new TypeError(
    "Cannot call a method that was taken off its context: write (c) => c.json(…), not ({ json }) => json(…)",
  );
}

/** The type that the platform gives a response of text by itself: nobody chose it. */
const IMPLICIT_TYPE = TEXT.type;
/** Bun adds it only when it sends the response, too late for middleware such as `compress()`. */
const HAS_IMPLICIT_TYPE = !("Bun" in globalThis);

/** Puts a header on a response that was made after it was set: what the response has wins. */
function setEarly(headers: Fields, { name, value, mode }: StagedHeader): void {
  if (mode === "append" || isSharedField(name)) {
    if (mode !== "default" || !headers.has(name)) addValue(headers, name, value);
  } else if (!headers.has(name)) {
    headers.set(name, value);
  } else if (
    mode === "set" && name.toLowerCase() === "content-type" && headers.get(name) === IMPLICIT_TYPE
  ) {
    headers.set(name, value);
  }
}

/** Puts a header on a response that was there before it was set. */
function setLate(headers: Fields, { name, value, mode }: StagedHeader): void {
  if (mode === "default") {
    if (!headers.has(name)) headers.set(name, value);
  } else if (mode === "append") {
    headers.append(name, value);
  } else if (isSharedField(name)) {
    addValue(headers, name, value);
  } else {
    headers.set(name, value);
  }
}

/** Puts headers on a response; an upgrade whose headers cannot be changed gets copied. */
function withHeaders(
  response: Response,
  staged: readonly StagedHeader[],
  put: (headers: Fields, header: StagedHeader) => void,
  removed?: string,
): Response {
  const change = (target: Response): Response => {
    const headers = fieldsOf(target);
    if (removed !== undefined) headers.delete(removed);
    for (const header of staged) put(headers, header);
    return target;
  };

  try {
    return change(response);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return change(ownResponse(response));
  }
}

function stagedOf({ headers }: Response): StagedHeader[] {
  return Array.from(headers, ([name, value]) => ({ name, value, mode: "set" }));
}

function isCookie({ name }: StagedHeader): boolean {
  return name.length === "set-cookie".length && name.toLowerCase() === "set-cookie";
}

/** Whether a field says something of the very body that it is sent with. */
function describesBody(name: string): boolean {
  const lower = name.toLowerCase();
  return (lower.startsWith("content-") && !lower.startsWith("content-security-policy")) ||
    lower === "etag" || lower === "last-modified" || lower === "accept-ranges";
}

/** Whether a header that was set for a response that failed may be sent with the error. */
function fitsError({ name, value }: StagedHeader): boolean {
  const lower = name.toLowerCase();
  if (describesBody(lower) || lower === "expires" || lower === "location") return false;
  return lower !== "cache-control" || /\b(?:no-store|no-cache|private)\b/i.test(value);
}

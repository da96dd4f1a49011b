/**
 * The typed client by itself, for browsers: it imports no `node:` module, and its bundle is under 5 KB
 * gzipped. The one in `@groundwork/std/web` also continues the active trace.
 *
 * @module
 */
import { textOf, toFields } from "./_client_fields.ts";
import { HEADERS } from "./_options.ts";
import { sentJson } from "./_sent_json.ts";
import { checkOptions, either, oneOf, type OptionRules } from "../_internal/options.ts";
import type { StandardSchema } from "../_internal/standard_schema.ts";
import type { Jsonified } from "./response/jsonified.ts";
import type { JsonResponse } from "./response/types.ts";
import type { RequestValidators, ValidationProblem } from "./validation/types.ts";
import { PARAMETER } from "./routing/pattern.ts";
import type { PathParams } from "./routing/path_params.ts";
import { sendFromClient } from "./request/connection_of.ts";

export type { Jsonified };

const REQUEST_RULES: OptionRules<AnyRequest> = {
  params: "object",
  json: "any",
  query: "object",
  form: "object",
  headers: HEADERS,
  signal: "signal",
};

const RULES: OptionRules<ClientOptions> = {
  headers: either(HEADERS, "function"),
  credentials: oneOf("omit", "same-origin", "include"),
  fetch: "function",
};

/**
 * The routes that the type of an application remembers.
 *
 * @category Clients
 */
export type RoutesOf<Application> = Application extends { readonly "~routes"?: infer Routes }
  ? NonNullable<Routes>
  : never;

/**
 * The patterns of the routes for a method.
 *
 * @category Clients
 */
export type PatternsOf<Routes, Method extends string> = {
  [Key in keyof Routes]: Key extends `${Method} ${infer Pattern}` ? Pattern : never;
}[keyof Routes];

/**
 * The content of a route's JSON responses.
 *
 * @category Clients
 */
export type OutputOf<Output> = Output extends JsonResponse<infer Value> ? Jsonified<Value> : never;

/**
 * A response whose content is known; `unknown` where the route did not use `c.json()`.
 *
 * @category Clients
 */
export interface ClientResponse<Value> extends Response {
  /**
   * Reads the content.
   *
   * @example
   * ```ts
   * import { App, client } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().get("/", (c) => c.json({ id: 7 }));
   * const api = client<typeof app>("http://localhost", { fetch: (request) => app.request(request) });
   *
   * const { id } = await (await api.get("/")).json();
   * assertEquals(id, 7);
   * ```
   */
  json(): Promise<Value>;
}

/** The statuses that `c.json()` has marked a response with. */
type StatusOf<Key> = Key extends `~${infer Status extends number}` ? Status : never;

/** A response of one status, or of any if there is none. */
type WithStatus<Value, Status extends number> = [Status] extends [never] ? ClientResponse<Value>
  : ClientResponse<Value> & {
    readonly status: Status;
    readonly ok: `${Status}` extends `2${string}` ? true : false;
  };

/**
 * The responses of a route, which `ok` and `status` tell apart. Middleware and proxies may answer with
 * any other status; the last member allows for that, and adds nothing to the type of `json()`.
 *
 * @internal
 */
type ResponsesOf<Output> =
  | (Output extends JsonResponse<infer Value> ? WithStatus<Jsonified<Value>, StatusOf<keyof Output>>
    : never)
  | ClientResponse<never>;

type Digit = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9;

/** All statuses that begin with a digit. */
type StatusesFrom<First extends Digit> = StatusOf<`~${First}${Digit}${Digit}`>;

/** The statuses of a route's JSON responses. */
type StatusesOf<Output> = Output extends unknown ? StatusOf<keyof Output> : never;

/** The body that a schema or a plain type describes; `null` or a media type stands for no JSON. */
type BodyOf<Given> = Given extends null | `${string}/${string}` ? unknown
  : Given extends { readonly "~valid": infer Value } ? Value
  : Given extends StandardSchema<infer _Input, infer Output> ? Jsonified<Output>
  : Jsonified<Given>;

/** The body of the errors whose status is not declared. */
type DefaultBody<Shared> = Shared extends { readonly default: infer Given } ? BodyOf<Given>
  : unknown;

/**
 * Adds the 400 of `validate()` to the shared responses, unless they describe that status.
 *
 * @internal
 */
type WithValidation<Shared, Input> = [keyof Input & keyof RequestValidators] extends [never]
  ? Shared
  : 400 extends keyof Shared ? Shared
  : unknown extends DefaultBody<Shared> ? Shared & { 400: ValidationProblem }
  : Shared;

/**
 * The responses of a route, those that all routes share, and a member for the remaining statuses.
 *
 * @internal
 */
type AllResponsesOf<Output, Shared> =
  | (Output extends JsonResponse<infer Value> ? WithStatus<Jsonified<Value>, StatusOf<keyof Output>>
    : never)
  | {
    [Status in keyof Shared & number]: WithStatus<BodyOf<Shared[Status]>, Status>;
  }[keyof Shared & number]
  | ClientResponse<DefaultBody<Shared>> & {
    readonly ok: false;
    readonly status: Exclude<0 | StatusesFrom<3 | 4 | 5>, StatusesOf<Output> | keyof Shared>;
  }
  | ClientResponse<[StatusesOf<Output> & StatusesFrom<2>] extends [never] ? unknown : never> & {
    readonly ok: true;
    readonly status: Exclude<StatusesFrom<2>, StatusesOf<Output> | keyof Shared>;
  };

/**
 * The parameters of a path: they may be numbers here.
 *
 * @category Clients
 */
export type ParamValues<Pattern extends string> = {
  readonly [Name in keyof PathParams<Pattern>]: string | number;
};

/**
 * The contents of a request: the parameters of the path, and what the route validates.
 *
 * @category Clients
 */
export type ClientRequest<Pattern extends string, Input> =
  & (keyof PathParams<Pattern> extends never ? { readonly params?: Record<never, never> }
    : { readonly params: ParamValues<Pattern> })
  & (Input extends { readonly json: infer Json } ? { readonly json: Json }
    : { readonly json?: unknown })
  & (Input extends { readonly query: infer Query }
    ? Record<never, never> extends Query ? { readonly query?: Query } : { readonly query: Query }
    : { readonly query?: Readonly<Record<string, unknown>> })
  & (Input extends { readonly form: infer Form } ? { readonly form: Form | FormData }
    : { readonly form?: FormData | Readonly<Record<string, unknown>> })
  & {
    /** More headers. */
    readonly headers?: HeadersInit;
    /** Aborts the request. */
    readonly signal?: AbortSignal;
  };

/**
 * The request argument of a client's method, which is optional if it has no required field.
 *
 * @category Clients
 */
export type Optional<Request> = Record<never, never> extends Request ? [request?: Request]
  : [request: Request];

/**
 * Sends requests with one method to an application's routes.
 *
 * @category Clients
 */
export type ClientMethod<Routes, Method extends string, Shared = never> = <
  Pattern extends PatternsOf<Routes, Method> & string,
  Route extends Routes[`${Method} ${Pattern}` & keyof Routes],
>(
  pattern: Pattern,
  ...request: Optional<
    ClientRequest<Pattern, Route extends { readonly input: infer Input } ? Input : unknown>
  >
) => Promise<
  [Shared] extends [never]
    ? Route extends { readonly output: infer Output }
      ? [OutputOf<Output>] extends [never] ? ClientResponse<unknown> : ResponsesOf<Output>
    : ClientResponse<unknown>
    : Route extends { readonly input: infer Input; readonly output: infer Output }
      ? AllResponsesOf<Output, WithValidation<Shared, Input>>
    : ClientResponse<unknown>
>;

/**
 * A client that knows the routes of an application; see {@linkcode client}.
 *
 * @category Clients
 */
export interface Client<Routes, Shared = never> {
  /** Sends a `GET`. */
  readonly get: ClientMethod<Routes, "GET", Shared>;
  /** Sends a `POST`. */
  readonly post: ClientMethod<Routes, "POST", Shared>;
  /** Sends a `PUT`. */
  readonly put: ClientMethod<Routes, "PUT", Shared>;
  /** Sends a `PATCH`. */
  readonly patch: ClientMethod<Routes, "PATCH", Shared>;
  /** Sends a `DELETE`. */
  readonly delete: ClientMethod<Routes, "DELETE", Shared>;
}

/**
 * Options of {@linkcode client}.
 *
 * @category Clients
 */
export interface ClientOptions {
  /**
   * Headers of every request, or a function that returns them before each request.
   *
   * @default {none}
   */
  headers?: HeadersInit | (() => HeadersInit | Promise<HeadersInit>);
  /** Whether a browser sends its cookies; `"include"` for another origin. @default {"same-origin"} */
  credentials?: "omit" | "same-origin" | "include";
  /**
   * Sends the requests: `app.request` in tests, which needs no server. With it or with
   * `app.fetch`, the client's address is 127.0.0.1.
   *
   * @default {fetch}
   */
  fetch?: (request: Request) => Promise<Response>;
}

interface AnyRequest {
  params?: Readonly<Record<string, string | number>>;
  json?: unknown;
  query?: Readonly<Record<string, unknown>>;
  form?: FormData | Readonly<Record<string, unknown>>;
  headers?: HeadersInit;
  signal?: AbortSignal;
}

/** A parameter with the text before it, or the rest at the end. */
const PLACEHOLDER = /* @__PURE__ */ new RegExp(
  String.raw`(\/?[^/{}:*]*)(?::([^/{:]+)\{(?:[^{}]|\{[^{}]*\})*\}|${PARAMETER.source})(\??)` +
    String.raw`|(?:(?<=\/)|(?=\*$))\*(\w*)$`,
  "gu",
);

/** A segment that a URL resolves, even when it is percent-encoded. */
const DOT_SEGMENT = /\/\.\.?(?:\/|$)/;

/** Puts values into a pattern; optional segments without one are left out. */
function fillPattern(pattern: string, params: Readonly<Record<string, unknown>>): string {
  const refusal = (reason: string) => new TypeError(`Cannot ask for "${pattern}": ${reason}`);
  let leftOut: string | undefined;
  /** The server fills optional parameters from the left, so a gap would shift the values after it. */
  const checkNoGap = (name: string) => {
    if (leftOut !== undefined) throw refusal(`${name} is given without ${leftOut} before it`);
  };

  const path = pattern.replace(
    PLACEHOLDER,
    (_, prefix: string, constrained?: string, plain?: string, optional?: string, rest?: string) => {
      if (rest !== undefined) {
        const value = params[rest || "*"];
        if (value === undefined || value === null) throw refusal("the rest is missing");
        if (value !== "") checkNoGap(rest || "*");
        return textOf(rest || "*", value).split("/").map(encodeURIComponent).join("/");
      }
      const name = constrained ?? plain!;
      const text = textOf(name, params[name] ?? "");
      // The server cuts a segment at the last separator.
      if (!prefix.startsWith("/") && (prefix + text).lastIndexOf(prefix) > 0) {
        throw refusal(`${name} contains the separator "${prefix}"`);
      }
      if (text !== "") {
        if (optional !== "") checkNoGap(name);
        return prefix + encodeURIComponent(text);
      }
      if (optional === "") throw refusal(`${name} is missing`);
      leftOut ??= name;
      return "";
    },
  );
  if (DOT_SEGMENT.test(path)) throw refusal('"." and ".." would lead to another path');
  return path || "/";
}

/** The headers that have a value. */
function headersOf(init: HeadersInit = {}): Headers {
  const pairs = Symbol.iterator in init ? [...init as Iterable<string[]>] : Object.entries(init);
  return new Headers(
    pairs.filter(([, value]) => value !== undefined && value !== null) as [string, string][],
  );
}

function bodyOf({ json, form }: AnyRequest): BodyInit | null {
  if (json !== undefined && form !== undefined) throw new TypeError("Cannot send json and form");
  if (json !== undefined) return sentJson("send the JSON", json);
  if (form === undefined || form instanceof FormData) return form ?? null;
  const body = new FormData();
  for (const [key, value] of toFields(form, true)) body.append(key, value);
  return body;
}

/**
 * Makes a client of an application's type: paths, parameters, validated input and JSON output are
 * checked and completed by the editor. The application's code is not needed, only its type.
 *
 * The type knows the routes that were registered in one chain: `const app = new App().get(…).post(…)`.
 * That includes `route()`. For groups, join the types: `client<typeof users & typeof posts>(url)`. In a
 * browser, the URL may be relative to the page.
 *
 * A request throws a `TypeError` if a parameter is missing or makes a segment `.` or `..`, and if a
 * value cannot be sent as it is, such as a `Map`, `NaN` in `json`, or `undefined` in a list of a `query`
 * or a `form`. Objects and rows in those two are sent as fields such as `filter[status]`.
 *
 * `ok` and `status` narrow the type of `json()`. The 400 of `validate()` has the type
 * `ValidationProblem`, unless `Shared` gives `400` or `default` another type. Any other undeclared
 * error is `unknown`, and may not be JSON: an `HttpError` is sent as text. Give `openApi()` the
 * same responses.
 *
 * @example
 * ```ts
 * import { App, client, validate } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App()
 *   .get("/users/:id", (c) => c.json({ id: Number(c.param("id")), name: "Ada" }))
 *   .post(
 *     "/users",
 *     validate({ json: (user: { name: string }) => user }, (c, { json }) => c.json(json.name.length)),
 *   );
 *
 * const api = client<typeof app>("http://localhost", { fetch: (request) => app.request(request) });
 * const user = await (await api.get("/users/:id", { params: { id: 7 } })).json();
 * assertEquals(user.name, "Ada");
 * assertEquals(await (await api.post("/users", { json: { name: "Bob" } })).json(), 3);
 * ```
 *
 * @typeParam Shared The responses that any route may give, such as those of middleware and `onError()`: a
 * schema or a type for each status, and under `default` for all other errors. With it, errors have their
 * types, including the 400 of `validate()`. Without it, `json()` of an undeclared error is `never`.
 */
export function client<Application, Shared extends object = never>(
  url: string | URL,
  options: ClientOptions = {},
): Client<RoutesOf<Application>, Shared> {
  options = checkOptions("client()", options, RULES);
  const base = String(url).replace(/\/$/, "");
  const { fetch: send = fetch, headers: shared, ...init } = options;
  const complete = async (request: Request, own: Headers) => {
    headersOf(typeof shared === "function" ? await shared() : shared).forEach((value, key) => {
      if (!own.has(key)) request.headers.set(key, value);
    });
    return await sendFromClient(send, request);
  };
  const method = (name: string) => (pattern: string, request: AnyRequest = {}) => {
    request = checkOptions("a request", request, REQUEST_RULES);
    const page = (globalThis as { location?: { href: string } }).location?.href;
    const target = new URL(base + fillPattern(pattern, request.params ?? {}), page);
    for (const [key, value] of toFields(request.query ?? {}, false)) {
      target.searchParams.append(key, value as string);
    }
    const headers = headersOf(request.headers);
    const body = bodyOf(request);
    if (request.json !== undefined) headers.set("content-type", "application/json");
    const { signal = null } = request;
    const outgoing = new Request(
      target,
      { ...init, method: name, headers, body, signal } as RequestInit,
    );
    return complete(outgoing, headers);
  };
  return {
    get: method("GET"),
    post: method("POST"),
    put: method("PUT"),
    patch: method("PATCH"),
    delete: method("DELETE"),
  } as unknown as Client<RoutesOf<Application>, Shared>;
}

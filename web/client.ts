import { HEADERS } from "./_options.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import { traceRequest } from "./telemetry/trace.ts";
import type { JsonResponse } from "./context.ts";
import type { PathParams } from "./path_params.ts";

const REQUEST_RULES: OptionRules<AnyRequest> = {
  params: "object",
  json: "any",
  query: "object",
  form: "object",
  headers: HEADERS,
  signal: "signal",
};

const RULES: OptionRules<ClientOptions> = { headers: HEADERS, fetch: "function" };

/** The routes that the type of an application remembers. */
export type RoutesOf<Application> = Application extends { readonly "~routes"?: infer Routes }
  ? NonNullable<Routes>
  : never;

/** The patterns of the routes for a method. */
export type PatternsOf<Routes, Method extends string> = {
  [Key in keyof Routes]: Key extends `${Method} ${infer Pattern}` ? Pattern : never;
}[keyof Routes];

/** A value as it comes back from JSON: dates are text, functions are gone. */
export type Jsonified<Value> = Value extends { toJSON(): infer Json } ? Jsonified<Json>
  : Value extends string | number | boolean | null ? Value
  : Value extends undefined | symbol | ((...args: never[]) => unknown) ? never
  : Value extends readonly unknown[] ? { -readonly [Index in keyof Value]: Jsonified<Value[Index]> }
  : Value extends object ? {
      [
        Key in keyof Value as Value[Key] extends symbol | ((...args: never[]) => unknown) ? never
          : Key
      ]: Jsonified<Value[Key]>;
    }
  : Value;

/** The content of a route's JSON responses. */
export type OutputOf<Output> = Output extends JsonResponse<infer Value> ? Jsonified<Value> : never;

/** A response whose content is known; `unknown` where the route did not use `c.json()`. */
export interface ClientResponse<Value> extends Response {
  /** Reads the content. */
  json(): Promise<Value>;
}

/** The parameters of a path: they may be numbers here. */
export type ParamValues<Pattern extends string> = {
  readonly [Name in keyof PathParams<Pattern>]: string | number;
};

/** The contents of a request: the parameters of the path, and what the route validates. */
export type ClientRequest<Pattern extends string, Input> =
  & (keyof PathParams<Pattern> extends never ? { readonly params?: Record<never, never> }
    : { readonly params: ParamValues<Pattern> })
  & (Input extends { readonly json: infer Json } ? { readonly json: Json }
    : { readonly json?: unknown })
  & (Input extends { readonly query: infer Query } ? { readonly query: Query }
    : { readonly query?: Readonly<Record<string, unknown>> })
  & (Input extends { readonly form: infer Form } ? { readonly form: Form | FormData }
    : { readonly form?: FormData | Readonly<Record<string, unknown>> })
  & {
    /** More headers. */
    readonly headers?: HeadersInit;
    /** Ends the request. */
    readonly signal?: AbortSignal;
  };

/** Arguments that may be left out where nothing in them is needed. */
export type Optional<Request> = Record<never, never> extends Request ? [request?: Request]
  : [request: Request];

/** Sends requests of one method to the routes that there are. */
export type ClientMethod<Routes, Method extends string> = <
  Pattern extends PatternsOf<Routes, Method> & string,
  Route extends Routes[`${Method} ${Pattern}` & keyof Routes],
>(
  pattern: Pattern,
  ...request: Optional<
    ClientRequest<Pattern, Route extends { readonly input: infer Input } ? Input : unknown>
  >
) => Promise<
  ClientResponse<
    Route extends { readonly output: infer Output }
      ? [OutputOf<Output>] extends [never] ? unknown : OutputOf<Output>
      : unknown
  >
>;

/** A client that knows the routes of an application; see {@linkcode client}. */
export interface Client<Routes> {
  /** Sends a `GET`. */
  readonly get: ClientMethod<Routes, "GET">;
  /** Sends a `POST`. */
  readonly post: ClientMethod<Routes, "POST">;
  /** Sends a `PUT`. */
  readonly put: ClientMethod<Routes, "PUT">;
  /** Sends a `PATCH`. */
  readonly patch: ClientMethod<Routes, "PATCH">;
  /** Sends a `DELETE`. */
  readonly delete: ClientMethod<Routes, "DELETE">;
}

/** Options of {@linkcode client}. */
export interface ClientOptions {
  /** Headers of every request. */
  headers?: HeadersInit;
  /**
   * Sends the requests: `app.request` in tests, which needs no server.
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
const PLACEHOLDER = /(\/[^/{}:*]*):(\w+)(?:\{(?:[^{}]|\{[^{}]*\})*\})?(\??)|\/\*(\w*)$/g;

/** A segment that a URL resolves, even when it is percent-encoded. */
const DOT_SEGMENT = /\/\.\.?(?:\/|$)/;

/** Puts values into a pattern; optional segments without one are left out. */
function fillPattern(pattern: string, params: Readonly<Record<string, unknown>>): string {
  const refusal = (reason: string) => new TypeError(`Cannot ask for "${pattern}": ${reason}`);
  const path = pattern.replace(
    PLACEHOLDER,
    (_, prefix: string, name: string, optional: string, rest: string | undefined) => {
      if (rest !== undefined) {
        const value = params[rest || "*"];
        if (value === undefined || value === null) throw refusal("the rest is missing");
        return `/${textOf(rest || "*", value).split("/").map(encodeURIComponent).join("/")}`;
      }
      const text = textOf(name, params[name] ?? "");
      if (text !== "") return prefix + encodeURIComponent(text);
      if (optional === "") throw refusal(`${name} is missing`);
      return "";
    },
  );
  if (DOT_SEGMENT.test(path)) throw refusal('"." and ".." would lead to another path');
  return path || "/";
}

/** A value as the text of a parameter or a field: a date in ISO 8601. */
function textOf(name: string, value: unknown): string {
  if (value instanceof Date) return value.toISOString();
  if (typeof value !== "object" && typeof value !== "function") return String(value);
  const { toString } = value as object;
  const hasText = typeof value === "object" && !Array.isArray(value) &&
    typeof toString === "function" && toString !== Object.prototype.toString;
  if (hasText) return String(value);
  throw new TypeError(`Cannot send "${name}": an object has no text form; send it as JSON`);
}

/** The headers that have a value. */
function headersOf(init: HeadersInit = {}): Headers {
  const pairs = Symbol.iterator in init ? [...init as Iterable<string[]>] : Object.entries(init);
  return new Headers(
    pairs.filter(([, value]) => value !== undefined && value !== null) as [string, string][],
  );
}

function* pairsOf(record: Readonly<Record<string, unknown>>): Generator<[string, unknown]> {
  for (const [name, value] of Object.entries(record)) {
    for (const each of Array.isArray(value) ? value : [value]) {
      if (each !== undefined && each !== null) yield [name, each];
    }
  }
}

/**
 * Makes a client of an application's type: paths, parameters, validated input and JSON output are
 * checked and completed by the editor. The application's code is not needed, only its type.
 *
 * The type knows the routes that were registered in one chain: `const app = new App().get(…).post(…)`.
 * For several, such as groups, join the types: `client<typeof users & typeof posts>(url)`.
 *
 * A request throws a `TypeError` if a parameter is missing or makes a segment `.` or `..`, and if a
 * value of `params`, `query` or `form` is an object without a text form.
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
 */
export function client<Application>(
  url: string | URL,
  options: ClientOptions = {},
): Client<RoutesOf<Application>> {
  options = checkOptions("client()", options, RULES);
  const base = String(url).replace(/\/$/, "");
  const send = options.fetch ?? fetch;
  const method = (name: string) => (pattern: string, request: AnyRequest = {}) => {
    request = checkOptions("a request", request, REQUEST_RULES);
    const target = new URL(base + fillPattern(pattern, request.params ?? {}));
    for (const [key, value] of pairsOf(request.query ?? {})) {
      target.searchParams.append(key, textOf(key, value));
    }
    const headers = headersOf(options.headers);
    headersOf(request.headers).forEach((value, key) => headers.set(key, value));
    let body: BodyInit | undefined;
    if (request.json !== undefined) {
      body = JSON.stringify(request.json);
      headers.set("content-type", "application/json");
    } else if (request.form instanceof FormData) {
      body = request.form;
    } else if (request.form !== undefined) {
      body = new FormData();
      for (const [key, value] of pairsOf(request.form)) {
        if (value instanceof Blob) body.append(key, value);
        else body.append(key, textOf(key, value));
      }
    }
    const init: RequestInit = { method: name, headers };
    if (body !== undefined) init.body = body;
    if (request.signal !== undefined) init.signal = request.signal;
    const outgoing = new Request(target, init);
    return traceRequest(outgoing, async () => await send(outgoing));
  };
  return {
    get: method("GET"),
    post: method("POST"),
    put: method("PUT"),
    patch: method("PATCH"),
    delete: method("DELETE"),
  } as unknown as Client<RoutesOf<Application>>;
}

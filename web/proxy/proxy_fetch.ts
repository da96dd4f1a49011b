import { systemClock } from "../../_internal/time.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { type ConnectionInfo, Context, HttpError, ownResponse } from "../internal.ts";
import { headersOf } from "../http_client/internal.ts";
import { describesClient, endToEnd } from "./_fields.ts";
import { tracedFetch } from "../telemetry/internal.ts";

const RULES: OptionRules<ProxyOptions> = {
  path: "string",
  headers: "object",
  timeoutMs: "nonNegative",
  info: "object",
  fetch: "function",
};

/**
 * Options of {@linkcode proxy}.
 *
 * @category Reverse proxy
 */
export interface ProxyOptions {
  /**
   * The path and query to ask for, below the upstream's own path.
   *
   * @default {those of the request}
   */
  path?: string;
  /**
   * Headers to set on the request, or to leave out where the value is `undefined`.
   *
   * @default {none}
   */
  headers?: Readonly<Record<string, string | undefined>>;
  /**
   * How long the upstream may take until its response begins, in milliseconds; 504 beyond.
   *
   * @default {60000}
   */
  timeoutMs?: number;
  /**
   * Where the request came from; {@linkcode Context} knows it.
   *
   * @default {the context's, if you pass a `Context`}
   */
  info?: Pick<ConnectionInfo, "remoteAddr" | "secure">;
  /**
   * Sends the request.
   *
   * @default {fetch}
   */
  fetch?: (request: Request) => Promise<Response>;
}

function withoutHopByHop(from: Headers): Headers {
  return headersOf(endToEnd([...from]));
}

/**
 * Answers a request with the response of another server. Both bodies stream, uncompressed: put
 * {@linkcode compress} in front. Redirects and errors of the upstream go to the client. Hop-by-hop
 * headers are removed. `X-Forwarded-For`, `-Proto` and `-Host` describe the client, and replace any
 * values that it sent. When the client leaves, the request to the upstream ends.
 *
 * Nothing is retried. An upstream that cannot be reached is a 502, one that takes too long a 504.
 * It is built on `fetch()`; {@linkcode ReverseProxy} has balancing, WebSocket, gRPC and a cache.
 *
 * @example
 * ```ts
 * import { App, proxy, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using upstream = serve({ port: 0 }, (request) => {
 *   return Response.json([new URL(request.url).pathname, request.headers.get("x-forwarded-host")]);
 * });
 * const app = new App();
 * app.all("/api/*", (c) => proxy(c, upstream.url));
 * assertEquals(await (await app.request("/api/users")).json(), ["/api/users", "localhost"]);
 * ```
 *
 * @param upstream The other server; a path that it has comes before the request's.
 * @throws {HttpError} 502 or 504.
 * @throws {TypeError} If the upstream is not an HTTP URL.
 *
 * @category Reverse proxy
 */
export async function proxy(
  // deno-lint-ignore no-explicit-any
  from: Request | Context<any, any>,
  upstream: string | URL,
  options: ProxyOptions = {},
): Promise<Response> {
  options = checkOptions("proxy()", options, RULES);
  const request = from instanceof Context ? from.lazyReq : from;
  const info = options.info ?? (from instanceof Context ? from.info : undefined);
  const { method, signal } = request;
  const asked = new URL(request.url);
  const base = new URL(upstream);
  if (!/^https?:$/.test(base.protocol)) {
    throw new TypeError(`Cannot send a request on to "${base.href}": it is not an HTTP URL`);
  }
  // Joined as text, so that no path can name another host.
  const path = options.path ?? asked.pathname + asked.search;
  const url = base.origin + base.pathname.replace(/\/$/, "") + (path.startsWith("/") ? "" : "/") +
    path;
  const headers = withoutHopByHop(request.headers);
  headers.delete("host");
  headers.delete("expect");
  // `fetch` decodes what is compressed, to no use: compress() does it once, for the client.
  headers.set("accept-encoding", "identity");
  describeClient(headers, asked, info);
  for (const [name, value] of Object.entries(options.headers ?? {})) {
    if (value === undefined) headers.delete(name);
    else headers.set(name, value);
  }
  const deadline = new AbortController();
  const timeoutMs = options.timeoutMs ?? 60_000;
  const timer = systemClock.after(
    timeoutMs,
    () => deadline.abort(new HttpError(504, "The upstream took too long")),
  );
  const init: RequestInit & { duplex?: "half" } = {
    method,
    headers,
    redirect: "manual",
    signal: AbortSignal.any([signal, deadline.signal]),
  };
  if (method !== "GET" && method !== "HEAD" && hasBody(request)) {
    init.body = request.body;
    init.duplex = "half";
  }
  try {
    const response = await (options.fetch ?? tracedFetch)(new Request(url, init));
    const { status, statusText, body, headers: given } = ownResponse(response);
    return new Response(body, { status, statusText, headers: withoutHopByHop(given) });
  } catch (error) {
    if (signal.aborted) throw signal.reason;
    if (error instanceof HttpError) throw error;
    if (deadline.signal.aborted) throw deadline.signal.reason;
    throw new HttpError(502, "The upstream cannot be reached", { cause: error });
  } finally {
    timer.cancel();
  }
}

/** A body of no bytes is not announced: some servers refuse `DELETE` with one. */
function hasBody({ headers }: Request): boolean {
  return headers.has("transfer-encoding") || (headers.get("content-length") ?? "0") !== "0" ||
    !headers.has("content-length") && headers.has("content-type");
}

function describeClient(headers: Headers, url: URL, info: ProxyOptions["info"]): void {
  // The client's claims about itself cannot be trusted.
  for (const name of [...headers.keys()].filter(describesClient)) {
    headers.delete(name);
  }
  headers.set("x-forwarded-host", url.host);
  headers.set("x-forwarded-proto", info?.secure ? "https" : url.protocol.slice(0, -1));
  const address = info?.remoteAddr;
  if (address !== undefined && "hostname" in address) {
    headers.set("x-forwarded-for", address.hostname);
  }
}

import { Buffer } from "node:buffer";
import { resolve } from "../../_internal/disk/file_names.ts";
import { HEADERS, LIMITS } from "../_options.ts";
import { checkLimits, checkOptions, either, type OptionRules } from "../../_internal/options.ts";
import { checkDialOptions, Connector, DIAL_RULES, type DialOptions } from "./dial.ts";
import { HttpClientError } from "./error.ts";
import { Http2Pool } from "./_http2.ts";
import { DEFAULT_HTTP_CLIENT_LIMITS } from "./_limits.ts";
import type { HttpClientLimits } from "./types.ts";
import { type OutgoingRequest, sourceOf, TOKEN } from "./message.ts";
import { type HttpClientStats, Pool, type Transport } from "./_pool.ts";
import { CONNECTION_WRITES } from "./_request.ts";
import { ClientResponse, headersOf, type HttpClientResponse } from "./response.ts";
import { sendTraced } from "./_trace.ts";

export type { ClientTlsOptions, Dialer, DialOptions, DialTarget, Resolver } from "./dial.ts";
export { HttpClientError, type HttpClientErrorCode } from "./error.ts";
export { DEFAULT_HTTP_CLIENT_LIMITS } from "./_limits.ts";
export type { HttpClientLimits } from "./types.ts";
export type { HttpClientStats } from "./_pool.ts";
export type { HttpClientResponse } from "./response.ts";

/**
 * Options of an {@linkcode HttpClient}.
 *
 * @category Clients
 */
export interface HttpClientOptions extends DialOptions {
  /**
   * Sizes and timeouts; those not given are {@linkcode DEFAULT_HTTP_CLIENT_LIMITS}.
   *
   * @default {each limit's own default}
   */
  limits?: Partial<HttpClientLimits>;
  /** Speaks HTTP/2 only: by ALPN with TLS, with prior knowledge without. @default {false} */
  http2?: boolean;
  /**
   * Accepts the malformed HTTP/1.1 heads that browsers do: bare line feeds, folded fields, spaces
   * before a colon, and repeated equal lengths. Leave it off where responses are forwarded.
   *
   * @default {false}
   */
  lenientHeaders?: boolean;
}

/**
 * Options of {@linkcode HttpClient.request}.
 *
 * @category Clients
 */
export interface HttpClientRequestInit {
  /** The method. @default {"GET"} */
  method?: string;
  /**
   * The header fields. `Host` replaces the URL's, `Upgrade` asks for another protocol, and
   * `Content-Length` is checked against a stream. `Connection` and `Transfer-Encoding` are left
   * out.
   *
   * @default {none}
   */
  headers?: HeadersInit;
  /** The body. A stream is sent in chunks unless `Content-Length` is given. @default {none} */
  body?: string | Uint8Array | ReadableStream<Uint8Array> | null;
  /** Returns the trailer fields. It is called at the end of a chunked body. @default {none} */
  trailers?: () => HeadersInit | Promise<HeadersInit>;
  /** Cancels the request and the reading of its response. @default {none} */
  signal?: AbortSignal | undefined;
  /** Called with interim responses, such as 103 Early Hints. @default {none} */
  onInterim?: (status: number, headers: Headers) => void;
}

const RULES: OptionRules<HttpClientOptions> = {
  ...DIAL_RULES,
  limits: "object",
  http2: "boolean",
  lenientHeaders: "boolean",
};
const REQUEST_RULES: OptionRules<HttpClientRequestInit> = {
  method: "string",
  headers: HEADERS,
  body: either("string", "bytes", "object", "null"),
  trailers: "function",
  signal: "signal",
  onInterim: "function",
};

/**
 * An HTTP/1.1 client (RFC 9112) with a pool of connections for each origin. Unlike `fetch()` it
 * follows no redirects, decodes no bodies, and lets the caller resolve names and check addresses.
 *
 * A request is repeated in one case: a reused connection ended without a byte of response, the method
 * is idempotent and the body is not a stream.
 *
 * @example
 * ```ts
 * import { HttpClient, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = serve({ port: 0 }, ({ url }) => new Response(new URL(url).hostname));
 * await using client = new HttpClient({
 *   resolve: () => ["127.0.0.1"],
 *   checkAddress: (address) => address.startsWith("127."),
 * });
 * const response = await client.request(`http://shop.test:${server.port}/`);
 * assertEquals(await response.text(), "shop.test");
 * ```
 *
 * @category Clients
 */
export class HttpClient implements AsyncDisposable {
  readonly #options: HttpClientOptions;
  readonly #limits: HttpClientLimits;
  readonly #pools = new Map<string, Transport>();
  #isClosed = false;

  /**
   * Makes a client without connections.
   *
   * @throws {TypeError} If an option is unknown.
   * @throws {RangeError} If a limit is not a positive number.
   */
  constructor(options: HttpClientOptions = {}) {
    options = checkDialOptions("HttpClient", options, RULES);
    const { socketPath } = options;
    this.#options = socketPath ? { ...options, socketPath: resolve(socketPath) } : options;
    this.#limits = checkLimits(
      "HttpClient's limits",
      DEFAULT_HTTP_CLIENT_LIMITS,
      options.limits,
      LIMITS,
    );
  }

  /**
   * Sends a request, and resolves when the head of its response has arrived. A user and password in the
   * URL are sent as Basic authentication.
   *
   * @throws {HttpClientError} If no valid response comes; the signal's reason if that aborts.
   * @throws {TypeError} If the URL is not an HTTP URL, or a part of the request cannot be sent.
   */
  async request(url: string | URL, init: HttpClientRequestInit = {}): Promise<HttpClientResponse> {
    init = checkOptions("HttpClient.request()", init, REQUEST_RULES);
    if (this.#isClosed) throw new HttpClientError("closed", "The client was closed");
    const parsed = url instanceof URL ? url : new URL(url);
    const request = outgoingOf(parsed, init);
    try {
      init.signal?.throwIfAborted();
      const response = await sendTraced(this.#poolOf(parsed), parsed.origin, request);
      return new ClientResponse(response, this.#limits.bodyBytes);
    } catch (error) {
      if (!(request.body instanceof Uint8Array)) request.body?.cancel();
      throw error;
    }
  }

  #poolOf(url: URL): Transport {
    const { origin } = url;
    let pool = this.#pools.get(origin);
    if (pool === undefined) {
      const { http2, lenientHeaders } = this.#options;
      const connector = new Connector(url, this.#options, http2 ? "h2" : "http/1.1");
      const onEmpty = () => this.#pools.delete(origin);
      pool = http2
        ? new Http2Pool(connector, this.#limits, onEmpty)
        : new Pool(connector, this.#limits, onEmpty, lenientHeaders);
      this.#pools.set(origin, pool);
    }
    return pool;
  }

  /** Counts over all origins. */
  stats(): HttpClientStats {
    const all = [...this.#pools.values()].map((pool) => pool.stats());
    const sum = (name: keyof HttpClientStats) => all.reduce((sum, each) => sum + each[name], 0);
    return { connections: sum("connections"), idle: sum("idle"), queued: sum("queued") };
  }

  /** Closes all connections except upgraded ones. Requests in flight fail. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#pools.values()].map((pool) => pool.close()));
    this.#pools.clear();
  }

  /** The same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function outgoingOf(url: URL, init: HttpClientRequestInit): OutgoingRequest {
  const { method = "GET", signal, onInterim } = init;
  if (url.protocol !== "http:" && url.protocol !== "https:") {
    throw new TypeError(`Cannot request a ${url.protocol} URL: only http: and https:`);
  }
  if (!TOKEN.test(method) || method.toUpperCase() === "CONNECT") {
    throw new TypeError(`Cannot send a request with the method ${JSON.stringify(method)}`);
  }
  const headers = new Headers(init.headers);
  if ((url.username || url.password) && !headers.has("authorization")) {
    const credentials = Buffer.from(decodeURIComponent(`${url.username}:${url.password}`));
    headers.set("authorization", `Basic ${credentials.toString("base64")}`);
  }
  const length = headers.get("content-length");
  if (length !== null && !/^\d{1,15}$/.test(length)) {
    throw new TypeError(`Cannot send a request with a Content-Length of "${length}"`);
  }
  return {
    method: method.toUpperCase(),
    target: url.pathname + url.search,
    host: headers.get("host") ?? url.host,
    fields: [...headers].filter(([name]) => !CONNECTION_WRITES.has(name)),
    body: bodyOf(init),
    contentLength: Number(length ?? -1),
    upgrade: headers.get("upgrade") ?? undefined,
    signal,
    onInterim: onInterim && ((status, fields) => onInterim(status, headersOf(fields))),
  };
}

function bodyOf({ body, trailers }: HttpClientRequestInit): OutgoingRequest["body"] {
  if (body instanceof ReadableStream) {
    return sourceOf(body, async () => [...new Headers(await trailers?.())]);
  }
  // Bytes are copied too, since the request may wait for a connection or be sent again.
  if (typeof body === "string") return Buffer.from(body);
  if (body instanceof Uint8Array) return Buffer.from(body);
  if (body == null) return undefined;
  throw new TypeError("A request's body must be a string, a Uint8Array or a ReadableStream");
}

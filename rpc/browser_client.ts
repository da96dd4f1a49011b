import { checkOptions, either, oneOf } from "../_internal/options.ts";
import type { RpcStream } from "./connection/channel.ts";
import { openFetchStream } from "./connection/fetch_stream.ts";
import { BASE_CLIENT_RULES } from "./_options.ts";
import { BaseRpcClient, type BaseRpcClientOptions } from "./calls/base_client.ts";
import { takeCredentials } from "./http/credentials.ts";
import { RpcError } from "./rpc_error.ts";
import { fromWebSocket } from "./transports.ts";

/** Options of {@linkcode BrowserRpcClient.connect}. */
export interface BrowserRpcClientOptions extends BaseRpcClientOptions {
  /** `websocket` needs the route of `server.fetch`, and `fetch` that of `server.post`. @default {"websocket"} */
  transport?: "websocket" | "fetch";
  /** The headers of each request, with `fetch` only. A function is called for each request, so that it can renew a token. */
  headers?: HeadersInit | (() => HeadersInit | Promise<HeadersInit>);
  /** Whether requests carry cookies, with `fetch` only. Another origin needs `include`. @default {"same-origin"} */
  credentials?: "omit" | "same-origin" | "include";
}

const RULES = {
  ...BASE_CLIENT_RULES,
  transport: oneOf("websocket", "fetch"),
  headers: either("object", "array", "function"),
  credentials: oneOf("omit", "same-origin", "include"),
} as const;

/**
 * Calls the services of an `RpcServer` from a page or a worker, over a WebSocket or `fetch`. Its requests pass through the app's
 * middleware with the page's cookies. A browser cannot add headers to a WebSocket: there, send a token in the query, or in the
 * `metadata` of calls.
 *
 * Over HTTP/1.1, the `fetch` transport occupies one of the browser's six connections to the host.
 * For pages of another origin, CORS must allow its headers `groundwork-rpc` and `content-type`.
 */
export class BrowserRpcClient extends BaseRpcClient {
  /**
   * Connects to the route of `server.fetch` or `server.post`.
   *
   * @param url An `http:`, `https:`, `ws:` or `wss:` URL, which may be relative to the page. A function is called for each
   * connection, so that it can put a fresh token in the query.
   * @throws {RpcError} With the code `unavailable` if the server is unreachable or refuses the request (a browser hides a WebSocket's status),
   * `invalid_argument` for another kind of URL, `timeout`, or `unsupported` if no codec fits.
   * @throws {TypeError} If an option is unknown or not valid.
   *
   * @example
   * ```ts
   * import { RpcServer } from "@groundwork/std/rpc";
   * import { BrowserRpcClient } from "@groundwork/std/rpc/browser";
   * import { serve } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = new RpcServer({ services: { Text } });
   * await using web = serve({ port: 0 }, server.post);
   * await using client = await BrowserRpcClient.connect(web.url, { transport: "fetch" });
   * assertEquals(await client.call("Text.upper", ["hi"]), "HI");
   * ```
   */
  static async connect(
    url: string | URL | (() => string | URL | Promise<string | URL>),
    options: BrowserRpcClientOptions = {},
  ): Promise<BrowserRpcClient> {
    options = checkOptions("BrowserRpcClient", options, RULES);
    const { transport, headers, credentials } = options;
    if (transport !== "fetch" && (headers ?? credentials) !== undefined) {
      throw new TypeError(
        'Cannot set the headers or credentials of a WebSocket: use transport: "fetch"',
      );
    }
    const init = async (authorization: string | undefined): Promise<RequestInit> => {
      const all = new Headers(typeof headers === "function" ? await headers() : headers);
      if (authorization && !all.has("authorization")) all.set("authorization", authorization);
      return { headers: all, credentials: credentials ?? "same-origin" };
    };
    const open = async (signal: AbortSignal) => {
      const target = httpUrlOf(typeof url === "function" ? await url() : url);
      signal.throwIfAborted();
      if (transport !== "fetch") return await openWebSocket(target, signal);

      const authorization = takeCredentials(target);
      return await openFetchStream(target, () => init(authorization), signal);
    };
    // Errors do not name the URL, which may hold a token.
    return await new BrowserRpcClient("the server", open, options).start();
  }
}

function httpUrlOf(address: string | URL): URL {
  const url = URL.parse(address, globalThis.location?.href);
  if (url === null || !/^(http|ws)s?:$/.test(url.protocol)) {
    throw new RpcError(
      "invalid_argument",
      "Cannot connect: the URL must be an http:, https:, ws: or wss: URL, or relative to the page",
    );
  }
  url.protocol = url.protocol.replace("ws", "http");
  url.hash = "";
  return url;
}

function openWebSocket(url: URL, signal: AbortSignal): Promise<RpcStream> {
  url.protocol = url.protocol.replace("http", "ws");
  if (typeof WebSocket === "undefined") {
    throw new TypeError("Cannot open a WebSocket: it needs Deno, a browser or Node.js 22");
  }
  const socket = new WebSocket(url);
  const stream = fromWebSocket(socket);
  signal.addEventListener("abort", () => stream.close());
  return new Promise((resolve, reject) => {
    socket.addEventListener("open", () => resolve(stream));
    socket.addEventListener("close", () => {
      reject(new Error(`${url.origin}${url.pathname} is unreachable or refused the WebSocket`));
    });
  });
}

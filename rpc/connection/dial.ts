import { importOutsideContext } from "../../_internal/async_context.ts";
import { hostnameOf } from "../../_internal/net/address.ts";
import { PEM_TEXTS } from "../../_internal/net/pem_rules.ts";
import { either } from "../../_internal/options.ts";
import type { RpcStream } from "./channel.ts";
import { leaveHttp } from "./http_stream.ts";
import { BASE_CLIENT_RULES } from "../_options.ts";
import { withoutSecrets } from "../http/credentials.ts";
import { RpcError } from "../rpc_error.ts";
import { fromWebSocket } from "../transports.ts";

/**
 * Options of a connection.
 *
 * @category Clients
 */
export interface DialOptions {
  /**
   * Certificates to trust besides the system's, as PEM text, for `tls:`, `https:` and `wss:`.
   *
   * @default {none}
   */
  caCerts?: string[];
  /** The name that the server's certificate must have, for `tls:` and `https:`. @default {the host of the address} */
  serverName?: string;
  /**
   * Headers of the HTTP request that opens the connection, such as `authorization`, for `http:`,
   * `https:`, `ws:` and `wss:`.
   *
   * @default {none}
   */
  headers?: HeadersInit;
}

/** The options of a native client that dials. */
export const CLIENT_RULES = {
  caCerts: PEM_TEXTS,
  serverName: "string",
  headers: either("object", "array"),
  ...BASE_CLIENT_RULES,
} as const;

/**
 * Refuses options that would have no effect on an address.
 *
 * @throws {TypeError} If there is one, or a header is not valid.
 */
export function checkDialOptions(address: string, { headers, serverName }: DialOptions): void {
  const place = withoutSecrets(address);
  if (serverName !== undefined && !/^(tls|https):/i.test(address)) {
    throw new TypeError(`Cannot use "serverName" with ${place}: it needs tls:// or https://`);
  }
  if (headers === undefined) return;
  if (!/^(http|ws)s?:/i.test(address)) {
    throw new TypeError(`Cannot use "headers" with ${place}: use "metadata" without HTTP`);
  }
  new Headers(headers);
}

const DEFAULT_PORTS: Readonly<Record<string, number>> = { "http:": 80, "https:": 443 };

/**
 * Opens a stream to an address: `tcp://host:port`, `tls://host:port`, `unix:/path`, `http://host/path` and `https://…` by leaving
 * HTTP/1.1 there, `ws://host/path` and `wss://…` over a WebSocket.
 */
export async function openStream(
  address: string,
  options: DialOptions,
  signal: AbortSignal,
): Promise<RpcStream> {
  // It loads the socket and TLS modules of Node.js, which calls by `fetch()` do not need.
  const { dial } = await importOutsideContext(() => import("../../_internal/net/dial.ts"));
  if (address.startsWith("unix:")) {
    const path = address.slice(5).replace(/^\/\/(?=\/)/, "");
    return await dial({ path }, { signal });
  }
  const url = URL.parse(/^[a-z]+:\/\//i.test(address) ? address : `tcp://${address}`);
  const tls = options.caCerts === undefined ? {} : { caCerts: options.caCerts };
  const headers = new Headers(options.headers);
  const openWebSocket = async (target: string | URL) => {
    const { connectWebSocket } = await importOutsideContext(() =>
      import("../../web/websocket/client/internal.ts")
    );
    return fromWebSocket(await connectWebSocket(target, { tls, headers, compression: false }));
  };
  if (url?.protocol === "ws:" || url?.protocol === "wss:") return await openWebSocket(url);

  const shown = withoutSecrets(address);
  const port = Number(url?.port || DEFAULT_PORTS[url?.protocol ?? ""]);
  if (url === null || !(port > 0) || url.hostname === "") {
    throw new RpcError(
      "invalid_argument",
      `Cannot connect to '${shown}': it is not like tcp://host:port, tls://host:port or unix:/path`,
    );
  }
  const place = { hostname: hostnameOf(url), port };
  const connect = () => dial(place, { signal });
  const connectTls = () => dial(place, { signal, tls: { ...tls, serverName: options.serverName } });
  switch (url.protocol) {
    case "tcp:":
      return await connect();
    case "tls:":
      return await connectTls();
    case "http:":
      return await leaveHttp(connect, url, headers, openWebSocket);
    case "https:":
      // A WebSocket would check the certificate against the address, not against `serverName`.
      return await leaveHttp(
        connectTls,
        url,
        headers,
        options.serverName === undefined ? openWebSocket : undefined,
      );
    default:
      throw new RpcError(
        "invalid_argument",
        `Cannot connect to '${shown}': ${url.protocol} is unknown`,
      );
  }
}

import { encodeBase64 } from "@std/encoding";
import { importOutsideContext } from "../../_internal/async_context.ts";
import { HEADERS, LIMITS } from "../_options.ts";
import { checkLimits, either, type OptionRules } from "../../_internal/options.ts";
import type { HttpClientResponse } from "../http_client/http_client.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";
import { checkDialOptions, DIAL_RULES, type DialOptions } from "../http_client/dial.ts";
import { TOKEN } from "../http_client/message.ts";
import { Endpoint, type Terms } from "./_endpoint.ts";
import { acceptResponse, compressionOf, formatOffer } from "./_extension.ts";
import type { WebSocketCompression, WebSocketLimits } from "./types.ts";
import { DEFAULT_WEBSOCKET_LIMITS } from "./_limits.ts";
import { acceptValue, WebSocketError } from "./protocol.ts";

/**
 * Options of {@linkcode connectWebSocket}.
 *
 * @category WebSockets
 */
export interface WebSocketClientOptions extends DialOptions {
  /** The subprotocols to offer. The server has to choose one. @default {none} */
  protocols?: readonly string[];
  /** Further fields of the handshake, such as `Authorization`. @default {none} */
  headers?: HeadersInit;
  /** Offers permessage-deflate. @default {true} */
  compression?: boolean | WebSocketCompression;
  /** Connects over HTTP/2 (RFC 8441), which the server must speak. @default {false} */
  http2?: boolean;
  /**
   * Those not given are {@linkcode DEFAULT_WEBSOCKET_LIMITS}.
   *
   * @default {each limit's own default}
   */
  limits?: Partial<WebSocketLimits>;
  /** Gives up the handshake when it aborts. @default {none} */
  signal?: AbortSignal;
  /** Receives the errors that a listener throws. @default {standard error} */
  onError?: (error: unknown) => void;
}

const RULES: OptionRules<WebSocketClientOptions> = {
  ...DIAL_RULES,
  protocols: "strings",
  headers: HEADERS,
  compression: either("boolean", "object"),
  http2: "boolean",
  limits: "object",
  signal: "signal",
  onError: "function",
};

/** The terms that a client asks for. */
interface Offer {
  readonly key: string;
  readonly protocols: readonly string[];
  readonly compression: WebSocketCompression | undefined;
}

/**
 * Opens a WebSocket to a `ws:`, `wss:`, `http:` or `https:` URL: RFC 6455, section 4.1.
 *
 * @throws {WebSocketError} If the server refuses, or its response does not fit the request.
 * @throws {HttpClientError} If the server cannot be reached.
 * @throws {TypeError} If the URL or an option is invalid.
 *
 * @see {@linkcode upgradeWebSocket} for an example.
 *
 * @category WebSockets
 */
export async function connectWebSocket(
  url: string | URL,
  options: WebSocketClientOptions = {},
): Promise<WebSocketConnection> {
  options = checkDialOptions("connectWebSocket()", options, RULES);
  const {
    protocols = [],
    headers,
    compression = true,
    limits: given,
    signal,
    onError,
    ...transport
  } = options;
  const limits = checkLimits("a WebSocket's limits", DEFAULT_WEBSOCKET_LIMITS, given, LIMITS);
  const key = encodeBase64(crypto.getRandomValues(new Uint8Array(16)));
  const offer = { key, protocols, compression: compressionOf(compression) };
  // A program that only serves WebSockets need not load the HTTP client and its HTTP/2.
  const { HttpClient } = await importOutsideContext(() => import("../http_client/http_client.ts"));
  const client = new HttpClient(transport);
  let response: HttpClientResponse | undefined;
  try {
    const target = new URL(url).href.replace(/^ws/, "http");
    response = await client.request(target, { headers: fieldsOf(offer, headers), signal });
    const terms = { ...termsOf(offer, response), isServer: false, limits, onError };
    const socket = new Endpoint(response.upgraded!, terms);
    // Over HTTP/2 the socket is a stream of the client's connection.
    socket.closed.then(() => client.close());
    return socket;
  } catch (error) {
    response?.upgraded?.close();
    await client.close();
    throw error;
  }
}

function fieldsOf(
  { key, protocols, compression }: Offer,
  others: HeadersInit | undefined,
): Headers {
  if (!Array.isArray(protocols) || !protocols.every((name) => TOKEN.test(name))) {
    throw new TypeError("Cannot connect a WebSocket: protocols must be a list of tokens");
  }
  const headers = new Headers(others);
  headers.set("upgrade", "websocket");
  headers.set("sec-websocket-version", "13");
  headers.set("sec-websocket-key", key);
  if (protocols.length > 0) headers.set("sec-websocket-protocol", protocols.join(", "));
  if (compression) headers.set("sec-websocket-extensions", formatOffer(compression));
  return headers;
}

function termsOf(
  offer: Offer,
  { status, headers }: HttpClientResponse,
): Pick<Terms, "protocol" | "compression"> {
  if (status !== 101) {
    throw new WebSocketError("refused", `The server refused the WebSocket with ${status}`, status);
  }
  const protocol = headers.get("sec-websocket-protocol") ?? "";
  const extensions = headers.get("sec-websocket-extensions") ?? "";
  const compression = offer.compression && acceptResponse(offer.compression, extensions);
  const fits = {
    "Upgrade": headers.get("upgrade")?.toLowerCase() === "websocket",
    "Connection": /\bupgrade\b/i.test(headers.get("connection") ?? ""),
    "Sec-WebSocket-Accept": headers.get("sec-websocket-accept") === acceptValue(offer.key),
    "Sec-WebSocket-Protocol": protocol
      ? offer.protocols.includes(protocol)
      : !offer.protocols.length,
    "Sec-WebSocket-Extensions": extensions === "" || compression !== undefined,
  };
  const [wrong] = Object.entries(fits).find(([, isRight]) => !isRight) ?? [];
  if (wrong === undefined) return { protocol, compression };
  throw new WebSocketError("invalid_handshake", `The server's ${wrong} does not fit the request`);
}

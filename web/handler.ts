import type { Clock } from "../_internal/time.ts";
import type { ByteStream } from "../_internal/net/byte_stream.ts";

/**
 * An upgraded HTTP/1 connection: a duplex byte stream that starts after the request's head.
 * Writes that run at the same time go out one after another.
 *
 * @category Server
 */
export interface UpgradedConnection extends ByteStream {
  /** The client's address. */
  readonly remoteAddr: Deno.NetAddr;
  /**
   * Reads up to the buffer's length.
   *
   * @returns The number of bytes, `null` at the end.
   */
  read(buffer: Uint8Array): Promise<number | null>;
  /** Writes all of the bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** Ends the writing half; reading goes on. */
  closeWrite(): Promise<void>;
  /** Closes both halves. Closing twice does nothing. */
  close(): void;
}

/**
 * The settings and services that a host passes to a handler, by name. Cast it to your own type.
 *
 * @category Server
 */
// deno-lint-ignore no-explicit-any
export type Bindings = Record<string, any>;

/**
 * The lifetime of a request on a host such as Cloudflare Workers.
 *
 * @category Server
 */
export interface ExecutionContext {
  /** Keeps the program running until the promise settles. */
  waitUntil(work: Promise<unknown>): void;
  /** Passes the request to the origin server if the program throws. */
  passThroughOnException?(): void;
}

/**
 * The connection that a request came over, as far as it is known. `Deno.serve` gives its handlers an
 * object that fits, with the optional members left out; the project's own servers give all of it.
 *
 * @category Server
 */
export interface ConnectionInfo {
  /** The client's address. */
  readonly remoteAddr: Deno.Addr;
  /** The second argument of a host that passes bindings in place of a connection. */
  readonly env?: Bindings | undefined;
  /** The third argument of a host such as Cloudflare Workers. */
  readonly executionCtx?: ExecutionContext | undefined;
  /** The server's address, on this connection. */
  readonly localAddr?: Deno.Addr;
  /** Whether the connection is encrypted. */
  readonly secure?: boolean;
  /** Aborted when the server begins to shut down: a stream without an end should end then. */
  readonly closing?: AbortSignal | undefined;
  /** Resolves when the response has been sent; rejects when it could not be. */
  readonly completed?: Promise<void>;
  /** The fields after a chunked body; resolves empty where there are none, rejects with the body. */
  readonly trailers?: Promise<Headers>;
  /** Makes a graceful shutdown wait for work that outlives the response. Its failure is logged. */
  waitUntil?(work: Promise<unknown>): void;
  /** Sends 103 Early Hints (RFC 8297), usually `Link` fields, before the response. */
  earlyHints?(headers: HeadersInit): Promise<void>;
  /**
   * Sets fields to send after the body (RFC 9110, section 6.5): called once the body has ended.
   * They are left out where the body is not sent in chunks, for example to HTTP/1.0 clients.
   */
  sendTrailers?(trailers: () => HeadersInit | Promise<HeadersInit>): void;
  /**
   * Switches the connection to another protocol. Return the result from the handler: the server
   * sends 101 with these headers (200 to `CONNECT`), and passes the connection to `take`.
   *
   * @throws {TypeError} If the client asked for neither an upgrade nor a tunnel.
   */
  upgrade?(
    headers: HeadersInit,
    take: (connection: UpgradedConnection) => void | Promise<void>,
  ): Response;
}

/**
 * A fetch-style handler: the same function runs on the project's servers and on `Deno.serve`.
 *
 * @category Server
 */
export type Handler = (request: Request, info: ConnectionInfo) => Response | Promise<Response>;

/**
 * The HTTP/1 request with which a client asked for HTTP/2: RFC 7540, section 3.2.
 *
 * @category Server
 */
export interface UpgradedRequest {
  /** The client's `HTTP2-Settings`, as it came. */
  readonly settings: string;
  /** The method. */
  readonly method: string;
  /** The path and query. */
  readonly target: string;
  /** The `Host`. */
  readonly host: string;
  /** All fields, in order. */
  readonly fields: readonly (readonly [name: string, value: string])[];
}

/**
 * Serves a connection in a protocol other than HTTP/1, such as HTTP/2. Resolves when it has ended;
 * the server closes the stream then. If the connection was upgraded from HTTP/1, `first` is the
 * request that asked for it, which must be answered in the new protocol.
 *
 * @category Server
 */
export type ProtocolHandler = (
  stream: UpgradedConnection,
  server: ProtocolHost,
  first?: UpgradedRequest,
) => Promise<void>;

/**
 * The server that handed a connection to a {@linkcode ProtocolHandler}.
 *
 * @category Server
 */
export interface ProtocolHost {
  /** The application. */
  readonly handler: Handler;
  /**
   * Aborted when a shutdown begins. Refuse new requests, finish those in flight, and return. The
   * connection is cut off after `shutdownTimeoutMs`.
   */
  readonly signal: AbortSignal;
  /** The server's `clock`; the real time if there is none. */
  readonly clock?: Clock | undefined;
  /** The handler of `CONNECT` requests, if the server has one. */
  readonly connect?: Handler | undefined;
  /** Makes the response for an error that the handler threw. */
  onError(error: unknown, request: Request): Response | Promise<Response>;
  /** Counts a request: once for each, when it arrives. */
  requestStarted(): void;
  /** Counts a request's end: call it once, when the response has been sent or abandoned. */
  requestEnded(): void;
  /** Makes a graceful shutdown wait for work that outlives its response. */
  waitUntil?(work: Promise<unknown>): void;
}

/**
 * A protocol on the UDP port beside a server's TLS port: the result of `http3()`.
 *
 * @category Server
 */
export interface QuicProtocol {
  /** Binds the port, and throws a `ListenError` if it is taken. */
  listen(host: QuicHost): QuicListener;
}

/**
 * The server that a {@linkcode QuicProtocol} belongs to.
 *
 * @category Server
 */
export interface QuicHost extends ProtocolHost {
  /** The IP address that it listens on. */
  readonly hostname: string;
  /** Its port. */
  readonly port: number;
  /**
   * Counts a connection, which `close` ends if it outlasts a shutdown.
   *
   * @returns The function to call when it has ended; `undefined` if there is no room for it.
   */
  admit(remoteAddr: Deno.Addr, close: () => void): (() => void) | undefined;
}

/**
 * The UDP port of a {@linkcode QuicProtocol}.
 *
 * @category Server
 */
export interface QuicListener {
  /** The value of `Alt-Svc` that announces it. */
  readonly altSvc: string;
  /** Sets the certificate of new connections, as PEM text. The first call starts accepting. */
  setCertificate(certificate: { cert: string; key: string }): void;
  /** Stops accepting, and ends the connections that are left. */
  close(): Promise<void>;
}

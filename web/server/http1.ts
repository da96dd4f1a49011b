import { reportCallback } from "../failures/callbacks.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import { urlOf } from "../../_internal/net/address.ts";
import { type Clock, microtask } from "../../_internal/time.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import { ListenError } from "../../_internal/net/listen_error.ts";
import type { Handler, ProtocolHandler, QuicProtocol } from "../handler.ts";
import type { ForwardedHeader } from "../request/trusted_proxies.ts";
import { hostAddressFor, takeHostAddress } from "./_host_address.ts";
import type { Http1Limits } from "./http1_limits.ts";
import { type HttpWorkers, type ServeWorkersOptions, startWorkers } from "./http_workers.ts";
import type { Log } from "../../_internal/log.ts";
import { CONNECTION_RULES, HttpHost } from "./http_host.ts";
import { isFreePortTaken } from "./quic_side.ts";
import { ShutdownPromise } from "./shutdown_promise.ts";
import { linesWritten } from "../../_internal/line_writer.ts";
import {
  isClusterWorker,
  type Listener,
  listenInCluster,
  listenSync,
} from "../../_internal/net/listen.ts";
import type { Tracer } from "../../_internal/trace/tracer.ts";
import { checkServerTls, needsNodeTls, type TlsFiles } from "../../_internal/net/server_tls.ts";

/**
 * A certificate and its key, as PEM text.
 *
 * @category Server
 */
export interface TlsOptions {
  /** The certificate chain, the server's own first. */
  cert: string;
  /** The private key. */
  key: string;
}

/**
 * Options of {@linkcode serve}.
 *
 * @category Server
 */
export interface ServeOptions {
  /** Starts the shutdown when it aborts. @default {none} */
  signal?: AbortSignal;
  /**
   * Bounds on what clients may do; those not given are {@linkcode DEFAULT_HTTP1_LIMITS}.
   *
   * @default {each limit's own default}
   */
  limits?: Partial<Http1Limits>;
  /**
   * How long a shutdown waits for running requests and their `waitUntil()`, in milliseconds.
   *
   * @default {10000}
   */
  shutdownTimeoutMs?: number;
  /**
   * How long a shutdown waits for the callbacks of streams and the handlers of WebSockets once all
   * connections have ended, in milliseconds. The wait is repeated while they work through queued
   * messages, and never outlasts `shutdownTimeoutMs`. With `Infinity`, only that limit applies.
   *
   * @default {3000}
   */
  handlerGraceMs?: number;
  /**
   * Makes the response when the handler threw. It is also called when a response fails after it has
   * begun, and its result is then ignored.
   *
   * @default {logs the error and answers 500; an HttpError answers for itself}
   */
  onError?: (error: unknown, request: Request) => Response | Promise<Response>;
  /** Takes the server's log entries. @default {lines on standard error} */
  log?: Log;
  /** Times the server's timeouts, its `Date` field and its log. @default {the real time} */
  clock?: Clock;
  /**
   * Runs each request in a server span that continues the caller's `traceparent`. For an `App`, the
   * middleware `trace()` does the same and names spans by their route: use one of the two.
   *
   * @default {none}
   */
  tracer?: Tracer;
  /**
   * Addresses of the proxies in front of the server, as `10.0.0.7`, `10.0.0.0/8`, `loopback` or
   * `private`. The values of their `X-Forwarded-For`, `-Proto` and `-Host`, or `Forwarded`, then
   * appear in `info.remoteAddr`, `info.secure` and `request.url`. From any other peer, these
   * headers are ignored.
   *
   * @default {no proxy is trusted}
   */
  trustedProxies?: readonly string[];
  /**
   * The headers that the trusted proxies write. A proxy passes the others on as a client has sent
   * them, so they are ignored.
   *
   * @default {all four}
   */
  forwardedHeaders?: readonly ForwardedHeader[];
  /**
   * Saves building the platform's `Request` for a handler on Node.js 24 and Bun. There, `fetch()` and
   * `new Request()` then refuse the request: pass them `request.clone()`. On Deno and on Node.js 20
   * and 22, requests are always lazy, and are accepted.
   *
   * @default {false}
   */
  lazyRequests?: boolean;
  /**
   * Serves HTTP/2: connections whose TLS handshake chose `h2`, and those that begin with its
   * preface. See `@groundwork/std/web/http2`.
   *
   * @default {off}
   */
  http2?: ProtocolHandler;
  /**
   * Takes `CONNECT` requests, whose URL is `http://host:port/`: `info.upgrade()` opens the tunnel.
   *
   * @default {501 Not Implemented}
   */
  connect?: Handler;
  /**
   * The port; 0 for a free one.
   *
   * @default {8000}
   */
  port?: number;
  /**
   * The address to listen on. The default is reached from this machine only: in a container it has to
   * be `0.0.0.0`.
   *
   * @default {"127.0.0.1"}
   */
  hostname?: string;
  /**
   * Serves HTTPS instead of HTTP. Files are read again when they change. `{ cert, key }` uses
   * Deno's own TLS, which is faster for small responses. It cannot turn off Nagle's algorithm, so a
   * response of over 16 KiB may wait 40 ms for an acknowledgement. Files use `node:tls`, which has
   * no such wait.
   *
   * @default {no TLS}
   */
  tls?: TlsOptions | TlsFiles;
  /**
   * Also serves HTTP/3, on the UDP port with the same number. See `@groundwork/std/web/http3`.
   *
   * @default {off}
   */
  http3?: QuicProtocol;
  /**
   * In a worker of `node:cluster`, binds the port at once and for this process alone. Otherwise the
   * workers share it. Port 0 is never shared.
   *
   * @default {false}
   */
  exclusive?: boolean;
  /**
   * Listens where these options say even if `DENO_SERVE_ADDRESS` is set. Otherwise the program's
   * first server listens on that address, as with `Deno.serve()`.
   *
   * @default {false}
   */
  fixedAddress?: boolean;
  /** Called once the port is bound. @default {none} */
  onListen?: (address: Deno.NetAddr) => void;
  /**
   * Shuts down gracefully on `SIGINT` and `SIGTERM` (Ctrl-C and Ctrl-Break on Windows), listening
   * for them before the port is bound; `SIGHUP` reads the files of `tls` again. Await
   * `server.finished` to go on after it.
   *
   * @default {false}
   */
  signals?: boolean;
}

/**
 * How connections are served, wherever they come from.
 *
 * @category Server
 */
export type ServeConnectionOptions = Pick<
  ServeOptions,
  | "signal"
  | "limits"
  | "shutdownTimeoutMs"
  | "handlerGraceMs"
  | "onError"
  | "log"
  | "clock"
  | "tracer"
  | "trustedProxies"
  | "forwardedHeaders"
  | "lazyRequests"
  | "http2"
  | "connect"
>;

/**
 * Options of {@linkcode serve} for a socket in the file system.
 *
 * @category Server
 */
export interface ServeUnixOptions
  extends ServeConnectionOptions, Pick<ServeOptions, "signals" | "fixedAddress"> {
  /** The path of the socket. A stale socket is replaced, and it is removed at the end. */
  path: string;
  /** Called once the socket is bound. @default {none} */
  onListen?: (address: Deno.UnixAddr) => void;
}

/**
 * Counts of a running server.
 *
 * @category Server
 */
export interface HttpServerStats {
  /** Open connections. */
  connections: number;
  /** Requests that are being handled or answered. */
  active: number;
  /** Requests since the start, excluding refused ones. */
  requests: number;
  /** Connections refused because there were too many. */
  refused: number;
}

export { ListenError };

const RULES: OptionRules<ServeOptions & ServeUnixOptions> = {
  ...CONNECTION_RULES,
  port: "port",
  hostname: "string",
  path: "string",
  tls: "object",
  http3: "object",
  exclusive: "boolean",
  fixedAddress: "boolean",
  onListen: "function",
  signals: "boolean",
};
const POLICY = { guards: ["path"] };

/**
 * Starts an HTTP/1.1 server (RFC 9110 and 9112). The port is bound when this returns.
 *
 * The handler is fetch-style. The parts of its `Request` are built on first use. Requests of one
 * connection are handled one after another, in order. Bodies stream both ways with backpressure.
 * Clients are bounded by {@linkcode Http1Limits}.
 *
 * With `workers` it serves from several threads, each of which loads a module with the handler.
 *
 * The workers of `node:cluster` and PM2 share a port, which is bound after this returns. `onListen`
 * is called then. If it cannot be bound, the {@linkcode ListenError} is an unhandled rejection.
 *
 * An unhandled promise rejection in a handler ends the program. To shut down gracefully in that
 * case, see {@linkcode drainOnUnhandled}.
 *
 * @example On all cores
 * ```ts ignore
 * // app.ts
 * import { App } from "@groundwork/std/web";
 * export default new App().get("/", (c) => c.text("Hello"));
 *
 * // main.ts
 * import { serve } from "@groundwork/std/web";
 * const workers = navigator.hardwareConcurrency;
 * const server = await serve({ port: 8080, workers }, import.meta.resolve("./app.ts"));
 * await server.finished;
 * ```
 *
 * @throws {ListenError} If the port cannot be bound.
 * @throws {CertificateError} If the files of `tls` hold no certificate with its key.
 * @throws {TypeError} If there is no handler, or an option is unknown.
 * @throws {RangeError} If a limit is not a positive number.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { serve } from "@groundwork/std/web";
 *
 * await using server = serve({ port: 0 }, (request) => new Response(`You asked ${request.url}`));
 * const url = `${server.url}/hello`;
 * assertEquals(await (await fetch(url)).text(), `You asked ${url}`);
 * ```
 *
 * @category Start here
 */
export function serve(
  options: ServeUnixOptions,
  handler: Handler | { fetch: Handler },
): HttpServer<Deno.UnixAddr>;
/** Starts a server on a port. */
export function serve(options: ServeOptions, handler: Handler | { fetch: Handler }): HttpServer;
/**
 * Starts a server on several threads, which share a port. A handler cannot be sent to a thread: each
 * loads the module, whose default export is a handler or has a `fetch()`, such as an `App`.
 */
export function serve(
  options: ServeWorkersOptions & { workers: number },
  module: URL | string,
): Promise<HttpWorkers>;
export function serve(
  options: ServeOptions | ServeUnixOptions | ServeWorkersOptions,
  handler: Handler | { fetch: Handler } | URL | string,
): HttpServer<Deno.NetAddr> | HttpServer<Deno.UnixAddr> | Promise<HttpWorkers> {
  if (typeof handler === "string" || handler instanceof URL) {
    return startWorkers(options as ServeWorkersOptions, handler);
  }
  return serveHere(options as ServeOptions | ServeUnixOptions, handler);
}

function serveHere(
  options: ServeOptions | ServeUnixOptions,
  handler: Handler | { fetch: Handler },
): HttpServer<Deno.NetAddr> | HttpServer<Deno.UnixAddr> {
  if ("workers" in options) {
    throw new TypeError("Cannot send a handler to other threads: give the URL of a module instead");
  }
  options = checkOptions("serve()", options, RULES, POLICY);
  const hosted = hostAddressFor(options);
  if (hosted?.isDuplicate === false) {
    const { path: _, ...rest } = options as Partial<ServeUnixOptions>;
    options = { ...rest, ...hosted.place } as ServeOptions | ServeUnixOptions;
  }

  const { port = 8_000, hostname, path, exclusive } = options as
    & ServeOptions
    & Partial<ServeUnixOptions>;
  const given = (options as ServeOptions).tls;
  const tls = given && checkServerTls("serve({ tls })", given);
  if (tls !== undefined && needsNodeTls(tls)) {
    throw new TypeError(
      "Cannot use serve() with client certificates or several certificates: use serveTls()",
    );
  }
  const host = new HttpHost(options, handler, tls);
  // Before there is a port: a signal may come at any moment.
  let server: HttpServer<Deno.Addr> | undefined;
  const stop = (): void => {
    // The channel to its primary process would keep a worker alive.
    if (isClusterWorker()) globalThis.process.channel?.unref();
    void server?.close();
  };
  const signals = options.signals
    ? onStopSignal(stop, {
      reload: () => void server?.reloadCertificate(),
    })
    : undefined;
  let duplicate: Listener | undefined;
  try {
    const place = { ...host.listenOptions, port, hostname, path, tls };
    const take = (connection: ByteStream) => void host.serve(connection);
    if (hosted?.isDuplicate) {
      duplicate = listenSync({ ...host.listenOptions, port: 0, ...hosted.place }, take);
    }
    const isShared = port !== 0 && path === undefined && !exclusive && isClusterWorker();
    const { listener, bound } = isShared
      ? listenInCluster(place, take)
      : { listener: listenSync(place, take), bound: undefined };
    host.listenBeside(listener);
    server = new HttpServer(listener, host, options, bound, duplicate);
  } catch (error) {
    void duplicate?.close();
    signals?.[Symbol.dispose]();
    if (isFreePortTaken(port, error)) return serveHere(options, handler);
    throw error;
  }
  if (hosted !== undefined) takeHostAddress();
  server.finished.then(() => signals?.[Symbol.dispose]());
  if (Deno.pid === 1 && path === undefined && hostname === undefined && port !== 0 && !hosted) {
    // The first process is a container's: nobody else is on its side of the network.
    host.warn('nobody outside of this container reaches 127.0.0.1: set hostname to "0.0.0.0"');
  }
  // The address has the kind that was asked for.
  return server as HttpServer<Deno.NetAddr>;
}

/**
 * Serves one connection that came some other way than through a port: from a pair in this process, a
 * socket of `node:net`, a tunnel. Resolves when it has ended.
 *
 * @throws {TypeError} If there is no handler, or an option is unknown.
 * @throws {RangeError} If a limit is not a positive number.
 *
 * @see {@linkcode streamPair} for an example.
 *
 * @category Server
 */
export async function serveConnection(
  stream: ByteStream,
  options: ServeConnectionOptions,
  handler: Handler | { fetch: Handler },
): Promise<void> {
  options = checkOptions("serveConnection()", options, CONNECTION_RULES);
  const host = new HttpHost(options, handler);
  const { signal } = options;
  let shutdown: Promise<void> | undefined;
  const onAbort = (): void => void (shutdown = host.shutdown());
  if (signal?.aborted) onAbort();
  else signal?.addEventListener("abort", onAbort, { once: true });
  try {
    await host.serve(stream);
  } finally {
    signal?.removeEventListener("abort", onAbort);
    // Its last wait for a request would outlive the connection.
    await shutdown;
  }
}

/**
 * A running server; see {@linkcode serve}.
 *
 * @example
 * ```ts
 * import { HttpServer, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const server: HttpServer = serve({ port: 0 }, () => new Response("hello"));
 * assertEquals(await (await fetch(server.url)).text(), "hello");
 * await server.close();
 * ```
 *
 * @category Server
 */
export class HttpServer<Addr extends Deno.Addr = Deno.NetAddr> implements AsyncDisposable {
  /** The address that it listens on. */
  readonly addr: Addr;
  /** The IP address that it listens on, or the path of its Unix socket. */
  readonly hostname: string;
  /** The port; 0 for a Unix socket. */
  readonly port: number;
  /** The address on this machine, such as `http://127.0.0.1:8000`; empty for a Unix socket. */
  readonly url: string;
  /** Resolves after a shutdown, when all connections and the work of `waitUntil()` have ended. */
  readonly finished: Promise<void>;
  readonly #listener: Listener;
  /** Listens on the address of the host too. */
  readonly #duplicate: Listener | undefined;
  readonly #host: HttpHost;

  /** Made by {@linkcode serve}. */
  constructor(
    listener: Listener,
    host: HttpHost,
    options: ServeOptions | ServeUnixOptions,
    bound?: Promise<unknown>,
    duplicate?: Listener,
  ) {
    this.#duplicate = duplicate;
    this.#listener = listener;
    this.#host = host;
    this.addr = listener.addr as Addr;
    this.hostname = listener.hostname;
    this.port = listener.port;
    const scheme = (options as ServeOptions).tls === undefined ? "http" : "https";
    this.url = "path" in options ? "" : urlOf(scheme, listener);
    const finished = host.finished.then(() => Promise.all([listener.close(), duplicate?.close()]))
      .then(linesWritten);
    this.finished = ShutdownPromise.of(host, finished);
    const { signal } = options;
    if (signal !== undefined) {
      const onAbort = () => void this.close();
      if (signal.aborted) microtask(onAbort);
      else signal.addEventListener("abort", onAbort, { once: true });
      this.finished.then(() => signal.removeEventListener("abort", onAbort));
    }
    const onListen = options.onListen as ((address: Deno.Addr) => void) | undefined;
    const announce = () => callSafely(() => onListen?.(this.addr), reportCallback("onListen"));
    if (bound === undefined) announce();
    else {
      // Left unhandled, so that a worker without a port ends, as it does with `node:http`.
      bound.then(announce, (error) => {
        void this.close();
        throw error;
      });
    }
  }

  /** Counts so far. */
  stats(): HttpServerStats {
    return this.#host.stats();
  }

  /** Checks now, rather than within a minute, whether the certificate's files have changed. */
  async reloadCertificate(): Promise<void> {
    await this.#listener.reloadCertificate();
  }

  /**
   * Shuts down gracefully. It closes the port and tells the handlers (`info.closing`), answers what
   * still comes on idle connections for a tenth of a second, and lets running requests finish with
   * `Connection: close`. It also waits for the handlers of streams and WebSockets (see
   * `handlerGraceMs`), and for the work of `waitUntil()`. After `shutdownTimeoutMs` it cuts off the
   * rest.
   *
   * @returns A promise that resolves with {@linkcode HttpServer.finished}.
   *
   * @example
   * ```ts
   * import { serve } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const server = serve({ port: 0 }, () => new Response("Hello"));
   * assertEquals(await (await fetch(server.url)).text(), "Hello");
   * await server.close();
   * ```
   */
  close(): Promise<void> {
    return this.#shutdown(true);
  }

  #shutdown(isPatient: boolean): Promise<void> {
    void this.#listener.close();
    void this.#duplicate?.close();
    void this.#host.shutdown(isPatient);
    return this.finished;
  }

  /** Shuts down like `close()`, but closes idle connections at once. Meant for tests. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#shutdown(false);
  }
}

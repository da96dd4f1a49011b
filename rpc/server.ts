import {
  type AsyncContext,
  captureContext,
  importOutsideContext,
} from "../_internal/async_context.ts";
import { authorityOf } from "../_internal/net/address.ts";
import type { Listener } from "../_internal/net/listen.ts";
import { ListenError } from "../_internal/net/listen_error.ts";
import { passwordRefusal } from "../_internal/net/secret.ts";
import type { ServerTls } from "../_internal/net/server_tls.ts";
import { checkOptions, pickOptions } from "../_internal/options.ts";
import { deadline } from "../_internal/time.ts";
import { outsideTrace } from "../_internal/trace/active_trace.ts";
import { type ConnectionInfo, upgradeWebSocket } from "../web/websocket/internal.ts";
import { ownHandler } from "../_internal/net/request_stand_in.ts";
import { debugPage } from "./calls/debug_page.ts";
import { Deadlines } from "./calls/deadlines.ts";
import { FetchStreams } from "./connection/fetch_stream.ts";
import { UPGRADE_NAME } from "./connection/http_stream.ts";
import type { MethodStats, RpcServerStats } from "./calls/latencies.ts";
import type { ArgumentsSchema, RegisterOptions } from "./calls/methods.ts";
import { ServerConnection } from "./connection/server_connection.ts";
import type { FrameChannel, RpcStream } from "./connection/channel.ts";
import { KeepAlive } from "./connection/keep_alive.ts";
import { Refusal } from "./connection/call_frame.ts";
import type { Fitting, MethodSchemas } from "./_types.ts";
import {
  CLOSE_RULES,
  POLICY,
  type RpcLogEntry,
  type RpcServerOptions,
  SERVER_RULES,
} from "./core/server_options.ts";
import { ServiceHost } from "./core/service_host.ts";
import { isCallRequest } from "./http/message.ts";
import { ServedRequests } from "./http/served_requests.ts";
import type { RequestConnection } from "./request_connection.ts";
import { RpcError } from "./rpc_error.ts";
import { fromWebSocket } from "./transports.ts";

export type {
  ArgumentsSchema,
  MethodStats,
  RegisterOptions,
  RpcLogEntry,
  RpcServerOptions,
  RpcServerStats,
  RpcStream,
};

/**
 * Where an {@linkcode RpcServer} listens.
 *
 * @category Server
 */
export interface RpcListenOptions {
  /** The port; 0 for a free one. @default {0} */
  port?: number;
  /** The address to listen on. @default {"127.0.0.1"} */
  hostname?: string;
  /** The path of a Unix socket, instead of a port. @default {none} */
  path?: string;
  /**
   * Encrypts the connections; with `authorities`, only clients with a certificate from one of them
   * are admitted.
   *
   * `RpcClient.connect()` sends no certificate, so open such a connection yourself and pass it to
   * `RpcClient.over()`.
   *
   * @default {no TLS}
   */
  tls?: ServerTls;
  /** Closes the server when it aborts. @default {none} */
  signal?: AbortSignal;
}

const LISTEN_RULES = {
  port: "port",
  hostname: "string",
  path: "string",
  // Checked by itself, so that `null` is refused and does not mean plain text.
  tls: "any",
  signal: "signal",
} as const;
const START_RULES = { ...SERVER_RULES, ...LISTEN_RULES };
const TLS_POLICY = { aliases: { requestCert: "authorities" } };

/**
 * Serves the methods of ordinary classes to {@linkcode RpcClient}s. Any number of calls share a connection, and a slow one holds up no
 * other.
 *
 * @example
 * ```ts
 * import { RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * class Arith {
 *   multiply({ a, b }: { a: number; b: number }) {
 *     return a * b;
 *   }
 * }
 *
 * await using server = await RpcServer.start({ port: 0, services: { Arith: new Arith() } });
 * await using client = await RpcClient.connect(server.url);
 * const arith = client.service<Arith>("Arith");
 * assertEquals(await arith.multiply({ a: 7, b: 8 }), 56);
 * ```
 *
 * @category Start here
 */
export class RpcServer implements AsyncDisposable {
  /** The address that it listens on; empty for a Unix socket and before {@linkcode RpcServer.listen}. */
  hostname = "";
  /** The port that it listens on; 0 where there is none. */
  port = 0;
  /** What {@linkcode RpcClient.connect} takes: `tcp://127.0.0.1:4000`, `tls://…` or `unix:/path`. */
  url = "";
  /** Resolves when the server is closed and its last connection has ended. */
  readonly finished: Promise<void>;
  readonly #connections = new Set<ServerConnection>();
  readonly #listeners: Listener[] = [];
  readonly #running = new Set<Promise<void>>();
  readonly #fetchStreams = new FetchStreams();
  readonly #requests: ServedRequests;
  readonly #host: ServiceHost;
  readonly #finished = Promise.withResolvers<void>();
  readonly #keepAlive: KeepAlive;
  /** A connection starts in this async context, unless an HTTP request opens it. */
  readonly #context = outsideTrace(captureContext);
  readonly #inheritsContext: boolean;
  #closing: Promise<void> | undefined;

  /** Makes a server that does not listen yet. */
  constructor(options: RpcServerOptions = {}) {
    this.#host = new ServiceHost("RpcServer", options, Deadlines);
    const { clock, limits } = this.#host;
    this.#inheritsContext = options.inheritContext ?? false;
    this.#requests = new ServedRequests(this.#host);
    this.#keepAlive = new KeepAlive(clock, limits.keepAliveMs, () => this.#greeted());
    this.finished = this.#finished.promise;
    for (const [name, service] of Object.entries(options.services ?? {})) {
      this.register(name, service);
    }
    ownHandler(this.fetch);
    ownHandler(this.post);
  }

  /**
   * Starts a server.
   *
   * @throws {ListenError} If the port cannot be bound.
   * @throws {RpcError} With the code `unavailable` and a `ListenError` as its cause, if the Unix
   * socket cannot be bound.
   *
   * @example
   * ```ts
   * import { RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = await RpcServer.start({ port: 0, services: { Text } });
   * assertEquals(server.url, `tcp://127.0.0.1:${server.port}`);
   * ```
   */
  static async start(options: RpcServerOptions & RpcListenOptions = {}): Promise<RpcServer> {
    options = checkOptions("RpcServer.start()", options, START_RULES, POLICY);
    const server = new RpcServer(pickOptions(options, SERVER_RULES));
    await server.listen(pickOptions(options, LISTEN_RULES));
    return server;
  }

  /**
   * Adds a service. Clients can call the methods of its own class, or the functions of a plain
   * object. Inherited methods and arrow-function fields must be listed in `methods`. Note that
   * `private` in TypeScript hides nothing at run time. To hide a method, name it `#name` or pass a
   * list of `methods` without it. A schema whose output does not fit its method's parameters is a
   * type error.
   *
   * @throws {RpcError} With the code `not_found` if `methods` or `schemas` name an unknown method,
   * or the service has no methods.
   *
   * @example
   * ```ts
   * import { RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Notes = { list: () => ["Tea"], purge: () => {} };
   * await using server = new RpcServer().register("Notes", Notes, { methods: ["list"] });
   * assertEquals(server.services, { Notes: ["list"] });
   * ```
   */
  register<Service extends object, Schemas extends MethodSchemas = MethodSchemas>(
    name: string,
    service: Service & NoInfer<Fitting<Service, Schemas>>,
    options: Omit<RegisterOptions, "schemas"> & {
      /**
       * The schemas of each method's arguments; see {@linkcode RegisterOptions}.
       *
       * @default {arguments are not checked}
       */
      schemas?: Schemas;
    } = {},
  ): this {
    this.#host.register(name, service, options);
    for (const connection of this.#connections) connection.rebind();
    return this;
  }

  /** The names of all methods that can be called, by service. */
  get services(): Record<string, string[]> {
    return this.#host.names();
  }

  /**
   * Listens on a port or Unix socket; may be called again for another one.
   *
   * @throws {ListenError} If the port cannot be bound.
   * @throws {RpcError} With the code `unavailable` and a `ListenError` as its cause, if the Unix
   * socket cannot be bound.
   */
  async listen(options: RpcListenOptions = {}): Promise<void> {
    const { signal, tls, ...address } = checkOptions("listen()", options, LISTEN_RULES);
    const { clock, limits } = this.#host;

    // These load the socket and TLS modules of Node.js, which a server without a port does not need.
    const { listen } = await importOutsideContext(() => import("../_internal/net/listen.ts"));
    const { checkServerTls } = await importOutsideContext(() =>
      import("../_internal/net/server_tls.ts")
    );

    let listener: Listener | undefined;
    try {
      if (this.#closing === undefined) {
        listener = await listen({
          ...address,
          tls: tls === undefined ? tls : checkServerTls("the tls of RpcServer", tls, TLS_POLICY),
          handshakeTimeoutMs: limits.handshakeTimeoutMs,
          clock,
          warn: (message, details) => this.#host.logError(message, details),
        }, (connection) => {
          this.#track(this.#context.run(() => this.serve(connection, connection.remoteAddr)));
        });
      }
    } catch (error) {
      if (address.path === undefined || !(error instanceof ListenError)) throw error;
      throw new RpcError("unavailable", error.message, { cause: error });
    }
    if (listener === undefined || this.#closing !== undefined) {
      await listener?.close();
      throw new RpcError("unavailable", "The server is closed");
    }
    if (address.path === undefined) {
      this.hostname = listener.hostname;
      this.port = listener.port;
      this.url = `${tls === undefined ? "tcp" : "tls"}://${authorityOf(this.hostname, this.port)}`;
    } else this.url = `unix:${address.path}`;
    this.#listeners.push(listener);
    if (signal !== undefined) {
      const onAbort = () => void this.close();
      if (signal.aborted) onAbort();
      else signal.addEventListener("abort", onAbort, { once: true });
      void this.finished.then(() => signal.removeEventListener("abort", onAbort));
    }
  }

  #track(work: Promise<void>): void {
    this.#running.add(work);
    void work.finally(() => this.#running.delete(work));
  }

  /** Serves one connection over any stream of bytes. Resolves when it has ended; it never rejects. */
  serve(stream: RpcStream, remoteAddr?: Deno.Addr): Promise<void> {
    const context = this.#inheritsContext ? outsideTrace(captureContext) : this.#context;
    return this.#accept(context, stream, remoteAddr);
  }

  #accept(
    context: AsyncContext,
    stream: RpcStream,
    addr?: Deno.Addr,
    origin: { request?: Request } = {},
  ): Promise<void> {
    return context.run(() => this.#serve(new ServerConnection(this.#host, stream, addr, origin)));
  }

  async #serve(connection: ServerConnection): Promise<void> {
    const { remoteAddr } = connection;
    const { clock, limits } = this.#host;
    if (this.#connections.size >= limits.connections || this.#closing !== undefined) {
      if (this.#closing !== undefined) connection.refuseAsClosing();
      else connection.refuse(Refusal.BUSY, "it has too many connections");
      await connection.channel.finish();
      return;
    }
    this.#connections.add(connection);
    this.#keepAlive.start();
    const greeting = clock.after(limits.handshakeTimeoutMs, () => {
      if (!connection.greeted) connection.channel.close();
    });
    try {
      await connection.run();
    } catch (error) {
      // A client that is cut off is usual; one that breaks the protocol should be seen.
      const isFault = error instanceof RpcError || (error as Error).name === "CodecError";
      if (isFault) this.#host.logError("A connection failed", { remoteAddr, error });
    } finally {
      greeting.cancel();
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#keepAlive.stop();
    }
  }

  /**
   * Serves HTTP requests beside a web application: mount it at `/_rpc_`. Clients that connect to
   * `http://host/_rpc_` or `ws://host/_rpc_` upgrade to an RPC connection. Other requests get a
   * page with the services, their methods, calls and latencies, or the same as JSON. A page of
   * another origin can't open a WebSocket.
   *
   * As a route of an `App` it is behind the app's middleware. As the `connect` handler of
   * `serve()`, it bypasses middleware and answers at any path.
   *
   * Under `Deno.serve`, an `http://` connection uses a WebSocket.
   */
  readonly fetch = (request: Request, info?: RequestConnection): Response => {
    const upgrade = request.headers.get("upgrade")?.toLowerCase();
    const context = outsideTrace(captureContext);
    const isTunnel = request.method === "CONNECT" || upgrade === UPGRADE_NAME;
    if (isTunnel && info?.upgrade !== undefined) {
      return info.upgrade({ upgrade: UPGRADE_NAME }, async (connection) => {
        await this.#accept(context, connection, info.remoteAddr, { request });
      });
    }
    if (upgrade === "websocket" && info?.upgrade !== undefined) {
      return upgradeWebSocket(
        request,
        // Only the servers of `web` have `upgrade()`.
        info as ConnectionInfo,
        (socket) => this.#accept(context, fromWebSocket(socket), info.remoteAddr, { request }),
      );
    }
    // Under Deno.serve.
    if (upgrade === "websocket") {
      const origin = request.headers.get("origin");
      if (origin !== null && URL.parse(origin)?.host !== request.headers.get("host")) {
        return new Response("This origin may not connect\n", { status: 403 });
      }
      // The address, the URL and the headers are gone once the request is upgraded.
      const remoteAddr = info?.remoteAddr;
      Object.defineProperty(request, "url", { value: request.url });
      Object.defineProperty(request, "headers", { value: new Headers(request.headers) });
      const { socket, response } = Deno.upgradeWebSocket(request);
      this.#track(this.#accept(context, fromWebSocket(socket), remoteAddr, { request }));
      return response;
    }
    if (upgrade === UPGRADE_NAME) {
      return new Response("Connect with a WebSocket\n", {
        status: 426,
        headers: { upgrade: "websocket" },
      });
    }
    if (request.method !== "GET" && request.method !== "HEAD") {
      return new Response("Method not allowed\n", { status: 405, headers: { allow: "GET, HEAD" } });
    }
    const refusal = passwordRefusal(this.#host.secrets, request);
    if (refusal !== undefined) return refusal;
    const headers = { "cache-control": "no-store" };
    if (request.headers.get("accept")?.includes("application/json")) {
      return Response.json({ services: this.services, stats: this.stats() }, { headers });
    }
    return new Response(debugPage(this.services, this.stats()), {
      headers: { ...headers, "content-type": "text/html; charset=utf-8" },
    });
  };

  /**
   * Serves an `HttpRpcClient`, whose every call is one request, and a `BrowserRpcClient` with `transport: "fetch"`, all of whose
   * requests must reach this same server. Mount it for `POST` at `/_rpc_`, or use it as a fetch handler. Every call passes through the
   * app's middleware.
   */
  readonly post = (
    request: Request,
    info?: Pick<RequestConnection, "remoteAddr">,
  ): Promise<Response> => {
    if (isCallRequest(request)) return this.#requests.respond(request, info);
    return this.#fetchStreams.respond(request, (stream, origin) => {
      const served = this.#accept(outsideTrace(captureContext), stream, info?.remoteAddr, origin);
      this.#track(served);
      return served;
    });
  };

  /** The connections that speak the protocol; others have their time for the handshake. */
  *#greeted(): Iterable<{ channel: FrameChannel; end: () => void }> {
    for (const { channel, greeted } of this.#connections) {
      if (greeted) yield { channel, end: () => channel.close() };
    }
  }

  /**
   * Returns the numbers of connections and calls, and the latencies of each method.
   *
   * @example
   * ```ts
   * import { RpcClient, RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = new RpcServer({ services: { Text } });
   * await using client = await RpcClient.connect(server);
   * await client.call("Text.upper", ["hi"]);
   * assertEquals(server.stats().calls, 1);
   * ```
   */
  stats(): RpcServerStats {
    let active = this.#requests.active;
    for (const connection of this.#connections) active += connection.active;
    return { connections: this.#connections.size, active, ...this.#host.counts() };
  }

  /**
   * Refuses new calls, waits for the running ones, and closes all connections. An open stream is a
   * running call: see `shutdownSignal()` and the option `endStreamsOnClose`. Each client then has up
   * to 2 s to read its last results.
   *
   * @example
   * ```ts
   * import { RpcServer } from "@groundwork/std/rpc";
   *
   * const server = await RpcServer.start({ port: 0 });
   * await server.close({ timeoutMs: 5_000 });
   * await server.finished;
   * ```
   */
  async close(options: {
    /** The longest wait for running calls. @default {the limit `shutdownTimeoutMs`} */
    timeoutMs?: number;
  } = {}): Promise<void> {
    const { timeoutMs } = checkOptions("close()", options, CLOSE_RULES);
    await (this.#closing ??= this.#close(timeoutMs ?? this.#host.limits.shutdownTimeoutMs));
  }

  async #close(timeoutMs: number): Promise<void> {
    for (const listener of this.#listeners) this.#track(listener.close());
    // A method that closes its own server has returned by then, and counts as running.
    await Promise.resolve();
    const drained = Promise.all(
      [this.#requests, ...this.#connections].map((source) => source.drain()),
    );
    await deadline(drained, timeoutMs, () => {}, this.#host.clock);
    this.#requests.close();
    for (const connection of this.#connections) connection.channel.close();
    await Promise.all(this.#running);
    this.#host.deadlines.clear();
    this.#finished.resolve();
  }

  /** The same as {@linkcode RpcServer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

import { type ConnectionInfo, ListenError, upgradeWebSocket } from "../web/mod.ts";
import { debugPage } from "./_debug_page.ts";
import { Deadlines } from "./_deadlines.ts";
import { UPGRADE_NAME } from "./_http_stream.ts";
import { Latencies, type MethodStats } from "./_latencies.ts";
import { type Method, methodsOf } from "./_methods.ts";
import {
  type ArgumentsSchema,
  type BoundMethod,
  ServerConnection,
  type ServerHost,
} from "./_server_connection.ts";
import type { FrameChannel, RpcStream } from "./_channel.ts";
import { KeepAlive } from "./_keep_alive.ts";
import { checkOptions, pickOptions } from "./_options.ts";
import { Refusal } from "./_call_frame.ts";
import { MAX_TIMER_MS } from "./_wait.ts";
import { DEFAULT_CODECS, type RpcCodec } from "./codec.ts";
import type { RpcServerInterceptor } from "./interceptors.ts";
import { checkedLimits, DEFAULT_RPC_SERVER_LIMITS, type RpcServerLimits } from "./limits.ts";
import { RpcError } from "./rpc_error.ts";
import { fromWebSocket } from "./transports.ts";

export type { ArgumentsSchema, MethodStats, RpcStream };

/** An event that a server tells of. */
export interface RpcLogEntry {
  /** `info` for what is usual, `error` for what a person should see. */
  level: "info" | "error";
  /** What happened. */
  message: string;
  /** The client's address. */
  remoteAddr?: Deno.Addr | undefined;
  /** What was thrown. */
  error?: unknown;
}

/** Options of an {@linkcode RpcServer}. */
export interface RpcServerOptions {
  /** Services by name, as {@linkcode RpcServer.register} takes them. */
  services?: Readonly<Record<string, object>>;
  /** Codecs that clients may choose from. @default {MessagePack, JSON, CBOR} */
  codecs?: readonly RpcCodec[];
  /** Stand around every call, the first one outermost. */
  interceptors?: readonly RpcServerInterceptor[];
  /** Bounds on what clients may do; those not given are {@linkcode DEFAULT_RPC_SERVER_LIMITS}. */
  limits?: Partial<RpcServerLimits>;
  /** Takes what happens to connections. @default {nothing is logged} */
  log?: (entry: RpcLogEntry) => void;
}

/** Where an {@linkcode RpcServer} listens. */
export interface RpcListenOptions {
  /** The port; 0 for a free one. @default {0} */
  port?: number;
  /** The address to listen on. @default {"127.0.0.1"} */
  hostname?: string;
  /** The path of a Unix socket, instead of a port. */
  path?: string;
  /** A certificate and its key as PEM text: the connections are encrypted. */
  tls?: { cert: string; key: string };
  /** Closes the server when it aborts. */
  signal?: AbortSignal;
}

/** Options of {@linkcode RpcServer.register}. */
export interface RegisterOptions {
  /** The methods that can be called. @default {those that the service's own class defines} */
  methods?: readonly string[];
  /** Checks the arguments of a method, by its name: returns them, changed or not, or throws. */
  schemas?: Readonly<Record<string, ArgumentsSchema>>;
}

/** Counts of a running server. */
export interface RpcServerStats {
  /** Open connections. */
  connections: number;
  /** Calls that run. */
  active: number;
  /** Calls that have ended. */
  calls: number;
  /** Each method by its name, `Service.method`. */
  methods: Record<string, MethodStats>;
}

const SERVER_OPTIONS = ["services", "codecs", "interceptors", "limits", "log"] as const;
const LISTEN_OPTIONS = ["port", "hostname", "path", "tls", "signal"] as const;

interface Service {
  target: object;
  methods: ReadonlyMap<string, Method>;
  schemas: Readonly<Record<string, ArgumentsSchema>>;
}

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
  readonly #services = new Map<string, Service>();
  readonly #latencies = new Map<string, Latencies>();
  readonly #connections = new Set<ServerConnection>();
  readonly #listeners: Deno.Listener[] = [];
  readonly #running = new Set<Promise<void>>();
  readonly #host: ServerHost;
  readonly #log: (entry: RpcLogEntry) => void;
  readonly #finished = Promise.withResolvers<void>();
  readonly #keepAlive: KeepAlive;
  #closing: Promise<void> | undefined;

  /** Makes a server that does not listen yet. */
  constructor(options: RpcServerOptions = {}) {
    checkOptions("RpcServer", options, SERVER_OPTIONS);
    const { codecs = DEFAULT_CODECS, interceptors = [] } = options;
    const limits = checkedLimits(DEFAULT_RPC_SERVER_LIMITS, options.limits);
    this.#log = options.log ?? (() => {});
    this.#host = {
      codecs,
      limits,
      deadlines: new Deadlines(),
      intercept: interceptors.length === 0
        ? undefined
        : (context, run) =>
          interceptors.reduceRight<() => unknown>(
            (next, interceptor) => () => interceptor(context, next),
            run,
          )(),
      find: (service, method) => this.#find(service, method),
      latencies: (service, method) => this.#latenciesOf(`${service}.${method}`),
    };
    this.#keepAlive = new KeepAlive(limits.keepAliveMs, () => this.#greeted());
    this.finished = this.#finished.promise;
    for (const [name, service] of Object.entries(options.services ?? {})) {
      this.register(name, service);
    }
  }

  /**
   * Starts a server.
   *
   * @throws {ListenError} If the port or path can't be had.
   */
  static async start(options: RpcServerOptions & RpcListenOptions = {}): Promise<RpcServer> {
    checkOptions("RpcServer", options, [...SERVER_OPTIONS, ...LISTEN_OPTIONS]);
    const server = new RpcServer(pickOptions(options, SERVER_OPTIONS));
    await server.listen(pickOptions(options, LISTEN_OPTIONS));
    return server;
  }

  /**
   * Offers the methods of an object. Those of its own class can be called, of a plain object its functions; never its constructor,
   * inherited ones or fields. Mind that `private` in TypeScript hides nothing at run time: `#name` does, or a list of `methods`.
   *
   * @throws {RpcError} With the code `not_found` if `methods` or `schemas` name one that is not there, or there is none at all.
   */
  register(name: string, service: object, options: RegisterOptions = {}): this {
    if (typeof service !== "object" || service === null) {
      throw new RpcError(
        "invalid_argument",
        `Cannot register ${name}: the service is not an object`,
      );
    }
    if (!/^[\w$-]+(\.[\w$-]+)*$/.test(name)) {
      throw new RpcError("invalid_argument", `Cannot register '${name}': it is not a name`);
    }
    checkOptions("register()", options, ["methods", "schemas"]);
    const methods = methodsOf(service, options.methods);
    const schemas = options.schemas ?? {};
    const missing = Object.keys(schemas).find((method) => !methods.has(method));
    if (methods.size === 0 || missing !== undefined) {
      throw new RpcError(
        "not_found",
        `Cannot register ${name}: it has no method${missing === undefined ? "s" : ` ${missing}`}`,
      );
    }
    this.#services.set(name, { target: service, methods, schemas });
    for (const connection of this.#connections) connection.rebind();
    return this;
  }

  /** The names of all methods that can be called, by service. */
  get services(): Record<string, string[]> {
    return Object.fromEntries(
      [...this.#services].map(([name, { methods }]) => [name, [...methods.keys()]]),
    );
  }

  #find(name: string, method: string): BoundMethod | undefined {
    const service = this.#services.get(name);
    const run = service?.methods.get(method);
    if (run === undefined) return undefined;
    return {
      target: service!.target,
      run,
      schema: Object.hasOwn(service!.schemas, method) ? service!.schemas[method] : undefined,
      latencies: this.#latenciesOf(`${name}.${method}`),
    };
  }

  #latenciesOf(name: string): Latencies {
    let latencies = this.#latencies.get(name);
    if (latencies === undefined) this.#latencies.set(name, latencies = new Latencies());
    return latencies;
  }

  /**
   * Listens on a port or Unix socket; may be called again for another one.
   *
   * @throws {ListenError} If the port can't be had.
   * @throws {RpcError} With the code `unavailable` if the path can't.
   */
  // deno-lint-ignore require-await -- so that errors reject, whatever the transport
  async listen(options: RpcListenOptions = {}): Promise<void> {
    if (this.#closing !== undefined) throw new RpcError("unavailable", "The server is closed");
    const { port = 0, hostname = "127.0.0.1", path, tls, signal } = options;
    checkOptions("listen()", options, LISTEN_OPTIONS);
    if (path !== undefined && tls !== undefined) {
      throw new TypeError("Cannot use tls on a Unix socket");
    }
    let listener: Deno.Listener;
    try {
      listener = path !== undefined
        ? Deno.listen({ transport: "unix", path }) as unknown as Deno.Listener
        : tls === undefined
        ? Deno.listen({ port, hostname })
        : Deno.listenTls({ port, hostname, ...tls });
    } catch (error) {
      if (error instanceof Deno.errors.NotCapable) throw error;
      if (path === undefined) throw new ListenError(hostname, port, error);
      throw new RpcError("unavailable", `Cannot listen on ${path}: ${(error as Error).message}`, {
        cause: error,
      });
    }
    if (path === undefined) {
      const address = listener.addr as Deno.NetAddr;
      this.hostname = address.hostname;
      this.port = address.port;
      const host = address.hostname.includes(":") ? `[${address.hostname}]` : address.hostname;
      this.url = `${tls === undefined ? "tcp" : "tls"}://${host}:${address.port}`;
    } else this.url = `unix:${path}`;
    if (signal !== undefined) {
      const onAbort = () => void this.close();
      if (signal.aborted) onAbort();
      else signal.addEventListener("abort", onAbort, { once: true });
      void this.finished.then(() => signal.removeEventListener("abort", onAbort));
    }
    this.#listeners.push(listener);
    this.#track(this.#accept(listener));
  }

  async #accept(listener: Deno.Listener): Promise<void> {
    while (this.#closing === undefined) {
      let connection: Deno.Conn;
      try {
        connection = await listener.accept();
      } catch (error) {
        if (this.#closing !== undefined || error instanceof Deno.errors.BadResource) return;
        // Too many open files, or a handshake that failed: the next one may do better.
        this.#log({ level: "error", message: "Cannot accept a connection", error });
        await new Promise((resolve) => setTimeout(resolve, 50));
        continue;
      }
      if ("setNoDelay" in connection) (connection as Deno.TcpConn).setNoDelay(true);
      this.#track(this.serve(connection, connection.remoteAddr));
    }
  }

  #track(work: Promise<void>): void {
    this.#running.add(work);
    void work.finally(() => this.#running.delete(work));
  }

  /** Serves one connection over any stream of bytes. Resolves when it has ended; it never rejects. */
  async serve(stream: RpcStream, remoteAddr?: Deno.Addr): Promise<void> {
    const connection = new ServerConnection(this.#host, stream, remoteAddr);
    const { limits } = this.#host;
    if (this.#connections.size >= limits.connections || this.#closing !== undefined) {
      connection.refuse(Refusal.BUSY, "it has too many connections, or is closing");
      await connection.channel.finish();
      return;
    }
    this.#connections.add(connection);
    this.#keepAlive.start();
    const greeting = setTimeout(() => {
      if (!connection.greeted) connection.channel.close();
    }, Math.min(limits.handshakeTimeoutMs, MAX_TIMER_MS));
    try {
      await connection.run();
    } catch (error) {
      // A client that is cut off is usual; one that breaks the protocol should be seen.
      const isFault = error instanceof RpcError || (error as Error).name === "CodecError";
      if (isFault) this.#log({ level: "error", message: "A connection failed", remoteAddr, error });
    } finally {
      clearTimeout(greeting);
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#keepAlive.stop();
    }
  }

  /**
   * Serves HTTP requests beside a web application: mount it at `/_rpc_`. Clients that connect to `http://host/_rpc_` or
   * `ws://host/_rpc_` leave HTTP there; everybody else gets a page with the services, their methods, calls and latencies, or the same as
   * JSON. A page of another origin can't open a WebSocket.
   */
  readonly fetch = (request: Request, info?: ConnectionInfo): Response => {
    const upgrade = request.headers.get("upgrade")?.toLowerCase();
    const isTunnel = request.method === "CONNECT" || upgrade === UPGRADE_NAME;
    if (isTunnel && info?.upgrade !== undefined) {
      return info.upgrade({ upgrade: UPGRADE_NAME }, async (connection) => {
        await this.serve(connection, info.remoteAddr);
      });
    }
    if (upgrade === "websocket" && info?.upgrade !== undefined) {
      return upgradeWebSocket(
        request,
        info,
        (socket) => this.serve(fromWebSocket(socket), info.remoteAddr),
      );
    }
    // Under Deno.serve.
    if (upgrade === "websocket") {
      const origin = request.headers.get("origin");
      if (origin !== null && URL.parse(origin)?.host !== request.headers.get("host")) {
        return new Response("This origin may not connect\n", { status: 403 });
      }
      // The address is gone once the request is upgraded.
      const remoteAddr = info?.remoteAddr;
      const { socket, response } = Deno.upgradeWebSocket(request);
      this.#track(this.serve(fromWebSocket(socket), remoteAddr));
      return response;
    }
    if (request.method !== "GET" && request.method !== "HEAD") {
      return new Response("Method not allowed\n", { status: 405, headers: { allow: "GET, HEAD" } });
    }
    const headers = { "cache-control": "no-store" };
    if (request.headers.get("accept")?.includes("application/json")) {
      return Response.json({ services: this.services, stats: this.stats() }, { headers });
    }
    return new Response(debugPage(this.services, this.stats()), {
      headers: { ...headers, "content-type": "text/html; charset=utf-8" },
    });
  };

  /** The connections that speak the protocol; others have their time for the handshake. */
  *#greeted(): Iterable<{ channel: FrameChannel; end: () => void }> {
    for (const { channel, greeted } of this.#connections) {
      if (greeted) yield { channel, end: () => channel.close() };
    }
  }

  /** Counts so far. */
  stats(): RpcServerStats {
    const methods: Record<string, MethodStats> = {};
    let calls = 0;
    for (const [name, latencies] of this.#latencies) {
      methods[name] = latencies.stats();
      calls += latencies.calls;
    }
    let active = 0;
    for (const connection of this.#connections) active += connection.active;
    return { connections: this.#connections.size, active, calls, methods };
  }

  /**
   * Takes no more calls, waits for those that run, and ends all connections.
   *
   * @param options.timeoutMs The longest wait, in milliseconds; by default the limit `shutdownTimeoutMs`.
   */
  close(options: { timeoutMs?: number } = {}): Promise<void> {
    return this.#closing ??= this.#close(
      options.timeoutMs ?? this.#host.limits.shutdownTimeoutMs,
    );
  }

  async #close(timeoutMs: number): Promise<void> {
    // The loops that accept see that the server is closing.
    await Promise.resolve();
    for (const listener of this.#listeners) listener.close();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const patience = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, Math.min(timeoutMs, MAX_TIMER_MS));
    });
    const drained = Promise.all([...this.#connections].map((connection) => connection.drain()));
    await Promise.race([drained, patience]);
    clearTimeout(timer);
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

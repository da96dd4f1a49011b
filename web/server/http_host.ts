/** Serves connections from any source: limits, deadlines, counts and the shutdown. */
import { LIMITS } from "../_options.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import { type AsyncContext, captureContext } from "../../_internal/async_context.ts";
import { type Clock, deadline, sleep, systemClock, type Timer } from "../../_internal/time.ts";
import { checkLimits, type OptionRules } from "../../_internal/options.ts";
import type { Listener, ListenOptions } from "../../_internal/net/listen.ts";
import type { ServerTls } from "../../_internal/net/server_tls.ts";
import { QuicSide } from "./quic_side.ts";
import { isDenoTracing, otelMeter } from "../../_internal/trace/open_telemetry.ts";
import { forOthers } from "../../_internal/net/request_stand_in.ts";
import { callHandler } from "../request/hand_over.ts";
import { measured } from "./_measured_handler.ts";
import { traced } from "./_traced_handler.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import type { Handler, ProtocolHandler, ProtocolHost, QuicProtocol } from "../handler.ts";
import { HttpError } from "../http_error.ts";
import { DEFAULT_HTTP1_LIMITS, type Http1Limits } from "./http1_limits.ts";
import type { HttpServerStats, ServeConnectionOptions } from "./http1.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { toBodyError } from "../request/body_error.ts";
import { forwarded } from "../request/forwarded.ts";
import { type ConnectionHost, Http1Connection } from "./_http1_connection.ts";
import type { ByteBuffer } from "./http1_input.ts";
import { LazyRequest } from "./http1_request.ts";
import { describeError, escapeControls, formatTime } from "../../_internal/log_text.ts";
import { pathOf } from "../routing/path.ts";
import { isReported } from "../failures/logged_errors.ts";
import { CoarseClock, TICK_MS } from "./_server_clock.ts";
import { ShutdownPromise } from "./shutdown_promise.ts";
import { TakenStream } from "./taken_stream.ts";
import { RunningHandlers } from "../request/running_handlers.ts";
import { runStartCheck } from "../routing/start_check.ts";
import { TrustedProxies } from "../request/trusted_proxies.ts";
import { reportCallback } from "../failures/callbacks.ts";

/** The rules of `ServeConnectionOptions`. */
export const CONNECTION_RULES: OptionRules<ServeConnectionOptions> = {
  signal: "signal",
  limits: "object",
  shutdownTimeoutMs: "nonNegative",
  handlerGraceMs: "nonNegative",
  onError: "function",
  log: "log",
  clock: "clock",
  tracer: "object",
  trustedProxies: "array",
  forwardedHeaders: "strings",
  lazyRequests: "boolean",
  http2: "function",
  connect: "function",
};

/** A connection as the server holds it. */
interface Served {
  /** Whether it could be closed now without a loss. */
  readonly idle: boolean;
  close(): void;
  /** Ends it while it is idle. */
  dismiss?(): void;
  /** Called now and then, to end what has taken too long. */
  expire(nowMs: number): void;
  postpone(lateMs: number): void;
}

/** A tick that is this late means that the program itself was busy. */
const LATE_MS = 1_000;
/** The least time between two warnings of the same kind. */
const WARN_MS = 60_000;
/** How long a shutdown that is patient waits for what is on its way to idle connections. */
const LAST_TURN_MS = 5;
const LAST_TURNS = 20;
/** The same for one that only has to read what is there. */
const QUICK_TURNS = 3;
const MIN_HANDSHAKES = 1_024;
/** Well below the ten seconds after which Docker kills a process, since an endless handler uses it up. */
const HANDLER_GRACE_MS = 3_000;

const BUSY = new TextEncoder().encode(
  "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nRetry-After: 1\r\n" +
    "Connection: close\r\n\r\n",
);

/** Completes and checks limits; one that is `undefined` is the default. */
export function completeLimits(given: Partial<Http1Limits> | undefined): Http1Limits {
  return checkLimits("the limits of a server", DEFAULT_HTTP1_LIMITS, given, LIMITS);
}

/** JavaScript callers pass what they like; name the mistake at once. */
function toHandler(handler: Handler | { fetch: Handler }, isLazy: boolean): Handler {
  if (typeof handler === "function" || typeof handler?.fetch === "function") {
    if (isLazy) return (request, info) => callHandler(handler, LazyRequest.keepLazy(request), info);
    return (request, info) => callHandler(handler, request, info);
  }
  throw new TypeError("Cannot serve without a handler: it must be a function, or have a fetch()");
}

export class HttpHost implements ConnectionHost {
  readonly limits: Http1Limits;
  readonly handler: Handler;
  readonly clock: CoarseClock;
  readonly outputs: ByteBuffer[] = [];
  readonly http2: ProtocolHandler | undefined;
  readonly connect: Handler | undefined;
  readonly trustedProxies: TrustedProxies | undefined;
  readonly context: AsyncContext = outsideTrace(captureContext);
  /** Resolves when a shutdown has seen the last connection and all background work end. */
  readonly finished: Promise<void>;
  draining = false;
  readonly #application: Handler;
  readonly #quic: QuicSide | undefined;
  readonly #tls: ServerTls | undefined;
  readonly #closing = new AbortController();
  readonly #handlers = new RunningHandlers(this.#closing.signal);
  readonly #time: Clock;
  readonly #shutdownTimeoutMs: number;
  readonly #log: Log | undefined;
  readonly #onError: ServeConnectionOptions["onError"];
  readonly #connections = new Set<Served>();
  readonly #perAddress = new Map<string, number>();
  readonly #warnedAtMs = new Map<string, number>();
  readonly #done = Promise.withResolvers<void>();
  readonly #backgroundWork = new Set<Promise<unknown>>();
  #ticker: Timer | undefined;
  #deadlineMs = Infinity;
  /** Set in a shutdown, once idle connections have had their last turn. */
  #closesIdle = false;
  #active = 0;
  #requests = 0;
  #refused = 0;

  /**
   * @throws {TypeError} If the handler is not a function, or an option is not one.
   * @throws {RangeError} If a limit is not a positive number.
   */
  constructor(
    options: ServeConnectionOptions & { http3?: QuicProtocol },
    handler: Handler | { fetch: Handler },
    tls?: ServerTls,
  ) {
    const { http3, tracer, clock = systemClock, shutdownTimeoutMs = 10_000 } = options;
    const plain = toHandler(handler, options.lazyRequests ?? false);
    runStartCheck(handler);
    const meter = isDenoTracing() ? otelMeter() : undefined;
    const observed = tracer === undefined && !isDenoTracing() ? plain : traced(tracer, plain);
    this.#application = meter === undefined ? observed : measured(meter, observed);
    this.#tls = tls;
    this.#quic = http3 && new QuicSide(http3, tls, (message, more) => this.warn(message, more));
    this.handler = this.#quic?.announcing(this.#application) ?? this.#application;
    this.#time = clock;
    this.clock = new CoarseClock(clock);
    this.#shutdownTimeoutMs = shutdownTimeoutMs;
    this.limits = completeLimits(options.limits);
    this.http2 = options.http2;
    this.connect = options.connect;
    this.trustedProxies = options.trustedProxies === undefined
      ? undefined
      : new TrustedProxies(options.trustedProxies, options.forwardedHeaders);
    this.#log = options.log;
    this.#onError = options.onError;
    this.finished = this.#done.promise
      .then(() => this.#awaitHandlers(options.handlerGraceMs ?? HANDLER_GRACE_MS))
      .then(() => this.#awaitBackgroundWork())
      .then(() => this.#quic?.close());
  }

  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** This server for other protocols, which know nothing of proxies. */
  get protocolHost(): ProtocolHost {
    return this.#hostOf(this.handler);
  }

  #hostOf(handler: Handler): ProtocolHost {
    const { trustedProxies } = this;
    return {
      handler: trustedProxies === undefined
        ? handler
        : (request, info) => handler(...forwarded(trustedProxies, request, info)),
      clock: this.#time,
      signal: this.signal,
      connect: this.connect,
      onError: (error, request) => this.onError(error, request),
      requestStarted: () => this.requestStarted(),
      requestEnded: () => this.requestEnded(),
      waitUntil: (work) => this.waitUntil(work),
    };
  }

  /** The options of `listen()` that follow from this server's. */
  get listenOptions(): ListenOptions {
    return {
      alpnProtocols: this.http2 === undefined ? ["http/1.1"] : ["h2", "http/1.1"],
      handshakeTimeoutMs: this.limits.handshakeTimeoutMs,
      // A small limit on connections is not meant to let a burst of clients drop one another.
      maxHandshakes: Math.max(this.limits.connections, MIN_HANDSHAKES),
      clock: this.#time,
      warn: (message, details) => this.warn(message, details),
      onDisconnect: () => void this.shutdown(),
      onTls: (tls) => this.#quic?.setTls(tls),
    };
  }

  /**
   * Opens the UDP port beside a listener, if the server has HTTP/3.
   *
   * @throws {ListenError} If it is taken. The listener is closed then.
   */
  listenBeside(listener: Listener): void {
    const { hostname, port } = listener;
    const admit = (remoteAddr: Deno.Addr, close: () => void): (() => void) | undefined => {
      const leave = this.#admit(remoteAddr);
      if (leave === undefined) return undefined;
      const served = { idle: false, close, expire() {}, postpone() {} };
      this.#connections.add(served);
      return () => {
        this.#connections.delete(served);
        leave();
      };
    };
    try {
      this.#quic?.listen({ ...this.#hostOf(this.#application), hostname, port, admit }, this.#tls!);
    } catch (error) {
      void listener.close();
      throw error;
    }
  }

  requestStarted(): void {
    this.#active++;
    this.#requests++;
  }

  requestEnded(): void {
    this.#active--;
  }

  waitUntil(work: Promise<unknown>): void {
    const watched: Promise<unknown> = Promise.resolve(work)
      .catch(reportCallback("waitUntil"))
      .finally(() => this.#backgroundWork.delete(watched));
    if (!ShutdownPromise.waitsFor(this, work)) this.#backgroundWork.add(watched);
  }

  /** Waits for the callbacks of streams and WebSockets, whose connections have ended. */
  async #awaitHandlers(graceMs: number): Promise<void> {
    await this.#handlers.wait(graceMs, () => this.#deadlineMs - this.#time.monotonic());
    const { count } = this.#handlers;
    if (count === 0 || graceMs === 0) return;
    this.warn("the shutdown timed out on handlers whose clients are gone", { handlers: count });
  }

  /** Waits for the work of `waitUntil()`, which may add more, until the shutdown's deadline. */
  async #awaitBackgroundWork(): Promise<void> {
    const work = this.#backgroundWork;
    while (work.size > 0) {
      const leftMs = this.#deadlineMs - this.#time.monotonic();
      if (leftMs <= 0) {
        return this.warn("the shutdown timed out on the work of waitUntil()", { tasks: work.size });
      }
      await deadline(Promise.all(work), leftMs, () => {}, this.#time);
    }
  }

  stats(): HttpServerStats {
    return {
      connections: this.#connections.size,
      active: this.#active,
      requests: this.#requests,
      refused: this.#refused,
    };
  }

  onError(error: unknown, request: Request): Response | Promise<Response> {
    if (this.#onError !== undefined) return this.#onError(error, forOthers(request));
    // A thrown response is sent as it is.
    if (error instanceof Response) return error;
    const known = error instanceof HttpError ? error : toBodyError(error);
    if (known !== undefined && known.status < 500) return known.toResponse();
    if (!isReported(error)) this.#reportError(error, request);
    return known?.toResponse() ?? new Response("Internal Server Error", { status: 500 });
  }

  #reportError(error: unknown, request: Request): void {
    const { method } = request;
    // Without the query, which may hold secrets.
    const path = pathOf(request.url);
    if (this.#log !== undefined) {
      this.#log(logEntry("error", "request failed", { method, path, error }, this.#time));
    } else {
      const what = `${method} ${escapeControls(path)}`;
      console.error(
        `[${formatTime(new Date(this.#time.now()))}] Cannot answer ${what}: ${
          describeError(error)
        }`,
      );
    }
  }

  /** Tells an operator of something that lasts, once a minute. */
  warn(message: string, details: Record<string, unknown> = {}): void {
    const nowMs = this.#time.monotonic();
    if (nowMs - (this.#warnedAtMs.get(message) ?? -Infinity) < WARN_MS) return;
    this.#warnedAtMs.set(message, nowMs);
    if (this.#log !== undefined) {
      this.#log(logEntry("warn", message, details, this.#time));
    } else {
      const text = Object.entries(details).map(([name, value]) => `, ${name} ${value}`).join("");
      console.error(
        `[${formatTime(new Date(this.#time.now()))}] Warning: ${message}${escapeControls(text)}`,
      );
    }
  }

  /** Serves a connection; resolves when it has ended. One beyond the limits is refused. */
  async serve(stream: ByteStream): Promise<void> {
    const leave = this.#admit(stream.remoteAddr);
    if (leave === undefined) return refuse(stream);
    try {
      await this.context.run(() => this.#run(stream));
    } finally {
      leave();
    }
  }

  /** Counts a connection if the limits allow it, and returns the function to call at its end. */
  #admit(remoteAddr: Deno.Addr): (() => void) | undefined {
    const address = "hostname" in remoteAddr ? remoteAddr.hostname : "";
    const { connections, connectionsPerAddress } = this.limits;
    const fromThere = this.#perAddress.get(address) ?? 0;
    const reached = this.#connections.size >= connections
      ? "connections"
      : fromThere >= connectionsPerAddress
      ? "connectionsPerAddress"
      : undefined;
    if (reached !== undefined) {
      this.#refused++;
      this.warn(`connections are refused: the limit ${reached} is reached`, {
        limit: this.limits[reached],
      });
      return undefined;
    }
    const isCounted = connectionsPerAddress < Infinity;
    if (isCounted) this.#perAddress.set(address, fromThere + 1);
    if (this.#ticker === undefined) {
      this.clock.update();
      this.#ticker = this.#time.every(TICK_MS, () => this.#tick());
    }
    return () => {
      if (isCounted) {
        const left = this.#perAddress.get(address)! - 1;
        if (left === 0) this.#perAddress.delete(address);
        else this.#perAddress.set(address, left);
      }
      if (this.#connections.size === 0) {
        this.#ticker?.cancel();
        this.#ticker = undefined;
        this.#finishIfEmpty();
      }
    };
  }

  async #run(stream: ByteStream): Promise<void> {
    if (stream.protocol === "h2" && this.http2 !== undefined) {
      const close = (): void => closeStream(stream);
      const served = { idle: false, close, expire() {}, postpone() {} };
      this.#connections.add(served);
      const taken = new TakenStream(stream, undefined, close);
      try {
        await this.http2(taken, this.protocolHost);
      } catch {
        // The client broke the connection, or the protocol's rules.
      }
      close();
      this.#connections.delete(served);
      return;
    }
    const connection = new Http1Connection(stream, this);
    this.#connections.add(connection);
    await connection.run();
    this.#connections.delete(connection);
  }

  /** One timer for all connections: each holds its own deadline. */
  #tick(): void {
    const { clock } = this;
    const beforeMs = clock.nowMs;
    clock.update();
    const { nowMs } = clock;
    const lateMs = nowMs - beforeMs - TICK_MS;
    const isOver = nowMs >= this.#deadlineMs;
    for (const connection of this.#connections) {
      // Input that arrived meanwhile has not been read yet.
      if (lateMs > LATE_MS) connection.postpone(lateMs);
      if (isOver) connection.close();
      else if (this.#closesIdle && connection.idle) connection.dismiss?.();
      else connection.expire(nowMs);
    }
  }

  /**
   * Ends idle connections, lets requests that run finish with `Connection: close`, and cuts off what
   * is left when the time is over. One that is not patient closes idle connections at once: nobody uses
   * them any more.
   */
  async shutdown(isPatient = true): Promise<void> {
    if (!this.draining) {
      this.draining = true;
      this.#closing.abort(new DOMException("The server shuts down", "AbortError"));
      // A request may lie unread on a connection that looks idle, or be on its way from a proxy.
      const turns = isPatient ? LAST_TURNS : QUICK_TURNS;
      for (let turn = 0; turn < turns && this.#hasIdle(); turn++) {
        await sleep(isPatient ? LAST_TURN_MS : 0);
      }
      this.#deadlineMs = this.#time.monotonic() + this.#shutdownTimeoutMs;
      this.#closesIdle = true;
      for (const connection of [...this.#connections].filter(({ idle }) => idle)) {
        if (isPatient) connection.dismiss?.();
        else connection.close();
      }
      this.#finishIfEmpty();
    }
    return await this.finished;
  }

  #finishIfEmpty(): void {
    if (this.#closesIdle && this.#connections.size === 0) this.#done.resolve();
  }

  #hasIdle(): boolean {
    for (const connection of this.#connections) if (connection.idle) return true;
    return false;
  }
}

/** Says that there is no room, in a protocol where that takes no handshake. */
function refuse(stream: ByteStream): void {
  const close = (): void => closeStream(stream);
  if (stream.protocol === "h2") close();
  else stream.write(BUSY).then(close, close);
}

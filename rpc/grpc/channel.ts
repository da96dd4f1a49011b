import { backoffMs } from "../../_internal/backoff.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { hostnameOf } from "../../_internal/net/address.ts";
import { dial } from "../../_internal/net/dial.ts";
import { checkOptions } from "../../_internal/options.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { Http2Client, type Http2ClientTls, type Http2Limits } from "../../web/http2/mod.ts";
import { eitherSignal } from "../internal.ts";
import { CHANNEL_RULES, withCheckedTls } from "./_options.ts";
import { parseTarget, type Target } from "./_target.ts";
import { GRPC_HTTP2_LIMITS } from "./limits.ts";
import { GrpcError, status, type StatusCode } from "./status.ts";

/** Options of a {@linkcode GrpcChannel}. */
export interface GrpcChannelOptions {
  /** Encrypts the connection; `true` for the usual authorities. */
  tls?: boolean | Http2ClientTls;
  /** Bounds on the connection. */
  http2Limits?: Partial<Http2Limits>;
  /** How long connecting may take, in milliseconds. @default {20000} */
  connectTimeoutMs?: number;
}

/** The option for a target that is an IP address, as those of `dnsResolver()` are. */
export interface ServerNameOptions {
  /** With TLS, the name that the certificate must have and that calls are addressed to. @default {the host of the target} */
  serverName?: string;
}

/** The parts of a channel that calls need. */
export interface Connector {
  /** Chooses a connection for a call, if one is open. */
  pick(key?: string): Http2Client | undefined;
  /** Connects, or says why that fails. */
  connect(key?: string): Promise<Http2Client>;
  /** Connects, and tries again until that works. */
  waitForReady(signal?: AbortSignal, key?: string): Promise<Http2Client>;
  /** Counts an attempt on a connection; the function that it returns takes the attempt's status. */
  track?(connection: Http2Client): (code: StatusCode) => void;
  /** The name of the target. */
  getTarget(): string;
}

/** The state of a channel, as gRPC names it. */
export type ConnectivityState =
  | "IDLE"
  | "CONNECTING"
  | "READY"
  | "TRANSIENT_FAILURE"
  | "SHUTDOWN";

/** The pauses after failures to connect, as gRPC has them: 1 s, growing to 120 s, each 20 % longer or shorter. */
const RECONNECT_BACKOFF = { baseMs: 1_200, maxMs: 144_000, multiplier: 1.6, jitter: 1 / 3 };

/** Lets a channel whose last attempt failed connect again at once. */
export let endBackoff: (channel: GrpcChannel) => void;

/** The channels of a `BalancedChannel`, whose calls can go elsewhere until a server has answered. */
export const balancedMembers: WeakSet<GrpcChannel> = new WeakSet();

/** Waits for the server's settings: until then, a closing server may drop the connection unseen. */
async function untilReady(connection: Http2Client, signal: AbortSignal): Promise<void> {
  const giveUp = () => void connection.close();
  if (signal.aborted) giveUp();
  signal.addEventListener("abort", giveUp);
  const isReady = await connection.ready;
  signal.removeEventListener("abort", giveUp);

  signal.throwIfAborted();
  if (!isReady) throw new Error("the connection ended before the server's first frame");
}

/**
 * A channel to a server. It connects on the first call, and reconnects when the connection is lost.
 * Several clients can share one.
 */
export class GrpcChannel implements Connector, AsyncDisposable {
  readonly #target: Target;
  readonly #options: GrpcChannelOptions & ServerNameOptions;
  #connection: Http2Client | undefined;
  #connecting: Promise<Http2Client> | undefined;
  /** The current connection, and older ones on which calls still run. */
  readonly #connections = new Set<Http2Client>();
  #isClosed = false;
  #failure: GrpcError | undefined;
  #failures = 0;
  #retryAtMs = 0;
  readonly #closing = new AbortController();

  static {
    endBackoff = (channel) => channel.#retryAtMs = 0;
  }

  /**
   * Makes a channel to `host:port` or `unix:/path`. It connects when it is needed.
   *
   * @throws {TypeError} If that is not the name of a server, or an option is not valid.
   */
  constructor(target: string | URL, options: GrpcChannelOptions & ServerNameOptions = {}) {
    options = withCheckedTls(checkOptions("GrpcChannel", options, CHANNEL_RULES));
    this.#target = parseTarget(target, options.tls !== undefined && options.tls !== false);
    if (options.serverName !== undefined && !this.#target.url.startsWith("https:")) {
      throw new TypeError(`Cannot use "serverName" with ${target}: it needs tls`);
    }
    this.#options = options;
  }

  /** The state of the channel. */
  get state(): ConnectivityState {
    if (this.#isClosed) return "SHUTDOWN";
    if (this.#connection?.isOpen) return "READY";
    if (this.#connecting !== undefined) return "CONNECTING";
    return this.#failure === undefined ? "IDLE" : "TRANSIENT_FAILURE";
  }

  /** The server's address. */
  getTarget(): string {
    return this.#target.name;
  }

  /** The connection, if there is one that takes calls. */
  pick(): Http2Client | undefined {
    return this.#connection?.isOpen ? this.#connection : undefined;
  }

  /**
   * Connects unless that is done. After a failure there is a pause, during which this fails at once.
   *
   * @throws {GrpcError} `UNAVAILABLE` if the server can't be reached.
   */
  async connect(): Promise<Http2Client> {
    if (this.#isClosed) throw new GrpcError(status.UNAVAILABLE, "The channel has been closed");
    const ready = this.pick();
    if (ready !== undefined) return ready;
    if (this.#connecting === undefined) {
      if (this.#failure !== undefined && systemClock.monotonic() < this.#retryAtMs) {
        throw this.#failure;
      }
      this.#connecting = outsideTrace(() => this.#connect()).finally(() =>
        this.#connecting = undefined
      );
    }
    return await this.#connecting;
  }

  /**
   * Connects, and tries again until that works.
   *
   * @throws The signal's reason when it aborts.
   */
  async waitForReady(signal?: AbortSignal): Promise<Http2Client> {
    while (true) {
      signal?.throwIfAborted();
      try {
        return await this.connect();
      } catch (error) {
        if (this.#isClosed) throw error;
        await sleep(
          Math.max(10, this.#retryAtMs - systemClock.monotonic()),
          { signal: eitherSignal(this.#closing, signal) },
        );
      }
    }
  }

  async #connect(): Promise<Http2Client> {
    const { connectTimeoutMs = 20_000 } = this.#options;
    const timeout = new AbortController();
    const timer = systemClock.after(
      connectTimeoutMs,
      () => timeout.abort(new Error(`no connection within ${connectTimeoutMs} ms`)),
    );
    const signal = eitherSignal(timeout, this.#closing.signal);
    try {
      const connection = await this.#open(signal);
      if (balancedMembers.has(this)) await untilReady(connection, signal);
      this.#connection = connection;
      this.#connections.add(connection);
      void connection.closed.then(() => this.#connections.delete(connection));
      this.#failure = undefined;
      this.#failures = 0;
      return connection;
    } catch (error) {
      this.#failure = new GrpcError(
        status.UNAVAILABLE,
        `No connection established to ${this.getTarget()}: ${messageOf(error)}`,
        undefined,
        { cause: error },
      );
      this.#retryAtMs = systemClock.monotonic() + backoffMs(this.#failures++, RECONNECT_BACKOFF);
      throw this.#failure;
    } finally {
      timer.cancel();
    }
  }

  async #open(signal: AbortSignal): Promise<Http2Client> {
    const { url, path } = this.#target;
    const { tls: given, serverName, http2Limits } = this.#options;
    const options = { limits: { ...GRPC_HTTP2_LIMITS, ...http2Limits }, allowExitOnIdle: true };
    if (path !== undefined) {
      return new Http2Client(await dial({ path }, { signal }), url, options);
    }
    const tls = typeof given === "object" ? given : {};
    if (serverName === undefined) {
      return await Http2Client.connect(url, { ...options, signal, tls });
    }
    const named = new URL(url);
    const address = { hostname: hostnameOf(named), port: Number(named.port || 443) };
    const stream = await dial(address, {
      signal,
      tls: { ...tls, serverName, alpnProtocols: ["h2"] },
    });
    named.hostname = serverName;
    try {
      if (stream.protocol !== "h2") throw new Error("the server does not speak HTTP/2");
      return new Http2Client(stream, named, options);
    } catch (error) {
      stream.close();
      throw error;
    }
  }

  /** Closes the connection once the calls that run are complete. */
  async retire(): Promise<void> {
    this.#isClosed = true;
    this.#closing.abort(new Error("the channel has been closed"));
    await this.#connecting?.catch(() => {});
    this.#connection?.shutdown();
    await Promise.all([...this.#connections].map(({ closed }) => closed));
  }

  /** Closes the connection; calls that run are cancelled. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#closing.abort(new Error("the channel has been closed"));
    await this.#connecting?.catch(() => {});
    await Promise.all([...this.#connections].map((connection) => connection.close()));
  }

  /** Closes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

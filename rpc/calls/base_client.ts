import { systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import { Caller, type CallOptions, type MethodName } from "./caller.ts";
import type { FrameChannel, RpcStream } from "../connection/channel.ts";
import { ClientConnection } from "../connection/client_connection.ts";
import { copyArguments } from "../codecs/copy_arguments.ts";
import { Deadlines } from "./deadlines.ts";
import { KeepAlive } from "../connection/keep_alive.ts";
import { connectedWithin, outerCall } from "../balancing/outer_call.ts";
import { offeredCodecs, type RpcCodec } from "../codec.ts";
import type { RpcClientInterceptor } from "../interceptors.ts";
import type { Remote } from "../remote.ts";
import type { RpcCall } from "../rpc_call.ts";
import { RpcError } from "../rpc_error.ts";

/**
 * Options of a client on any transport.
 *
 * @category Clients
 */
export interface BaseRpcClientOptions {
  /** Codecs to choose from, the preferred one first. @default {MessagePack, JSON, CBOR} */
  codecs?: readonly RpcCodec[];
  /** Time for connecting, the handshake included, in milliseconds. @default {10000} */
  connectTimeoutMs?: number;
  /** The default timeout of each call, in milliseconds. @default {Infinity} */
  timeoutMs?: number;
  /** Metadata that is sent with every call. @default {none} */
  metadata?: Readonly<Record<string, string>>;
  /** Run around every call, the first one outermost. @default {none} */
  interceptors?: readonly RpcClientInterceptor[];
  /** The largest message that is accepted, in bytes. @default {16777216} */
  maxMessageBytes?: number;
  /**
   * The idle time after which the server is pinged, in milliseconds. If it stays silent for as long
   * again, the connection is closed.
   *
   * @default {60000}
   */
  keepAliveMs?: number;
  /** Gives up connecting, and closes the client, when it aborts. @default {none} */
  signal?: AbortSignal;
}

/**
 * The statistics of a client.
 *
 * @category Clients
 */
export interface RpcClientStats {
  /** Whether there is a connection now. */
  connected: boolean;
  /** Calls that run or wait. */
  active: number;
}

/** The channel of each client's latest connection, on which a `BalancedClient` pings its server. */
export const latestChannels: WeakMap<object, FrameChannel> = /* @__PURE__ */ new WeakMap();

/**
 * The part of a client that is the same on every transport. All calls share one connection. If it
 * is lost, calls in progress fail with `unavailable`, and the next call reconnects. To retry failed
 * calls, use an interceptor or a `BalancedClient`.
 *
 * A call carries its arguments as they were when it was made, even if it waits or is sent again.
 * Interceptors get a copy too. Only the instances of classes are not copied for a codec of your
 * own, for `protobufCodec()`, or for an interceptor that reads `args`.
 *
 * @see {@linkcode RpcServer} for an example.
 *
 * @category Clients
 */
export abstract class BaseRpcClient implements AsyncDisposable {
  readonly #options: BaseRpcClientOptions;
  readonly #open: (signal: AbortSignal) => Promise<RpcStream>;
  readonly #address: string;
  readonly #deadlines = new Deadlines(systemClock);
  readonly #caller: Caller;
  #connection: ClientConnection | undefined;
  #connecting: Promise<ClientConnection> | undefined;
  #leaving = new Set<ClientConnection>();
  readonly #keepAlive: KeepAlive;
  #closed = false;
  #stopConnecting: ((reason: RpcError) => void) | undefined;
  #removeAbort: (() => void) | undefined;

  /** Makes a client from checked options. `open` opens a stream to the server; its signal aborts when nobody waits for it any more. */
  protected constructor(
    address: string,
    open: (signal: AbortSignal) => Promise<RpcStream>,
    options: BaseRpcClientOptions,
  ) {
    this.#address = address;
    this.#open = open;
    this.#options = options;
    this.#caller = new Caller(options, (name, args, given) => this.#send(name, args, given));
    this.#keepAlive = new KeepAlive(
      systemClock,
      options.keepAliveMs ?? 60_000,
      () => this.#watched(),
    );
  }

  /** Makes the first connection, and closes the client if that fails. */
  protected async start(): Promise<this> {
    const { signal } = this.#options;
    signal?.throwIfAborted();
    if (signal !== undefined) {
      const onAbort = () => void this.close();
      signal.addEventListener("abort", onAbort, { once: true });
      this.#removeAbort = () => signal.removeEventListener("abort", onAbort);
    }
    try {
      await this.#connect();
    } catch (error) {
      await this.close();
      throw signal?.aborted ? signal.reason : error;
    }
    return this;
  }

  #connect(): Promise<ClientConnection> {
    return this.#connecting ??= outsideTrace(() => this.#connectNow()).finally(() =>
      this.#connecting = undefined
    );
  }

  async #connectNow(): Promise<ClientConnection> {
    const { connectTimeoutMs = 10_000, maxMessageBytes = 16_777_216 } = this.#options;
    const late = Promise.withResolvers<never>();
    late.promise.catch(() => {});
    this.#stopConnecting = late.reject;
    const timer = systemClock.after(connectTimeoutMs, () => {
      late.reject(
        new RpcError(
          "timeout",
          `Cannot connect to ${this.#address} within ${connectTimeoutMs} ms`,
          {
            notStarted: true,
          },
        ),
      );
    });
    let connection: ClientConnection | undefined;
    const abandoned = new AbortController();
    const opening = this.#open(abandoned.signal);
    try {
      const stream = await Promise.race([opening, late.promise]);
      const codecs = offeredCodecs(this.#options.codecs);
      connection = new ClientConnection(
        stream,
        codecs,
        this.#deadlines,
        maxMessageBytes,
      );
      await Promise.race([connection.ready, late.promise]);
      if (this.#closed) throw new RpcError("canceled", "The client was closed");
    } catch (error) {
      abandoned.abort(error);
      if (connection === undefined) opening.then((stream) => stream.close(), () => {});
      else connection.end(error as RpcError);
      const isDenied = error instanceof Error && error.name === "NotCapable";
      if (error instanceof RpcError || isDenied) throw error;

      const { message, status } = error as Error & { status?: unknown };
      throw new RpcError(
        "unavailable",
        `Cannot connect to ${this.#address}: ${message}`,
        { cause: error, notStarted: true, ...typeof status === "number" && { status } },
      );
    } finally {
      timer.cancel();
    }
    this.#connection = connection;
    latestChannels.set(this, connection.channel);
    this.#keepAlive.start();
    return connection;
  }

  *#watched(): Iterable<{ channel: FrameChannel; end: () => void }> {
    const end = (connection: ClientConnection) => () =>
      connection.end(new RpcError("unavailable", "The server does not reply"));
    for (const connection of [this.#connection, ...this.#leaving]) {
      if (connection !== undefined) yield { channel: connection.channel, end: end(connection) };
    }
  }

  /**
   * Returns a typed stub of a service. The options apply to each of its calls.
   *
   * @example
   * ```ts
   * import { RpcClient, RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = new RpcServer({ services: { Text } });
   * await using client = await RpcClient.connect(server);
   * assertEquals(await client.service<typeof Text>("Text").upper("hi"), "HI");
   * ```
   */
  service<T extends object>(name: string, options: CallOptions = {}): Remote<T> {
    return this.#caller.service(name, options);
  }

  /**
   * Calls a method by its full name, `Service.method`.
   *
   * @example
   * ```ts
   * import { RpcClient, RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = new RpcServer({ services: { Text } });
   * await using client = await RpcClient.connect(server);
   * assertEquals(await client.call("Text.upper", ["hi"]), "HI");
   * ```
   */
  call(name: string, args: unknown[] = [], options: CallOptions = {}): RpcCall<unknown> {
    return this.#caller.call(name, args, options);
  }

  #send(name: MethodName, args: unknown[], options: CallOptions): RpcCall<unknown> {
    const connection = this.#connection;
    if (connection !== undefined && !connection.leaving) {
      return connection.call(name, args, options);
    }
    if (this.#closed) {
      const error = new RpcError("canceled", "The client was closed", { notStarted: true });
      return outerCall(undefined, () => Promise.reject(error));
    }
    if (connection !== undefined) {
      // It ends when its last call has.
      this.#connection = undefined;
      this.#leaving.add(connection);
      void connection.finished.then(() => this.#leaving.delete(connection));
    }

    const copied = copyArguments(args, this.#options.codecs);
    return outerCall(options.signal, async (signal) => {
      const { timeoutMs = Infinity } = options;
      const deadlineMs = systemClock.monotonic() + timeoutMs;
      const fresh = await connectedWithin(this.#connect(), timeoutMs, signal);
      return await fresh.call(name, copied, {
        ...options,
        signal,
        timeoutMs: deadlineMs - systemClock.monotonic(),
      });
    }, this.#options.codecs);
  }

  /** Returns the current statistics. */
  stats(): RpcClientStats {
    const connection = this.#connection;
    const connected = connection !== undefined && !connection.channel.closed;
    return { connected, active: connected ? connection.active : 0 };
  }

  /**
   * Ends the connection; calls in progress fail with `canceled`.
   *
   * @example
   * ```ts
   * import { RpcClient, RpcServer } from "@groundwork/std/rpc";
   * import { assertEquals } from "@std/assert";
   *
   * const Text = { upper: (text: string) => text.toUpperCase() };
   * await using server = new RpcServer({ services: { Text } });
   * const client = await RpcClient.connect(server);
   * await client.close();
   * assertEquals(client.stats().connected, false);
   * ```
   */
  async close(): Promise<void> {
    this.#closed = true;
    this.#removeAbort?.();
    this.#keepAlive.stop();
    const reason = new RpcError("canceled", "The client was closed");
    this.#stopConnecting?.(reason);
    const connections = [this.#connection, ...this.#leaving];
    await Promise.all(connections.map((connection) => connection?.close(reason)));
    this.#deadlines.clear();
  }

  /** The same as {@linkcode BaseRpcClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

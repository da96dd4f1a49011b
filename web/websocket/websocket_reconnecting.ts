import { unawaited } from "../failures/callbacks.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { LIMITS } from "../_options.ts";
import { checkLimits, checkOptions, pickOptions } from "../../_internal/options.ts";
import { connectWebSocket, type WebSocketClientOptions } from "./websocket_client.ts";
import type { WebSocketClosed, WebSocketConnection } from "./websocket_connection.ts";
import { HttpClientError } from "../http_client/error.ts";
import { DEFAULT_WEBSOCKET_LIMITS } from "./_limits.ts";
import { CloseCode, WebSocketError } from "./protocol.ts";
import type { WebSocketMessage } from "./types.ts";
import { throwClosed } from "./_streams.ts";
import { sizeOf } from "./_writer.ts";

/** `connectWebSocket()` checks the others. */
const RULES = {
  onOpen: "function",
  onMessage: "function",
  onRetry: "function",
  shouldReconnect: "function",
  backoff: "object",
  retries: "nonNegative",
} as const;

/**
 * Options of a {@linkcode ReconnectingWebSocket}. Its `signal` closes it.
 *
 * @category WebSockets
 */
export interface ReconnectingWebSocketOptions extends WebSocketClientOptions {
  /**
   * Called with each new connection, before waiting messages are sent: the place to subscribe.
   *
   * @default {none}
   */
  onOpen?: (socket: WebSocketConnection) => unknown;
  /** Called with the messages of all connections. @default {none} */
  onMessage?: (message: WebSocketMessage) => unknown;
  /** Called before each wait, with the failure that led to it. @default {none} */
  onRetry?: (error: Error, delayMs: number) => void;
  /** Whether to connect again after a connection has ended. @default {unless its code was 1000} */
  shouldReconnect?: (closed: WebSocketClosed) => boolean;
  /** The first and the longest wait; it doubles in between. @default {250 ms and 30 s} */
  backoff?: { minDelayMs?: number; maxDelayMs?: number };
  /** Attempts in a row after which it gives up. @default {Infinity} */
  retries?: number;
}

/** A connection that lasted this long resets the backoff. */
const STABLE_MS = 5_000;
/** The overhead of a queued message, in addition to its bytes. */
const MESSAGE_OVERHEAD_BYTES = 16;

/**
 * A WebSocket client that connects again, with exponential backoff and jitter. Messages are queued
 * while it is disconnected. Those in transit when a connection breaks are lost.
 *
 * @example
 * ```ts
 * import { App, ReconnectingWebSocket, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().ws("/", (socket) => socket.onMessage((message) => socket.send(message)));
 * await using server = serve({ port: 0 }, app);
 * const { promise, resolve } = Promise.withResolvers();
 * await using client = new ReconnectingWebSocket(server.url, { onMessage: resolve });
 * client.send("hello");
 * assertEquals(await promise, "hello");
 * ```
 *
 * @category WebSockets
 */
export class ReconnectingWebSocket implements AsyncDisposable {
  /**
   * Resolves after {@linkcode close}, or when `shouldReconnect` says no. Rejects when the retries are used
   * up, or with a failure that a retry cannot fix: an invalid option, a status such as 401.
   */
  readonly finished: Promise<void>;
  readonly #options: ReconnectingWebSocketOptions;
  readonly #closing = new AbortController();
  readonly #signal: AbortSignal;
  readonly #waiting: WebSocketMessage[] = [];
  #waitingBytes = 0;
  #socket: WebSocketConnection | undefined;
  #failures = 0;

  /** Begins to connect. */
  constructor(url: string | URL, options: ReconnectingWebSocketOptions = {}) {
    this.#options = options;
    this.#signal = AbortSignal.any([this.#closing.signal, options.signal ?? this.#closing.signal]);
    this.finished = outsideTrace(() => this.#run(url)).finally(() => this.#closing.abort());
  }

  /** Whether it is currently connected. */
  get isOpen(): boolean {
    return this.#socket?.isOpen ?? false;
  }

  /**
   * Sends a message now, or once there is a connection.
   *
   * @returns False if it was dropped: the client has finished, or `maxBufferedBytes` are waiting.
   */
  send(message: WebSocketMessage): boolean {
    if (this.#socket?.send(message)) return true;
    const { maxBufferedBytes = DEFAULT_WEBSOCKET_LIMITS.maxBufferedBytes } = this.#options.limits ??
      {};
    const waitingBytes = this.#waitingBytes + sizeOf(message) + MESSAGE_OVERHEAD_BYTES;
    if (this.#signal.aborted || waitingBytes > maxBufferedBytes) return false;
    this.#waiting.push(typeof message === "string" ? message : new Uint8Array(message));
    this.#waitingBytes = waitingBytes;
    return true;
  }

  /** Closes the connection and stops reconnecting. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.finished.catch(() => {});
  }

  /** The same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(url: string | URL): Promise<void> {
    const { onOpen, onMessage, onRetry, shouldReconnect, backoff, retries: _, ...options } =
      this.#options;
    const own = pickOptions(this.#options, RULES);
    const { retries = Infinity } = checkOptions("ReconnectingWebSocket", own, RULES);
    const { minDelayMs, maxDelayMs } = checkLimits(
      "backoff",
      {
        minDelayMs: 250,
        maxDelayMs: 30_000,
      },
      backoff,
      LIMITS,
    );
    const signal = this.#signal;
    while (!signal.aborted) {
      try {
        const socket = await connectWebSocket(url, { ...options, signal });
        const closed = await this.#use(socket, onOpen, onMessage);
        if (!(await shouldReconnect?.(closed) ?? closed.code !== CloseCode.Normal)) return;
        await throwClosed(socket);
      } catch (error) {
        if (signal.aborted) return;
        if (!isTransient(error) || this.#failures >= retries) throw error;
        const delayMs = backoffMs(this.#failures++, {
          baseMs: minDelayMs,
          maxMs: maxDelayMs,
          jitter: 0.5,
        });
        unawaited(onRetry?.(error, delayMs));
        await sleep(delayMs, { signal });
      }
    }
  }

  async #use(
    socket: WebSocketConnection,
    onOpen: ReconnectingWebSocketOptions["onOpen"],
    onMessage: ReconnectingWebSocketOptions["onMessage"],
  ): Promise<WebSocketClosed> {
    const openedMs = systemClock.monotonic();
    const close = () => socket.close();
    this.#signal.addEventListener("abort", close);
    try {
      this.#signal.throwIfAborted();
      await onOpen?.(socket);
      this.#socket = socket;
      this.#waitingBytes = 0;
      for (const message of this.#waiting.splice(0)) this.send(message);
      if (onMessage !== undefined) socket.onMessage(onMessage);
      return await socket.closed;
    } finally {
      this.#signal.removeEventListener("abort", close);
      if (systemClock.monotonic() - openedMs >= STABLE_MS) this.#failures = 0;
      await close();
    }
  }
}

function isTransient(error: unknown): error is Error {
  if (error instanceof HttpClientError) return error.code !== "address_refused";
  if (!(error instanceof WebSocketError)) return false;
  const { code, status = 0 } = error;
  return code === "closed" || status >= 500 || status === 408 || status === 429;
}

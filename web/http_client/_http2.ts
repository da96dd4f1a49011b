/** The HTTP/2 connections to one origin: another is opened when all streams of the others are taken. */
import { abortable } from "../../_internal/sync/abortable.ts";
import { importOutsideContext } from "../../_internal/async_context.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { Http2Client } from "../http2/client.ts";
import type { Connector } from "./dial.ts";
import { nativeSignal } from "../server/lazy_signal.ts";
import { HttpClientError } from "./error.ts";
import type { HttpClientLimits } from "./types.ts";
import type { IncomingResponse, OutgoingRequest } from "./message.ts";
import type { HttpClientStats, Transport } from "./_pool.ts";
import { Http2Exchange } from "./_stream.ts";

/** Only the streams' windows bind, so a response that nobody reads holds up no other. */
const CONNECTION_WINDOW_BYTES = 2 ** 30;

/** Loaded with the first connection, since most clients speak only HTTP/1.1. */
let http2: typeof import("../http2/client.ts") | undefined;

export class Http2Pool implements Transport {
  readonly #connector: Connector;
  readonly #limits: HttpClientLimits;
  readonly #onEmpty: (() => void) | undefined;
  readonly #clients = new Map<Http2Client, ByteStream>();
  readonly #closing = new AbortController();
  #connecting: Promise<void> | undefined;
  #queued = 0;
  #sweeper: Timer | undefined;

  constructor(connector: Connector, limits: HttpClientLimits, onEmpty?: () => void) {
    this.#connector = connector;
    this.#limits = limits;
    this.#onEmpty = onEmpty;
  }

  get isAtRest(): boolean {
    return this.#clients.size === 0 && !this.#connecting && this.#sweeper === undefined;
  }

  stats(): HttpClientStats {
    const idle = [...this.#clients.keys()].filter(({ streams }) => streams === 0).length;
    return { connections: this.#clients.size, idle, queued: this.#queued };
  }

  async send(request: OutgoingRequest): Promise<IncomingResponse> {
    while (true) {
      this.#closing.signal.throwIfAborted();
      if (request.signal?.aborted) throw request.signal.reason;
      for (const [client, bytes] of this.#clients) {
        if (!client.hasFreeStream) continue;
        return new Http2Exchange(client, request, this.#connector.name, this.#limits).response(
          bytes,
        );
      }
      await this.#awaitConnection(request.signal && nativeSignal(request.signal));
    }
  }

  async #awaitConnection(signal: AbortSignal | undefined): Promise<void> {
    const { maxConnections, queuedRequests } = this.#limits;
    if (this.#clients.size >= maxConnections || this.#queued >= queuedRequests) {
      const message = `Cannot send a request to ${this.#connector.name}: all streams are busy`;
      throw new HttpClientError("queue_full", message, { unprocessed: true });
    }
    const connecting = this.#connecting ??= this.#connect().finally(() => {
      this.#connecting = undefined;
      this.#sweepLater();
    });
    this.#queued++;
    await (signal ? abortable(connecting, signal) : connecting).finally(() => this.#queued--);
  }

  async #connect(): Promise<void> {
    const { connectTimeoutMs, headerBytes } = this.#limits;
    const { signal } = this.#closing;
    http2 ??= await importOutsideContext(() => import("../http2/client.ts"));
    const bytes = await this.#connector.connect(connectTimeoutMs, signal);
    const limits = { headerBytes, connectionWindowBytes: CONNECTION_WINDOW_BYTES };
    const client = new http2.Http2Client(bytes, this.#connector.origin, { limits });
    const timer = systemClock.after(connectTimeoutMs, () => client.close());
    try {
      // The server's SETTINGS come before the reply: how many streams it takes, and whether tunnels.
      await abortable(client.ping(), signal);
      if (!client.hasFreeStream) throw new Error("the server takes no streams");
    } catch (cause) {
      client.close();
      const message = `Cannot speak HTTP/2 with ${this.#connector.name}: ${messageOf(cause)}`;
      throw new HttpClientError("connect_failed", message, { cause, unprocessed: true });
    } finally {
      timer.cancel();
    }
    this.#clients.set(client, bytes);
    client.closed.then(() => this.#clients.delete(client));
  }

  /** Now and then closes the connections that have no stream. */
  #sweepLater(): void {
    if (this.#closing.signal.aborted) return;
    this.#sweeper ??= systemClock.after(this.#limits.idleTimeoutMs, () => {
      this.#sweeper = undefined;
      for (const client of this.#clients.keys()) {
        if (client.streams === 0 && this.#clients.delete(client)) client.shutdown();
      }
      if (this.#clients.size > 0) this.#sweepLater();
      else if (this.#connecting === undefined) this.#onEmpty?.();
    });
  }

  async close(): Promise<void> {
    this.#closing.abort(new HttpClientError("closed", "The client was closed"));
    this.#sweeper?.cancel();
    await Promise.all([...this.#clients.keys()].map((client) => client.close()));
  }
}

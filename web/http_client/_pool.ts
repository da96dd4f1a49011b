/** The HTTP/1.1 connections to one origin, and the requests that queue for them. */
import { closeStream } from "../../_internal/net/byte_stream.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import { nativeSignal } from "../server/lazy_signal.ts";
import { ClientConnection, type ConnectionOwner } from "./_connection.ts";
import type { Connector } from "./dial.ts";
import { HttpClientError } from "./error.ts";
import type { HttpClientLimits } from "./types.ts";
import { type IncomingResponse, isRepeatable, type OutgoingRequest } from "./message.ts";

/**
 * Counts of a client's connections.
 *
 * @category Clients
 */
export interface HttpClientStats {
  /** Connections that are open or being opened. */
  connections: number;
  /** Connections without a request. */
  idle: number;
  /** Requests that are waiting for a connection. */
  queued: number;
}

/** The way to one origin, over either version of HTTP. */
export interface Transport {
  /** Whether it holds neither a connection nor a timer, so that it needs no closing. */
  readonly isAtRest: boolean;
  /** Sends a request. Its body is untouched if the error says `unprocessed`. */
  send(request: OutgoingRequest): Promise<IncomingResponse>;
  stats(): HttpClientStats;
  /** Closes all connections; requests that run or queue fail. */
  close(): void | Promise<void>;
}

interface Queued extends PromiseWithResolvers<IncomingResponse> {
  readonly request: OutgoingRequest;
  readonly deadlineMs: number;
}

/** How often deadlines are looked at. */
const TICK_MS = 50;

export class Pool implements ConnectionOwner, Transport {
  readonly name: string;
  readonly limits: HttpClientLimits;
  readonly isLenient: boolean;
  /** Counts ticks, so it stands still while the program is too busy to read what has arrived. */
  nowMs = 0;
  readonly #connector: Connector;
  readonly #onEmpty: (() => void) | undefined;
  readonly #connections = new Set<ClientConnection>();
  /** The last one used is taken first, so that a surplus times out. */
  readonly #idle: ClientConnection[] = [];
  readonly #queue = new Set<Queued>();
  readonly #closing = new AbortController();
  #connecting = 0;
  #ticker: Timer | undefined;
  #isUnreferenced = false;

  /** `onEmpty` is called when the pool has held nothing for a tick. */
  constructor(
    connector: Connector,
    limits: HttpClientLimits,
    onEmpty?: () => void,
    isLenient = false,
  ) {
    this.isLenient = isLenient;
    this.name = connector.name;
    this.limits = limits;
    this.#connector = connector;
    this.#onEmpty = onEmpty;
  }

  get isAtRest(): boolean {
    return this.#ticker === undefined;
  }

  get #size(): number {
    return this.#connections.size + this.#connecting;
  }

  stats(): HttpClientStats {
    return { connections: this.#size, idle: this.#idle.length, queued: this.#queue.size };
  }

  send(request: OutgoingRequest): Promise<IncomingResponse> {
    if (request.signal?.aborted) return Promise.reject(request.signal.reason);
    if (this.#isUnreferenced) this.#startTicker();
    const connection = this.#idle.pop();
    if (connection === undefined) return this.#sendOnNew(request);
    return connection.send(request).catch((error) => {
      // The server closed an idle connection while the request was on its way: RFC 9112, 9.3.1.
      if (connection.wasStale && isRepeatable(request)) return this.#sendOnNew(request);
      throw error;
    });
  }

  async #sendOnNew(request: OutgoingRequest): Promise<IncomingResponse> {
    const closing = this.#closing.signal;
    const signal = request.signal
      ? AbortSignal.any([closing, nativeSignal(request.signal)])
      : closing;
    signal.throwIfAborted();
    if (this.#size >= this.limits.maxConnections) return await this.#enqueue(request);
    if (this.#ticker === undefined) this.#startTicker();
    this.#connecting++;
    try {
      const stream = await this.#connector.connect(this.limits.connectTimeoutMs, signal);
      if (signal.aborted) closeStream(stream);
      signal.throwIfAborted();
      const connection = new ClientConnection(stream, this);
      this.#connections.add(connection);
      return connection.send(request);
    } finally {
      this.#connecting--;
      this.#dequeue();
    }
  }

  #enqueue(request: OutgoingRequest): Promise<IncomingResponse> {
    const { queuedRequests, queueTimeoutMs } = this.limits;
    if (this.#queue.size >= queuedRequests) throw this.#busy("queue_full");
    const deadlineMs = this.nowMs + queueTimeoutMs;
    const queued: Queued = { ...Promise.withResolvers(), request, deadlineMs };
    this.#queue.add(queued);
    this.#dequeue();
    return queued.promise;
  }

  #busy(code: "queue_full" | "queue_timeout"): HttpClientError {
    const message = `Cannot send a request to ${this.name}: all ${this.#size} connections are busy`;
    return new HttpClientError(code, message, { unprocessed: true });
  }

  #dequeue(): void {
    for (const queued of this.#queue) {
      if (this.#idle.length === 0 && this.#size >= this.limits.maxConnections) return;
      this.#queue.delete(queued);
      queued.resolve(this.send(queued.request));
    }
  }

  release(connection: ClientConnection): void {
    this.#idle.push(connection);
    if (this.#queue.size > 0) this.#dequeue();
  }

  remove(connection: ClientConnection): void {
    this.#connections.delete(connection);
    const index = this.#idle.indexOf(connection);
    if (index >= 0) this.#idle.splice(index, 1);
    this.#dequeue();
  }

  #startTicker(): void {
    this.#stopTicker();
    this.#ticker = outsideTrace(() => systemClock.every(TICK_MS, () => this.#tick()));
  }

  #stopTicker(): void {
    this.#ticker?.cancel();
    this.#ticker = undefined;
    this.#isUnreferenced = false;
  }

  #tick(): void {
    this.nowMs += TICK_MS;
    for (const queued of this.#queue) {
      const { signal } = queued.request;
      if (!signal?.aborted && this.nowMs <= queued.deadlineMs) continue;
      this.#queue.delete(queued);
      queued.reject(signal?.aborted ? signal.reason : this.#busy("queue_timeout"));
    }
    for (const connection of this.#connections) connection.tick();
    if (this.#size === 0) {
      this.#stopTicker();
      this.#onEmpty?.();
    } else if (this.#size === this.#idle.length) {
      this.#ticker!.unref();
      this.#isUnreferenced = true;
    }
  }

  close(): void {
    const reason = new HttpClientError("closed", `The client for ${this.name} was closed`);
    this.#closing.abort(reason);
    for (const queued of this.#queue) queued.reject(reason);
    this.#queue.clear();
    for (const connection of this.#connections) connection.close(reason);
    this.#stopTicker();
  }
}

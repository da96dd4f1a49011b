/** A server's connection: hands requests to the handler, and shuts down without losing one. */
import { captureContext } from "../../_internal/async_context.ts";
import { systemClock } from "../../_internal/time.ts";
import type { ProtocolHost } from "../handler.ts";
import type { Addresses } from "../http2/exchange_stream.ts";
import { FetchExchange, handlerFor } from "../http2/fetch_handler.ts";
import { TICK_MS } from "../http2/ticker.ts";
import { Connection } from "./_connection.ts";
import { ServerStream } from "./_server_stream.ts";
import type { MessageStream } from "./_stream.ts";
import { Http3Error } from "./http3_error.ts";
import type { Http3Limits } from "./http3_limits.ts";

/**
 * Closing drops what the client has not received, and Deno does not tell when it has. So a client that
 * does not close after GOAWAY gets the time that its responses would take at 1 Mbit/s.
 */
const SLOW_BYTES_PER_MS = 125;
const MAX_LINGER_MS = 30_000;

export class ServerConnection extends Connection {
  /** The server's async context, in which each request starts. */
  readonly #context = captureContext();
  readonly #host: ProtocolHost;
  readonly #addresses: Addresses;
  /** Handlers that run, those of cancelled requests too. */
  #running = 0;
  #nextStreamId = 0;
  #hasSentLastId = false;
  readonly #oldAtMs: number;
  /** The next step of a shutdown waits until then, for packets that are on their way. */
  #stepAtMs = 0;
  #deliveredAtMs = 0;
  #cutOffAtMs = Infinity;
  #reason = new Http3Error("no_error", "The server has closed the connection");

  constructor(quic: Deno.QuicConn, host: ProtocolHost, limits: Http3Limits, addresses: Addresses) {
    super(quic, limits, host.clock ?? systemClock, true);
    this.#host = host;
    this.#addresses = addresses;
    this.#oldAtMs = this.ticker.nowMs + limits.maxAgeMs * (0.9 + Math.random() * 0.2);
  }

  override async run(): Promise<void> {
    await Promise.all([super.run(), this.#acceptStreams()]);
  }

  async #acceptStreams(): Promise<void> {
    const reader = this.quic.incomingBidirectionalStreams.getReader();
    try {
      for (let next = await reader.read(); !next.done; next = await reader.read()) {
        if (this.#hasSentLastId || this.error !== undefined) {
          // GOAWAY has told the client that it can send this one again.
          this.held.push(next.value);
          continue;
        }
        // QUIC hands streams over in order.
        const stream = new ServerStream(this, next.value, this.#nextStreamId);
        this.#nextStreamId += 4;
        this.streams.add(stream);
        void this.#serve(stream);
      }
    } catch {
      // The connection's own `closed` says why.
    }
  }

  async #serve(stream: ServerStream): Promise<void> {
    const host = this.#host;
    if (!await stream.accept()) return this.#countReset();
    // A client that cancels its requests must not get more handlers running than one that waits.
    if (this.#running >= this.limits.streams) return stream.refuse(503);
    this.countUsefulFrame();
    this.#running++;
    host.requestStarted();
    const exchange = new FetchExchange(stream, this.#addresses, host, this.limits);
    await this.#context.run(() => exchange.run(handlerFor(stream.request, host)));
    this.#running--;
    host.requestEnded();
    if (stream.error?.remote) this.#countReset();
  }

  #countReset(): void {
    try {
      this.budgets.reset();
    } catch (error) {
      this.close(error as Http3Error);
    }
  }

  override release(stream: MessageStream, sentBytes: number): void {
    super.release(stream, sentBytes);
    const { nowMs } = this.ticker;
    const atMs = Math.max(this.#deliveredAtMs, nowMs + 2 * TICK_MS) + sentBytes / SLOW_BYTES_PER_MS;
    this.#deliveredAtMs = Math.min(atMs, nowMs + MAX_LINGER_MS);
  }

  override abandon(stream: MessageStream): void {
    super.abandon(stream);
    this.#reason = new Http3Error("internal_error", "A response could not be completed");
    this.#cutOffAfter(this.limits.failureGraceMs);
  }

  #cutOffAfter(delayMs: number): void {
    this.#cutOffAtMs = Math.min(this.#cutOffAtMs, this.ticker.nowMs + delayMs);
  }

  shutdown(): void {
    if (this.isClosing) return;
    this.isClosing = true;
    this.control.sendGoaway();
    this.#stepAtMs = this.ticker.nowMs + TICK_MS;
  }

  /** Closes at once. */
  cutOff(): void {
    this.close(this.#reason);
  }

  receiveGoaway(): void {}

  override tick(nowMs: number): void {
    super.tick(nowMs);
    if (nowMs >= this.#oldAtMs) {
      this.shutdown();
      this.#cutOffAfter(this.limits.maxAgeGraceMs);
    }
    if (nowMs >= this.#cutOffAtMs) return this.cutOff();
    if (!this.isClosing || nowMs < this.#stepAtMs) return;
    if (!this.#hasSentLastId) {
      this.#hasSentLastId = true;
      this.control.sendGoaway(this.#nextStreamId);
      this.#stepAtMs = nowMs + TICK_MS;
    } else if (this.streams.size === 0 && nowMs >= this.#deliveredAtMs) {
      this.cutOff();
    }
  }
}

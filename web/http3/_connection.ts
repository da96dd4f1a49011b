/** A connection from its settings to its end: streams, budgets, GOAWAY and timeouts. */
import type { Clock } from "../../_internal/time.ts";
import { Budgets } from "../http2/budgets.ts";
import { TICK_MS, Ticker } from "../http2/ticker.ts";
import { Control, type ControlOwner } from "./_control.ts";
import { transportError } from "./_quic.ts";
import type { MessageStream, StreamHost } from "./_stream.ts";
import { errorCodeOf, errorNumberOf, Http3Error } from "./http3_error.ts";
import type { Http3Limits } from "./http3_limits.ts";

export abstract class Connection implements StreamHost, ControlOwner {
  readonly isServer: boolean;
  readonly limits: Http3Limits;
  readonly ticker: Ticker;
  readonly control: Control;
  /** No new request should start. */
  isClosing = false;
  /** Why the connection has ended. */
  error: Http3Error | undefined;
  protected readonly quic: Deno.QuicConn;
  protected readonly streams = new Set<MessageStream>();
  /** Streams whose end must never be sent. The garbage collector would send it. */
  protected readonly held: object[] = [];
  protected readonly budgets: Budgets;
  readonly #ending = Promise.withResolvers<void>();
  readonly ended: Promise<void> = this.#ending.promise;
  #idleSinceMs: number;

  constructor(quic: Deno.QuicConn, limits: Http3Limits, clock: Clock, isServer: boolean) {
    this.quic = quic;
    this.limits = limits;
    this.isServer = isServer;
    this.ticker = Ticker.of(clock);
    this.#idleSinceMs = this.ticker.nowMs;
    this.budgets = new Budgets(limits, (reason) => new Http3Error("excessive_load", reason));
    this.control = new Control(quic, this, limits.headerBytes);
  }

  /** Takes no new requests, and closes when those that run are complete. */
  abstract shutdown(): void;
  abstract receiveGoaway(streamId: number): void;

  /** Resolves when the connection has ended. */
  async run(): Promise<void> {
    this.ticker.add(this);
    const reading = this.control.run();
    try {
      const { closeCode, reason } = await this.quic.closed;
      const named = errorCodeOf(closeCode);
      const message = `The peer closed the connection: ${reason || named}`;
      const code = named === "no_error" || named === "request_rejected" ? "connection_lost" : named;
      this.#end(new Http3Error(code, message, { remote: true }));
    } catch (error) {
      this.#end(transportError(error));
    }
    await reading;
  }

  /** Closes at once, and tells the peer the error. Bytes that it has not received are lost. */
  close(error: Http3Error): void {
    if (this.error !== undefined) return;
    this.quic.close({ closeCode: errorNumberOf(error.code), reason: error.message });
    this.#end(error);
  }

  #end(error: Http3Error): void {
    if (this.error !== undefined) return;
    this.error = error;
    this.isClosing = true;
    this.ticker.delete(this);
    for (const stream of this.streams) stream.fail(error);
    this.streams.clear();
    this.#ending.resolve();
  }

  countIdleFrame(): void {
    this.budgets.idleFrame();
  }

  countUsefulFrame(): void {
    this.budgets.forgive();
  }

  release(stream: MessageStream, _sentBytes: number): void {
    this.streams.delete(stream);
    this.#idleSinceMs = this.ticker.nowMs;
  }

  abandon(stream: MessageStream): void {
    this.streams.delete(stream);
    this.held.push(stream);
    this.shutdown();
  }

  tick(nowMs: number): void {
    this.budgets.refill(TICK_MS / 1_000);
    for (const stream of this.streams) stream.tick(nowMs);
    const isIdle = this.streams.size === 0 && nowMs - this.#idleSinceMs > this.limits.idleTimeoutMs;
    if (isIdle) this.shutdown();
  }
}

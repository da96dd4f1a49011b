/** The stream of frames to one member: it batches them, and reconnects with backoff. */
import { backoffMs } from "../../_internal/backoff.ts";
import { systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import type { StreamRpcClient } from "../../rpc/core/internal.ts";

const BACKOFF = { baseMs: 10, maxMs: 250, jitter: 0.5 };

export interface PeerLinkHost {
  maxQueuedBytes: number;
  /** Opens a connection that the member has agreed to, and closes it after `use`. */
  withClient(
    use: (client: StreamRpcClient) => Promise<unknown>,
    signal: AbortSignal,
  ): Promise<void>;
  /** Makes the call that carries the batches. It ends only with the connection. */
  stream(client: StreamRpcClient, batches: AsyncIterable<Uint8Array[]>): Promise<unknown>;
  /** Frames may have been lost; those in `unsent` certainly were. */
  lost(unsent: readonly Uint8Array[]): void;
  /** Takes each new reason for which connecting fails. */
  cannotConnect(reason: string): void;
}

export class PeerLink {
  readonly address: string;
  readonly #host: PeerLinkHost;
  readonly #closing = new AbortController();
  #running: Promise<void> | undefined;
  #client: StreamRpcClient | undefined;
  #failure: string | undefined;
  #failedAttempts = 0;
  #nextAttempt = 0;
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #wake: (() => void) | undefined;

  constructor(address: string, host: PeerLinkHost) {
    this.address = address;
    this.#host = host;
  }

  /** Aborted when the link is closed. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  send(frame: Uint8Array): void {
    const isBackingOff = this.#running === undefined && systemClock.monotonic() < this.#nextAttempt;
    if (isBackingOff || this.#queuedBytes + frame.length > this.#host.maxQueuedBytes) {
      return this.#host.lost([frame]);
    }
    this.#queue.push(frame);
    this.#queuedBytes += frame.length;
    this.#running ??= outsideTrace(() => this.#run());
    this.#wakeUp();
  }

  /** The member has shown that it is up. */
  skipBackoff(): void {
    this.#nextAttempt = 0;
  }

  #wakeUp(): void {
    this.#wake?.();
    this.#wake = undefined;
  }

  #take(): Uint8Array[] {
    const frames = this.#queue;
    this.#queue = [];
    this.#queuedBytes = 0;
    return frames;
  }

  async #run(): Promise<void> {
    try {
      await this.#host.withClient((client) => {
        this.#client = client;
        this.#failure = undefined;
        this.#failedAttempts = 0;
        return this.#host.stream(client, this.#batches(client));
      }, this.signal);
    } catch (error) {
      if (this.#client === undefined && !this.signal.aborted) this.#backOff(error as Error);
    }
    this.#running = this.#client = undefined;
    this.#wakeUp();
    this.#host.lost(this.#take());
  }

  async *#batches(client: StreamRpcClient): AsyncGenerator<Uint8Array[]> {
    while (this.#client === client) {
      if (this.#queue.length > 0) yield this.#take();
      else await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  #backOff(error: Error): void {
    const { message } = error.cause instanceof Error ? error.cause : error;
    if (message !== this.#failure) this.#host.cannotConnect(message);
    this.#failure = message;
    this.#nextAttempt = systemClock.monotonic() + backoffMs(this.#failedAttempts++, BACKOFF);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }
}

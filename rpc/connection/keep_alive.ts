import type { Clock, Timer } from "../../_internal/time.ts";
import { Frame, type FrameChannel } from "./channel.ts";

/** Asks silent connections for a sign of life, and ends those that give none. */
export class KeepAlive {
  readonly #clock: Clock;
  readonly #silentMs: number;
  readonly #connections: () => Iterable<{ channel: FrameChannel; end: () => void }>;
  #timer: Timer | undefined;
  #checkedMs = 0;

  /** After `silentMs` without a byte a connection is asked, after as much again it is ended. */
  constructor(
    clock: Clock,
    silentMs: number,
    connections: () => Iterable<{ channel: FrameChannel; end: () => void }>,
  ) {
    this.#clock = clock;
    this.#silentMs = Math.min(silentMs, 2 ** 30);
    this.#connections = connections;
  }

  /** Begins to look, unless it does already. */
  start(): void {
    if (this.#timer !== undefined) return;
    this.#checkedMs = this.#clock.monotonic();
    this.#timer = this.#clock.every(this.#silentMs / 2, () => this.#check());
  }

  /** Stops looking. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(): void {
    const now = this.#clock.monotonic();
    // When this comes much too late the program itself was busy, and replies may wait to be read.
    const wasBusy = now - this.#checkedMs > this.#silentMs;
    this.#checkedMs = now;
    for (const { channel, end } of this.#connections()) {
      if (channel.closed) continue;
      const silentMs = now - channel.lastReadMs;
      if (silentMs > this.#silentMs * 2 && !wasBusy) end();
      else if (silentMs > this.#silentMs) channel.send(Frame.PING, 0);
    }
  }
}

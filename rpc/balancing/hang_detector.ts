import { systemClock } from "../../_internal/time.ts";
import { Frame, type FrameChannel } from "../connection/channel.ts";

/** How long a server may take to answer a ping, or to accept a connection. */
const ANSWER_MS = 1_000;

/** A request for a sign of life. */
interface Ping {
  /** When it was sent, by the system's clock. */
  readonly sentMs: number;
  /** When the answer is due, by the detector's clock. */
  readonly dueMs: number;
  /** When the server had given the last sign of life. */
  readonly lastReadMs: number | undefined;
  /** Whether a later call has timed out after the answer was due. */
  isOverdue: boolean;
}

/**
 * Tells a server that hangs from one whose callers stop waiting, as those of a long poll do. Only
 * the second answers a ping.
 */
export class HangDetector {
  readonly #now: () => number;
  #ping: Ping | undefined;

  /** `now` is the circuit breaker's clock, which measures the wait for an answer. */
  constructor(now: () => number = systemClock.monotonic) {
    this.#now = now;
  }

  /**
   * Notes that a call has timed out, which began at `startMs` by the system's clock. Returns whether
   * the server has been silent since a ping that was sent before the call began.
   */
  timedOut(channel: FrameChannel | undefined, startMs: number): boolean {
    const ping = this.#ping;
    const lastReadMs = channel?.lastReadMs;
    if (ping !== undefined && ping.lastReadMs === lastReadMs) {
      const isHung = startMs >= ping.sentMs && this.#now() >= ping.dueMs;
      ping.isOverdue ||= isHung;
      return isHung;
    }

    const dueMs = this.#now() + ANSWER_MS;
    this.#ping = { sentMs: systemClock.monotonic(), dueMs, lastReadMs, isOverdue: false };
    if (channel?.closed === false) channel.send(Frame.PING, 0);
    return false;
  }

  /** Whether the server still owes an overdue answer. Without a connection, it may be back unseen. */
  isSilent(channel: FrameChannel | undefined): boolean {
    const ping = this.#ping;
    return ping?.isOverdue === true && channel?.closed === false &&
      channel.lastReadMs === ping.lastReadMs;
  }
}

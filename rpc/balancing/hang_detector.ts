import { Frame, type FrameChannel } from "../connection/channel.ts";

/** How long a server may take to answer a ping, or to accept a connection. */
const ANSWER_MS = 1_000;

/**
 * Tells a server that hangs from one whose callers stop waiting, as those of a long poll do. Only
 * the second answers a ping.
 */
export class HangDetector {
  /** When the server was asked for a sign of life, and when it had given the last one. */
  #asked: { atMs: number; lastReadMs: number | undefined } | undefined;

  /**
   * Notes that a call's signal has timed out. Returns whether the server has been silent since a
   * ping that was sent before the call began.
   */
  timedOut(channel: FrameChannel | undefined, startMs: number, nowMs: number): boolean {
    const asked = this.#asked;
    const lastReadMs = channel?.lastReadMs;
    if (asked !== undefined && asked.lastReadMs === lastReadMs) {
      return startMs >= asked.atMs && nowMs - asked.atMs >= ANSWER_MS;
    }

    this.#asked = { atMs: nowMs, lastReadMs };
    if (channel?.closed === false) channel.send(Frame.PING, 0);
    return false;
  }
}

/**
 * Gives each line of one log its time, and decides which times pass on to lines that have none.
 *
 * An implausible time is not passed on. That is a time over ten minutes before the log's earlier
 * lines or ahead of the clock, such as a date in a listing. Nor does a time from over ten minutes
 * ago pass to a line that starts with a level, such as `ERROR`.
 */
import { nanosOf } from "../../../_internal/time.ts";
import { stripEscapes } from "../format_line.ts";
import type { Stamp } from "./_line_time.ts";

/** A line without a time that is read this soon after one with a time shares it, as a stack trace does. */
const INHERIT_MS = 2000;
/** The lines of a log may be this far out of order, or ahead of the agent's clock. */
const NEAR_MS = 600_000;
const DAY_MS = 86_400_000;
const STACK_TRACE = /^(?:\s|$|Traceback |Caused by|[\w.$]*(?:Error|Exception)\b)/;
const OWN_MESSAGE = /^\[?(?:TRACE|DEBUG|INFO|NOTICE|WARN|WARNING|ERROR|CRITICAL|FATAL)\b/;

export class Timeline {
  /** The time of the last line. */
  stamp: Stamp;
  /** The last time that was believed. A log's times go on from there, and end at the present. */
  #believedMs: number;
  /** The last time that a line had of its own. */
  #own = { timeMs: NaN, readMs: -Infinity, isBelieved: false, hasNeighbour: false };

  constructor(stamp: Stamp) {
    this.stamp = stamp;
    this.#believedMs = stamp[0];
  }

  /** Takes a line's own time, which may be a guess: a date in a listing looks like one. */
  follow(own: Stamp, isGuess: boolean, nowMs: number): Stamp {
    const [timeMs] = own, earliestMs = Math.min(this.#believedMs, nowMs) - NEAR_MS;
    const isBelieved = !isGuess || (timeMs >= earliestMs && timeMs <= nowMs + NEAR_MS);
    const hasNeighbour = Math.abs(timeMs - this.#own.timeMs) < DAY_MS;
    this.#own = { timeMs, readMs: nowMs, isBelieved, hasNeighbour };
    if (isBelieved) this.#believedMs = timeMs;
    return this.#advance(own);
  }

  /** Returns the time for a line without one: that of the line before, or the present. */
  inherit(text: string, nowMs: number): Stamp {
    if (this.#passesOn(text, nowMs)) return this.#advance(this.stamp);
    return this.present(nowMs);
  }

  /** Like `inherit()`, but whatever the line is and however long ago the last time was read. */
  repeat(nowMs: number): Stamp {
    return this.#own.readMs > -Infinity ? this.#advance(this.stamp) : this.present(nowMs);
  }

  /** `nowMs` may have a fraction. */
  present(nowMs: number): Stamp {
    this.#believedMs = Math.floor(nowMs);
    this.#own.readMs = -Infinity;
    return this.#advance([this.#believedMs, nanosOf(nowMs)]);
  }

  #passesOn(text: string, nowMs: number): boolean {
    const { timeMs, readMs, isBelieved, hasNeighbour } = this.#own;
    if (Math.abs(nowMs - readMs) >= INHERIT_MS) return false;
    if (!isBelieved) return hasNeighbour && STACK_TRACE.test(stripEscapes(text));
    return nowMs - timeMs < NEAR_MS || !OWN_MESSAGE.test(stripEscapes(text));
  }

  /** Lines of one millisecond are a nanosecond apart, since Loki drops equal lines with equal times. */
  #advance(next: Stamp): Stamp {
    const last = this.stamp, isTaken = next[0] === last[0] && next[1] <= last[1];
    return this.stamp = isTaken ? [next[0], Math.min(last[1] + 1, 999_999)] : next;
  }
}

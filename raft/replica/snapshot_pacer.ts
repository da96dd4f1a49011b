/**
 * Chooses the moment for a snapshot that is expected to block the process for about an election
 * timeout or longer, as the last one did. A snapshot is due on all members at nearly the same entry.
 * They take turns, so that a majority keeps working, and the leader hands over before its own.
 */
import type { CoreStatus } from "../core.ts";

/** The length of a member's turn, as a multiple of the last pause. The state may have grown since. */
const TURN_FACTOR = 2;
/** Election timeouts after which a leader whose successor has not taken over takes its snapshot anyway. */
const HANDOVER_TIMEOUTS = 4;

export interface PacerHost {
  nowMs(): number;
  status(): Pick<CoreStatus, "id" | "lead" | "confState">;
  /** Begins or continues a handover, and tells whether there is a successor. */
  handOver(): boolean;
  heartbeatMs: number;
  electionMs: number;
}

export class SnapshotPacer {
  readonly #host: PacerHost;
  /** The longest time without a tick during the last `snapshot()` or `restore()`. */
  #pauseMs = 0;
  /** While one of those runs: the time of its start, or of the last tick. */
  #awakeAtMs: number | undefined;
  #dueAtMs: number | undefined;
  #handoverAtMs: number | undefined;

  constructor(host: PacerHost) {
    this.#host = host;
  }

  /** Called before the state machine encodes or decodes its whole state. */
  begin(): void {
    this.#pauseMs = 0;
    this.#awakeAtMs = this.#host.nowMs();
    this.#dueAtMs = this.#handoverAtMs = undefined;
  }

  /** An asynchronous `snapshot()` may block at any point, which shows as a gap between ticks. */
  tick(nowMs: number): void {
    if (this.#awakeAtMs === undefined) return;
    this.#pauseMs = Math.max(this.#pauseMs, nowMs - this.#awakeAtMs);
    this.#awakeAtMs = nowMs;
  }

  /** Called when the state machine is done, or has failed. */
  end(): void {
    this.tick(this.#host.nowMs());
    this.#awakeAtMs = undefined;
  }

  /** Whether a snapshot may begin now. Ask again until it may. One that is urgent waits for no turn. */
  mayBegin(isUrgent: boolean): boolean {
    const { heartbeatMs, electionMs } = this.#host;
    if (this.#pauseMs < electionMs - heartbeatMs) return true;

    const nowMs = this.#host.nowMs();
    const { id, lead, confState: { voters } } = this.#host.status();
    this.#dueAtMs ??= nowMs;
    // The leader comes last, so that its successor has had its turn. A learner holds up nobody.
    const order = [...voters.filter((voter) => voter !== lead), lead];
    const turn = isUrgent || this.#handoverAtMs !== undefined ? 0 : Math.max(order.indexOf(id), 0);
    if (nowMs < this.#dueAtMs + turn * TURN_FACTOR * this.#pauseMs) return false;
    if (lead !== id && this.#handoverAtMs === undefined) return true;

    // The successor may need this member's vote, so the handover ends only when it leads.
    this.#handoverAtMs ??= nowMs;
    if (nowMs >= this.#handoverAtMs + HANDOVER_TIMEOUTS * electionMs) return true;
    return lead === id ? !this.#host.handOver() : voters.includes(lead);
  }
}

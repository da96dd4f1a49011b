/**
 * A leader's heartbeats, and what their answers prove.
 *
 * Heartbeats go out in numbered rounds, and each answer repeats the number. When a majority has
 * answered a round, no later leader had been elected at the time that the round began. That is all
 * a linearizable read needs to know (§6.4), so one round serves all reads that came before it.
 */
import { Deque } from "@std/data-structures";
import type { RoleHost } from "./role.ts";
import type { MemberId, Message } from "../types.ts";

const ROUND_BYTES = 8;

interface Read {
  /** The member that has asked. */
  readonly origin: MemberId;
  readonly context: Uint8Array;
  /** The entry that the reader must have applied. */
  readonly index: number;
  /** The round that a majority must have answered. */
  readonly round: number;
}

export class Heartbeats {
  readonly #host: RoleHost;
  #round = 0;
  #ticksSinceRound = 0;
  #isRoundDue = false;
  #mayUseLease: boolean;
  /** The last round that each follower has answered. */
  readonly #answered = new Map<MemberId, number>();
  readonly #reads = new Deque<Read>();

  constructor(host: RoleHost) {
    this.#host = host;
    this.#mayUseLease = host.settings.leaseReads;
  }

  tick(): void {
    if (++this.#ticksSinceRound >= this.#host.settings.heartbeatTicks) this.#isRoundDue = true;
  }

  /** Begins a round, if it is time or a read waits for one. */
  send(followers: ReadonlyMap<MemberId, { readonly matchIndex: number }>): void {
    if (!this.#isRoundDue) return;
    this.#isRoundDue = false;
    this.#ticksSinceRound = 0;

    const context = new Uint8Array(ROUND_BYTES);
    new DataView(context.buffer).setBigUint64(0, BigInt(++this.#round), true);

    for (const [id, { matchIndex }] of followers) {
      const heartbeat = this.#host.message("MsgHeartbeat", id);
      // Beyond its match, the follower may have entries that are not the leader's.
      heartbeat.commit = Math.min(this.#host.log.commitIndex, matchIndex);
      heartbeat.context = context;
      this.#host.mailbox.send(heartbeat);
    }
  }

  answered({ from, context }: Message): void {
    if (context.length !== ROUND_BYTES) return;
    const view = new DataView(context.buffer, context.byteOffset, ROUND_BYTES);
    const round = Number(view.getBigUint64(0, true));
    if (round > this.#round || round <= (this.#answered.get(from) ?? 0)) return;

    this.#answered.set(from, round);
    this.releaseReads();
  }

  /**
   * Queues a read for the next round. With a lease the last round will do (§6.4.1): it began less
   * than a heartbeat ago, and whoever answers it refuses to vote for a whole election timeout.
   */
  addRead(origin: MemberId, context: Uint8Array, index: number): void {
    const hasLease = this.#mayUseLease && this.#round > 0;
    if (!hasLease) this.#isRoundDue = true;

    const round = this.#isRoundDue ? this.#round + 1 : this.#round;
    this.#reads.pushBack({ origin, context, index, round });
    this.releaseReads();
  }

  /** Gives the lease up for the rest of the term, since a handover does not wait for it to end. */
  endLease(): void {
    this.#mayUseLease = false;
  }

  /** Answers the reads whose round is confirmed and whose index is committed. */
  releaseReads(): void {
    if (this.#reads.isEmpty()) return;
    const { id: self, log, membership } = this.#host;
    const confirmedRound = membership.reachedByMajority((id) =>
      id === self ? Infinity : this.#answered.get(id) ?? 0
    );

    while (!this.#reads.isEmpty()) {
      const { round, index } = this.#reads.peekFront()!;
      if (round > confirmedRound || index > log.commitIndex) return;
      this.#answerRead(this.#reads.popFront()!);
    }
  }

  #answerRead({ origin, context, index }: Read): void {
    const { id, mailbox } = this.#host;
    if (origin === id) return mailbox.answerRead({ index, context });

    const response = this.#host.message("MsgReadIndexResp", origin);
    response.index = index;
    response.entries = [{ term: 0, index: 0, type: "EntryNormal", data: context }];
    mailbox.send(response);
  }
}

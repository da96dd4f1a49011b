/** The proposals and questions that a member has sent to others, until they are answered. */
import { inDoubt, RaftError } from "../errors.ts";
import { encodeRequest, type Purpose } from "../network/frames.ts";
import type { Transport } from "../transport.ts";
import type { EntryType, MemberId } from "../types.ts";
import { decodePosition, encodeProposal } from "./_forwarded_proposal.ts";
import type { Deadline, LateCode, Settled } from "./deadline.ts";
import type { Outcome, Replica } from "./replica.ts";

/** The time for a transport to report that a request never left, which makes it safe to repeat. */
const BOUNCE_TICKS = 2;

interface Request {
  to: MemberId;
  purpose: Purpose;
  /** Whether it is meant for the leader, and so is in vain once there is another. */
  isForLeader: boolean;
  /** Until when a former leader may still answer. */
  lastTick: number;
  frame: Uint8Array;
  settled: Settled<Uint8Array>;
}

/** The parts of a member that its requests need. */
export interface RequestHost<Result> {
  readonly transport: Transport;
  readonly electionTicks: number;
  replica(): Replica<Result>;
  leader(): MemberId | undefined;
  ticks(): number;
  /** The tick at which a member's last frame arrived, or `-Infinity`. */
  heardAt(id: MemberId): number;
  assertOpen(): void;
}

/** A member's pending requests. */
export class Requests<Result> {
  readonly #host: RequestHost<Result>;
  readonly #pending = new Map<number, Request>();
  /** Random, so that a response to a request from before a restart matches none. */
  #nextNumber = Math.floor(Math.random() * 2 ** 48);

  constructor(host: RequestHost<Result>) {
    this.#host = host;
  }

  /** Has the leader append an entry, and waits here for the position that it names. */
  async propose(
    leader: MemberId,
    type: EntryType,
    data: Uint8Array,
    deadline: Deadline,
  ): Promise<Outcome<Result>> {
    const replica = this.#host.replica();
    const request = encodeProposal(type, data);
    const release = replica.recall();
    try {
      const response = await this.#send(leader, "propose", request, deadline, "outcome_unknown");
      const position = decodePosition(response);
      return await deadline.wait((settled) => replica.await(position, settled), "outcome_unknown");
    } finally {
      release();
    }
  }

  /** Returns the answer of another member's `onRequest`. */
  ask(to: MemberId, data: Uint8Array, deadline: Deadline): Promise<Uint8Array> {
    return this.#send(to, "ask", data, deadline, "timeout");
  }

  #send(
    to: MemberId,
    purpose: Purpose,
    data: Uint8Array,
    deadline: Deadline,
    lateCode: LateCode,
  ): Promise<Uint8Array> {
    this.#host.assertOpen();
    const number = this.#nextNumber++;
    const waiting = deadline.wait<Uint8Array>((settled) => {
      const frame = encodeRequest(number, purpose, data);
      const isForLeader = to === this.#host.leader();
      this.#pending.set(number, { to, purpose, isForLeader, lastTick: Infinity, frame, settled });
      this.#host.transport.send(to, frame);
    }, lateCode);
    return waiting.finally(() => this.#pending.delete(number));
  }

  /** Ends a request with an error or a response, if it is still pending. */
  settle(number: number, error: RaftError | undefined, data?: Uint8Array): void {
    const request = this.#pending.get(number);
    this.#pending.delete(number);
    request?.settled(error, data);
  }

  /** A leader that has handed over still answers. One that was silent before the election will not. */
  followLeader(leader: MemberId): void {
    const host = this.#host;
    for (const request of this.#pending.values()) {
      if (!request.isForLeader || request.to === leader) continue;
      const lastTick = host.heardAt(request.to) + host.electionTicks;
      request.lastTick = Math.min(
        request.lastTick,
        Math.max(lastTick, host.ticks() + BOUNCE_TICKS),
      );
    }
    this.expire();
  }

  /** Nobody knows whether a former leader that is silent has appended what it was sent. */
  expire(): void {
    for (const [number, { lastTick }] of this.#pending) {
      if (this.#host.ticks() < lastTick) continue;
      const reason = "The leader was lost while it had the request";
      this.settle(number, new RaftError("outcome_unknown", reason));
    }
  }

  /** Fails the requests to a member whose connection is lost. The `unsent` frames never left. */
  unreachable(to: MemberId, unsent: readonly Uint8Array[]): void {
    for (const [number, request] of this.#pending) {
      if (request.to !== to) continue;
      const code = unsent.includes(request.frame) ? "proposal_dropped" : "outcome_unknown";
      const reason = `The connection to member ${to.toString(16)} was lost`;
      this.settle(number, new RaftError(code, reason));
    }
  }

  /** Fails all requests, since the member stops. */
  close(reason: RaftError): void {
    for (const [number, { purpose }] of this.#pending) {
      this.settle(number, purpose === "propose" ? inDoubt(reason) : reason);
    }
  }
}

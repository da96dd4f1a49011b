import { ELECTION_TICKS, type Peers } from "../../multi_raft/internal.ts";
import type { Caretaker } from "./_caretaker.ts";
import type { Doubt, Heartbeat, HeartbeatReply, Report } from "./_protocol.ts";
import type { Replicas } from "./_replicas.ts";

/** Every so many heartbeats name all regions, in case the scheduler has dropped one. */
const FULL_EVERY = 60;

export interface ReporterOptions {
  readonly replicas: Replicas;
  readonly caretaker: Caretaker;
  readonly peers: Peers;
  /** Completes a heartbeat, and sends it to the scheduler. */
  send(beat: Pick<Heartbeat, "reports" | "doubts">): Promise<HeartbeatReply>;
}

/** Sends a store's heartbeats. They name only what has changed, so an idle store costs next to nothing. */
export class Reporter {
  readonly #options: ReporterOptions;
  /** The term of the scheduler that has all reports. */
  #term = 0;
  #peerChanges = -1;
  #beats = 0;
  #isSending = false;
  #isDue = false;

  constructor(options: ReporterOptions) {
    this.#options = options;
  }

  /** Sends a heartbeat, after the one that is under way. */
  async beat(): Promise<void> {
    this.#isDue = true;
    if (this.#isSending) return;
    this.#isSending = true;
    try {
      while (this.#isDue) await this.#send();
    } catch {
      this.#term = 0;
    }
    this.#isSending = false;
  }

  async #send(): Promise<void> {
    const { replicas, caretaker, peers } = this.#options;
    this.#isDue = false;
    const isFull = this.#term === 0 || peers.changes !== this.#peerChanges ||
      ++this.#beats % FULL_EVERY === 0;
    this.#peerChanges = peers.changes;
    const reports: Report[] = [];
    const doubts: Doubt[] = [];
    for (const group of replicas.raft.groups.values()) {
      const region = replicas.region(group.id);
      if (region?.isFrozen || group.leaderlessTicks > 2 * ELECTION_TICKS) {
        const { start = "", version = 0 } = region?.descriptor ?? {};
        doubts.push({ id: group.id, member: group.member, start, version });
      }
      if (region === undefined || !group.isLeader || !(isFull || region.isUnreported)) continue;
      const report = caretaker.report(region);
      const { voters, learners } = report.members;
      // A follower that catches up changes nothing else that would bring on a report.
      region.isUnreported = report.inSync.length < voters.length + learners.length &&
        !group.isAsleep;
      reports.push(report);
    }
    const reply = await this.#options.send({ reports, doubts });
    for (const doubt of reply.removed) replicas.settle(doubt, false);
    for (const doubt of reply.merged) replicas.settle(doubt, true);
    if (reply.term === this.#term) return;
    this.#term = isFull ? reply.term : 0;
    this.#isDue ||= !isFull;
  }
}

/**
 * Replaces a primary by one of its replicas: elections, votes, and the handover of `CLUSTER FAILOVER`. Source: the
 * Redis cluster specification, "Replica election and promotion".
 */
import type { ClusterContext } from "./context.ts";
import type { ClusterNode } from "./node.ts";
import type { Header } from "./packet.ts";

// These delays are those of the Redis cluster specification, "Replica election and promotion".

/** The time for the news of a failure to reach the voters; up to as much again is added at random. */
const SPREAD_MS = 500;
/** The head start of a replica over the next in rank. */
const RANK_MS = 1_000;
const MIN_ELECTION_MS = 2_000;
/** How long a replica tries a manual failover. Its primary waits twice as long, to outlast a late election. */
const MANUAL_MS = 5_000;

interface Election {
  /** When votes are asked for, if no other replica ranks higher. */
  readonly earliestMs: number;
  /** The epoch and the time of the request, once it is sent. */
  request: { epoch: number; sentMs: number } | undefined;
  readonly votes: Set<ClusterNode>;
}

/** A node's part in failovers. */
export class Failover {
  /** When this replica last had its primary's stream, epoch milliseconds, or 0. */
  syncedMs = 0;
  #election: Election | undefined;
  /** On a replica: its manual failover, and the offset that it must reach first; undefined with `FORCE`. */
  #manual: { untilMs: number; offset: number | undefined } | undefined;
  /** On a primary: the replica that it holds writes back for. */
  #handover: { untilMs: number; replica: ClusterNode } | undefined;

  /** @param context The node. */
  constructor(readonly context: ClusterContext) {}

  /** Whether this primary holds writes back, so that a replica can catch up. */
  get isHandingOver(): boolean {
    return this.#handover !== undefined;
  }

  /** Whether this replica is in a manual failover. */
  get isManual(): boolean {
    return this.#manual !== undefined;
  }

  /** Drops all that is in progress, after a change of role. */
  reset(): void {
    this.#election = this.#manual = this.#handover = undefined;
  }

  /** Starts a manual failover on a replica; with `force`, without waiting for the primary's last writes. */
  request(force: boolean, nowMs: number): void {
    this.reset();
    this.#manual = { untilMs: nowMs + MANUAL_MS, offset: force ? undefined : Infinity };
    if (!force) this.context.bus.sendTo([this.context.topology.shardPrimary], { type: "mfstart" });
  }

  /** Makes this replica the primary without a vote. */
  takeOver(): void {
    this.context.topology.bumpEpoch();
    this.#win();
  }

  /** Takes a replica's request for a manual failover, and returns whether it is one of this node's. */
  handOver(replica: ClusterNode, nowMs: number): boolean {
    if (replica.primary !== this.context.topology.myself) return false;
    this.context.log("notice", `${replica.label} asks to take over`);
    this.#handover = { untilMs: nowMs + 2 * MANUAL_MS, replica };
    return true;
  }

  /** Takes the header of any packet, which may tell the final offset of this replica's primary. */
  observe(sender: ClusterNode, { isPaused, offset }: Header): void {
    if (
      this.#manual?.offset === Infinity && isPaused &&
      sender === this.context.topology.myself.primary
    ) {
      this.#manual.offset = offset;
    }
  }

  /** Answers a request for a vote. A refusal is silent. */
  vote(candidate: ClusterNode, request: Header, nowMs: number): void {
    const { topology, bus } = this.context;
    if (!topology.myself.isVoter) return;
    const objection = this.#objection(candidate, request, nowMs);
    if (objection !== undefined) {
      return this.context.log("notice", `No vote for ${candidate.label}: ${objection}`);
    }
    topology.lastVoteEpoch = topology.currentEpoch;
    topology.version++;
    candidate.primary!.votedMs = request.isForced ? 0 : nowMs;
    // A vote that a restart would forget could be given twice.
    if (!this.context.save()) return;
    bus.sendTo([candidate], { type: "auth-ack" });
    this.context.log(
      "notice",
      `Voted for ${candidate.label} in epoch ${topology.currentEpoch}`,
    );
  }

  #objection({ primary }: ClusterNode, request: Header, nowMs: number): string | undefined {
    const { topology, timeoutMs } = this.context;
    if (request.currentEpoch < topology.currentEpoch) return "its epoch is over";
    if (topology.lastVoteEpoch === topology.currentEpoch) return "already voted in this epoch";
    if (primary === undefined) return "it is not a replica of a known primary";
    if (topology.findLaterOwner(request.slots, request.configEpoch)) {
      return "its slots have a later owner";
    }
    if (request.isForced) return undefined;
    if (primary.health !== "failed") return "its primary is up";
    return nowMs - primary.votedMs < 2 * timeoutMs
      ? "another replica has just had the vote"
      : undefined;
  }

  /** Takes a vote. */
  count(voter: ClusterNode, { currentEpoch }: Header): void {
    const election = this.#election;
    if (voter.isVoter && currentEpoch >= (election?.request?.epoch ?? Infinity)) {
      election!.votes.add(voter);
    }
  }

  /** Ends a manual failover that has taken too long, and repeats this primary's offset to its successor. */
  tick(nowMs: number): void {
    if (nowMs > ((this.#manual ?? this.#handover)?.untilMs ?? Infinity)) {
      this.context.log("warning", "The requested failover took too long, and is given up");
      this.reset();
    }
    if (this.#handover !== undefined) this.context.announce([this.#handover.replica]);
  }

  /** Takes the next step of an election, if this replica has reason for one. */
  advance(nowMs: number): void {
    const { topology, bus, timeoutMs } = this.context;
    if (!this.#isCandidate(nowMs)) return;
    const lengthMs = Math.max(MIN_ELECTION_MS, 2 * timeoutMs);
    // The voters refuse a second candidate for a while, so an earlier attempt would be lost too.
    if (nowMs - (this.#election?.request?.sentMs ?? nowMs) > 2 * lengthMs) {
      this.#election = undefined;
    }
    const election = this.#election ??= this.#plan(nowMs);
    if (election.request === undefined) {
      if (!this.isManual && nowMs < election.earliestMs + this.#rank * RANK_MS) return;
      election.request = { epoch: ++topology.currentEpoch, sentMs: nowMs };
      topology.version++;
      this.context.log(
        "notice",
        `Asking for votes in epoch ${topology.currentEpoch}`,
      );
      bus.sendTo(topology.peers, { type: "auth-req" });
    } else if (
      nowMs - election.request.sentMs <= lengthMs && election.votes.size >= topology.quorum
    ) {
      this.context.log("notice", "Elected as the primary");
      topology.myself.configEpoch = Math.max(topology.myself.configEpoch, election.request.epoch);
      this.#win();
    }
  }

  #isCandidate(nowMs: number): boolean {
    const { topology: { myself }, config, timeoutMs, offset } = this.context;
    if (myself.primary === undefined) return false;
    if (this.#manual !== undefined) {
      const { offset: wanted } = this.#manual;
      if (wanted === undefined || (this.context.isFollowing && offset >= wanted)) return true;
    }
    if (myself.primary.health !== "failed" || !myself.primary.isVoter || myself.noFailover) {
      this.#election = undefined;
      return false;
    }
    const factor = config.number("cluster-replica-validity-factor");
    // The time that it took to notice the failure does not count against the data.
    const maxAgeMs = config.number("repl-ping-replica-period") * 1000 + (factor + 1) * timeoutMs;
    return factor === 0 || nowMs - this.syncedMs <= maxAgeMs;
  }

  /** The number of replicas of the same primary that have more of its stream, or as much and a smaller ID. */
  get #rank(): number {
    const { topology, offset } = this.context;
    const { myself } = topology;
    return topology.replicasOf(topology.shardPrimary).filter((other) =>
      other !== myself && !other.noFailover && other.health !== "failed" &&
      (other.offset > offset || (other.offset === offset && other.id < myself.id))
    ).length;
  }

  #plan(nowMs: number): Election {
    const { topology, offset } = this.context;
    const delayMs = this.isManual ? 0 : Math.round(SPREAD_MS * (1 + Math.random()));
    const rank = this.isManual ? 0 : this.#rank;
    this.context.log(
      "notice",
      `Waiting ${delayMs + rank * RANK_MS} ms before asking for votes (rank ${rank}, offset ` +
        `${offset})`,
    );
    // The other replicas need this one's offset for their own rank.
    this.context.announce(topology.replicasOf(topology.shardPrimary));
    return { earliestMs: nowMs + delayMs, request: undefined, votes: new Set() };
  }

  #win(): void {
    const { topology } = this.context;
    topology.release(topology.shardPrimary, topology.myself);
    topology.promote(topology.myself);
    this.reset();
    this.context.announce();
  }
}

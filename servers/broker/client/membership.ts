import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";
import { ASSIGNMENT, SUBSCRIPTION } from "../kafka/protocol/apis.ts";
import { read, Reader, write } from "../kafka/protocol/codec.ts";
import { check, ERRORS, hasCode } from "../kafka/protocol/kafka_error.ts";
import { byTopic, type Cluster, isTransient } from "./cluster.ts";
import type { TopicPartition } from "./records.ts";

export interface MembershipOptions {
  groupId: string;
  topics: readonly string[];
  instanceId?: string | undefined;
  sessionTimeoutMs?: number | undefined;
  rebalanceTimeoutMs?: number | undefined;
}

const MAX_HEARTBEAT_MS = 500;

/** Tells whether an error means that a member must join its group again. */
export const isRebalance = (error: unknown): boolean =>
  hasCode(error, "rebalance_in_progress", "illegal_generation", "unknown_member_id");

/** A consumer's place in its group, with Kafka's `range` assignor. */
export class Membership {
  identity: { groupId: string; generation: number; memberId: string; instanceId: string | null };
  /** Whether it has joined, and has not heard of a rebalance since. */
  isCurrent = false;
  readonly #cluster: Cluster;
  readonly #topics: readonly string[];
  readonly #timeouts: { sessionTimeoutMs: number; rebalanceTimeoutMs: number };
  readonly #onStale: () => void;
  /** For the group's leader, the numbers of partitions that it has shared out. */
  #shared = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(cluster: Cluster, options: MembershipOptions, onStale: () => void) {
    const { groupId, instanceId = null, sessionTimeoutMs = 10_000 } = options;
    this.identity = { groupId, generation: -1, memberId: "", instanceId };
    this.#cluster = cluster;
    this.#topics = [...options.topics];
    this.#timeouts = { sessionTimeoutMs, rebalanceTimeoutMs: options.rebalanceTimeoutMs ?? 60_000 };
    this.#onStale = onStale;
  }

  async #countOf(topic: string): Promise<number> {
    try {
      return (await this.#cluster.leaders(topic, true)).length;
    } catch (error) {
      if (hasCode(error, "unknown_topic_or_partition", "unknown_topic_id")) return 0;
      throw error;
    }
  }

  async #assign(members: { memberId: string; instanceId: string | null; metadata: Uint8Array }[]) {
    const all = members
      .map(({ memberId, instanceId, metadata }) => ({
        memberId,
        rank: instanceId ?? memberId,
        topics: read(new Reader(metadata), SUBSCRIPTION).topics,
        share: [] as TopicPartition[],
      }))
      .sort((a, b) => a.rank < b.rank ? -1 : 1);
    this.#shared = new Map();
    for (const topic of new Set(all.flatMap(({ topics }) => topics))) {
      const takers = all.filter(({ topics }) => topics.includes(topic));
      const count = await this.#countOf(topic);
      this.#shared.set(topic, count);
      for (let partition = 0; partition < count; partition++) {
        takers[Math.floor(partition * takers.length / count)]!.share.push({ topic, partition });
      }
    }
    return all.map(({ memberId, share }) => {
      const topics = byTopic(share, ({ partition }) => partition);
      return { memberId, assignment: write(new ByteWriter(), ASSIGNMENT, { topics }).view() };
    });
  }

  async #joinOnce(signal: AbortSignal): Promise<TopicPartition[]> {
    const cluster = this.#cluster;
    const options = { waitMs: this.#timeouts.rebalanceTimeoutMs, signal };
    const metadata = write(new ByteWriter(), SUBSCRIPTION, { topics: this.#topics }).view();
    const [protocolType, protocol] = ["consumer", "range"];
    const request = { ...this.#timeouts, protocolType, protocols: [{ name: protocol, metadata }] };
    const joined = await cluster.coordinate(this.identity, "JoinGroup", request, options);
    const { memberId, generation } = joined;
    if (joined.error === ERRORS.member_id_required) {
      this.identity = { ...this.identity, memberId };
      return this.#joinOnce(signal);
    }
    check(`join ${this.identity.groupId}`, joined);
    this.identity = { ...this.identity, memberId, generation };
    const assignments = await this.#assign(joined.members);
    const sync = { protocolType, protocol, assignments };
    const synced = await cluster.coordinate(this.identity, "SyncGroup", sync, options);
    check(`join ${this.identity.groupId}`, synced);
    if (synced.assignment.length === 0) return [];
    return read(new Reader(synced.assignment), ASSIGNMENT).topics
      .flatMap(({ name, partitions }) =>
        partitions.map((partition) => ({ topic: name, partition }))
      );
  }

  /** Joins the group, and returns the member's partitions. */
  async join(signal: AbortSignal): Promise<TopicPartition[]> {
    this.#timer?.cancel();
    for (;;) {
      try {
        const share = await this.#cluster.retry(() => this.#joinOnce(signal), signal);
        signal.throwIfAborted();
        this.isCurrent = true;
        this.#beatLater();
        return share;
      } catch (error) {
        if (!isRebalance(error)) throw error;
        if (hasCode(error, "unknown_member_id")) this.identity = { ...this.identity, memberId: "" };
      }
    }
  }

  #beatLater(): void {
    const delayMs = Math.min(MAX_HEARTBEAT_MS, this.#timeouts.sessionTimeoutMs / 3);
    const timer = this.#timer = systemClock.after(delayMs, async () => {
      let isStale = false;
      try {
        const { error } = await this.#cluster.coordinate(this.identity, "Heartbeat", {});
        // The member's session must go on while it finishes its records before a rebalance.
        isStale = error === ERRORS.rebalance_in_progress;
        if (!isStale) check("send a heartbeat", { error });
        for (const [topic, count] of this.#shared) isStale ||= await this.#countOf(topic) !== count;
      } catch (error) {
        this.#cluster.forget();
        isStale ||= !isTransient(error);
      }
      if (this.#timer !== timer || this.#cluster.signal.aborted) return;
      this.#beatLater();
      if (!isStale || !this.isCurrent) return;
      this.isCurrent = false;
      this.#onStale();
    }).unref();
  }

  /** A static member keeps its partitions for the rest of its session. */
  async leave(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.identity.memberId === "" || this.identity.instanceId !== null) return;
    // The session's end has the same effect.
    await this.#cluster.coordinate(this.identity, "LeaveGroup", {}).catch(() => {});
  }
}

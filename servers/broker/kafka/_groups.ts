import type { Clock } from "../../../_internal/time.ts";
import type { WritableLog } from "../log/log.ts";
import { ConsumerGroup, type ConsumerGroupContext, type StoredMember } from "./_consumer_group.ts";
import { appendEntries, type Entry } from "./_entries.ts";
import { Group, type GroupContext, type StoredGroup } from "./_group.ts";
import type { Topics } from "./topics.ts";
import type { KafkaLimits } from "./options.ts";
import { refusal } from "./protocol/kafka_error.ts";

/** A group's position in a partition. */
export interface Committed {
  groupId: string;
  topic: string;
  /** The position is void in a later topic of the same name. */
  topicId: string;
  partition: number;
  offset: number;
  leaderEpoch: number;
  metadata: string;
  time: number;
  /** Old clients may choose it. */
  retentionMs?: number | undefined;
}

export interface CoordinatorContext {
  readonly log: WritableLog;
  readonly topics: Topics;
  readonly clock: Clock;
  readonly clientClock: Clock;
  readonly limits: KafkaLimits;
  readonly rebalanceDelayMs: number;
  /** Aborts when this broker stops being the coordinator. */
  readonly signal: AbortSignal;
}

/** A group of either protocol. An empty one changes to that of the next member. */
export type AnyGroup = Group | ConsumerGroup;

const keyOf = ({ groupId, topic, partition }: Committed) => ["offset", groupId, topic, partition];

/** The groups and their offsets. Memory is ahead of the disk, so answers wait for a flush. */
export class Groups {
  readonly #context: CoordinatorContext;
  readonly #groupContext: GroupContext;
  readonly #consumerContext: ConsumerGroupContext;
  readonly #groups = new Map<string, { group: AnyGroup; offsets: Map<string, Committed> }>();

  constructor(context: CoordinatorContext, entries: readonly Entry[]) {
    const { log, clock, clientClock, limits, rebalanceDelayMs } = this.#context = context;
    this.#groupContext = {
      clock,
      clientClock,
      rebalanceDelayMs,
      maxMembers: limits.maxGroupMembers,
      minSessionTimeoutMs: limits.minSessionTimeoutMs,
      async save(id, group) {
        appendEntries(log, [[["group", id], group]]);
        await log.flush();
      },
    };
    this.#consumerContext = { ...context, save: (entries) => appendEntries(log, entries) };
    const members = Map.groupBy(entries.filter(([[kind]]) => kind === "member"), ([[, id]]) => id);
    for (const [[kind, key], value] of entries) {
      if (kind !== "group") continue;
      const [id, stored] = [key as string, value as StoredGroup];
      const own = members.get(id)?.map(([, member]) => member as StoredMember);
      const group = stored.type === "consumer"
        ? new ConsumerGroup(this.#consumerContext, id, stored, own)
        : new Group(this.#groupContext, id, stored);
      this.#add(id, group);
    }
    for (const [[kind], value] of entries) if (kind === "offset") this.#put(value as Committed);
    context.signal.addEventListener("abort", () => {
      for (const group of this.all()) group.close();
    });
  }

  /** Adds a group, in place of any of its id, whose offsets it keeps. */
  #add(id: string, group: AnyGroup = new Group(this.#groupContext, id)) {
    const entry = { group, offsets: this.#groups.get(id)?.offsets ?? new Map<string, Committed>() };
    this.#groups.set(id, entry);
    return entry;
  }

  #put(committed: Committed): void {
    const { groupId, topic, partition } = committed;
    const { offsets } = this.#groups.get(groupId) ?? this.#add(groupId);
    offsets.set(`${topic} ${partition}`, committed);
  }

  all(): AnyGroup[] {
    return [...this.#groups.values()].map(({ group }) => group);
  }

  get(id: string): AnyGroup | undefined {
    return this.#groups.get(id)?.group;
  }

  /** Returns a group, which it creates if need be. */
  open(id: string): AnyGroup {
    const { maxGroups } = this.#context.limits;
    if (!this.#groups.has(id) && this.#groups.size >= maxGroups) {
      throw refusal("policy_violation", `there can be at most ${maxGroups} groups`);
    }
    return this.get(id) ?? this.#add(id).group;
  }

  /** Opens a group for a member of one protocol, which is refused while the group has members of the other. */
  openFor(id: string, type: AnyGroup["type"]): void {
    const group = this.open(id);
    if (group.type === type) return;
    if (group.state !== "Empty") {
      const reason = `Group ${id} has members of the ${group.type} protocol.`;
      throw refusal(
        type === "classic" ? "inconsistent_group_protocol" : "group_id_not_found",
        reason,
      );
    }
    this.#add(id, type === "consumer" ? new ConsumerGroup(this.#consumerContext, id) : undefined);
  }

  /** Returns a group's offsets in the topics that still exist, by `topic partition`. */
  offsetsOf(id: string): Map<string, Committed> {
    const all = [...this.#groups.get(id)?.offsets ?? []];
    return new Map(all.filter(([, { topicId }]) => this.#context.topics.byId(topicId)));
  }

  /** Stores offsets, in one append with other entries. */
  commit(offsets: readonly Committed[], others: readonly Entry[] = []): void {
    const entries = offsets.map((committed): Entry => [keyOf(committed), committed]);
    appendEntries(this.#context.log, [...entries, ...others]);
    for (const committed of offsets) this.#put(committed);
  }

  forget(offsets: readonly Committed[], others: readonly Entry[] = []): void {
    const entries = offsets.map((committed): Entry => [keyOf(committed), null]);
    appendEntries(this.#context.log, [...entries, ...others]);
    for (const { groupId, topic, partition } of offsets) {
      this.#groups.get(groupId)!.offsets.delete(`${topic} ${partition}`);
    }
  }

  delete(id: string): void {
    const entry = this.#groups.get(id);
    if (entry === undefined) throw refusal("group_id_not_found");
    if (entry.group.state !== "Empty") throw refusal("non_empty_group");
    this.forget([...entry.offsets.values()], [[["group", id], null]]);
    this.#groups.delete(id);
  }

  /** Deletes what has expired. Offsets that were committed without ever joining a group stay. */
  expire(): void {
    const { topics, clock, limits } = this.#context;
    const now = clock.now();
    for (const [id, { group, offsets }] of this.#groups) {
      const isEmpty = group.state === "Empty";
      const byDefault = group.protocolType === "" ? Infinity : limits.groupRetentionMs;
      this.forget(
        [...offsets.values()].filter(({ topicId, time, retentionMs = byDefault }) =>
          !topics.byId(topicId) || isEmpty && Math.max(time, group.time) + retentionMs < now
        ),
      );
      const isUnused = isEmpty && offsets.size === 0;
      if (isUnused && group.time + limits.requestTimeoutMs < now) this.delete(id);
    }
  }
}

/**
 * The membership of a group in Kafka's consumer protocol (KIP-848, `group.protocol=consumer`).
 *
 * Each change of the members or their topics starts an epoch, for which the broker works out a target for every
 * member. Heartbeats then bring each member there: it first gives up what it must, and gets a new partition once
 * no other member has it.
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { Clock, Timer } from "../../../_internal/time.ts";
import { Re2, Re2Error } from "../../../parser/regexp/mod.ts";
import { ASSIGNORS, type Place } from "./_assignors.ts";
import type { Entry } from "./_entries.ts";
import type { StoredGroup } from "./_group.ts";
import type { Call } from "./_handlers.ts";
import { memberTimer } from "./_member_timer.ts";
import type { Topic, Topics } from "./topics.ts";
import type { KafkaLimits } from "./options.ts";
import { ASSIGNMENT, type NewResponse, type Request, SUBSCRIPTION } from "./protocol/apis.ts";
import { write } from "./protocol/codec.ts";
import { refusal } from "./protocol/kafka_error.ts";

type Heartbeat = Request<"ConsumerGroupHeartbeat">;

/** The epochs with which a member joins, leaves, and as a static member leaves to come back. */
export const JOINING = 0;
const LEAVING = -1;
const AWAY = -2;
const [DEFAULT_ASSIGNOR] = ASSIGNORS.keys();

/** A member as the log has it. */
export interface StoredMember {
  memberId: string;
  instanceId: string | null;
  rack: string | null;
  clientId: string;
  clientHost: string;
  rebalanceTimeoutMs: number;
  topicNames: string[];
  /** A regular expression for further topics, or empty. */
  topicPattern: string;
  assignor: string | null;
  epoch: number;
  previousEpoch: number;
  assigned: Place[];
  /** The partitions that it was told to give up, and has not yet. */
  revoking: Place[];
}

interface Member {
  stored: StoredMember;
  pattern?: Re2 | undefined;
  /** The topics of its subscription that existed when the epoch began. */
  topics: readonly Topic[];
  target: ReadonlySet<Place>;
  sessionTimer?: Timer | undefined;
  revocationTimer?: Timer | undefined;
  /** Aborts when the connection of its last heartbeat ends. */
  signal?: AbortSignal;
  /** Whether it makes way for the next new member, unless it is heard from again. */
  isDoubted?: boolean;
}

export interface ConsumerGroupContext {
  readonly clock: Clock;
  readonly clientClock: Clock;
  readonly limits: KafkaLimits;
  readonly topics: Topics;
  /** Appends to the coordinator's log. */
  save(entries: readonly Entry[]): void;
}

function compile(pattern: string): Re2 | undefined {
  try {
    return pattern === "" ? undefined : new Re2(`^(?:${pattern})$`);
  } catch (error) {
    if (!(error instanceof Re2Error)) throw error;
    throw refusal("invalid_regular_expression", error.message);
  }
}

function checkHeartbeat(request: Heartbeat, version: number): void {
  const { epoch, memberId, instanceId, assignor, owned } = request;
  const isJoining = epoch === JOINING;
  const faults: [isSo: boolean, reason: string][] = [
    [memberId === "" && (version > 0 || !isJoining), "MemberId can't be empty."],
    [instanceId === "", "InstanceId can't be empty."],
    [epoch < AWAY, "MemberEpoch is invalid."],
    [epoch === AWAY && instanceId === null, "InstanceId can't be null."],
    [
      isJoining && request.rebalanceTimeoutMs < 0,
      "RebalanceTimeoutMs must be provided in first request.",
    ],
    [isJoining && owned?.length !== 0, "TopicPartitions must be empty when (re-)joining."],
    [
      isJoining && request.topicNames === null && request.topicPattern === null,
      "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
    ],
  ];
  const [, reason] = faults.find(([isSo]) => isSo) ?? [];
  if (reason !== undefined) throw refusal("invalid_request", reason);
  if (assignor === null || ASSIGNORS.has(assignor)) return;
  const names = [...ASSIGNORS.keys()].join(", ");
  throw refusal(
    "unsupported_assignor",
    `ServerAssignor ${assignor} is not supported. Supported assignors: ${names}.`,
  );
}

function shapeOf(topics: readonly Topic[]): string {
  return topics.map(({ id, partitions }) => `${id} ${partitions}`).join();
}

export class ConsumerGroup {
  readonly type = "consumer";
  readonly protocolType = "consumer";
  readonly id: string;
  /** The assignor of the epoch. */
  protocol: string = DEFAULT_ASSIGNOR!;
  /** When the epoch began. */
  time: number;
  readonly #context: ConsumerGroupContext;
  readonly #members = new Map<string, Member>();
  #epoch: number;

  /** Targets are not stored, so stored members begin a new epoch at the next heartbeat. */
  constructor(
    context: ConsumerGroupContext,
    id: string,
    stored?: StoredGroup,
    members: readonly StoredMember[] = [],
  ) {
    this.#context = context;
    this.id = id;
    this.time = stored?.time ?? context.clock.now();
    this.#epoch = stored?.generation ?? 0;
    for (const one of members) {
      const pattern = compile(one.topicPattern);
      const member = { stored: one, pattern, topics: [], target: new Set(one.assigned) };
      this.#members.set(one.memberId, member);
      this.#touch(member);
    }
  }

  get state(): "Empty" | "Reconciling" | "Stable" {
    if (this.#members.size === 0) return "Empty";
    const hasArrived = ({ stored, target }: Member) =>
      stored.epoch === this.#epoch && stored.assigned.length === target.size;
    return [...this.#members.values()].every(hasArrived) ? "Stable" : "Reconciling";
  }

  #topicsOf({ stored, pattern }: Member): Topic[] {
    const { topics } = this.#context;
    const named = stored.topicNames.flatMap((name) => topics.get(name) ?? []);
    const matched = pattern ? topics.all().filter(({ name }) => pattern.test(name)) : [];
    return [...new Set([...named, ...matched])];
  }

  /** Begins an epoch, with new targets from the assignor that most members ask for. */
  rebalance(): void {
    const members = [...this.#members.values()]
      .sort((a, b) =>
        (a.stored.instanceId ?? a.stored.memberId) < (b.stored.instanceId ?? b.stored.memberId)
          ? -1
          : 1
      );
    for (const member of members) member.topics = this.#topicsOf(member);
    const votesFor = (name: string) =>
      members.filter(({ stored }) => stored.assignor === name).length;
    this.protocol = [...ASSIGNORS.keys()].sort((a, b) => votesFor(b) - votesFor(a))[0]!;
    const targets = ASSIGNORS.get(this.protocol)!(members);
    members.forEach((member, number) => member.target = targets[number]!);

    this.time = this.#context.clock.now();
    const { protocolType, time } = this;
    const generation = ++this.#epoch;
    const group: StoredGroup = {
      generation,
      protocolType,
      protocol: "",
      leader: "",
      time,
      members: [],
      type: this.type,
    };
    this.#context.save([[["group", this.id], group]]);
  }

  #remove(member: Member): void {
    member.sessionTimer?.cancel();
    member.revocationTimer?.cancel();
    this.#members.delete(member.stored.memberId);
    this.#context.save([[["member", this.id, member.stored.memberId], null]]);
  }

  /** Starts a timer that ends a membership. */
  #expelAfter(member: Member, delayMs: number): Timer {
    return memberTimer(this.#context, delayMs, () => [member], () => {
      try {
        this.#remove(member);
        this.rebalance();
      } catch {
        // The log has failed. The member comes back with the next coordinator, and its session ends once more.
      }
    });
  }

  #touch(member: Member): void {
    member.isDoubted = false;
    member.sessionTimer?.cancel();
    member.sessionTimer = this.#expelAfter(member, this.#context.limits.consumerSessionTimeoutMs);
  }

  /** Returns the member that joins. A static one takes the partitions of its predecessor, which must have left. */
  #admit({ memberId, instanceId }: Heartbeat, call: Call): Member {
    const known = this.#members.get(memberId);
    const holder = [...this.#members.values()]
      .find(({ stored }) => instanceId !== null && stored.instanceId === instanceId);
    if (holder && holder !== known && holder.stored.epoch !== AWAY && !holder.isDoubted) {
      throw refusal("unreleased_instance_id", `Static member ${instanceId} is still in the group.`);
    }
    const predecessor = holder ?? known;
    const { maxGroupMembers } = this.#context.limits;
    if (!predecessor && this.#members.size >= maxGroupMembers) {
      throw refusal("group_max_size_reached");
    }

    for (const other of [...this.#members.values()]) {
      if (other === holder || other === known || other.isDoubted) this.#remove(other);
    }
    const stored: StoredMember = {
      memberId: memberId || crypto.randomUUID(),
      instanceId,
      rack: null,
      clientId: call.clientId,
      clientHost: `/${call.clientHost}`,
      rebalanceTimeoutMs: 0,
      topicNames: [],
      topicPattern: "",
      assignor: null,
      epoch: JOINING,
      previousEpoch: JOINING,
      assigned: [],
      revoking: [],
    };
    const member = { stored, topics: [], target: predecessor?.target ?? new Set<Place>() };
    this.#members.set(stored.memberId, member);
    return member;
  }

  #find({ memberId, instanceId }: { memberId: string; instanceId: string | null }): Member {
    const member = this.#members.get(memberId);
    if (
      member !== undefined && (instanceId ?? member.stored.instanceId) === member.stored.instanceId
    ) {
      return member;
    }
    const isReplaced = [...this.#members.values()]
      .some(({ stored }) => instanceId !== null && stored.instanceId === instanceId);
    throw refusal(isReplaced ? "fenced_instance_id" : "unknown_member_id");
  }

  /** A member may still have its previous epoch if the response with the new one was lost. */
  #checkEpoch({ stored }: Member, epoch: number, owned: ReadonlySet<Place> | undefined): void {
    if (epoch === stored.epoch) return;
    const assigned = new Set(stored.assigned);
    const isBehind = epoch === stored.previousEpoch && owned !== undefined &&
      [...owned].every((place) => assigned.has(place));
    if (!isBehind) throw refusal("fenced_member_epoch");
  }

  /** Takes over the fields that a heartbeat has; the others are unchanged. Returns whether the epoch is outdated. */
  #subscribe(member: Member, request: Heartbeat, pattern: Re2 | undefined): boolean {
    const { stored } = member;
    const wishes = () => JSON.stringify([stored.topicNames, stored.topicPattern, stored.assignor]);
    const before = wishes();
    if (request.topicNames !== null) stored.topicNames = request.topicNames.toSorted();
    if (request.topicPattern !== null) {
      [stored.topicPattern, member.pattern] = [request.topicPattern, pattern];
    }
    if (request.rebalanceTimeoutMs >= 0) stored.rebalanceTimeoutMs = request.rebalanceTimeoutMs;
    stored.assignor = request.assignor ?? stored.assignor;
    stored.rack = request.rack ?? stored.rack;
    return wishes() !== before || shapeOf(this.#topicsOf(member)) !== shapeOf(member.topics);
  }

  /** Takes a member one step toward its target. `owned` is what it says it has, if it does. */
  #reconcile(member: Member, owned: ReadonlySet<Place> | undefined): void {
    const { stored, target } = member;
    if (stored.revoking.some((place) => owned?.has(place) ?? true)) {
      member.revocationTimer ??= this.#expelAfter(member, stored.rebalanceTimeoutMs);
      return;
    }
    member.revocationTimer?.cancel();
    member.revocationTimer = undefined;

    const excess = stored.assigned.filter((place) => !target.has(place));
    stored.revoking = excess.some((place) => owned?.has(place) ?? true) ? excess : [];
    stored.assigned = stored.assigned.filter((place) => target.has(place));
    if (stored.revoking.length > 0) {
      member.revocationTimer = this.#expelAfter(member, stored.rebalanceTimeoutMs);
      return;
    }

    if (stored.epoch !== this.#epoch) {
      [stored.previousEpoch, stored.epoch] = [stored.epoch, this.#epoch];
    }
    if (stored.assigned.length === target.size) return;
    const held = new Set(
      [...this.#members.values()].flatMap((
        one,
      ) => [...one.stored.assigned, ...one.stored.revoking]),
    );
    stored.assigned.push(...[...target].filter((place) => !held.has(place)));
  }

  #leave(request: Heartbeat): NewResponse<"ConsumerGroupHeartbeat"> {
    const member = this.#find(request);
    const { memberId, epoch } = request;
    if (epoch === LEAVING) {
      this.#remove(member);
      this.rebalance();
    } else {
      // Its partitions wait for it until its session ends.
      member.revocationTimer?.cancel();
      Object.assign(member.stored, { epoch, revoking: [] });
      this.#context.save([[["member", this.id, memberId], member.stored]]);
    }
    return { memberId, epoch };
  }

  heartbeat(request: Heartbeat, call: Call): NewResponse<"ConsumerGroupHeartbeat"> {
    checkHeartbeat(request, call.version);
    if (request.epoch < JOINING) return this.#leave(request);
    const isJoining = request.epoch === JOINING;
    const pattern = compile(request.topicPattern ?? "");
    const places = request.owned?.flatMap(({ id, partitions }) =>
      partitions.map((n) => `${id} ${n}`)
    );
    const owned = places && new Set(places);
    const member = isJoining ? this.#admit(request, call) : this.#find(request);
    this.#checkEpoch(member, request.epoch, owned);

    const { stored } = member;
    const [before, assignedBefore] = [JSON.stringify(stored), stored.assigned.join()];
    member.signal = call.signal;
    this.#touch(member);
    if (this.#subscribe(member, request, pattern) || isJoining) this.rebalance();
    this.#reconcile(member, owned);
    if (JSON.stringify(stored) !== before) {
      this.#context.save([[["member", this.id, stored.memberId], stored]]);
    }

    // A client sends all of its fields when it may have missed a response.
    const isFull = request.rebalanceTimeoutMs >= 0 && owned !== undefined;
    const hasNews = isFull || stored.assigned.join() !== assignedBefore;
    return {
      memberId: stored.memberId,
      epoch: stored.epoch,
      intervalMs: this.#context.limits.consumerHeartbeatMs,
      assignment: hasNews ? [{ topics: this.#byTopic(stored.assigned) }] : [],
    };
  }

  #byTopic(places: Iterable<Place>): { id: string; name: string; partitions: number[] }[] {
    const pairs = [...places].map((place) => place.split(" ") as [string, string]);
    return [...Map.groupBy(pairs, ([id]) => id)].map(([id, own]) => ({
      id,
      name: this.#context.topics.byId(id)?.name ?? "",
      partitions: own.map(([, number]) => Number(number)).sort((a, b) => a - b),
    }));
  }

  /** Marks the members whose connections have ended, as the classic protocol's groups do. */
  doubtDisconnected(): void {
    for (const member of this.#members.values()) member.isDoubted = member.signal?.aborted ?? true;
  }

  isSubscribed(topic: string): boolean {
    return [...this.#members.values()].some(({ stored, pattern }) =>
      stored.topicNames.includes(topic) || pattern?.test(topic)
    );
  }

  /** Checks that a client may commit offsets: it is a member with its current epoch, or the group has none. */
  checkCommit(
    request: { memberId: string; instanceId: string | null; generation: number },
    isTransactional: boolean,
  ): void {
    const isAnonymous = request.memberId === "" && request.instanceId === null;
    if (request.generation < 0 && (this.#members.size === 0 || isTransactional && isAnonymous)) {
      return;
    }
    if (this.#find(request).stored.epoch === request.generation) return;
    throw refusal(isTransactional ? "illegal_generation" : "stale_member_epoch");
  }

  /** Describes the members in the terms of the classic protocol, which all tools know. */
  describe(): (StoredMember & { metadata: Uint8Array; assignment: Uint8Array })[] {
    return [...this.#members.values()].map(({ stored, topics }) => ({
      ...stored,
      metadata: write(new ByteWriter(), SUBSCRIPTION, { topics: topics.map(({ name }) => name) })
        .view(),
      assignment: write(new ByteWriter(), ASSIGNMENT, { topics: this.#byTopic(stored.assigned) })
        .view(),
    }));
  }

  /** Describes the group for ConsumerGroupDescribe. */
  details(): NonNullable<NewResponse<"ConsumerGroupDescribe">["groups"]>[number] {
    const members = [...this.#members.values()].map(({ stored, target }) => ({
      ...stored,
      assignment: [{ topics: this.#byTopic(stored.assigned) }],
      target: [{ topics: this.#byTopic(target) }],
    }));
    const { state, protocol: assignor } = this;
    return { state, epoch: this.#epoch, assignmentEpoch: this.#epoch, assignor, members };
  }

  /** Stops its timers, when this broker is no longer the coordinator. */
  close(): void {
    for (const { sessionTimer, revocationTimer } of this.#members.values()) {
      sessionTimer?.cancel();
      revocationTimer?.cancel();
    }
    this.#members.clear();
  }
}

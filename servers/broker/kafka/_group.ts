/** The membership of a group, in Kafka's classic protocol. Eager and cooperative differ only in clients. */
import { equals } from "@std/bytes";
import { decodeBase64, encodeBase64 } from "@std/encoding";
import type { Clock, Timer } from "../../../_internal/time.ts";
import type { Call } from "./_handlers.ts";
import { memberTimer } from "./_member_timer.ts";
import { type NewResponse, type Request, SUBSCRIPTION } from "./protocol/apis.ts";
import { read, Reader } from "./protocol/codec.ts";
import { type ErrorName, ERRORS, refusal } from "./protocol/kafka_error.ts";

type State = "Empty" | "PreparingRebalance" | "CompletingRebalance" | "Stable";

interface Identity {
  memberId: string;
  instanceId: string | null;
}

interface Profile extends Identity {
  clientId: string;
  clientHost: string;
  sessionTimeoutMs: number;
  rebalanceTimeoutMs: number;
}

interface Member extends Profile {
  protocols: { name: string; metadata: Uint8Array }[];
  assignment: Uint8Array;
  timer?: Timer | undefined;
  /** Aborts when the connection ends on which it has joined, or last sent a heartbeat. */
  signal?: AbortSignal;
  /** The answers to its requests that wait. */
  onJoin?: ((response: NewResponse<"JoinGroup">) => void) | undefined;
  onSync?: ((response: NewResponse<"SyncGroup">) => void) | undefined;
}

/** A group as the log has it, when it has become stable or empty. Bytes are in base64. */
export interface StoredGroup {
  /** Set for a group of the consumer protocol, whose members have entries of their own. */
  type?: "consumer";
  generation: number;
  protocolType: string;
  protocol: string;
  leader: string;
  time: number;
  members: (Profile & { protocols: [name: string, metadata: string][]; assignment: string })[];
}

export interface GroupContext {
  readonly clock: Clock;
  readonly clientClock: Clock;
  readonly maxMembers: number;
  readonly minSessionTimeoutMs: number;
  /** How long a group that was empty waits for further members. */
  readonly rebalanceDelayMs: number;
  /** Resolves when the group is durable. */
  save(id: string, group: StoredGroup): Promise<void>;
}

const MAX_SESSION_TIMEOUT_MS = 1_800_000;
const MAX_METADATA_BYTES = 2 ** 20;
const EMPTY = new Uint8Array(0);

export class Group {
  readonly type = "classic";
  readonly id: string;
  state: State = "Empty";
  protocolType = "";
  protocol = "";
  /** When it last became stable or empty. */
  time: number;
  readonly #context: GroupContext;
  #generation = 0;
  #leader = "";
  readonly #members = new Map<string, Member>();
  /** The ids that were given to members that have not joined with them yet. */
  readonly #offered = new Set<string>();
  #timer: Timer | undefined;
  #isGathering = false;
  readonly #doubted = new Set<Member>();

  constructor(context: GroupContext, id: string, stored?: StoredGroup) {
    this.#context = context;
    this.id = id;
    this.time = stored?.time ?? context.clock.now();
    if (stored === undefined) return;
    ({ protocolType: this.protocolType, protocol: this.protocol } = stored);
    ({ generation: this.#generation, leader: this.#leader } = stored);
    for (const { protocols, assignment, ...profile } of stored.members) {
      const member = {
        ...profile,
        protocols: protocols.map(([name, text]) => ({ name, metadata: decodeBase64(text) })),
        assignment: decodeBase64(assignment),
      };
      this.#members.set(member.memberId, member);
      this.#touch(member);
      this.state = "Stable";
    }
  }

  #save(): Promise<void> {
    this.time = this.#context.clock.now();
    const { protocolType, protocol, time } = this;
    const members = [...this.#members.values()].map((member) => {
      const { timer: _timer, signal: _signal, onJoin: _join, onSync: _sync, ...profile } = member;
      return {
        ...profile,
        protocols: member.protocols.map(({ name, metadata }): [string, string] => [
          name,
          encodeBase64(metadata as Uint8Array<ArrayBuffer>),
        ]),
        assignment: encodeBase64(member.assignment as Uint8Array<ArrayBuffer>),
      };
    });
    const [generation, leader] = [this.#generation, this.#leader];
    return this.#context.save(this.id, {
      generation,
      protocolType,
      protocol,
      leader,
      time,
      members,
    });
  }

  /** Restarts a member's session. One that waits for the others cannot send heartbeats. */
  #touch(member: Member): void {
    this.#doubted.delete(member);
    member.timer?.cancel();
    member.timer = memberTimer(this.#context, member.sessionTimeoutMs, () => [member], () => {
      if (member.onJoin || member.onSync) return this.#touch(member);
      this.#remove(member, "unknown_member_id");
      this.rebalance();
    });
  }

  #answer(member: Member, error: ErrorName): void {
    member.onJoin?.({ error: ERRORS[error], memberId: member.memberId });
    member.onSync?.({ error: ERRORS[error] });
    member.onJoin = member.onSync = undefined;
  }

  #remove(member: Member, error: ErrorName): void {
    member.timer?.cancel();
    this.#answer(member, error);
    this.#members.delete(member.memberId);
    this.#doubted.delete(member);
  }

  #static(instanceId: string | null): Member | undefined {
    if (instanceId === null) return undefined;
    return [...this.#members.values()].find((member) => member.instanceId === instanceId);
  }

  #find({ memberId, instanceId }: Identity, generation = this.#generation): Member {
    const holder = this.#static(instanceId);
    if (holder && holder.memberId !== memberId) throw refusal("fenced_instance_id");
    const member = this.#members.get(memberId);
    if (member === undefined || instanceId !== null && !holder) throw refusal("unknown_member_id");
    if (generation !== this.#generation) throw refusal("illegal_generation");
    return member;
  }

  #metadataOf(member: Member): Uint8Array {
    return member.protocols.find(({ name }) => name === this.protocol)?.metadata ?? EMPTY;
  }

  /** Makes every member join again. */
  rebalance(): void {
    if (this.state === "Empty" && this.#members.size === 0) return;
    const members = [...this.#members.values()];
    const { rebalanceDelayMs } = this.#context;
    if (this.state === "Empty" && rebalanceDelayMs > 0) {
      this.state = "PreparingRebalance";
      this.#isGathering = true;
      const delayMs = Math.min(rebalanceDelayMs, members[0]!.rebalanceTimeoutMs);
      this.#startTimer([delayMs], () => this.#endJoin());
    }
    if (this.#isGathering && members.length > 0) return;
    if (this.state !== "PreparingRebalance") {
      this.state = "PreparingRebalance";
      for (const member of members) {
        if (!member.onSync) continue;
        this.#answer(member, "rebalance_in_progress");
        this.#touch(member);
      }
      this.#startTimer(members.map((member) => member.rebalanceTimeoutMs), () => this.#endJoin());
    }
    if (members.every((member) => member.onJoin)) this.#endJoin();
  }

  /**
   * Marks the members whose connections have ended. One that is not heard from again makes way for the next new
   * member, without the wait for the end of its session.
   */
  doubtDisconnected(): void {
    for (const member of this.#members.values()) {
      if (member.signal?.aborted ?? true) this.#doubted.add(member);
    }
  }

  #startTimer(timeouts: number[], run: () => void): void {
    this.#timer?.cancel();
    const awaited = () => [...this.#members.values()].filter((one) => !one.onJoin && !one.onSync);
    this.#timer = memberTimer(this.#context, Math.max(0, ...timeouts), awaited, run);
  }

  #endJoin(): void {
    this.#timer?.cancel();
    this.#isGathering = false;
    // A static member that is late keeps its place until its session ends.
    for (const member of this.#members.values()) {
      if (!member.onJoin && member.instanceId === null) this.#remove(member, "unknown_member_id");
    }
    const members = [...this.#members.values()];
    const joined = members.filter((member) => member.onJoin);
    if (members.length > 0 && joined.length === 0) return;
    this.#generation++;
    if (members.length === 0) {
      [this.state, this.protocol, this.#leader] = ["Empty", "", ""];
      // If this is lost, the members come back and their sessions end once more.
      return void this.#save().catch(() => {});
    }
    const votes = members.map(({ protocols }) =>
      protocols.find(({ name }) => this.#allSupport(name))!.name
    );
    const count = (name: string) => votes.filter((vote) => vote === name).length;
    this.protocol = [...new Set(votes)].sort((a, b) => count(b) - count(a))[0]!;
    if (!this.#members.get(this.#leader)?.onJoin) this.#leader = joined[0]!.memberId;
    this.state = "CompletingRebalance";
    for (const member of joined) {
      member.onJoin!(this.#joined(member));
      member.onJoin = undefined;
      this.#touch(member);
    }
    this.#startTimer(
      joined.flatMap((one) => [one.rebalanceTimeoutMs, one.sessionTimeoutMs]),
      () => {
        for (const { memberId } of joined) {
          // A repeated join has replaced the object.
          const member = this.#members.get(memberId);
          if (member && !member.onSync) this.#remove(member, "unknown_member_id");
        }
        this.rebalance();
      },
    );
  }

  #allSupport(protocol: string, except?: Member): boolean {
    return [...this.#members.values()].every((member) =>
      member === except || member.protocols.some(({ name }) => name === protocol)
    );
  }

  #joined({ memberId }: Member): NewResponse<"JoinGroup"> {
    const { protocolType, protocol } = this;
    const members = memberId === this.#leader ? this.describe() : [];
    const [generation, leader] = [this.#generation, this.#leader];
    return { generation, protocolType, protocol, leader, memberId, members };
  }

  #checkJoin(request: Request<"JoinGroup">, known: Member | undefined): void {
    const { sessionTimeoutMs, protocolType, protocols } = request;
    if (
      sessionTimeoutMs < this.#context.minSessionTimeoutMs ||
      sessionTimeoutMs > MAX_SESSION_TIMEOUT_MS
    ) {
      throw refusal("invalid_session_timeout");
    }
    const isOfType = protocolType !== "" &&
      (this.#members.size === 0 || protocolType === this.protocolType);
    if (!isOfType || !protocols.some(({ name }) => this.#allSupport(name, known))) {
      throw refusal("inconsistent_group_protocol");
    }
    const sizeBytes = protocols.reduce((sum, p) => sum + p.name.length + p.metadata.length + 64, 0);
    if (sizeBytes > MAX_METADATA_BYTES) throw refusal("message_too_large");
    if (!known && this.#members.size >= this.#context.maxMembers) {
      throw refusal("group_max_size_reached");
    }
  }

  async join(request: Request<"JoinGroup">, call: Call): Promise<NewResponse<"JoinGroup">> {
    const { instanceId, sessionTimeoutMs, rebalanceTimeoutMs } = request;
    const isNew = request.memberId === "" || this.#offered.delete(request.memberId);
    for (const member of isNew ? this.#doubted : []) this.#remove(member, "unknown_member_id");
    const known = isNew ? this.#static(instanceId) : this.#find(request);
    this.#checkJoin(request, known);
    const memberId = request.memberId ||
      `${(instanceId ?? call.clientId).slice(0, 255)}-${crypto.randomUUID()}`;
    if (request.memberId === "" && instanceId === null && call.version >= 4) {
      if (this.#offered.add(memberId).size > this.#context.maxMembers) {
        this.#offered.delete(this.#offered.values().next().value!);
      }
      return { error: ERRORS.member_id_required, memberId };
    }
    const protocols = request.protocols.map((p) => ({
      name: p.name,
      metadata: p.metadata.slice(),
    }));
    const member: Member = {
      memberId,
      instanceId,
      clientId: call.clientId,
      clientHost: `/${call.clientHost}`,
      sessionTimeoutMs,
      rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
      protocols,
      assignment: known?.assignment ?? EMPTY,
      signal: call.signal,
    };
    if (known) this.#remove(known, isNew ? "fenced_instance_id" : "rebalance_in_progress");
    this.protocolType = request.protocolType;
    this.#members.set(memberId, member);
    this.#touch(member);

    const oldLeader = this.#leader;
    if (known?.memberId === oldLeader) this.#leader = memberId;
    if (known && isNew && this.state === "Stable" && this.#wantsSame(known, member)) {
      // A static member has restarted. It takes its old partitions, even if it was the leader.
      const joined = this.#joined(member);
      await this.#save();
      const skipAssignment = memberId === joined.leader;
      if (call.version >= 9) return { ...joined, skipAssignment };
      return { ...joined, leader: oldLeader, members: [] };
    }
    const isRepeated = known && !isNew && known.protocols.length === protocols.length &&
      known.protocols.every(({ name, metadata }, i) =>
        name === protocols[i]!.name && equals(metadata, protocols[i]!.metadata)
      );
    const isCurrent = this.state === "CompletingRebalance" ||
      this.state === "Stable" && memberId !== this.#leader;
    if (isRepeated && isCurrent) return this.#joined(member);
    return await new Promise((resolve) => {
      member.onJoin = resolve;
      this.rebalance();
    });
  }

  #wantsSame(old: Member, member: Member): boolean {
    return member.protocols.some(({ name }) => name === this.protocol) &&
      `${this.#topicsOf(old)?.sort()}` === `${this.#topicsOf(member)?.sort()}`;
  }

  /** Returns the topics that a member subscribes to, if its metadata says so. */
  #topicsOf(member: Member): string[] | undefined {
    if (this.protocolType !== "consumer") return undefined;
    try {
      return [...read(new Reader(this.#metadataOf(member)), SUBSCRIPTION).topics];
    } catch {
      return undefined;
    }
  }

  isSubscribed(topic: string): boolean {
    return [...this.#members.values()].some((one) => this.#topicsOf(one)?.includes(topic) ?? true);
  }

  sync(request: Request<"SyncGroup">): Promise<NewResponse<"SyncGroup">> {
    const member = this.#find(request, request.generation);
    const { protocolType, protocol } = this;
    if ((request.protocolType ?? protocolType) !== protocolType) {
      throw refusal("inconsistent_group_protocol");
    }
    if ((request.protocol ?? protocol) !== protocol) throw refusal("inconsistent_group_protocol");
    if (this.state === "PreparingRebalance") throw refusal("rebalance_in_progress");
    this.#touch(member);
    if (this.state === "Stable") {
      return Promise.resolve({ protocolType, protocol, assignment: member.assignment });
    }
    this.#answer(member, "rebalance_in_progress");
    const synced = new Promise<NewResponse<"SyncGroup">>((resolve) => member.onSync = resolve);
    if (member.memberId !== this.#leader) return synced;
    const given = new Map(request.assignments.map((one) => [one.memberId, one.assignment]));
    for (const each of this.#members.values()) {
      each.assignment = given.get(each.memberId)?.slice() ?? EMPTY;
    }
    const isCurrent = () =>
      this.state === "CompletingRebalance" && this.#generation === request.generation;
    this.#save().then(() => {
      if (!isCurrent()) return;
      this.state = "Stable";
      this.#timer?.cancel();
      for (const each of this.#members.values()) {
        if (each.onSync) this.#touch(each);
        each.onSync?.({ protocolType, protocol, assignment: each.assignment });
        each.onSync = undefined;
      }
    }, () => {
      if (!isCurrent()) return;
      for (const each of this.#members.values()) {
        if (each.onSync) this.#touch(each);
        this.#answer(each, "coordinator_not_available");
      }
      this.rebalance();
    });
    return synced;
  }

  heartbeat(request: Request<"Heartbeat">, { signal }: Call): void {
    const member = this.#find(request, request.generation);
    member.signal = signal;
    this.#touch(member);
    if (this.state === "PreparingRebalance") throw refusal("rebalance_in_progress");
  }

  /** An administrator may name a static member by its instance id alone. */
  leave(identity: Identity): void {
    if (this.#offered.delete(identity.memberId)) return;
    const named = identity.memberId === "" ? this.#static(identity.instanceId) : undefined;
    this.#remove(named ?? this.#find(identity), "unknown_member_id");
    this.rebalance();
  }

  /** Checks that a client may commit offsets: it is a current member, or the group has none. */
  checkCommit(request: Identity & { generation: number }, isTransactional: boolean): void {
    const isAnonymous = request.memberId === "" && request.instanceId === null;
    if (request.generation < 0 && (this.state === "Empty" || isTransactional && isAnonymous)) {
      return;
    }
    const member = this.#find(request, request.generation);
    if (isTransactional) return;
    if (this.state === "CompletingRebalance") throw refusal("rebalance_in_progress");
    this.#touch(member);
  }

  describe(): (Profile & { metadata: Uint8Array; assignment: Uint8Array })[] {
    return [...this.#members.values()].map((one) => ({ ...one, metadata: this.#metadataOf(one) }));
  }

  /** Sends the members that wait to another coordinator. */
  close(): void {
    this.#timer?.cancel();
    for (const member of this.#members.values()) this.#remove(member, "not_coordinator");
    this.state = "Empty";
  }
}

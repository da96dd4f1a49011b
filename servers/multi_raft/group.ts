import {
  createMessage,
  decodeConfChange,
  encodeConfChange,
  type Entry,
  type Message,
  NO_BYTES,
  RaftError,
} from "../../raft/internal.ts";
import { RaftCore } from "../../raft/protocol/mod.ts";
import type { GroupLog } from "./_group_log.ts";
import { type Envelope, GONE, SLEEP, WAKE } from "./_messages.ts";
import { jsonBytes, parseJson } from "./_reader.ts";
import { Proposals, Reads } from "./_waiting.ts";
import type { GroupMachine, GroupState, Position } from "./machine.ts";
import {
  changeMembers,
  confStateOf,
  type MemberChange,
  memberOn,
  type Members,
  storeOf,
  wasRemoved,
} from "./members.ts";

export const ELECTION_TICKS = 10;
const IDLE_TICKS = 3;
/** How long a member that has stopped leading waits to learn what became of its proposals. */
const OUTCOME_TICKS = 3 * ELECTION_TICKS;
const CHANGE_TYPES = {
  add: "ConfChangeAddLearnerNode",
  promote: "ConfChangeAddNode",
  remove: "ConfChangeRemoveNode",
} as const;

/** The store, as its groups see it. */
export interface GroupHost {
  readonly store: number;
  readonly isFull: boolean;
  /** The bytes of all proposals that have no outcome yet. */
  readonly budget: { bytes: number };
  random(): number;
  isUp(store: number): boolean;
  /** Puts the group among those that tick and have work. */
  touch(group: Group): void;
  send(group: Group, message: Message, notice?: number): void;
  /** Writes the state and the entries of a `MsgStorageAppend`, and then delivers its responses. */
  persist(group: Group, message: Message): void;
  membersChanged(): void;
  fail(error: unknown): void;
}

/** This store's member of one group. */
export class Group {
  readonly id: number;
  readonly member: number;
  readonly machine: GroupMachine;
  readonly log: GroupLog;
  /** Whether it has stopped ticking, since nothing happens. */
  isAsleep = false;
  /** For how long it has known of no leader. */
  leaderlessTicks = 0;
  /** Its responses that wait for an fsync. Later ones must not overtake them. */
  unsyncedWrites = 0;
  readonly #host: GroupHost;
  readonly #core: RaftCore;
  readonly #proposals: Proposals;
  readonly #reads: Reads;
  #members: Members;
  #applied: Position;
  #isStopped = false;
  #toldLeader = 0;
  #toldTerm = 0;
  #idleTicks = 0;
  #unheardTicks = 0;
  #followerTicks = 0;
  /** Ticks until it campaigns without waiting for the election timeout; 0 if it does not. */
  #campaignTicks = 0;
  /** The first entry that was appended after the last change of members had been applied. */
  #settlingIndex = 0;

  constructor(host: GroupHost, log: GroupLog, state: GroupState, machine: GroupMachine) {
    this.#host = host;
    this.id = state.id;
    this.member = log.member;
    this.machine = machine;
    this.log = log;
    this.#members = state.members;
    this.#applied = state.applied;
    this.#proposals = new Proposals(host.budget);
    this.#reads = new Reads(host.random());
    log.confState = confStateOf(state.members);
    this.#core = new RaftCore({
      id: BigInt(log.member),
      storage: log,
      applied: state.applied.index,
      random: (limit) => Math.floor(host.random() * limit),
      electionTicks: ELECTION_TICKS,
      asyncStorageWrites: true,
      forwardProposals: false,
      maxApplyingBytes: 4 * 2 ** 20,
      maxInflightBytes: 8 * 2 ** 20,
    });
  }

  /** The store that leads, or 0. */
  get leader(): number {
    return this.#isStopped ? 0 : storeOf(Number(this.#core.lead));
  }

  get isLeader(): boolean {
    return !this.#isStopped && this.#core.state === "StateLeader";
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get term(): number {
    return this.#core.term;
  }

  get members(): Members {
    return this.#members;
  }

  /**
   * On the leader: whether a majority has stored that the present members are in force. Until then a
   * crash can bring back the earlier ones, so a removed member must stay and vote.
   */
  get isSettled(): boolean {
    return this.#applied.term === this.term && this.#applied.index >= this.#settlingIndex;
  }

  get state(): GroupState {
    return { id: this.id, members: this.#members, applied: this.#applied };
  }

  get appliedIndex(): number {
    return this.#applied.index;
  }

  /** On the leader: the stores that are being sent new entries as they come, its own included. */
  inSync(): number[] {
    return [...this.#core.status().progress]
      .filter(([, { state, match }]) => state === "StateReplicate" && match >= this.log.baseIndex)
      .map(([id]) => storeOf(Number(id))).filter((store) => this.#host.isUp(store));
  }

  /** On the leader: the index up to which a store has the log. */
  matchOf(store: number): number {
    return this.#core.status().progress.get(BigInt(memberOn(this.#members, store)))?.match ?? 0;
  }

  #use(): void {
    this.#idleTicks = 0;
    this.#host.touch(this);
  }

  #enqueue(type: Entry["type"], data: Uint8Array): Promise<unknown> {
    if (!this.isLeader) return Promise.reject(notLeader(this.id));
    this.#use();
    return this.#proposals.add(type, data);
  }

  /**
   * On the leader: appends a command, which is not empty, and resolves with the result of applying it.
   * Rejects with a `RaftError`. Only with the code `outcome_unknown` may the command take effect.
   */
  propose(command: Uint8Array): Promise<unknown> {
    if (this.#host.isFull && !this.machine.isEssential) {
      return Promise.reject(new RaftError("disk", `The disk of store ${this.#host.store} is full`));
    }
    return this.#enqueue("EntryNormal", command);
  }

  /** On the leader: changes one member other than itself. Resolves with whether the change fitted. */
  async change(change: MemberChange): Promise<boolean> {
    if (change.store === this.#host.store) return false;
    const context = jsonBytes(change);
    const changes = [{ type: "ConfChangeUpdateNode", nodeId: 0n } as const];
    const data = encodeConfChange({ transition: "ConfChangeTransitionAuto", changes, context });
    return await this.#enqueue("EntryConfChangeV2", data) === true;
  }

  /** Resolves once the machine has all that was committed before the call. Rejects with `no_leader`. */
  read(): Promise<void> {
    if (this.leader === 0) return Promise.reject(notLeader(this.id));
    this.#use();
    return this.#reads.add();
  }

  /** Resolves once an entry is applied. Rejects with `no_leader` if the leader changes before. */
  reach(index: number): Promise<void> {
    if (this.#isStopped) return Promise.reject(notLeader(this.id));
    return index <= this.#applied.index ? Promise.resolve() : this.#reads.until(index);
  }

  /** Starts an election now. */
  campaign(): void {
    if (this.#isStopped) return;
    this.#core.campaign();
    this.#use();
  }

  /** On the leader: tries to hand over to the voter on a store. */
  transferLeadership(store: number): void {
    if (!this.isLeader) return;
    this.#core.transferLeadership(BigInt(memberOn(this.#members, store)));
    this.#use();
  }

  #notify(member: number, notice: number): void {
    const message = createMessage("MsgHeartbeat", BigInt(member));
    message.from = this.#core.id;
    message.term = this.term;
    message.commit = this.#core.committed;
    this.#host.send(this, message, notice);
  }

  #others(): number[] {
    const { voters, learners } = this.#members;
    return [...voters, ...learners].filter((member) => member !== this.member);
  }

  /** Asks for a heartbeat. A leader that has removed this member says so instead. */
  askForLeader(): void {
    this.#use();
    if (this.isLeader) return;
    const lead = Number(this.#core.lead);
    for (const member of lead === 0 ? this.#others() : [lead]) this.#notify(member, WAKE);
  }

  /** Reacts to a store that has come up or gone down. */
  storeChanged(store: number, isUp: boolean): void {
    if (memberOn(this.#members, store) === 0) return;
    if (this.isLeader) {
      if (!isUp) this.#core.reportUnreachable(BigInt(memberOn(this.#members, store)));
      this.#use();
    } else if (!isUp && this.leader === store) {
      // The others have probably noticed too. They take turns, so that the vote is not split.
      const rest = this.#members.voters.filter((member) => storeOf(member) !== store);
      this.#campaignTicks = 1 + 2 * ((rest.indexOf(this.member) + this.id) % (rest.length || 1));
      this.#core.forgetLeader();
      this.#use();
    }
  }

  receive({ from, notice, message }: Envelope): void {
    const core = this.#core;
    if (wasRemoved(this.#members, from)) {
      if (this.isLeader && this.isSettled) this.#notify(from, GONE);
      // A member that has not heard of its removal may be needed to elect one that has not either.
      if (this.isLeader || message.type === "MsgPreVote" || message.type === "MsgVote") return;
    }
    if (notice === WAKE) return this.#answerWake(from);
    const isLate = message.type === "MsgHeartbeatResp" && message.term === core.term;
    if (this.isAsleep && isLate) return;
    if (message.type === "MsgApp" && this.#refuses(message.entries)) return;
    if (!isLate) this.#idleTicks = 0;
    this.#host.touch(this);
    this.deliver(message);
    if (message.from !== core.lead) return;
    this.#unheardTicks = 0;
    // Only ticks end the wait of a read whose request was lost.
    const maySleep = message.term === core.term && !this.#reads.isWaiting;
    if (notice === SLEEP && maySleep) this.isAsleep = true;
  }

  #answerWake(from: number): void {
    const core = this.#core;
    if (this.isLeader) {
      this.#use();
      // A read sends heartbeats at once, and a heartbeat starts the replication to a new member.
      if (this.matchOf(storeOf(from)) < core.lastIndex) this.read().catch(() => {});
    } else if (Number(core.lead) === from) this.storeChanged(storeOf(from), false);
    // After a split, the first request for votes arrives before the others have the group.
    else if (core.state === "StatePreCandidate") this.campaign();
  }

  #refuses(entries: readonly Entry[]): boolean {
    return this.#host.isFull && !this.machine.isEssential &&
      entries.some(({ type, data }) => type === "EntryNormal" && data.length > 0);
  }

  /** Steps the core with a message that is addressed to this member. */
  deliver(message: Message): void {
    if (this.#isStopped) return;
    try {
      this.#core.step(message);
    } catch (error) {
      if (!(error instanceof RaftError) || error.code === "invariant") throw error;
    }
  }

  reportUnreachable(message: Message): void {
    if (message.type === "MsgApp") this.#core.reportUnreachable(message.to);
  }

  tick(): void {
    const core = this.#core;
    this.#reads.tick(2 * ELECTION_TICKS);
    this.leaderlessTicks = core.lead === 0n ? this.leaderlessTicks + 1 : 0;
    if (this.isLeader) {
      this.#followerTicks = 0;
      if (++this.#idleTicks >= IDLE_TICKS && this.#trySleep()) return;
    } else {
      if (++this.#followerTicks === OUTCOME_TICKS) this.#proposals.abandon();
      if (this.#campaignTicks > 0 && --this.#campaignTicks === 0 && core.lead === 0n) {
        core.campaign();
      }
      // Learners and removed members never campaign, so this is how they find out.
      if (++this.#unheardTicks % ELECTION_TICKS === 0) {
        if (!this.#members.voters.includes(this.member)) core.forgetLeader();
        this.askForLeader();
      }
    }
    core.tick();
  }

  #trySleep(): boolean {
    const core = this.#core;
    if (this.#applied.index !== core.lastIndex || this.#reads.isWaiting) return false;
    const { progress, transferee } = core.status();
    const isUp = (member: number) => this.#host.isUp(storeOf(member));
    const { voters } = this.#members;
    const awake = this.#others().filter(isUp);
    if (transferee !== 0n || voters.filter(isUp).length <= voters.length / 2) return false;
    if (awake.some((member) => progress.get(BigInt(member))!.match < core.lastIndex)) return false;
    for (const member of awake) this.#notify(member, SLEEP);
    return this.isAsleep = true;
  }

  /** Does what has come up since the last call. */
  work(): void {
    const core = this.#core;
    if (this.#isStopped) return;
    // Entries are stored together with the commit index.
    if (core.lastIndex < this.#settlingIndex && this.isLeader) {
      this.#proposals.add("EntryNormal", NO_BYTES).catch(() => {});
    }
    this.#proposals.submit(core);
    this.#reads.submit(core);
    while (!this.#isStopped && core.hasReady) {
      const { messages, readStates } = core.ready();
      for (let i = 0; i < readStates.length; i++) this.#reads.confirm(readStates[i]!);
      for (let i = 0; i < messages.length && !this.#isStopped; i++) this.#dispatch(messages[i]!);
      this.#reads.release(this.#applied.index);
    }
    const { leader, term } = this;
    if (term !== this.#toldTerm && !this.isLeader) this.#settlingIndex = 0;
    if (this.#isStopped || leader === this.#toldLeader && term === this.#toldTerm) return;
    this.#toldLeader = leader;
    this.#toldTerm = term;
    this.#reads.fail(() => notLeader(this.id));
    this.machine.leaderChanged?.(leader);
  }

  #dispatch(message: Message): void {
    if (message.type === "MsgStorageAppend") return this.#host.persist(this, message);
    if (message.type === "MsgStorageApply") return this.#apply(message);
    this.#host.send(this, message);
    // The follower fetches the state, and until it has, each probe ends in this message again.
    if (message.type === "MsgSnap") this.#core.reportSnapshot(message.to, true);
  }

  #apply({ entries, responses }: Message): void {
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      const proposal = this.#proposals.take(entry);
      let result: unknown;
      try {
        if (entry.type !== "EntryNormal") result = this.#applyChange(entry);
        else if (entry.data.length > 0) result = this.machine.apply(entry.data, entry);
      } catch (error) {
        proposal?.reject(new RaftError("outcome_unknown", "The store failed", { cause: error }));
        throw error;
      }
      if (this.#isStopped) {
        return proposal?.reject(new RaftError("outcome_unknown", "The group was stopped"));
      }
      proposal?.resolve(result);
    }
    const { index, term } = entries.at(-1)!;
    this.#applied = { index, term };
    this.log.release(index);
    const held = this.machine.applied(this.state);
    if (held === undefined) return this.deliver(responses[0]!);
    held.then(() => {
      this.deliver(responses[0]!);
      if (!this.#isStopped && this.#core.hasReady) this.#host.touch(this);
    }).catch((error) => this.#host.fail(error));
  }

  #applyChange(entry: Entry): boolean {
    const change = parseJson<MemberChange>(decodeConfChange(entry).context);
    const members = this.machine.pinsMembers ? undefined : changeMembers(this.#members, change);
    if (members === undefined) return false;
    const member = memberOn(members, change.store) || memberOn(this.#members, change.store);
    this.#members = members;
    this.log.confState = this.#core.applyConfChange({
      transition: "ConfChangeTransitionAuto",
      changes: [{ type: CHANGE_TYPES[change.kind], nodeId: BigInt(member) }],
      context: NO_BYTES,
    });
    this.#host.membersChanged();
    if (this.isLeader) this.#settlingIndex = this.#core.lastIndex + 1;
    return true;
  }

  stop(): void {
    this.#isStopped = true;
    this.log.release(Infinity);
    this.#proposals.abandon();
    this.#reads.fail(() => notLeader(this.id));
  }
}

function notLeader(group: number): RaftError {
  return new RaftError("no_leader", `This store does not lead group ${group}`);
}

/** A group of simulated members with its clients, and the rules that must hold whatever happens. */
import { encodeConfChange } from "../conf_change.ts";
import type { ConfChangeSingle, Entry, MemberId } from "../types.ts";
import { SimulatedClient } from "./_client.ts";
import { Clock } from "./_clock.ts";
import { SECTOR_BYTES, type SimulatedDisk } from "./disk.ts";
import { FAULTS } from "./_faults.ts";
import { SimulatedMember, type Surroundings } from "./_member.ts";
import { type Envelope, SimulatedNetwork } from "./_network.ts";
import { Random } from "../../_internal/random.ts";
import { Violation, type Workload } from "./_workload.ts";
import type { Operation } from "./linearizability.ts";

const FAULTY_MS = 8000;
const RECOVERY_MS = 20_000;
const CLIENTS = 5;

interface ClusterOptions<Load extends Workload> {
  createWorkload: (cluster: SimulatedCluster) => Load;
  seed: number;
  operations: number;
  members: number | undefined;
  log: ((text: string) => void) | undefined;
}

export class SimulatedCluster<Load extends Workload = Workload> {
  readonly clock = new Clock();
  readonly random: Random;
  readonly network: SimulatedNetwork;
  readonly workload: Load;
  readonly history: Operation<unknown, unknown>[] = [];
  readonly founders: readonly MemberId[];
  members: SimulatedMember[] = [];
  /** Whether some file was damaged; another could be one too many. */
  hasRotted = false;
  /** Told of each new leader. */
  onLeader: ((member: SimulatedMember) => void) | undefined;
  /** Whether members die as soon as they have given a vote. */
  killsVoters = false;
  /** A number that two runs share if the same happened in them. */
  hash = 0x811c9dc5;

  readonly #createWorkload: (cluster: SimulatedCluster) => Workload;
  readonly #around: Surroundings;
  readonly #clients: SimulatedClient[];
  readonly #clientNumbers = new Map<SimulatedClient, number>();
  #nextClientNumber = 0;
  /** What was applied at each index, by whoever was first, and the term that it was in. */
  readonly #chosen: { entry: Entry; seenTerm: number }[] = [];
  readonly #leaders = new Map<number, MemberId>();
  #nextId: bigint;

  constructor(options: ClusterOptions<Load>) {
    const { seed, operations, members, log, createWorkload } = options;
    this.random = new Random(seed);
    this.#createWorkload = createWorkload;
    this.workload = createWorkload(this);
    const { clock, random } = this;
    this.network = new SimulatedNetwork(
      clock,
      random,
      (envelope) => this.#deliver(envelope),
      ({ from, to, type }, arrived) => {
        const sender = this.members.find(({ id }) => id === from);
        sender?.later(0, () => {
          if (type === "MsgSnap") sender.replica?.reportSnapshot(to, arrived);
          else sender.replica?.core.reportUnreachable(to);
          sender.replica?.flush();
        });
      },
    );
    this.#around = {
      clock,
      random,
      maxMessageBytes: random.pick([1, 300, 5000]),
      send: (envelope) => this.#send(envelope),
      createMachine: (member) =>
        this.workload.createMachine(member, (entry) => this.#checkApplied(member, entry)),
      acted: (member) => this.#checkLeader(member),
      lost: (member) => this.#checkLost(member),
      log: log && ((text) => log(`${clock.now.toFixed(1).padStart(8)} ${text}`)),
    };
    const count = members ?? (random.chance(0.3) ? 5 : 3);
    const ids = this.founders = Array.from({ length: count }, (_, i) => BigInt(i + 1));
    this.#nextId = BigInt(ids.length + 1);
    for (const id of ids) this.members.push(new SimulatedMember(id, ids, this.#around));
    const pauseMs = FAULTY_MS / (operations / CLIENTS);
    this.#clients = Array.from({ length: CLIENTS }, (_, i) => {
      const share = Math.floor((operations + i) / CLIENTS);
      return new SimulatedClient(this, share, pauseMs);
    });
  }

  /** Who holds an operation is a new client each time that one went without an answer. */
  nextClientNumber(client: SimulatedClient): number {
    const number = this.#clientNumbers.get(client) ?? this.newClientNumber();
    this.#clientNumbers.set(client, number);
    return number;
  }

  newClientNumber(): number {
    return this.#nextClientNumber++;
  }

  forgetClientNumber(client: SimulatedClient): void {
    this.#clientNumbers.delete(client);
  }

  /** Reads from a member, which may not know that others lead by now. */
  readonly probe = (member: SimulatedMember): void => {
    for (const read of this.workload.probes) new SimulatedClient(this, 0, 0).ask(member, read);
  };

  /** Makes the hash depend on a value. */
  mix(value: number): void {
    this.hash = Math.imul(this.hash ^ value, 0x01000193);
  }

  #send(envelope: Envelope): void {
    const { message } = envelope;
    this.network.send(envelope);
    if (!this.killsVoters || message.type !== "MsgVoteResp" || this.random.chance(0.5)) return;
    const voter = this.members.find(({ id }) => id === message.from);
    this.clock.after(0, () => {
      voter?.kill(this.random.chance(0.5));
      this.clock.after(this.random.between(0, 5), () => voter?.start());
    });
  }

  #deliver(envelope: Envelope): void {
    const { message } = envelope;
    const receiver = this.members.find(({ id }) => id === message.to);
    receiver?.later(0, () => {
      this.mix(Number(message.from) << 8 | message.type.length);
      this.mix(message.term << 16 ^ message.index);
      receiver.receive(envelope);
    });
  }

  leader(): SimulatedMember | undefined {
    let newest: SimulatedMember | undefined;
    for (const member of this.members) {
      const core = member.replica?.core;
      if (core?.state !== "StateLeader" || !member.isRunning) continue;
      if (newest === undefined || core.term > newest.replica!.core.term) newest = member;
    }
    return newest;
  }

  /** A member gives up only for a reason that lies in its own folder. */
  #checkLost({ id, disk, lost, isMisplaced }: SimulatedMember): void {
    if (disk.hasRotted || isMisplaced) return;
    throw new Violation(`Member ${id} refuses its own sound folder: ${lost}`);
  }

  /** State machine safety: nobody applies anything else at the same place. */
  #checkApplied(member: SimulatedMember, entry: Entry): void {
    // It replays the log that it was given. No client may see that, which the history shows.
    if (member.isMisplaced) return;
    const known = this.#chosen[entry.index];
    if (known === undefined) {
      this.#chosen[entry.index] = { entry, seenTerm: member.replica?.core.term ?? Infinity };
      return;
    }
    const { term, data } = known.entry;
    if (
      term !== entry.term || data !== entry.data &&
        (data.length !== entry.data.length || data.some((byte, i) => byte !== entry.data[i]))
    ) throw new Violation(`Member ${member.id} applied another entry ${entry.index}`);
  }

  /** One leader a term, who has all that was committed in earlier terms. */
  #checkLeader(member: SimulatedMember): void {
    const { id, replica } = member;
    const core = replica!.core;
    if (core.state !== "StateLeader") return;
    const { term } = core;
    const known = this.#leaders.get(term);
    if (known === id) return;
    if (known !== undefined) throw new Violation(`Members ${known} and ${id} lead term ${term}`);
    this.#leaders.set(term, id);
    this.#checkLogsMatch(member);
    // A new leader may not know yet what its predecessor acknowledged.
    this.probe(member);
    this.onLeader?.(member);
    const last = this.#chosen.findLast((one) => one !== undefined && one.seenTerm < term)?.entry;
    if (last === undefined) return;
    const found = core.termOf(last.index);
    if (core.lastIndex < last.index || found !== undefined && found !== last.term) {
      throw new Violation(
        `Member ${id} leads term ${term} without the committed entry ${last.index}`,
      );
    }
  }

  /** Runs another cluster with the same founders for a while, and returns the disk of one of them. */
  foreignDisk(id: MemberId): SimulatedDisk | undefined {
    const [seed, members] = [this.random.below(2 ** 31), this.founders.length];
    const createWorkload = this.#createWorkload;
    const other = new SimulatedCluster({
      seed,
      operations: 400,
      members,
      log: undefined,
      createWorkload,
    });
    other.#start();
    for (const end = this.random.between(400, 1200); other.clock.step(end););
    return other.members.find((member) => member.id === id)?.disk;
  }

  /** Adds, removes or replaces members, a lost one first. */
  changeMembership(): void {
    const leader = this.leader();
    if (leader === undefined) return;
    const { voters, learners } = leader.replica!.core.status().confState;
    const lost = this.members.find((member) =>
      member.lost !== undefined && voters.includes(member.id)
    );
    const changes: ConfChangeSingle[] = [];
    const remove = (nodeId: MemberId) => changes.push({ type: "ConfChangeRemoveNode", nodeId });
    const random = this.random;
    if (lost !== undefined) remove(lost.id);
    else if (voters.length > 3 && random.chance(0.6)) remove(random.pick(voters));
    if (changes.length === 0 && learners.length > 0) {
      changes.push({ type: "ConfChangeAddNode", nodeId: learners[0]! });
    } else if (changes.length === 0 || random.chance(0.5)) {
      const member = this.startNewMember();
      const type = random.chance(0.3) ? "ConfChangeAddLearnerNode" : "ConfChangeAddNode";
      changes.push({ type, nodeId: member.id });
    }
    this.proposeChanges(leader, changes);
  }

  /** Starts a member that waits to be added. */
  startNewMember(): SimulatedMember {
    const member = new SimulatedMember(this.#nextId++, [], this.#around);
    this.members.push(member);
    member.start();
    return member;
  }

  /** Proposes changes as one entry, and calls back if the leader lives to apply it. */
  proposeChanges(
    leader: SimulatedMember,
    changes: readonly ConfChangeSingle[],
    applied?: () => void,
  ): void {
    const { replica } = leader;
    if (replica === undefined) return;

    // The size varies, so that a sector can end anywhere in the records that follow the entry.
    const context = new Uint8Array(this.random.below(SECTOR_BYTES)).fill(1);
    const data = encodeConfChange({ transition: "ConfChangeTransitionAuto", changes, context });
    replica.propose({ type: "EntryConfChangeV2", data }, (error, position) => {
      if (error !== undefined) return;
      replica.await(position!, (error) => {
        if (error !== undefined) return;
        this.clock.after(1000, () => this.#retire(changes));
        if (applied !== undefined) leader.later(0, applied);
      });
    });
    replica.flush();
  }

  #retire(changes: readonly ConfChangeSingle[]): void {
    for (const { type, nodeId } of changes) {
      if (type !== "ConfChangeRemoveNode") continue;
      const member = this.members.find(({ id }) => id === nodeId)!;
      member.kill(false);
      member.retired = true;
    }
    this.members = this.members.filter(({ retired }) => !retired);
  }

  #planFaults(count: number, kinds: readonly string[]): void {
    const { clock, random } = this;
    for (let i = 0; i < count; i++) {
      clock.after(random.between(500, FAULTY_MS - 500), () => {
        const kind = random.pick(kinds);
        const end = FAULTS[kind]!(this);
        if (end === undefined) return;
        this.#around.log?.(`---- ${kind} begins`);
        // Some bugs need a restart within milliseconds, others that somebody is away for an election.
        const length = random.chance(0.5)
          ? random.between(300, 1500)
          : 3 * 100 ** random.fraction();
        clock.after(length, () => {
          this.#around.log?.(`---- ${kind} ends`);
          end();
        });
      });
    }
  }

  /** Ends all faults, and replaces the member that is lost. */
  #heal(): void {
    this.#around.log?.("---- everything is mended");
    this.onLeader = undefined;
    this.killsVoters = false;
    this.network.heal();
    for (const member of this.members) {
      member.resume();
      Object.assign(member.disk.faults, { full: false, syncFails: false, slowness: 1 });
      member.clockRate = 1;
      member.start();
    }
  }

  /** Whether all members have the same, and nothing is left to do. */
  #isSettled(): boolean {
    const leader = this.leader();
    if (leader === undefined || this.#clients.some(({ isDone }) => !isDone)) return false;
    if (this.members.some(({ isMisplaced }) => isMisplaced)) return false;
    const { confState, lastIndex } = leader.replica!.core.status();
    const ids = [...confState.voters, ...confState.learners];
    return confState.votersOutgoing.length === 0 &&
      this.members.every((member) =>
        !ids.includes(member.id) || member.lost !== undefined ||
        member.replica?.applied === lastIndex && this.workload.agree(member.machine, leader.machine)
      );
  }

  #start(): void {
    for (const member of this.members) member.start();
    for (const client of this.#clients) {
      this.clock.after(this.random.between(0, 500), () => client.next());
    }
  }

  *#runUntil(endMs: number): Generator<void, void> {
    do {
      if (this.workload.isWaiting) yield;
    } while (this.clock.step(endMs));
  }

  /**
   * Runs to the end, and throws a {@linkcode Violation} where a rule is broken. It yields whenever
   * the workload has something to await.
   */
  *run(faults: number, kinds: readonly string[]): Generator<void, void> {
    this.#start();
    this.#planFaults(faults, kinds);
    yield* this.#runUntil(FAULTY_MS);
    this.#heal();
    const end = FAULTY_MS + RECOVERY_MS;
    for (let next = FAULTY_MS; !this.#isSettled(); next += 100) {
      if (next >= end) {
        throw new Violation("Twenty seconds after the last fault the group still waits");
      }
      yield* this.#runUntil(next);
    }
    this.#checkLogsMatch(this.leader()!);
  }

  /** Log matching: logs that have the same term at an index have the same terms before it. */
  #checkLogsMatch(leader: SimulatedMember): void {
    const { core } = leader.replica!;
    for (const { id, replica, isMisplaced } of this.members) {
      if (isMisplaced) continue;
      let hasMatched = false;
      for (let index = Math.min(core.lastIndex, replica?.core.lastIndex ?? 0); index > 0; index--) {
        const [own, other] = [core.termOf(index), replica!.core.termOf(index)];
        if (own === undefined || other === undefined) break;
        if (hasMatched && own !== other) {
          throw new Violation(
            `The logs of ${leader.id} and ${id} differ at ${index}, but not after`,
          );
        }
        hasMatched = own === other;
      }
    }
  }
}

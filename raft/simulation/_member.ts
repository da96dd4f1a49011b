/** A simulated process: a replica with its disk and its own clock, which can be killed and held up. */
import { Identity, type IdentityHost } from "../replica/identity.ts";
import { IdentityFile } from "../storage/identity_file.ts";
import { unlessDamaged } from "../storage/damage.ts";
import { SnapshotFiles } from "../storage/snapshot_files.ts";
import { Roster } from "../replica/roster.ts";
import { WriteAheadLog } from "../storage/wal.ts";
import { RaftError } from "../errors.ts";
import { Replica, type ReplicaOptions } from "../replica/replica.ts";
import type { Clock } from "./_clock.ts";
import { SimulatedDisk } from "./disk.ts";
import type { Envelope } from "./_network.ts";
import type { Random } from "../../_internal/random.ts";
import { isDurable } from "../replica/machine_checks.ts";
import type { DurableStateMachine } from "../state_machine.ts";
import type { Machine } from "./_workload.ts";
import { type MemberId, type Message, NO_MEMBER } from "../types.ts";

/** Ticks of 10 ms, as in a node: heartbeats each 50 ms, elections after 150 to 300 ms. */
const TICK_MS = 10;
const HEARTBEAT_TICKS = 5;
const ELECTION_TICKS = 15;

export interface Surroundings {
  clock: Clock;
  random: Random;
  /** With little room, old entries arrive before the one that begins a leader's term. */
  maxMessageBytes: number;
  send: (envelope: Envelope) => void;
  createMachine: (member: SimulatedMember) => Machine;
  /** Called when a member finds its files damaged, or finds that they are not its own. */
  lost: (member: SimulatedMember) => void;
  /** Called after everything that a member does. */
  acted: (member: SimulatedMember) => void;
  log: ((text: string) => void) | undefined;
}

export class SimulatedMember {
  readonly id: MemberId;
  disk: SimulatedDisk;
  /** The roster that its own disk has for certain. */
  savedRoster = new Roster();
  replica: Replica<unknown> | undefined;
  machine: Machine;
  /** How fast its clock runs. */
  clockRate = 1;
  /** Why it does not start any more: its files are damaged, or not its own. */
  lost: Error | undefined;
  /** Whether it was taken out of the group for good. */
  retired = false;
  readonly #members: readonly MemberId[];
  readonly #around: Surroundings;
  #identity: Identity | undefined;
  /** Its own disk, while it has another. */
  #ownDisk: SimulatedDisk | undefined;
  /** The machine that is importing a snapshot. */
  #importing: Machine | undefined;
  /** What belongs to an earlier life is dropped. */
  #life = 0;
  #suspended: (() => void)[] | undefined;

  constructor(id: MemberId, members: readonly MemberId[], around: Surroundings) {
    this.id = id;
    this.#members = members;
    this.#around = around;
    this.machine = around.createMachine(this);
    this.disk = this.#newDisk();
    this.disk.onRemoved = (path) => path.endsWith(".wal") && this.#checkLogReach();
  }

  #newDisk(): SimulatedDisk {
    return new SimulatedDisk(this.#around.random, (delay, run) => this.later(delay, run));
  }

  /** Whether it has a folder that is not its own. */
  get isMisplaced(): boolean {
    return this.#ownDisk !== undefined;
  }

  /** Restarts it on an empty folder, or on a copy of another. Returns the function that gives it its own back. */
  misplace(foreign: SimulatedDisk | undefined): () => void {
    this.kill(false);
    this.#ownDisk = this.disk;
    this.disk = this.#newDisk();
    if (foreign !== undefined) this.disk.copyFrom(foreign);
    this.start();
    return () => {
      this.kill(false);
      this.disk = this.#ownDisk!;
      this.#ownDisk = this.lost = undefined;
      this.start();
    };
  }

  /** A start falls back on the snapshot before the last when that is damaged, so the log must reach both. */
  #checkLogReach(): void {
    const indexes = (kind: string) =>
      this.disk.list(`data/member/${kind}`).filter((name) => name.endsWith(kind)).sort()
        .map((name) => Number.parseInt(name.split("-")[1]!, 16));
    const [first] = indexes("wal");
    if (indexes("snap").filter((index) => index + 1 >= first!).length < 2) {
      throw new RaftError(
        "invariant",
        `Member ${this.id} removed the log before entry ${first} too early`,
      );
    }
  }

  get isRunning(): boolean {
    return this.replica !== undefined && this.#suspended === undefined;
  }

  /** Plans something within the process, which dies with it and waits while it is held up. */
  later(delayMs: number, run: () => void): void {
    const life = this.#life;
    const act = () => {
      if (life !== this.#life) return;
      if (this.#suspended !== undefined) this.#suspended.push(act);
      else {
        run();
        if (this.replica !== undefined) this.#around.acted(this);
      }
    };
    this.#around.clock.after(delayMs, act);
  }

  start(): void {
    if (this.replica !== undefined || this.lost !== undefined || this.retired) return;
    const life = ++this.#life;
    const { random, send, log } = this.#around;
    const machine = this.machine = this.#around.createMachine(this);
    const isLogNew = !WriteAheadLog.exists(this.disk, "data/member/wal");
    let identity: Identity;

    const sendWith = (message: Message, data?: Uint8Array) => {
      message.snapshot &&= { ...message.snapshot, data: data! };
      if (life === this.#life && this.replica) send({ message, stamp: identity.stamp });
    };
    const sendCurrent = (message: Message) => {
      if (message.snapshot === undefined) return sendWith(message);
      // Its export is one chunk here.
      if (isDurable(machine)) return sendWith(message, [...machine.exportState()][0]);

      const data = this.replica?.encodeState();
      if (data instanceof Promise) void data.then((data) => sendWith(message, data));
      else sendWith(message, data);
    };
    const sendSaved = (message: Message) => {
      const files = new SnapshotFiles(this.disk, "data/member/snap");
      const saved = unlessDamaged(() => files.load(message.snapshot!));
      if (saved !== undefined) return sendWith(message, saved.data);
      sendCurrent({ ...message, snapshot: { ...message.snapshot!, ...this.replica?.position } });
    };

    const options: ReplicaOptions<unknown> = {
      core: {
        id: this.id,
        random: (limit) => random.below(limit),
        heartbeatTicks: HEARTBEAT_TICKS,
        electionTicks: ELECTION_TICKS,
        maxMessageBytes: this.#around.maxMessageBytes,
        maxInflightMessages: 8,
        ...(log && { log: (level, text) => log(`${level} ${text}`) }),
      },
      members: this.#members.map((id) => ({ id, context: new Uint8Array() })),
      store: {
        disk: this.disk,
        directory: "data",
        metadata: { memberId: this.id, clusterId: 1n },
        segmentBytes: 4096,
      },
      stateMachine: machine,
      snapshotEntries: 30,
      catchUpEntries: 10,
      send: sendCurrent,
      // The others send their current state, as members with a durable machine do.
      sendSavedSnapshot: this.id % 2n === 1n && !isDurable(machine) ? sendSaved : undefined,
      membersChanged: (entry, before, after) => identity.applyChange(entry, before, after),
      failed: (error) => {
        if (life !== this.#life) return;
        this.#log(`failed: ${error.message}`);
        this.replica = undefined;
        this.#life++;
        // A supervisor starts it again; a damaged log or a broken rule shows at the start, too.
        this.later(200, () => this.start());
        if ("code" in error && error.code === "invariant") throw error;
      },
    };
    Replica.open(options, (error, replica) => {
      if (life !== this.#life) return;
      if (replica === undefined) {
        this.#log(`cannot start: ${error?.message}`);
        if (error instanceof RaftError && error.code === "corrupted") {
          this.lost = error;
          this.#around.lost(this);
        } else this.later(200, () => this.start());
        return;
      }
      identity = this.#identity = new Identity(this.#hostOf(replica), replica.storage, isLogNew);
      this.later(0, () =>
        identity.start(() => {
          this.replica = replica;
          this.#tick();
        }));
    });
  }

  #hostOf(replica: Replica<unknown>): IdentityHost {
    const file = new IdentityFile(this.disk, "data");
    return {
      id: this.id,
      file: {
        read: () => file.read(),
        write: (identity, done) => {
          const roster = Roster.decode(identity.roster.encode());
          file.write(identity, (error) => {
            if (error === undefined && !this.isMisplaced) this.savedRoster = roster;
            done(error);
          });
        },
      },
      randomId: () => BigInt(1 + this.#around.random.below(2 ** 48)),
      isFresh: () => replica.core.term === 0,
      hasQuorum: () => replica.core.lead !== NO_MEMBER,
      confState: () => replica.status().confState,
      ticks: () => Math.floor(this.#around.clock.now / TICK_MS),
      recentTicks: 2 * ELECTION_TICKS,
      changed: () => {},
      logError: (message) => this.#log(message),
      alert: (message) => this.#log(message),
      stop: (error) => {
        this.#log(`stopped: ${error.message}`);
        this.kill(false);
        this.lost = error;
        this.#around.lost(this);
      },
    };
  }

  /** Takes a message, if its sender has the same history. */
  receive({ message, stamp }: Envelope): void {
    const { replica, machine } = this;
    if (replica === undefined || !this.#identity!.admits(message.from, stamp)) return;
    if (message.snapshot && isDurable(machine)) void this.#import(replica, machine, message);
    else replica.step(message);
  }

  /** Gives a durable machine the leader's state, one at a time, as a node does. */
  async #import(
    replica: Replica<unknown>,
    machine: DurableStateMachine,
    message: Message,
  ): Promise<void> {
    if (this.#importing === machine || message.term < replica.core.term) return;

    this.#importing = machine;
    const snapshot = message.snapshot!;
    const data = await machine.importState(ReadableStream.from([snapshot.data]));
    this.#importing = undefined;
    replica.step({ ...message, snapshot: { ...snapshot, data } });
  }

  #log(text: string): void {
    this.#around.log?.(`member ${this.id} ${text}`);
  }

  #tick(): void {
    this.later(TICK_MS / this.clockRate, () => {
      this.replica?.tick(this.#identity!.replaysPredecessor(this.replica.core));
      this.#tick();
    });
  }

  kill(powerLoss: boolean): void {
    this.#life++;
    this.replica = undefined;
    this.#suspended = undefined;
    this.disk.crash(powerLoss);
  }

  suspend(): void {
    this.#suspended ??= [];
  }

  resume(): void {
    const waiting = this.#suspended ?? [];
    this.#suspended = undefined;
    // A process that goes on reads its sockets in any order: the latest question can come first.
    const { random } = this.#around;
    for (const run of random.chance(0.5) ? waiting.reverse() : random.shuffled(waiting)) run();
  }
}

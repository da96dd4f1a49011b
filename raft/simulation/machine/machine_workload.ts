/** The workload of a program's own state machine and commands. */
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { Random } from "../../../_internal/random.ts";
import { immediate } from "../../../_internal/time.ts";
import type { StateMachine } from "../../state_machine.ts";
import type { Entry } from "../../types.ts";
import type { SimulatedCluster } from "../_cluster.ts";
import type { SimulatedMember } from "../_member.ts";
import { type Request, Violation, type Workload } from "../_workload.ts";
import { checkSnapshots, take } from "./check_snapshots.ts";
import { CheckedMachine } from "./checked_machine.ts";
import { Reference } from "./reference.ts";
import { type Program, Subject } from "./subject.ts";
import { withVirtualGlobals } from "./virtual_globals.ts";

const DAY_MS = 86_400_000;
/** How far a member's clock may be ahead. A log is replayed at any later time, so no distance may matter. */
const SKEWS_MS: readonly number[] = [1_000, 3_600_000, 40 * DAY_MS, 4_000 * DAY_MS];
/** Clocks in the early 1970s and in the 2200s, so that any real date lies between them. */
const FAR_SKEWS_MS: readonly number[] = [-21_500 * DAY_MS, 70_000 * DAY_MS];
const MAX_SNAPSHOT_MS = 50;
const SEEDS = 2 ** 31;

export class MachineWorkload implements Workload {
  readonly probes: readonly Request[] = [];
  readonly reference: Reference;
  /** How often a member of the cluster was restored from a snapshot. */
  restores = 0;
  readonly #cluster: SimulatedCluster;
  readonly #program: Program;
  /** The commands have a generator of their own, so that changing them leaves the first faults alone. */
  readonly #commandRandom: Random;
  readonly #checks: (() => Promise<unknown>)[] = [];
  #commands = 0;
  #hasResolved = false;

  constructor(cluster: SimulatedCluster, program: Program) {
    const { clock, random } = cluster;
    this.#cluster = cluster;
    this.#program = program;
    this.#commandRandom = new Random(random.below(SEEDS));
    this.reference = new Reference(program, random.below(SEEDS), () => clock.now);
  }

  get isWaiting(): boolean {
    return this.#checks.length > 0 || this.#hasResolved;
  }

  /** Runs the deferred checks in their order, and throws the first violation. */
  async settle(): Promise<void> {
    // A replica goes on after its snapshot within some turns of the microtask queue.
    if (this.#hasResolved) await new Promise<void>(immediate);
    this.#hasResolved = false;
    while (this.#checks.length > 0) await this.#checks.shift()!();
  }

  #newSubject(skewsMs = SKEWS_MS): Subject {
    const { clock, random } = this.#cluster;
    const skewMs = random.between(0.5, 1) * random.pick(skewsMs);
    return new Subject(this.#program, new Random(random.below(SEEDS)), () => clock.now + skewMs);
  }

  #newChecked(name: string, subject: Subject): CheckedMachine {
    const defer = (check: () => Promise<unknown>) => void this.#checks.push(check);
    return new CheckedMachine(name, subject, this.reference, defer);
  }

  createMachine(member: SimulatedMember, applied: (entry: Entry) => void): StateMachine {
    // The log in a wrong folder is not this cluster's, and no client sees what it gives.
    const machine = member.isMisplaced
      ? this.#newSubject()
      : this.#newChecked(`member ${member.id}`, this.#newSubject());
    return {
      apply: (entries) => {
        for (const entry of entries) {
          applied(entry);
          this.#cluster.mix(crc32c(entry.data));
        }
        return machine.apply(entries);
      },
      changeMembership: (change, at) => machine.changeMembership(change, at),
      snapshot: () => this.#inVirtualTime(member, machine.snapshot()),
      restore: (data, at) => {
        this.restores++;
        machine.restore(data, at);
      },
    };
  }

  /** Makes an asynchronous snapshot end at a time that the seed decides, however long it really takes. */
  #inVirtualTime(
    member: SimulatedMember,
    snapshot: Uint8Array | Promise<Uint8Array>,
  ): Uint8Array | Promise<Uint8Array> {
    if (snapshot instanceof Uint8Array) return snapshot;

    let data: Uint8Array;
    this.#checks.push(async () => data = await snapshot);
    return new Promise((resolve) => {
      member.later(this.#cluster.random.between(0, MAX_SNAPSHOT_MS), () => {
        this.#hasResolved = true;
        resolve(data);
      });
    });
  }

  nextRequest(): Request {
    const random = this.#commandRandom;
    const draw = () => this.#program.command(random, this.#commands++);
    let command: Uint8Array;
    try {
      command = withVirtualGlobals(random, this.#cluster.clock.now, draw);
    } catch (cause) {
      throw new Violation(`command() threw: ${messageOf(cause)}`, { cause });
    }

    if (!(command instanceof Uint8Array) || command.length === 0) {
      throw new Violation("command() must return a Uint8Array with some bytes");
    }
    return { input: command, command: new Uint8Array(command) };
  }

  /** Both were compared with the reference after their last entry. */
  agree(): boolean {
    return true;
  }

  /** Replays the whole log of a finished run long before and long after it. */
  async checkClocks(): Promise<void> {
    const { clock, random } = this.#cluster;
    for (const skewMs of FAR_SKEWS_MS) {
      const timeMs = () => clock.now + skewMs;
      const subject = new Subject(this.#program, new Random(random.below(SEEDS)), timeMs);
      const name = `a member whose clock is decades ${skewMs < 0 ? "behind" : "ahead"}`;
      take(this.#newChecked(name, subject), this.reference.steps);
      await this.settle();
    }
  }

  /** Checks snapshots along the whole log of a finished run. */
  checkSnapshots(): Promise<void> {
    // The members may all have drawn a small skew, which a date or a long expiry would not show.
    const create = (name: string) => this.#newChecked(name, this.#newSubject(SKEWS_MS.slice(-1)));
    return checkSnapshots(this.reference.steps, create, () => this.settle());
  }
}

/** The workload of a program's own state machine and commands. */
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { Random } from "../../../_internal/random.ts";
import { immediate } from "../../../_internal/time.ts";
import type { DurableStateMachine, StateMachine } from "../../state_machine.ts";
import type { Entry } from "../../types.ts";
import type { SimulatedCluster } from "../_cluster.ts";
import type { SimulatedMember } from "../_member.ts";
import type { SimulatedDisk } from "../disk.ts";
import { type Request, Violation, type Workload } from "../_workload.ts";
import { checkSnapshots, take } from "./check_snapshots.ts";
import { CheckedMachine } from "./checked_machine.ts";
import { openEmpty, packExport, SimulatedStorage, unpackExport } from "./simulated_storage.ts";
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
  /** The files of the durable machine on each disk. */
  readonly #storages = new Map<SimulatedDisk, SimulatedStorage>();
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

  /** Opens the reference, if it is a durable machine. */
  async open(): Promise<void> {
    if (this.reference.subject.durable) await openEmpty(this.reference.subject);
  }

  /** Closes the durable machines of the members. */
  async close(): Promise<void> {
    for (const storage of this.#storages.values()) await storage.close();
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

  createMachine(
    member: SimulatedMember,
    applied: (entry: Entry) => void,
  ): StateMachine | DurableStateMachine {
    const subject = this.#newSubject();
    // The log in a wrong folder is not this cluster's, and no client sees what it gives.
    const checked = member.isMisplaced
      ? undefined
      : this.#newChecked(`member ${member.id}`, subject);
    const machine = checked ?? subject;
    const common: Pick<StateMachine, "apply" | "changeMembership"> = {
      apply: (entries) => {
        for (const entry of entries) {
          applied(entry);
          this.#cluster.mix(crc32c(entry.data));
        }
        return machine.apply(entries);
      },
      changeMembership: (change, at) => machine.changeMembership(change, at),
    };
    if (subject.durable) return { ...common, ...this.#durableMethods(member, subject, checked) };

    return {
      ...common,
      snapshot: () => {
        const snapshot = machine.snapshot();
        if (snapshot instanceof Uint8Array) return snapshot;
        if (typeof snapshot === "function") return () => this.#inVirtualTime(member, snapshot);
        return this.#inVirtualTime(member, () => snapshot);
      },
      restore: (data, at) => {
        this.restores++;
        machine.restore(data, at);
      },
    };
  }

  #durableMethods(
    member: SimulatedMember,
    subject: Subject,
    checked: CheckedMachine | undefined,
  ): Omit<DurableStateMachine, "apply" | "changeMembership"> {
    let storage: SimulatedStorage;
    let storedIndex = 0;
    const noteLoaded = (index: number) => {
      storedIndex = Math.max(storedIndex, subject.index, index);
      checked?.loaded(storedIndex);
    };

    /** Until the member hears of the end of a call, a crash can hit any of its steps. */
    const call = async <Result>(run: () => Promise<Result>): Promise<Result> => {
      const finished = async () => [await run(), storage.checkpoint()] as const;
      const [result, reach] = await this.#inVirtualTime(member, finished);
      reach();
      return result;
    };

    return {
      open: (context) => {
        const { disk } = member;
        const seed = this.#cluster.random.below(SEEDS);
        storage = getOrInsert(this.#storages, disk, () => new SimulatedStorage(disk, seed));
        return call(async () => {
          noteLoaded(await storage.open(subject, context));
          return storedIndex;
        });
      },
      snapshot: () => call(() => subject.callDurable("snapshot()", (own) => own.snapshot())),
      exportState: () => {
        const index = Math.max(storedIndex, subject.index);
        const chunks = [packExport({ index, chunks: subject.exportState() })];
        return Object.assign(chunks, { [Symbol.dispose]() {} });
      },
      importState: (packed) =>
        call(async () => {
          const { index, chunks } = unpackExport((await Array.fromAsync(packed))[0]!);
          const data = await subject.callDurable(
            "importState()",
            (own) => own.importState(ReadableStream.from(chunks)),
          );
          this.restores++;
          noteLoaded(index);
          return data;
        }),
      close: () => Promise.resolve(),
    };
  }

  /** Runs asynchronous work before the next event, and reports it at a time that the seed decides. */
  #inVirtualTime<Result>(member: SimulatedMember, run: () => Promise<Result>): Promise<Result> {
    let result: Result;
    this.#checks.push(async () => result = await run());
    return new Promise((resolve) => {
      member.later(this.#cluster.random.between(0, MAX_SNAPSHOT_MS), () => {
        this.#hasResolved = true;
        resolve(result);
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
      await using _open = subject.durable && await openEmpty(subject);
      take(this.#newChecked(name, subject), this.reference.steps);
      await this.settle();
    }
  }

  /** Checks snapshots along the whole log of a finished run. */
  checkSnapshots(): Promise<void> {
    if (this.reference.subject.durable) return this.#checkImport();

    // The members may all have drawn a small skew, which a date or a long expiry would not show.
    const create = (name: string) => this.#newChecked(name, this.#newSubject(SKEWS_MS.slice(-1)));
    return checkSnapshots(this.reference.steps, create, () => this.settle());
  }

  /** Gives the final state to a new durable machine, since the run's faults may have caused no transfer. */
  async #checkImport(): Promise<void> {
    const source = this.reference.subject;
    const subject = this.#newSubject(SKEWS_MS.slice(-1));
    await using _open = await openEmpty(subject);
    const chunks = ReadableStream.from(source.exportState());
    await subject.callDurable("importState()", (machine) => machine.importState(chunks));

    this.#newChecked("a new member", subject).loaded(source.index);
    await this.settle();
  }
}

/** One instance of the program's state machine. Every call into the program's code passes here. */
import { concat, equals } from "@std/bytes";
import { messageOf } from "../../../_internal/message_of.ts";
import type { Random } from "../../../_internal/random.ts";
import { isDurable, lackOf } from "../../replica/machine_checks.ts";
import type { DurableStateMachine, SnapshotPosition, StateMachine } from "../../state_machine.ts";
import type { ConfChange, Entry } from "../../types.ts";
import { Violation } from "../_workload.ts";
import type { AppliedCommand, MachineSimulationOptions } from "../machine_options.ts";
import { describeValue, type Description } from "./describe_value.ts";
import { withVirtualGlobals } from "./virtual_globals.ts";

/** The program's part of the options. */
export type Program = Pick<
  MachineSimulationOptions<StateMachine | DurableStateMachine>,
  "stateMachine" | "command" | "invariant" | "state"
>;

/** The visible state of a machine at one moment. */
export interface Observation {
  readonly fields: Description;
  /**
   * The bytes of its snapshot or export. Missing if the program has said which state counts, or if
   * the machine was called again while it could still read its state, which a member never does.
   */
  readonly snapshot: Promise<Uint8Array | undefined>;
}

/** The instances that any factory has returned. */
const instances = new WeakSet<object>();

export class Subject {
  readonly machine: StateMachine | DurableStateMachine;
  /** The last entry that it was given. */
  index = 0;
  readonly #program: Program;
  readonly #random: Random;
  readonly #timeMs: () => number;

  constructor(program: Program, random: Random, timeMs: () => number) {
    this.#program = program;
    this.#random = random;
    this.#timeMs = timeMs;
    const machine = this.machine = this.#call("stateMachine()", () => program.stateMachine());

    if (typeof machine !== "object" || machine === null || lackOf(machine) !== undefined) {
      throw new Violation(
        "stateMachine() must return an object with apply(), snapshot() and restore(), or a " +
          "whole DurableStateMachine",
      );
    }
    if (instances.has(machine)) {
      throw new Violation(
        "stateMachine() must return a new object each time: each member needs its own",
      );
    }
    instances.add(machine);
  }

  #call<Result>(name: string, run: () => Result): Result {
    try {
      return withVirtualGlobals(this.#random, this.#timeMs(), run);
    } catch (cause) {
      throw failure(name, this.index, cause);
    }
  }

  #callSynchronous<Result>(name: string, run: () => Result): Result {
    const returned = this.#call(name, run);
    if (!(returned instanceof Promise)) return returned;
    returned.catch(() => {});
    throw new Violation(`${name} returned a promise; it must be synchronous`);
  }

  apply(entries: readonly Entry[]): readonly unknown[] {
    this.index = entries.at(-1)!.index;
    const copies = entries.map((entry) => ({ ...entry, data: new Uint8Array(entry.data) }));
    const results = this.#callSynchronous("apply()", () => this.machine.apply(copies));

    // An empty list stands for no results at all.
    if (!Array.isArray(results) || results.length > 0 && results.length !== entries.length) {
      throw new Violation(
        `apply() must return an array with a result for each entry, but did not at entry ${this.index}`,
      );
    }
    if (entries.some(({ data }, at) => !equals(data, copies[at]!.data))) {
      throw new Violation(
        `apply() changed an entry's data, which the log shares, at entry ${this.index}`,
      );
    }
    return results;
  }

  changeMembership(change: ConfChange, at: SnapshotPosition): void {
    this.index = at.index;
    const returned: unknown = this.#call(
      "changeMembership()",
      () => this.machine.changeMembership?.(change, at),
    );
    if (returned instanceof Promise) returned.catch(() => {});
  }

  /** The machine, if it has storage of its own. */
  get durable(): DurableStateMachine | undefined {
    return isDurable(this.machine) ? this.machine : undefined;
  }

  /** Awaits a method of a durable machine. */
  async callDurable<Result>(
    name: string,
    run: (machine: DurableStateMachine) => Promise<Result>,
  ): Promise<Result> {
    const running = this.#call(name, () => run(this.durable!));
    try {
      return await running;
    } catch (cause) {
      throw failure(name, this.index, cause);
    }
  }

  /** Returns the chunks of a durable machine's state. */
  exportState(): Uint8Array[] {
    return this.#call("exportState()", () => {
      using chunks = this.durable!.exportState();
      return Array.from(chunks, (chunk) => new Uint8Array(chunk));
    });
  }

  snapshot(): ReturnType<StateMachine["snapshot"]> {
    const returned = this.#call("snapshot()", () => this.machine.snapshot());
    if (returned instanceof Uint8Array) return returned;
    if (typeof returned !== "function") return this.#checkSnapshot(returned);

    const encoding = this.#checkSnapshot(this.#call("snapshot()", returned));
    return () => encoding;
  }

  #checkSnapshot(returned: Promise<Uint8Array>): Promise<Uint8Array> {
    const { index } = this;
    const checked = Promise.resolve(returned).then((data) => {
      if (data instanceof Uint8Array) return data;
      throw new Violation("snapshot() must return a Uint8Array, or a promise of one");
    }, (cause) => Promise.reject(failure("snapshot()", index, cause)));
    // The run may end at an earlier violation, before this is awaited.
    checked.catch(() => {});
    return checked;
  }

  restore(data: Uint8Array, at: SnapshotPosition): void {
    this.index = at.index;
    const machine = this.machine as StateMachine;
    this.#callSynchronous("restore()", () => machine.restore(new Uint8Array(data), at));
  }

  checkInvariant(history: () => readonly AppliedCommand<unknown>[]): void {
    const { invariant } = this.#program;
    if (invariant === undefined) return;
    const holds = this.#callSynchronous("The invariant", () => invariant(this.machine, history()));
    if (holds === false) throw new Violation(`The invariant is false at entry ${this.index}`);
  }

  observe(): Observation {
    const state = this.#program.state ?? ownDescription(this.machine);
    if (state !== undefined) {
      const value = this.#callSynchronous("state()", () => state(this.machine));
      if (value === undefined) throw new Violation("state() must return the state to compare");
      return { fields: describeValue("state", value), snapshot: Promise.resolve(undefined) };
    }

    return { fields: describeValue("machine", this.machine), snapshot: this.#observeBytes() };
  }

  #observeBytes(): Promise<Uint8Array | undefined> {
    if (this.durable !== undefined) return Promise.resolve(concat(this.exportState()));

    const { index } = this;
    const data = this.snapshot();
    if (data instanceof Uint8Array) return Promise.resolve(new Uint8Array(data));
    if (typeof data === "function") return data();

    const observed = data.then((bytes) => this.index === index ? bytes : undefined);
    observed.catch(() => {});
    return observed;
  }
}

/** A `KvStateMachine` describes its entries by their keys. */
function ownDescription(machine: object): (() => unknown) | undefined {
  if (!("describeForSimulation" in machine)) return undefined;
  return (machine.describeForSimulation as () => unknown).bind(machine);
}

function failure(name: string, index: number, cause: unknown): Violation {
  return new Violation(`${name} threw at entry ${index}: ${messageOf(cause)}`, { cause });
}

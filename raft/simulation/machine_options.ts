import type { DurableStateMachine, StateMachine } from "../state_machine.ts";

/** The seeded random numbers from which a simulation's commands are drawn. */
export interface SimulationRandom {
  /** Returns a number from 0 up to, but not including, 1. */
  fraction(): number;
  /**
   * Returns an integer from 0 up to, but not including, `limit`.
   *
   * @example
   * ```ts
   * import type { SimulationRandom } from "@groundwork/std/raft/simulation";
   *
   * const command = (random: SimulationRandom) => Uint8Array.of(random.below(10));
   * ```
   */
  below(limit: number): number;
  /** Returns true with a probability from 0 to 1. */
  chance(probability: number): boolean;
  /**
   * Returns one of the values.
   *
   * @example
   * ```ts
   * import type { SimulationRandom } from "@groundwork/std/raft/simulation";
   *
   * const command = (random: SimulationRandom) => Uint8Array.of(random.pick([1, 2, 5]));
   * ```
   */
  pick<Value>(values: readonly Value[]): Value;
}

/** A command in the log of a simulated cluster. */
export interface AppliedCommand<Result> {
  /** The index of its entry. */
  readonly index: number;
  /** The bytes that `command()` returned. */
  readonly command: Uint8Array;
  /** The result that `apply()` gave for it. */
  readonly result: Result;
}

/** The type of the results of a state machine. */
export type ResultOf<Machine extends StateMachine | DurableStateMachine> = ReturnType<
  Machine["apply"]
>[number];

/** The options of every simulation. */
export interface SimulationOptions {
  /** Decides everything: the same seed gives the same run. */
  seed: number;
  /** Operations of all clients together. Default: 200. */
  operations?: number;
  /** The number of members, from 1 to 9. Default: three or five, as the seed decides. */
  members?: number;
  /** The number of faults. Default: 10. */
  faults?: number;
  /** Their kinds, out of {@linkcode FAULT_KINDS}. Default: all. */
  kinds?: readonly string[];
  /** Receives a line for each event. */
  log?: (text: string) => void;
}

/** The options of {@linkcode simulate} for a state machine of your own. */
export interface MachineSimulationOptions<Machine extends StateMachine | DurableStateMachine>
  extends SimulationOptions {
  /**
   * Makes a new state machine for each start of each member. A `DurableStateMachine` must keep its
   * files in the `directory` and `fileSystem` that its `open()` gets.
   */
  stateMachine: () => Machine;
  /** Draws a client's next proposal. `number` counts from 0, and can serve as an id. */
  command: (random: SimulationRandom, number: number) => Uint8Array;
  /**
   * Throws, or returns `false`, if a rule of your service is broken. It runs after every command
   * and every restore, and `history` has the commands that the machine's state includes.
   *
   * @default {none}
   */
  invariant?: (
    machine: Machine,
    history: readonly AppliedCommand<ResultOf<Machine>>[],
  ) => boolean | void;
  /**
   * Returns the data that must be the same on all members. Set it if the machine also has caches,
   * counters or connections, or if equal states can have different snapshots or exports.
   *
   * @default {the machine's enumerable fields, and the bytes of its `snapshot()` or `exportState()`}
   */
  state?: (machine: Machine) => unknown;
}

/** The outcome of a simulation in which a state machine of your own broke no rule. */
export interface MachineSimulationResult<Machine extends StateMachine | DurableStateMachine> {
  /** The seed. */
  seed: number;
  /** The same for two runs in which the same happened. */
  hash: string;
  /** Virtual time in milliseconds. */
  timeMs: number;
  /** The committed commands, in their order. A fault may have kept others out of the log. */
  history: readonly AppliedCommand<ResultOf<Machine>>[];
  /** A machine with the final state. */
  machine: Machine;
  /** How often the faults made a member restore a snapshot. */
  restores: number;
}

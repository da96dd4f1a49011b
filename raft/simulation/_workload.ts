/** The part of a simulation that depends on the state machine. */
import type { StateMachine } from "../state_machine.ts";
import type { Entry } from "../types.ts";
import type { SimulatedMember } from "./_member.ts";

/** Something that must never happen. */
export class Violation extends Error {}

/** A client's operation: a command for the log, or a read of a member's state. */
export type Request =
  | { input: unknown; command: Uint8Array }
  | { input: unknown; read: (machine: StateMachine) => unknown };

/** A state machine, the operations of its clients, and the checks that they need. */
export interface Workload {
  /** The reads for a member that may be out of date. */
  readonly probes: readonly Request[];
  /** Whether work has to be awaited before the next event. */
  readonly isWaiting: boolean;
  /** Makes the machine for one life of a member. It reports each entry to `applied`. */
  createMachine(member: SimulatedMember, applied: (entry: Entry) => void): StateMachine;
  /** Draws a client's next operation. */
  nextRequest(): Request;
  /** Whether two machines that have applied the same entries agree. */
  agree(machine: StateMachine, other: StateMachine): boolean;
}

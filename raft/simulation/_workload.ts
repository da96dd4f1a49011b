/** The part of a simulation that depends on the state machine. */
import type { DurableStateMachine, StateMachine } from "../state_machine.ts";
import type { Entry } from "../types.ts";
import type { SimulatedMember } from "./_member.ts";

/** A state machine of either kind. */
export type Machine = StateMachine | DurableStateMachine;

/** Something that must never happen. */
export class Violation extends Error {}

/** A client's operation: a command for the log, or a read of a member's state. */
export type Request =
  | { input: unknown; command: Uint8Array }
  | { input: unknown; read: (machine: Machine) => unknown };

/** A state machine, the operations of its clients, and the checks that they need. */
export interface Workload {
  /** The reads for a member that may be out of date. */
  readonly probes: readonly Request[];
  /** Whether work has to be awaited before the next event. */
  readonly isWaiting: boolean;
  /** Makes the machine for one life of a member. It reports each entry to `applied`. */
  createMachine(member: SimulatedMember, applied: (entry: Entry) => void): Machine;
  /** Draws a client's next operation. */
  nextRequest(): Request;
  /** Whether two machines that have applied the same entries agree. */
  agree(machine: Machine, other: Machine): boolean;
}

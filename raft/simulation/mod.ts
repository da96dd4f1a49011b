/**
 * A simulated cluster, and a checker for what its clients saw.
 *
 * {@linkcode simulate} runs the members' real code through a seeded storm of faults.
 * {@linkcode checkLinearizability} judges any history of concurrent operations.
 * The state machine is your own, or else a set of registers. Sockets are not simulated.
 *
 * @example
 * ```ts
 * import { simulate } from "@groundwork/std/raft/simulation";
 * import { assertEquals } from "@std/assert";
 *
 * const { violation, hash } = simulate({ seed: 7 });
 * assertEquals(violation, undefined);
 * assertEquals(simulate({ seed: 7 }).hash, hash); // the same seed, the same run
 * ```
 *
 * @module
 */
export * from "./draw_history.ts";
export * from "./linearizability.ts";
export type {
  AppliedCommand,
  MachineSimulationOptions,
  MachineSimulationResult,
  ResultOf,
  SimulationRandom,
} from "./machine_options.ts";
export * from "./simulate.ts";
export { SimulationError } from "./simulation_error.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { FileSystem, StorageFile, StorageLock } from "../../_internal/disk/file_system.ts";
export type {
  DurableStateMachine,
  OpenContext,
  SnapshotPosition,
  StateExport,
  StateMachine,
} from "../state_machine.ts";
export type {
  ConfChange,
  ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  ConfState,
  Entry,
  EntryType,
  MemberId,
  Snapshot,
} from "../types.ts";

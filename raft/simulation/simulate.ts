import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { requiring } from "../_options.ts";
import type { DurableStateMachine, StateMachine } from "../state_machine.ts";
import { SimulatedCluster } from "./_cluster.ts";
import { FAULTS } from "./_faults.ts";
import { RegisterWorkload } from "./_register_workload.ts";
import { type Machine as AnyMachine, Violation } from "./_workload.ts";
import type { LinearizabilityReport, Operation } from "./linearizability.ts";
import { MachineWorkload } from "./machine/machine_workload.ts";
import type {
  MachineSimulationOptions,
  MachineSimulationResult,
  SimulationOptions,
} from "./machine_options.ts";
import { SimulationError } from "./simulation_error.ts";

export type { SimulationOptions };

/** A command of a simulated client. */
export interface SimulatedCommand {
  /** Reads, writes, or writes where the value is `expected`. */
  kind: "get" | "put" | "cas";
  /** The key. */
  key: string;
  /** The value to write. */
  value?: string;
  /** The value that must be there. */
  expected?: string;
}

/** The result of a simulation. */
export interface SimulationResult {
  /** The seed. */
  seed: number;
  /** The rule that was broken. */
  violation: string | undefined;
  /** The same for two runs in which the same happened. */
  hash: string;
  /** Virtual time in milliseconds. */
  timeMs: number;
  /** What the clients did and saw. */
  history: readonly Operation<SimulatedCommand, string>[];
  /** The failed check, where the history is not linearizable; `drawHistory()` takes it. */
  report: LinearizabilityReport<SimulatedCommand, string> | undefined;
}

const RULES: OptionRules<SimulationOptions> = {
  seed: "number",
  operations: "nonNegative",
  members: "positive",
  faults: "nonNegative",
  kinds: "strings",
  log: "log",
};

const MACHINE_RULES: OptionRules<MachineSimulationOptions<AnyMachine>> = {
  ...RULES,
  stateMachine: "function",
  command: "function",
  invariant: "function",
  state: "function",
};

/** The kinds of faults that a simulation can inject. */
export const FAULT_KINDS: readonly string[] = Object.keys(FAULTS);

/**
 * Runs a state machine of your own in a simulated cluster, through partitions, delays, crashes and
 * snapshots. Every result and every state of every member is compared with those of a machine that
 * applied the same commands without a fault, and your invariant is checked. A
 * `DurableStateMachine` runs on simulated files, which a crash can leave at any step.
 *
 * While your code runs, `Math.random()`, `Date` and `performance.now()` are seeded and differ between
 * members. The work grows with the number of operations times the size of the state.
 *
 * @throws {SimulationError} If a rule is broken. The same seed repeats the failure.
 *
 * @example
 * ```ts
 * import { simulate } from "@groundwork/std/raft/simulation";
 * import { assertEquals } from "@std/assert";
 *
 * class Highest {
 *   value = 0;
 *   apply(entries: readonly { data: Uint8Array }[]) {
 *     return entries.map(({ data }) => this.value = Math.max(this.value, data[0]!));
 *   }
 *   snapshot() {
 *     return Uint8Array.of(this.value);
 *   }
 *   restore(data: Uint8Array) {
 *     this.value = data[0]!;
 *   }
 * }
 *
 * const { machine, history } = await simulate({
 *   seed: 1,
 *   stateMachine: () => new Highest(),
 *   command: (random) => Uint8Array.of(random.below(100)),
 *   invariant: (machine) => machine.value < 100,
 * });
 * assertEquals(machine.value, history.at(-1)!.result);
 * ```
 */
export function simulate<Machine extends StateMachine | DurableStateMachine>(
  options: MachineSimulationOptions<Machine>,
): Promise<MachineSimulationResult<Machine>>;
/**
 * Runs a group of three or five members for some seconds of virtual time, on simulated disks and a
 * simulated network, with the code that runs in a node. Clients read and write while processes die,
 * disks lose what was not synchronized, messages get lost, members come and go, and some start on an empty
 * folder or on that of another cluster. Afterwards all
 * members must have the same state, and the clients' history must be linearizable.
 */
export function simulate(options: SimulationOptions): SimulationResult;
export function simulate(
  options: SimulationOptions & Partial<MachineSimulationOptions<AnyMachine>>,
): SimulationResult | Promise<MachineSimulationResult<AnyMachine>> {
  const { stateMachine, command, invariant, state } = options ?? {};
  const isOwn = [stateMachine, command, invariant, state].some((part) => part !== undefined);
  return isOwn
    ? simulateMachine(options as MachineSimulationOptions<AnyMachine>)
    : simulateRegisters(options);
}

function withDefaults(options: SimulationOptions) {
  const { seed, operations = 200, members, faults = 10, kinds = FAULT_KINDS, log } = options;
  const unknown = kinds.find((kind) => !(kind in FAULTS));
  if (unknown !== undefined) {
    throw new RangeError(`There is no fault "${unknown}"; there are ${FAULT_KINDS.join(", ")}`);
  }
  return { seed, operations, members, faults, kinds, log };
}

function hashOf(cluster: SimulatedCluster): string {
  return (cluster.hash >>> 0).toString(16).padStart(8, "0");
}

function simulateRegisters(given: SimulationOptions): SimulationResult {
  const options = checkOptions("simulate()", given, RULES, requiring("seed"));
  const { faults, kinds, ...settings } = withDefaults(options);
  const createWorkload = (cluster: SimulatedCluster) => new RegisterWorkload(cluster);
  const cluster = new SimulatedCluster({ ...settings, createWorkload });
  const { workload } = cluster;

  let violation: string | undefined;
  try {
    // Registers have nothing to await, so the first step runs to the end.
    cluster.run(faults, kinds).next();
    workload.checkHistory();
  } catch (error) {
    violation = error instanceof Violation
      ? error.message
      : (error as Error).stack ?? String(error);
  }
  return {
    seed: settings.seed,
    violation,
    hash: hashOf(cluster),
    timeMs: cluster.clock.now,
    history: workload.history,
    report: workload.report,
  };
}

async function simulateMachine(
  given: MachineSimulationOptions<AnyMachine>,
): Promise<MachineSimulationResult<AnyMachine>> {
  const policy = requiring("seed", "stateMachine", "command");
  const options = checkOptions("simulate()", given, MACHINE_RULES, policy);
  const { faults, kinds, ...settings } = withDefaults(options);
  const { seed } = settings;
  const createWorkload = (cluster: SimulatedCluster) => new MachineWorkload(cluster, options);

  try {
    const cluster = new SimulatedCluster({ ...settings, createWorkload });
    const { workload } = cluster;
    await using _members = { [Symbol.asyncDispose]: () => workload.close() };
    await workload.open();
    for (const _wait of cluster.run(faults, kinds)) await workload.settle();
    await workload.checkSnapshots();
    await workload.checkClocks();

    const { restores, reference: { history, subject: { machine } } } = workload;
    return { seed, hash: hashOf(cluster), timeMs: cluster.clock.now, history, machine, restores };
  } catch (error) {
    const cause = error instanceof Violation ? error.cause : error;
    throw new SimulationError(seed, messageOf(error), cause === undefined ? {} : { cause });
  }
}

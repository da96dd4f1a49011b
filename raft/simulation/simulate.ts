import { checkOptions, numeric, type OptionRules } from "../../_internal/options.ts";
import { requiring } from "../_options.ts";
import { SimulatedCluster, Violation } from "./_cluster.ts";
import { FAULTS } from "./_faults.ts";
import type { LinearizabilityReport, Operation } from "./linearizability.ts";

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

/** Options of {@linkcode simulate}. */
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
  /** Takes a line for each event. */
  log?: (text: string) => void;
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
  seed: numeric("number"),
  operations: numeric("nonNegative"),
  members: numeric("positive"),
  faults: numeric("nonNegative"),
  kinds: "strings",
  log: "log",
};

/** The kinds of faults that a simulation can inject. */
export const FAULT_KINDS: readonly string[] = Object.keys(FAULTS);

/**
 * Runs a group of three or five members for some seconds of virtual time, on simulated disks and a
 * simulated network, with the code that runs in a node. Clients read and write while processes die,
 * disks lose what was not synchronized, messages get lost, members come and go, and some start on an empty
 * folder or on that of another cluster. Afterwards all
 * members must have the same state, and the clients' history must be linearizable.
 */
export function simulate(options: SimulationOptions): SimulationResult {
  const { seed, operations = 200, members, faults = 10, kinds = FAULT_KINDS, log } = checkOptions(
    "simulate()",
    options,
    RULES,
    requiring("seed"),
  );
  const unknown = kinds.find((kind) => !(kind in FAULTS));
  if (unknown !== undefined) {
    throw new RangeError(`There is no fault "${unknown}"; there are ${FAULT_KINDS.join(", ")}`);
  }
  const cluster = new SimulatedCluster({ seed, operations, members, log });
  let violation: string | undefined;
  try {
    cluster.run(faults, kinds);
  } catch (error) {
    violation = error instanceof Violation
      ? error.message
      : (error as Error).stack ?? String(error);
  }
  return {
    seed,
    violation,
    hash: (cluster.hash >>> 0).toString(16).padStart(8, "0"),
    timeMs: cluster.clock.now,
    history: cluster.history,
    report: cluster.report,
  };
}

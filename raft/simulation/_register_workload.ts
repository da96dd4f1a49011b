/** The built-in workload: reads and writes of registers, whose history must be linearizable. */
import type { StateMachine } from "../state_machine.ts";
import type { Entry } from "../types.ts";
import type { SimulatedCluster } from "./_cluster.ts";
import type { SimulatedMember } from "./_member.ts";
import { type Machine, type Request, Violation, type Workload } from "./_workload.ts";
import {
  checkLinearizability,
  type LinearizabilityReport,
  type Operation,
} from "./linearizability.ts";
import { type Command, encodeCommand, RegisterMachine, registerModel } from "./register_machine.ts";

/** The keys that clients share. */
const KEYS: readonly string[] = ["a", "b", "c"];

function valuesOf(machine: Machine): Record<string, string> {
  return (machine as RegisterMachine).values;
}

function requestOf(input: Command): Request {
  if (input.kind !== "get") return { input, command: encodeCommand(input) };
  return { input, read: (machine) => valuesOf(machine)[input.key] ?? "" };
}

export class RegisterWorkload implements Workload {
  readonly probes: readonly Request[] = KEYS.map((key) => requestOf({ kind: "get", key }));
  readonly isWaiting = false;
  report: LinearizabilityReport<Command, string> | undefined;
  readonly #cluster: SimulatedCluster;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  get history(): Operation<Command, string>[] {
    return this.#cluster.history as Operation<Command, string>[];
  }

  createMachine(_member: SimulatedMember, applied: (entry: Entry) => void): StateMachine {
    return new RegisterMachine(applied);
  }

  nextRequest(): Request {
    const { history } = this;
    const { random } = this.#cluster;
    const key = random.pick(KEYS);
    const kind = random.pick(["get", "get", "put", "cas"] as const);
    const value = String(history.length);
    if (kind === "get") return requestOf({ kind, key });
    if (kind === "put") return requestOf({ kind, key, value });

    const last = history.findLast(({ input }) => input.kind === "put" && input.key === key)?.input;
    return requestOf({ kind, key, expected: last?.kind === "put" ? last.value : "", value });
  }

  agree(machine: Machine, other: Machine): boolean {
    return JSON.stringify(valuesOf(machine)) === JSON.stringify(valuesOf(other));
  }

  /** Judges the history of a finished run. */
  checkHistory(): void {
    this.#readFinalValues();
    for (const { output } of this.history) this.#cluster.mix(output?.length ?? -1);
    const report = checkLinearizability(registerModel, this.history);
    if (report.result === "linearizable") return;
    this.report = report;
    throw new Violation("The clients' history is not linearizable");
  }

  /** No acknowledged write is lost: the final values are part of the history. */
  #readFinalValues(): void {
    const cluster = this.#cluster;
    const values = valuesOf(cluster.leader()!.machine);
    const time = { call: cluster.clock.now + 1, return: cluster.clock.now + 1 };
    for (const key of KEYS) {
      const client = cluster.newClientNumber();
      this.history.push({
        client,
        input: { kind: "get", key },
        output: values[key] ?? "",
        ...time,
      });
    }
  }
}

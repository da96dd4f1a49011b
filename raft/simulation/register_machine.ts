/** The state machine of simulated groups: texts by key, which can be put and compared and swapped. */
import type { StateMachine } from "../state_machine.ts";
import type { Entry } from "../types.ts";
import type { Model } from "./linearizability.ts";

export type Command =
  | { kind: "get"; key: string }
  | { kind: "put"; key: string; value: string }
  | { kind: "cas"; key: string; expected: string; value: string };

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function encodeCommand(command: Command): Uint8Array {
  return encoder.encode(JSON.stringify(command));
}

/** Gives the value at `key` after a command, and what the client hears. */
export function execute(current: string, command: Command): { value: string; output: string } {
  if (command.kind === "get") return { value: current, output: current };
  if (command.kind === "put") return { value: command.value, output: "ok" };
  return current === command.expected
    ? { value: command.value, output: "ok" }
    : { value: current, output: "no" };
}

export class RegisterMachine implements StateMachine<string> {
  values: Record<string, string> = {};
  /** The last entry that it has. */
  index = 0;
  readonly #applied: (entry: Entry) => void;

  constructor(applied: (entry: Entry) => void) {
    this.#applied = applied;
  }

  apply(entries: readonly Entry[]): string[] {
    return entries.map((entry) => {
      if (entry.index <= this.index) {
        throw new Error(`Entry ${entry.index} was applied after ${this.index}`);
      }
      this.index = entry.index;
      this.#applied(entry);
      const command: Command = JSON.parse(decoder.decode(entry.data));
      const { value, output } = execute(this.values[command.key] ?? "", command);
      this.values[command.key] = value;
      return output;
    });
  }

  snapshot(): Uint8Array {
    return encoder.encode(JSON.stringify(this.values));
  }

  restore(data: Uint8Array, at: { index: number }): void {
    this.index = at.index;
    this.values = JSON.parse(decoder.decode(data));
  }
}

/** The same for the checker. */
export const registerModel: Model<string, Command, string> = {
  initial: "",
  step(state, command, output) {
    const next = execute(state, command);
    return output === undefined || output === next.output ? next.value : undefined;
  },
  partition: (command) => command.key,
};

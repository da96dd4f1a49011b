/** The parts that the commands of `cli.ts` share. */

import { writeOutput } from "../common/cli/output.ts";
import type { Replication } from "./log/mod.ts";

/** The surroundings of a command. */
export interface CommandContext {
  /** Returns standard input. */
  input(): AsyncIterable<Uint8Array>;
  /** Writes to standard output, and resolves when that has taken it. */
  write(data: string | Uint8Array): Promise<void>;
  /** Writes a line to standard error. */
  error(line: string): void;
  /** Returns an environment variable. */
  env(name: string): string | undefined;
  /** Stops the command. */
  readonly signal: AbortSignal;
  /** The logs of a cluster, for `serve` to use in place of a folder. */
  readonly replication?: Replication | undefined;
}

/** One of the broker's protocols, for a command that is named after its usual server. */
export type Protocol = "amqp" | "kafka";

/** The surroundings that this process has. */
export function processContext(signal: AbortSignal): CommandContext {
  return {
    signal,
    input: () => Deno.stdin.readable.pipeThrough(new TransformStream(), { signal }),
    write: writeOutput,
    error: console.error,
    env: (name) => Deno.env.get(name),
  };
}

/** The parts that the commands of `cli.ts` share. */
import { printable } from "../../_internal/cli/command_line.ts";
import { writeOutput } from "../common/cli/output.ts";
import { optionalVariable } from "../../_internal/permissions.ts";

/** The surroundings of a command. */
export interface CommandContext {
  /** Writes text to standard output as it is, and resolves when that has taken it. */
  write(text: string): Promise<void>;
  /** Writes a line to standard error. */
  error(line: string): void;
  /** Returns an environment variable. */
  env(name: string): string | undefined;
  /** Whether standard output is a terminal. */
  readonly isTerminal: boolean;
  /** Stops the command. */
  readonly signal: AbortSignal;
}

/** The surroundings that this process has. */
export function processContext(signal: AbortSignal): CommandContext {
  return {
    write: writeOutput,
    error: (line) => console.error(printable(line)),
    env: optionalVariable,
    isTerminal: Deno.stdout.isTerminal(),
    signal,
  };
}

/** Writes a line for a service, which goes on when nobody reads its output. */
export function announce(context: CommandContext, text: string): void {
  context.write(`${text}\n`).catch(() => {});
}

/** `1,234,567`. `Intl` would load megabytes of data for it. */
export function formatCount(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(?:\d{3})+$)/g, ",");
}

export function formatLines(count: number): string {
  return `${formatCount(count)} ${count === 1 ? "line" : "lines"}`;
}

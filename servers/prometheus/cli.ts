/**
 * The command line of the time-series database: serves, queries, imports and exports one, and tests rules.
 *
 * @module
 */
import { printable } from "../../_internal/cli/command_line.ts";
import type { Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import type { CommandContext } from "./_cli_common.ts";
import { CHECK, EXPORT, IMPORT, TEST } from "./_cli_files.ts";
import { QUERY, STATS } from "./_cli_read.ts";
import { SERVE } from "./_cli_serve.ts";

export type { CommandContext };

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<CommandContext> = {
  name: "prometheus",
  summary: "Serve and query a time-series database that Grafana takes for Prometheus.",
  commands: {
    serve: SERVE,
    query: QUERY,
    stats: STATS,
    import: IMPORT,
    export: EXPORT,
    check: CHECK,
    test: TEST,
  },
};

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  return runCommands(COMMANDS, args, context, context);
}

/** Runs the command line as this process's program, and returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const stopping = new AbortController();
  const context: CommandContext = {
    print: (line) => console.log(printable(line)),
    error: (line) => console.error(printable(line)),
    signal: stopping.signal,
  };
  using _listeners = onStopSignal(() => stopping.abort(), {
    stopNow: () => Deno.exit(130),
    reload: () => context.reload?.(),
  });
  return await main(args, context);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

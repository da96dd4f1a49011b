/**
 * The command line of the logs: runs an agent or the server, and searches, tails and exports.
 *
 * @module
 */
import { commandLine } from "../../_internal/cli/command_name.ts";
import type { Group, Lazy } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { withStopSignal } from "../../_internal/platform.ts";
import { type CommandContext, processContext } from "./_cli_context.ts";

export type { CommandContext };

// A computed `import()` would need read access to these files.
const AGENT = () => import("./_cli_agent.ts");
const SERVER = () => import("./_cli_server.ts");
const CLIENT = () => import("./_cli_client.ts");

/** Returns the entry of a command that a module exports as `name`. */
function lazy(load: () => Promise<object>, name: string, summary: string): Lazy<CommandContext> {
  return { summary, load: async () => Reflect.get(await load(), name) };
}

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<CommandContext> = {
  name: "loki",
  summary: "Collect and search logs: tail -f and grep over all your servers, with Loki's API.",
  commands: {
    serve: lazy(SERVER, "SERVE", "Run the aggregator, which stores and searches the lines."),
    agent: lazy(AGENT, "AGENT", "Follow log files, and send their lines to a server."),
    search: lazy(CLIENT, "SEARCH", "List the lines that match, merged by time."),
    tail: lazy(CLIENT, "TAIL", "Show the lines that match as they arrive."),
    export: lazy(CLIENT, "EXPORT", "Write the lines that match to a file."),
    patterns: lazy(CLIENT, "PATTERNS", "List groups of similar lines, and which of them are new."),
    query: lazy(CLIENT, "QUERY", "Evaluate a LogQL metric query."),
    status: lazy(CLIENT, "STATUS", "Show the storage, the agents with their lag, and the alerts."),
    delete: lazy(CLIENT, "DELETE", "Delete the lines that match."),
  },
  details: `${
    commandLine("logs")
  } [--follow] [--lines <number>] [--data <folder>] prints the stack's log.

Permissions: --allow-net, --allow-read, --allow-write, --allow-env and --allow-sys (or -A).`,
};

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  const print = (text: string) => context.write(`${text}\n`);
  return runCommands(COMMANDS, args, context, { print, error: context.error });
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return withStopSignal((signal) => main(args, processContext(signal)));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

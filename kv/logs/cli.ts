/**
 * The command line of the logs: runs an agent or the server, and searches, tails and exports.
 *
 * @module
 */
import { didYouMean, runCommand, UsageError, VERSION } from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { type Command, type CommandContext, processContext } from "./_cli_context.ts";

export type { CommandContext };

/** As URLs, since Deno reads all that a literal `import()` leads to, and an agent should stay small. */
const AGENT = new URL("./_cli_agent.ts", import.meta.url);
const SERVER = new URL("./_cli_server.ts", import.meta.url);
const CLIENT = new URL("./_cli_client.ts", import.meta.url);

/** Each command, with the file that has it in its own `COMMANDS`. */
const COMMANDS = new Map<string, [file: URL, summary: string]>([
  ["agent", [AGENT, "Follow log files, and send their lines to a server."]],
  ["server", [SERVER, "Run the aggregator, which stores and searches the lines."]],
  ["search", [CLIENT, "Print the lines that match, merged by time."]],
  ["tail", [CLIENT, "Print them as they arrive."]],
  ["export", [CLIENT, "Write them to a gzip file."]],
  ["patterns", [CLIENT, "Group similar lines, and show which kinds are new."]],
  ["query", [CLIENT, "Evaluate a LogQL metric query."]],
  ["status", [CLIENT, "Show the storage, the agents with their lag, and the alerts."]],
  ["delete", [CLIENT, "Delete the lines that match."]],
]);

function usage(): string {
  const name = commandName("logs");
  return `tail -f and grep over all your servers.

Usage: ${name} <command> [options]

Commands:
${[...COMMANDS].map(([name, [, summary]]) => `  ${name.padEnd(10)}${summary}`).join("\n")}

${name} <command> --help shows a command's options. Without a command,
groundwork logs [--follow] [--lines <number>] [--data <folder>] prints the log of the stack.

Exit codes: 0; 1 for a failure; 2 for wrong arguments.
Permissions: --allow-net, --allow-read, --allow-write, --allow-env and --allow-sys (or -A).`;
}

async function dispatch([name, ...args]: readonly string[], context: CommandContext) {
  if (name === undefined) throw new UsageError("A command is missing.");
  if (name === "help" && args.length > 0) [name, args] = [args[0]!, ["--help"]];
  if (name === "--help" || name === "-h" || name === "help") return usage();
  if (name === "--version") return VERSION;
  const [file, summary] = COMMANDS.get(name) ?? [];
  if (file === undefined) {
    throw new UsageError(`Unknown command "${name}".${didYouMean(name, [...COMMANDS.keys()])}`);
  }
  const command: Command = (await import(file.href)).COMMANDS[name];
  const outcome = await command.run(args, context);
  if (outcome !== "help") return outcome === "version" ? VERSION : outcome;
  return `${summary}\n\nUsage: ${commandName("logs")} ${name} ${command.help}`;
}

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  return runCommand(async () => {
    const outcome = await dispatch(args, context);
    if (typeof outcome === "number") return outcome;
    await context.write(`${outcome}\n`);
    return 0;
  }, context.error);
}

/** Runs the command line as this process's program, and returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const stopping = new AbortController();
  using _listeners = onStopSignal(() => stopping.abort(), { stopNow: () => Deno.exit(130) });
  return await main(args, processContext(stopping.signal));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

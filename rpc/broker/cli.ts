/**
 * The broker's command line: runs it, sends and prints messages, and lists topics, queues and groups.
 *
 * @module
 */
import { didYouMean, runCommand, UsageError, VERSION } from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { CLIENT_COMMANDS } from "./_cli_client.ts";
import { type Command, type CommandContext, processContext } from "./_cli_context.ts";
import { REPAIR, SERVE } from "./_cli_serve.ts";
import type { Replication } from "./log/mod.ts";

export type { CommandContext };

const COMMANDS = new Map<string, Command>(
  Object.entries({ serve: SERVE, ...CLIENT_COMMANDS, repair: REPAIR }),
);

function usage(): string {
  const name = commandName("broker");
  return `A message broker for the clients of RabbitMQ and Kafka.

Usage: ${name} <command> [options]

Commands:
${[...COMMANDS].map(([name, { summary }]) => `  ${name.padEnd(10)}${summary}`).join("\n")}

${name} <command> --help shows a command's options.

Exit codes: 0; 1 for a failure; 2 for wrong arguments.
Permissions: --allow-net and --allow-env; with --data also --allow-read and --allow-write.`;
}

async function dispatch([name, ...args]: readonly string[], context: CommandContext) {
  if (name === undefined) throw new UsageError("A command is missing.");
  if (name === "help" && args.length > 0) [name, args] = [args[0]!, ["--help"]];
  if (name === "--help" || name === "-h" || name === "help") return usage();
  if (name === "--version") return VERSION;
  const command = COMMANDS.get(name);
  if (command === undefined) {
    throw new UsageError(`Unknown command "${name}".${didYouMean(name, [...COMMANDS.keys()])}`);
  }
  const outcome = await command.run(args, context);
  if (outcome !== "help") return outcome === "version" ? VERSION : undefined;
  return `${command.summary}\n\nUsage: ${commandName("broker")} ${name} ${command.help}`;
}

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  return runCommand(async () => {
    const text = await dispatch(args, context);
    if (text !== undefined) await context.write(`${text}\n`);
    return 0;
  }, context.error);
}

/**
 * Runs the command line as this process's program, and returns the exit code. With `replication`,
 * `serve` runs a member of a cluster.
 */
export async function runProgram(
  args: readonly string[],
  replication?: Replication,
): Promise<number> {
  const stopping = new AbortController();
  using _listeners = onStopSignal(() => stopping.abort(), { stopNow: () => Deno.exit(130) });
  return await main(args, { ...processContext(stopping.signal), replication });
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

/**
 * The broker's command line: runs it, sends and prints messages, and lists topics, queues and groups.
 *
 * @module
 */
import type { Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { withStopSignal } from "../../_internal/platform.ts";
import { clientCommands } from "./_cli_client.ts";
import { type CommandContext, processContext, type Protocol } from "./_cli_context.ts";
import { type ClusterFlags, REPAIR, serveCommand } from "./_cli_serve.ts";
import type { Replication } from "./log/mod.ts";

export type { CommandContext };

const GROUPS = {
  both: ["broker", "Run and use a message broker for the clients of RabbitMQ and Kafka."],
  amqp: ["rabbitmq", "Run the broker for RabbitMQ's clients, and use its queues."],
  kafka: ["kafka", "Run the broker for Kafka's clients, and use its topics."],
} as const;

/**
 * Returns the table of the commands, for both protocols or for one.
 *
 * @ignore
 */
export function brokerCommands(protocol?: Protocol, cluster?: ClusterFlags): Group<CommandContext> {
  const [name, summary] = GROUPS[protocol ?? "both"];
  return {
    name,
    summary,
    commands: {
      serve: serveCommand(protocol, cluster),
      ...clientCommands(protocol),
      repair: REPAIR,
    },
    details:
      `Needs --allow-net and --allow-env; with --data also --allow-read and --allow-write, and in a
cluster --allow-sys=statfs.`,
  };
}

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<CommandContext> = brokerCommands();

function run(
  table: Group<CommandContext>,
  args: readonly string[],
  context: CommandContext,
): Promise<number> {
  const print = (text: string) => context.write(`${text}\n`);
  return runCommands(table, args, context, { print, error: context.error });
}

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  return run(COMMANDS, args, context);
}

/**
 * Runs a table as this process's program.
 *
 * @ignore
 */
export async function runTable(
  table: Group<CommandContext>,
  args: readonly string[],
  replication?: Replication,
): Promise<number> {
  return await withStopSignal((signal) =>
    run(table, args, { ...processContext(signal), replication })
  );
}

/**
 * Runs the command line as this process's program, and returns the exit code. With `replication`,
 * `serve` runs a member of a cluster.
 */
export function runProgram(args: readonly string[], replication?: Replication): Promise<number> {
  return runTable(COMMANDS, args, replication);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

/**
 * The command line of the platform: starts nodes, and deploys and observes applications.
 *
 * @module
 */
import type { Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { withStopSignal } from "../../_internal/platform.ts";
import { CLIENT_COMMANDS } from "./_commands.ts";
import { clusterCommands } from "./cluster/commands.ts";

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<AbortSignal> = {
  name: "platform",
  summary: "Run applications as replicas behind a proxy, on one to ten machines.",
  commands: {
    ...clusterCommands(async (member, log) =>
      (await import("./_node.ts")).PlatformNode.start(member, log)
    ),
    ...CLIENT_COMMANDS,
  },
  details: "Permissions: all, since a node runs programs.",
};

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  const reason = new Error("Interrupted. A change that has begun goes on");
  return withStopSignal((signal) => runCommands(COMMANDS, args, signal), reason);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

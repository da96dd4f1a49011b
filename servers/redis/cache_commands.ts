/** The commands of `cache`, without their code: help does not load the server. */
import type { Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { joinValues, SUMMARIES } from "./_redis_words.ts";

/** The table of the commands. */
export const COMMANDS: Group<void> = {
  name: "cache",
  summary: "Run the servers of the cache module.",
  commands: {
    redis: {
      name: "redis",
      summary: "Run a Redis server, or repair its files.",
      commands: {
        serve: {
          summary: SUMMARIES.serve,
          load: async () => (await import("./_redis_cli.ts")).SERVE,
        },
        repair: {
          summary: SUMMARIES.repair,
          load: async () => (await import("./_redis_cli.ts")).REPAIR,
        },
      },
      fallback: "serve",
    },
    serve: {
      summary: "Run one peer of a distributed cache, over a demonstration store.",
      load: async () => (await import("../../cache/peers/internal.ts")).SERVE_GROUP,
    },
  },
};

/**
 * Runs a command line; returns the exit code: 0, 1 when it failed, 2 for arguments that make no sense.
 */
export function main(args: readonly string[]): Promise<number> {
  return runCommands(COMMANDS, joinValues(args), undefined);
}

export { main as runProgram };

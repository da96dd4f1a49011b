/**
 * The command line of the search engine: fills, searches, serves, inspects and checks an index.
 *
 * @module
 */
import { printable } from "../../_internal/cli/command_line.ts";
import type { Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import type { CommandContext } from "./_cli_common.ts";
import { INDEX } from "./_cli_index.ts";
import { CHECK, INSPECT } from "./_cli_inspect.ts";
import { SEARCH } from "./_cli_search.ts";
import { SERVE } from "./_cli_serve.ts";

export type { CommandContext };

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<CommandContext> = {
  name: "elasticsearch",
  summary: "Index and search text in a folder, and serve it to Elasticsearch's clients.",
  commands: { serve: SERVE, index: INDEX, search: SEARCH, inspect: INSPECT, check: CHECK },
  details: `Exit codes: 0; 1 for a failure, a refused document or damage; 2 for wrong arguments.
Permissions: --allow-read and --allow-write for the folders and files; --allow-net for serve.`,
};

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  return runCommands(COMMANDS, args, context, context);
}

/** Runs the command line as this process's program, and returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const stopping = new AbortController();
  const progress = (text: string) =>
    Deno.stderr.writeSync(new TextEncoder().encode(`\r${text}\x1b[K`));
  using _listeners = onStopSignal(() => stopping.abort(), { stopNow: () => Deno.exit(130) });
  return await main(args, {
    print: (line) => console.log(printable(line)),
    error: (line) => console.error(printable(line)),
    ...Deno.stderr.isTerminal() && { progress },
    signal: stopping.signal,
  });
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

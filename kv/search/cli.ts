/**
 * The command line of the search engine: fills, searches, serves, inspects and checks an index.
 *
 * @module
 */
import {
  didYouMean,
  printable,
  runCommand,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { type CommandContext, DEFAULT_FOLDER } from "./_cli_common.ts";
import { indexFiles } from "./_cli_index.ts";
import { check, inspect } from "./_cli_inspect.ts";
import { search } from "./_cli_search.ts";
import { LIMIT_FLAGS, serve } from "./_cli_serve.ts";

export type { CommandContext };

const LIMITS = [...LIMIT_FLAGS.keys()].map((flag) => `--${flag}`).join(" ").replace(
  /(.{1,72})(?: |$)/g,
  "\n      $1",
);

const USAGE = `Full-text search in a folder, which Elasticsearch's clients can use.

Usage: ${commandName("search")} <command> [options]

Commands:
  index FILE...            Add or replace documents, one JSON object a line; - is standard input.
  search "WORDS"           Print the best hits. Takes "phrases", +must, -not, prefix* and field:word.
  inspect [FIELD]          Show the segments and the fields' sizes, or a field's commonest terms.
  check                    Read everything, and name what is damaged.
  serve                    Serve Elasticsearch's HTTP API.

All but serve:
  --index <dir>            The folder of the index.                   [default: ${DEFAULT_FOLDER}]

index:
  --id <field>             The field with the id. Documents without it get a new one. [default: id]
  --analyzer <name>        The analyzer of a new index's texts, such as english.
  --schema <file>          JSON with "fields" and "analysis". Other fields are added as they come.

search:
  --field <name>           A field to search, with an optional boost: title^3. Repeatable.
  --any                    Find documents with any of the words, not only those with all.
  --limit <number>         The number of hits.                                     [default: 10]
  --sort <field>           Order by a field; with a leading - downwards. Repeatable.
  --facet <field>          Count the commonest values among the matches. Repeatable.
  --explain                Print the reason for each score.
  --json                   Print the result as JSON; inspect takes it too.

inspect FIELD:
  --prefix <text>          List only the terms that begin so.
  --limit <number>         The number of terms.                                    [default: 20]

check:
  --data <dir>             Check a server's folder with all its indexes, in place of --index.
  --repair                 Rebuild what can be, give up the rest, and say how much is lost.

serve:
  --port <number>          0 picks a free one.                                   [default: 9200]
  --hostname <address>     The address to listen on.                        [default: 127.0.0.1]
  --data <dir>             A folder with a folder for each index.           [default: in memory]
  --password-file <file>   Require this password; --api-key-file requires an API key.
  --tls-cert <file>        Serve HTTPS, with --tls-key <file>.
  --external-url <url>     The URL at which users reach the server.
  --allow-origin <origin>  A site whose pages may use the API. Repeatable.
  --node <url>             Each of the servers that share the indexes, in the same order for all;
                           --node-number <number> is this one's place among them, from 0.
  Limits, each with a number or a size:${LIMITS}

Exit codes: 0; 1 for a failure, a refused document or damage; 2 for wrong arguments.
Permissions: --allow-read and --allow-write for the folders and files; --allow-net for serve.`;

type Command = (
  args: readonly string[],
  context: CommandContext,
) => Promise<number | "help" | "version">;

const COMMANDS = new Map<string, Command>([
  ["index", indexFiles],
  ["search", search],
  ["inspect", inspect],
  ["check", check],
  ["serve", serve],
]);

function dispatch([name, ...args]: readonly string[], context: CommandContext) {
  if (name === undefined) throw new UsageError("A command is missing.");
  if (name === "--help" || name === "-h" || name === "help") return "help";
  if (name === "--version") return "version";
  const command = COMMANDS.get(name);
  if (command) return command(args, context);
  const hint = didYouMean(name, [...COMMANDS.keys()]) || ` To look for it, put "search" before it.`;
  throw new UsageError(`Unknown command "${name}".${hint}`);
}

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  return runCommand(async () => {
    const outcome = await dispatch(args, context);
    if (typeof outcome === "number") return outcome;
    context.print(outcome === "help" ? USAGE : VERSION);
    return 0;
  }, context.error);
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

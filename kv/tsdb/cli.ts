/**
 * The command line of the time-series database: serves, queries, imports and exports one, and tests rules.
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
import type { CommandContext } from "./_cli_common.ts";
import { check, exportBlocks, importFiles, test } from "./_cli_files.ts";
import { query, stats } from "./_cli_read.ts";
import { LIMIT_FLAGS, serve } from "./_cli_serve.ts";

export type { CommandContext };

const LIMITS = [...LIMIT_FLAGS.keys()].map((flag) => `--${flag}`).join(" ")
  .replace(/(.{1,72})(?: |$)/g, "\n      $1");

const USAGE = `A time-series database that Grafana takes for Prometheus.

Usage: ${commandName("tsdb")} <command> [options]

Commands:
  serve                         Run the server; with --config it scrapes and evaluates rules.
  query EXPRESSION              Evaluate PromQL on --storage DIR or on the server at --url URL.
  stats                         Show which labels and metrics make the most series; likewise.
  import --storage DIR FILE...  Store metrics of any age from text; - is standard input.
  export --storage DIR TARGET   Write all samples to a new folder that Prometheus opens.
  check FILE                    Check a prometheus.yml and its rule files.
  test FILE...                  Run unit tests of rules, in promtool's format.

serve:
  --port <number>               0 picks a free one.                            [default: 9090]
  --hostname <address>          The address to listen on.                 [default: 127.0.0.1]
  --storage <dir>               The data folder.                          [default: in memory]
  --config <file>               A prometheus.yml. SIGHUP reads it again.
  --retention <duration>        The age at which samples go, such as 15d.     [default: never]
  --retention-size <size>       The size beyond which the oldest blocks go, such as 10gb.
  --retain <selector=duration>  Another age for some series: '{job="debug"}=1d'. Repeatable.
  --downsample-5m <duration>    Keep summaries of five minutes for this long.
  --downsample-1h <duration>    Keep summaries of one hour for this long.
  --pack-after <duration>       Compress blocks of this age further; Prometheus needs an export.
  --late-window <duration>      How late a sample may be.                       [default: 10m]
  --max-future <duration>       How far ahead of the clock it may be.           [default: 10m]
  --lookback <duration>         How long it stays the current value.             [default: 5m]
  --repair                      Start without the samples of missing or damaged files.
  --sync                        Respond to writes only when they are on disk.
  --admin                       Allow deleting series, snapshots and reloads over HTTP.
  --password-file <file>        Require this password; --token-file requires a bearer token.
  --tls-cert <file>             Serve HTTPS, with --tls-key <file>.
  --external-url <url>          The URL at which users reach the server.
  --allow-origin <origin>       A site whose pages may use the API. Repeatable.
  --peer <url>                  A server whose series queries see too. Repeatable.
  --replica-label <name>        A label that tells replicas apart. Repeatable.
  Limits, each with a number, a size or a duration:${LIMITS}

query and stats:
  --url <url>                   A running server; with --password-file or --token-file.
  --time <time>                 Seconds, RFC 3339, or a time ago such as -1h.   [default: now]
  --start <time>                A range query, until --end at each --step.  [default: now, 1m]
  --explain                     Print the plan, with the series and samples read.
  --limit <number>              The length of the lists of stats.                [default: 10]
  --json                        Print the data as the HTTP API has it.

import:
  --format <name>               openmetrics (times in seconds) or prometheus (milliseconds).
                                Files that end in .gz are unpacked.     [default: openmetrics]
  --strict                      Enforce OpenMetrics' rules for whole families too.

Exit codes: 0; 1 for a failure; 2 for wrong arguments.
Permissions: --allow-read and --allow-write for the folders and files; --allow-net for serve
and --url.`;

type Outcome = number | "help" | "version";
type Command = (args: readonly string[], context: CommandContext) => Outcome | Promise<Outcome>;

const COMMANDS = new Map<string, Command>([
  ["serve", serve],
  ["query", query],
  ["stats", stats],
  ["import", importFiles],
  ["export", exportBlocks],
  ["check", check],
  ["test", test],
]);

function dispatch([name, ...args]: readonly string[], context: CommandContext) {
  if (name === undefined) throw new UsageError("A command is missing.");
  if (name === "--help" || name === "-h" || name === "help") return "help";
  if (name === "--version") return "version";
  const command = COMMANDS.get(name);
  if (command) return command(args, context);
  throw new UsageError(`Unknown command "${name}".${didYouMean(name, [...COMMANDS.keys()])}`);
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
  const stopping = new AbortController(),
    context: CommandContext = {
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

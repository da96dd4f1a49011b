/**
 * The command line of the platform: starts nodes, and deploys and observes applications.
 *
 * @module
 */
import {
  didYouMean,
  readArguments,
  runCommand,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { type Command, COMMANDS } from "./_commands.ts";
import {
  CLUSTER_COMMANDS_USAGE,
  CLUSTER_OPTIONS_USAGE,
  clusterCommands,
} from "./cluster/commands.ts";

const USAGE = `Run applications as replicas behind a proxy, on one to ten machines.

Usage: ${commandName("platform")} <command> [options]

Applications:
  deploy NAME [-- COMMAND…]   Deploy or update one. What is not repeated stays.
  apply [-f FILE]      Deploy the services of a Compose file; --dry-run shows the difference.
                       Its project is --project, or else the file's name or its folder's; see --take-over.
  scale NAME --replicas N
  rollback NAME        Deploy the previous release again, or that of --release N.
  restart NAME         Replace its replicas, one at a time.
  remove NAME          Stop and forget it. Its volumes stay.
  run NAME -- COMMAND… Run a command once with the current release, and exit with its code.
  export NAME          Print manifests for Kubernetes.

Reports, each also with --json:
  status [NAME]        The cluster, or the replicas of one application.
  logs NAME            The output of an application or one replica; --follow, --tail N, --since TIME.
  metrics [NAME]       Requests, latency, CPU and memory.
  events [NAME]        What happened, and why.
  releases NAME

Tools:
  profile REPLICA      Record the CPU profile of a Deno replica; --duration TIME, --output FILE.
  console              Print the address of the web console, with the token.

The cluster:
${CLUSTER_COMMANDS_USAGE}
  node drain NAME      Move its replicas to other nodes; --undo opens it again.
  node failure NAME    Kill it with its replicas, and show the recovery.
  node remove NAME     Take a lost or drained node out for good.
  volume remove NAME   Delete a volume that nothing uses, or give up one whose node was removed.

Options of deploy. Those marked * may be repeated, and "" empties a list:
  --image <ref|./rootfs>   An image, or the path of a root file system, which runs /start.
  --dir <folder>           A folder in which COMMAND runs.
  --build <folder>         A folder with a Dockerfile.
  --replicas <number>      [default: 1]
  --health <path>          A replica is ready when this path responds. [default: the image's check, or its port]
                           "none" leaves out the image's check.
  --health-host <name>     The Host of that request. [default: the first domain]
  --env <name[=value]> *, --unset-env <name> *
  --secret <name[=@file]> *, --unset-secret <name> *   From a file, or from the variable of that name.
  --memory <size>, --cpus <number>   Reserved for each replica, and its limit.
  --domain <name> *        Served beside NAME.local and NAME.localhost.
  --port <number>          The port that a container serves on. [default: 8080]
  --publish <port:target> *, --expose <port> *   TCP ports on every node, or for other applications.
  --public, --no-public    Let other machines reach NAME.local and the replicas' own ports.
  --worker, --no-worker    A worker has no port.
  --volume <name:path> *   A folder that outlives releases.
  --constraint <label=value> *   Or label!=value.
  --min, --max <number>    Autoscale, to --requests in flight [default: 10] or --cpu-percent for each replica.
  --before <command>       Must succeed, with the new release, before any replica is replaced.
  --timeout <time>         For each new replica to be ready, or the release is rolled back. [default: 60s]
  --settle <time>          How long the first new replica must stay ready before it gets requests. [default: 1s]
  --monitor <time>         How long after the update a crash still rolls the release back. [default: 5s]
  --stop-timeout <time>    From SIGTERM to SIGKILL. [default: 10s]
  --project <name>         The owner of the application and its volumes. [default: its present one]
  --take-over              Take them even if they belong to another project.
  --note <text>            Shown by releases.
  --dry-run                Show the difference, and change nothing.

${CLUSTER_OPTIONS_USAGE}

Exit codes: 0; 1 when it failed; 2 for wrong arguments.
Permissions: all, since a node runs programs.`;

const ALL: Readonly<Record<string, Command>> = {
  ...clusterCommands(async (member, log) =>
    (await import("./_node.ts")).PlatformNode.start(member, log)
  ),
  ...COMMANDS,
};

async function main([name, ...args]: readonly string[], signal: AbortSignal): Promise<number> {
  const names = Object.keys(ALL);
  if (name === undefined) {
    throw new UsageError(`A command is missing; there are ${names.join(", ")}`);
  }
  const { run, words = 0, ...options } = names.includes(name) ? ALL[name]! : {} as Partial<Command>;
  const parsed = run
    ? readArguments(args, { ...options, words: typeof words === "number" ? [words, words] : words })
    : name.startsWith("-") && readArguments([name], {});
  if (typeof parsed === "string") {
    console.log(parsed === "help" ? USAGE : VERSION);
    return 0;
  }
  if (!run || !parsed) throw new UsageError(`Unknown command "${name}".${didYouMean(name, names)}`);
  // A stray word would otherwise become the application's command.
  const stray = parsed.words.length -
    (args.includes("--") ? args.length - args.indexOf("--") - 1 : 0);
  if (name === "deploy" && stray !== 1) {
    throw new UsageError(
      stray > 1
        ? `Unexpected argument "${parsed.words[1]}": a command follows --`
        : "The application's name is missing",
    );
  }
  const code = await run(parsed, signal);
  return typeof code === "number" ? code : 0;
}

/** Runs the command line as this process's program, and returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const stop = new AbortController();
  using _listeners = onStopSignal(
    () => stop.abort(new Error("Interrupted. A change that has begun goes on")),
    {
      stopNow: () => Deno.exit(130),
    },
  );
  return await runCommand(() => main(args, stop.signal));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

/** `groundwork run`: starts services, runs a command that uses them, and stops them. */
import {
  readArguments,
  runCommand,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { startShared } from "./_shared.ts";
import { type PostgresOptions, SERVICE_NAMES } from "./start.ts";
import type { ServiceName } from "./test_service.ts";

const POSTGRES_FLAGS = ["migrations", "database", "user"] as const;
const IS_WINDOWS = Deno.build.os === "windows";
const SIGNALS: readonly Deno.Signal[] = IS_WINDOWS
  ? ["SIGINT"]
  : ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"];

function usage(): string {
  return `Usage: ${commandName("run")} <service>... [options] -- <command> [arguments]

Starts services in memory on free ports, runs the command, and stops them.

Services, and the environment variables that the command gets:
  postgres       DATABASE_URL, PGHOST, PGPORT, PGUSER, PGPASSWORD, PGDATABASE, PGSSLMODE
  redis          REDIS_URL, REDIS_HOST, REDIS_PORT
  etcd           ETCD_ENDPOINTS, ETCDCTL_ENDPOINTS
  prometheus     PROMETHEUS_URL
  elasticsearch  ELASTICSEARCH_URL
  logs           GROUNDWORK_LOGS_URL, LOKI_URL
  denokv         DENO_KV_URL, DENO_KV_ACCESS_TOKEN
  broker         AMQP_URL, KAFKA_URL, KAFKA_BROKERS

Options:
  --migrations FOLDER  Run the numbered SQL files of this folder first
  --database NAME      Name PostgreSQL's database, and refuse unknown names
  --user NAME          Name PostgreSQL's superuser, and refuse unknown names

Signals are passed on to the command. The exit code is the command's; 128 plus the number of a
signal that ended it; 127 if it is not found; 126 if it cannot be run. Needs all permissions (-A).`;
}

function readService(word: string): ServiceName {
  const name = SERVICE_NAMES.find((name) => name === word);
  if (name !== undefined) return name;
  const hint = didYouMean(word, SERVICE_NAMES) ||
    ` The services are ${SERVICE_NAMES.join(", ")}, and the command follows "--".`;
  throw new UsageError(`Unknown service ${JSON.stringify(word)}.${hint}`);
}

/** Runs a command, passes signals on to it, and returns its exit code as a shell would. */
async function runChild(
  [program, ...args]: string[],
  env: Record<string, string>,
): Promise<number> {
  let child: Deno.ChildProcess | undefined;
  const listeners = SIGNALS.map((name) => [name, () => passOn(name, child)] as const);
  // The listeners come first, or a signal right after the start would leave the command behind.
  for (const [name, listener] of listeners) Deno.addSignalListener(name, listener);
  try {
    child = new Deno.Command(program!, { args, env }).spawn();
    return (await child.status).code;
  } catch (error) {
    const isMissing = error instanceof Deno.errors.NotFound;
    const reason = isMissing ? "command not found" : (error as Error).message;
    console.error(`Cannot run ${program}: ${reason}`);
    return isMissing ? 127 : 126;
  } finally {
    for (const [name, listener] of listeners) Deno.removeSignalListener(name, listener);
  }
}

function passOn(signal: Deno.Signal, child: Deno.ChildProcess | undefined): void {
  try {
    // On Windows the console tells the child itself, and `kill()` would end it at once.
    if (!IS_WINDOWS) child?.kill(signal);
  } catch {
    // It has just ended.
  }
}

async function main(args: readonly string[]): Promise<number> {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const read = readArguments(args.slice(0, end), { lists: POSTGRES_FLAGS });
  if (typeof read === "string") {
    console.log(read === "help" ? usage() : VERSION);
    return 0;
  }
  const names = [...new Set(read.words.map(readService))];
  const command = args.slice(end + 1);
  if (names.length === 0) throw new UsageError("A service is missing.");
  if (!command[0]) throw new UsageError('A command is missing after "--".');
  const options: PostgresOptions = {};
  for (const flag of POSTGRES_FLAGS) {
    const [value, another] = read.lists[flag];
    if (value === undefined) continue;
    if (another !== undefined) throw new UsageError(`--${flag} can be given only once.`);
    if (!names.includes("postgres")) throw new UsageError(`--${flag} needs the service postgres.`);
    options[flag] = value;
  }
  const services = await startShared(names, options);
  try {
    return await runChild(command, services.env);
  } finally {
    await services.stop();
  }
}

/** Runs the command line, and returns its exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommand(() => main(args));
}

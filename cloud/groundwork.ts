/**
 * `groundwork <command> …`: every command line of the package under one name. It loads only the one
 * that it runs.
 *
 * @module
 */
import { VERSION } from "../_internal/cli/command_line.ts";
import { programName, setProgramName } from "../_internal/cli/command_name.ts";
import { didYouMean } from "../_internal/did_you_mean.ts";
import { systemClock } from "../_internal/time.ts";

/** As URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const MODULES = {
  broker: new URL("../rpc/broker/cli.ts", import.meta.url),
  brokers: new URL("../raft/broker/cli.ts", import.meta.url),
  cache: new URL("../cache/cli.ts", import.meta.url),
  cloud: new URL("./cli.ts", import.meta.url),
  container: new URL("./container/cli.ts", import.meta.url),
  git: new URL("../git/cli.ts", import.meta.url),
  kv: new URL("../kv/cli.ts", import.meta.url),
  logs: new URL("../kv/logs/cli.ts", import.meta.url),
  ml: new URL("../kv/ml/cli.ts", import.meta.url),
  orm: new URL("../orm/cli.ts", import.meta.url),
  parser: new URL("../parser/cli.ts", import.meta.url),
  platform: new URL("./platform/cli.ts", import.meta.url),
  profile: new URL("./profile/cli.ts", import.meta.url),
  raft: new URL("../raft/cli.ts", import.meta.url),
  rpc: new URL("../rpc/cli.ts", import.meta.url),
  run: new URL("./testing/cli.ts", import.meta.url),
  search: new URL("../kv/search/cli.ts", import.meta.url),
  sharded: new URL("../raft/sharded/cli.ts", import.meta.url),
  tsdb: new URL("../kv/tsdb/cli.ts", import.meta.url),
  web: new URL("../web/cli.ts", import.meta.url),
};
const KV_QUERY = new URL("./services/denokv/kv_query.ts", import.meta.url);

/** A command: a module's whole command line if it has the module's name, otherwise its subcommand of this name. */
type Command = [name: string, module: keyof typeof MODULES, summary: string];

const GROUPS: Readonly<Record<string, readonly Command[]>> = {
  "The stack": [
    ["start", "cloud", "Start all services and their console, or some: `start postgres redis`"],
    ["status", "cloud", "Show the services, their ports and their health"],
    ["stop", "cloud", "Shut the running stack down gracefully"],
    ["logs", "cloud", "Print or follow its log"],
    ["backup", "cloud", "Copy its data into an archive"],
    ["restore", "cloud", "Fill a new data folder from an archive"],
    ["install", "cloud", "Print a systemd unit and a Dockerfile"],
  ],
  "Tests": [
    ["run", "run", "Run a command with fresh services: `run postgres redis -- npm test`"],
  ],
  "Servers": [
    ["redis", "cache", "Run a Redis server"],
    ["sql", "orm", "Open a PostgreSQL-compatible database; `sql serve` serves it"],
    ["etcd", "raft", "Run an etcd member, with etcd's flags"],
    ["sharded", "sharded", "Run and manage a sharded store for Deno.openKv(): `sharded node`"],
    ["tsdb", "tsdb", "Query a Prometheus-compatible database; `tsdb serve` serves it"],
    ["logs", "logs", "Collect and search logs: `logs server`, `logs agent`, `logs search`"],
    ["search", "search", "Index and search text; `search serve` serves Elasticsearch's API"],
    ["broker", "broker", "Send and list messages; `broker serve` serves AMQP and Kafka"],
    ["brokers", "brokers", "Run a member of a cluster of brokers"],
    ["serve", "web", "Serve a folder over HTTP"],
    ["proxy", "web", "Run a reverse proxy"],
    [
      "platform",
      "platform",
      "Deploy applications as replicas on one to ten machines: `platform init`",
    ],
  ],
  "Tools": [
    ["git", "git", "Run a Git command; `git serve` hosts repositories"],
    [
      "container",
      "container",
      "Run containers with Docker's commands; `container serve` is its API",
    ],
    ["crawl", "cloud", "Put a web site into a search index"],
    ["grpc", "rpc", "List, describe and call gRPC services"],
    ["json", "parser", "Check, query, format and edit JSON"],
    ["lua", "parser", "Run Lua 5.1"],
    ["ml", "ml", "Train a model on a CSV table, and predict with it"],
    ["monkey", "parser", "Run the Monkey language"],
    ["profile", "profile", "Record, analyse and compare profiles of Deno and Node.js programs"],
  ],
  "Modules, each with commands of its own": [
    ["web", "web", "File server, proxy, crawler and rate limiters"],
    ["kv", "kv", "Read, write, query, serve and copy a key-value store"],
    ["orm", "orm", "Migrations, introspection and SQL shells"],
    ["rpc", "rpc", "Calls, the service registry and types from .proto files"],
    ["raft", "raft", "Nodes and clients of the replicated store"],
    ["cache", "cache", "Redis, and peers of a distributed cache"],
    ["parser", "parser", "JSON, Lua and Monkey"],
    ["cloud", "cloud", "The commands of the stack"],
  ],
};
const COMMANDS = Object.values(GROUPS).flat();
const PARENT_CHECK_MS = 500;

/** The words that the user typed to get here; npm's `groundwork` passes them on. */
function typedCommand(): string | undefined {
  const name = "GROUNDWORK_COMMAND";
  const mayRead = Deno.permissions.querySync({ name: "env", variable: name }).state === "granted";
  const typed = mayRead ? Deno.env.get(name) : undefined;
  // A program that this one starts may be called in another way.
  if (typed !== undefined) Deno.env.delete(name);
  return typed;
}

/** npm's `groundwork` cannot pass SIGKILL on, which would leave a server with its ports and its lock. */
function stopWithParent(): void {
  const parent = Deno.ppid;
  const timer = systemClock.every(PARENT_CHECK_MS, () => {
    if (Deno.ppid === parent) return;
    timer.cancel();
    Deno.kill(Deno.pid, "SIGTERM");
  });
  timer.unref();
}

function usage(program: string): string {
  const groups = Object.entries(GROUPS).map(([title, commands]) =>
    [`${title}:`, ...commands.map(([name, , summary]) => `  ${name.padEnd(10)}${summary}`)].join(
      "\n",
    )
  );
  return [
    `Usage: ${program} <command> [arguments]`,
    ...groups,
    `${program} <command> --help shows a command's options.`,
  ].join("\n\n");
}

/** Whether the command of `kv` is `query`. */
function isQuery(args: readonly string[]): boolean {
  const isValue = (index: number) =>
    /^--(?:data|db|url|ca|table|format)$/.test(args[index - 1] ?? "");
  const command = args.findIndex((arg, index) => !arg.startsWith("-") && !isValue(index));
  return args[command] === "query";
}

async function main([word, ...args]: readonly string[]): Promise<number> {
  const typed = typedCommand();
  if (typed !== undefined) stopWithParent();
  const program = typed ?? programName();
  if (word === "help" && args.length > 0) [word, args] = [args[0], [...args.slice(1), "--help"]];
  if (word === "--version" || word === "--help" || word === "-h" || word === "help") {
    console.log(word === "--version" ? VERSION : usage(program));
    return 0;
  }
  if (word === undefined) {
    console.error(`A command is missing.\n\n${usage(program)}`);
    return 2;
  }
  // `logs` without a command of its own prints the stack's log.
  const isOfLogs = word === "logs" && /^(?:\w|--help$|-h$)/.test(args[0] ?? "");
  const module = isOfLogs ? "logs" : COMMANDS.find(([name]) => name === word)?.[1];
  if (module === undefined) {
    const meant = didYouMean(word, COMMANDS.map(([name]) => name));
    console.error(`Unknown command ${JSON.stringify(word)}.${meant} See ${program} --help`);
    return 2;
  }
  const subcommand = word === module ? undefined : word;
  setProgramName(program);
  const { runProgram } = await import(
    (word === "kv" && isQuery(args) ? KV_QUERY : MODULES[module]).href
  );
  return await runProgram(subcommand === undefined ? args : [subcommand, ...args]);
}

if (import.meta.main) Deno.exit(await main(Deno.args));

/** The commands of `groundwork`, without their code. */
import { type Entry, type Group, loadEntry } from "../_internal/cli/commands.ts";

/** As URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const MODULES = {
  broker: new URL("../servers/broker_cluster/cli.ts", import.meta.url),
  cache: new URL("../servers/redis/cache_commands.ts", import.meta.url),
  cloud: new URL("./cli.ts", import.meta.url),
  completions: new URL("./_completions.ts", import.meta.url),
  compose: new URL("./docker/compose_cli.ts", import.meta.url),
  containers: new URL("./container/cli.ts", import.meta.url),
  denokv: new URL("../servers/denokv/cli.ts", import.meta.url),
  elasticsearch: new URL("../servers/elasticsearch/cli.ts", import.meta.url),
  git: new URL("../git/cli.ts", import.meta.url),
  kv: new URL("../kv/cli.ts", import.meta.url),
  loki: new URL("../servers/loki/cli.ts", import.meta.url),
  mail: new URL("./services/mail/cli.ts", import.meta.url),
  ml: new URL("./ml/cli.ts", import.meta.url),
  orm: new URL("../orm/cli.ts", import.meta.url),
  parser: new URL("../parser/cli.ts", import.meta.url),
  platform: new URL("./platform/cli.ts", import.meta.url),
  postgres: new URL("../servers/postgres/cli.ts", import.meta.url),
  profile: new URL("./profile/cli.ts", import.meta.url),
  prometheus: new URL("../servers/prometheus/cli.ts", import.meta.url),
  raft: new URL("../servers/etcd/raft_cli.ts", import.meta.url),
  rpc: new URL("../rpc/cli.ts", import.meta.url),
  run: new URL("./testing/cli.ts", import.meta.url),
  s3: new URL("../servers/s3/cli.ts", import.meta.url),
  web: new URL("../web/cli.ts", import.meta.url),
};
/** `kv query` needs the SQL engine, which `kv` may not import. */
const KV_QUERY = new URL("./services/denokv/kv_query.ts", import.meta.url);
/** These commands of `postgres` are in `cloud/programs/`, which a server may not import. */
const DUMP_COMMAND = new URL("./path_programs/dump_command.ts", import.meta.url);
const DUMP_PROGRAM = /^pg_(?:dump|dumpall|restore)$/;

/** A module's whole command line if it has the module's name, otherwise its command of this name. */
type Row = readonly [name: string, module: keyof typeof MODULES, summary: string];

/** The commands that the help shows, by its headings. */
export const SECTIONS: Readonly<Record<string, readonly Row[]>> = {
  "The services of a Compose file": [
    ["up", "cloud", "Start its databases, caches and brokers, without Docker"],
    ["down", "cloud", "Stop them; with --volumes, also delete their data"],
    ["exec", "cloud", "Run psql or redis-cli in one: `exec db psql -U app`"],
    ["restart", "cloud", "Stop some of them, and start them again"],
    ["env", "cloud", "Print their addresses as variables, such as DATABASE_URL"],
    ["volume", "cloud", "List, delete or restore the data of all projects: `volume ls`"],
    ["compose", "compose", "Docker Compose's own commands: `compose up --wait`"],
  ],
  "The stack, of `up` or of `start`": [
    ["start", "cloud", "Start all services and their console, or some: `start postgres redis`"],
    ["status", "cloud", "Show the services, their ports and their health"],
    ["stop", "cloud", "Shut the running stack down, or stop some services of `up`"],
    ["logs", "cloud", "Print or follow its log"],
    ["reset", "cloud", "Delete its data, and run the init scripts again"],
    ["undo", "cloud", "Bring back the data that the latest down, reset or rm has deleted"],
    ["fork", "cloud", "Start a copy of a running server with its data: `fork postgres scratch`"],
    ["snapshot", "cloud", "Save the state of PostgreSQL under a name, and return to it"],
    ["backup", "cloud", "Copy its data into an archive"],
    ["restore", "cloud", "Fill a new data folder from an archive"],
    ["install", "cloud", "Print a systemd unit and a Dockerfile"],
  ],
  "Tests": [
    ["run", "run", "Run a command with fresh services: `run postgres redis -- npm test`"],
  ],
  "Servers, each of which starts with `serve`": [
    ["postgres", "postgres", "PostgreSQL, and an SQL shell"],
    ["redis", "cache", "Redis, alone, as a replica or in a cluster"],
    ["kafka", "broker", "Kafka's protocol, topics and consumer groups"],
    ["rabbitmq", "broker", "RabbitMQ's protocol and queues"],
    ["broker", "broker", "Both protocols over the same data"],
    ["elasticsearch", "elasticsearch", "Elasticsearch's API, and search in a folder"],
    ["etcd", "raft", "An etcd member, and a client"],
    ["denokv", "denokv", "A sharded store for Deno.openKv()"],
    ["kv", "kv", "A key-value store in one folder"],
    ["prometheus", "prometheus", "Prometheus: scraping, PromQL and rules"],
    ["loki", "loki", "Logs with Loki's API, and their agent"],
    ["s3", "s3", "An object store with the API of Amazon S3"],
    ["mail", "mail", "A mail catcher: SMTP, an inbox and Mailpit's API"],
    ["git", "git", "Git's commands, and a host for repositories"],
    ["files", "web", "A folder over HTTP"],
    ["proxy", "web", "A reverse proxy"],
    ["rpc", "rpc", "A service registry, calls, and types from .proto files"],
    ["cache", "cache", "A peer of a distributed cache"],
    ["containers", "containers", "Containers with Docker's commands and API"],
    ["platform", "platform", "Applications as replicas on one to ten machines"],
  ],
  "Tools": [
    ["crawl", "cloud", "Put a web site into a search index"],
    ["grpc", "rpc", "List, describe and call gRPC services"],
    ["json", "parser", "Check, query, format and edit JSON"],
    ["lua", "parser", "Run Lua 5.1"],
    ["ml", "ml", "Train a model on a CSV table, and predict with it"],
    ["monkey", "parser", "Run the Monkey language"],
    ["orm", "orm", "Migrate and introspect a database"],
    ["profile", "profile", "Record, analyse and compare profiles of Deno and Node.js programs"],
    ["raft", "raft", "Run and use a replicated key-value store, or simulate one"],
    ["web", "web", "Crawl a site, or try a rate limiter"],
    ["completions", "completions", "Print the completions for bash, zsh or fish"],
  ],
};

const SHOWN: readonly Row[] = Object.values(SECTIONS).flat();
/** The command by which `up` starts a project's host in the background. It is not for users. */
const HOST: Row = ["host", "cloud", ""];

/** The names that the help shows. */
export const NAMES: readonly string[] = SHOWN.map(([name]) => name);

/** Whether the command of `kv` is `query`. */
function isQuery(args: readonly string[]): boolean {
  const isValue = (index: number) => /^--(?:data|url|ca|table|format)$/.test(args[index - 1] ?? "");
  return args.find((arg, index) => !arg.startsWith("-") && !isValue(index)) === "query";
}

/** Returns the file whose `runProgram()` runs a command, and the arguments for it. */
export function findCommand(
  word: string,
  args: readonly string[],
): { module: string; file: URL; args: readonly string[] } | undefined {
  if (word === "kv" && isQuery(args)) return { module: "kv", file: KV_QUERY, args };
  // `ps` is Compose's word.
  const name = word === "ps" ? "status" : word;
  if (name === "postgres" && DUMP_PROGRAM.test(args[0] ?? "") && !args.includes("--help")) {
    return { module: "exec", file: DUMP_COMMAND, args };
  }
  const [, module] = [...SHOWN, HOST].find((row) => row[0] === name) ?? [];
  if (module === undefined) return undefined;
  return { module, file: MODULES[module], args: name === module ? args : [name, ...args] };
}

/** Returns all shown commands as one table, whose entries load their modules. */
export function commandTable(): Group<never> {
  const commands = SHOWN.map(([name, module, summary]): [string, Entry<never>] => [name, {
    summary,
    async load() {
      const table = await loadEntry<never>((await import(MODULES[module].href)).COMMANDS);
      return name === module ? table : await loadEntry((table as Group<never>).commands[name]!);
    },
  }]);
  return { summary: "Run groundwork's servers and tools.", commands: Object.fromEntries(commands) };
}

/**
 * The command line of the stack: starts it, and looks after one that runs.
 *
 * @module
 */
import {
  didYouMean,
  readArguments,
  readNumber,
  runCommand,
  UsageError,
  VERSION,
} from "../_internal/cli/command_line.ts";
import { commandName } from "../_internal/cli/command_name.ts";
import {
  parseStart,
  readServices,
  START_OPTIONS,
  type StartArguments,
} from "./stack/_start_arguments.ts";

export { UsageError } from "../_internal/cli/command_line.ts";
export { formatServices, type FormatServicesOptions } from "./stack/_services_table.ts";
export type { StartArguments } from "./stack/_start_arguments.ts";

const USAGE = `Start the stack, its services and their web console, and look after it.

Usage: ${commandName("cloud")} <command> [options]

Commands:
  start [service...]      Start the named services, or those of groundwork.yaml,
                          or all with sample data. Ctrl-C stops them.
  status                  What runs where, and whether it works.
  stop                    Shut the running stack down gracefully.
  logs [--follow]         What its log says, the last lines first.
  backup <file>           Copy the services' data into a tar archive, while it runs or not.
  restore <file>          Fill a new data folder from such an archive, and check it.
  install --print         Print a systemd unit and a Dockerfile.
  crawl <url>             Put a web site into a search index, or bring it up to date.

All but crawl take --data <folder>, where everything is kept  [default: data]

Services: postgres redis etcd prometheus logs search broker sqlite kv git files
  grpc denokv containers platform console
Demonstrations: proxy limiter crawl playground

Options of start:
  --config <file>         Services, ports, databases and first-start scripts.
                          [default: groundwork.yaml, if there is one]
  --port <number>         Port of the console.                 [default: 8000]
  --files-port <number>   Port of the file host.               [default: 8001]
  --redis-port <number>   Port of the Redis server.            [default: 6379]
  --grpc-port <number>    Port of gRPC and the registry.       [default: 50051]
  --etcd-port <number>    Port of etcd.                        [default: 2379]
  --sql-port <number>     Port of PostgreSQL.                  [default: 5432]
  --prometheus-port <n>   Port of Prometheus.                  [default: 9090]
  --denokv-port <number>  Port for Deno.openKv().              [default: 4512]
  --search-port <number>  Port of Elasticsearch's API.         [default: 9200]
  --logs-port <number>    Port of the log server.              [default: 9000]
  --amqp-port <number>    Port of the broker for AMQP.         [default: 5672]
  --kafka-port <number>   Port of the broker for Kafka.        [default: 9092]
                          0 stands for any. A folder's first start takes the
                          next free port where a default is taken; from then on
                          the folder keeps its ports.
  --host <address>        Address to listen on.                [default: 127.0.0.1]
  --password-file <file>  File with the password for everything: console, files,
                          Git, Redis, SQL, etcd, gRPC, Prometheus, logs, search,
                          Deno KV. Without one, anyone who reaches a port can
                          change everything.
  --password <text>       The same as an argument, which other users can see.
  --public-url <url>      Where browsers reach the console through a proxy:
                          https://stack.example.com
  --maxmemory <size>      Memory for what Redis and the store keep: 512mb, 2gb.
                          [default: half of the JavaScript engine's limit]
  --stop-timeout <s>      Seconds that running requests get at the end. [default: 5]
  --log <file>            Where requests, errors and changes go; - for standard
                          output.                     [default: stack.log in --data]
  --log-format <format>   text or json.                        [default: text]

Options of crawl:
  --index <folder>        The index.                           [default: search-index]
  --depth <number>        The most links from the first page.  [default: 3]
  --analyzer <name>       The language of a new index.         [default: english]
  --delay-ms <number>     Time between requests to one host.   [default: 100]
  --max-urls <number>     The most URLs to visit.              [default: 100000]
  --sitemaps              Crawl the pages in the site's sitemaps too.
  --include <regex>       Crawl only pages whose URL matches; --exclude none such.
  --host <host>           Crawl this host too.
  --allow-address <range> Connect to these private addresses too.
  --user-agent <text>     The crawler's name, also for robots.txt.

  -h, --help              Show this; --version the version.

The variable GROUNDWORK_PASSWORD holds the password where no option names one.
Browsers and git ask for it with any user name; redis-cli takes it by --askpass.

SIGTERM stops gracefully, SIGHUP opens the log again and starts failed services.

Permissions: --allow-net --allow-read --allow-write (-A for all services)
`;

/**
 * Reads the arguments after `start`.
 *
 * @throws {UsageError} for an unknown option or a bad value.
 */
export function parseStartArguments(args: readonly string[]): StartArguments | "help" {
  const options = parseStart(args);
  return options === "version" ? "help" : options;
}

type Command = (args: readonly string[]) => Promise<number | "help" | "version">;

/** Loaded when they are asked for: `status` needs no services. */
const COMMANDS: Readonly<Record<string, Command>> = {
  start: async (args) => {
    const options = parseStart(args);
    if (typeof options === "string") return options;
    return await (await import("./stack/_start_command.ts")).start(options);
  },
  status: async (args) => {
    const given = readArguments(args, { text: ["data"], words: [0, 0] });
    if (typeof given === "string") return given;
    return await (await import("./stack/_operate_commands.ts")).status(given.text.data);
  },
  stop: async (args) => {
    const given = readArguments(args, { text: ["data"], words: [0, 0] });
    if (typeof given === "string") return given;
    return await (await import("./stack/_operate_commands.ts")).stop(given.text.data);
  },
  logs: async (args) => {
    const names = { text: ["data", "lines"], flags: ["follow"], words: [0, 0] } as const;
    const given = readArguments(args, names);
    if (typeof given === "string") return given;
    const lines = readNumber("lines", given.text.lines, 0, 1_000_000);
    const { logs } = await import("./stack/_operate_commands.ts");
    return await logs(given.text.data, lines, given.flags.follow);
  },
  backup: async (args) => {
    const given = readArguments(args, { text: ["data"], words: [0, 1] });
    if (typeof given === "string") return given;
    const [file] = given.words;
    if (file === undefined) throw new UsageError("backup needs the name of a file to write");
    return await (await import("./stack/_backup_commands.ts")).backup(given.text.data, file);
  },
  restore: async (args) => {
    const given = readArguments(args, { text: ["data"], words: [0, 1] });
    if (typeof given === "string") return given;
    const [file] = given.words;
    if (file === undefined) throw new UsageError("restore needs the file of a backup");
    return await (await import("./stack/_backup_commands.ts")).restore(given.text.data, file);
  },
  crawl: async (args) =>
    await (await import("./services/elasticsearch/crawl_command.ts")).crawl(args),
  install: async (args) => {
    const given = readArguments(args, {
      text: START_OPTIONS,
      flags: ["print"],
      words: [0, Infinity],
    });
    if (typeof given === "string") return given;
    if (!given.flags.print) {
      throw new UsageError("install changes nothing by itself: use install --print");
    }
    readServices(given.words);
    console.log((await import("./stack/_install.ts")).formatInstallation(given.text, given.words));
    return 0;
  },
};

async function main(args: readonly string[]): Promise<number> {
  const [name, ...rest] = args;
  if (name === undefined) throw new UsageError("A command is missing: start");
  let result: number | "help" | "version" = name === "--version" ? "version" : "help";
  if (!["--help", "-h", "help", "--version"].includes(name)) {
    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name]! : undefined;
    if (command === undefined) {
      const meant = didYouMean(name, Object.keys(COMMANDS));
      throw new UsageError(`Unknown command "${name}".${meant}`);
    }
    result = await command(rest);
  }
  if (typeof result === "number") return result;
  console.log(result === "help" ? USAGE : VERSION);
  return 0;
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommand(() => main(args));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

/**
 * The command line of the stack: starts it, and looks after one that runs.
 *
 * @module
 */
import { readNumber, UsageError } from "../_internal/cli/command_line.ts";
import { command, type Group } from "../_internal/cli/commands.ts";
import { readCommand, runCommands } from "../_internal/cli/run_commands.ts";
import { CATALOG, wordsOf } from "./services/catalog.ts";
import {
  DATA_OPTION,
  PORT_ALIASES,
  readStart,
  START_OPTIONS,
  type StartArguments,
} from "./stack/_start_arguments.ts";

export { UsageError } from "../_internal/cli/command_line.ts";
export { formatServices, type FormatServicesOptions } from "./stack/_services_table.ts";
export type { StartArguments } from "./stack/_start_arguments.ts";

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const CRAWL = new URL("./services/elasticsearch/crawl_command.ts", import.meta.url);
const WITHOUT_TLS = "put a proxy in front for TLS, and name it with --public-url";

const listOf = (isDemo: boolean): string =>
  CATALOG.filter((definition) => Boolean(definition.isDemo) === isDemo).map(({ name }) => name)
    .join(" ").replace(/.{60,80} /g, "$&\n  ").replaceAll(" \n", "\n");

/** The arguments that `start` and `install` share. */
const SERVICES = {
  usage: "[SERVICE...]",
  words: [0, Infinity],
  choices: CATALOG.flatMap(wordsOf),
  aliases: PORT_ALIASES,
} as const;

const START = command<void, typeof START_OPTIONS>({
  ...SERVICES,
  summary: "Start the named services, or those of groundwork.yaml, or all with sample data.",
  options: START_OPTIONS,
  refuses: { "tls-cert": WITHOUT_TLS, "tls-key": WITHOUT_TLS },
  details: `Services:
  ${listOf(false)}
Demonstrations:
  ${listOf(true)}

A port of 0 is any free one. A folder's first start takes the next free port where a default is
taken; from then on the folder keeps its ports.

The variable GROUNDWORK_PASSWORD holds the password where no option names one. Browsers and git ask
for it with any user name; redis-cli takes it by --askpass.

Ctrl-C and SIGTERM stop gracefully. SIGHUP opens the log again and starts failed services.`,
  examples: ["postgres redis", "kafka console --port 0"],
  async run(given) {
    const options = readStart(given);
    return await (await import("./stack/_start_command.ts")).start(options);
  },
});

/**
 * The commands of the stack. Each loads its code when it runs: `status` needs no services.
 *
 * @ignore
 */
export const COMMANDS: Group<void> = {
  summary: "Start the stack, its services and their web console, and look after it.",
  details: `With a password, browsers and git ask for it, and redis-cli takes it by --askpass.

Permissions: --allow-net --allow-read --allow-write (-A for all services)`,
  commands: {
    start: START,
    status: command({
      summary: "Show the services, their addresses and their health.",
      options: { ...DATA_OPTION, "--json": "Print JSON." },
      details: "The exit code is 0 if all services are healthy, otherwise 1.",
      examples: ["--json"],
      run: async ({ text, flags }) =>
        await (await import("./stack/_operate_commands.ts")).status(text.data, flags.json),
    }),
    stop: command({
      summary: "Shut the running stack down gracefully.",
      options: DATA_OPTION,
      examples: ["--data data"],
      run: async ({ text }) => await (await import("./stack/_operate_commands.ts")).stop(text.data),
    }),
    logs: command({
      summary: "Print the last lines of the stack's log, or follow it.",
      options: {
        ...DATA_OPTION,
        "--lines <number>": "The number of lines. [default: 100]",
        "-f, --follow": "Go on printing new lines.",
      },
      examples: ["--follow"],
      async run({ text, flags }) {
        const lines = readNumber("lines", text.lines, 0, 1_000_000);
        const { logs } = await import("./stack/_operate_commands.ts");
        return await logs(text.data, lines, flags.follow);
      },
    }),
    backup: command({
      summary: "Copy the services' data into a tar archive, while the stack runs or not.",
      usage: "FILE",
      words: [0, 1],
      options: DATA_OPTION,
      details: "A name that ends in .gz or .tgz is compressed; - is standard output.",
      examples: ["stack.tar.gz"],
      async run({ text, words: [file] }) {
        if (file === undefined) throw new UsageError("backup needs the name of a file to write");
        return await (await import("./stack/_backup_commands.ts")).backup(text.data, file);
      },
    }),
    restore: command({
      summary: "Fill a new data folder from a backup, and check it.",
      usage: "FILE",
      words: [0, 1],
      options: DATA_OPTION,
      details: "The folder must be new or empty; - is standard input.",
      examples: ["stack.tar.gz --data new"],
      async run({ text, words: [file] }) {
        if (file === undefined) throw new UsageError("restore needs the file of a backup");
        return await (await import("./stack/_backup_commands.ts")).restore(text.data, file);
      },
    }),
    install: command<void, typeof START_OPTIONS>({
      ...SERVICES,
      summary: "Print a systemd unit and a Dockerfile that start the stack.",
      options: {
        "--print": "Print them. It is required: this command changes nothing by itself.",
        ...START_OPTIONS,
        "--data <folder>": "The unit's data folder. [default: /var/lib/groundwork]",
      },
      examples: ["--print postgres redis"],
      async run(given) {
        if (!given.flags.print) {
          throw new UsageError("install changes nothing by itself: use install --print");
        }
        console.log(await (await import("./stack/_install.ts")).formatInstallation(given));
      },
    }),
    crawl: {
      summary: "Put a web site into a search index, or bring it up to date.",
      load: async () => (await import(CRAWL.href)).CRAWL_COMMAND,
    },
  },
};

/**
 * Reads the arguments after `start`.
 *
 * @throws {UsageError} for an unknown option or a bad value.
 */
export function parseStartArguments(args: readonly string[]): StartArguments | "help" {
  const given = readCommand(START, args);
  return typeof given === "string" ? "help" : readStart(given);
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommands(COMMANDS, args, undefined);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));

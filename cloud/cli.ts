/**
 * The command line of the stack: starts it, and looks after one that runs.
 *
 * @module
 */
import { basename } from "node:path";
import { readNumber, UsageError } from "../_internal/cli/command_line.ts";
import { commandLine } from "../_internal/cli/command_name.ts";
import { command, type Given, type Group } from "../_internal/cli/commands.ts";
import { readCommand, runCommands } from "../_internal/cli/run_commands.ts";
import {
  DOWN_OPTIONS,
  EXEC_OPTIONS,
  PROJECT_OPTIONS,
  type ProjectArguments,
  PURGE_OPTION,
  readProgramArguments,
  readProjectOptions,
  readTimeoutMs,
  TIMEOUT_OPTION,
  UP_OPTIONS,
} from "./compose/options.ts";
import type { Invocation } from "./compose/session.ts";
import { serveEngine } from "./docker/serve_engine.ts";
import { adviseOnAccess, withDiskAdvice } from "./host/disk_advice.ts";
import { CATALOG, findService, wordsOf } from "./services/catalog.ts";
import { isProjectFolder } from "./stack/stack_folder.ts";
import {
  DATA_OPTION,
  readStart,
  START_OPTIONS,
  type StartArguments,
} from "./commands/start_arguments.ts";
import type { SnapshotRequest } from "./stack/snapshots.ts";

export { UsageError } from "../_internal/cli/command_line.ts";
export { formatServices, type FormatServicesOptions } from "./stack/services_table.ts";
export type { StartArguments } from "./commands/start_arguments.ts";

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const CRAWL = new URL("./services/elasticsearch/crawl_command.ts", import.meta.url);
const UP = new URL("./compose/up.ts", import.meta.url);
const LIFECYCLE = new URL("./compose/lifecycle.ts", import.meta.url);
const PROGRAMS = new URL("./compose/programs.ts", import.meta.url);
const PROJECT_STACK = new URL("./host/project_stack.ts", import.meta.url);
const FOLDERS = new URL("./compose/folders.ts", import.meta.url);
const ARCHIVES = new URL("./docker/volume_archive.ts", import.meta.url);
const VOLUMES = new URL("./compose/volume_commands.ts", import.meta.url);
const SNAPSHOTS = new URL("./compose/stored_snapshots.ts", import.meta.url);
const MOVE_DATA = new URL("./compose/move_data.ts", import.meta.url);
const LASTING_DOCKER = new URL("./docker/lasting_docker.ts", import.meta.url);
const WITHOUT_TLS = "put a proxy in front for TLS, and name it with --public-url";

const listOf = (isDemo: boolean): string =>
  CATALOG.filter((definition) => Boolean(definition.isDemo) === isDemo).map(({ name }) => name)
    .join(" ").replace(/.{60,80} /g, "$&\n  ").replaceAll(" \n", "\n");

/** The arguments that `start` and `install` share. */
const SERVICES = {
  usage: "[SERVICE...]",
  words: [0, Infinity],
  choices: CATALOG.flatMap(wordsOf),
} as const;

const DETACH_OPTION = {
  "-d, --detach": "Run in the background, and return when all services are ready.",
} as const;
const SHORT_EXEC_OPTIONS = { ...EXEC_OPTIONS, ...PROJECT_OPTIONS } as const;
/** The options of commands for a stack of either `start` or `up`. */
const STACK_OPTIONS = { ...DATA_OPTION, ...PROJECT_OPTIONS, "--profile <name>...": null } as const;
const { "-f, --file <file>...": FILE_HELP, ...OPTIONS_WITHOUT_FILE } = STACK_OPTIONS;

const lifecycle = (): Promise<typeof import("./compose/lifecycle.ts")> => import(LIFECYCLE.href);
const archives = (): Promise<typeof import("./docker/volume_archive.ts")> => import(ARCHIVES.href);
const volumes = (): Promise<typeof import("./compose/volume_commands.ts")> => import(VOLUMES.href);
const operate = () => import("./commands/operate_commands.ts");

/** Returns the folder of the stack that a command means. */
async function folderOf(dataDir: string | undefined, project: ProjectArguments): Promise<string> {
  if (dataDir === undefined) {
    const folders: typeof import("./compose/folders.ts") = await import(FOLDERS.href);
    const folder = folders.findStackFolder(project);
    folders.warnIfKilled(folder);
    return folder;
  }
  if (Object.keys(project).length === 0) return dataDir;
  throw new UsageError("--data does not apply to a Compose project");
}

/** Returns the call of a short form of Compose's commands, for the project that runs. */
async function shortForm(given: Parameters<typeof readProjectOptions>[0]): Promise<Invocation> {
  const { withRunningFiles } = await import(FOLDERS.href);
  return { options: withRunningFiles(readProjectOptions(given)), isShort: true };
}

/** Returns the exit code if the command has gone on in the background. */
async function detachIf(isWanted: boolean, args: readonly string[]): Promise<number | undefined> {
  return isWanted ? await (await import("./stack/detach.ts")).detach(args) : undefined;
}

const START = command<void, typeof START_OPTIONS>({
  ...SERVICES,
  summary: "Start the named services, or those of groundwork.yaml, or all with sample data.",
  options: { ...DETACH_OPTION, ...START_OPTIONS },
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
    const stranger = given.words.find((word) => findService(word) === undefined);
    if (stranger !== undefined && (await import(FOLDERS.href)).hasService(stranger)) {
      const remedy = commandLine(`up --detach ${stranger}`);
      throw new UsageError(`${stranger} is a service of the Compose file: use "${remedy}".`);
    }
    const options = readStart(given);
    if (given.flags["detach"] && options.log === "-") {
      throw new UsageError("--detach needs a file for the log, not standard output");
    }
    return await detachIf(given.flags["detach"]!, ["start", ...given.args]) ??
      await (await import("./commands/start_command.ts")).start(options);
  },
});

const SNAPSHOT_OPTIONS = {
  ...STACK_OPTIONS,
  "--service <name>": "The server, if the Compose file has several.",
} as const;
const SAVED_SNAPSHOT_OPTIONS = {
  ...SNAPSHOT_OPTIONS,
  "--of <data>": "Use the snapshots of other data, as list names it.",
} as const;
const NAMED_SNAPSHOT = { usage: "NAME", words: [1, 1], options: SAVED_SNAPSHOT_OPTIONS } as const;
const SNAPSHOT_REPORT_OPTIONS = { ...SAVED_SNAPSHOT_OPTIONS, "--json": "Print JSON." } as const;

function snapshotAction(action: SnapshotRequest["action"]): (given: Given) => Promise<void> {
  return async (given) => {
    const { text, flags, words: [name] } = given;
    const folder = await folderOf(text["data"], readProjectOptions(given));
    const { replace = false, purge = false } = flags;
    const request = { action, name: name ?? "", replace, purge, of: text["of"] };
    const { printReply, snapshot } = await import("./stack/snapshot_commands.ts");
    const options = { service: text["service"], isJson: flags["json"] };
    const { findOwnRunning } = await import("./stack/other_build.ts");
    const ask = () => withDiskAdvice(folder, () => snapshot(folder, request, options));
    if (action !== "list" && action !== "delete") return await ask();

    // A stack that runs knows its servers best. Without that server, the folder still has the snapshots.
    const isRunning = typeof findOwnRunning(folder) === "object";
    if (isRunning && await ask().then(() => true, () => false)) return;
    const { answerFromFolder }: typeof import("./compose/stored_snapshots.ts") = await import(
      SNAPSHOTS.href
    );
    const choice = { service: options.service, project: readProjectOptions(given) };
    printReply(await answerFromFolder(folder, request, choice), options.isJson);
  };
}

const SNAPSHOT: Group<void> = {
  summary: "Save the state of a running PostgreSQL under a name, and return to it.",
  details:
    `A snapshot holds all databases of the server, and belongs to the volume or folder that they
are in. It outlasts stop, down and reset.`,
  commands: {
    save: {
      ...NAMED_SNAPSHOT,
      summary: "Save all that is committed. Clients go on meanwhile.",
      options: {
        ...SNAPSHOT_OPTIONS,
        "--replace": "Replace a snapshot of this name.",
        ...PURGE_OPTION,
      },
      examples: ["before-migration", "main --replace"],
      run: snapshotAction("save"),
    },
    restore: {
      ...NAMED_SNAPSHOT,
      summary: "Return to a snapshot, which disconnects the clients.",
      details:
        `The state that it replaces is kept as the snapshot before-restore. An earlier snapshot of that
name gets a number, and stays until you delete it.`,
      examples: ["before-migration"],
      run: snapshotAction("restore"),
    },
    list: {
      summary: "List the snapshots.",
      options: SNAPSHOT_REPORT_OPTIONS,
      examples: ["--json"],
      run: snapshotAction("list"),
    },
    diff: {
      ...NAMED_SNAPSHOT,
      summary: "Show which tables and how many rows have changed since a snapshot.",
      options: SNAPSHOT_REPORT_OPTIONS,
      examples: ["before-migration"],
      run: snapshotAction("diff"),
    },
    delete: {
      ...NAMED_SNAPSHOT,
      summary: "Move a snapshot to the bin.",
      options: { ...SAVED_SNAPSHOT_OPTIONS, ...PURGE_OPTION },
      examples: ["before-migration"],
      run: snapshotAction("delete"),
    },
  },
};

const BIN_OF_START_OPTION = {
  "--data <folder>": "The data folder of start, which has a bin of its own. [default: data]",
} as const;
const BIN_DETAILS = "The bin keeps deleted data for 7 days, however large it is.";

const VOLUME: Group<void> = {
  summary: "List, copy, delete and restore the data of Compose projects.",
  commands: {
    ls: command({
      summary: "List the volumes of all projects, the data that is set aside, and the bin.",
      options: {
        "--bin": "List only the bin, which --quiet and --json otherwise leave out.",
        "-q, --quiet": "Print only their names.",
        "--json": "Print JSON.",
        ...BIN_OF_START_OPTION,
      },
      examples: ["--json", "--bin"],
      async run({ flags, text }) {
        const format = flags.quiet ? "names" : flags.json ? "json" : "table";
        (await volumes()).listVolumes(format, flags.bin, text.data);
      },
    }),
    rm: command({
      summary: "Move volumes that no container uses, or data that is set aside, to the bin.",
      usage: "NAME...",
      words: [1, Infinity],
      options: { ...PURGE_OPTION, ...BIN_OF_START_OPTION },
      examples: ["shop_data"],
      run: async ({ words, flags, text }) =>
        await (await volumes()).removeVolumes(words, flags.purge, text.data),
    }),
    restore: command({
      summary: "Bring back data that is set aside or in the bin. What is in its place is kept.",
      usage: "NAME...",
      words: [1, Infinity],
      options: BIN_OF_START_OPTION,
      examples: ["shop-db-before-restore"],
      run: async ({ words, text }) =>
        await (await volumes()).restoreVolumes(words, (await operate()).restore, text.data),
    }),
    purge: command({
      summary: "Empty the bin, or delete some of its data for good.",
      usage: "[NAME...]",
      words: [0, Infinity],
      options: { "-y, --yes": "Do not ask first.", ...BIN_OF_START_OPTION },
      details: BIN_DETAILS,
      examples: ["--yes"],
      run: async ({ words, flags, text }) =>
        await (await volumes()).purgeBin(words, flags.yes, text.data),
    }),
    export: command({
      summary: "Write a volume to a tar file, with gzip if its name ends in .gz or .tgz.",
      details: "An earlier file of that name is kept as FILE.1, FILE.2 and so on.",
      usage: "NAME FILE",
      words: [2, 2],
      examples: ["shop_data shop.tar.gz"],
      run: async ({ words: [name, file] }) => await (await archives()).exportVolume(name!, file!),
    }),
    import: command({
      summary: "Fill a volume from an exported file. Its earlier data is set aside.",
      usage: "NAME FILE",
      words: [2, 2],
      examples: ["shop_data shop.tar.gz"],
      run: async ({ words: [name, file] }) => await (await archives()).importVolume(name!, file!),
    }),
    copy: command({
      summary: "Fill a volume from another. Its earlier data is set aside.",
      usage: "SOURCE TARGET",
      words: [2, 2],
      examples: ["shop_data blog_data"],
      run: async ({ words: [from, to] }) => await (await archives()).copyVolume(from!, to!),
    }),
    move: command({
      summary: "Move the data in this checkout's .groundwork to your data folder.",
      options: { ...PROJECT_OPTIONS, "--as <name>": "Give the project another name there." },
      examples: ["", "--as billing-api"],
      async run(given) {
        const { moveData }: typeof import("./compose/move_data.ts") = await import(MOVE_DATA.href);
        await moveData({ options: readProjectOptions(given), isShort: true }, given.text.as);
      },
    }),
  },
};

/**
 * The commands of the stack. Each loads its code when it runs: `status` needs no services.
 *
 * @ignore
 */
export const COMMANDS: Group<void> = {
  elsewhere: { migrate: "orm migrate" },
  summary: "Start the stack, its services and their web console, and look after it.",
  details: `With a password, browsers and git ask for it, and redis-cli takes it by --askpass.

Permissions: --allow-net --allow-read --allow-write --allow-env (-A for all services)`,
  adviseOn: adviseOnAccess,
  commands: {
    up: command({
      summary: "Start the databases, caches and brokers of a Compose file, without Docker.",
      usage: "[SERVICE...]",
      words: [0, Infinity],
      options: {
        ...UP_OPTIONS,
        ...PROJECT_OPTIONS,
        "--console": "Add the web console.",
        "--password-file <file>":
          "The console's password. [default: GROUNDWORK_PASSWORD, or a new one if a service has one]",
        "--password <text>": "The same as an argument, which other users can see.",
      },
      details:
        `It knows the images of PostgreSQL, Redis, Kafka, RabbitMQ, Elasticsearch, etcd, Prometheus,
Loki, MinIO and mail catchers, and names the services that it skips. Services that run and have not
changed are left alone.
Servers listen on the loopback address, at the ports that the file publishes. Data is kept in
your data folder under the project's name; GROUNDWORK_HOME moves that folder.`,
      examples: ["--detach", "-f docker-compose.dev.yml db redis"],
      async run(given) {
        const { password, "password-file": passwordFile } = given.text;
        const isWanted = given.flags.console;
        if (!isWanted && (password ?? passwordFile) !== undefined) {
          throw new UsageError("The password is that of the console: add --console.");
        }
        const { readPassword } = await import("./commands/read_password.ts");
        const { up }: typeof import("./compose/up.ts") = await import(UP.href);
        return await up({ options: readProjectOptions(given), isShort: true }, given, serveEngine, {
          isWanted,
          password: isWanted ? readPassword({ password, passwordFile }) : undefined,
        });
      },
    }),
    down: command({
      summary: "Stop the services of a Compose file, and delete the data that is in no volume.",
      usage: "[SERVICE...]",
      words: [0, Infinity],
      options: { ...DOWN_OPTIONS, ...PROJECT_OPTIONS },
      examples: ["--volumes"],
      run: async (given) => await (await lifecycle()).down(await shortForm(given), given),
    }),
    exec: command({
      summary: "Run psql, redis-cli or a simple script in a service of a Compose file.",
      usage: "SERVICE COMMAND...",
      options: SHORT_EXEC_OPTIONS,
      isRaw: true,
      examples: ["db psql -U postgres", "cache redis-cli ping"],
      async run({ args }) {
        const given = readProgramArguments(SHORT_EXEC_OPTIONS, args);
        if (typeof given === "string") return given;
        const { exec }: typeof import("./compose/programs.ts") = await import(PROGRAMS.href);
        return await exec(await shortForm(given), given);
      },
    }),
    restart: command({
      summary: "Stop services of a Compose file, and start them again.",
      usage: "[SERVICE...]",
      words: [0, Infinity],
      options: { ...TIMEOUT_OPTION, ...PROJECT_OPTIONS },
      examples: ["db"],
      run: async (given) =>
        await (await lifecycle()).restart(await shortForm(given), given.words, {
          timeoutMs: readTimeoutMs(given),
          isAlone: false,
        }),
    }),
    host: command({
      summary: "Run the stack of a project in the background, for the commands that need it.",
      usage: "FOLDER",
      words: [1, 1],
      isHidden: true,
      examples: [".groundwork/shop"],
      run: async ({ words: [folder] }) =>
        await detachIf(true, ["host", folder!]) ??
          await (await import(PROJECT_STACK.href)).runProjectStack(folder, serveEngine),
    }),
    env: command({
      summary: "Print the variables that lead to the services of up, such as DATABASE_URL.",
      options: {
        ...STACK_OPTIONS,
        "--docker": "Print instead a PATH whose docker and docker compose use those services.",
        "--json": "Print JSON.",
      },
      details: 'A shell takes them with: eval "$(groundwork env)"',
      examples: ["--json", "--docker"],
      async run(given) {
        if (given.flags.docker) {
          const { printDockerPath } = await import(LASTING_DOCKER.href);
          return await printDockerPath(await shortForm(given), given.flags.json);
        }
        const folder = await folderOf(given.text.data, readProjectOptions(given));
        return (await operate()).env(folder, given.flags.json);
      },
    }),
    start: START,
    status: command({
      summary: "Show the services, their addresses and their health.",
      options: { ...STACK_OPTIONS, "--json": "Print JSON." },
      details: "The exit code is 0 if all services are healthy, otherwise 1.",
      examples: ["--json"],
      async run(given) {
        const folder = await folderOf(given.text.data, readProjectOptions(given));
        return await (await operate()).status(folder, given.flags.json);
      },
    }),
    stop: command({
      summary: "Shut the running stack down gracefully, or stop some services of a Compose file.",
      usage: "[SERVICE...]",
      words: [0, Infinity],
      options: STACK_OPTIONS,
      examples: ["--data data", "cache"],
      async run(given) {
        const folder = await folderOf(given.text.data, readProjectOptions(given));
        if (given.words.length === 0) return await (await operate()).stop(folder);
        if (given.text.data !== undefined || !isProjectFolder(folder)) {
          throw new UsageError("Only the services of a Compose file can be stopped one by one.");
        }
        return await (await lifecycle()).stop(await shortForm(given), given.words, undefined);
      },
    }),
    logs: command({
      summary: "Print the last lines of the stack's log, or follow it.",
      usage: "[SERVICE...]",
      words: [0, Infinity],
      options: {
        ...OPTIONS_WITHOUT_FILE,
        "--file <file>...": FILE_HELP,
        "-n, --lines <number>": "The number of lines. [default: 100]",
        "-f, --follow": "Go on printing new lines.",
      },
      aliases: { tail: "lines" },
      examples: ["--follow", "-f postgres"],
      async run(given) {
        const lines = readNumber("lines", given.text.lines, 0, 1_000_000);
        const folder = await folderOf(given.text.data, readProjectOptions(given));
        return await (await operate()).logs(folder, lines, given.flags.follow, given.words);
      },
    }),
    reset: command({
      summary:
        "Delete the data of the named services, or of all, so that their init scripts run again.",
      usage: "[SERVICE...]",
      words: [0, Infinity],
      options: {
        ...STACK_OPTIONS,
        "-y, --yes": "Do not ask first.",
        ...PURGE_OPTION,
      },
      details: "A running stack starts them anew at once, on the same ports.",
      examples: ["postgres --yes"],
      async run(given) {
        const project = readProjectOptions(given);
        const folder = await folderOf(given.text.data, project);
        const { confirmReset, reset } = await operate();
        const confirm = (what: string) => given.flags.yes || confirmReset(what);
        const hasPurgeFlag = given.flags.purge;
        const resetProject = async () =>
          (await lifecycle()).reset(
            { ...await shortForm(given), hasPurgeFlag },
            given.words,
            confirm,
          );

        if (given.text.data === undefined && isProjectFolder(folder)) return await resetProject();
        if (!confirm(`${given.words.join(", ") || "all services"} in ${folder}`)) return 1;
        return await reset(folder, given.words, hasPurgeFlag) ?? await resetProject();
      },
    }),
    undo: command({
      summary: "Bring back all data that the latest down, reset, rm or prune has removed.",
      options: {
        ...STACK_OPTIONS,
        "--dry-run": "Only say what it would restore and set aside.",
        "-y, --yes": "Do not ask before it reverses a command that is more than a day old.",
      },
      details:
        `Servers that run on that data restart, and what they have now is set aside. A second undo
reverses the first, or finishes one that was interrupted.

${BIN_DETAILS}`,
      examples: ["", "--dry-run", "--project-name shop"],
      async run(given) {
        const project = readProjectOptions(given);
        const isBare = given.text.data === undefined && Object.keys(project).length === 0;
        const folder: string = isBare
          ? (await import(FOLDERS.href)).findUndoFolder()
          : await folderOf(given.text.data, project);
        const options = { isDryRun: given.flags["dry-run"], isConfirmed: given.flags.yes };
        if (!isProjectFolder(folder)) return await (await operate()).undo(folder, options);

        const invocation = given.text.data === undefined
          ? await shortForm(given)
          : { options: { name: basename(folder) }, isShort: true };
        return await (await lifecycle()).undo(invocation, options);
      },
    }),
    fork: command({
      summary: "Start a copy of a running server with its data, and print the copy's address.",
      usage: "SERVICE NAME | --delete NAME",
      words: [1, 2],
      options: {
        ...STACK_OPTIONS,
        "--delete": "Stop a fork, and move its data to the bin.",
        ...PURGE_OPTION,
      },
      details:
        `A fork starts whenever its original does. It is set aside when the stack of start stops or
up recreates its original, and goes to the bin when its original is removed.`,
      examples: ["postgres scratch", "--delete scratch"],
      async run(given) {
        const { flags, text, words: [first, second] } = given;
        if (flags.delete !== (second === undefined)) {
          throw new UsageError("fork needs a service and a name, or --delete and a name.");
        }

        const folder = await folderOf(text.data, readProjectOptions(given));
        const { deleteFork, fork } = await operate();
        if (flags.delete) return await deleteFork(folder, first!, flags.purge);
        return await fork(folder, first!, second!);
      },
    }),
    snapshot: SNAPSHOT,
    volume: VOLUME,
    backup: command({
      summary: "Copy the services' data into a tar archive, while the stack runs or not.",
      usage: "FILE",
      words: [0, 1],
      options: DATA_OPTION,
      details: "A name that ends in .gz or .tgz is compressed; - is standard output.",
      examples: ["stack.tar.gz"],
      async run({ text, words: [file] }) {
        if (file === undefined) throw new UsageError("backup needs the name of a file to write");
        return await (await import("./commands/backup_commands.ts")).backup(text.data, file);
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
        return await (await import("./commands/backup_commands.ts")).restore(text.data, file);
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
        console.log(await (await import("./commands/install.ts")).formatInstallation(given));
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

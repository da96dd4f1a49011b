/**
 * `groundwork compose`: the command line of Docker Compose, on our own servers. Under `run --docker` it is
 * also `docker compose` and `docker-compose`.
 *
 * @module
 */
import { resolve } from "node:path";
import { askYesNo } from "../../_internal/cli/ask_yes_no.ts";
import {
  readChoice,
  readNumber,
  readPort,
  runCommand,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { command, type Given, type Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { parseDuration } from "../../_internal/cli/units.ts";
import { systemClock } from "../../_internal/time.ts";
import {
  DOWN_OPTIONS,
  EXEC_OPTIONS,
  PROJECT_OPTIONS,
  PURGE_OPTION,
  readLeadingOptions,
  readProgramArguments,
  readProjectOptions,
  readTimeoutMs,
  TIMEOUT_OPTION,
  UP_OPTIONS,
} from "../compose/options.ts";
import type { Invocation } from "../compose/session.ts";
import { adviseOnAccess } from "../host/disk_advice.ts";
import { serveEngine } from "./serve_engine.ts";

/** URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const UP = new URL("../compose/up.ts", import.meta.url);
const LIFECYCLE = new URL("../compose/lifecycle.ts", import.meta.url);
const PROGRAMS = new URL("../compose/programs.ts", import.meta.url);
const COPY = new URL("../compose/copy.ts", import.meta.url);
const INVENTORY = new URL("../compose/inventory.ts", import.meta.url);
const SHOW = new URL("../compose/show.ts", import.meta.url);

const starting = (): Promise<typeof import("../compose/up.ts")> => import(UP.href);
const lifecycle = (): Promise<typeof import("../compose/lifecycle.ts")> => import(LIFECYCLE.href);
const programs = (): Promise<typeof import("../compose/programs.ts")> => import(PROGRAMS.href);
const show = (): Promise<typeof import("../compose/show.ts")> => import(SHOW.href);

/** The release of Compose whose command line this is. Scripts and libraries choose their syntax by it. */
const COMPOSE_VERSION = "2.40.0";
const SERVICES = { usage: "[SERVICE...]", words: [0, Infinity] } as const;
const STATES = ["running", "exited", "created", "paused", "restarting", "removing", "dead"];
/** The commands that `--dry-run` cannot pretend. The arguments of the first two may be a program's. */
const WITHOUT_DRY_RUN = ["exec", "run", "cp", "fork", "wait", "logs"];

/** The options before the command. Those without help are about Compose's own output. */
const GLOBAL_OPTIONS = {
  ...PROJECT_OPTIONS,
  "--dry-run": "Show what would happen, and change nothing.",
  "--ansi <when>": null,
  "--no-ansi": null,
  "--progress <type>": null,
  "--log-level <level>": null,
  "--parallel <number>": null,
  "--compatibility": null,
  "--all-resources": null,
  "--verbose": null,
  "-v, --show-version": null,
} as const;

const RUN_OPTIONS = {
  ...EXEC_OPTIONS,
  "--entrypoint <program>": "Run this in place of the service's entry point.",
  "-v, --volume <folder:path>...": "Mount a folder of this machine.",
  "--no-deps": "Do not start the services that it depends on.",
  "--rm": null,
  "--name <name>": null,
  "-l, --label <name=value>...": null,
  "-P, --service-ports": null,
  "--use-aliases": null,
  "--remove-orphans": null,
  "--build": null,
  "--pull <policy>": null,
  "--quiet-pull": null,
  "-q, --quiet": null,
} as const;

function printVersion(format?: string): void {
  const line = `Docker Compose version v${COMPOSE_VERSION} (groundwork)`;
  const json = JSON.stringify({ version: `v${COMPOSE_VERSION}` });
  console.log(format === "short" ? COMPOSE_VERSION : format === "json" ? json : line);
}

function readSince(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const agoMs = parseDuration(text);
  const timeMs = /^[\d.]+$/.test(text) ? Number(text) * 1_000 : Date.parse(text);
  if (agoMs !== undefined && text !== "0") return systemClock.now() - agoMs;
  if (!Number.isNaN(timeMs)) return timeMs;
  throw new UsageError(`--since needs a time, or a duration such as 42m, not "${text}".`);
}

function readMount(text: string): { target: string; path: string } {
  const { path, target } =
    /^(?<path>(?:[./]|\w:\\).*?):(?<target>\/[^:]*)(?::[\w,]+)?$/.exec(text)?.groups ?? {};
  if (path === undefined) throw new UsageError(`--volume needs ./FOLDER:/PATH, not "${text}".`);
  return { target: target!, path: resolve(path) };
}

/** Returns a command that is about images, of which there are none. */
function withoutEffect(summary: string): Group<Invocation>["commands"][string] {
  return command<Invocation>({
    summary,
    isRaw: true,
    isHidden: true,
    examples: [""],
    run: () => console.error("Nothing is built or pulled: the servers are groundwork's own."),
  });
}

/**
 * The commands of Compose. Each loads its code when it runs.
 *
 * @ignore
 */
export const COMMANDS: Group<Invocation> = {
  name: "compose",
  summary: "Run the commands of Docker Compose on groundwork's own servers.",
  details:
    `These options stand before the command: -f FILE, -p NAME, --profile NAME, --env-file FILE and
--project-directory FOLDER. Services with other images are skipped, and named on standard error.
With --dry-run, a command shows what it would do, and changes nothing.`,
  adviseOn: adviseOnAccess,
  commands: {
    up: command<Invocation, typeof UP_OPTIONS>({
      ...SERVICES,
      summary: "Create and start services. Those that have not changed are left alone.",
      options: UP_OPTIONS,
      examples: ["--detach", "--wait db"],
      run: async (given, invocation) => (await starting()).up(invocation, given, serveEngine),
    }),
    create: command<Invocation, typeof UP_OPTIONS>({
      ...SERVICES,
      summary: "Create services without starting them.",
      options: UP_OPTIONS,
      isHidden: true,
      examples: ["db"],
      async run(given, invocation) {
        const flags = { ...given.flags, "no-start": true };
        return (await starting()).up(invocation, { ...given, flags }, serveEngine);
      },
    }),
    down: command<Invocation, typeof DOWN_OPTIONS>({
      ...SERVICES,
      summary: "Stop and remove services, with the data that is in no volume.",
      options: DOWN_OPTIONS,
      examples: ["--volumes"],
      run: async (given, invocation) => (await lifecycle()).down(invocation, given),
    }),
    stop: command({
      ...SERVICES,
      summary: "Stop services, and keep their data.",
      options: TIMEOUT_OPTION,
      examples: ["cache"],
      run: async (given, invocation: Invocation) =>
        (await lifecycle()).stop(invocation, given.words, readTimeoutMs(given)),
    }),
    start: command({
      ...SERVICES,
      summary: "Start services that were stopped.",
      options: { "--wait": null, "--wait-timeout <seconds>": null },
      examples: ["cache"],
      run: async ({ words }, invocation: Invocation) =>
        (await lifecycle()).start(invocation, words),
    }),
    restart: command({
      ...SERVICES,
      summary: "Stop services and start them again.",
      options: { ...TIMEOUT_OPTION, "--no-deps": "Leave the services that depend on them alone." },
      examples: ["db"],
      run: async (given, invocation: Invocation) =>
        (await lifecycle()).restart(invocation, given.words, {
          timeoutMs: readTimeoutMs(given),
          isAlone: given.flags["no-deps"],
        }),
    }),
    kill: command({
      ...SERVICES,
      summary: "Stop services without waiting for their clients.",
      options: {
        "-s, --signal <name>": "SIGKILL, SIGTERM, SIGINT or SIGQUIT. [default: SIGKILL]",
        "--remove-orphans": null,
      },
      examples: ["cache"],
      async run({ words, text }, invocation: Invocation) {
        const given = text.signal?.toUpperCase().replace(/^SIG/, "") ?? "KILL";
        const signal = readChoice("signal", given, ["KILL", "TERM", "INT", "QUIT", "9", "15"]);
        const isKill = signal === "KILL" || signal === "9";
        return (await lifecycle()).stop(invocation, words, isKill ? "kill" : undefined);
      },
    }),
    pause: command({
      ...SERVICES,
      summary: "Have servers answer no client, and keep their connections open.",
      examples: ["db"],
      run: async ({ words }, invocation: Invocation) =>
        (await lifecycle()).pause(invocation, words, true),
    }),
    unpause: command({
      ...SERVICES,
      summary: "Let paused servers answer again.",
      examples: ["db"],
      run: async ({ words }, invocation: Invocation) =>
        (await lifecycle()).pause(invocation, words, false),
    }),
    wait: command({
      summary: "Wait until services have ended, and exit with the code of one that has failed.",
      usage: "SERVICE...",
      words: [1, Infinity],
      options: { "--down-project": "Then stop and remove all services." },
      examples: ["seed"],
      run: async ({ words, flags }, invocation: Invocation) =>
        (await lifecycle()).wait(invocation, words, flags["down-project"]),
    }),
    rm: command({
      ...SERVICES,
      summary: "Remove stopped services, with the data that is in no volume.",
      options: {
        "-f, --force": "Do not ask first.",
        "-s, --stop": "Stop them if they run.",
        ...PURGE_OPTION,
        "-v, --volumes": null,
        "-a, --all": null,
      },
      examples: ["--stop --force db"],
      run: async ({ words, flags }, invocation: Invocation) =>
        (await lifecycle()).remove({ ...invocation, hasPurgeFlag: flags.purge }, words, {
          stops: flags.stop,
          confirm: async (names) =>
            flags.force || await askYesNo(`Going to remove ${names.join(", ")}. Are you sure?`),
        }),
    }),
    exec: command<Invocation, typeof EXEC_OPTIONS>({
      summary: "Run psql, redis-cli or a simple script in a running service.",
      usage: "SERVICE COMMAND...",
      options: EXEC_OPTIONS,
      isRaw: true,
      examples: ["db psql -U postgres", "cache redis-cli ping"],
      async run({ args }, invocation) {
        const given = readProgramArguments(EXEC_OPTIONS, args);
        return typeof given === "string" ? given : (await programs()).exec(invocation, given);
      },
    }),
    run: command<Invocation, typeof RUN_OPTIONS>({
      summary: "Run such a program beside the services, after starting those that it depends on.",
      usage: "SERVICE [COMMAND...]",
      options: RUN_OPTIONS,
      isRaw: true,
      examples: ["--rm seed", "--rm db psql -h db -U postgres"],
      async run({ args }, invocation) {
        const given = readProgramArguments(RUN_OPTIONS, args);
        if (typeof given === "string") return given;
        return (await programs()).run(invocation, given as Given<typeof EXEC_OPTIONS>, {
          entrypoint: given.text.entrypoint?.split(" ").filter(Boolean),
          mounts: given.lists.volume.map(readMount),
          withoutDependencies: given.flags["no-deps"],
        });
      },
    }),
    cp: command({
      summary: "Copy a file or a folder to or from a service.",
      usage: "[SERVICE:]SOURCE [SERVICE:]TARGET",
      words: [2, 2],
      options: { "-L, --follow-link": null, "-a, --archive": null, "--all": null },
      examples: ["seed.sql db:/tmp", "db:/tmp/items.csv ."],
      async run({ words: [source, target] }, invocation: Invocation) {
        const { copy }: typeof import("../compose/copy.ts") = await import(COPY.href);
        await copy(invocation, source!, target!);
      },
    }),
    ps: command({
      ...SERVICES,
      summary: "List the services that run.",
      options: {
        "-a, --all": "Also list those that are stopped.",
        "-q, --quiet": "Print only their ids.",
        "--services": "Print only their names.",
        "--status <state>...": "List only those that are running, paused, exited and so on.",
        "--format <format>": "table, json, or a template such as {{.State}}. [default: table]",
        "--json": "The same as --format json.",
        "--filter <status=state>": null,
        "--no-trunc": null,
        "--orphans": null,
      },
      examples: ["--all --format json"],
      async run({ words, flags, lists, text }, invocation: Invocation) {
        const states = [
          ...lists.status,
          ...text.filter ? [text.filter.replace(/^status=/, "")] : [],
        ];
        for (const state of states) readChoice("status", state, STATES);
        const format = flags.json ? "json" : text.format ?? "table";
        return (await show()).ps(invocation, words, {
          states: states.length > 0 || flags.all ? states : ["running", "paused", "restarting"],
          format: flags.quiet ? "ids" : flags.services ? "services" : format,
        });
      },
    }),
    fork: command({
      summary:
        "Start a copy of a server with its data, and print its URL. Compose has no such command.",
      usage: "SERVICE NAME",
      words: [2, 2],
      examples: ["db db-copy"],
      run: async ({ words: [service, name] }, invocation: Invocation) =>
        (await lifecycle()).fork(invocation, service!, name!),
    }),
    ls: command({
      summary: "List the projects that run, with the size of their data.",
      options: {
        "-a, --all": "Also list those that are stopped or down.",
        "-q, --quiet": "Print only their names.",
        "--format <format>": "table or json. [default: table]",
        "--json": "Print JSON, as --format json does.",
        "--filter <name=text>": "List only those whose name has this text.",
      },
      examples: ["--all"],
      async run({ flags, text }) {
        const format = readChoice("format", text.format, ["table", "json"]) ?? "table";
        const { name } = /^name=(?<name>.*)$/.exec(text.filter ?? "name=")?.groups ?? {};
        if (name === undefined) {
          throw new UsageError(`--filter needs name=TEXT, not "${text.filter}".`);
        }
        const { listProjects }: typeof import("../compose/inventory.ts") = await import(
          INVENTORY.href
        );
        await listProjects(flags.all, flags.quiet ? "names" : flags.json ? "json" : format, name);
      },
    }),
    logs: command({
      ...SERVICES,
      summary: "Print the output of services, or follow it.",
      options: {
        "-f, --follow": "Go on printing new lines.",
        "-n, --tail <number>": "The number of lines of each service. [default: all]",
        "--since <time>": "Only lines after this time, or of this duration: 42m.",
        "-t, --timestamps": "Print each line's time.",
        "--no-log-prefix": "Do not print the service's name.",
        "--no-color": null,
      },
      examples: ["--follow db"],
      run: async ({ words, flags, text }, invocation: Invocation) =>
        (await show()).logs(invocation, words, {
          tail: text.tail === "all" ? undefined : readNumber("tail", text.tail),
          sinceMs: readSince(text.since),
          until: flags.follow ? "last exit" : undefined,
        }, flags),
    }),
    port: command({
      summary: "Print the address at which a service's port is published.",
      usage: "SERVICE PORT",
      words: [2, 2],
      options: { "--protocol <name>": null, "--index <number>": null },
      examples: ["db 5432"],
      async run({ words: [service, port], text }, invocation: Invocation) {
        if ((text.protocol ?? "tcp") !== "tcp") throw new UsageError("All ports are of tcp.");
        return (await show()).port(invocation, service!, readPort("port", port)!);
      },
    }),
    config: command({
      ...SERVICES,
      summary: "Print the file with its variables, overrides and short forms resolved.",
      options: {
        "--format <format>": "yaml or json. [default: yaml]",
        "-q, --quiet": "Only check it.",
        "--no-interpolate": "Leave its variables as they are written.",
        "--services": "Print the names of its services.",
        "--volumes": "Print those of its volumes.",
        "--networks": "Print those of its networks.",
        "--profiles": "Print those of its profiles.",
        "--images": "Print those of its images.",
      },
      examples: ["--services"],
      async run({ words, flags, text }, invocation: Invocation) {
        const lists = ["services", "volumes", "networks", "profiles", "images"] as const;
        await (await show()).config(invocation, words, {
          list: lists.find((name) => flags[name]),
          format: readChoice("format", text.format, ["yaml", "json"]) ?? "yaml",
          isQuiet: flags.quiet,
          keepsVariables: flags["no-interpolate"],
        });
      },
    }),
    version: command({
      summary: "Print the version of Compose whose commands these are.",
      options: { "--short": "Print only the number.", "-f, --format <format>": "pretty or json." },
      isHidden: true,
      examples: ["--short"],
      run: ({ flags, text }) => printVersion(flags.short ? "short" : text.format),
    }),
    build: withoutEffect("Build nothing."),
    pull: withoutEffect("Pull nothing."),
  },
};

/** As in Compose, `--dry-run` may also stand after the command. */
function takeDryRun(
  { words, flags }: Given<typeof GLOBAL_OPTIONS>,
): { words: string[]; isDryRun: boolean } {
  if (WITHOUT_DRY_RUN.includes(words[0]!)) {
    if (flags["dry-run"]) throw new UsageError(`--dry-run is not supported for ${words[0]}.`);
    return { words, isDryRun: false };
  }

  const others = words.filter((word) => word !== "--dry-run");
  return { words: others, isDryRun: flags["dry-run"] || others.length < words.length };
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommand(() => {
    const given = readLeadingOptions(GLOBAL_OPTIONS, args);
    const isRead = typeof given === "object";
    const invocation: Invocation = {
      options: isRead ? readProjectOptions(given) : {},
      isShort: false,
      flags: isRead
        ? { compatibility: given.flags.compatibility, progress: given.text.progress }
        : {},
    };
    if (given === "help") return runCommands(COMMANDS, ["--help"], invocation);
    const isVersion = !isRead || given.flags["show-version"];
    if (isVersion) return runCommands(COMMANDS, ["version"], invocation);

    const { words, isDryRun } = takeDryRun(given);
    return runCommands(COMMANDS, words, { ...invocation, isDryRun });
  });
}

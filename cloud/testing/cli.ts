/** `groundwork run`: starts services, runs a command that uses them, and stops them. */
import { delimiter, resolve } from "node:path";
import { readChoice, readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command, type Given, type Options } from "../../_internal/cli/commands.ts";
import { formatTerms } from "../../_internal/cli/help.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { listenSockets } from "../../_internal/net/listen.ts";
import { isDeno } from "../../_internal/runtime.ts";
import type { Variables } from "../compose/addresses.ts";
import { actualPortOf, type ServerPorts } from "../compose/declared_ports.ts";
import type { TestPlan } from "../compose/for_tests.ts";
import { PROJECT_OPTIONS, readProjectOptions } from "../compose/options.ts";
import { exportTreatAs, TREAT_AS_OPTION } from "../compose/treat_as.ts";
import { addClientsToPath } from "../path_programs/clients_in_path.ts";
import { overridingNames } from "../host/variables.ts";
import type { ParallelOptions, ParallelRun } from "../parallel/parallel_run.ts";
import type { RunEvent } from "../parallel/preload/run_folder.ts";
import { PIPES_VARIABLE } from "../parallel/preload/variables.ts";
import { wordsOf } from "../services/catalog.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import {
  adviseChoice,
  adviseDocker,
  adviseNaming,
  adviseOwnServers,
  advisePreparation,
  adviseReal,
  lineOf,
  type RunArguments,
  runLineOf,
} from "./_advice.ts";
import { isInterruption, runChild } from "./_child.ts";
import type { Descriptor } from "../drivers/control.ts";
import { REAL_PATH_VARIABLE, wantsInstalled } from "../drivers/installed.ts";
import { waitForGuard } from "../drivers/remove_after_kill.ts";
import { SERVER_LOG_VARIABLE } from "../drivers/server_log.ts";
import { advisePermissions, onlyCompiles, planDeno } from "./_deno_plan.ts";
import { withDeclaredNames } from "./_declared_names.ts";
import { listDriverServices } from "./_drivers.ts";
import { ExitLog } from "./_exit_log.ts";
import { startDocker } from "./_docker.ts";
import { readServiceFlags, SERVICE_OPTIONS } from "./_flags.ts";
import { askForInstalled, chooseInstalled } from "./_installed.ts";
import { adviseLogins, hasFailedLogin } from "./_login_advice.ts";
import { createCommandTable, describeFollowed, describeSkipped, withPorts } from "./_lost_ports.ts";
import {
  findNetworkCommand,
  isInOwnNetwork,
  runInOwnNetwork,
  takeLeftPorts,
} from "./_own_network.ts";
import { PortRiskError } from "./_port_risk_error.ts";
import { adviseStarting } from "./_port_advice.ts";
import { RefusalLog } from "./_refusal_log.ts";
import { readTime } from "./_read_time.ts";
import { exportAllowedPorts, exportTestsReadEnv, guardPorts } from "./_real_servers.ts";
import type { RunTime } from "./_run_clock.ts";
import { testableNamed, testableServices } from "./start.ts";
import { startShared } from "./_shared_host.ts";
import type { Descriptors } from "./shared.ts";
import {
  findDeclared,
  findPreparation,
  listAddresses,
  listWanted,
  portsOf,
  readCompose,
  type Wanted,
  withOpenPorts,
} from "./_wanted.ts";

/** URLs, so that other runs load no preload and no HTTP server. */
const PARALLEL_RUN = new URL("../parallel/parallel_run.ts", import.meta.url);
const REUSE_CHECK = new URL("../parallel/reuse_check.ts", import.meta.url);
const WITHOUT_SOCKETS = new URL("../parallel/without_sockets.ts", import.meta.url);
const RUN_CLOCK = new URL("./_run_clock.ts", import.meta.url);
const MAX_WORKERS = 256;

/** One of the two runs of `--reuse-workers=check`. It gets its events when the command has ended. */
interface CheckRound {
  readonly options: Pick<ParallelOptions, "check" | "lastFiles">;
  events?: readonly RunEvent[];
}

/** One start of the services and the command. */
interface Attempt {
  readonly refusals: RefusalLog;
  /** Gets the sentences about what servers have refused, and set-ups have left undone. */
  readonly lastLines: string[];
  readonly leftPorts: readonly number[];
  readonly round: CheckRound | undefined;
}

function variablesOf({ name, testing }: ServiceDefinition): [name: string, variables: string] {
  const { env } = testing!.describe({ hostname: "", port: 0, address: "", settings: {} });
  return [name, Object.keys(env).join(", ")];
}

function readService(word: string): ServiceDefinition {
  if (/^\d+$/.test(word)) throw new UsageError(`For ${word} workers, write --parallel=${word}.`);
  try {
    return testableNamed(word);
  } catch (error) {
    const { message } = error as Error;
    throw new UsageError(message.endsWith("?") ? message : `${message} The command follows "--".`);
  }
}

function readMatrix({ lists }: Given): Variables {
  return Object.fromEntries((lists["matrix"] ?? []).map((pair) => {
    if (/^[^=]+=/.test(pair)) return pair.split(/=(.*)/s, 2);
    throw new UsageError(`--matrix needs KEY=VALUE, such as db=postgres, not "${pair}".`);
  }));
}

/** Returns the user's variables that win over those of the job and of the services. */
function readKept({ lists }: Given): Variables {
  return Object.fromEntries((lists["keep-env"] ?? []).map((name) => {
    const value = globalThis.process.env[name];
    if (value !== undefined) return [name, value];
    throw new UsageError(`--keep-env needs the name of a variable that is set, not "${name}".`);
  }));
}

/** Names the user's variables that get other values. Those may be secrets, so it shows none. */
function describeReplaced(variables: Variables, kept: Variables): string[] {
  const names = Object.keys(variables).filter((name) =>
    !(name in kept) && (globalThis.process.env[name] ?? variables[name]) !== variables[name]
  );
  if (names.length === 0) return [];

  const options = names.map((name) => `--keep-env ${name}`).join(" ");
  return [`replacing your own ${names.join(", ")}; to prevent that, add ${options}`];
}

/** Keeps those of the user's variables from the command that clients would prefer to ours. */
function removeOverriding(variables: Variables, kept: Variables): void {
  for (const name of overridingNames(variables).filter((name) => !(name in kept))) {
    console.error(`leaving out your own ${name}; to prevent that, add --keep-env ${name}`);
    delete globalThis.process.env[name];
  }
}

/** Returns the ports of a file's servers by their names: those that they have, or else ask for. */
function portsByService(
  wanted: readonly Wanted[],
  running?: Descriptors,
): Map<string, ServerPorts> {
  return new Map(wanted.map((one) => [one.server?.service ?? one.key, portsOf(one, running)]));
}

/**
 * Any option that names a project implies `--compose`, and the words are then services of the file.
 * A command line that names no service gets those that the project declares.
 */
async function planOf(
  given: Given,
  services: readonly string[],
  args: RunArguments,
): Promise<TestPlan | undefined> {
  const project = readProjectOptions(given);
  const [jobName, allowShell] = [given.text["job"], given.flags["allow-shell"]!];
  const isCompose = given.flags["compose"] || Object.keys(project).length > 0;
  const matrix = readMatrix(given);
  const isJob = jobName !== undefined || Object.keys(matrix).length > 0;
  if (isJob && (isCompose || services.length > 0)) {
    const option = jobName === undefined ? "--matrix" : "--job";
    throw new UsageError(`${option} takes the services from that job, so name no others.`);
  }

  if (isCompose) return await readCompose({ ...project, services, allowShell });
  const isOpen = services.length === 0 && (isJob || !given.flags["docker"]);
  if (!isOpen || args.child.length === 0) return undefined;

  // Tests that start their own containers need --docker, whichever drivers they have.
  const hasFallback = () => listDriverServices().length > 0 && adviseDocker(args).length === 0;
  return await findDeclared(lineOf(args.child), { jobName, matrix, allowShell, hasFallback });
}

/** Returns the kinds of services to start. A plan without servers leaves that to the project's drivers. */
function chooseKinds(plan: TestPlan | undefined, named: readonly string[]): readonly string[] {
  if (plan === undefined) return named;
  if (plan.servers.length > 0) return plan.servers.map(({ kind }) => kind);

  const kinds = listDriverServices();
  console.error(`Using ${kinds.join(", ")}, for which the project has drivers.`);
  return kinds;
}

function readParallel({ flags, text, lists }: Given): ParallelOptions | undefined {
  const isolate = readChoice("isolate", text["isolate"], ["worker", "file"]);
  const workers = readNumber("parallel", text["parallel"], 1, MAX_WORKERS);
  if (isolate !== undefined && !flags["parallel"]) {
    throw new UsageError("--isolate needs --parallel.");
  }
  const reuseWorkers = flags["reuse-workers"];
  if (reuseWorkers && !flags["parallel"]) throw new UsageError("--reuse-workers needs --parallel.");
  const mode = text["reuse-workers"];
  if (mode !== undefined && mode !== "check") {
    throw new UsageError(`--reuse-workers takes no value or "check", not "${mode}".`);
  }

  const fresh = lists["fresh"] ?? [];
  if (fresh.length > 0 && !reuseWorkers) throw new UsageError("--fresh needs --reuse-workers.");
  return flags["parallel"] ? { workers, isolate, reuseWorkers, fresh } : undefined;
}

/** Puts `--real` and `--real-path` into their variables, which also reach Docker's commands and global set-ups. */
function exportReal({ flags, text, lists }: Given): void {
  const versions = text["real"];
  if (versions !== undefined && versions !== "any") {
    throw new UsageError(`--real takes no value or "any", not "${versions}".`);
  }
  if (flags["real"]) askForInstalled(versions ?? true);

  const folders = lists["real-path"] ?? [];
  if (folders.length === 0) return;
  if (!wantsInstalled()) throw new UsageError("--real-path needs --real.");
  globalThis.process.env[REAL_PATH_VARIABLE] = folders.map((path) => resolve(path)).join(delimiter);
}

function readRunTime({ flags, text }: Given): RunTime | undefined {
  const [time, isFrozen = false] = [text["time"], flags["freeze-time"]];
  if (time === undefined && !isFrozen) return undefined;
  if (wantsInstalled()) {
    throw new UsageError("--time and --freeze-time cannot set the clocks of --real's servers.");
  }
  if (flags["docker"]) {
    throw new UsageError(
      "--time and --freeze-time cannot set the clocks of --docker's containers.",
    );
  }

  try {
    return { timeMs: time === undefined || time === "now" ? undefined : readTime(time), isFrozen };
  } catch (error) {
    throw new UsageError(`${(error as Error).message}.`);
  }
}

/** Sets the clocks. Each worker of a parallel run has its own, so that gets no URL for them. */
async function startClock(time: RunTime, servers: Descriptor[], isParallel: boolean) {
  const { serveClock, setStartTime }: typeof import("./_run_clock.ts") = await import(
    RUN_CLOCK.href
  );
  await setStartTime(servers, time);
  return isParallel ? undefined : serveClock(servers);
}

async function startParallel(options: ParallelOptions): Promise<ParallelRun> {
  return new (await import(PARALLEL_RUN.href)).ParallelRun(options).takeProcess();
}

function serialCommandOf(own: readonly string[], child: readonly string[]): string {
  const kept = own.filter((arg, index) =>
    !/^--(?:parallel|isolate|reuse-workers|fresh)(?:=|$)/.test(arg) &&
    !/^--(?:isolate|fresh)$/.test(own[index - 1] ?? "")
  );
  return runLineOf({ own: kept, child }) ?? "leave out --parallel";
}

/** Returns the ways in which a failed run has differed from the project's own. */
async function adviseAfterFailure(
  plan: TestPlan | undefined,
  running: ReadonlyMap<string, ServerPorts>,
  args: RunArguments,
): Promise<string[]> {
  // A job that runs the command has the services that it needs.
  const docker = plan?.preparation?.hasCommand ? [] : adviseDocker(args);
  const preparation = plan?.preparation ?? await findPreparation(lineOf(args.child));
  if (preparation === undefined) return docker;

  const lostPorts = (plan?.ports ?? []).filter((port) =>
    actualPortOf(port, running) !== port.expected
  )
    .flatMap(({ expected }) => expected ?? []);
  return [...advisePreparation(preparation, args, lostPorts), ...docker];
}

/** Tells whether a sandbox refuses even a free port of the loopback address. */
async function isListeningRefused(): Promise<boolean> {
  try {
    await (await listenSockets({}, (socket) => socket.destroy())).close();
    return false;
  } catch (error) {
    return /^(?:EPERM|EACCES)$/.test((error as { cause?: { code?: string } }).cause?.code ?? "");
  }
}

async function runWithoutSockets(needsDocker: boolean): Promise<number> {
  const flag = needsDocker ? "--docker" : wantsInstalled() && "--real";
  if (flag || isDeno()) {
    const remedy = flag ? `without ${flag}` : "on Node.js";
    throw new Error(
      `This sandbox refuses to listen on a port. Services can use pipes, but only ${remedy}.`,
    );
  }
  const { runOverPipes }: typeof import("../parallel/without_sockets.ts") = await import(
    WITHOUT_SOCKETS.href
  );
  return await runOverPipes((argv, env) => runChild(argv, env, undefined));
}

async function run(given: Given): Promise<number> {
  const runAgain = (argv: readonly string[], env: Record<string, string>) =>
    runChild(argv, env, undefined);
  if (isInOwnNetwork()) return await runHere(given, takeLeftPorts());
  if (given.flags["own-network"]) return await runInOwnNetwork(runAgain);

  try {
    return await runHere(given, []);
  } catch (error) {
    const move = error instanceof PortRiskError ? error.move : undefined;
    const command = move && findNetworkCommand(move.sockets);
    if (move === undefined || command === undefined) throw error;

    console.error(
      `groundwork: Another program has port ${move.ports.join(" and ")}, and ${move.reason}. ` +
        "Running the command in a network of its own, which has no internet.",
    );
    return await runInOwnNetwork(runAgain, command, move.ports);
  }
}

/** @param leftPorts The taken ports from which the run has moved to this network. */
async function runHere(given: Given, leftPorts: readonly number[]): Promise<number> {
  using _exits = new ExitLog();
  if (given.flags["server-log"]) globalThis.process.env[SERVER_LOG_VARIABLE] = "1";
  if (given.text["reuse-workers"] !== "check") return await runOnce(given, leftPorts);

  const { checkReuse }: typeof import("../parallel/reuse_check.ts") = await import(
    REUSE_CHECK.href
  );
  return await checkReuse(async (options) => {
    const round: CheckRound = { options };
    const code = await runOnce(given, leftPorts, round);
    return { code, events: isInterruption(code) ? undefined : round.events };
  });
}

/** Runs the command. After a failure, its last lines say if one of our servers may be the cause. */
async function runOnce(
  given: Given,
  leftPorts: readonly number[],
  round?: CheckRound,
): Promise<number> {
  const { args } = given;
  const own = args.includes("--") ? args.slice(0, args.indexOf("--")) : args;
  const runArguments = { own, child: args.slice(own.length + 1) };
  using refusals = new RefusalLog();
  const explain = () => refusals.explain(adviseReal(runArguments));

  const lastLines: string[] = [];
  const code = await runServices(given, runArguments, { refusals, lastLines, leftPorts, round })
    .catch((error) => {
      // A setting, an init script or a migration may have been refused.
      if (error instanceof Error) error.message = [error.message, ...explain()].join("\n");
      throw error;
    });
  for (const line of lastLines) console.error(line);
  return code;
}

async function runServices(
  given: Given,
  { own, child }: RunArguments,
  { refusals, lastLines, leftPorts, round }: Attempt,
): Promise<number> {
  const { words } = given;
  const named = words.slice(0, words.length - child.length);
  exportTreatAs(given.lists["treat-as"] ?? []);
  exportAllowedPorts(given.lists["allow-port"] ?? []);
  if (given.flags["tests-read-env"]) exportTestsReadEnv();
  exportReal(given);
  const kept = readKept(given);
  using plan = await planOf(given, named, { own, child }).catch(async (error) => {
    // The file may be meant for deployment, while the tests start their own containers.
    const isOfFile = error instanceof Error && !(error instanceof UsageError);
    const isChosen = given.flags["compose"] || given.text["job"] !== undefined ||
      Object.keys(readProjectOptions(given)).length > 0;
    if (isOfFile) {
      error.message = [error.message, ...adviseChoice(error, { own, child })].join("\n");
    }
    if (isOfFile && !isChosen) {
      error.message = [
        error.message,
        ...given.lists["matrix"]?.length ? [] : await adviseNaming(error, { own, child }),
        ...adviseDocker({ own, child }),
      ].join("\n");
    }
    throw error;
  });
  const kinds = chooseKinds(plan, named);
  const needsDocker = given.flags["docker"];
  const settings = readServiceFlags(given, kinds.map(readService));
  const roles = given.lists["postgres-role"] ?? [];
  if (roles.length > 0 && !kinds.some((kind) => readService(kind).name === "postgres")) {
    throw new UsageError("--postgres-role needs the service postgres.");
  }
  if (!child[0]) throw new UsageError('A command is missing after "--".');
  if (kinds.length === 0 && !needsDocker) {
    // Such tests would start containers in the machine's own Docker.
    const [advice] = adviseDocker({ own, child });
    if (advice) {
      throw new UsageError(`A service is missing.\n${advice}\nOtherwise, name the services.`);
    }
    console.error("The project declares no services, so none is started.");
  }
  const parallelOptions = readParallel(given);
  const time = readRunTime(given);
  if (await isListeningRefused()) return await runWithoutSockets(needsDocker!);
  const wanted = await chooseInstalled(listWanted(settings, plan?.servers), needsDocker!)
    .catch((error) => {
      error.message = [error.message, ...adviseOwnServers({ own, child })].join("\n");
      throw error;
    });
  for (const line of plan?.omissions ?? []) console.error(line);

  const planned = plan?.variablesFor?.(portsByService(wanted)) ?? {};
  const owner = plan?.preparation ? "the job" : "the dev container";
  const choice = { own, child, named, kinds: wanted.map(({ definition }) => definition.name) };
  const lost = await guardPorts({
    wanted,
    declared: plan?.ports,
    overriding: { [owner]: planned, "your environment": kept },
    command: lineOf(child),
    args: choice,
    hasOwnClients: given.flags["own-clients"],
    hasDocker: needsDocker,
    needsDocker: needsDocker && plan === undefined,
  });
  for (const line of [...describeReplaced(planned, kept), ...lost.notes]) {
    console.error(line);
  }

  const deno = parallelOptions &&
    await planDeno({ own, child }, parallelOptions.isolate === "file");
  using table = await createCommandTable(lost);
  using parallel = parallelOptions &&
    await startParallel({ ...parallelOptions, ...round?.options, detours: table?.path });
  await using docker = needsDocker ? await startDocker(parallel?.settings) : undefined;
  const opened = lost.detours.filter(({ from, isFree }) =>
    isFree &&
    (given.flags["own-network"] || leftPorts.length > 0 || plan?.furtherPorts.includes(from))
  );
  const published = withDeclaredNames(wanted, { ...planned, ...kept }, lineOf(child), roles)
    .map((service) => withOpenPorts(service, opened));
  const services = await startShared(published, plan?.others, parallel?.settings);
  lastLines.push(...plan?.missing ?? [], ...services.missing ?? []);
  try {
    await using clock = time &&
      await startClock(time, Object.values(services.servers), parallel !== undefined);
    const running = portsByService(wanted, services.servers);
    const detours = withPorts(lost.detours, services.servers);
    table?.set(lost, detours);
    const variables = {
      ...services.env,
      ...plan?.variablesFor?.(running),
      ...kept,
      ...docker?.env,
    };
    table?.keepVariables(variables);
    removeOverriding(services.env, kept);
    using clients = addClientsToPath(
      docker?.env["PATH"] ?? globalThis.process.env["PATH"],
      {
        services: listAddresses(wanted, services.servers),
        runFolder: parallel?.settings.folder,
        detours,
      },
      docker?.folder,
      lost.ownClients,
    );
    const env = {
      ...variables,
      ...lost.env,
      ...clients.env,
      ...clock && { GROUNDWORK_CLOCK_URL: clock.url },
    };
    const preload = (parallel ?? table)?.preload;
    preload?.tellDeno({ clients: clients.scripts });
    const wholeEnv = { ...globalThis.process.env, ...env };
    const argv = preload?.commandFor(deno?.child ?? child, wholeEnv) ?? child;
    parallel?.warnOfUnforked(lineOf(child));
    await using _relay = await parallel?.serveDeno(deno!, detours);
    const loading = preload?.variablesFor(wholeEnv, argv);
    const sparesDeno = detours.every(({ isFree }) => isFree) && onlyCompiles(child);
    const code = await runChild(argv, {
      ...env,
      ...loading && sparesDeno ? preload!.hideFromDeno(loading) : loading,
      ...parallel && { DENO_JOBS: String(deno!.isSerial ? 1 : parallel.settings.workers) },
    }, docker);

    const [program] = table?.listRefusedPrograms() ?? [];
    if (program !== undefined && !isInterruption(code)) throw lost.stopFor(program);

    const hasFailed = code !== 0 && !isInterruption(code);
    const unanswered = [...lost.closed, ...lost.vacant].filter(({ port }) =>
      hasFailed && table?.wasDialled(port)
    );
    const hasKnownCause = refusals.hasKnownCause() || unanswered.length > 0;
    const ending = {
      hasFailed,
      hasKnownCause: hasKnownCause || hasFailedLogin(refusals.notes()),
      wasInterrupted: isInterruption(code),
      serialCommand: serialCommandOf(own, child),
    };
    if (hasFailed && !hasKnownCause) {
      for (const line of await adviseAfterFailure(plan, running, { own, child })) {
        console.error(line);
      }
      for (const port of table?.followedFreePorts() ?? []) console.error(describeFollowed(port));
      const ports = Object.values(services.servers).map(({ port }) => port);
      for (const line of advisePermissions({ own, child }, ports)) console.error(line);
      const canBeReal = !wantsInstalled() && !time && !globalThis.process.env[PIPES_VARIABLE];
      lastLines.unshift(
        ...adviseLogins(refusals.notes(), published),
        ...refusals.explain(adviseReal({ own, child })),
        ...canBeReal ? refusals.offerReal("add --real") : [],
      );
    }
    const unserved = [
      ...lost.closed,
      ...lost.vacant.filter(({ port }) => leftPorts.includes(port)),
    ];
    const suspects = unserved.filter(({ port, isPresumed }) =>
      table?.wasDialled(port) || hasFailed && !isPresumed
    );
    lastLines.push(
      ...adviseStarting(choice, unanswered.length > 0 ? unanswered : suspects),
      ...unanswered.filter(({ isSkipped }) => isSkipped).map((known) =>
        describeSkipped(known, plan!.skipped)
      ),
    );
    for (const line of parallel?.summarize(ending) ?? []) console.error(line);
    if (round !== undefined) round.events = parallel!.events();
    return parallel?.exitCodeAfter(code) ?? code;
  } finally {
    await services.stop();
  }
}

/** @ignore */
export const COMMANDS: Command<void> = command<void, Options>({
  name: "run",
  summary: "Run a command with fresh services, which keep their data in memory.",
  usage: "[SERVICE...] -- COMMAND [ARGUMENT...]",
  words: [0, Infinity],
  choices: testableServices().flatMap(wordsOf),
  options: {
    "--compose": "Start the services of a Compose file; SERVICE is then a name in that file.",
    "--job <name>": "Without SERVICE: start the services of this job of a CI workflow.",
    "--matrix <key=value>...":
      "Without SERVICE: use a matrix entry of the job that has this value.",
    "--keep-env <name>...":
      "Keep your value of this variable, in place of the job's or a service's.",
    "--allow-port <port>...": "Let the tests reach another program that has a service's port.",
    "--own-clients": "Prefer our psql, pg_dump and redis-cli, which are redirected like Node.js.",
    "--tests-read-env":
      "Run beside your own servers, since the tests take their addresses from our variables.",
    "--own-network":
      "On Linux: run in a network of its own, without the internet, on the services' usual ports.",
    "--docker": "Stand in for Docker: docker, docker compose and Testcontainers use our servers.",
    "--parallel[=N]": "Run test files in N workers (one for each core), each with its own forks.",
    "--isolate <unit>":
      "With --parallel: give new forks to each worker (the default) or each file.",
    "--reuse-workers[=check]":
      "With --parallel: keep Vitest's workers and their packages from file to file; with check, " +
      "run with and without that, and list the tests whose results differ.",
    "--fresh <pattern>...":
      "With --reuse-workers: give a new process to each test file whose path contains this.",
    "--real[=any]":
      "Run the installed PostgreSQL and Redis in place of ours; with any, in whichever version.",
    "--real-path <folder>...": "With --real: take the programs from this folder.",
    "--server-log": "Print the log of each server and fork during the run.",
    "--time <time>":
      "Set the servers' clocks to an ISO 8601 time or now, and GROUNDWORK_CLOCK_URL.",
    "--freeze-time": "Stop the servers' clocks, at --time or at the present.",
    ...TREAT_AS_OPTION,
    ...PROJECT_OPTIONS,
    "--postgres-role <name>...": "postgres: Create this further superuser at its first login.",
    ...SERVICE_OPTIONS,
  },
  details: `${
    formatTerms(
      "Services, and the environment variables that the command gets",
      testableServices().map(variablesOf),
    )
  }

Without SERVICE, it starts the services of the project's CI job, Compose file or dev container,
or else those for which package.json or deno.json has drivers, if any.
The command's PATH ends with psql, pg_dump, redis-cli and their kin, for machines that lack them.
An option without the name of a service, such as --password, applies to all named services that have it.

Signals are passed on to the command. The exit code is the command's; 128 plus the number of a
signal that ended it; 127 if it is not found; 126 if it cannot be run. Needs all permissions (-A).`,
  examples: [
    "--parallel -- deno test -A",
    "--parallel -- npm test",
    "--parallel --reuse-workers -- npm test",
    "--parallel --reuse-workers=check -- npm test",
    "--real --parallel -- npm test",
    "--matrix db=postgres -- npm test",
    "--compose -- npm test",
    "--docker -- npm test",
    "postgres redis -- npm test",
    "postgres --postgres-port 5432 -- npm test",
    "postgres --migrations db/migrations -- npm run dev",
  ],
  run: (given) => run(given).finally(waitForGuard),
});

/** Runs the command line, and returns its exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommands(COMMANDS, args, undefined);
}

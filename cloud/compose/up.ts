/** `up`: gives each wanted service a container that matches the file, and starts it. */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix } from "node:path";
import { readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import type { Given } from "../../_internal/cli/commands.ts";
import { formatTable } from "../../_internal/cli/table.ts";
import { timeoutSignal } from "../../_internal/time.ts";
import { isFolder } from "../compose_file/files.ts";
import type { ContainerSpec, Storage } from "../host/container_spec.ts";
import type {
  Caller,
  ContainerView,
  ProjectOperations,
  UpRequest,
} from "../host/project_operations.ts";
import { BindPlaces, OWN_FOLDER } from "../host/bind_places.ts";
import { storagesOf } from "../host/data_store.ts";
import { withDiskAdvice } from "../host/disk_advice.ts";
import { warnOfPiledForks } from "../host/forks.ts";
import { withOtherPorts } from "../host/open_ports.ts";
import { noteOrigin } from "../host/project_index.ts";
import type { ServeEngine } from "../host/project_stack.ts";
import { tryExpire } from "../stack/bin.ts";
import { warnOfFullBin } from "../stack/bin_room.ts";
import { shellWord } from "../stack/program.ts";
import { refuseConflicts } from "./_conflicts.ts";
import { commandFor, wordsFor } from "./folders.ts";
import { forksAmong } from "./fork_names.ts";
import { removeOrphans } from "./lifecycle.ts";
import type { UP_OPTIONS } from "./options.ts";
import {
  describeOmissions,
  type PlanOptions,
  readPlan,
  type SelectOptions,
  selectServices,
} from "./plan.ts";
import type { Plan } from "./planned.ts";
import {
  callerOf,
  type Invocation,
  openTarget,
  printLastLines,
  type Target,
  withHost,
} from "./session.ts";
import { linePrinter } from "./show.ts";
import { prepareStore, warnOfHiddenData } from "./store.ts";
import { checkoutOf, findStrangers } from "./strangers.ts";
import { readTreatAs } from "./treat_as.ts";
import { readDevSetUp } from "./workflows/dev_container.ts";

type UpGiven = Given<typeof UP_OPTIONS>;

/** The console, as `groundwork up` asks for it. */
export interface ConsoleChoice {
  readonly isWanted: boolean;
  readonly password: string | undefined;
}

const NEVER = new AbortController().signal;

/** Reads some services, and those that they depend on. Without names it reads all. */
export async function planServices(
  target: Target,
  options: SelectOptions & Pick<PlanOptions, "mayBeSkipped">,
): Promise<{ plan: Plan; specs: ContainerSpec[] }> {
  const { project, name, folder, treatAs, behaviour, isDryRun } = target;
  // A plan writes out the file's `configs`, which running containers have mounted.
  const scratch = isDryRun ? mkdtempSync(join(tmpdir(), "groundwork-dry-")) : join(folder, "files");
  using cleanUp = new DisposableStack();
  if (isDryRun) cleanUp.defer(() => rmSync(scratch, { recursive: true, force: true }));

  const plan = await withDiskAdvice(folder, () => {
    if (!isDryRun) prepareStore(target);
    const set = selectServices(project, { ...target.options, ...options });
    // A service's ports are reserved whether it starts now or not.
    const ports = set.services.flatMap((service) => service.ports());
    return readPlan(set, {
      ...options,
      treatAs,
      project: name,
      separator: behaviour.separator,
      reservedPorts: ports.flatMap(({ published }) => published ?? []),
      scratch,
      checkServer: (server, { servers }) => refuseConflicts(target, server, servers),
    });
  });
  return { plan, specs: [...plan.servers, ...plan.jobs].map(({ spec }) => spec) };
}

/** Returns the request that starts some containers as a plain `up` does. */
export function plainUp(target: Target, specs: readonly ContainerSpec[]): UpRequest {
  return {
    project: target.name,
    paths: target.project.paths,
    checkout: checkoutOf(target),
    command: target.command,
    specs,
    forced: [],
    recreatesFor: target.isShort ? "files" : "keys",
    renewsData: false,
    starts: true,
    isStrict: false,
    checksHealth: !target.isShort,
  };
}

/** Returns the services that `--scale` leaves out. */
function readScale(
  { graph }: Target,
  values: readonly string[],
  specs: readonly ContainerSpec[],
): string[] {
  return values.flatMap((value) => {
    const { name, count } = /^(?<name>[^=]+)=(?<count>\d+)$/.exec(value)?.groups ?? {};
    if (name === undefined) throw new UsageError(`--scale needs SERVICE=COUNT, not "${value}".`);
    graph.fieldOf(name);
    if (Number(count) > 1 && specs.some(({ service }) => service === name)) {
      throw new UsageError(`--scale ${value} is not supported: a service has one container.`);
    }
    return Number(count) === 0 ? [name] : [];
  });
}

function requestOf(
  target: Target,
  { words, flags, lists }: UpGiven,
  all: ContainerSpec[],
): UpRequest {
  if (flags["no-recreate"] && (flags["force-recreate"] || flags["always-recreate-deps"])) {
    throw new UsageError("--no-recreate excludes --force-recreate and --always-recreate-deps.");
  }
  const leftOut = readScale(target, lists.scale, all);
  const specs = all.filter(({ service }) => !leftOut.includes(service!));
  const isForced = (service: string): boolean =>
    words.length === 0 || words.includes(service)
      ? flags["force-recreate"] || flags["renew-anon-volumes"]
      : flags["always-recreate-deps"];

  return {
    ...plainUp(target, specs),
    ...flags["no-recreate"] && { recreatesFor: "nothing" },
    forced: flags["no-recreate"] ? [] : specs.map(({ service }) => service!).filter(isForced),
    renewsData: flags["renew-anon-volumes"],
    starts: !flags["no-start"],
    isStrict: flags.wait,
  };
}

/** Without this check, a command that waits for an application's container would never end. */
function checkExit({ flags, text }: UpGiven, { jobs, skipped }: Plan): void {
  const from = text["exit-code-from"];
  const aborts = flags["abort-on-container-exit"] || flags["abort-on-container-failure"];
  if (
    flags["abort-on-container-failure"] &&
    (flags.detach || flags.wait || flags["abort-on-container-exit"])
  ) {
    throw new UsageError(
      "--abort-on-container-failure excludes --detach, --wait and --abort-on-container-exit.",
    );
  }

  const isRun = from === undefined
    ? !aborts || skipped.length === 0 || jobs.length > 0
    : jobs.some(({ name }) => name === from);
  if (isRun) return;
  throw new Error(
    `Cannot wait for ${
      from ?? "a container"
    } to exit: only servers and set-up containers run here. ` +
      "Start them with --detach, and run its command on this machine",
  );
}

/** Returns the command that runs the services for which we have no server, and not their dependencies. */
function adviseDocker({ options }: Target, { foreign }: Plan): string[] {
  if (foreign.length === 0) return [];
  const words = ["docker", "compose", ...wordsFor(options), "up", "--no-deps", ...foreign];
  return [`Docker can run the rest: ${words.map(shellWord).join(" ")}`];
}

/** Says which port a server has whose main port is not published. */
function describePort(view: ContainerView | undefined): string[] {
  const url = view?.endpoints[0]?.url;
  if (url === undefined) return [];

  const { service, server } = view!.spec;
  const usual = server!.targets[server!.mainPort];
  const subject = `${service} does not publish its port ${usual}`;
  return [
    new RegExp(`:${usual}\\b`).test(url)
      ? `${subject}, but has it here too`
      : `${subject}, and has another here since that one was not free`,
  ];
}

/** A mounted `dump.rdb` needs no explanation. */
function describeBind(service: string, storage: Storage, binds: BindPlaces): string[] {
  if (existsSync(storage.path!) && !isFolder(storage.path!)) return [];
  const obstacle = binds.whyApart(storage);
  return [
    obstacle === undefined
      ? `${service} has its data in ${posix.join(storage.name, OWN_FOLDER)}`
      : `${service} has its data apart from ${storage.name}, since ${obstacle}`,
  ];
}

/** Warns of each server whose data is in no volume, though it has a named one that seems meant for it. */
function describeMissedPaths(specs: readonly ContainerSpec[]): string[] {
  return specs.flatMap(({ service, server, volumes = [] }) => {
    if (server?.storage.type !== "anonymous" || server.dataPath === undefined) return [];
    // One that other services mount too is for sockets, certificates or backups.
    const ofOthers = specs.filter((other) => other.service !== service).flatMap(storagesOf);
    const missed = volumes.find(({ storage, isReadOnly }) =>
      !isReadOnly && !ofOthers.some(({ type, name }) => type === "volume" && name === storage.name)
    );
    if (missed === undefined || server.joins !== undefined) return [];

    return `Warning: ${service} mounts the volume ${missed.storage.name} at ${missed.target}, but ` +
      `keeps its data in ${server.dataPath}. That data is in no volume, so down removes it`;
  });
}

/** Names the other checkouts whose data this one gets: a related one once, and an unrelated one each time. */
async function noteSharing(target: Target, specs: readonly ContainerSpec[]): Promise<void> {
  const { name, folder, project } = target;
  const mounts = specs.flatMap((spec) =>
    storagesOf(spec).map((storage) => ({ service: spec.service!, storage }))
  );
  const { folders: strangers } = findStrangers(
    target,
    mounts.filter(({ storage }) => !storage.isGlobal),
  );
  const others = await withDiskAdvice(folder, () => noteOrigin(folder, project.paths));

  for (const other of new Set([...others, ...strangers.filter((path) => isFolder(path))])) {
    const advice = strangers.includes(other)
      ? '. To keep them apart, give this one a "name" in its file'
      : "";
    console.error(
      `The project ${name} has also been started from ${other}, and shares its data${advice}`,
    );
  }
}

/** Returns the table of all servers that run, and what their user should know. */
function report(
  target: Target,
  plan: Plan,
  views: readonly ContainerView[],
  consoleUrl: string | undefined,
  isVerbose: boolean,
): string {
  const rows = views.flatMap(({ spec, state, endpoints: [main, ...others] }) => {
    if (state !== "running" || spec.server === undefined) return [];
    const address = main?.url ?? `in the cluster of ${spec.server.joins}`;
    return [
      [spec.service, spec.compose?.reference ?? "(fork)", address],
      ...others.map(({ label, url }) => ["", label, url]),
    ];
  });
  const binds = new BindPlaces(dirname(target.folder), false);
  const notes = plan.servers.flatMap(({ name, port, spec: { server: { storage, joins } } }) => [
    ...port === undefined ? describePort(views.find(({ spec }) => spec.service === name)) : [],
    ...storage.type === "bind" && joins === undefined ? describeBind(name, storage, binds) : [],
  ]);
  const table = formatTable([...rows, ...consoleUrl ? [["console", "", consoleUrl]] : []]);
  const omissions = [...describeOmissions(plan, isVerbose), ...adviseDocker(target, plan)];
  return [table, ...omissions, ...notes].filter(Boolean).join("\n");
}

/** Stops the servers of wanted services that are now skipped. Compose leaves orphans running; the short form does not. */
async function stopOutdated(
  { name: project, graph, isShort, behaviour }: Target,
  named: readonly string[],
  specs: readonly ContainerSpec[],
  operations: ProjectOperations,
  caller: Caller,
): Promise<void> {
  const running = (await operations.list({ project }, caller))
    .filter(({ state }) => state === "running").map(({ spec }) => spec.service!);
  const orphans = running.filter((name) =>
    !graph.names.includes(name) && !behaviour.ignoresOrphans
  );
  const skipped = graph.select(named)
    .filter((name) => running.includes(name) && !specs.some(({ service }) => service === name));

  if (orphans.length > 0) {
    const fate = isShort ? "stopping them" : "they keep running";
    console.error(
      `The file no longer has ${orphans.join(", ")}: ${fate}. --remove-orphans removes them`,
    );
  }
  const services = [...skipped, ...isShort ? orphans : []];
  if (services.length > 0) await operations.stop({ project, services }, caller);
}

/** Waits until the services end or the user ends them, and returns the exit code. */
async function attach(
  target: Target,
  given: UpGiven,
  services: readonly string[],
  operations: ProjectOperations,
  signal: AbortSignal,
): Promise<number> {
  const { name: project, isShort, graph } = target;
  const from = given.text["exit-code-from"];
  const endsAtFailure = given.flags["abort-on-container-failure"];
  const endsEarly = from !== undefined || given.flags["abort-on-container-exit"] || endsAtFailure;
  const show = isShort ? undefined : linePrinter(services, given.flags);
  // The short form is the project's stack, to which other commands may add services.
  const followed = isShort && !endsEarly ? graph.names : services;
  const until = endsAtFailure ? "first failure" : endsEarly ? "first exit" : "last exit";
  const first = await operations.logs(
    { project, services: followed, until },
    callerOf(target, signal, show),
  );

  const caller = callerOf(target, NEVER);
  if (!isShort) await operations.stop({ project, services }, caller);
  if (!endsEarly) return 0;
  const views = await operations.list({ project }, caller);
  return views.find(({ spec }) => spec.service === (from ?? first))?.exitCode ?? 0;
}

/** Chooses the services that a dev container starts beside itself, as `run` does, and says so. */
function selectForDevContainer({ project, options }: Target): Parameters<typeof planServices>[1] {
  if (project.devContainer === undefined) return {};
  console.error(`Using the services of the dev container in ${project.devContainer.file}.`);
  const { services } = readDevSetUp(project.devContainer, project, options.profiles);
  return { services, withoutDependencies: true, mayBeSkipped: true };
}

/** Runs `up`, and returns the exit code. */
export async function up(
  invocation: Invocation,
  typed: UpGiven,
  serveEngine: ServeEngine,
  consoleChoice?: ConsoleChoice,
): Promise<number> {
  const { flags } = typed;
  const waitSeconds = readNumber("wait-timeout", typed.text["wait-timeout"]) || Infinity;
  const treatAs = readTreatAs(typed.lists["treat-as"]);
  const opened = openTarget({ ...invocation, title: "up", hasPurgeFlag: flags.purge }, true);
  const target = { ...opened, treatAs, up: { serveEngine } };

  // A fork starts with its original.
  const forks = forksAmong(target, typed.words);
  const words = typed.words.map((word) => forks.get(word) ?? word);
  const given = { ...typed, words };
  const { name: project, folder, options, isShort, behaviour } = target;
  const removesOrphans = flags["remove-orphans"] || behaviour.removesOrphans;
  if (removesOrphans && behaviour.ignoresOrphans) {
    throw new UsageError("COMPOSE_IGNORE_ORPHANS excludes --remove-orphans.");
  }

  if (!target.isDryRun) {
    tryExpire(dirname(folder), console.error);
    warnOfFullBin(dirname(folder), console.error);
    warnOfPiledForks(dirname(folder), target.name, console.error);
  }
  const { plan, specs } = await planServices(target, {
    services: words,
    withoutDependencies: flags["no-deps"],
    allowShell: flags["allow-shell"],
    ...words.length === 0 && selectForDevContainer(target),
  });
  const request = requestOf(target, given, specs);
  const isDetached = flags.detach || flags.wait || flags["no-start"] || target.isDryRun;
  if (!isShort) describeOmissions(plan, flags.verbose).forEach((line) => console.error(line));
  checkExit(given, plan);

  if (target.temporaryHost === undefined && !target.isDryRun) {
    warnOfHiddenData(target);
    for (const line of describeMissedPaths(specs)) console.error(line);
    await noteSharing(target, specs);
  }

  const startNeed = isDetached ? "background" : "foreground";
  const need = request.starts ? startNeed : "change";
  return await withHost(target, need, async (operations, { signal }, reportBin) => {
    const caller = callerOf(target, signal, (event) => {
      if (isShort && event.type === "change" && event.word === "Recreated") {
        console.error(`Replacing ${event.name}`);
      }
    });
    if (removesOrphans) await removeOrphans(target, operations, caller);
    await stopOutdated(target, words, specs, operations, caller);
    using timeout = timeoutSignal(waitSeconds * 1_000);
    await operations.up(request, { ...caller, signal: AbortSignal.any([signal, timeout.signal]) })
      .catch((cause) => {
        if (!timeout.signal.aborted) throw cause;
        throw new Error(`The services are not ready after ${waitSeconds} s`, { cause });
      });
    reportBin();

    if (isShort && request.starts) {
      const consoleUrl = await operations.console(consoleChoice!, caller);
      const containers = await operations.list({ project, withForks: true }, caller);
      const table = report(target, plan, containers, consoleUrl, flags.verbose);
      console.log(await withOtherPorts(table, folder));

      const stopper = isDetached ? `"${commandFor("down", options)}"` : "Ctrl-C";
      console.log(`Data is kept in ${folder}. ${stopper} stops everything.`);
    }
    if (request.starts) target.lastLines.push(...plan.missing);
    printLastLines(target);

    const services = request.specs.map(({ service }) => service!);
    return isDetached ? 0 : await attach(target, given, services, operations, signal);
  });
}

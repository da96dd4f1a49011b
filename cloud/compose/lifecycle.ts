/** The commands that start, stop and remove the containers which `up` has created. */
import { dirname } from "node:path";
import type { Given } from "../../_internal/cli/commands.ts";
import { leniently } from "../compose_file/compose_error.ts";
import { volumeNameOf } from "../host/container_spec.ts";
import type {
  Caller,
  ProjectOperations,
  RemoveRequest,
  Storages,
} from "../host/project_operations.ts";
import { DataStore } from "../host/data_store.ts";
import { refuseIfRunningOn } from "../host/data_users.ts";
import { homeForUndo } from "../host/restore_data.ts";
import { announceUndo, type UndoOptions } from "../stack/announce_undo.ts";
import { describeRestored } from "../stack/bin_messages.ts";
import { NO_ROOM } from "../stack/bin_room.ts";
import { refuseOtherBuild } from "../stack/other_build.ts";
import { commandFor } from "./folders.ts";
import { describeLeftInBin, findFormerProject, findUndoable } from "../stack/undoable.ts";
import { forksAmong } from "./fork_names.ts";
import { type DOWN_OPTIONS, readTimeoutMs } from "./options.ts";
import { findKnownImage, findMissing, findOutcome, readStorages } from "./plan.ts";
import { volumesOf } from "./service_mounts.ts";
import { callerOf, type Invocation, openExisting, type Target, withHost } from "./session.ts";
import { checkoutOf, confirmStrangers, findStrangers, type ServiceMount } from "./strangers.ts";

/** Opens the project of a command that removes data. The bin notes the command's title. */
function openToRemove(invocation: Invocation, title: string): Target {
  return openExisting({ ...invocation, title });
}

/** Returns the parts of a request that removes containers, and no volume. */
function plainRemoval(target: Target, storages: Storages = {}): Omit<RemoveRequest, "services"> {
  const { name: project, command } = target;
  return { project, stopped: [], storages, volumesOf: [], checkout: checkoutOf(target), command };
}

function dataMountsOf(services: readonly string[], storages: Storages): ServiceMount[] {
  return services.filter((service) => Object.hasOwn(storages, service))
    .map((service) => ({ service, storage: storages[service]!.storage }));
}

async function storagesOf(target: Target): Promise<Storages> {
  return target.storages ?? Object.fromEntries(await readStorages(target));
}

/** Says which of the named services `up` skips, and returns the others. */
async function withoutSkipped(target: Target, named: readonly string[]): Promise<string[]> {
  const kept: string[] = [];
  for (const name of named) {
    if (await findKnownImage(target, name)) kept.push(name);
    else console.error(`skipped ${name} (it does not run here)`);
  }
  return kept;
}

/** @throws {Error} If one of the named services cannot run here. */
async function refuseSkipped(
  target: Target,
  named: readonly string[],
  verb = "start",
): Promise<void> {
  for (const name of named) {
    const outcome = await findOutcome(target, name);
    if (outcome && "obstacle" in outcome) {
      throw new Error(`Cannot ${verb} ${name}: ${outcome.obstacle}`);
    }
  }
}

/** Returns the services that have a container, but are not in the file. */
async function findOrphans(
  { name: project, graph }: Target,
  operations: ProjectOperations,
  caller: Caller,
): Promise<string[]> {
  const views = await operations.list({ project }, caller);
  return views.map(({ spec }) => spec.service!).filter((name) => !graph.names.includes(name));
}

export async function removeOrphans(
  target: Target,
  operations: ProjectOperations,
  caller: Caller,
): Promise<void> {
  const services = await findOrphans(target, operations, caller);
  if (services.length > 0) await operations.remove({ ...plainRemoval(target), services }, caller);
}

/** Splits the names of a command into those of forks and of services. Without names, `select` chooses. */
function chooseAmong(
  target: Target,
  words: readonly string[],
  select: (named: readonly string[]) => readonly string[],
): { named: string[]; services: string[]; forks: string[] } {
  const forks = [...forksAmong(target, words).keys()];
  const named = words.filter((word) => !forks.includes(word));
  const hasOnlyForks = forks.length > 0 && named.length === 0;
  return { named, services: hasOnlyForks ? [] : [...select(named)], forks };
}

/** Runs `stop` or `kill`. */
export async function stop(
  invocation: Invocation,
  words: readonly string[],
  timeoutMs: number | undefined | "kill",
): Promise<number> {
  const target = openExisting(invocation);
  const { named, services, forks } = chooseAmong(
    target,
    words,
    (some) => target.graph.select(some),
  );
  const selection = { project: target.name, services: [...services, ...forks] };
  await withoutSkipped(target, named);
  return await withHost(target, "change", async (operations, caller) => {
    if (timeoutMs === "kill") await operations.kill(selection, caller);
    else await operations.stop({ ...selection, timeoutMs }, caller);
    if (target.isShort) console.log(`Stopped ${selection.services.join(", ")}.`);
  });
}

/** Runs `start`, which creates no container. */
export async function start(invocation: Invocation, words: readonly string[]): Promise<number> {
  const target = openExisting(invocation);
  const { name: project, graph } = target;
  const { named, services, forks } = chooseAmong(
    target,
    words,
    (some) => graph.withDependencies(graph.select(some)),
  );
  await refuseSkipped(target, named);
  const needed = await withoutSkipped(target, named.length > 0 ? named : services);
  return await withHost(target, "background", async (operations, caller) => {
    const created = (await operations.list({ project }, caller)).map(({ spec }) => spec.service);
    for (const service of needed.filter((service) => !created.includes(service))) {
      const problem = `service "${service}" has no container to start`;
      // Compose fails only if the whole project has none.
      if (created.length === 0) throw new Error(problem);
      console.error(problem);
    }
    await operations.start({ project, services: [...services, ...forks] }, caller);
  });
}

export async function restart(
  invocation: Invocation,
  words: readonly string[],
  { timeoutMs, isAlone }: { timeoutMs: number | undefined; isAlone: boolean },
): Promise<number> {
  const target = openExisting(invocation);
  const { name: project, graph, isShort } = target;
  const { named, services, forks } = chooseAmong(target, words, (some) => {
    const chosen = isShort && some.length === 0 ? graph.names : graph.select(some);
    return isAlone ? chosen : graph.withRestarted(chosen);
  });
  await refuseSkipped(target, named);
  return await withHost(target, "background", async (operations, { signal }) => {
    const restarted: string[] = [];
    const caller = callerOf(
      target,
      signal,
      (event) => event.type === "change" && restarted.push(event.name),
    );
    await operations.restart({ project, services: [...services, ...forks], timeoutMs }, caller);
    if (!isShort) return;
    if (restarted.length === 0) throw new Error("There is nothing to restart; start it with up");
    console.log(`Restarted ${restarted.sort().join(", ")}.`);
  });
}

/** Runs `pause` or `unpause`. */
export async function pause(
  invocation: Invocation,
  named: readonly string[],
  isPaused: boolean,
): Promise<number> {
  const target = openExisting(invocation);
  const request = { project: target.name, services: target.graph.select(named), isPaused };
  await withoutSkipped(target, named);
  return await withHost(target, "look", (operations, caller) => operations.pause(request, caller));
}

/**
 * Runs `wait`. A set-up container has often ended by the time `up` returns, so one that has counts
 * too.
 */
export async function wait(
  invocation: Invocation,
  services: readonly string[],
  removesAll: boolean,
): Promise<number> {
  const target = removesAll
    ? openToRemove(invocation, "wait --down-project")
    : openExisting(invocation);
  const { name: project, graph } = target;
  graph.select(services);
  await refuseSkipped(target, services, "wait for");
  const storages = removesAll ? await storagesOf(target) : {};

  return await withHost(target, removesAll ? "change" : "look", async (operations, caller) => {
    await operations.logs({ project, services, tail: 0, until: "last exit" }, caller);
    caller.signal.throwIfAborted();
    const ended = (await operations.list({ project }, caller))
      .filter(({ spec, state }) => services.includes(spec.service!) && state === "exited");
    if (ended.length === 0) {
      throw new Error(`There is nothing to wait for; start ${services.join(", ")} with up`);
    }

    for (const { spec, exitCode } of ended) {
      console.log(`${spec.name} has exited with code ${exitCode}`);
    }
    const removal = { ...plainRemoval(target, storages), services: graph.names };
    if (removesAll) await operations.remove(removal, caller);
    return ended.find(({ exitCode }) => exitCode !== 0)?.exitCode ?? 0;
  });
}

/** Runs `fork`. */
export function fork(invocation: Invocation, service: string, name: string): Promise<number> {
  const target = openExisting(invocation);
  target.graph.fieldOf(service);
  return withHost(target, "look", async (operations, caller) => {
    const request = { project: target.name, service, name };
    const { endpoints } = await operations.fork(request, caller);
    console.log(endpoints[0]!.url);
  });
}

/** Runs `rm`. `confirm` is asked about the containers that would go. */
export async function remove(
  invocation: Invocation,
  named: readonly string[],
  { stops, confirm }: { stops: boolean; confirm: (names: string[]) => Promise<boolean> },
): Promise<number> {
  const target = openToRemove(invocation, ["rm", ...named].join(" "));
  const project = target.name;
  const chosen = target.graph.select(named);
  const storages = await storagesOf(target);
  return await withHost(target, "change", async (operations, caller) => {
    if (stops) await operations.stop({ project, services: chosen }, caller);
    const specs = (await operations.list({ project }, caller))
      .filter(({ spec, state }) => chosen.includes(spec.service!) && state !== "running")
      .map(({ spec }) => spec);

    if (specs.length === 0) console.error("No stopped containers");
    else if (target.isDryRun || await confirm(specs.map(({ name }) => name))) {
      const services = specs.map(({ service }) => service!);
      await operations.remove({ ...plainRemoval(target, storages), services }, caller);
    }
  });
}

/** Runs `down`. Without names, its short form leaves nothing running, whatever the profile. */
export async function down(
  invocation: Invocation,
  given: Given<typeof DOWN_OPTIONS>,
): Promise<number> {
  const { words, flags } = given;
  const timeoutMs = readTimeoutMs(given);
  const title = ["down", ...flags.volumes ? ["--volumes"] : [], ...words].join(" ");
  const target = openToRemove({ ...invocation, hasPurgeFlag: flags.purge }, title);
  const { name: project, graph, isShort, command } = target;
  const removesOrphans = flags["remove-orphans"] || target.behaviour.removesOrphans;
  const isWhole = isShort && words.length === 0;
  const chosen = isWhole ? graph.names : graph.select(words);
  const storages = await storagesOf(target);
  const emptied = flags.volumes ? graph.withDependencies(chosen) : [];
  const mounted = emptied.flatMap((service) =>
    (target.volumes?.[service] ?? leniently(() => volumesOf(target.project, service)) ?? [])
      .map(({ storage }) => ({ service, storage }))
  );

  const doomed = [...dataMountsOf(emptied, storages), ...mounted]
    .filter(({ storage }) => storage.type === "volume" && !storage.isExternal);
  const strangers = findStrangers(target, doomed);
  if (target.isDryRun) strangers.sentences.forEach((sentence) => console.error(sentence));
  else if (strangers.folders.length > 0 && !flags.yes && !await confirmStrangers(strangers)) {
    return 1;
  }

  return await withHost(target, "change", async (operations, { signal }) => {
    let hasStopped = false;
    const volumes: string[] = [];
    const caller = callerOf(target, signal, (event) => {
      hasStopped ||= event.type === "change" && event.word === "Stopped";
      if (event.type === "change" && event.subject === "Volume") volumes.push(event.name);
    });
    const orphans = await findOrphans(target, operations, caller);
    const deleted = await operations.remove({
      project,
      services: [...chosen, ...removesOrphans ? orphans : []],
      stopped: isWhole ? orphans : [],
      storages,
      volumesOf: emptied,
      volumes: mounted.map(({ storage }) => storage),
      timeoutMs,
      checkout: checkoutOf(target),
      confirmed: strangers.folders,
      command,
    }, caller).catch((error) => {
      if (error.code === NO_ROOM) {
        error.message += `. "${
          commandFor("stop", target.options)
        }" stops the services and keeps their data`;
      }
      throw error;
    });

    const sentences = [
      hasStopped ? "Stopped." : "Nothing runs.",
      ...deleted.length > 0 ? [`Deleted the data of ${deleted.join(", ")}.`] : [],
      ...volumes.map((name) => `Deleted the volume ${name}.`),
    ];
    if (isShort) console.log(sentences.join(" "));
  });
}

/** Names services, each with the volume or the folder that holds its data. */
function describeData(project: string, services: readonly string[], storages: Storages): string {
  return services.map((service) => {
    const { storage } = storages[service]!;
    if (storage.type === "volume") return `${service} (volume ${volumeNameOf(project, storage)})`;
    return storage.type === "bind" ? `${service} (folder ${storage.name})` : service;
  }).join(", ");
}

/**
 * Deletes the data of some servers of the file, or of all, and starts those anew that run.
 *
 * @param confirm Is asked about the data that would go.
 */
export async function reset(
  invocation: Invocation,
  named: readonly string[],
  confirm: (what: string) => boolean = () => true,
): Promise<number> {
  const target = openToRemove(invocation, ["reset", ...named].join(" "));
  const project = target.name;
  const storages = await storagesOf(target);
  const unknown = named.find((name) => !Object.hasOwn(storages, name));
  if (unknown !== undefined) throw new Error(`The project has no server "${unknown}" to reset`);

  const services = named.length > 0 ? named : Object.keys(storages);
  const { folders: confirmed, sentences } = findStrangers(target, dataMountsOf(services, storages));
  for (const sentence of sentences) console.error(sentence);
  if (!confirm(describeData(project, services, storages))) return 1;

  return await withHost(target, "change", async (operations, caller) => {
    const consent = { checkout: checkoutOf(target), confirmed };
    const request = { project, services, storages, command: target.command, ...consent };
    const done = await operations.reset(request, caller);
    const running = (await operations.list({ project }, caller))
      .filter(({ state }) => state === "running").map(({ spec }) => spec.service);

    const { restarted, resting } = Object.groupBy(
      done,
      (service) => running.includes(service) ? "restarted" : "resting",
    );
    const describe = (names: string[]) => describeData(project, names, storages);
    if (restarted) console.log(`Started anew, without their earlier data: ${describe(restarted)}.`);
    if (resting) console.log(`Deleted the data of ${describe(resting)}.`);
    if (done.length === 0) console.log("There is no data.");
    if (restarted) target.lastLines.push(...await findMissing(target, target.graph.select([])));
  });
}

function nothingToUndoIn({ name, folder, command: { checkout } }: Target): Error {
  const former = checkout && findFormerProject(dirname(folder), checkout);
  const advice = former && former !== name
    ? `. This folder has removed data as the project ${former}: run "${
      commandFor("undo", { name: former })
    }"`
    : "";
  return new Error(`There is nothing to undo in the project ${name}${advice}`);
}

/** Brings back all that the checkout's latest command has removed. */
export async function undo(invocation: Invocation, options: UndoOptions = {}): Promise<number> {
  const target = openToRemove({ ...invocation, needsOnlyData: true }, "undo");
  const { name: project, folder, command } = target;
  const store = new DataStore(dirname(folder));
  const pieces = findUndoable(store.root, project, command.checkout);
  if (pieces.length === 0) throw nothingToUndoIn(target);
  refuseOtherBuild(folder);

  const storages = await storagesOf(target);
  const known = Object.values(storages).map(({ storage }) => storage);
  const steps = pieces.map((piece) => ({ piece, home: homeForUndo(store, piece, known) }));
  for (const { home } of steps) refuseIfRunningOn(store, home, "undo", project);
  const exitCode = await announceUndo(store.root, steps, options);
  if (exitCode !== undefined) return exitCode;

  return await withHost(target, "change", async (operations, caller) => {
    const request = { project, storages, checkout: checkoutOf(target), command };
    const restored = await operations.undo(request, caller);
    if (restored.length > 0) console.log(describeRestored(restored));
    target.lastLines.push(...describeLeftInBin(store.root, project, command.checkout, pieces));
  });
}

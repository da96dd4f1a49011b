/** Compose's operations on the containers of a host. */
import { commandLine } from "../../_internal/cli/command_name.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { serviceNamed } from "../services/catalog.ts";
import { newCommand, type Removal } from "../stack/deletion_gate.ts";
import { hasData } from "../stack/kept_data.ts";
import { findUndoable, undoOf } from "../stack/undoable.ts";
import {
  type ContainerSpec,
  describeAddress,
  type EngineAddress,
  type ServerData,
  volumeNameOf,
} from "./container_spec.ts";
import { type Owner, storagesOf } from "./data_store.ts";
import type { Host } from "./host.ts";
import { HostError } from "./host_error.ts";
import type { HostedContainer } from "./hosted_container.ts";
import { describeHidden, isSameMount, movesData } from "./_moved_storage.ts";
import { refuseUnsaved } from "./_unsaved_writes.ts";
import type {
  Caller,
  ContainerView,
  LogsRequest,
  ProjectOperations,
  RemoveRequest,
  RemovingRequest,
  ResetRequest,
  Selection,
  StopRequest,
  UndoRequest,
  UpRequest,
} from "./project_operations.ts";
import { earlierLines, lineReaderOf } from "./_project_output.ts";
import { findServerApart, findServerOn, servedError } from "./_served_folders.ts";
import { describeMarkers } from "./set_up.ts";
import { packSnapshotFile } from "./_snapshot_file.ts";
import { startInOrder } from "./start_in_order.ts";
import type { Peer, Surroundings } from "./surroundings.ts";
import {
  findUserOfVolume,
  hasDataAt,
  noteUse,
  refuseIfRunningOn,
  refuseIfServed,
} from "./data_users.ts";
import { upgradeData } from "./prepare_data.ts";
import {
  checkRoomToRemove,
  removeContainerData,
  removeFilesOf,
  removeVolumeOf,
  resetData,
} from "./remove_data.ts";
import { describeAt, homeForUndo, putBack } from "./restore_data.ts";

/** The parts of the operations that the process around a host supplies. */
export interface ProjectHooks {
  readonly console?: ProjectOperations["console"];
  engine?(): Promise<EngineAddress>;
  /** Is called before an operation changes containers, with the specs of an `up`. */
  beforeChange?(specs: readonly ContainerSpec[]): void;
  /** Is called before an operation that has changed containers returns. `up` names the project's files. */
  afterChange?(paths: readonly string[] | undefined): Promise<void>;
}

/** Init scripts and the right to run them matter only to a first start. */
const FIRST_START_SETTING = /^(?:allowShell|init)/;

/** Returns a text that differs if the files that a server's keys name would make it run differently. */
function outlineOf({ server }: ContainerSpec): string {
  const settings = Object.entries(server?.settings ?? {});
  return JSON.stringify(settings.filter(([name]) => !FIRST_START_SETTING.test(name)));
}

/** Tells whether an `up` gives a service a new container. */
export function mustRecreate(old: ContainerSpec, spec: ContainerSpec, request: UpRequest): boolean {
  if (request.forced.includes(spec.service!)) return true;
  if (request.recreatesFor === "nothing") return false;
  return old.compose?.digest !== spec.compose?.digest || movesData(old, spec) ||
    request.recreatesFor === "files" && outlineOf(old) !== outlineOf(spec);
}

/** Returns the services that ask to restart when this one gets a new container. */
export function followersOf({ service }: ContainerSpec, { specs }: UpRequest): ContainerSpec[] {
  return specs.filter(({ compose }) =>
    compose?.dependsOn.some(({ name, restart }) => restart && name === service)
  );
}

function ownerOf(project: string, service: string): Owner {
  return { name: service, project, service };
}

/** Whether a container has prepared a server. To run any other again might insert its rows twice. */
function hasSetUp({ spec, state, setUp }: HostedContainer, server: HostedContainer): boolean {
  if (spec.server !== undefined || state === "created") return false;
  if (setUp?.reached.size) return setUp.reached.has(server.spec.name.toLowerCase());
  return spec.compose?.dependsOn.some(({ name }) => name === server.spec.service) ?? false;
}

function notesFor({ tell }: Caller): (text: string) => void {
  return (text) => tell({ type: "note", text });
}

function removalOf(request: RemovingRequest, caller: Caller, title: string): Removal {
  const { project, checkout, confirmed, command = newCommand(title, project) } = request;
  return { consent: { checkout, confirmed }, command, say: notesFor(caller) };
}

/** The operations of all projects of a host. */
export class Projects implements ProjectOperations {
  readonly #host: Host;
  readonly #hooks: ProjectHooks;
  /** Held while containers are created or removed, so that two commands never both do it. */
  readonly #mutex = new Mutex();
  readonly #onQuiet = new Set<() => void>();
  #changesUnderWay = 0;

  constructor(host: Host, hooks: ProjectHooks = {}) {
    this.#host = host;
    this.#hooks = hooks;
  }

  list({ project, withForks }: Parameters<ProjectOperations["list"]>[0]): Promise<ContainerView[]> {
    const forks = (withForks ? this.#forksIn(project) : []).map((fork) => {
      const spec = { ...fork.spec, ...project && { project }, service: fork.spec.name };
      return { ...this.#viewOf(fork), spec };
    });
    const views = this.#containersOf(project).map((container) => this.#viewOf(container));
    return Promise.resolve([...views, ...forks]);
  }

  up(request: UpRequest, caller: Caller): Promise<void> {
    return this.#change(async () => {
      const spared = this.#runningIn(request.project);
      const removal = removalOf(request, caller, "up");
      const containers = await this.#mutex.run(async () => {
        this.#checkRoomToRecreate(request, removal);
        const made: HostedContainer[] = [];
        for (const spec of request.specs) {
          const container = await this.#bringUpToDate(spec, request, removal, caller);
          made.push(container);
          noteUse(this.#host.folders.data, spec, storagesOf(container.spec), request.checkout);
        }
        return made;
      });
      if (!request.starts) return;
      await startInOrder(containers, { ...request, spared }, caller);
      await this.#resumeForks(containers, caller);
      this.#refuseLostFolders(containers);
    }, request);
  }

  start(request: Selection, caller: Caller): Promise<void> {
    const options = { spared: this.#runningIn(request.project), checksHealth: true };
    return this.#change(async () => {
      await startInOrder(this.#select(request), options, caller);
      await this.#resumeForks(this.#select(request), caller);
      await this.#startForks(request, caller);
      this.#refuseLostFolders(this.#select(request));
    });
  }

  stop(request: StopRequest, caller: Caller): Promise<void> {
    const running = [...this.#select(request), ...this.#selectForks(request)]
      .filter(({ isActive }) => isActive);
    this.#warnOfLostFolders(running, caller);
    return this.#changeEach(running, "Stopped", caller, (one) => one.stop(request.timeoutMs));
  }

  kill(request: Selection, caller: Caller): Promise<void> {
    const running = [...this.#select(request), ...this.#selectForks(request)]
      .filter(({ isActive }) => isActive);
    this.#warnOfLostFolders(running, caller);
    return this.#changeEach(running, "Killed", caller, (one) => one.kill());
  }

  pause(
    { isPaused, ...request }: Selection & { isPaused: boolean },
    caller: Caller,
  ): Promise<void> {
    const chosen = this.#select(request)
      .filter(({ status, spec }) => spec.server && status === (isPaused ? "running" : "paused"));
    const word = isPaused ? "Paused" : "Unpaused";
    return this.#changeEach(chosen, word, caller, (one) => one.pause(isPaused));
  }

  restart(request: StopRequest, caller: Caller): Promise<void> {
    return this.#change(async () => {
      const containers = this.#select(request);
      const all = [...containers, ...this.#selectForks(request)];
      await refuseUnsaved(this.#host.folders, all);
      this.#warnOfLostFolders(all, caller);
      await Promise.all(all.map((container) => container.stop(request.timeoutMs)));
      const spared = new Set(request.services);
      await startInOrder(containers, { spared }, caller);
      await this.#resumeForks(containers, caller);
      await this.#startForks(request, caller);
    });
  }

  remove(request: RemoveRequest, caller: Caller): Promise<string[]> {
    const { project, services, stopped, storages, volumesOf } = request;
    const { data } = this.#host.folders;
    const removal = removalOf(request, caller, "down");
    // Nobody is asked about the data that a container has in no mount.
    const unasked = { ...removal, consent: { checkout: request.checkout } };
    const deleteData = async (): Promise<string[]> => {
      const deleted = new Set<string>();
      // Data in the layout of version 1 must be in its new place before anything is deleted.
      for (const [service, kept] of Object.entries(storages)) {
        if (!findServerApart(this.#host, kept)) upgradeData(data, ownerOf(project, service), kept);
      }

      for (const service of services) {
        const [container] = this.#select({ project, services: [service] });
        await container?.remove({ isForced: true, keepsData: true, removal });
        if (container) caller.tell({ type: "change", name: container.spec.name, word: "Removed" });
        if (removeContainerData(data, ownerOf(project, service), unasked)) deleted.add(service);
      }

      const left = this.#host.containers().map(({ spec }) => spec);
      for (const service of volumesOf.filter((service) => Object.hasOwn(storages, service))) {
        const [owner, kept] = [ownerOf(project, service), storages[service]!];
        const user = findUserOfVolume(data, owner, kept.storage, left);
        if (user !== undefined) {
          removal.say(`The volume ${kept.storage.name} stays: ${user} uses it`);
        } else if (removeVolumeOf(data, owner, kept, removal)) {
          deleted.add(service);
          const name = volumeNameOf(project, kept.storage);
          caller.tell({ type: "change", subject: "Volume", name, word: "Removed" });
        }
      }
      this.#removeVolumeFiles(request, removal, caller);
      return [...new Set([...Object.keys(storages), ...services])].filter((one) =>
        deleted.has(one)
      );
    };

    return this.#change(async () => {
      this.#checkRoomToRemove(request, removal);
      await this.stop({ ...request, services: [...services, ...stopped] }, caller);
      return await this.#mutex.run(deleteData);
    });
  }

  reset(request: ResetRequest, caller: Caller): Promise<string[]> {
    const { project, services, storages } = request;
    const { data } = this.#host.folders;
    const removal = removalOf(request, caller, "reset");
    return this.#change(async () => {
      for (const [service, kept] of Object.entries(storages)) {
        if (services.includes(service)) refuseIfServed(data, ownerOf(project, service), kept);
      }

      const shared = this.#findSharers(request);
      this.#checkRoomToReset({
        ...request,
        services: services.filter((name) => !shared.includes(name)),
      }, removal);

      // Afterwards, a marker may be one that the set-up has just written.
      const markers = await this.#describeMarkers({ project, services });
      const done: string[] = [];
      for (const service of services.filter((service) => !shared.includes(service))) {
        const owner = ownerOf(project, service);
        const [container] = this.#select({ project, services: [service] });
        const kept = storages[service] ?? container?.spec.server;
        // The running container may have the mounts of another checkout, which this one's file does not name.
        const server = container?.isActive ? container.spec.server : undefined;
        if (server !== undefined) {
          const isOfFile = isSameMount(project, server.storage, kept!.storage);
          const consent = isOfFile ? removal.consent : "none";
          const clear = () => this.#clear(owner, server, container, { ...removal, consent });
          await container!.restart(undefined, clear);
          done.push(service);
        } else if (kept !== undefined && this.#clear(owner, kept, container, removal)) {
          done.push(service);
        }
      }
      await this.#setUpAgain({ project, services: done }, caller);
      for (const text of markers) caller.tell({ type: "note", text, isLast: true });
      return done;
    });
  }

  undo(request: UndoRequest, caller: Caller): Promise<string[]> {
    const { data } = this.#host.folders;
    const { command, say } = removalOf(request, caller, "undo");
    const known = Object.values(request.storages).map(({ storage }) => storage);

    const bringBack = async (): Promise<string[]> => {
      const pieces = findUndoable(data.root, request.project, request.command?.checkout);
      const homes = pieces.map((piece) => homeForUndo(data, piece, known));
      const removal: Removal = {
        consent: "none",
        command: undoOf(data.root, pieces, command!),
        say,
      };
      const users = this.#host.containers()
        .filter(({ spec }) => homes.some((home) => hasDataAt(data, spec, home)));
      const forks = users.filter(({ spec }) => spec.forkOf !== undefined);
      const running = users.filter((user) => user.isActive && !forks.includes(user));

      // A fork gets a new container if it has data afterwards.
      for (const fork of forks) await fork.remove({ isForced: true, keepsData: true, removal });
      await Promise.all(running.map((container) => container.stop()));
      try {
        for (const home of homes) refuseIfRunningOn(data, home, "undo");
        for (const [index, piece] of pieces.entries()) putBack(data, piece, homes[index]!, removal);
      } finally {
        const servers = running.filter(({ spec }) => spec.server !== undefined);
        await Promise.all(servers.map((server) => server.start(removal.say)));
      }
      await this.#resumeForks(this.#containersOf(request.project), caller);
      this.#pointOutContainerless(homes, say);
      return pieces.flatMap((piece, index) =>
        hasData(piece) ? describeAt(data, piece, homes[index]!) : []
      )
        .reverse();
    };
    return this.#change(() => this.#mutex.run(bringBack));
  }

  async logs(request: LogsRequest, { tell, signal }: Caller): Promise<string | undefined> {
    const containers = this.#select(request);
    for (const line of earlierLines(containers, request)) tell(line);
    const isEnd = ({ state, record }: HostedContainer): boolean =>
      state === "exited" && (request.until !== "first failure" || record.exitCode !== 0);
    let firstToEnd = containers.find(isEnd)?.spec.service;
    if (request.until === undefined) return firstToEnd;

    using followers = new DisposableStack();
    const follow = (container: HostedContainer): void => {
      const read = lineReaderOf(container);
      followers.use(container.log.follow((chunk) => read(chunk).forEach((line) => tell(line))));
    };
    const over = Promise.withResolvers<void>();
    const check = (): void => {
      // A container that is restarted or replaced has not ended.
      const isQuiet = this.#changesUnderWay === 0;
      const hasEnded = request.until !== "last exit" && firstToEnd !== undefined;
      const allHaveEnded = isQuiet &&
        !this.#select(request).some(({ state }) => state === "running");
      if (signal.aborted || hasEnded || allHaveEnded) over.resolve();
    };

    containers.forEach(follow);
    followers.use(this.#host.follow((container, action) => {
      const { project, service } = container.spec;
      if (project !== request.project || !request.services.includes(service!)) return;
      if (action === "create") follow(container);
      if (action === "die" && isEnd(container)) firstToEnd ??= service;
      check();
    }));
    this.#onQuiet.add(check);
    signal.addEventListener("abort", check);
    check();

    await over.promise;
    this.#onQuiet.delete(check);
    signal.removeEventListener("abort", check);
    return firstToEnd;
  }

  surroundings(
    { project, service, isForFiles }: Parameters<ProjectOperations["surroundings"]>[0],
  ): Promise<Surroundings> {
    const [container] = this.#select({ project, services: [service] });
    return Promise.try(() => {
      if (container !== undefined && isForFiles) return container.surroundings();
      if (container?.state !== "running") {
        throw new HostError("conflict", `service "${service}" is not running`);
      }
      container.checkExec();
      return container.surroundings();
    });
  }

  peers({ project }: { project: string }): Promise<Peer[]> {
    return Promise.resolve(this.#host.peersOf({ project }));
  }

  async console(
    request: Parameters<ProjectOperations["console"]>[0],
    caller: Caller,
  ): Promise<string | undefined> {
    return await this.#hooks.console?.(request, caller);
  }

  async engine(): Promise<EngineAddress> {
    if (this.#hooks.engine === undefined) throw new Error("This host offers no further Engine API");
    return await this.#hooks.engine();
  }

  fork(
    { project, service, name }: { project: string; service: string; name: string },
  ): Promise<ContainerView> {
    const [original] = this.#select({ project, services: [service] });
    if (original === undefined) {
      return Promise.reject(new HostError("conflict", `service "${service}" is not running`));
    }
    return this.#change(async () => this.#viewOf(await this.#host.fork(original, name)));
  }

  #forkSpecsOf(selection: Selection): ContainerSpec[] {
    return this.#select(selection).flatMap((container) => this.#host.forksOf(container))
      .map(({ spec }) => spec);
  }

  #checkRoomToRecreate(request: UpRequest, { command }: Removal): void {
    const { project, specs, renewsData } = request;
    const olds = specs.flatMap((spec) =>
      this.#select({ project, services: [spec.service!] }).map((old) => old.spec)
        .filter((old) => mustRecreate(old, spec, request))
    );
    const forks = this.#forkSpecsOf({ project, services: olds.map(({ service }) => service!) });
    const containers = [...forks, ...renewsData ? olds : []];
    checkRoomToRemove(this.#host.folders.data, command, { containers });
  }

  #checkRoomToRemove(request: RemoveRequest, { command }: Removal): void {
    const { project, services, storages, volumesOf, volumes = [] } = request;
    const ofServers = volumesOf.flatMap((service) => storages[service]?.storage ?? []);
    const owners = services.map((service) => ownerOf(project, service));
    checkRoomToRemove(this.#host.folders.data, command, {
      containers: [...this.#forkSpecsOf(request), ...owners],
      mounts: [...ofServers, ...volumes].map((storage) => [{ name: project, project }, storage]),
    });
  }

  #checkRoomToReset({ project, services, storages }: ResetRequest, { command }: Removal): void {
    const servers = services.flatMap((service) => {
      const [container] = this.#select({ project, services: [service] });
      const own = container?.spec.server;
      const server = container?.isActive ? own : storages[service] ?? own;
      return server ? [[ownerOf(project, service), server] as const] : [];
    });
    checkRoomToRemove(this.#host.folders.data, command, { servers });
  }

  /** `undo` brings back the data of a container of `docker run`, but not that container. */
  #pointOutContainerless(homes: readonly string[], say: Removal["say"]): void {
    for (
      const { owner: { name, project }, folder, fork } of this.#host.folders.data.listContainers()
    ) {
      const hasContainer = this.#host.containers().some(({ spec }) => spec.name === name);
      if (project !== undefined || fork || hasContainer || !homes.includes(folder)) continue;
      say(
        `The container ${name} is not back. To reach its data, run its image with "docker run --name ${name}"`,
      );
    }
  }

  #describeLostFolder(container: HostedContainer): string | undefined {
    const { name, service = name } = container.spec;
    const folder = this.#host.folders.lostFolderOf(container);
    return folder &&
      `The data folder of ${service}, ${folder}, is gone: it was deleted, moved or ` +
        "replaced while the server ran";
  }

  /** @throws {Error} If a server runs without the folder that it has started on. */
  #refuseLostFolders(containers: readonly HostedContainer[]): void {
    const problems = containers.flatMap((container) => {
      const problem = this.#describeLostFolder(container);
      if (problem === undefined) return [];
      const { project, service } = container.spec;
      const restart = commandLine(`restart ${service} --project-name ${project}`);
      return `${problem}. If you have moved it, move it back. Read what you still need with a ` +
        `client, and in either case run "${restart}", which drops the data in memory`;
    });
    if (problems.length > 0) throw new Error(problems.join("\n"));
  }

  #warnOfLostFolders(containers: readonly HostedContainer[], caller: Caller): void {
    for (const container of containers) {
      const problem = this.#describeLostFolder(container);
      if (problem !== undefined) notesFor(caller)(`${problem}. The data in memory is dropped`);
    }
  }

  /**
   * Returns the services of a reset whose data goes with that of another, which runs on it.
   *
   * @throws {Error} If a server that is not reset runs on the data of one.
   */
  #findSharers({ project, services, storages }: ResetRequest): string[] {
    return services.filter((service) => {
      const owner = ownerOf(project, service);
      const [container] = this.#select({ project, services: [service] });
      const own = container?.spec.server;
      const kept = container?.isActive && own || storages[service] || own;
      const user = kept && findServerOn(this.#host, owner, kept);
      if (user === undefined || user.spec === container?.spec) return false;

      if (user.spec.project === project && services.includes(user.spec.service!)) return true;
      throw servedError(user, owner, kept!);
    });
  }

  /** Takes away the data of a server that does not run. Returns whether it has deleted any. */
  #clear(
    owner: Owner,
    kept: ServerData,
    container: HostedContainer | undefined,
    removal: Removal,
  ): boolean {
    const { data } = this.#host.folders;
    const server = container?.spec.server;
    const isOnData = server?.kind === kept.kind &&
      data.serverFolderOf(owner, server) === data.serverFolderOf(owner, kept);
    packSnapshotFile(owner, kept, data, isOnData ? container : undefined);
    return resetData(data, owner, kept, removal);
  }

  async #describeMarkers(selection: Selection): Promise<string[]> {
    const servers = this.#select(selection);
    // A script that has skipped its work has reached no server, so it may belong to any.
    const isConcerned = (container: HostedContainer): boolean =>
      servers.some((server) => server === container || hasSetUp(container, server)) ||
      !container.spec.server && !container.setUp?.reached.size &&
        !container.spec.compose?.dependsOn.length;
    const sentences = this.#containersOf(selection.project).filter(isConcerned)
      .map((container) => describeMarkers(container.spec, container.guest()));
    return (await Promise.all(sentences)).flat();
  }

  /** Waits for the scripts of servers that have started anew, and runs their set-up containers again. */
  async #setUpAgain(selection: Selection, caller: Caller): Promise<void> {
    const say = notesFor(caller);
    const servers = this.#select(selection).filter(({ state }) => state === "running");
    const jobs = this.#containersOf(selection.project)
      .filter((job) => servers.some((server) => hasSetUp(job, server)));
    await Promise.all(jobs.map((job) => job.stop()));
    await Promise.all(servers.map(({ setUp }) => setUp?.wait(say, undefined, caller.signal)));

    const names = jobs.map(({ spec }) => spec.service).join(", ");
    if (jobs.length > 0) say(`Running the set-up in ${names} again`);
    await startInOrder([...servers, ...jobs], { spared: new Set() }, caller);
  }

  #removeVolumeFiles(request: RemoveRequest, removal: Removal, caller: Caller): void {
    const { project, volumes = [] } = request;
    const { data } = this.#host.folders;
    const owner = { name: project, project };
    const left = this.#host.containers().map(({ spec }) => spec);

    for (const volume of volumes) {
      const isUsed = findUserOfVolume(data, owner, volume, left) !== undefined;
      if (isUsed || !removeFilesOf(data, owner, volume, removal)) continue;
      const name = volumeNameOf(project, volume);
      caller.tell({ type: "change", subject: "Volume", name, word: "Removed" });
    }
  }

  #viewOf(container: HostedContainer): ContainerView {
    const { record, state, status, ports } = container;
    const health = state === "running" ? container.health?.status : undefined;
    return { ...record, state, status, health, ports, endpoints: this.#endpointsOf(container) };
  }

  #endpointsOf(container: HostedContainer): ContainerView["endpoints"] {
    const { server } = container.spec;
    if (server?.joins === undefined) {
      const endpoints = this.#host.folders.memberOf(container)?.endpoints ?? [];
      return endpoints.map(({ label, url, loginUrl = url }) => ({ label, url: loginUrl }));
    }

    // A further node of a cluster has only the ports that it publishes.
    const definition = serviceNamed(server.kind);
    const isMain = (target: number): boolean =>
      target === server.targets[server.mainPort] || server.moreTargets[target] === server.mainPort;
    return container.ports.filter(({ target }) => isMain(target)).slice(0, 1).map(({ port }) => (
      { label: definition.title, url: describeAddress(definition, server, port).url }
    ));
  }

  #containersOf(project: string | undefined): HostedContainer[] {
    const positionOf = ({ spec }: HostedContainer) => spec.compose?.position ?? 0;
    return this.#host.containers()
      .filter(({ spec }) =>
        spec.project !== undefined && spec.project === (project ?? spec.project)
      )
      .sort((a, b) => positionOf(a) - positionOf(b));
  }

  #select({ project, services }: Selection): HostedContainer[] {
    return this.#containersOf(project).filter(({ spec }) => services.includes(spec.service!));
  }

  #forksIn(project: string | undefined): HostedContainer[] {
    return this.#containersOf(project).flatMap((container) => this.#host.forksOf(container));
  }

  #selectForks({ project, services }: Selection): HostedContainer[] {
    return this.#forksIn(project).filter(({ spec }) => services.includes(spec.name));
  }

  async #startForks(selection: Selection, caller: Caller): Promise<void> {
    for (const fork of this.#selectForks(selection)) {
      const word = await fork.start(notesFor(caller)) ? "Started" : "Running";
      caller.tell({ type: "change", name: fork.spec.name, word });
    }
  }

  /** A fork starts with its original. */
  async #resumeForks(containers: readonly HostedContainer[], caller: Caller): Promise<void> {
    for (const container of containers.filter(({ state }) => state === "running")) {
      await this.#host.resumeForks(container, notesFor(caller));
    }
  }

  #runningIn(project: string): Set<string | undefined> {
    const running = this.#containersOf(project).filter(({ state }) => state === "running");
    return new Set(running.map(({ spec }) => spec.service));
  }

  /** Returns a service's container: the one that it has, or a new one. */
  async #bringUpToDate(
    spec: ContainerSpec,
    request: UpRequest,
    removal: Removal,
    caller: Caller,
  ): Promise<HostedContainer> {
    const { tell } = caller;
    const [old] = this.#select({ project: request.project, services: [spec.service!] });
    if (old !== undefined && !mustRecreate(old.spec, spec, request)) {
      // Its next start reads the mounted files as they are now. A server that runs keeps its settings.
      if (old.spec.compose?.digest !== spec.compose?.digest) return old;
      if (movesData(old.spec, spec)) return old;
      const { server } = old.isActive ? old.spec : spec;
      old.update({ ...spec, ...server && { server } });
      return old;
    }

    // Those that ask to restart with it start again with the others.
    const followers = old ? followersOf(spec, request) : [];
    const services = followers.map(({ service }) => service!);
    for (const follower of this.#select({ project: request.project, services })) {
      await follower.stop();
    }

    if (old) this.#warnOfLostFolders([old], caller);
    await old?.stop();
    // A new container ends the forks of the old one, which nobody has asked to delete.
    const isAsked = request.renewsData || removal.command?.purges !== undefined;
    const ofForks: Removal = isAsked ? removal : { ...removal, consent: "none" };
    await old?.remove({ isForced: true, keepsData: true, removal: ofForks });
    if (old && request.renewsData) removeContainerData(this.#host.folders.data, old.spec, removal);

    const [before, now] = [old?.spec, spec].map((one) => one?.server?.storage);
    const isGone = request.renewsData && before?.type === "anonymous";
    const hidden = before && now && !isGone && describeHidden(spec, before, now);
    if (hidden) removal.say(hidden);

    const container = this.#host.create(spec);
    tell({ type: "change", name: spec.name, word: old ? "Recreated" : "Created" });
    return container;
  }

  #changeEach(
    containers: readonly HostedContainer[],
    word: string,
    { tell }: Caller,
    change: (container: HostedContainer) => Promise<void>,
  ): Promise<void> {
    return this.#change(async () => {
      await Promise.all(containers.map(async (container) => {
        await change(container);
        tell({ type: "change", name: container.spec.name, word });
      }));
    });
  }

  async #change<Result>(run: () => Promise<Result>, up?: UpRequest): Promise<Result> {
    this.#hooks.beforeChange?.(up?.specs ?? []);
    this.#changesUnderWay++;
    try {
      return await run().finally(() => this.#hooks.afterChange?.(up?.paths));
    } finally {
      this.#changesUnderWay--;
      for (const check of this.#onQuiet) check();
    }
  }
}

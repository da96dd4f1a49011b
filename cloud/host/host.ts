/**
 * The one model behind `up`, `compose`, `docker`, the Engine API, `run` and `globalSetup()`: a set of containers,
 * each with a life of its own. A container runs one of our servers, or a set-up command.
 */
import { rmSync } from "node:fs";
import { join, posix } from "node:path";
import { invariant } from "../../_internal/invariant.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { preciseNow } from "../../_internal/time.ts";
import type { Removal } from "../stack/deletion_gate.ts";
import { nodesWith } from "./clusters.ts";
import type { ContainerSpec, ServerSpec, Storage } from "./container_spec.ts";
import type { FolderServers } from "./folder_servers.ts";
import { type ForkOrigin, forkSpecOf, noteForkOrigin, readForkOrigin } from "./forks.ts";
import { HostError } from "./host_error.ts";
import {
  type ContainerAction,
  type ContainerRecord,
  type Gatekeeper,
  HostedContainer,
  type RemoveOptions,
  type Run,
  type Workload,
} from "./hosted_container.ts";
import { loadPrograms } from "./programs.ts";
import { checkRoomToRemove, deleteUnusedCopy, removeContainerData } from "./remove_data.ts";
import { readyLinesOf } from "./ready_lines.ts";
import { runWithRetries } from "./_retries.ts";
import type { Peer } from "./surroundings.ts";

/** Runs the servers whose data is in one kind of place. */
export interface Servers {
  run(container: HostedContainer, say: (line: string) => void): Promise<Run>;
  /** Has the first start of `copy` find the data that `original`, which runs, has now. */
  copy(original: HostedContainer, copy: HostedContainer): Promise<void>;
}

/** Options of a {@linkcode Host}. It takes its servers as arguments, so that a test run loads only what it uses. */
export interface HostOptions {
  /** The folder for the files that containers have in no mount. It is made when one needs it. */
  readonly filesFolder: string;
  /** The containers that it had before, all stopped. */
  readonly records?: readonly ContainerRecord[];
  readonly inMemory?: Servers;
  readonly inFolders?: (host: Host) => FolderServers;
  readonly gatekeeper?: ((host: Host) => Gatekeeper) | undefined;
}

type NetworkPlace = Pick<
  ContainerSpec,
  "project" | "networks" | "localServices" | "declaredPorts" | "isOnHost"
>;

/** The exit code of a process that SIGTERM has ended. */
const TERMINATED = 143;

/** For data that is in the way of a fork, or may be the rest of one. It is set aside, and `undo` passes over it. */
const TIDYING: Removal = { consent: "none", command: undefined, say() {} };

/** Runs containers. */
export class Host implements AsyncDisposable {
  readonly #options: HostOptions;
  readonly #folders: FolderServers | undefined;
  readonly #gatekeeper: Gatekeeper | undefined;
  readonly #containers = new Set<HostedContainer>();
  readonly #firstNodes = new WeakMap<HostedContainer, HostedContainer>();
  readonly #followers = new Set<(container: HostedContainer, action: ContainerAction) => void>();
  /** The forks whose data is being copied. */
  readonly #copies = new Set<HostedContainer>();
  #isClosed = false;

  constructor(options: HostOptions) {
    this.#options = options;
    this.#folders = options.inFolders?.(this);
    this.#gatekeeper = options.gatekeeper?.(this);
    for (const record of options.records ?? []) this.#admit(record);
  }

  /** The servers whose data is in folders. */
  get folders(): FolderServers {
    if (this.#folders === undefined) throw new HostError("conflict", "This host keeps no folders");
    return this.#folders;
  }

  /** Whether no container runs, starts or stops. */
  get isIdle(): boolean {
    return !this.containers().some(({ isActive }) => isActive);
  }

  /** Returns the containers, oldest first. */
  containers(): HostedContainer[] {
    return [...this.#containers];
  }

  /** Finds a container by its name, its id, or the start of its id if only one has that. */
  find(word: string): HostedContainer | undefined {
    const containers = this.containers();
    const named = containers.find(({ spec }) => spec.name === word.replace(/^\//, ""));
    const byId = word === "" ? [] : containers.filter(({ id }) => id.startsWith(word));
    return named ?? (byId.length === 1 ? byId[0] : undefined);
  }

  /** Returns the folder of the files that a container has in no mount, such as those of `/tmp`. */
  filesOf({ id }: Pick<HostedContainer, "id">): string {
    return join(this.#options.filesFolder, id);
  }

  /**
   * Creates a container, which does not run yet.
   *
   * @param workload What runs in it, in place of the server or the command of its spec.
   * @throws {HostError} If its name is in use.
   */
  create(spec: ContainerSpec, workload?: Workload): HostedContainer {
    if (this.containers().some((other) => other.spec.name === spec.name)) {
      throw new HostError("conflict", `The container name "/${spec.name}" is already in use`);
    }
    const id = crypto.getRandomValues(new Uint8Array(32)).toHex();
    const container = this.#admit(
      { id, spec, createdMs: preciseNow(), exitCode: 0 },
      workload,
    );
    this.#notify(container, "create");
    return container;
  }

  /**
   * Starts a copy of a running server, with the data that it has now and on free ports. The copy belongs to no
   * project, has no volume, and is removed with its original.
   *
   * @param thread Forks with different numbers run on different threads.
   * @throws {HostError} If the name is in use, or no server of its own runs in the container.
   */
  async fork(original: HostedContainer, name: string, thread = 0): Promise<HostedContainer> {
    const { spec, spec: { server } } = original;
    const isJoined = server?.joins !== undefined ||
      (this.#firstNodes.get(original) ?? original) !== original;
    if (server === undefined || isJoined || original.state !== "running") {
      throw new HostError("conflict", `Cannot fork ${spec.name}: no server of its own runs in it`);
    }

    const copy = this.create(forkSpecOf(original, name, thread));
    this.#copies.add(copy);
    const data = this.#folders?.data;
    let isPlaceOurs = false;
    try {
      if (data) removeContainerData(data, copy.spec, TIDYING);
      isPlaceOurs = true;
      await this.#serversOf(server).copy(original, copy);
      this.#noteFork(copy, original);
      await copy.start();
      return copy;
    } catch (error) {
      await copy.remove({ isForced: true, keepsData: true, removal: TIDYING });
      if (data && isPlaceOurs) deleteUnusedCopy(data, copy.spec);
      throw error;
    } finally {
      this.#copies.delete(copy);
    }
  }

  /** Returns the forks of a container, and theirs. */
  forksOf({ id }: HostedContainer): HostedContainer[] {
    return this.containers().filter(({ spec }) => spec.forkOf === id)
      .flatMap((fork) => [fork, ...this.forksOf(fork)]);
  }

  /** Starts the forks of a container, also those that `undo` has brought back. `say` hears of each that cannot start. */
  async resumeForks(original: HostedContainer, say: (line: string) => void): Promise<void> {
    const data = this.#folders?.data;
    if (data?.binRoot === undefined) return;

    const { id, spec: { name: own, server } } = original;
    const isOwn = (origin: ForkOrigin): boolean =>
      origin.original === own && origin.kind === server?.kind;

    for (const { owner: { name }, fork: origin } of data.listContainers()) {
      if (origin === undefined || !isOwn(origin)) continue;
      // `volume restore` may have put this data in the place of another server's fork.
      const namesake = this.containers().find(({ spec }) => spec.name === name);
      const isOfOther = namesake?.spec.forkOf !== undefined && namesake.spec.forkOf !== id;
      if (isOfOther && !namesake.isActive) {
        await namesake.remove({ keepsData: true, removal: { ...TIDYING, say } });
      }
      if (!this.containers().some(({ spec }) => spec.name === name)) {
        this.create(forkSpecOf(original, name));
      }
    }

    for (const fork of this.containers().filter(({ spec }) => spec.forkOf === id)) {
      const { name } = fork.spec;
      const origin = readForkOrigin(data.containerPlace(fork.spec));
      if (this.#copies.has(fork) || origin !== undefined && !isOwn(origin)) continue;
      if (fork.state === "created" && origin === undefined) {
        await fork.remove({ removal: TIDYING });
        say(`The fork ${name} is gone: its copy was interrupted`);
        continue;
      }
      await fork.start(say).catch((error) => say(`The fork ${name}: ${messageOf(error)}`));
      await this.resumeForks(fork, say);
    }
  }

  /** Tells a function of each change to a container, until the result is disposed of. */
  follow(follower: (container: HostedContainer, action: ContainerAction) => void): Disposable {
    this.#followers.add(follower);
    return { [Symbol.dispose]: () => void this.#followers.delete(follower) };
  }

  /** Stops all containers. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const timeoutMs = this.#folders?.isTemporary === false ? undefined : 0;
    await Promise.all(this.containers().map((container) => container.stop(timeoutMs)));
    invariant(
      this.containers().every(({ state }) => state !== "running"),
      "a closed host runs nothing",
    );
    this.#gatekeeper?.close();
    await this.#folders?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #admit(record: ContainerRecord, workload?: Workload): HostedContainer {
    const container = new HostedContainer(record, {
      workload: (container, say) => {
        if (this.#isClosed) throw new HostError("conflict", "The services are shutting down");
        return workload ? workload(container, say) : this.#run(container, say);
      },
      gatekeeper: this.#gatekeeper,
      peersOf: (spec) => this.peersOf(spec),
      filesOf: (container) => this.filesOf(container),
      filesOfVolume: (spec, storage) => this.#filesOfVolume(spec, storage),
      dataPathsIn: (spec, storage) => this.#folders?.data.dataPathsIn(spec, storage),
      snapshotUseOf: (spec, guest) => this.#folders?.snapshotUseOf(spec, guest),
      describePortHolder: (spec) => this.#folders?.describePortHolder(spec),
      notify: (container, action) => this.#notify(container, action),
      checkRemoval: (container, options) => this.#checkRemoval(container, options),
      forget: (container, options) => this.#forget(container, options),
    });
    this.#containers.add(container);
    return container;
  }

  #checkRemoval(container: HostedContainer, { keepsData, removal }: RemoveOptions): void {
    if (this.#folders === undefined) return;
    const doomed = [...this.forksOf(container), ...keepsData ? [] : [container]];
    const containers = doomed.map(({ spec }) => spec);
    checkRoomToRemove(this.#folders.data, removal?.command, { containers });
  }

  async #forget(container: HostedContainer, options: RemoveOptions): Promise<void> {
    const data = this.#folders?.data;
    const { keepsData, removal = data?.requestedRemoval("docker rm") } = options;
    const forks = this.containers().filter(({ spec }) => spec.forkOf === container.id);
    // Whoever may delete a server may delete its forks.
    const consent = removal?.consent === "none" ? "none" : "named";
    for (const fork of forks) {
      // A stored fork may lack this note.
      if (fork.state !== "created") this.#noteFork(fork, container);
      await fork.remove({ isForced: true, removal: removal && { ...removal, consent } });
    }
    invariant(forks.every(({ state }) => state !== "running"), "forks end with their original");
    invariant(container.state !== "running", "no server runs on data that is deleted");

    try {
      if (data && !keepsData) removeContainerData(data, container.spec, removal!);
    } finally {
      rmSync(this.filesOf(container), { recursive: true, force: true });
      this.#containers.delete(container);
      this.#notify(container, "destroy");
    }
  }

  #noteFork({ spec }: HostedContainer, original: HostedContainer): void {
    const data = this.#folders?.data;
    try {
      if (data?.binRoot !== undefined) noteForkOrigin(data.containerPlace(spec), original.spec);
    } catch (error) {
      // `down` must work on a full disk.
      if (!isDiskFull(error)) throw error;
    }
  }

  /** The volumes of a host without folders last as long as its other files. */
  #filesOfVolume(spec: ContainerSpec, storage: Storage): string {
    const { name, subpath } = storage;
    return this.#folders?.data.filesOf(spec, storage) ??
      join(
        this.#options.filesFolder,
        `volume-${encodeURIComponent(name)}`,
        posix.resolve("/", subpath),
      );
  }

  #notify(container: HostedContainer, action: ContainerAction): void {
    try {
      this.#folders?.save(this.containers().map(({ record }) => record));
    } catch (error) {
      // A server must be able to stop on a full disk, and after its folder was deleted.
      if (action !== "die") container.log.writeLine(messageOf(error), "stderr");
    }
    for (const follower of this.#followers) follower(container, action);
  }

  /** Returns the running containers that one can reach, those of its project first, and then this machine. */
  peersOf(place: NetworkPlace): Peer[] {
    const { project, networks, localServices = [], declaredPorts = {} } = place;
    const running = this.containers().filter(({ state }) => state === "running");
    const isNear = ({ spec }: HostedContainer): boolean =>
      !networks || !spec.networks || spec.networks.some((name) => networks.includes(name));
    const rank = ({ spec }: HostedContainer) => spec.project === project ? 0 : 1;
    const near = running.filter(isNear).toSorted((a, b) => rank(a) - rank(b));

    const own = running.filter(({ spec }) => spec.project === project);
    const declared = Object.entries(declaredPorts).flatMap(([service, ports]) =>
      ports.flatMap(({ target, port: published }) => {
        const port = own.find(({ spec }) => spec.service === service)?.findPort(target);
        return port === undefined ? [] : { target: published, port };
      })
    );
    // Of this machine, only the ports that containers publish are in reach.
    const open = running.flatMap(({ ports }) => ports).map(({ port }) => ({ target: port, port }));
    const machine = { hostnames: ["host.docker.internal"], ports: [...declared, ...open] };

    const shared = own.filter(({ spec }) => localServices.includes(spec.service!))
      .flatMap((container) => container.asPeer().ports);
    const isOnHost = place.isOnHost || networks?.includes("host");
    const local = {
      hostnames: ["localhost"],
      ports: [...shared, ...isOnHost ? machine.ports : []],
    };
    return [...near.map((container) => container.asPeer()), machine, local];
  }

  async #run(container: HostedContainer, say: (line: string) => void): Promise<Run> {
    const { server } = container.spec;
    if (server === undefined) return await runCommand(container);
    const isFirst = server.joins === undefined &&
      this.#chooseFirstNode(container, say) === container;
    if (isFirst) return await this.#serversOf(server).run(container, say);

    await this.#firstNodes.get(container)?.settled();
    return this.#join(container, server);
  }

  #serversOf({ isInMemory }: ServerSpec): Servers {
    const servers = isInMemory ? this.#options.inMemory : this.#folders;
    if (servers === undefined) throw new HostError("conflict", "This host runs no such server");
    return servers;
  }

  /**
   * Returns the container whose server answers for the cluster of one that belongs to no project: the first of its
   * nodes to start. The choice lasts as long as that container, which has the data.
   */
  #chooseFirstNode(container: HostedContainer, say: (line: string) => void): HostedContainer {
    const { spec } = container;
    if (spec.project !== undefined || spec.server?.node?.isCoordinator !== false) return container;
    const earlier = this.#firstNodes.get(container);
    if (earlier !== undefined && this.#containers.has(earlier)) return earlier;

    const nodes = nodesWith(spec, this.containers().map(({ spec }) => spec));
    const first =
      this.containers().find((other) =>
        this.#firstNodes.get(other) === other && nodes.includes(other.spec)
      ) ?? container;
    this.#firstNodes.set(container, first);
    if (first !== container) {
      say(`${spec.name} is in the cluster of ${first.spec.name}: one server answers for both`);
    }
    return first;
  }

  /** A further node of a cluster has no server of its own: its ports lead to that of the first node. */
  #join(container: HostedContainer, server: ServerSpec): Run {
    const { spec, log } = container;
    for (const line of readyLinesOf(server, false)) log.writeLine(line);
    return {
      ports: new Map(),
      findPort: (target) => {
        const first = this.#firstNodes.get(container) ??
          this.containers().find((other) =>
            other.spec.project === spec.project && other.spec.service === server.joins
          );
        const name = Object.keys(server.targets).find((name) => server.targets[name] === target);
        const firstTarget = name && first?.spec.server?.targets[name];
        if (firstTarget) return first!.findPort(firstTarget);
        return server.idlePorts?.[target] === undefined ? undefined : first?.findPort(target);
      },
      stop: () => Promise.resolve(0),
    };
  }
}

/** Runs a container's command, whose output goes to its log. */
async function runCommand(container: HostedContainer): Promise<Run> {
  const { execute } = await loadPrograms();
  const { spec, log, input } = container;
  const controller = new AbortController();
  const { signal } = controller;
  const runOnce = () =>
    container.setUp?.runCommand(signal) ?? execute([...spec.command ?? []], container.guest(), {
      ...input && { stdin: input },
      stdout: (bytes) => log.write("stdout", bytes),
      stderr: (bytes) => log.write("stderr", bytes),
      signal,
    }).catch((error) => {
      log.writeLine(messageOf(error), "stderr");
      return 1;
    });
  const retries = { count: 0, isWaiting: false };
  const exited = runWithRetries(runOnce, spec.restart, retries, signal);

  return {
    ports: new Map(),
    exited,
    retries,
    async stop(): Promise<number> {
      controller.abort();
      await exited;
      return TERMINATED;
    },
  };
}

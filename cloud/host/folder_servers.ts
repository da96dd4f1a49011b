/** The servers of a host whose data is in folders. Each is a member of a stack, which supervises it. */
import { existsSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { invariant } from "../../_internal/invariant.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Guest } from "../programs/guest.ts";
import { REAL_VARIABLE } from "../drivers/installed.ts";
import { serviceNamed } from "../services/catalog.ts";
import { loadService } from "../services/load_services.ts";
import { isLost } from "../stack/data_folder.ts";
import { idOf } from "../stack/defined_service.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import { forward, Forwarder } from "../stack/forwarder.ts";
import { findRunning } from "../stack/running.ts";
import type { Service, ServiceContext } from "../stack/service.ts";
import { Stack } from "../stack/stack.ts";
import { type ContainerSpec, HOSTNAME, type ServerSpec } from "./container_spec.ts";
import type { SnapshotUse } from "./data_copies.ts";
import { DataStore } from "./data_store.ts";
import { settle } from "./_first_start_settings.ts";
import { Host, type HostOptions, type Servers } from "./host.ts";
import type { ContainerRecord, HostedContainer, Run } from "./hosted_container.ts";
import { openIdlePorts } from "./_idle_ports.ts";
import { Member } from "./_member.ts";
import { describePortHolder } from "./port_holders.ts";
import { readyLinesOf } from "./ready_lines.ts";
import { readRecords, writeRecords } from "./records.ts";
import { findServerApart, servedError } from "./_served_folders.ts";
import { SnapshotFile, snapshotUseOf } from "./_snapshot_file.ts";
import { LOCAL_NAMES } from "./surroundings.ts";
import { describeUnusedData } from "./unused_data.ts";
import { prepareData } from "./prepare_data.ts";

/** Options of {@linkcode openFolderHost}. */
export interface FolderOptions extends Pick<HostOptions, "gatekeeper"> {
  /** A project's folder, whose lock the caller holds; or the folder of a temporary host. */
  readonly dataDir: string;
  /** Whether it ends with a command. It then has containers of any project, and the caller deletes its folder. */
  readonly isTemporary: boolean;
  /** The folder whose bin takes the forks of a temporary host. */
  readonly binRoot?: string | undefined;
  /** The running stack that servers join. By default it has one of its own, which logs nothing. */
  readonly stack?: Stack;
  /** Finds the installed program of a server that asks for one. Without it, such a server is refused. */
  findInstalled?(spec: ContainerSpec): Promise<InstalledService>;
}

/** An installed program as a service, with the settings that it adds to the server's. */
export interface InstalledService {
  readonly definition: ServiceDefinition;
  readonly settings: Settings;
}

const MAX_SHARING_SERVERS = 2;
const FILES_FOLDER = "files";

function inodeOf(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.ino;
}

/** Opens a host on a folder. The containers that the folder has are stopped. */
export async function openFolderHost(given: FolderOptions): Promise<Host> {
  const dataDir = resolve(given.dataDir);
  const records = given.isTemporary ? [] : readRecords(dataDir);
  const stack = given.stack ?? new Stack([], { hostname: HOSTNAME, dataDir, log: () => {} });
  await stack.start();

  return new Host({
    filesFolder: join(dataDir, FILES_FOLDER),
    records,
    gatekeeper: given.gatekeeper,
    inFolders: (host) => new FolderServers(host, stack, { ...given, dataDir }),
  });
}

export class FolderServers implements Servers {
  readonly data: DataStore;
  readonly dataDir: string;
  readonly stack: Stack;
  readonly isTemporary: boolean;
  /** Hears that a snapshot has replaced a server's data, and perhaps its login. */
  onRestore: (() => void) | undefined;
  readonly #host: Host;
  readonly #options: FolderOptions;
  readonly #members = new Map<HostedContainer, Member>();
  /** The folder of each member's data, with the inode that its parent had at the start. */
  readonly #openFolders = new WeakMap<Member, { path: string; parentInode: number | undefined }>();
  /** The services of {@linkcode FolderServers.reserve}, running or not. */
  readonly #residents = new Map<HostedContainer, Service>();
  /** The ports by which servers reach each other, by project, name and port. They last as long as the host. */
  readonly #links = new Map<string, Promise<Forwarder>>();

  constructor(host: Host, stack: Stack, options: FolderOptions) {
    const { dataDir, isTemporary, binRoot } = options;
    this.data = isTemporary
      ? new DataStore(dataDir, { isTemporary, binRoot })
      : new DataStore(dirname(dataDir), { hostProject: basename(dataDir) });
    this.dataDir = dataDir;
    this.stack = stack;
    this.isTemporary = isTemporary;
    this.#host = host;
    this.#options = options;

    stack.tap(({ service, message, status }) => {
      // Requests would soon crowd out all else.
      if (status === undefined) this.find(service)?.log.writeLine(message);
    });
  }

  /**
   * Gives servers whose storage is the stack's folder their places in the stack, in this order and
   * before any of them starts. They keep them while they are stopped, so each always has the same
   * page and share of the memory, and `status` names it.
   *
   * @param contextOf Returns the parts of a server's context that are not those of the stack.
   */
  async reserve(
    containers: readonly HostedContainer[],
    contextOf: (kind: string) => Partial<ServiceContext>,
  ): Promise<void> {
    const isAlone = containers.length === 1;
    const services = await Promise.all(
      containers.map(({ spec: { server } }) =>
        loadService(serviceNamed(server!.kind), server!.settings, isAlone)
      ),
    );

    for (const [index, container] of containers.entries()) {
      const service = services[index]!;
      this.stack.enlist(service, {
        ...contextOf(container.spec.server!.kind),
        control: (name, action) => this.#control(name, action),
      });
      this.#residents.set(container, service);
    }
  }

  /** Finds the container of a server by the name that it has in the log and in `status`. */
  find(name: string): HostedContainer | undefined {
    return this.#host.containers()
      .find((container) => container.spec.server && this.#nameOf(container) === name);
  }

  /** Returns the server of a container, while it runs. */
  memberOf(container: HostedContainer): Member | undefined {
    return this.#members.get(container);
  }

  /** Returns the folder on which a container's server has started, while it runs. */
  openFolderOf(container: HostedContainer): string | undefined {
    const member = this.#members.get(container);
    return member && this.#openFolders.get(member)?.path;
  }

  /** Returns the folder of a running server's data, if that has been deleted, moved or replaced since its start. */
  lostFolderOf(container: HostedContainer): string | undefined {
    const member = this.#members.get(container);
    const open = member && this.#openFolders.get(member);
    if (open === undefined) return undefined;

    // A restore of a snapshot replaces the server's own folder, so only the parent must stay the same.
    const { path, parentInode } = open;
    return !isLost(path) && inodeOf(dirname(path)) === parentInode ? undefined : path;
  }

  /** Keeps the host's containers for its next start. */
  save(records: readonly ContainerRecord[]): void {
    if (!this.isTemporary) writeRecords(this.dataDir, records);
  }

  snapshotUseOf(spec: ContainerSpec, guest: Guest): SnapshotUse {
    return snapshotUseOf(spec, guest, this.data);
  }

  describePortHolder(spec: ContainerSpec): string | undefined {
    return spec.published.length > 0 ? describePortHolder(spec, this.isTemporary) : undefined;
  }

  /** Is called once all servers have stopped. */
  async close(): Promise<void> {
    invariant(this.#members.size === 0, "links outlast the servers that use them");
    for (const link of this.#links.values()) await (await link).close();
    this.#links.clear();
    if (this.#options.stack === undefined) await this.stack.stop();
  }

  async run(container: HostedContainer, say: (line: string) => void): Promise<Run> {
    invariant(!this.#isOfOtherProcess(), "a folder has one host");
    invariant(!this.#members.has(container), "a container has one server at a time");

    const resident = this.#residents.get(container);
    if (resident === undefined) return await this.#addMember(container, say);

    await this.stack.control(resident.name, "start");
    return {
      ports: new Map(),
      stop: () => this.stack.control(resident.name, "stop").then(() => 0),
    };
  }

  async copy(original: HostedContainer, { spec }: HostedContainer): Promise<void> {
    const definition = serviceNamed(spec.server!.kind);
    if (definition.backup === undefined || definition.ports === undefined) {
      throw new Error(`Cannot fork ${original.spec.name}: it needs data and a port of its own`);
    }

    const folder = prepareData(this.data, spec, spec.server!, () => {});
    const serverFolder = join(folder, idOf(definition));
    const member = this.#members.get(original);
    // The copy has the login that the original has kept.
    if (member !== undefined) settle(member.server, serverFolder).save();
    makePrivateFolder(serverFolder);
    const service = member?.service ?? this.#residents.get(original)!;
    await service.backup!(serverFolder, "fork");
  }

  #isOfOtherProcess(): boolean {
    const running = this.isTemporary ? undefined : findRunning(this.dataDir);
    return typeof running === "object" && running.pid !== Deno.pid;
  }

  #nameOf({ spec }: HostedContainer): string {
    return this.isTemporary ? spec.name : spec.service ?? spec.name;
  }

  /** Carries out a request of the console. */
  async #control(name: string, action: "start" | "stop"): Promise<void> {
    const service = this.stack.services.find((service) => service.name === name);
    const container = this.find(service?.displayName ?? name);

    // A container goes on while the stack tries to start its failed server.
    const isDone = (container?.state === "running") === (action === "start");
    if (container === undefined || isDone) await this.stack.control(name, action);
    else await container[action]();
  }

  async #addMember(container: HostedContainer, say: (line: string) => void): Promise<Run> {
    const { spec, log } = container;
    const server = spec.server!;
    const definition = serviceNamed(server.kind);
    const installed = server.installed && await this.#findInstalled(spec);
    const user = findServerApart(this.#host, server);
    if (user !== undefined) throw servedError(user, spec, server);

    const folder = prepareData(this.data, spec, server, say);
    const serverFolder = join(folder, idOf(definition));
    const snapshotFile = await SnapshotFile.load(container, this.data, serverFolder, say);
    const isFirstStart = !existsSync(serverFolder);
    const unused = isFirstStart && !this.isTemporary && describeUnusedData(spec);
    if (unused) say(unused);

    const { settings, kept, save } = settle(server, serverFolder);
    if (kept.length > 0) {
      const names = new Intl.ListFormat("en-GB").format(kept);
      say(
        `${spec.service ?? spec.name} keeps the ${names} of its first start: as in the image, ` +
          "new values count only for empty data",
      );
    }
    const secret = definition.settings?.["localSecret"] && crypto.randomUUID();

    const exited = Promise.withResolvers<number>();
    const member = await Member.load({
      name: this.#nameOf(container),
      server: { ...server, settings },
      definition: installed?.definition,
      published: container.gatekeeper ? [] : spec.published,
      settings: {
        ...installed?.settings,
        ...container.pathSettings(),
        ...secret && { localSecret: secret },
        ...await this.#addressesFor(spec, server),
        ...server.authorityFile && { tls: await container.ownCertificate() },
      },
      folder,
      snapshotScope: this.data.snapshotScopeOf(spec, server),
      hasThread: !installed && !server.isLight && this.#hasCompany(container),
      print: (text) => log.write("stderr", new TextEncoder().encode(text)),
      onShutdown() {
        // Under a policy that restarts, the stack starts the server again.
        if (container.spec.restart?.name === undefined) exited.resolve(0);
      },
      onRestore: () => this.onRestore?.(),
      followSnapshot: snapshotFile && ((path) => snapshotFile.follow(path)),
      keepsPort: !this.isTemporary && spec.project !== undefined,
    });
    // A first start saves first, so that no crash leaves its data with the login of earlier data.
    if (isFirstStart) save();
    await using starting = new AsyncDisposableStack();
    const tell = (sentence: string): void => {
      // The command that has started a project's container may have ended long ago.
      if (spec.project !== undefined) log.writeLine(sentence, "stderr");
      else say(`${spec.name} (${spec.image}): ${sentence}`);
    };
    const idlePorts = await openIdlePorts(server.idlePorts ?? {}, tell, starting);
    await this.stack.add(member);
    const idleListeners = starting.move();

    if (!isFirstStart) save();
    this.#members.set(container, member);
    if (existsSync(serverFolder)) {
      this.#openFolders.set(member, { path: serverFolder, parentInode: inodeOf(folder) });
    }
    for (const line of readyLinesOf(server, isFirstStart)) log.writeLine(line);

    return {
      ports: member.ports,
      exited: exited.promise,
      findPort: (target) => idlePorts.get(target),
      ...secret && { secret },
      isSnapshotStale: !snapshotFile?.isWritten,
      snapshotMarks: snapshotFile?.marks,
      pause: (isPaused, sparedPort) => member.pause(isPaused, sparedPort),
      stop: async (timeoutMs) => {
        if (snapshotFile !== undefined) snapshotFile.isEnding = true;
        await idleListeners.disposeAsync();
        await this.stack.remove(member, timeoutMs);
        invariant(member.state !== "running", "a stopped container has no server on its ports");
        this.#members.delete(container);
        return 0;
      },
    };
  }

  #findInstalled(spec: ContainerSpec): Promise<InstalledService> {
    const { findInstalled } = this.#options;
    if (findInstalled !== undefined) return findInstalled(spec);
    throw new Error(`Only test runs can use installed programs: unset ${REAL_VARIABLE}`);
  }

  /** A server that is alone saves a thread's memory, and starts faster the second time. */
  #hasCompany(container: HostedContainer): boolean {
    if (container.spec.server!.thread) return true;
    if (container.spec.project === undefined) return this.#isCrowded();
    const hasConsole = this.stack.services.some((service) => !(service instanceof Member));
    return hasConsole ||
      this.#host.containers().some((other) =>
        other !== container && other.spec.server !== undefined &&
        (other.isActive || other.spec.project !== undefined)
      );
  }

  /**
   * Tests start and stop containers all the time, and a thread would load its server anew. So they share this
   * one, until so many run side by side that more cores are worth that.
   */
  #isCrowded(): boolean {
    const heavy = this.#host.containers().filter(({ spec, isActive }) =>
      isActive && spec.server?.isLight === false
    );
    return heavy.length > MAX_SHARING_SERVERS;
  }

  /** Returns the setting that tells a server where the containers are that it names. */
  async #addressesFor(spec: ContainerSpec, { links, settings }: ServerSpec): Promise<Settings> {
    if (links.length === 0) return {};
    const addresses = { ...settings["addresses"] as Record<string, string> | undefined };
    for (const { host, port } of links) {
      const name = (LOCAL_NAMES.test(host) ? spec.name : host).toLowerCase();
      const key = `${spec.project} ${spec.networks} ${name}:${port}`;
      const findTarget = () =>
        this.#host.peersOf(spec).find(({ hostnames }) => hostnames.includes(name))
          ?.ports.find(({ target }) => target === port)?.port;
      const open = () =>
        Forwarder.serve({ hostname: HOSTNAME, port: 0 }, (client) => forward(client, findTarget()));
      const link = await getOrInsert(this.#links, key, open);
      addresses[`${host}:${port}`] = `${HOSTNAME}:${link.port}`;
    }
    return { addresses };
  }
}

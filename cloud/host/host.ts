/**
 * The one model behind `up`, the `docker` command and the Engine API: a set of containers, each with a life
 * of its own. A container runs one of our servers as a member of the host's stack, or a set-up command.
 */
import { existsSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { messageOf } from "../../_internal/message_of.ts";
import { preciseNow } from "../../_internal/time.ts";
import { serviceNamed } from "../services/catalog.ts";
import { idOf } from "../stack/defined_service.ts";
import type { Settings } from "../stack/definition.ts";
import { Stack } from "../stack/stack.ts";
import { nodesWith } from "./clusters.ts";
import { type ContainerSpec, HOSTNAME, type ServerSpec } from "./container_spec.ts";
import { DataStore } from "./data_store.ts";
import { settle } from "./_first_start_settings.ts";
import { Forwarder } from "./_forwarder.ts";
import { HostError } from "./host_error.ts";
import {
  type ContainerAction,
  type ContainerRecord,
  HostedContainer,
  type Run,
  type Workload,
} from "./hosted_container.ts";
import { Member } from "./_member.ts";
import { readyLinesOf } from "./_ready_lines.ts";
import { readRecords, writeRecords } from "./_records.ts";
import { loadPrograms } from "./programs.ts";
import { LOCAL_NAMES, type Peer } from "./surroundings.ts";

/** Options of {@linkcode Host.open}. */
export interface HostOptions {
  /** A project's folder in `.groundwork`, whose lock the caller holds; or the folder of a temporary host. */
  readonly dataDir: string;
  /** Whether it ends with a command. It then has containers of any project, and the caller deletes its folder. */
  readonly isTemporary: boolean;
  /** The running stack that servers join. By default it has one of its own, which logs nothing. */
  readonly stack?: Stack;
}

const MAX_SHARING_SERVERS = 2;
const FILES_FOLDER = "files";
/** The exit code of a process that SIGTERM has ended. */
const TERMINATED = 143;

/** Runs containers. */
export class Host implements AsyncDisposable {
  readonly data: DataStore;
  readonly stack: Stack;
  readonly #options: HostOptions;
  readonly #containers = new Set<HostedContainer>();
  readonly #members = new Map<HostedContainer, Member>();
  readonly #firstNodes = new WeakMap<HostedContainer, HostedContainer>();
  readonly #followers = new Set<(container: HostedContainer, action: ContainerAction) => void>();
  /** The ports by which servers reach each other, by project, name and port. They last as long as the host. */
  readonly #links = new Map<string, Promise<Forwarder>>();
  #isClosed = false;

  private constructor(options: HostOptions, stack: Stack) {
    const dataDir = resolve(options.dataDir);
    this.data = new DataStore(options.isTemporary ? dataDir : dirname(dataDir));
    this.stack = stack;
    this.#options = { ...options, dataDir };
  }

  /** Opens a host. The containers that its folder has are stopped. */
  static async open(options: HostOptions): Promise<Host> {
    const { dataDir, isTemporary } = options;
    const records = isTemporary ? [] : readRecords(dataDir);
    const stack = options.stack ?? new Stack([], { hostname: HOSTNAME, dataDir, log: () => {} });
    await stack.start();

    const host = new Host(options, stack);
    for (const record of records) host.#admit(record);
    return host;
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

  /** Returns the server of a container, while it runs. */
  memberOf(container: HostedContainer): Member | undefined {
    return this.#members.get(container);
  }

  /** Returns the folder of the files that a container has in no mount, such as those of `/tmp`. */
  filesOf({ id }: HostedContainer): string {
    return join(this.#options.dataDir, FILES_FOLDER, id);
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

  /** Tells a function of each change to a container, until the result is disposed of. */
  follow(follower: (container: HostedContainer, action: ContainerAction) => void): Disposable {
    this.#followers.add(follower);
    return { [Symbol.dispose]: () => void this.#followers.delete(follower) };
  }

  /** Stops all containers. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const timeoutMs = this.#options.isTemporary ? 0 : undefined;
    await Promise.all(this.containers().map((container) => container.stop(timeoutMs)));
    for (const link of this.#links.values()) await (await link).close();
    this.#links.clear();
    if (this.#options.stack === undefined) await this.stack.stop();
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
      peersOf: (spec) => this.peersOf(spec),
      filesOf: (container) => this.filesOf(container),
      notify: (container, action) => this.#notify(container, action),
      forget: (container, keepsData) => {
        if (!keepsData) this.data.removeContainer(container.spec);
        rmSync(this.filesOf(container), { recursive: true, force: true });
        this.#containers.delete(container);
        this.#notify(container, "destroy");
      },
    });
    this.#containers.add(container);
    return container;
  }

  #notify(container: HostedContainer, action: ContainerAction): void {
    const { dataDir, isTemporary } = this.#options;
    try {
      if (!isTemporary) writeRecords(dataDir, this.containers().map(({ record }) => record));
    } catch (error) {
      // A server must be able to stop on a full disk, and after its folder was deleted.
      if (action !== "die") container.log.writeLine(messageOf(error), "stderr");
    }
    for (const follower of this.#followers) follower(container, action);
  }

  /** Returns the running containers that one can reach, those of its project first, and then this machine. */
  peersOf({ project, networks }: Pick<ContainerSpec, "project" | "networks">): Peer[] {
    const running = this.containers().filter(({ state }) => state === "running");
    const isNear = ({ spec }: HostedContainer): boolean =>
      !networks || !spec.networks || spec.networks.some((name) => networks.includes(name));
    const rank = ({ spec }: HostedContainer) => spec.project === project ? 0 : 1;
    const near = running.filter(isNear).toSorted((a, b) => rank(a) - rank(b));

    // Of this machine, only the ports that containers publish are in reach.
    const machine = {
      hostnames: ["host.docker.internal", ...networks?.includes("host") ? ["localhost"] : []],
      ports: running.flatMap(({ ports }) => ports).map(({ port }) => ({ target: port, port })),
    };
    return [...near.map((container) => container.asPeer()), machine];
  }

  async #run(container: HostedContainer, say: (line: string) => void): Promise<Run> {
    const { server } = container.spec;
    if (server === undefined) return await runCommand(container);
    const isFirst = server.joins === undefined &&
      this.#chooseFirstNode(container, say) === container;
    if (isFirst) return await this.#runServer(container, server, say);

    await this.#firstNodes.get(container)?.settled();
    return this.#join(container, server);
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

  async #runServer(
    container: HostedContainer,
    server: ServerSpec,
    say: (line: string) => void,
  ): Promise<Run> {
    const { spec, log } = container;
    const { isTemporary } = this.#options;
    const definition = serviceNamed(server.kind);
    const folder = this.data.prepare(spec, server, say);
    const serverFolder = join(folder, idOf(definition));
    const isFirstStart = !existsSync(serverFolder);
    const { settings, kept, save } = settle(server, serverFolder);
    if (kept.length > 0) {
      const names = new Intl.ListFormat("en-GB").format(kept);
      say(
        `${spec.service ?? spec.name} keeps the ${names} of its first start: as in the image, ` +
          "new values count only for empty data",
      );
    }
    const secret = definition.settings?.["localSecret"] && crypto.randomUUID();

    const member = await Member.load({
      name: isTemporary ? spec.name : spec.service ?? spec.name,
      server: { ...server, settings },
      published: spec.published,
      settings: { ...secret && { localSecret: secret }, ...await this.#addressesFor(spec, server) },
      folder,
      hasThread: !server.isLight && this.#hasCompany(container),
      keepsPort: !isTemporary,
      record: ({ message, status }) => status === undefined && log.writeLine(message),
    });
    // A first start saves first, so that no crash leaves its data with the login of earlier data.
    if (isFirstStart) save();
    await this.stack.add(member);
    if (!isFirstStart) save();
    this.#members.set(container, member);
    for (const line of readyLinesOf(server, isFirstStart)) log.writeLine(line);

    return {
      ports: member.ports,
      ...secret && { secret },
      stop: async (timeoutMs) => {
        await this.stack.remove(member, timeoutMs);
        this.#members.delete(container);
        return 0;
      },
    };
  }

  /** A server that is alone saves a thread's memory, and starts faster the second time. */
  #hasCompany(container: HostedContainer): boolean {
    if (container.spec.project === undefined) return this.#isCrowded();
    const hasConsole = this.stack.services.some((service) => !(service instanceof Member));
    return hasConsole ||
      this.containers().some((other) =>
        other !== container && other.spec.server !== undefined &&
        (other.isActive || other.spec.project !== undefined)
      );
  }

  /**
   * Tests start and stop containers all the time, and a thread would load its server anew. So they share this
   * one, until so many run side by side that more cores are worth that.
   */
  #isCrowded(): boolean {
    const heavy = this.containers().filter(({ spec, isActive }) =>
      isActive && spec.server?.isLight === false
    );
    return heavy.length > MAX_SHARING_SERVERS;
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
        return firstTarget ? first!.findPort(firstTarget) : undefined;
      },
      stop: () => Promise.resolve(0),
    };
  }

  /** Returns the setting that tells a server where the containers are that it names. */
  async #addressesFor(spec: ContainerSpec, { links, settings }: ServerSpec): Promise<Settings> {
    if (links.length === 0) return {};
    const addresses = { ...settings["addresses"] as Record<string, string> | undefined };
    for (const { host, port } of links) {
      const name = (LOCAL_NAMES.test(host) ? spec.name : host).toLowerCase();
      const key = `${spec.project} ${spec.networks} ${name}:${port}`;
      const findTarget = () =>
        this.peersOf(spec).find(({ hostnames }) => hostnames.includes(name))
          ?.ports.find(({ target }) => target === port)?.port;
      if (!this.#links.has(key)) {
        this.#links.set(key, Forwarder.start({ hostname: HOSTNAME, port: 0 }, findTarget));
      }
      addresses[`${host}:${port}`] = `${HOSTNAME}:${(await this.#links.get(key)!).port}`;
    }
    return { addresses };
  }
}

/** Runs a container's command, whose output goes to its log. */
async function runCommand(container: HostedContainer): Promise<Run> {
  const { execute } = await loadPrograms();
  const { spec, log, input } = container;
  const controller = new AbortController();
  const exited = execute([...spec.command ?? []], container.guest(), {
    ...input && { stdin: input },
    stdout: (bytes) => log.write("stdout", bytes),
    stderr: (bytes) => log.write("stderr", bytes),
    signal: controller.signal,
  }).catch((error) => {
    log.writeLine(messageOf(error), "stderr");
    return 1;
  });

  return {
    ports: new Map(),
    exited,
    async stop(): Promise<number> {
      controller.abort();
      await exited;
      return TERMINATED;
    },
  };
}

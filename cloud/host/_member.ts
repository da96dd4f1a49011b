import { join } from "node:path";
import { serviceNamed } from "../services/catalog.ts";
import { loadService } from "../services/load_services.ts";
import { choosesLogin } from "../services/login_settings.ts";
import { idOf, portsOf, siteOf } from "../stack/defined_service.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import type { LogEntry } from "../stack/log.ts";
import { type PortChoice, PortMemory, type PortProblem, portProblemOf } from "../stack/ports.ts";
import type {
  ConsolePage,
  Endpoint,
  Service,
  ServiceContext,
  ServiceState,
} from "../stack/service.ts";
import { requestSnapshot, type SnapshotReply, type SnapshotRequest } from "../stack/snapshots.ts";
import { describeAddress, type PublishedPort, type ServerSpec } from "./container_spec.ts";
import { settle } from "./_first_start_settings.ts";
import type { Run } from "./hosted_container.ts";

/** Options of {@linkcode Member.load}. */
export interface MemberOptions {
  /** Its name in the stack and in the log. */
  readonly name: string;
  readonly server: ServerSpec;
  /** The definition that loads an installed program in place of our server. */
  readonly definition?: ServiceDefinition | undefined;
  readonly published: readonly PublishedPort[];
  /** The settings that the host adds. */
  readonly settings: Settings;
  /** The folder in which the service makes its own. */
  readonly folder: string;
  readonly snapshotScope: ServiceContext["snapshotScope"];
  readonly hasThread: boolean;
  /** Takes the lines that the image's server would write to standard error. */
  readonly print: (text: string) => void;
  /** Hears that a client has shut the server down. */
  readonly onShutdown: () => void;
  /** Hears that a snapshot has replaced the data, and perhaps the login. */
  readonly onRestore: () => void;
  readonly followSnapshot: ServiceContext["followSnapshot"];
  /**
   * Whether a main port that is not published is the usual one, and is kept from then on. If none is published,
   * that holds for the further ports too.
   */
  readonly keepsPort: boolean;
}

const RESERVED = new Error("Another service of the file publishes this port");

/** Has a server listen on the ports that its container publishes, and notes them. */
class MemberPorts extends PortMemory {
  /** The ports on this machine, by the names of the definition. */
  readonly claimed = new Map<string, number>();
  readonly #options: MemberOptions;

  constructor(options: MemberOptions, { dataDir, log }: ServiceContext) {
    super(dataDir, log);
    this.#options = options;
  }

  override async claim<Listener>(
    choice: PortChoice,
    listen: (port: number) => Listener | Promise<Listener>,
    portOf: (listener: Listener) => number,
    problemOf: (error: unknown) => PortProblem | undefined,
  ): Promise<Listener> {
    const { name: member, server, published, keepsPort } = this.#options;
    const portName = choice.displayName ?? choice.name;
    const isMain = portName === server.mainPort;
    const defaultPort = server.targets[portName] ?? 0;
    const name = isMain ? member : `${member} ${choice.name}`;
    const claim = (port: number | undefined, open = listen): Promise<Listener> =>
      super.claim(
        { name, port, defaultPort, option: '"ports"' },
        open,
        portOf,
        (error) => error === RESERVED ? "taken" : problemOf(error),
      );
    const listenUnlessReserved = (port: number): Listener | Promise<Listener> =>
      server.reservedPorts?.includes(port) ? Promise.reject(RESERVED) : listen(port);

    const wanted = published.find(({ target }) => target === defaultPort)?.port;
    const hasUsualPort = keepsPort && (isMain || published.length === 0 && defaultPort !== 0);
    const listener = wanted !== undefined || !hasUsualPort
      ? await claim(wanted ?? 0)
      : await claim(undefined, listenUnlessReserved).catch((error) => {
        // In Docker, a service that publishes no port never fails for want of one.
        if (error.cause !== RESERVED && portProblemOf(error) === undefined) throw error;
        return claim(0);
      });
    this.claimed.set(portName, portOf(listener));
    return listener;
  }
}

/** A server in a stack, under the name, the ports and the folder that its container gives it. */
export class Member implements Service {
  readonly name: string;
  readonly title: string;
  readonly description: string;
  readonly memoryShare: number;
  /** The service that it wraps, with the usual name and page. */
  readonly service: Service;
  /** Its page, if the console shows it. */
  page?: ConsolePage;
  readonly #definition: ServiceDefinition;
  readonly #options: MemberOptions;
  #ports: MemberPorts | undefined;
  /** The endpoints since the restore of a snapshot. Those of the service have the login of its start. */
  #restoredEndpoints: readonly Endpoint[] | undefined;

  private constructor(definition: ServiceDefinition, service: Service, options: MemberOptions) {
    this.name = options.name;
    this.title = definition.title;
    this.description = service.description;
    this.memoryShare = service.memoryShare ?? 0;
    this.#definition = definition;
    this.service = service;
    this.#options = options;
  }

  /** Loads a server's service. None waits for its first use, since a mistake in its settings must show at once. */
  static async load(options: MemberOptions): Promise<Member> {
    const { thread: _, ...plain } = options.definition ?? serviceNamed(options.server.kind);
    const definition = options.hasThread ? { ...plain, thread: "at start" as const } : plain;
    const ports = Object.fromEntries(portsOf(definition).map(({ setting }) => [setting, 0]));
    const settings = { ...options.server.settings, ...options.settings, ...ports };
    return new Member(definition, await loadService(definition, settings, false), options);
  }

  /** Its spec, with the settings that it runs with. A snapshot brings along those of its first start. */
  get server(): ServerSpec {
    const { server, folder } = this.#options;
    const { settings } = settle(server, join(folder, idOf(serviceNamed(server.kind))));
    return { ...server, settings };
  }

  get state(): ServiceState {
    return this.service.state;
  }

  /** Its ports on this machine, by their ports in the container. The main one is first. */
  get ports(): Map<number, number> {
    const { targets, mainPort } = this.#options.server;
    const names = [mainPort, ...Object.keys(targets)];
    return new Map(
      names.filter((name) => this.#ports?.claimed.has(name))
        .map((name) => [targets[name]!, this.#ports!.claimed.get(name)!]),
    );
  }

  /** The main endpoint, and then those of all its further ports, published or not. */
  get endpoints(): readonly Endpoint[] {
    if (this.state !== "running") return [];
    if (this.ports.size === 0) return this.service.endpoints;

    const ports = new Set([...this.ports.values(), ...this.#ports!.claimed.values()]);
    const [port, ...others] = [...ports] as [number, ...number[]];
    const endpoints = this.#restoredEndpoints ?? this.service.endpoints;
    const at = (port: number) => endpoints.filter(({ url }) => new RegExp(`:${port}\\b`).test(url));

    const loginUrl = describeAddress(this.#definition, this.server, port).url;
    const main = {
      label: this.title,
      ...at(port).at(0),
      url: withoutLogin(loginUrl),
      loginUrl,
    };
    return [main, ...others.flatMap(at)];
  }

  /** Whether its clients need a password. */
  get hasLogin(): boolean {
    const { server } = this;
    const { url } = describeAddress(this.#definition, server, 0);
    if (server.settings["trust"]) return false;

    return url.includes("@") || choosesLogin(server.kind, server.settings);
  }

  async start(context: ServiceContext): Promise<void> {
    const record = (entry: LogEntry) => context.record?.({ ...entry, service: this.name });
    const log = (message: string) => record({ level: "info", service: this.name, message });

    // A start after a failure finds the ports of the first.
    const ports = this.#ports ??= new MemberPorts(this.#options, context);
    const { folder: dataDir, print, onShutdown, followSnapshot, snapshotScope } = this.#options;
    // They are apart from the volumes, so that they outlast `down`.
    const snapshotDir = join(context.dataDir, "snapshots", encodeURIComponent(this.name));
    const own = { dataDir, snapshotDir, ports, record, log, print, onShutdown, followSnapshot };
    const onRestore = (): void => {
      const site = siteOf(this.#definition, context, this.server.settings, [
        ...this.ports.values(),
      ]);
      this.#restoredEndpoints = this.#definition.endpoints?.(site);
      this.#options.onRestore();
    };
    await this.service.start({ ...context, ...own, snapshotScope, onRestore });
    log(`Ready at ${this.endpoints[0]!.url}`);
  }

  stop(signal: AbortSignal): Promise<void> {
    return this.service.stop(signal);
  }

  async check(): Promise<void> {
    await this.service.check?.();
  }

  /** Pauses or resumes its thread's ports, if it has a thread. */
  async pause(isPaused: boolean, sparedPort?: number): Promise<void> {
    await (this.service as Pick<Run, "pause">).pause?.(isPaused, sparedPort);
  }

  snapshot(request: SnapshotRequest): Promise<SnapshotReply> {
    return requestSnapshot(this.service, request);
  }

  async needsLogin(): Promise<boolean> {
    return await this.service.needsLogin?.() ?? false;
  }

  async stats(purpose?: "limits"): Promise<Readonly<Record<string, number>>> {
    return await this.service.stats?.(purpose) ?? {};
  }
}

function withoutLogin(url: string): string {
  return url.replace(/\/\/.*@/, "//");
}

import { posix } from "node:path";
import { messageOf } from "../../_internal/message_of.ts";
import type { KnownImage } from "../compose/images.ts";
import {
  type ApiEngine,
  checkHostConfig,
  checkName,
  checkRequest,
  ContainerError,
  type ContainerRecord,
  type CreateRequest,
  type Endpoint,
  Events,
  filterBy,
  type HostConfig,
  invalid,
  mergeConfig,
  type MountPoint,
  type Network,
  randomId,
  readMounts,
  unsupported,
  type Volume,
} from "../container/api/internal.ts";
import type { Host } from "../host/host.ts";
import type { ContainerAction, HostedContainer, Workload } from "../host/hosted_container.ts";
import { contains } from "../image_settings/mounts.ts";
import { configOf, copyFiles } from "./_image_config.ts";
import { type Contents, Images } from "./_images.ts";
import { endpointIn, Networks } from "./_networks.ts";
import { runReaper } from "./_reaper.ts";
import { recordOf, requestOf } from "./_record.ts";
import { plainSpecOf, type Request } from "./_request.ts";
import { ServerContainer } from "./_server_container.ts";
import { dataVolumeOf, Volumes } from "./_volumes.ts";
import { runZooKeeper, startsZooKeeper } from "./_zookeeper.ts";

/** Stands for the image's own command, which runs its server. */
const SERVER_COMMAND = ["server"];
const SHORT_ID_LENGTH = 12;

/** The second engine of the Engine API. Its containers are those of a host, also the ones that Compose has made. */
export class ServerEngine implements ApiEngine {
  readonly containers = new Map<string, ServerContainer>();
  readonly events = new Events();
  readonly images: Images;
  readonly networks = new Networks((network) => this.#membersOf(network).some(({ run }) => run));
  readonly volumes: Volumes;
  readonly #host: Host;
  readonly #warn: (line: string) => void;

  /** @param warn Takes lines for the user. */
  constructor(host: Host, warn: (line: string) => void) {
    this.images = new Images(warn);
    this.volumes = new Volumes(host.folders.data, this.events);
    this.#host = host;
    this.#warn = warn;
    host.follow((hosted, action) => this.#follow(hosted, action));
    for (const hosted of host.containers()) this.#adopt(hosted);
  }

  records(): ContainerRecord[] {
    return [...this.containers.values()].map(({ record }) => record);
  }

  get(text: string): ServerContainer {
    const all = [...this.containers.values()];
    const name = text.replace(/^\//, "");
    const named = all.find(({ record }) => record.Name === name);
    const found = named ? [named] : all.filter(({ hosted }) => name && hosted.id.startsWith(name));
    if (found.length > 1) throw invalid(`Several containers have an ID that starts with ${text}`);
    if (found.length === 0) throw new ContainerError("not_found", `No such container: ${text}`);
    return found[0]!;
  }

  /** Returns the size of all that goes with a container: its files, and the data that is in no mount. */
  sizeOf({ files, hosted }: ServerContainer): number {
    return files.changedBytes + this.#host.folders.data.sizeOfContainer(hosted.spec);
  }

  usersOf({ Name }: Volume): ContainerRecord[] {
    return this.records().filter(({ Mounts }) => Mounts.some((mount) => mount.Name === Name));
  }

  /** @throws {ContainerError} With code `not_found` for an image that we have no server for. */
  async create(asked: CreateRequest, name: string | undefined): Promise<ServerContainer> {
    checkRequest(asked);
    const { HostConfig = {}, NetworkingConfig, Runtime: _, ...given } = asked;
    if (typeof given.Image !== "string") throw invalid("A container needs an image");
    const { image, contents } = await this.images.get(given.Image, true);
    checkHostConfig(HostConfig);
    HostConfig.NetworkMode ||= "default";

    const Image = image.id.includes(given.Image) ? image.name ?? image.id : given.Image;
    const defaults = configOf(contents);
    const Config = mergeConfig({ ...given, Image }, {
      ...defaults,
      Cmd: defaults.Cmd ?? SERVER_COMMAND,
    });
    if (Config.Cmd === SERVER_COMMAND) Config.Cmd = null;
    const Name = checkName(
      name || `container-${randomId().slice(0, SHORT_ID_LENGTH)}`,
      this.records(),
    );
    const Networks = this.#networksOf(HostConfig, NetworkingConfig?.EndpointsConfig ?? {});
    const request = { Name, Config, HostConfig, Networks, Mounts: this.#mountsOf(HostConfig) };

    for (const link of HostConfig.Links ?? []) this.#link(link);

    // In the host, a container that has been renamed keeps its first name.
    const isTaken = this.#host.containers().some(({ spec }) => spec.name === Name);
    const spec = { ...plainSpecOf(request), ...isTaken && { name: randomId() } };
    const hosted = this.#host.create(spec, this.#workloadOf(contents, spec.command ?? []));
    Config.Hostname ||= hosted.id.slice(0, SHORT_ID_LENGTH);

    const known = typeof contents === "string" ? undefined : contents;
    const hiding = request.Mounts.filter(({ Type }) => Type !== "volume");
    const files = known?.files
      .filter(({ target }) => !hiding.some(({ Destination }) => contains(Destination, target)));
    copyFiles(files ?? [], this.#host.filesOf(hosted));
    const container = this.#admit(hosted, request, image.id, known);
    if (Object.hasOwn(Networks, "none")) await container.followNetworks();
    return container;
  }

  /** Starts a copy of a container's server. */
  async fork(original: string, name: string): Promise<HostedContainer> {
    const { hosted } = this.get(original);
    return await this.#host.fork(hosted, checkName(name, this.records())).catch((cause) => {
      throw new ContainerError("conflict", messageOf(cause), { cause });
    });
  }

  async connect(
    network: Network,
    container: ServerContainer,
    request?: Partial<Endpoint>,
  ): Promise<void> {
    const { Networks, Name, Id } = container.record;
    if (Object.hasOwn(Networks, network.Name)) {
      const message = `endpoint with name ${Name} already exists in network ${network.Name}`;
      throw new ContainerError("denied", message);
    }

    Networks[network.Name] = endpointIn(network, request);
    await container.followNetworks();
    this.events.emit("network", "connect", network.Id, { name: network.Name, container: Id });
  }

  async disconnect(network: Network, container: ServerContainer): Promise<void> {
    const { Networks, Id } = container.record;
    if (!Object.hasOwn(Networks, network.Name)) {
      const message = `container ${Id} is not connected to network ${network.Name}`;
      throw new ContainerError("denied", message);
    }

    delete Networks[network.Name];
    await container.followNetworks();
    this.events.emit("network", "disconnect", network.Id, { name: network.Name, container: Id });
  }

  /** Returns the workload that runs in place of a server or its command, if anything does. */
  #workloadOf(contents: Contents, command: readonly string[]): Workload | undefined {
    if (contents === "zookeeper" && startsZooKeeper(command)) return runZooKeeper;
    if (contents !== "reaper") return undefined;
    return (hosted) => runReaper(hosted, (labels) => this.#reap(hosted, labels));
  }

  #membersOf({ Name }: Network): ContainerRecord[] {
    return this.records().filter(({ Networks }) => Object.hasOwn(Networks, Name));
  }

  #networksOf(
    { NetworkMode: mode = "default" }: HostConfig,
    requests: Record<string, Partial<Endpoint> | undefined>,
  ): Record<string, Endpoint> {
    if (mode.startsWith("container:")) throw unsupported("sharing the network of a container");
    const hasOwn = mode === "default" && Object.keys(requests).length > 0;
    const named = Object.entries(hasOwn ? requests : { [mode]: undefined, ...requests });
    return Object.fromEntries(named.map(([name, request]) => {
      const network = this.networks.get(name === "default" ? "bridge" : name);
      return [network.Name, endpointIn(network, request)];
    }));
  }

  /** Reads `name:alias`. The alias then counts for all containers of the network. */
  #link(link: string): void {
    const [name = "", alias = name] = link.split(":");
    const target = this.get(name);
    for (const endpoint of Object.values(target.record.Networks)) {
      endpoint.Aliases = [...new Set([...endpoint.Aliases ?? [], posix.basename(alias)])];
    }
    target.updateAddress();
  }

  #mountsOf(host: HostConfig): MountPoint[] {
    const { requests, tmpfs } = readMounts(host);
    const inherited = (host.VolumesFrom ?? [])
      .flatMap((from) => this.get(from.split(":")[0]!).record.Mounts);
    const inMemory = tmpfs.map(([Target]): typeof requests[number] => ({ Type: "tmpfs", Target }));

    const own = [...requests, ...inMemory].map((request): MountPoint => {
      const { Type = "volume", Source = "", Target, ReadOnly, VolumeOptions } = request;
      const volume = Type === "volume" && Source &&
        this.volumes.create(Source, VolumeOptions?.Labels);
      return {
        Type: Type as MountPoint["Type"],
        ...volume && { Name: volume.Name, Driver: "local" },
        Source: Type === "bind" ? Source : "",
        Destination: posix.resolve(Target!),
        Mode: "",
        RW: !ReadOnly,
        Propagation: "",
      };
    });
    return [...inherited, ...own];
  }

  #admit(
    hosted: HostedContainer,
    request: Request,
    imageId: string,
    known?: KnownImage,
  ): ServerContainer {
    const record = recordOf(hosted, request, imageId);
    const container = new ServerContainer(hosted, record, {
      events: this.events,
      folder: this.#host.filesOf(hosted),
      known,
      warn: this.#warn,
    });
    this.containers.set(hosted.id, container);
    container.emit("create");
    return container;
  }

  /** Takes in a container that Compose or an earlier process has made. One of a project is in its network. */
  #adopt(hosted: HostedContainer): void {
    const { spec } = hosted;
    const { project } = spec;
    const Name = project === undefined ? spec.networks?.[0] ?? "bridge" : `${project}_default`;
    const Labels: Record<string, string> = project === undefined
      ? {}
      : { "com.docker.compose.project": project };
    const network = this.networks.find(Name) ?? this.networks.create({ Name, Labels });

    const request = requestOf(spec, dataVolumeOf(spec));
    request.Config.Hostname = hosted.id.slice(0, SHORT_ID_LENGTH);
    request.HostConfig.NetworkMode = Name;
    request.Networks[Name] = endpointIn(network, { Aliases: [...spec.hostnames] });
    this.#admit(hosted, request, this.images.add(spec.image).id);
  }

  #follow(hosted: HostedContainer, action: ContainerAction): void {
    const { project, forkOf } = hosted.spec;
    if (action === "create" && (project ?? forkOf) !== undefined) this.#adopt(hosted);
    const container = this.containers.get(hosted.id);
    if (action === "destroy") this.containers.delete(hosted.id);
    container?.notify(action);

    const network = action === "destroy" && project && this.networks.find(`${project}_default`);
    if (network && this.#membersOf(network).length === 0) this.networks.remove(network);
  }

  /** Removes the containers, networks and volumes that have all of some labels. */
  async #reap(reaper: HostedContainer, label: string[]): Promise<void> {
    const matches = filterBy<{ Labels?: Record<string, string> }>(
      JSON.stringify({ label }),
      ({ Labels }) => Labels,
      {},
    );
    for (const { hosted, record } of [...this.containers.values()]) {
      if (hosted !== reaper && matches(record.Config)) await hosted.remove({ isForced: true });
    }
    for (const network of this.networks.list().filter(matches)) {
      if (this.#membersOf(network).length === 0) this.networks.remove(network);
    }
    for (const volume of this.volumes.list().filter(matches)) {
      const isUsed = this.usersOf(volume).length > 0 || this.volumes.findOtherUser(volume);
      if (!isUsed) this.volumes.remove(volume);
    }
  }
}

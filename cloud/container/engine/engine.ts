/** Everything in one data folder: containers, images, networks and volumes. */
import { hostname } from "node:os";
import { messageOf } from "../../../_internal/message_of.ts";
import { discard } from "../_discard.ts";
import { screenFields } from "../_fields.ts";
import { randomId } from "../_ids.ts";
import { lossHandler, type OnLoss, readNeeded } from "../_losses.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import { parseJson, type RunConfig } from "../images/formats.ts";
import { ImageStore } from "../images/image_store.ts";
import type { RegistrySettings } from "../images/registry.ts";

import { exists, isInUserNamespace, MNT_DETACH, raw, readFile } from "../linux/sys.ts";
import type { AddressPool } from "../network/address_pools.ts";
import { parseAddress } from "../network/addresses.ts";
import { type Endpoint, type Network, Networks } from "../network/networks.ts";
import { checkHeapRoom } from "../_heap_room.ts";
import { refuseOthers } from "../runtime/spec.ts";
import {
  checkHostConfig,
  checkMac,
  checkName,
  checkRequest,
  type Config,
  type HostConfig,
  invalid,
  mergeConfig,
} from "./config.ts";
import { makeScaffold } from "./container_files.ts";
import type { Launcher } from "./container_process.ts";
import { Events, nowText } from "./events.ts";
import { KEPT_FILE, ManagedContainer, type Surroundings } from "./managed_container.ts";
import { ANONYMOUS, type Volume } from "./mounts.ts";
import { filterOf, resourcesOf } from "./oci_spec.ts";
import { type ContainerRecord, createdState } from "./record.ts";
import { Volumes } from "./volumes.ts";

export interface CreateRequest extends Config {
  Runtime?: string;
  HostConfig?: HostConfig;
  NetworkingConfig?: { EndpointsConfig?: Record<string, Partial<Endpoint> | undefined> };
}

interface Settings extends RegistrySettings {
  "default-address-pools"?: AddressPool[];
}

export class Engine implements Surroundings {
  readonly folder: string;
  readonly isRootless: boolean;
  readonly launcher: Launcher;
  readonly events = new Events();
  readonly containers = new Map<string, ManagedContainer>();
  readonly networks: Networks;
  readonly volumes: Volumes;
  readonly images: ImageStore;
  readonly #onLoss: OnLoss;

  constructor(folder: string, isRootless: boolean, launcher: Launcher) {
    this.folder = folder;
    this.isRootless = isRootless;
    this.launcher = launcher;
    const onLoss = this.#onLoss = lossHandler(folder);
    makeScaffold(`${folder}/scaffold`);
    this.volumes = new Volumes(`${folder}/volumes`, this.events, onLoss);
    this.networks = new Networks(
      folder,
      isRootless,
      ({ Name }) =>
        this.records().flatMap(({ Networks }) => Networks[Name]?.IPAddress ? [Networks[Name]] : []),
      () => this.settings["default-address-pools"],
      onLoss,
    );
    this.images = new ImageStore(
      `${folder}/images`,
      (id) => this.records().find(({ Image }) => Image === id)?.Id,
      onLoss,
    );
  }

  #load(id: string): void {
    const folder = `${this.folder}/containers/${id}`, path = `${folder}/container.json`;
    const isDiscarded = id.startsWith(".");
    const isKept = !isDiscarded && exists(`${folder}/${KEPT_FILE}`);
    if (
      isKept && !readNeeded(path, this.#onLoss, `move the container's files to ${this.folder}/lost`)
    ) {
      raw("umount2", `${folder}/view`, MNT_DETACH);
      Deno.mkdirSync(`${this.folder}/lost`, { recursive: true });
      return Deno.renameSync(folder, `${this.folder}/lost/${id}`);
    }
    // After a power cut, the record of a container that was to be thrown away may be empty.
    if (isDiscarded || !exists(path) || Deno.statSync(path).size === 0) {
      raw("umount2", `${folder}/view`, MNT_DETACH);
      return discard(folder);
    }
    try {
      const record: ContainerRecord = JSON.parse(Deno.readTextFileSync(path));
      // A repair gives the built-in networks new IDs.
      for (const { Name, Id } of this.networks.list()) {
        if (Object.hasOwn(record.Networks, Name) && !record.run) {
          record.Networks[Name]!.NetworkID = Id;
        }
      }
      this.containers.set(id, new ManagedContainer(this, record));
    } catch (error) {
      console.error(
        `Cannot read the container in ${folder}, which is left as it is: ${messageOf(error)}`,
      );
    }
  }

  /** The next container that named a volume which has vanished would make an empty one for all. */
  #requireVolumes(): void {
    const names = new Set(
      this.records().flatMap(({ Mounts }) => Mounts.flatMap(({ Name }) => Name ?? [])),
    );
    for (const { Name } of this.volumes.list()) names.delete(Name);
    for (const name of names) {
      this.#onLoss(`${this.folder}/volumes/${name} is missing`, "make the volume empty");
      this.volumes.create(name);
    }
  }

  /** Finds the containers again, and clears away what a kill has left. */
  async recover(): Promise<void> {
    Deno.mkdirSync(`${this.folder}/containers`, { recursive: true });
    for (const { name } of [...Deno.readDirSync(`${this.folder}/containers`)]) {
      this.#load(name);
    }
    this.#requireVolumes();
    await Promise.all(
      [...this.containers.values()].map((container) =>
        container.recover().catch((error) => console.error(messageOf(error)))
      ),
    );
    this.launcher.forgetUnclaimed();
    this.networks.lowerUnused();
  }

  /** The settings in the folder's `daemon.json`, which is read at each use. */
  get settings(): Settings {
    const settings = parseJson<Settings>(
      new TextEncoder().encode(readFile(`${this.folder}/daemon.json`) ?? "{}"),
      "daemon.json",
    );
    refuseOthers(
      "in daemon.json, ",
      settings,
      "registry-mirrors insecure-registries default-address-pools",
    );
    return settings;
  }

  records(): ContainerRecord[] {
    return [...this.containers.values()].map(({ record }) => record);
  }

  /** Finds a container by id, by name, or by the start of an id that is unique. */
  get(text: string): ManagedContainer {
    const name = text.replace(/^\//, "");
    const exact = this.containers.get(name) ??
      this.containers.values().find(({ record }) => record.Name === name);
    const found = exact
      ? [exact]
      : [...this.containers.values()].filter(({ record }) =>
        name !== "" && record.Id.startsWith(name)
      );
    if (found.length > 1) throw invalid(`Several containers have an ID that starts with ${text}`);
    if (found.length === 0) throw new ContainerError("not_found", `No such container: ${text}`);
    return found[0]!;
  }

  /** Returns a name without its slash, if it is valid and free. */
  checkName(text: string): string {
    return checkName(text, this.records());
  }

  #endpointOf(network: Network, request: Partial<Endpoint> = {}): Endpoint {
    screenFields("an endpoint's ", request, "IPAMConfig Aliases Links MacAddress");
    const { IPAMConfig, Aliases, Links, MacAddress = "" } = request;
    if ((IPAMConfig as { IPv6Address?: string } | undefined)?.IPv6Address) {
      throw unsupported("IPv6");
    }
    [IPAMConfig?.IPv4Address || [], IPAMConfig?.LinkLocalIPs ?? []].flat().forEach(parseAddress);
    checkMac(MacAddress);
    return {
      NetworkID: network.Id,
      EndpointID: "",
      IPAMConfig,
      Aliases,
      Links,
      MacAddress,
      DesiredMacAddress: MacAddress,
      IPAddress: "",
      IPPrefixLen: 0,
      Gateway: "",
    };
  }

  #networksOf(
    host: HostConfig,
    requests: Record<string, Partial<Endpoint> | undefined>,
  ): Record<string, Endpoint> {
    const mode = host.NetworkMode!;
    if (mode.startsWith("container:")) return {};
    const named = Object.keys(requests).length > 0 && mode === "default"
      ? requests
      : { [mode]: undefined, ...requests };
    const endpoints = Object.entries(named).map(([name, request]) => {
      const network = this.networks.get(name === "default" ? "bridge" : name);
      return [network.Name, this.#endpointOf(network, request)] as const;
    });
    const alone = endpoints.find(([name]) => name === "host" || name === "none")?.[0];
    if (alone && endpoints.some(([name]) => name !== alone)) {
      throw invalid(`The network "${alone}" cannot be combined with others`);
    }
    if (alone) host.NetworkMode = alone;
    return Object.fromEntries(endpoints);
  }

  /** `defaults` stand in for the image's configuration. */
  async create(
    request: CreateRequest,
    name: string | undefined,
    isOwned = false,
    defaults?: RunConfig,
  ): Promise<ManagedContainer> {
    // Some clients put the runtime beside the container's own settings.
    checkRequest(request);
    checkHeapRoom(request);
    const { HostConfig: host = {}, NetworkingConfig, Runtime, ...given } = request;
    if (Runtime) host.Runtime ??= Runtime;
    checkHostConfig(host);
    filterOf(host);
    resourcesOf(host);
    if (host.Rootfs && !(host.Rootfs.startsWith("/") && exists(`${host.Rootfs}/.`))) {
      throw invalid(`Cannot use ${host.Rootfs} as the root: it is not a folder`);
    }
    if (!host.Rootfs && typeof given.Image !== "string") {
      throw invalid("A container needs an image");
    }
    // Root's layers mark deleted folders in a way that a user namespace cannot read.
    if (host.UsernsMode === "private" && !host.Rootfs && !isInUserNamespace()) {
      throw unsupported("a user namespace for an image, as root");
    }
    const image = host.Rootfs ? undefined : this.images.get(given.Image);
    const Id = randomId(),
      Config = mergeConfig(
        { ...given, Image: host.Rootfs || given.Image },
        defaults ?? image?.config.config ?? {},
      );
    const Name = this.checkName(name || `container-${Id.slice(0, 12)}`);
    host.NetworkMode = Config.NetworkDisabled ? "none" : host.NetworkMode || "default";
    Config.Hostname ||= host.UTSMode === "host"
      ? hostname()
      : host.Rootfs
      ? `container-${Id.slice(0, 12)}`
      : Id.slice(0, 12);
    const Networks = this.#networksOf(host, NetworkingConfig?.EndpointsConfig ?? {});
    const inherited = (host.VolumesFrom ?? []).map((from) => from.split(":")).flatMap((
      [other, mode],
    ) =>
      this.get(other!).record.Mounts.filter(({ Type }) => Type !== "tmpfs").map((mount) => ({
        ...mount,
        RW: mount.RW && mode !== "ro",
      }))
    );
    const container = new ManagedContainer(this, {
      format: 1,
      Id,
      Name,
      Created: nowText(),
      Image: image?.id ?? "",
      Config,
      HostConfig: host,
      Networks,
      Mounts: [],
      State: createdState(),
      RestartCount: 0,
      isOwned,
      isStopped: false,
    });
    this.containers.set(Id, container);
    try {
      await container.lock.run(async () => {
        container.record.Mounts = this.volumes.mountsOf(Config, host, inherited);
        for (const part of ["diff", "view"]) {
          Deno.mkdirSync(`${container.folder}/${part}`, { recursive: true });
        }
        container.save();
        if (image) await this.images.mend(image);
        await container.files.fillVolumes();
      });
    } catch (error) {
      await container.remove(true, true);
      throw error;
    }
    container.emit("create");
    return container;
  }

  usersOf({ Name }: Volume): ContainerRecord[] {
    return this.records().filter(({ Mounts }) => Mounts.some((mount) => mount.Name === Name));
  }

  forget({ Id, Mounts }: ContainerRecord, withVolumes: boolean): void {
    this.containers.delete(Id);
    for (const volume of withVolumes && Mounts.length > 0 ? this.volumes.list() : []) {
      const isOwn = ANONYMOUS in volume.Labels && Mounts.some(({ Name }) => Name === volume.Name);
      if (isOwn && this.usersOf(volume).length === 0) this.volumes.remove(volume);
    }
  }

  connect(
    network: Network,
    container: ManagedContainer,
    request: Partial<Endpoint> | undefined,
  ): Promise<void> {
    return container.lock.run(() => {
      const { Networks, HostConfig, Name, Id } = container.record;
      if (Object.hasOwn(Networks, network.Name)) {
        throw new ContainerError(
          "denied",
          `endpoint with name ${Name} already exists in network ${network.Name}`,
        );
      }
      if (
        network.Driver !== "bridge" || "none" in Networks ||
        /^(?:host$|container:)/.test(HostConfig.NetworkMode!)
      ) {
        throw invalid(
          `Cannot connect ${Name} to ${network.Name}: host, none and shared networks cannot be combined with others`,
        );
      }
      Networks[network.Name] = this.#endpointOf(network, request);
      try {
        if (container.process) container.network.connect(Networks[network.Name]!);
        container.save();
      } catch (error) {
        if (Networks[network.Name]!.IPAddress) this.networks.disconnect(Networks[network.Name]!);
        delete Networks[network.Name];
        throw error;
      }
      this.events.emit("network", "connect", network.Id, { name: network.Name, container: Id });
    });
  }

  disconnect(network: Network, container: ManagedContainer): Promise<void> {
    return container.lock.run(() => {
      const { Networks, Id } = container.record, endpoint = Networks[network.Name];
      if (endpoint === undefined || network.Name === "host") {
        throw new ContainerError(
          "denied",
          `container ${Id} is not connected to network ${network.Name}, or cannot leave it`,
        );
      }
      const { [network.Name]: _, ...others } = Networks;
      container.save({ Networks: others });
      if (endpoint.IPAddress) this.networks.disconnect(endpoint);
      if (container.process) container.network.writeFiles();
      this.events.emit("network", "disconnect", network.Id, { name: network.Name, container: Id });
    });
  }
}

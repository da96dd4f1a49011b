/** A running container's side of the network: interfaces, names, ports and the files in `/etc`. */
import { portKeys } from "../images/dockerfile.ts";
import { type Fd, O, open, raw, readFile, writeAll } from "../linux/sys.ts";
import { NAME_SERVER, serveNames } from "../network/name_server.ts";
import { type Endpoint, type Networks, release } from "../network/networks.ts";
import { connectTo, type Port, publish, type Target } from "../network/published_port.ts";
import { namespacePath } from "../runtime/launch.ts";
import { invalid, parseExtraHost, type PortBinding } from "./config.ts";
import type { ContainerRecord } from "./record.ts";

/** The sender in a container without a network. Images such as PostgreSQL's ask 127.0.0.1 for no password. */
const OUTSIDE = "127.0.0.2";

/** Reads a link, `name[:alias]`. */
export function parseLink(link: string): [name: string, alias: string] {
  const [name = "", alias = name] = link.split(":").map((part) => part.replace(/^.*\//, ""));
  return [name, alias];
}

function hostResolver(keyword: string): string[] {
  return (readFile("/etc/resolv.conf") ?? "").split("\n").map((line) => line.trim().split(/\s+/))
    .filter(([first]) => first === keyword).flatMap((words) => words.slice(1));
}

export class ContainerNetwork {
  readonly #record: ContainerRecord;
  readonly #folder: string;
  readonly #networks: Networks;
  readonly #neighbours: () => Iterable<ContainerRecord>;
  readonly #listeners: Port[] = [];
  #namespace: Fd | undefined;
  #nameServer: Fd | undefined;

  constructor(
    record: ContainerRecord,
    folder: string,
    networks: Networks,
    neighbours: () => Iterable<ContainerRecord>,
  ) {
    this.#record = record;
    this.#folder = folder;
    this.#networks = networks;
    this.#neighbours = neighbours;
  }

  get #endpoints(): Endpoint[] {
    return Object.entries(this.#record.Networks).filter(([name]) =>
      name !== "host" && name !== "none"
    ).map(([, endpoint]) => endpoint);
  }

  get #isShared(): boolean {
    return /^(?:host$|container:)/.test(this.#record.HostConfig.NetworkMode!);
  }

  /** Writes in place, since the container has these very files mounted. */
  writeFiles(): void {
    const {
      Config: { Hostname, Domainname },
      HostConfig: { NetworkMode, ExtraHosts = [], Dns = [], DnsSearch = [], DnsOptions = [] },
    } = this.#record;
    const isHost = NetworkMode === "host",
      connected = this.#endpoints.filter(({ IPAddress }) => IPAddress);
    const names = Domainname ? `${Hostname}.${Domainname} ${Hostname}` : Hostname;
    const gateway = connected[0]?.Gateway ?? "127.0.0.1";
    const extra = ExtraHosts.map(parseExtraHost).map(({ name, address }) =>
      `${address === "host-gateway" ? gateway : address}\t${name}`
    );
    const own = (connected.length > 0 ? connected : [{ IPAddress: "127.0.1.1" }]).map((
      { IPAddress },
    ) => `${IPAddress}\t${names}`);
    const servers = !isHost ? [NAME_SERVER] : Dns.length > 0 ? Dns : hostResolver("nameserver");
    const search = DnsSearch.length > 0
      ? DnsSearch.filter((domain) => domain !== ".")
      : isHost || connected.length > 0
      ? hostResolver("search")
      : [];
    const files = {
      hostname: [Hostname],
      hosts: [
        isHost
          ? readFile("/etc/hosts") ?? ""
          : "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback",
        ...extra,
        ...own,
      ],
      "resolv.conf": [
        ...servers.map((server) => `nameserver ${server}`),
        ...search.length > 0 ? [`search ${search.join(" ")}`] : [],
        `options ${[...isHost ? [] : ["ndots:0"], ...DnsOptions].join(" ")}`,
      ],
    };
    for (const [name, lines] of Object.entries(files)) {
      // Without O_TRUNC, after which ext4 would write the file out at once.
      using file = open(`${this.#folder}/${name}`, O.WRONLY | O.CREAT, 0o644);
      const bytes = new TextEncoder().encode(`${lines.join("\n")}\n`);
      writeAll(file.fd, bytes, name);
      raw("ftruncate", file.fd, bytes.length);
    }
  }

  #lookUp(asked: string): string[] {
    for (const [network, { Links = [] }] of Object.entries(this.#record.Networks)) {
      const linked = [...Links, ...this.#record.HostConfig.Links ?? []].map(parseLink).find((
        [, alias],
      ) => alias.toLowerCase() === asked);
      const wanted = linked?.[0].toLowerCase() ?? asked;
      const addresses = [...this.#neighbours()].flatMap(({ Id, Name, Config, Networks }) => {
        const { IPAddress, Aliases = [] } = Networks[network] ?? {};
        const names = [Name, Id.slice(0, 12), Config.Hostname!, ...Aliases].flatMap((
          name,
        ) => [name, `${name}.${network}`]);
        return IPAddress && names.some((name) => name.toLowerCase() === wanted) ? [IPAddress] : [];
      });
      if (addresses.length > 0) return addresses;
    }
    return [];
  }

  #serveNames(): void {
    const { Dns = [] } = this.#record.HostConfig;
    const hasWayOut = (): boolean =>
      this.#networks.hub === undefined &&
      this.#endpoints.some(({ NetworkID }) => !this.#networks.get(NetworkID).Internal);
    this.#nameServer ??= serveNames(this.#namespace!, {
      lookUp: (name) => this.#lookUp(name),
      upstreams: () => !hasWayOut() ? [] : Dns.length > 0 ? Dns : hostResolver("nameserver"),
    });
  }

  /** Without a network, connections arrive on the container's loopback interface. */
  #target(port: number): Target {
    const address = this.#endpoints.find(({ IPAddress }) => IPAddress)?.IPAddress;
    return address
      ? { namespace: this.#networks.hub, address, port }
      : { namespace: this.#namespace, address: "127.0.0.1", port, source: OUTSIDE };
  }

  /** Whether something in the container accepts connections on a port. */
  async isListening(port: number): Promise<boolean> {
    if (this.#namespace === undefined && this.#record.HostConfig.NetworkMode !== "host") {
      return false;
    }
    using socket = await connectTo(this.#target(port));
    return socket !== undefined;
  }

  /** Opens a free port of 127.0.0.1 that leads to a port on the container's own loopback interface, for those with the secret. */
  relay(port: number, secret: string): Port {
    const namespace = this.#namespace;
    if (namespace === undefined) throw invalid("The container has no network of its own");
    const listener = publish(
      "127.0.0.1",
      0,
      () => ({ namespace, address: "127.0.0.1", port, secret }),
    );
    this.#listeners.push(listener);
    return listener;
  }

  #publish(): void {
    const {
      HostConfig: { PortBindings = {}, PublishAllPorts },
      Config: { ExposedPorts = {} },
      run,
    } = this.#record;
    const exposed = PublishAllPorts
      ? Object.keys(ExposedPorts).filter((key) => !key.endsWith("/sctp")).map((key) => [key, []])
      : [];
    const wanted = Object.keys(run!.ports).length > 0
      ? run!.ports
      : { ...Object.fromEntries(exposed), ...PortBindings } as typeof PortBindings;
    if (this.#isShared && Object.keys(wanted).length > 0) {
      throw invalid(
        `Cannot publish ports with the network mode ${this.#record.HostConfig.NetworkMode}`,
      );
    }
    for (const [key, bindings] of Object.entries(wanted)) {
      run!.ports[portKeys(key)[0]!] = (bindings?.length ? bindings : [{}]).map(
        ({ HostIp, HostPort }: PortBinding) => {
          const choices = portKeys(HostPort || "0").map((choice) => Number.parseInt(choice));
          for (;;) {
            try {
              const listener = publish(
                HostIp || "127.0.0.1",
                choices.shift()!,
                () => this.#target(Number.parseInt(key)),
                /udp$/i.test(key),
              );
              this.#listeners.push(listener);
              return { HostIp: HostIp || "127.0.0.1", HostPort: String(listener.port) };
            } catch (error) {
              if (choices.length === 0) {
                throw error;
              }
            }
          }
        },
      );
    }
  }

  /** Sets up a new container's network, or resumes serving one that an earlier supervisor set up. */
  open(pid: number): void {
    if (!this.#isShared) this.#namespace = open(namespacePath(pid, "network"));
    for (const endpoint of this.#endpoints) this.connect(endpoint);
    this.#publish();
  }

  connect(endpoint: Endpoint): void {
    const isFirst = endpoint === this.#endpoints[0];
    if (!endpoint.IPAddress) {
      this.#networks.connect(
        endpoint,
        this.#namespace!,
        endpoint.DesiredMacAddress || (isFirst ? this.#record.Config.MacAddress : undefined),
      );
      this.writeFiles();
    }
    this.#serveNames();
  }

  async close(): Promise<void> {
    this.#nameServer?.close();
    this.#namespace?.close();
    this.#nameServer = this.#namespace = undefined;
    this.#endpoints.forEach(release);
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close()));
  }
}

/** A node's ways in to all applications: its proxy, forwarded ports and DNS server. */
import { getServers } from "node:dns";
import { BlockList, isIPv4 } from "node:net";
import { join } from "@std/path";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { authorityOf, hostnameOf, isAnyAddress } from "../../../_internal/net/address.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";
import type { ContainerNetwork, Endpoint, Member, Mesh, Peers, Route } from "../contract.ts";
import {
  type Addresses,
  ContainerAddresses,
  foundTargets,
  LoopbackAddresses,
} from "./_addresses.ts";
import type { MeshAcmeOptions } from "./_certificates.ts";
import { DnsServer } from "./_dns_server.ts";
import { Gates } from "./_gates.ts";
import { HopClient, HopServer } from "./_hop.ts";
import { Ingress } from "./ingress.ts";
import { mayReach, namesFor } from "./_networks.ts";
import { type Forwarding, Ports } from "./ports.ts";
import { Replicas } from "./_replicas.ts";
import { Service } from "./_service.ts";
import type { Traffic } from "./_traffic.ts";

export type { MeshAcmeOptions, Traffic };

/** Options of {@linkcode openMesh}. A port of 0 picks a free one. */
export interface MeshOptions {
  member: Member;
  peers: Pick<Peers, "name">;
  network: ContainerNetwork | undefined;
  /** Returns the application of the container at an address. */
  appAt?(address: string): Promise<string | undefined>;
  /** The address of the proxy and the DNS server, and the default one of published ports. */
  httpHostname: string;
  httpPort: number;
  /** It opens with the first certificate. [default: 443] */
  httpsPort?: number | undefined;
  meshPort: number;
  dnsPort: number;
  /** Gets certificates for the applications' own domains. */
  acme?: MeshAcmeOptions | undefined;
  /** Whether load balancers are told to send requests here. */
  isInService?(): boolean;
  /** The addresses whose `X-Forwarded-*` are passed on, as those of containers are. */
  trustedProxies?: readonly string[];
  /** Files that each have a certificate chain and its key. */
  certificates?: readonly string[];
  log: Log;
}

export interface MeasuredMesh extends Mesh {
  /** The requests that have entered the cluster at this node, by application. */
  traffic(): Traffic[];
}

const TICK_MS = 1_000;
/** How often ports that could not be opened are tried again. */
const RETRY_TICKS = 2;

/**
 * Opens the ports, without routes.
 *
 * @throws {ListenError} If the HTTP, mesh or DNS port is taken.
 */
export async function openMesh(options: MeshOptions): Promise<MeasuredMesh> {
  const mesh = new NodeMesh(options);
  try {
    await mesh.listen();
    return mesh;
  } catch (error) {
    await mesh[Symbol.asyncDispose]();
    throw error;
  }
}

class NodeMesh implements MeasuredMesh {
  readonly addresses = { mesh: "", http: "", dns: "" };
  readonly #options: MeshOptions;
  readonly #hopClient: HopClient;
  readonly #hopServer: HopServer;
  readonly #replicas: Replicas;
  readonly #ingress: Ingress;
  readonly #ports: Ports;
  readonly #gates: Gates;
  readonly #appAddresses: Addresses;
  readonly #services = new Map<string, Service>();
  /** Those of removed applications, until their last requests have ended. */
  readonly #removed = new Map<Service, Service["members"]>();
  readonly #changes = new Mutex();
  /** The addresses at which this node's replicas reach applications. */
  #forReplicas: readonly Forwarding[] = [];
  #portsSignature = "";
  #dns: DnsServer | undefined;
  #gatewayDns: DnsServer | undefined;
  #containers: BlockList | undefined;
  #gatewayProblems: string[] = [];
  #ticker: Timer | undefined;
  #ticks = 0;
  #isClosed = false;

  constructor(options: MeshOptions) {
    const { member, peers, network } = this.#options = options;
    this.#hopClient = new HopClient(member, () => {
      for (const service of this.#services.values()) service.update(service.route);
    });
    this.#hopServer = new HopServer(member);
    this.#replicas = new Replicas(peers.name, this.#hopClient);
    const isContainer = (address: string) => this.#containers?.check(address) ?? false;
    const admits = (client: Deno.Addr, app: string) => this.#admits(client, app);
    this.#ingress = new Ingress({ ...options, isContainer, admits });
    this.#gates = new Gates(isContainer);
    this.#ports = new Ports(async (client, { app, target, isInner }) => {
      if (isInner && !await admits(client.remoteAddr, app)) return;
      const find = () => this.#services.get(app);
      await find()?.accept(client, target, (stream) => this.#ingress.serveConnection(stream, find));
    });
    this.#appAddresses = network
      ? new ContainerAddresses(network)
      : new LoopbackAddresses(join(member.folder, "mesh"), this.#ports);
  }

  get #routes(): Route[] {
    return [...this.#services.values()].map(({ route }) => route);
  }

  /** Returns the application of the replica at an address. The node itself is none. */
  async #appAt(address: string): Promise<string | undefined> {
    return this.#containers?.check(address) ? await this.#options.appAt?.(address) : undefined;
  }

  async #admits(client: Deno.Addr, app: string): Promise<boolean> {
    const caller = await this.#appAt((client as Deno.NetAddr).hostname.replace(/^::ffff:/, ""));
    const route = this.#services.get(app)?.route;
    return caller === undefined || !route || mayReach(this.#services.get(caller)?.route, route);
  }

  #namesFor(app: string | undefined): Map<string, Route> {
    if (app === undefined) return new Map(this.#routes.map((route) => [route.app, route]));
    return namesFor(this.#services.get(app)?.route, this.#routes);
  }

  async listen(): Promise<void> {
    const { member, httpHostname: hostname, meshPort, dnsPort } = this.#options;
    const host = isAnyAddress(hostname) ? member.host : hostname;
    this.addresses.http = authorityOf(host, this.#ingress.listen());
    this.addresses.mesh = authorityOf(member.host, await this.#hopServer.listen(meshPort));
    const zone = { routeOf: (app: string) => this.#services.get(app)?.route };
    this.#dns = await DnsServer.start({ hostname, port: dnsPort, zone });
    this.addresses.dns = authorityOf(host, this.#dns.port);
    this.#ticker = systemClock.every(TICK_MS, () => this.#tick());
  }

  update(
    routes: readonly Route[],
    local: readonly Endpoint[],
    hosts: readonly string[] = [],
  ): void {
    if (this.#isClosed) return;
    const { log, network, trustedProxies = [] } = this.#options;
    const trusted = [...trustedProxies, ...network ? [network.range] : []];
    const names = new Set(routes.map(({ app }) => app));
    for (const [app, service] of this.#services) {
      if (names.has(app)) continue;
      this.#services.delete(app);
      this.#removed.set(service, service.members);
      service.update({ ...service.route, endpoints: [] });
    }
    for (const route of routes) {
      const service = this.#services.get(route.app) ??
        new Service(route, this.#replicas, log, trusted);
      this.#services.set(route.app, service);
      service.update(route);
    }
    this.#hopServer.replicas = new Map(local.map((endpoint) => [endpoint.id, endpoint]));
    this.#gates.update(local, hosts);
    this.#ingress.setServices(this.#services);
    const signature = JSON.stringify(
      routes.map((it) => [it.app, it.targets, it.ports, it.udpPorts, foundTargets(it)]),
    );
    if (signature !== this.#portsSignature) this.#changePorts();
    this.#portsSignature = signature;
  }

  #changePorts(): void {
    this.#changes.run(async () => {
      if (this.#isClosed) return;
      const { httpHostname } = this.#options;
      const routes = this.#routes;
      const own = await this.#appAddresses.assign(routes);
      const published = routes.flatMap(({ app, ports, udpPorts = [] }) => {
        const udp = udpPorts.map((each) => ({ ...each, target: `${each.target}/udp` as const }));
        return [...ports, ...udp].map(({ hostname = httpHostname, published: port, target }) => (
          { hostname, port, app, target }
        ));
      });
      this.#forReplicas = own;
      await this.#ports.set([...this.#ingress.adopt(own), ...published]);
      await this.#serveGateway();
    }).catch((error) => this.#options.log(logEntry("error", "ports were not changed", { error })));
  }

  async #serveGateway(): Promise<void> {
    const { network } = this.#options;
    if (network === undefined || this.#gatewayDns !== undefined) return;
    try {
      const containers = this.#containers = new BlockList();
      const [first, prefix] = network.range.split("/");
      containers.addSubnet(first!, Number(prefix));
      this.#gatewayDns = await DnsServer.start({
        hostname: network.gateway,
        port: 53,
        zone: async (client) => {
          const names = this.#namesFor(await this.#appAt(client));
          return { routeOf: (name) => names.get(name), addresses: this.#appAddresses.byApp };
        },
        resolversFor: (client) => containers.check(client) ? getServers().map(resolverOf) : [],
      });
      this.#gatewayProblems = [];
    } catch (error) {
      this.#gatewayProblems = [`Containers have no DNS server. ${(error as Error).message}`];
    }
  }

  #tick(): void {
    const services = [...this.#services.values()];
    const routed = new Set(services.flatMap(({ members }) => members));
    for (const service of services) service.traffic.tick();
    for (const [service, members] of this.#removed) {
      if (members.every(({ active }) => active === 0) && this.#removed.delete(service)) {
        void service.close();
      }
    }
    this.#replicas.prune(routed);
    this.#hopClient.tick((address) =>
      [...routed].some(({ endpoint }) => endpoint.mesh === address)
    );
    this.#hopServer.tick();
    this.#ingress.tick();
    if (this.#gates.problems.length > 0) this.#gates.open();
    if (++this.#ticks % RETRY_TICKS === 0 && this.#portProblems().length > 0) this.#changePorts();
  }

  async idle(id: string, signal: AbortSignal): Promise<void> {
    await Promise.all(
      [...this.#services.values(), ...this.#removed.keys()].map(({ settled }) => settled),
    );
    await this.#replicas.withId(id)?.idle(signal);
  }

  variables(app?: string): Promise<Record<string, string>> {
    return this.#changes.run(() => {
      const byApp = Map.groupBy(this.#forReplicas, ({ app }) => app);
      const variables: Record<string, string> = {};
      for (const [name, route] of this.#namesFor(app)) {
        for (const { target, hostname, port } of byApp.get(route.app) ?? []) {
          if (target !== undefined && !route.targets.includes(Number(target))) continue;
          const key = `${name}_URL${target ? `_${target}` : ""}`.toUpperCase().replace(/\W/g, "_");
          variables[key] = `http://${authorityOf(hostname, port)}`;
        }
      }
      return variables;
    });
  }

  inFlight(): Record<string, number> {
    return Object.fromEntries(
      [...this.#services].map(([app, { traffic }]) => [app, traffic.inFlight]),
    );
  }

  traffic(): Traffic[] {
    return [...this.#services].map(([app, { traffic }]) => traffic.snapshot(app));
  }

  #portProblems(): string[] {
    return [...this.#ports.problems, ...this.#appAddresses.problems, ...this.#gatewayProblems];
  }

  problems(): string[] {
    return [...this.#portProblems(), ...this.#gates.problems, ...this.#ingress.problems()];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#ticker?.cancel();
    await this.#changes.run(() => {});
    await this.#ingress.close();
    await Promise.all(
      [this.#ports, this.#gates, this.#hopServer, this.#dns, this.#gatewayDns].map((each) =>
        each?.close()
      ),
    );
    await Promise.all(
      [...this.#services.values(), ...this.#removed.keys()].map((each) => each.close()),
    );
    this.#hopClient.close();
  }
}

/** Reads an address of `getServers()`, which has a port only if that is not 53. */
export function resolverOf(server: string): { hostname: string; port: number } {
  if (!server.startsWith("[") && !isIPv4(server.split(":")[0]!)) {
    return { hostname: server, port: 53 };
  }
  const url = new URL(`dns://${server}`);
  return { hostname: hostnameOf(url), port: Number(url.port || 53) };
}

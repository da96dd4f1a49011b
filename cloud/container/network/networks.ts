/**
 * The networks of a data folder, in `networks.json`: `{ format: 1, networks }`. A bridge and its
 * firewall exist only while containers use them. Without root they lie in a namespace of our own.
 */
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { formatPreciseTime, preciseNow } from "../../../_internal/time.ts";
import { screenFields } from "../_fields.ts";
import { randomId } from "../_ids.ts";
import { type OnLoss, readNeeded } from "../_losses.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import { createNetworkNamespace } from "../linux/call_chain.ts";
import { checkHeapRoom } from "../_heap_room.ts";
import { exists, type Fd, open, readFile, writeControl } from "../linux/sys.ts";
import { type AddressPool, nameServers, subnetsOf } from "./address_pools.ts";
import {
  addressBytes,
  contains,
  formatAddress,
  overlap,
  parseAddress,
  parseSubnet,
  sizeOf,
  type Subnet,
} from "./addresses.ts";
import { addFirewall, Links, removeFirewall } from "./netlink.ts";

const MTU_OPTION = "com.docker.network.driver.mtu";
const BUILT_IN = { bridge: "bridge", host: "host", none: "null" };

interface Pool {
  Subnet: string;
  Gateway?: string;
  IPRange?: string;
  AuxiliaryAddresses?: Record<string, string>;
}

/** A network as the Engine API describes it. */
export interface Network {
  Id: string;
  Name: string;
  Created: string;
  Driver: string;
  Internal: boolean;
  Attachable: boolean;
  IPAM: { Driver: string; Config: Pool[] };
  Options: Record<string, string>;
  Labels: Record<string, string>;
}

/** A container's place in a network. The address is empty while it does not run. */
export interface Endpoint {
  NetworkID: string;
  EndpointID: string;
  IPAMConfig?: { IPv4Address?: string; LinkLocalIPs?: string[] } | undefined;
  Aliases?: string[] | undefined;
  Links?: string[] | undefined;
  MacAddress: string;
  DesiredMacAddress?: string | undefined;
  IPAddress: string;
  IPPrefixLen: number;
  Gateway: string;
}

const bridgeOf = ({ Id }: Network): string => `gw-${Id.slice(0, 12)}`;
const vethOf = ({ EndpointID }: Endpoint): string => `gwv${EndpointID.slice(0, 12)}`;
const macOf = (address: number): string =>
  [2, 0x42, ...addressBytes(address)].map((byte) => byte.toString(16).padStart(2, "0")).join(":");

export class Networks {
  /** The namespace of the bridges, unless it is the host's. */
  readonly #hubPath: string | undefined;
  readonly #path: string;
  #networks: readonly Network[];
  readonly #endpointsOf: (network: Network) => Endpoint[];
  readonly #pools: () => readonly AddressPool[] | undefined;
  readonly #raised = new Set<string>();
  #hub: Fd | undefined;

  constructor(
    folder: string,
    isRootless: boolean,
    endpointsOf: (network: Network) => Endpoint[],
    pools: () => readonly AddressPool[] | undefined,
    onLoss: OnLoss,
  ) {
    this.#pools = pools;
    this.#path = `${folder}/networks.json`;
    this.#hubPath = isRootless ? `${folder}/network.ns` : undefined;
    this.#endpointsOf = endpointsOf;
    // The folder of images is made after this file.
    const stored = exists(this.#path) || exists(`${folder}/images`)
      ? readNeeded<{ networks: Network[] }>(
        this.#path,
        onLoss,
        "forget the networks that you have created",
      )
      : undefined;
    this.#networks = stored?.networks ?? [];
    if (this.#networks.length > 0) return;
    this.#save(Object.entries(BUILT_IN).map(([Name, Driver]) => blank(Name, Driver)));
  }

  /** The namespace from which containers can be reached. */
  get hub(): Fd | undefined {
    if (this.#hubPath === undefined || this.#hub !== undefined) return this.#hub;
    // An earlier supervisor may have left it mounted, on the file system that all namespaces share.
    const deviceOf = (path: string) => exists(path) && Deno.statSync(path).dev;
    if (deviceOf(this.#hubPath) !== deviceOf("/proc/self/ns/net")) {
      createNetworkNamespace(this.#hubPath);
    }
    return this.#hub = open(this.#hubPath);
  }

  #save(networks = this.#networks): void {
    replaceContents(this.#path, JSON.stringify({ format: 1, networks }));
    this.#networks = networks;
  }

  list(): readonly Network[] {
    return this.#networks;
  }

  get(text: string): Network {
    const byId = this.#networks.filter(({ Id }) => text !== "" && Id.startsWith(text));
    const network = this.#networks.find(({ Name }) => Name === text) ??
      (byId.length === 1 ? byId[0] : undefined);
    if (network === undefined) throw new ContainerError("not_found", `network ${text} not found`);
    return network;
  }

  isBuiltIn({ Name }: Network): boolean {
    return Object.hasOwn(BUILT_IN, Name);
  }

  #takenSubnets(except?: Network): Subnet[] {
    using links = new Links(undefined);
    const ours = this.#networks.filter((other) => other !== except).flatMap(({ IPAM }) =>
      IPAM.Config
    );
    return [...links.routes(), ...ours.map(({ Subnet }) => parseSubnet(Subnet))];
  }

  #freePool(network: Network): Pool {
    const taken = [...this.#takenSubnets(network), ...nameServers()];
    const free = subnetsOf(this.#pools()).filter((subnet) =>
      !taken.some((other) => overlap(other, subnet))
    );
    const [first, second] = free.take(2);
    // The first is kept for the default network, which gets its subnet with its first container.
    const isKept = network.Name !== "bridge" && this.get("bridge").IPAM.Config.length === 0;
    const subnet = isKept && second || first;
    if (subnet === undefined) {
      throw new ContainerError(
        "in_use",
        "Cannot find a subnet that no route, name server or network uses: set default-address-pools in daemon.json",
      );
    }
    return {
      Subnet: `${formatAddress(subnet.first)}/${subnet.prefix}`,
      Gateway: formatAddress(subnet.first + 1),
    };
  }

  /** Whether a bridge that is down can come up with the subnet that it had. */
  #mayKeep(network: Network, subnet: Subnet): boolean {
    const isHit = (others: Subnet[]) => others.some((other) => overlap(other, subnet));
    if (isHit(this.#takenSubnets(network))) return false;
    // Somebody may have chosen the subnet of another network for a name server in a container.
    if (!this.isBuiltIn(network)) return true;
    const pools = this.#pools();
    const isInPool = !pools?.length ||
      subnetsOf(pools).some(({ first, prefix }) =>
        first === subnet.first && prefix === subnet.prefix
      );
    return isInPool && !isHit(nameServers());
  }

  create(request: Partial<Network> & { EnableIPv6?: boolean; Scope?: string }): Network {
    screenFields(
      "a network's ",
      request,
      "Name Driver IPAM Options Labels Internal Attachable Scope EnableIPv6",
    );
    checkHeapRoom(request);
    const {
      Name = "",
      Driver,
      IPAM,
      Options = {},
      Labels = {},
      Internal = false,
      Attachable = false,
    } = request;
    if (request.EnableIPv6) throw unsupported("IPv6");
    if (Driver && Driver !== "bridge") throw unsupported(`the network driver "${Driver}"`);
    if (request.Scope && request.Scope !== "local") throw unsupported("Swarm");
    if (IPAM?.Driver && IPAM.Driver !== "default") {
      throw unsupported(`the IPAM driver "${IPAM.Driver}"`);
    }
    // Docker reports back even the options that it does not know.
    screenFields("the network option ", { ...Options }, MTU_OPTION);
    if (Name.trim() === "" || Name === "default") {
      throw new ContainerError("invalid", `Invalid network name "${Name}"`);
    }
    if (this.#networks.some((other) => other.Name === Name)) {
      throw new ContainerError("conflict", `network with name ${Name} already exists`);
    }
    const network = { ...blank(Name, "bridge"), Options, Labels, Internal, Attachable };
    const [pool = this.#freePool(network), ...others] = IPAM?.Config ?? [];
    const subnet = parseSubnet(pool.Subnet ?? "");
    if (others.length > 0) throw unsupported("several subnets in one network");
    pool.Gateway ||= formatAddress(subnet.first + 1);
    const inside = [
      parseAddress(pool.Gateway),
      ...pool.IPRange ? [parseSubnet(pool.IPRange).first] : [],
    ];
    if (!inside.every((address) => contains(subnet, address))) {
      throw new ContainerError("invalid", `The gateway and the range must lie in ${pool.Subnet}`);
    }
    if (this.#takenSubnets().some((other) => overlap(other, subnet))) {
      throw new ContainerError(
        "in_use",
        `The subnet ${pool.Subnet} overlaps with a network or a route`,
      );
    }
    network.IPAM.Config = [pool];
    this.#save([...this.#networks, network]);
    return network;
  }

  remove(network: Network): void {
    if (this.isBuiltIn(network)) {
      throw new ContainerError(
        "denied",
        `${network.Name} is a pre-defined network and cannot be removed`,
      );
    }
    if (this.#endpointsOf(network).length > 0) {
      throw new ContainerError("denied", `The network ${network.Name} has active endpoints`);
    }
    this.#lower(network);
    this.#save(this.#networks.filter((other) => other !== network));
  }

  #lower(network: Network): void {
    this.#raised.delete(network.Id);
    if (this.#hubPath !== undefined && !exists(this.#hubPath) || network.IPAM.Config.length === 0) {
      return;
    }
    using links = new Links(this.hub);
    if (links.indexOf(bridgeOf(network)) === undefined) return;
    if (this.#hubPath === undefined) removeFirewall(bridgeOf(network));
    links.remove(bridgeOf(network));
  }

  /** Takes down the bridges that no container uses. */
  lowerUnused(): void {
    for (const network of this.#networks) {
      if (this.#endpointsOf(network).length === 0) this.#lower(network);
    }
  }

  /** Returns the bridge's index. Each step can be repeated, so a kill between them does no harm. */
  #raise(network: Network, links: Links): number {
    const name = bridgeOf(network), index = links.indexOf(name);
    if (index !== undefined && this.#raised.has(network.Id)) return index;
    if (index === undefined) {
      const [old] = network.IPAM.Config;
      const isTaken = !old || !this.#mayKeep(network, parseSubnet(old.Subnet));
      if (isTaken && !this.isBuiltIn(network)) {
        throw new ContainerError(
          "in_use",
          `A route now uses the subnet of the network ${network.Name}`,
        );
      }
      if (isTaken) {
        network.IPAM.Config = [this.#freePool(network)];
        this.#save();
      }
    }
    const { Subnet, Gateway } = network.IPAM.Config[0]!, subnet = parseSubnet(Subnet);
    if (index === undefined) links.addBridge(name, macOf(parseAddress(Gateway!)));
    if (index === undefined || !links.routes().some(({ first }) => first === subnet.first)) {
      links.addAddress(name, parseAddress(Gateway!), subnet.prefix);
    }
    if (this.#hubPath === undefined) {
      addFirewall(name, subnet, network.Internal);
      const forwarding = "/proc/sys/net/ipv4/ip_forward";
      if (!network.Internal && readFile(forwarding)?.[0] !== "1") writeControl(forwarding, 1);
    }
    this.#raised.add(network.Id);
    return links.indexOf(name)!;
  }

  /** Raises a bridge, and gives the host one more address on it, or only the gateway's. It lasts as long as the bridge. */
  addHostAddress(network: Network, address: string): void {
    const [pool] = network.IPAM.Config, subnet = parseSubnet(pool?.Subnet ?? "");
    if (!contains(subnet, parseAddress(address))) {
      throw new ContainerError("invalid", `The address ${address} must lie in ${pool!.Subnet}`);
    }
    using links = new Links(this.hub);
    this.#raise(network, links);
    if (address === pool!.Gateway) return;
    links.addAddress(bridgeOf(network), parseAddress(address), subnet.prefix);
  }

  #freeAddress(network: Network, wanted: string | undefined): number {
    const { Subnet, IPRange, Gateway, AuxiliaryAddresses = {} } = network.IPAM.Config[0]!;
    const subnet = parseSubnet(Subnet), range = parseSubnet(IPRange || Subnet);
    const used = [
      Gateway!,
      ...Object.values(AuxiliaryAddresses),
      ...this.#endpointsOf(network).map(({ IPAddress }) => IPAddress),
    ];
    const taken = new Set([
      subnet.first,
      subnet.first + sizeOf(subnet) - 1,
      ...used.map(parseAddress),
    ]);
    let address = wanted ? parseAddress(wanted) : range.first;
    while (!wanted && taken.has(address)) address++;
    if (!taken.has(address) && contains(wanted ? subnet : range, address)) return address;
    throw new ContainerError(
      "in_use",
      `The network ${network.Name} has no free address ${wanted ?? "left"}`,
    );
  }

  /** Gives a container's namespace an interface, and fills in the endpoint. */
  connect(endpoint: Endpoint, namespace: Fd, mac: string | undefined): void {
    const network = this.get(endpoint.NetworkID);
    using outside = new Links(this.hub), inside = new Links(namespace);
    const bridge = this.#raise(network, outside);
    const { Subnet, Gateway } = network.IPAM.Config[0]!, { prefix } = parseSubnet(Subnet);
    const address = this.#freeAddress(network, endpoint.IPAMConfig?.IPv4Address);
    let number = 0;
    while (inside.indexOf(`eth${number}`) !== undefined) number++;
    const name = `eth${number}`;
    Object.assign(endpoint, {
      EndpointID: randomId(),
      IPAddress: formatAddress(address),
      IPPrefixLen: prefix,
      Gateway,
      MacAddress: mac || macOf(address),
    });
    try {
      outside.addVeth(vethOf(endpoint), bridge, Number(network.Options[MTU_OPTION] ?? 1_500), {
        name,
        mac: endpoint.MacAddress,
        namespace,
      });
      inside.addAddress(name, address, prefix);
      for (const extra of endpoint.IPAMConfig?.LinkLocalIPs ?? []) {
        inside.addAddress(name, parseAddress(extra), 16);
      }
      inside.raise(name);
      if (!network.Internal) inside.addDefaultRoute(parseAddress(Gateway!), number);
    } catch (error) {
      this.disconnect(endpoint);
      throw error;
    }
  }

  disconnect(endpoint: Endpoint): void {
    using links = new Links(this.hub);
    links.remove(vethOf(endpoint));
    release(endpoint);
  }
}

/** Frees the address. The interfaces end with the container's namespace. */
export function release(endpoint: Endpoint): void {
  Object.assign(endpoint, { EndpointID: "", IPAddress: "", IPPrefixLen: 0, Gateway: "" });
}

function blank(Name: string, Driver: string): Network {
  const Created = formatPreciseTime(preciseNow());
  return {
    Id: randomId(),
    Name,
    Created,
    Driver,
    Internal: false,
    Attachable: false,
    IPAM: { Driver: "default", Config: [] },
    Options: {},
    Labels: {},
  };
}

/** The subnets that networks get when they name none. */
import { existsSync, readFileSync } from "node:fs";
import { isIPv4 } from "node:net";
import { ContainerError } from "../container_error.ts";
import { parseAddress, parseSubnet, sizeOf, type Subnet } from "./addresses.ts";

/** An entry of `default-address-pools` in `daemon.json`: a range, and the prefix length of the subnets in it. */
export interface AddressPool {
  base: string;
  size: number;
}

const MAX_PREFIX = 29;
/** Docker's (libnetwork's `ipamutils`), which hold 31 networks, and then a range for many more. */
const DEFAULT_POOLS: readonly AddressPool[] = [
  ...["172.17.0.0/16", "172.18.0.0/15", "172.20.0.0/14", "172.24.0.0/13"].map((base) => ({
    base,
    size: 16,
  })),
  { base: "192.168.0.0/16", size: 20 },
  { base: "10.192.0.0/10", size: 22 },
];
/** With systemd-resolved, the first names only its stub. */
const RESOLVER_FILES = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];

/** Returns the subnets of some pools in their order. */
export function* subnetsOf(pools: readonly AddressPool[] | undefined): Generator<Subnet> {
  const refuse = () =>
    new ContainerError(
      "invalid",
      `In daemon.json, default-address-pools must be a list such as [{"base": "172.30.0.0/16", "size": 24}], ` +
        `with each size from the base's prefix length to ${MAX_PREFIX}`,
    );
  if (pools !== undefined && !Array.isArray(pools)) throw refuse();
  const ranges = (pools?.length ? pools : DEFAULT_POOLS).map((pool) => {
    if (typeof pool?.base !== "string" || !Number.isInteger(pool.size)) throw refuse();
    const base = parseSubnet(pool.base);
    if (pool.size < base.prefix || pool.size > MAX_PREFIX) throw refuse();
    return { base, prefix: pool.size };
  });
  for (const { base, prefix } of ranges) {
    for (let first = base.first; first < base.first + sizeOf(base); first += 2 ** (32 - prefix)) {
      yield { first, prefix };
    }
  }
}

/** Returns the machine's IPv4 name servers, each as a subnet of one address. */
export function nameServers(): Subnet[] {
  const text = RESOLVER_FILES.filter(existsSync).map((path) => readFileSync(path, "utf8")).join(
    "\n",
  );
  return [...text.matchAll(/^\s*nameserver\s+(\S+)/gm)].filter(([, address]) => isIPv4(address!))
    .map(([, address]) => ({ first: parseAddress(address!), prefix: 32 }));
}

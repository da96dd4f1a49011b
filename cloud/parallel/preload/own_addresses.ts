/** The addresses of this machine, and those at which this thread listens. */
import { type AddressInfo, BlockList, isIP, Server } from "node:net";
import { networkInterfaces } from "node:os";
import { localPortOf } from "./connect_arguments.ts";

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 4 ? "ipv4" : "ipv6";
}

function listInterfaces(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((list) => list ?? [])
      .map(({ address }) => address);
  } catch {
    // Some sandboxes refuse to list them.
    return [];
  }
}

/** Tells whether a host stands for this machine. An IPv6 address has many spellings. */
export function isOwnAddress(host: string): boolean {
  if (localPortOf({ host, port: 1 }) !== undefined) return true;
  if (!isIP(host)) return false;

  const own = new BlockList();
  own.addSubnet("127.0.0.0", 8);
  for (const address of ["0.0.0.0", "::", "::1", ...listInterfaces()]) {
    own.addAddress(address, familyOf(address));
  }
  return own.check(host.replace(/%.*/, ""), familyOf(host));
}

/** Returns a function that tells whether a server of this thread listens at exactly an address and port. */
export function watchListeners(): (host: string, port: number) => boolean {
  const prototype = Server.prototype as Server & { _listen2(...args: unknown[]): void };
  const { _listen2: bind } = prototype;
  const servers = new Set<Server>();

  prototype._listen2 = function (...args) {
    bind.apply(this, args);
    for (const server of servers) if (!server.listening) servers.delete(server);
    const [address] = args;
    if (address) servers.add(this);
  };

  return (host, port) =>
    [...servers].some((server) => {
      const bound = server.address() as AddressInfo | null;
      return bound?.address === host && bound.port === port;
    });
}

/** The addresses of this machine, and those at which servers listen. */
import net, { type AddressInfo, BlockList, isIP, Server } from "node:net";
import { networkInterfaces } from "node:os";
import { getSystemErrorName } from "node:util";
import { pause } from "./ask.ts";
import { localPortOf } from "./connect_arguments.ts";
import { IS_DENO, isPermitted, netPermission, readVariable } from "./permissions.ts";
import { existsSync, readFileSync } from "./real_files.ts";
import { PIPES_VARIABLE } from "./variables.ts";

/** Outside Linux, a listener conflicts only with a socket at the very same address. */
const LISTENING_ADDRESSES = ["127.0.0.1", "0.0.0.0", "::1", "::"];
const PROBE_TRIES = 3;

/** As it was before the preload or a test replaced it. */
const listenOnDeno = IS_DENO ? Deno.listen : undefined;

/** Binds a socket without listening on it. A number is an error. */
type Bind = (
  address: string,
  port: number,
  family: number,
) => number | { getsockname(address: object): number; close(): void };

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 4 ? "ipv4" : "ipv6";
}

function listInterfaces(): string[] {
  if (!isPermitted({ name: "sys", kind: "networkInterfaces" })) return [];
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

/** Deno reports a conflict only to a socket that listens. */
function isBoundOnDeno(hostname: string, port: number): boolean {
  try {
    listenOnDeno!({ hostname, port }).close();
    return false;
  } catch (error) {
    return error instanceof Deno.errors.AddrInUse;
  }
}

function isBound(address: string, port: number): boolean {
  if (IS_DENO) return isBoundOnDeno(address, port);
  const { _createServerHandle: bind } = net as unknown as { _createServerHandle: Bind };
  const handle = bind(address, port, isIP(address));

  // libuv reports a conflict only at the socket's next use.
  const error = typeof handle === "number" ? handle : handle.getsockname({});
  if (typeof handle !== "number") handle.close();
  return error < 0 && getSystemErrorName(error) === "EADDRINUSE";
}

/** Returns Linux's table of sockets, or an empty text. */
function readSockets(name: string): string {
  if (!isPermitted({ name: "read" })) return "";
  try {
    return readFileSync(`/proc/net/${name}`, "utf8");
  } catch {
    return "";
  }
}

/** Tells whether any process listens on a port, without connecting to it. */
export function hasListener(port: number): boolean {
  const pipes = readVariable(PIPES_VARIABLE);
  if (pipes) return existsSync(`${pipes}/listen.${port}`);

  // A program that may dial only this port could not reach our server either, so it keeps the port.
  if (!["127.0.0.1", "localhost"].some((host) => isPermitted(netPermission(host, 0)))) return true;
  const addresses = [...LISTENING_ADDRESSES, ...IS_DENO ? ["localhost"] : []]
    .filter((address) => isPermitted(netPermission(address, port)));

  // A try may meet that of another worker.
  for (let tries = 0; tries < PROBE_TRIES; tries++) {
    if (tries > 0) pause();
    if (!addresses.some((address) => isBound(address, port))) return false;
  }

  // The port may only be the source of an outgoing connection. 0A is the state of a listener.
  const sockets = readSockets("tcp") + readSockets("tcp6");
  return sockets === "" || new RegExp(`:0*${port.toString(16)} \\S+ 0A `, "i").test(sockets);
}

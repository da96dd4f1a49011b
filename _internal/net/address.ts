/** Where servers listen and clients connect, and how that is written. */
import { requireBuiltIn } from "../built_in.ts";

/** A TCP port or the path of a Unix socket. */
export type Address = { hostname: string; port: number } | { path: string };

/** Tells whether a server on this address listens on all addresses of the machine. */
export function isAnyAddress(hostname: string): boolean {
  return hostname === "0.0.0.0" || hostname === "::";
}

/** Tells whether the system's sockets take a text as an IP address. The first call loads `node:net`. */
export function isIp(text: string): boolean {
  return requireBuiltIn("node:net", "check an address").isIP(text) !== 0;
}

const LOOPBACK = /^(?:(?:[\w-]+\.)*localhost|(?:::ffff:)?127(?:\.\d{1,3}){3}|::1|\[::1\])$/i;

/** Tells whether a name or an address, without a port, can only mean this machine. */
export function isLoopback(hostname: string): boolean {
  return LOOPBACK.test(hostname);
}

/** Writes `host:port`, with an IPv6 address in brackets. */
export function authorityOf(hostname: string, port: number): string {
  return `${hostname.includes(":") ? `[${hostname}]` : hostname}:${port}`;
}

/** Writes an address for a message: `host:port`, or the path. */
export function describeAddress(address: Address): string {
  return "path" in address ? address.path : authorityOf(address.hostname, address.port);
}

/** Returns the URL at which this machine reaches a port: `localhost` stands for all addresses. */
export function urlOf(scheme: string, address: { hostname: string; port: number }): string {
  const { hostname, port } = address;
  return `${scheme}://${authorityOf(isAnyAddress(hostname) ? "localhost" : hostname, port)}`;
}

/** Returns the host of a URL without the brackets of IPv6. */
export function hostnameOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, "");
}

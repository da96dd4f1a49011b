import { isAnyAddress } from "../../_internal/net/address.ts";
import { RaftError } from "../errors.ts";

/** Splits `host:port`; hosts of IPv6 stand in brackets. */
export function parseAddress(address: string): { hostname: string; port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(address);
  const port = Number(match?.[3]);
  if (match === null || port > 65535) {
    throw new RaftError(
      "invalid_argument",
      `"${address}" is not an address such as localhost:8001`,
    );
  }
  return { hostname: match[1] ?? (match[2] || "0.0.0.0"), port };
}

/** Whether an address is one to listen on everywhere, which to another machine means its own. */
export function isWildcard(address: string): boolean {
  const host = /^\[?(?<host>.*?)\]?:\d+$/.exec(address)?.groups?.host;
  return host !== undefined && (host === "" || isAnyAddress(host));
}

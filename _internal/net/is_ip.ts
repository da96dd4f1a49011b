import { requireBuiltIn } from "../built_in.ts";

/** Tells whether the system's sockets take a text as an IP address. The first call loads `node:net`. */
export function isIp(text: string): boolean {
  return requireBuiltIn("node:net", "check an address").isIP(text) !== 0;
}

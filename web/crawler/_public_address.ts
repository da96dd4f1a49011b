/** The addresses that a stranger's link may lead to, by IANA's special-purpose registries. */
import { parseIp } from "../../_internal/net/parse_ip.ts";
import { IpRanges } from "../internal.ts";

const GLOBAL = new IpRanges("the crawler", ["0.0.0.0/0", "2000::/3"]);
const NAT64 = new IpRanges("the crawler", ["64:ff9b::/96"]);
const SPECIAL = new IpRanges("the crawler", [
  "loopback",
  "linklocal",
  "private",
  "0.0.0.0/8", // This host
  "100.64.0.0/10", // Carrier-grade NAT
  "192.0.0.0/24", // Protocol assignments
  "198.18.0.0/15", // Benchmarking
  "224.0.0.0/3", // Multicast, reserved and broadcast
  "2001::/23", // Protocol assignments, with Teredo
  "2002::/16", // 6to4, which can wrap any IPv4 address
]);

export function isPublicAddress(address: string): boolean {
  if (!NAT64.has(address)) return GLOBAL.has(address) && !SPECIAL.has(address);
  const bits = parseIp(address)!;
  return isPublicAddress([24n, 16n, 8n, 0n].map((shift) => bits >> shift & 0xffn).join("."));
}

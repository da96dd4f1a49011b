/** IPv4 addresses as numbers. */
import { parseIpv4 } from "../../../_internal/net/parse_ip.ts";
import { ContainerError, unsupported } from "../container_error.ts";

export interface Subnet {
  first: number;
  prefix: number;
}

export function parseAddress(text: string): number {
  if (text.includes(":")) throw unsupported("IPv6");
  const address = parseIpv4(text);
  if (address === undefined) throw new ContainerError("invalid", `Invalid IP address "${text}"`);
  return address;
}

export function addressBytes(address: number): number[] {
  return [24, 16, 8, 0].map((shift) => address >>> shift & 255);
}

export function formatAddress(address: number): string {
  return addressBytes(address).join(".");
}

export function sizeOf({ prefix }: Subnet): number {
  return 2 ** (32 - prefix);
}

export function parseSubnet(text: string): Subnet {
  const [address = "", bits = ""] = text.split("/");
  const subnet = { first: parseAddress(address), prefix: Number(bits) };
  if (
    /^\d+$/.test(bits) && subnet.prefix >= 8 && subnet.prefix <= 30 &&
    subnet.first % sizeOf(subnet) === 0
  ) return subnet;
  throw new ContainerError("invalid", `Invalid subnet "${text}"`);
}

export function contains(subnet: Subnet, address: number): boolean {
  return address >= subnet.first && address < subnet.first + sizeOf(subnet);
}

export function overlap(a: Subnet, b: Subnet): boolean {
  return contains(a, b.first) || contains(b, a.first);
}

/** A `sockaddr_in`. */
export function socketAddress(address: number, port: number): Uint8Array {
  return Uint8Array.of(2, 0, port >> 8, port, ...addressBytes(address), 0, 0, 0, 0, 0, 0, 0, 0);
}

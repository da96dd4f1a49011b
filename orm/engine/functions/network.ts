/** Functions of IP addresses (PostgreSQL 15, section 9.12). */
import { invalidParameter, raise } from "../types/errors.ts";
import { formatHost, formatNetwork, hostMask, type Network, networkOf } from "../types/network.ts";
import { defineExtremes } from "./aggregates.ts";
import type { Library } from "./library.ts";

function covers(outer: Network, inner: Network): boolean {
  return outer.width === inner.width && outer.prefix <= inner.prefix &&
    networkOf(inner, outer.prefix).address === networkOf(outer).address;
}

function withPrefix(value: Network, prefix: number): Network {
  if (prefix === -1) return { ...value, prefix: value.width };
  return prefix >= 0 && prefix <= value.width
    ? { ...value, prefix }
    : raise(invalidParameter(`invalid mask length: ${prefix}`));
}

export function defineNetworkFunctions(library: Library): void {
  const host = ({ width }: Network, address: bigint): Network => ({
    width,
    prefix: width,
    address: BigInt.asUintN(width, address),
  });
  library.scalar("inet >>= inet -> bool", covers);
  library.scalar("inet <<= inet -> bool", (a, b) => covers(b, a));
  library.scalar("inet >> inet -> bool", (a, b) => a.prefix < b.prefix && covers(a, b));
  library.scalar("inet << inet -> bool", (a, b) => b.prefix < a.prefix && covers(b, a));
  library.scalar("inet && inet -> bool", (a, b) => covers(a, b) || covers(b, a));
  library.scalar("host(inet) -> text", formatHost);
  library.scalar("family(inet) -> int4", ({ width }: Network) => width === 32 ? 4 : 6);
  library.scalar("masklen(inet) -> int4", ({ prefix }: Network) => prefix);
  library.scalar("network(inet) -> cidr", networkOf);
  library.scalar(
    "broadcast(inet) -> inet",
    (value: Network) => ({ ...value, address: value.address | hostMask(value) }),
  );
  library.scalar("hostmask(inet) -> inet", (value) => host(value, hostMask(value)));
  library.scalar("netmask(inet) -> inet", (value) => host(value, ~hostMask(value)));
  library.scalar("set_masklen(inet, int4) -> inet", withPrefix);
  library.scalar(
    "set_masklen(cidr, int4) -> cidr",
    (value, prefix) => networkOf(withPrefix(value, prefix)),
  );
  defineExtremes(library, "inet");
  library.cast("cidr -> inet", "implicit");
  library.cast("inet -> cidr", "assignment", (value) => networkOf(value));
  library.cast("inet cidr -> text varchar bpchar", "assignment", formatNetwork);
}

/** Functions of IP and MAC addresses (PostgreSQL 15, section 9.12). */
import { SqlError } from "../sql_error.ts";
import { invalidParameter, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import {
  formatHost,
  formatNetwork,
  hostMask,
  inet,
  type Network,
  networkOf,
} from "../types/network.ts";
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

function requireSameFamily(a: Network, b: Network, action: string): void {
  if (a.width !== b.width) {
    throw invalidParameter(`cannot ${action} inet values of different sizes`);
  }
}

function shifted(value: Network, offset: bigint): Network {
  const address = value.address + offset;
  return address >> BigInt(value.width) === 0n
    ? { ...value, address }
    : raise(new SqlError("22003", "result is out of range"));
}

/** The smallest network that contains both. */
function merged(a: Network, b: Network): Network {
  if (a.width !== b.width) throw invalidParameter("cannot merge addresses from different families");
  let prefix = Math.min(a.prefix, b.prefix);
  while (!covers({ ...a, prefix }, b)) prefix--;
  return networkOf(a, prefix);
}

function defineArithmetic(library: Library): void {
  library.scalar(
    "inet + int8 as inetpl -> inet",
    (value, offset) => shifted(value, BigInt(offset)),
  );
  library.scalar(
    "int8 + inet as int8pl_inet -> inet",
    (offset, value) => shifted(value, BigInt(offset)),
  );
  library.scalar(
    "inet - int8 as inetmi_int8 -> inet",
    (value, offset) => shifted(value, -BigInt(offset)),
  );
  library.scalar("inet - inet as inetmi -> int8", (a: Network, b: Network) => {
    requireSameFamily(a, b, "subtract");
    const distance = exact.of(a.address - b.address);
    return exact.fitsInt64(distance)
      ? distance
      : raise(new SqlError("22003", "result is out of range"));
  });
  library.scalar(
    "~ inet as inetnot -> inet",
    (value: Network) => ({ ...value, address: BigInt.asUintN(value.width, ~value.address) }),
  );
  for (const [symbol, name] of [["&", "and"], ["|", "or"]] as const) {
    library.scalar(`inet ${symbol} inet as inet${name} -> inet`, (a: Network, b: Network) => {
      requireSameFamily(a, b, name.toUpperCase());
      const address = name === "and" ? a.address & b.address : a.address | b.address;
      return { width: a.width, prefix: Math.max(a.prefix, b.prefix), address };
    });
  }
  library.scalar("inet_merge(inet, inet) -> cidr", merged);
  library.scalar("inet_same_family(inet, inet) -> bool", (a, b) => a.width === b.width);
}

/** A network without the parts of its address that lie beyond its prefix. */
function abbreviated(network: Network): string {
  const { width, prefix } = network;
  const host = formatHost(network);
  if (width === 32) {
    return `${host.split(".", Math.max(1, Math.ceil(prefix / 8))).join(".")}/${prefix}`;
  }
  if (prefix === 0) return "::/0";

  const groups = network.address.toString(16).padStart(32, "0").match(/.{4}/g)!
    .slice(0, Math.max(2, Math.ceil(prefix / 16))).map((group) => parseInt(group, 16).toString(16))
    .join(":");
  const [zeros] = (groups.match(/\b0(?::0)*\b/g) ?? []).sort((a, b) => b.length - a.length);
  const text = zeros ? groups.replace(new RegExp(`:?\\b${zeros}\\b:?`), "::") : groups;
  return `${host.includes(".") ? host : text}/${prefix}`;
}

/** The hexadecimal digits that name the manufacturer. */
const VENDOR_DIGITS = 6;

function combine(a: string, b: string, operation: (x: bigint, y: bigint) => bigint): string {
  return operation(BigInt(`0x${a}`), BigInt(`0x${b}`)).toString(16).padStart(a.length, "0");
}

function shortened(hex: string): string {
  if (hex.startsWith("fffe", VENDOR_DIGITS)) {
    return hex.slice(0, VENDOR_DIGITS) + hex.slice(-VENDOR_DIGITS);
  }
  throw new SqlError("22003", "macaddr8 data out of range to convert to macaddr", {
    hint: "A macaddr8 fits into a macaddr only if its two middle bytes are ff:fe.",
  });
}

function defineMacFunctions(library: Library): void {
  for (const type of ["macaddr", "macaddr8"]) {
    library.scalar(`${type} & ${type} -> ${type}`, (a, b) => combine(a, b, (x, y) => x & y));
    library.scalar(`${type} | ${type} -> ${type}`, (a, b) => combine(a, b, (x, y) => x | y));
    library.scalar(
      `~ ${type} -> ${type}`,
      (hex) => combine(hex, "f".repeat(hex.length), (x, y) => x ^ y),
    );
    library.scalar(
      `trunc(${type}) -> ${type}`,
      (hex: string) => hex.slice(0, VENDOR_DIGITS).padEnd(hex.length, "0"),
    );
  }
  library.scalar(
    "macaddr8_set7bit(macaddr8) -> macaddr8",
    (hex) => combine(hex, "02".padEnd(hex.length, "0"), (x, y) => x | y),
  );
  library.cast(
    "macaddr -> macaddr8",
    "implicit",
    (hex) => `${hex.slice(0, VENDOR_DIGITS)}fffe${hex.slice(VENDOR_DIGITS)}`,
  );
  library.cast("macaddr8 -> macaddr", "implicit", shortened);
}

export function defineNetworkFunctions(library: Library): void {
  defineMacFunctions(library);
  defineArithmetic(library);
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
  library.contextual("abbrev(inet) -> text", (context, value) => inet.format(value, context), {});
  library.scalar("abbrev(cidr) -> text", abbreviated);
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

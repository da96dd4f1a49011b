/** `inet` and `cidr`. */
import { SqlError } from "../sql_error.ts";
import { binaryForm, bytesOf, invalidBinary } from "./binary.ts";
import { encodeHex } from "./bytes.ts";
import { invalidSyntax } from "./errors.ts";
import * as exact from "./exact.ts";
import { identity } from "./identity.ts";
import type { Type } from "./type.ts";

export interface Network {
  /** 32 for IPv4, 128 for IPv6. */
  readonly width: number;
  readonly address: bigint;
  readonly prefix: number;
}

export function hostMask({ width, prefix }: Network): bigint {
  return (1n << BigInt(width - prefix)) - 1n;
}

/** The network of the first `prefix` bits. */
export function networkOf(value: Network, prefix = value.prefix): Network {
  return { ...value, prefix, address: value.address & ~hostMask({ ...value, prefix }) };
}

const hexOf = ({ address, width }: Network) => address.toString(16).padStart(width / 4, "0");

export function formatHost(value: Network): string {
  const hex = hexOf(value);
  const dotted = bytesOf(hex.slice(-8), "hex").join(".");
  if (value.width === 32) return dotted;
  if (/^0{20}ffff/.test(hex)) return `::ffff:${dotted}`;
  if (/^0{24}(?!0000)/.test(hex)) return `::${dotted}`;
  return new URL(`http://[${hex.match(/.{4}/g)!.join(":")}]`).hostname.slice(1, -1);
}

export function formatNetwork(value: Network): string {
  return `${formatHost(value)}/${value.prefix}`;
}

function parseVersion6(host: string, prefix = 128): Network | undefined {
  if (!URL.canParse(`http://[${host}]`)) return undefined;
  const [head = "", tail = ""] = new URL(`http://[${host}]`).hostname.slice(1, -1).split("::")
    .map((groups) => groups.replace(/(\w+):?/g, (_, group) => group.padStart(4, "0")));
  return {
    width: 128,
    prefix,
    address: BigInt(`0x${head}${tail.padStart(32 - head.length, "0")}`),
  };
}

/** Trailing bytes may be left out. A `cidr` without a prefix has at least that of its class. */
function parseVersion4(
  host: string,
  given: number | undefined,
  isCidr: boolean,
): Network | undefined {
  const bytes = host.split(".").map(Number);
  const classful = bytes[0]! >= 240 ? 32 : bytes[0]! >= 224 ? 8 : Math.max(bytes[0]! >> 6, 1) * 8;
  const prefix = given ?? (isCidr ? Math.max(classful, bytes.length * 8) : 32);
  if (
    !/^\d+(\.\d+){0,3}$/.test(host) || Math.max(...bytes) > 255 ||
    !isCidr && prefix >> 3 > bytes.length
  ) return undefined;
  return {
    width: 32,
    prefix,
    address: BigInt(`0x${encodeHex(Uint8Array.from(bytes)).padEnd(8, "0")}`),
  };
}

function compare(a: Network, b: Network): number {
  const shared = Math.min(a.prefix, b.prefix);
  return a.width - b.width ||
    exact.compare(networkOf(a, shared).address, networkOf(b, shared).address) ||
    a.prefix - b.prefix || exact.compare(a.address, b.address);
}

function networkType(name: string, oids: [number, number]): Type<Network> {
  const isCidr = name === "cidr";
  const checked = (value: Network, input = formatNetwork(value)) => {
    if (!isCidr || (value.address & hostMask(value)) === 0n) return value;
    throw new SqlError("22P02", `invalid cidr value: "${input}"`, {
      detail: "A cidr has only zeros after its prefix. Use inet for a host's address.",
    });
  };
  return {
    ...identity(name, oids, "I", -1),
    preferred: !isCidr,
    parse(input) {
      const [, host = "", bits] = /^([\da-f:.]{1,50})(?:\/(\d+))?$/i.exec(input) ?? [];
      const prefix = bits === undefined ? undefined : Number(bits);
      const value = host.includes(":")
        ? parseVersion6(host, prefix)
        : parseVersion4(host, prefix, isCidr);
      if (value === undefined || value.prefix > value.width) throw invalidSyntax(name, input);
      return checked(value, input);
    },
    format: (value) =>
      isCidr || value.prefix < value.width ? formatNetwork(value) : formatHost(value),
    ...binaryForm(
      (reader) => {
        const [family, prefix = 0, , size = 0] = reader.bytes(4);
        if (
          !(family === 2 && size === 4 || family === 3 && size === 16) || prefix > size * 8
        ) throw invalidBinary();
        return checked({
          width: size * 8,
          prefix,
          address: BigInt(`0x${encodeHex(reader.bytes(size))}`),
        });
      },
      (writer, value) =>
        writer.bytes(
          Uint8Array.of(value.width === 32 ? 2 : 3, value.prefix, Number(isCidr), value.width / 8),
        ).bytes(bytesOf(hexOf(value), "hex")),
    ),
    compare,
    hashKey: (value) => hexOf(value) + value.prefix,
  };
}

export const inet: Type<Network> = networkType("inet", [869, 1041]);
export const cidr: Type<Network> = networkType("cidr", [650, 651]);

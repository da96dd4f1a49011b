/** `hashtext`, `hashint4` and the like, by which applications derive shards and the keys of advisory locks. */
import { Buffer } from "node:buffer";
import { spanOf } from "../types/duration.ts";
import * as exact from "../types/exact.ts";
import { baseOf } from "../types/identity.ts";
import { byteOfChar, lowerCase, trimBlanks } from "../types/text.ts";
import type { CallContext, Type, Value } from "../types/type.ts";
import type { Library } from "./library.ts";
import type { Implementation } from "./registry.ts";
import type { Hstore } from "../types/hstore.ts";

const rotate = (word: number, bits: number) => word << bits | word >>> 32 - bits;

function mix(state: Int32Array): void {
  [4, 6, 8, 16, 19, 4].forEach((bits, round) => {
    const previous = state[(round + 2) % 3]!;
    state[round % 3] = state[round % 3]! - previous ^ rotate(previous, bits);
    state[(round + 2) % 3]! += state[(round + 1) % 3]!;
  });
}

/** Bob Jenkins's lookup3 with PostgreSQL's seed. The last word of the tail is shifted by a byte. */
export function hashBytes64(bytes: Uint8Array, seed: bigint): bigint {
  const state = new Int32Array(3).fill(0x9e3779b9 + 3923095 + bytes.length);
  if (seed !== 0n) {
    state[0]! += Number(seed >> 32n);
    state[1]! += Number(seed & 0xffffffffn);
    mix(state);
  }
  const tail = bytes.length - bytes.length % 12;
  bytes.forEach((byte, at) => {
    state[at % 12 >> 2]! += byte << 8 * (at % 4 + Number(at >= tail + 8));
    if (at % 12 === 11) mix(state);
  });
  [14, 11, 25, 16, 4, 14, 24].forEach((bits, round) => {
    const previous = state[(round + 1) % 3]!;
    state[(round + 2) % 3] = (state[(round + 2) % 3]! ^ previous) - rotate(previous, bits);
  });
  return BigInt(state[1]! >>> 0) << 32n | BigInt(state[2]! >>> 0);
}

/** Integers of all widths hash alike. */
export function integerBytes(value: number | bigint): Uint8Array {
  const wide = value === Infinity
    ? 2n ** 63n - 1n
    : value === -Infinity
    ? -(2n ** 63n)
    : BigInt.asIntN(64, BigInt(value));
  const bytes = Buffer.alloc(4);
  bytes.writeInt32LE(Number(BigInt.asIntN(32, wide ^ (wide < 0n ? ~wide : wide) >> 32n)));
  return bytes;
}

export type Hash = (value: Value, seed: bigint) => bigint;

const INTEGERS = [
  "int2",
  "int4",
  "int8",
  "oid",
  "bool",
  "time",
  "timestamp",
  "timestamptz",
  "xid",
  "xid8",
  "pg_lsn",
];
/** The decimal digits in each digit of PostgreSQL's `numeric`. */
const NUMERIC_DIGITS = 4;

/** The digits to the base 10,000, without zeros at either end, and the weight of the first. */
function hashNumeric(text: string, seed: bigint): bigint {
  if (!/\d/.test(text)) return seed;
  const [whole = "", fraction = ""] = text.replace(/^-?0*/, "").split(".");
  const padded = (digits: string) => Math.ceil(digits.length / NUMERIC_DIGITS) * NUMERIC_DIGITS;
  const all = whole.padStart(padded(whole), "0") + fraction.padEnd(padded(fraction), "0");
  const digits = all.match(/.{4}/g)?.map(Number) ?? [];
  const first = digits.findIndex(Boolean);
  if (first < 0) return BigInt.asUintN(64, seed - 1n);

  const kept = Int16Array.from(digits.slice(first, digits.findLastIndex(Boolean) + 1));
  const weight = padded(whole) / NUMERIC_DIGITS - 1 - first;
  return BigInt.asUintN(64, hashBytes64(new Uint8Array(kept.buffer), seed) ^ BigInt(weight));
}

const HIGHEST_BIT = 2 ** 31;
const NULL_BIT = 2 ** 30;

/** As it is stored: the count, the end of each key and value, and their bytes. */
function hstoreBytes(pairs: Hstore): Uint8Array {
  const texts = [...pairs].flat();
  let end = 0;
  const ends = texts.map((text, i) =>
    (end += Buffer.byteLength(text ?? "")) + (text === null ? NULL_BIT : i === 0 ? HIGHEST_BIT : 0)
  );
  const head = Uint32Array.from([pairs.size + HIGHEST_BIT, ...ends]);
  return Buffer.concat([new Uint8Array(head.buffer), Buffer.from(texts.join(""))]);
}

/** PostgreSQL's hash function of a scalar type, if it has one. Without a seed, its lower half is the plain hash. */
export function hashOf(context: CallContext, declared: Type): Hash | undefined {
  const type = baseOf(declared);
  const of = (bytes: Implementation<Uint8Array>): Hash => (value, seed) =>
    hashBytes64(bytes(value), seed);
  if (type.oid >= 10_000 && !type.extension) return undefined;
  if (INTEGERS.includes(type.name) || type.name.startsWith("reg")) return of(integerBytes);

  switch (type.name) {
    case "date":
      return of((days) => integerBytes(Math.max(-(2 ** 31), Math.min(days, 2 ** 31 - 1))));
    case "text":
    case "varchar":
    case "name":
    case "bytea":
      return of((value) => Buffer.from(value));
    case "citext":
      return of((text) => Buffer.from(lowerCase(text)));
    case "hstore":
      return of(hstoreBytes);
    case "inet":
    case "cidr":
      // The family, the length of the mask, and the address.
      return of((value) => type.send!(value, context).filter((_, at) => at < 2 || at > 3));
    case "timetz":
      return (value, seed) => {
        const sent = Buffer.from(type.send!(value, context));
        return hashBytes64(integerBytes(sent.readBigInt64BE()), seed) ^
          hashBytes64(sent.subarray(8).reverse(), seed);
      };
    case "bpchar":
      return of((text) => Buffer.from(trimBlanks(text)));
    case "uuid":
    case "macaddr":
    case "macaddr8":
      return of((value) => Buffer.from(type.format(value, context).replace(/[-:]/g, ""), "hex"));
    case "char":
      return of((value) => integerBytes(byteOfChar(value) << 24 >> 24));
    case "interval":
      return of((value) => integerBytes(BigInt.asIntN(64, BigInt(spanOf(value)))));
    case "float4":
    case "float8":
      return (value, seed) =>
        value === 0
          ? seed
          : hashBytes64(new Uint8Array(Float64Array.of(value as number).buffer), seed);
    case "numeric":
      return (value, seed) => hashNumeric(type.format(value, context), seed);
  }
}

/** The names of the hash functions by type. */
const FUNCTIONS = {
  ...Object.fromEntries(
    [
      "text",
      "name",
      "bpchar",
      "char",
      "int2",
      "int4",
      "int8",
      "oid",
      "float4",
      "float8",
      "macaddr",
      "macaddr8",
    ]
      .map((type) => [type, `hash${type}`]),
  ),
  ...Object.fromEntries(
    ["uuid", "time", "timestamp", "interval"].map((type) => [type, `${type}_hash`]),
  ),
  numeric: "hash_numeric",
};

export function defineHashFunctions(library: Library): void {
  for (const [type, name] of Object.entries(FUNCTIONS)) {
    library.generic(`${name}(${type}) -> int4`, ({ args, context }) => {
      const hash = hashOf(context, args[0]!)!;
      return (value) => Number(BigInt.asIntN(32, hash(value, 0n)));
    });
    library.generic(
      `${name}${name.includes("_") ? "_" : ""}extended(${type}, int8) -> int8`,
      ({ args, context }) => {
        const hash = hashOf(context, args[0]!)!;
        return (value, seed) =>
          exact.of(BigInt.asIntN(64, hash(value, BigInt.asUintN(64, BigInt(seed)))));
      },
    );
  }
}

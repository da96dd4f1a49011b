/** Sizes, log positions, and the binary forms as functions. */
import { Decimal } from "../types/decimal.ts";
import { invalidParameter, outOfRange, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import type { Numeric } from "../types/numeric.ts";
import { checkInt8 } from "./integer.ts";
import type { Library } from "./library.ts";
import { numericToInteger } from "./numeric.ts";
import { crc32 } from "node:zlib";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { escapeText } from "./xml/nodes.ts";
import { versions } from "node:process";
import { SqlError } from "../sql_error.ts";

const UNITS = ["bytes", "kB", "MB", "GB", "TB", "PB"];

/** Uses the smallest unit that brings the number below 10,240. */
function prettySize(size: Numeric): string {
  if (typeof size === "number") return `${size} PB`;
  const amounts = UNITS.map((_, power) =>
    power === 0 ? size : size.divide(new Decimal(1024 ** power), 0)
  );
  const power = amounts.findIndex((amount) => amount.abs().toNumber() < 10240);
  return `${amounts.at(power)} ${UNITS.at(power)}`;
}

function parseSize(text: string): exact.Exact {
  const [, digits = "", unit] = /^([+-]?[\d.]+(?:e[+-]?\d+)?)\s*(.*)$/is.exec(text.trim()) ?? [];
  const amount = Decimal.parse(digits) ?? raise(invalidParameter(`invalid size: "${text}"`));
  const power = unit ? UNITS.findIndex((name) => name.toLowerCase() === unit.toLowerCase()) : 0;
  if (power >= 0) return checkInt8(amount.multiply(new Decimal(1024 ** power)).round(0).units);
  throw invalidParameter(`invalid size: "${text}"`, {
    detail: `"${unit}" is not a unit of size.`,
    hint: "Use bytes, kB, MB, GB, TB or PB.",
  });
}

const INTEGER_SIZES = [["int2", "smallint", 2], ["int4", "integer", 4], [
  "int8",
  "bigint",
  8,
]] as const;

function bytesOfInteger(value: exact.Exact, size: number): Uint8Array {
  return Uint8Array.from(
    { length: size },
    (_, i) => Number(BigInt(value) >> BigInt(8 * (size - 1 - i)) & 0xffn),
  );
}

function toLogPosition(value: Numeric): bigint {
  const position = BigInt(numericToInteger(value, "pg_lsn"));
  return position >> 64n === 0n ? position : raise(outOfRange("pg_lsn", "22023"));
}

function movedPosition(position: bigint, bytes: Numeric, sign: 1 | -1): bigint {
  if (typeof bytes !== "number") {
    return toLogPosition(new Decimal(exact.of(position)).add(bytes.multiply(new Decimal(sign))));
  }
  if (!Number.isNaN(bytes)) return toLogPosition(bytes);
  throw new SqlError("0A000", `cannot ${sign > 0 ? "add NaN to" : "subtract NaN from"} pg_lsn`);
}

function defineLaterConversions(library: Library): void {
  const [since17, since18] = [library.since(17), library.since(18)];
  since17.scalar("xmltext(text) -> xml", (text) => escapeText(text).replaceAll('"', "&quot;"));
  since18.scalar("crc32(bytea) -> int8", (bytes) => crc32(bytes));
  since18.scalar("crc32c(bytea) -> int8", (bytes) => crc32c(bytes) >>> 0);
  since18.scalar("reverse(bytea) -> bytea", (bytes: Uint8Array) => bytes.toReversed());
  since17.scalar("unicode_version|icu_unicode_version() -> text", () => versions.unicode ?? null);
  for (const [type, sqlName, size] of INTEGER_SIZES) {
    since18.cast(`${type} -> bytea`, "explicit", (value) => bytesOfInteger(value, size));
    since18.cast(`bytea -> ${type}`, "explicit", (bytes: Uint8Array) => {
      if (bytes.length > size) throw outOfRange(sqlName);
      const bits = bytes.reduce((all, byte) => all << 8n | BigInt(byte), 0n);
      return exact.of(BigInt.asIntN(8 * size, bits));
    });
  }
  for (const [type, bits] of [["int4", 32], ["int8", 64]] as const) {
    for (const [name, base] of [["to_bin", 2], ["to_oct", 8]] as const) {
      since17.scalar(
        `${name}(${type}) -> text`,
        (value) => BigInt.asUintN(bits, BigInt(value)).toString(base),
      );
    }
  }
}

export function defineUtilities(library: Library): void {
  defineLaterConversions(library);
  library.scalar("pg_size_pretty(int8) -> text", (size) => prettySize(new Decimal(size)));
  library.scalar("pg_size_pretty(numeric) -> text", prettySize);
  library.scalar("pg_size_bytes(text) -> int8", parseSize);
  library.scalar("pg_lsn(numeric) -> pg_lsn", toLogPosition);
  library.scalar("pg_lsn + numeric -> pg_lsn", (at, bytes) => movedPosition(at, bytes, 1));
  library.scalar("numeric + pg_lsn -> pg_lsn", (bytes, at) => movedPosition(at, bytes, 1));
  library.scalar("pg_lsn - numeric -> pg_lsn", (at, bytes) => movedPosition(at, bytes, -1));
  library.scalar(
    "pg_lsn - pg_lsn as pg_wal_lsn_diff -> numeric",
    (a: bigint, b: bigint) => new Decimal(exact.of(a - b)),
  );
  for (
    const prefix of [
      "bool",
      "int2",
      "int4",
      "int8",
      "float4",
      "float8",
      "text",
      "numeric_",
      "uuid_",
      "timestamptz_",
    ]
  ) {
    library.generic(
      `${prefix}send(${prefix.replace("_", "")}) -> bytea`,
      ({ args, context }) => (value) => args[0]!.send!(value, context),
    );
  }
}

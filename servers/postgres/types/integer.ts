/** Booleans, integers and object identifiers. */
import { SqlError } from "../sql_error.ts";
import { binaryForm } from "./binary.ts";
import { invalidSyntax } from "./errors.ts";
import * as exact from "./exact.ts";
import { type Identity, identity } from "./identity.ts";
import type { CallContext, Type } from "./type.ts";
import { plainDigits } from "./digits.ts";

export const bool: Type<boolean> = {
  ...identity("bool", [16, 1000], "B", 1, "boolean"),
  preferred: true,
  parse(input) {
    if (/^\s*(t|tr|tru|true|y|ye|yes|on|1)\s*$/i.test(input)) return true;
    if (/^\s*(f|fa|fal|fals|false|n|no|of|off|0)\s*$/i.test(input)) return false;
    throw invalidSyntax("boolean", input);
  },
  format: (value) => value ? "t" : "f",
  ...binaryForm((reader) => reader.int(1) !== 0, (writer, value) => writer.int(1, Number(value))),
  compare: (a, b) => Number(a) - Number(b),
};

const DECIMAL = /^\s*[+-]?\d+\s*$/;

function parseInteger(
  input: string,
  context: CallContext,
  type: string,
  min: exact.Exact,
  max: exact.Exact,
): exact.Exact {
  const text = DECIMAL.test(input) ? input : plainDigits(input, type, context);
  if (text !== input && !DECIMAL.test(text)) throw invalidSyntax(type, input);
  const value = Number.isFinite(Number(text)) ? exact.parse(text) : Infinity;
  if (value >= min && value <= max) return value;
  throw new SqlError("22003", `value "${input}" is out of range for type ${type}`);
}

/** The value of up to nine plain digits, if it is below `limit`. This spares most input a regular expression. */
function shortDigits(input: string, limit: number): number | undefined {
  if (input.length === 0 || input.length > 9) return undefined;
  let value = 0;
  for (let i = 0; i < input.length; i++) {
    const digit = input.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return value < limit ? value : undefined;
}

function signed(id: Identity): Type<number> {
  const size = id.length as 2 | 4;
  const limit = 2 ** (size * 8 - 1);
  return {
    ...id,
    parse: (input, context) =>
      shortDigits(input, limit) ??
        Number(parseInteger(input, context, id.sqlName, -limit, limit - 1)) | 0,
    format: (value) => String(value),
    ...binaryForm((reader) => reader.int(size), (writer, value) => writer.int(size, value)),
    compare: (a, b) => a - b,
  };
}

function unsigned(id: Identity): Type<number> {
  return {
    ...signed(id),
    parse: (input, context) =>
      Number(parseInteger(input, context, id.sqlName, -(2 ** 31), 2 ** 32 - 1)) >>> 0,
    ...binaryForm((reader) => reader.int(4) >>> 0, (writer, value) => writer.int(4, value)),
  };
}

export const int2: Type<number> = signed(identity("int2", [21, 1005], "N", 2, "smallint"));
export const int4: Type<number> = signed(identity("int4", [23, 1007], "N", 4, "integer"));
export const oid: Type<number> = {
  ...unsigned(identity("oid", [26, 1028], "N", 4)),
  preferred: true,
};
export const xid: Type<number> = unsigned(identity("xid", [28, 1011], "U", 4));
export const cid: Type<number> = unsigned(identity("cid", [29, 1012], "U", 4));

export const int8: Type<exact.Exact> = {
  ...identity("int8", [20, 1016], "N", 8, "bigint"),
  parse: (input, context) =>
    shortDigits(input, 2 ** 31) ??
      parseInteger(input, context, "bigint", -0x8000000000000000n, 0x7fffffffffffffffn),
  format: (value) => String(value),
  ...binaryForm((reader) => reader.int64(), (writer, value) => writer.int64(value)),
  compare: exact.compare,
};

/** An integer as C reads it: hexadecimal after `0x`, octal after `0`, and otherwise decimal. */
const C_INTEGER = /^\s*(?<sign>[+-]?)(?<digits>0x[\da-f]+|0[0-7]*|\d+)(?<rest>.*)$/is;
const MAX_UINT64 = 2n ** 64n - 1n;

/**
 * Before version 16, text that is not a number reads as 0, and one that is too large as the
 * largest.
 */
function parseXid8(input: string, { version }: CallContext): exact.Exact {
  const { sign, digits = "0", rest } = C_INTEGER.exec(input)?.groups ?? {};
  if (version >= 16 && rest?.trim() !== "") throw invalidSyntax("xid8", input);

  const size = BigInt(digits.replace(/^0(?=\d)/, "0o"));
  if (size <= MAX_UINT64) {
    return exact.parse(String(BigInt.asUintN(64, sign === "-" ? -size : size)));
  }
  if (version < 16) return MAX_UINT64;
  throw new SqlError("22003", `value "${input}" is out of range for type xid8`);
}

export const xid8: Type<exact.Exact> = {
  ...int8,
  ...identity("xid8", [5069, 271], "U", 8),
  parse: parseXid8,
  ...binaryForm<exact.Exact>(
    (reader) => exact.parse(String(BigInt.asUintN(64, BigInt(reader.int64())))),
    (writer, value) => writer.int64(value),
  ),
};

/** A position in the write-ahead log. */
export const pgLsn: Type<bigint> = {
  ...identity("pg_lsn", [3220, 3221], "U", 8),
  parse(input) {
    const match = /^([\da-f]{1,8})\/([\da-f]{1,8})$/i.exec(input);
    if (match === null) throw invalidSyntax("pg_lsn", input);
    return BigInt(`0x${match[1]}${match[2]!.padStart(8, "0")}`);
  },
  format: (value) =>
    [value >> 32n, value & 0xffffffffn].map((half) => half.toString(16)).join("/").toUpperCase(),
  ...binaryForm(
    (reader) => BigInt.asUintN(64, BigInt(reader.int64())),
    (writer, value) => writer.int64(value),
  ),
  compare: exact.compare,
};

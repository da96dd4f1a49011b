import { isRecord, messageOf } from "./_message_values.ts";
import { ProtobufError } from "./error.ts";
import type { FieldKind, FieldType } from "./types.ts";

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;
const UINT64_MAX = 2n ** 64n - 1n;
const FLOAT_MAX = 3.4028234663852886e38;

function refuse(field: FieldType, needs: string, value: unknown): never {
  const shown = typeof value === "bigint"
    ? `${value}n`
    : typeof value === "string"
    ? JSON.stringify(value.length > 40 ? `${value.slice(0, 40)}…` : value)
    : value === null || typeof value !== "object"
    ? String(value)
    : Array.isArray(value)
    ? "an array"
    : `an object (${value.constructor?.name ?? "Object"})`;
  throw new ProtobufError(
    "invalid_value",
    `Cannot write ${field.fullName}: it needs ${needs}, not ${shown}`,
  );
}

function toInt32(value: unknown, field: FieldType): number {
  if (typeof value === "number" && (value | 0) === value) return value;
  if (typeof value === "bigint" && BigInt.asIntN(32, value) === value) return Number(value);
  return refuse(field, "an integer from -2147483648 to 2147483647", value);
}

function toUint32(value: unknown, field: FieldType): number {
  if (typeof value === "number" && value >>> 0 === value) return value;
  if (typeof value === "bigint" && BigInt.asUintN(32, value) === value) return Number(value);
  return refuse(field, "an integer from 0 to 4294967295", value);
}

/** 64 bits are taken as `bigint`, as a `number` that is exact, and as decimal text, which JSON brings. */
function toBigInt(value: unknown): bigint | undefined {
  if (typeof value === "bigint") return value;
  if (typeof value === "number" && Number.isSafeInteger(value)) return BigInt(value);
  if (typeof value === "string" && /^-?\d{1,20}$/.test(value)) return BigInt(value);
  return undefined;
}

function toInt64(value: unknown, field: FieldType): bigint {
  const integer = toBigInt(value);
  if (integer !== undefined && integer >= INT64_MIN && integer <= INT64_MAX) return integer;
  return refuse(field, "a bigint of 64 bits with a sign", value);
}

function toUint64(value: unknown, field: FieldType): bigint {
  const integer = toBigInt(value);
  if (integer !== undefined && integer >= 0n && integer <= UINT64_MAX) return integer;
  return refuse(field, "a bigint of 64 bits without a sign", value);
}

function toFloat(value: unknown, field: FieldType): number {
  if (typeof value !== "number") return refuse(field, "a number", value);
  if (
    Math.abs(value) > FLOAT_MAX && Number.isFinite(value) && !Number.isFinite(Math.fround(value))
  ) {
    return refuse(field, "a number that fits in 32 bits", value);
  }
  return value;
}

function toDouble(value: unknown, field: FieldType): number {
  return typeof value === "number" ? value : refuse(field, "a number", value);
}

function toBool(value: unknown, field: FieldType): boolean {
  return typeof value === "boolean" ? value : refuse(field, "true or false", value);
}

function toStringValue(value: unknown, field: FieldType): string {
  return typeof value === "string" ? value : refuse(field, "a string", value);
}

function toBytes(value: unknown, field: FieldType): Uint8Array {
  return value instanceof Uint8Array ? value : refuse(field, "a Uint8Array", value);
}

function toEnum(value: unknown, field: FieldType): number {
  if (typeof value === "number" && (value | 0) === value) return value;
  const type = field.enum!;
  const number = typeof value === "string" ? type.values[value] : undefined;
  return number ?? refuse(field, `a number or a name of ${type.fullName}`, value);
}

function toMessage(value: unknown, field: FieldType): object {
  return messageOf(value, field.message!) ??
    refuse(field, `an object for ${field.message!.fullName}`, value);
}

/** For each type of field, the function that makes a value ready to be written, or throws. */
export const CHECKS: Readonly<
  Record<FieldKind, (value: unknown, field: FieldType) => unknown>
> = {
  double: toDouble,
  float: toFloat,
  int64: toInt64,
  uint64: toUint64,
  int32: toInt32,
  fixed64: toUint64,
  fixed32: toUint32,
  bool: toBool,
  string: toStringValue,
  group: toMessage,
  message: toMessage,
  bytes: toBytes,
  uint32: toUint32,
  enum: toEnum,
  sfixed32: toInt32,
  sfixed64: toInt64,
  sint32: toInt32,
  sint64: toInt64,
};

/** The wire type of each field type. */
export const WIRE_TYPES: Readonly<Record<FieldKind, number>> = {
  double: 1,
  float: 5,
  int64: 0,
  uint64: 0,
  int32: 0,
  fixed64: 1,
  fixed32: 5,
  bool: 0,
  string: 2,
  group: 3,
  message: 2,
  bytes: 2,
  uint32: 0,
  enum: 0,
  sfixed32: 5,
  sfixed64: 1,
  sint32: 0,
  sint64: 0,
};

/** The list of a repeated field, or an error. */
export function toList(value: unknown, field: FieldType): readonly unknown[] {
  return Array.isArray(value) ? value : refuse(field, "an array", value);
}

/** The object of a map field that is not a `Map`, or an error. */
export function toEntries(value: unknown, field: FieldType): Readonly<Record<string, unknown>> {
  return isRecord(value) ? value : refuse(field, "an object or a Map", value);
}

/** The entries of a map field, given as an object or as a `Map`. */
export function entriesOf(value: unknown, field: FieldType): Iterable<[unknown, unknown]> {
  return value instanceof Map ? value : Object.entries(toEntries(value, field));
}

/** A map's key as its type: objects have strings only. */
export function toKey(key: unknown, field: FieldType): unknown {
  if (typeof key === "string" && field.type !== "string") {
    if (field.type === "bool") return key === "true" ? true : key === "false" ? false : key;
    if (/^-?\d{1,20}$/.test(key)) return BigInt(key);
  }
  return key;
}

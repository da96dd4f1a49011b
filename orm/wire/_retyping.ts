/**
 * The server keeps a prepared statement's parameter types through `ALTER COLUMN … TYPE` and under
 * another `search_path`. It then reads a value as the old type and converts it without notice:
 * "01067" becomes "1067". So a prepared statement only gets values that no such detour changes,
 * unless `_column_check.ts` vouches for its columns.
 */
import type { Use } from "./_parameter_uses.ts";
import { OID } from "./plain_readers.ts";

const INTEGER = /^(?:0|-?[1-9]\d*)$/;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;
const DAY = /^\d{4}-\d\d-\d\d$/;

/** Whether a value is an integer below a limit, spelled as the server prints it. */
function isPlainInteger(value: unknown, limit: number): boolean {
  if (typeof value === "number") {
    return Number.isSafeInteger(value) && Math.abs(value) < limit && !Object.is(value, -0);
  }
  const isInteger = typeof value === "bigint" || (typeof value === "string" && INTEGER.test(value));
  return isInteger && Math.abs(Number(value)) < limit;
}

/** Whether a value that is sent as this type is still right for a column of any other type. */
function isStoredAlike(type: number | undefined, value: unknown): boolean {
  switch (type) {
    case OID.int2:
      return isPlainInteger(value, 2 ** 15);
    case OID.int4:
      return isPlainInteger(value, 2 ** 31);
    case OID.int8:
      // `oid` reads a negative number, but does not convert one.
      return isPlainInteger(value, 2 ** 63) && Number(value) >= 0;
    case OID.numeric:
      // An integer column would round a fraction, where a new statement refuses it.
      return isPlainInteger(value, 2 ** 63);
    case OID.float4:
      // Conversions keep 6 and 15 digits of the two floats.
      return isPlainInteger(value, 1e6);
    case OID.float8:
      return isPlainInteger(value, 1e15);
    case OID.text:
    case OID.varchar:
    case OID.bpchar:
      // `char(n)` ignores spaces at the end.
      return typeof value === "string" ? !value.endsWith(" ") : typeof value !== "object";
    case OID.bool:
      return typeof value === "boolean";
    case OID.bytea:
      return value instanceof Uint8Array;
    case OID.uuid:
      return typeof value === "string" && UUID.test(value);
    case OID.date:
      return typeof value === "string" && DAY.test(value);
    default:
      return false;
  }
}

/** Whether operators give the same for a value of this type as for one of the column's new type. */
function isComparedAlike(type: number | undefined, value: unknown): boolean {
  if (type === OID.int2 || type === OID.int4 || type === OID.int8) {
    // `real` would round a larger one.
    return isPlainInteger(value, 2 ** 24);
  }
  // Text is missing because `citext` compares in its own way.
  return type === OID.bool || type === OID.bytea || type === OID.uuid || type === OID.date;
}

/** Whether a parameter of this type gives the same result after any column has been retyped. */
export function survivesRetyping(type: number | undefined, value: unknown, use: Use): boolean {
  if (use === "guarded") return true;
  if (use === "computed") return false;
  if (value === null) return true;
  return isStoredAlike(type, value) && (use !== "counted" || isComparedAlike(type, value));
}

/**
 * A cursor: the place of a row in an order. It is base64url of the JSON array
 * `[1, ORDER, VALUE, …]`, where 1 is the version and ORDER a checksum of what is sorted by. A value
 * is `null`, or a letter for its type followed by its text.
 */
import type { DriverValue } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";

const VERSION = 1;

function writeValue(value: DriverValue): string | null {
  if (value === null) return null;
  if (value instanceof Uint8Array) return `b${value.toHex()}`;
  if (typeof value === "bigint") return `i${value}`;
  return typeof value === "number" ? `f${value}` : `s${value}`;
}

function readValue(written: string | null): DriverValue {
  if (written === null) return null;
  const text = written.slice(1);
  switch (written[0]) {
    case "b":
      return Uint8Array.fromHex(text);
    case "i":
      return BigInt(text);
    case "f":
      return Number(text);
    case "s":
      return text;
    default:
      throw new TypeError("A value has no type");
  }
}

/** Writes the cursor of a row with these sort keys. */
export function writeCursor(order: number, values: readonly DriverValue[]): string {
  const json = JSON.stringify([VERSION, order, ...values.map(writeValue)]);
  return new TextEncoder().encode(json).toBase64({ alphabet: "base64url", omitPadding: true });
}

/**
 * Reads the sort keys of a cursor.
 *
 * @throws {DatabaseError} With code `bad_value` if it is not a cursor of this order.
 */
export function readCursor(cursor: string, order: number, keys: number): DriverValue[] {
  try {
    const bytes = Uint8Array.fromBase64(cursor, { alphabet: "base64url" });
    const [version, checksum, ...values] = JSON.parse(new TextDecoder().decode(bytes));
    if (version === VERSION && checksum === order && values.length === keys) {
      return values.map(readValue);
    }
  } catch (cause) {
    throw new DatabaseError("bad_value", "Cannot read the cursor: it is damaged", { cause });
  }
  throw new DatabaseError("bad_value", "Cannot use the cursor: it belongs to another order");
}

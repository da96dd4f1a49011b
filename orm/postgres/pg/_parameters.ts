/** Writes parameters as `pg` does: by the JavaScript value alone, whatever type the server expects. */
import { DatabaseError } from "../../errors.ts";

const MAX_DEPTH = 16;

/** Writes the local time with its offset, so that a type without a zone gets the local time. */
function localText(date: Date): string {
  if (Number.isNaN(date.getTime())) {
    throw new DatabaseError("bad_value", "Cannot use an invalid Date");
  }

  const pad = (number: number, digits = 2) => String(number).padStart(digits, "0");
  const year = date.getFullYear();
  const day = [pad(year > 0 ? year : 1 - year, 4), pad(date.getMonth() + 1), pad(date.getDate())];
  const clock = [pad(date.getHours()), pad(date.getMinutes()), pad(date.getSeconds())];
  const minutesWest = Math.trunc(date.getTimezoneOffset());
  const minutes = Math.abs(minutesWest);
  const zone = `${minutesWest > 0 ? "-" : "+"}${pad(Math.floor(minutes / 60))}:${
    pad(minutes % 60)
  }`;
  const era = year > 0 ? "" : " BC";
  return `${day.join("-")}T${clock.join(":")}.${pad(date.getMilliseconds(), 3)}${zone}${era}`;
}

function elementText(element: unknown, depth: number): string {
  const text = parameterText(element, depth);
  if (text === null) return "NULL";
  return Array.isArray(element) ? text : `"${text.replaceAll(/["\\]/g, "\\$&")}"`;
}

/** Returns the text of a parameter, or `null` for SQL's NULL. */
export function parameterText(value: unknown, depth = 0): string | null {
  if (value === null || value === undefined) return null;
  if (typeof value !== "object") return String(value);
  if (depth > MAX_DEPTH) {
    throw new DatabaseError("bad_value", "Cannot use a value nested this deep");
  }

  if (value instanceof Date) return localText(value);
  if (ArrayBuffer.isView(value)) {
    return `\\x${new Uint8Array(value.buffer, value.byteOffset, value.byteLength).toHex()}`;
  }
  if (Array.isArray(value)) {
    return `{${Array.from(value, (element) => elementText(element, depth + 1)).join(",")}}`;
  }
  if ("toPostgres" in value && typeof value.toPostgres === "function") {
    const write = (inner: unknown) => parameterText(inner, depth + 1);
    return write(value.toPostgres(write));
  }
  return JSON.stringify(value);
}

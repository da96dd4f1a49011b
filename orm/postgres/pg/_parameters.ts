/** Writes parameters as `pg` does: by the JavaScript value alone, whatever type the server expects. */
import { DatabaseError } from "../../errors.ts";

const MAX_DEPTH = 16;

/** Writes the local time or UTC with its offset. A type without a zone gets that time of day. */
function momentText(date: Date, isUtc: boolean): string {
  if (Number.isNaN(date.getTime())) {
    throw new DatabaseError("bad_value", "Cannot use an invalid Date");
  }

  const pad = (number: number, digits = 2) => String(number).padStart(digits, "0");
  const [year, month, dayOfMonth, ...time] = isUtc
    ? [
      date.getUTCFullYear(),
      date.getUTCMonth(),
      date.getUTCDate(),
      date.getUTCHours(),
      date.getUTCMinutes(),
      date.getUTCSeconds(),
    ]
    : [
      date.getFullYear(),
      date.getMonth(),
      date.getDate(),
      date.getHours(),
      date.getMinutes(),
      date.getSeconds(),
    ];
  const day = [pad(year > 0 ? year : 1 - year, 4), pad(month + 1), pad(dayOfMonth)];
  const clock = time.map((part) => pad(part));
  const minutesWest = isUtc ? 0 : Math.trunc(date.getTimezoneOffset());
  const minutes = Math.abs(minutesWest);
  const zone = `${minutesWest > 0 ? "-" : "+"}${pad(Math.floor(minutes / 60))}:${
    pad(minutes % 60)
  }`;
  const era = year > 0 ? "" : " BC";
  return `${day.join("-")}T${clock.join(":")}.${pad(date.getMilliseconds(), 3)}${zone}${era}`;
}

function elementText(element: unknown, isUtc: boolean, depth: number): string {
  const text = parameterText(element, isUtc, depth);
  if (text === null) return "NULL";
  return Array.isArray(element) ? text : `"${text.replaceAll(/["\\]/g, "\\$&")}"`;
}

/** Returns the text of a parameter, or `null` for SQL's NULL. `isUtc` is for dates. */
export function parameterText(value: unknown, isUtc: boolean, depth = 0): string | null {
  if (value === null || value === undefined) return null;
  if (typeof value !== "object") return String(value);
  if (depth > MAX_DEPTH) {
    throw new DatabaseError("bad_value", "Cannot use a value nested this deep");
  }

  if (value instanceof Date) return momentText(value, isUtc);
  if (ArrayBuffer.isView(value)) {
    return `\\x${new Uint8Array(value.buffer, value.byteOffset, value.byteLength).toHex()}`;
  }
  if (Array.isArray(value)) {
    return `{${Array.from(value, (element) => elementText(element, isUtc, depth + 1)).join(",")}}`;
  }
  if ("toPostgres" in value && typeof value.toPostgres === "function") {
    const write = (inner: unknown) => parameterText(inner, isUtc, depth + 1);
    return write(value.toPostgres(write));
  }
  return JSON.stringify(value);
}

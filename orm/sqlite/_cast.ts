/** PostgreSQL's casts, on the values that SQLite stores. */
import { DOUBLE_DIGITS, withoutKey, writeDecimal } from "../base/decimal.ts";
import { elementOf } from "../values/encode.ts";
import { isDated, readBoolean, writeTime } from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { convertKind } from "./convert_kind.ts";
import type { Interval } from "../wire/values.ts";
import { intervalOf, momentOf, storedMoment } from "./_calendar.ts";
import { parseTagged, printJson, printList, type Tagged } from "./_jsonb.ts";

/** A value of SQLite's other than NULL. */
export type Stored = number | bigint | string | Uint8Array;

const DAY_MICROSECONDS = 86_400_000_000n;

function printDouble(number: number): string {
  if (!Number.isFinite(number)) return String(number);
  const [digits, power] = number.toExponential().split("e") as [string, string];
  if (Number(power) >= -4 && Number(power) < DOUBLE_DIGITS) return String(number);
  return `${digits}e${power[0]}${power.slice(1).padStart(2, "0")}`;
}

function printElement(item: Tagged, kind: ValueKind): string | null {
  if (item === null) return null;
  if (kind === "json") return printJson(item);

  const text = String(item).slice(1);
  if (kind === "blob") return `\\x${text}`;
  if (kind === "boolean") return Number(text) === 0 ? "f" : "t";
  return print(kind === "real" || kind.endsWith("seconds") ? Number(text) : text, kind);
}

/** A value as PostgreSQL prints it in our sessions, which use UTC and ISO 8601 intervals. */
function print(value: Stored, kind: ValueKind): string {
  const element = elementOf(kind);
  if (element !== undefined) {
    return printList((parseTagged(String(value)) as Tagged[]).map((x) => printElement(x, element)));
  }
  if (value instanceof Uint8Array) return `\\x${value.toHex()}`;
  if (kind === "json") return printJson(parseTagged(String(value)));
  if (kind === "real") return printDouble(Number(value));
  if (kind === "boolean") return String(readBoolean(value));
  if (kind === "date" || !isDated(kind)) return String(value);

  const instant = String(storedMoment(momentOf(value, kind), "instant"));
  return `${instant.slice(0, 10)} ${writeTime(instant.slice(11, -1))}+00`;
}

/** Only a number of JSON becomes a number, and only a boolean a boolean. */
function fromJson(text: string, to: ValueKind): Stored | null {
  const value = parseTagged(text);
  if (to === "boolean") return typeof value === "boolean" ? BigInt(value) : null;
  const isNumber = typeof value === "string" && value[0] === "n";
  return isNumber ? convertKind(value.slice(1), "numeric", to) : null;
}

function fromText(text: string, to: ValueKind): Stored | null {
  if (to === "blob" || to === "json") return convertKind(text, "text", to);

  // PostgreSQL prints an offset without its minutes.
  const plain = text.trim().replace(/(:\d\d(?:\.\d+)?[+-]\d\d)$/, "$1:00");
  if ((to === "integer" || to === "bigint") && !/^[+-]?\d+$/.test(plain)) return null;
  if (to === "time") {
    return convertKind(plain.replace(/^\d{4}-\d\d-\d\d |\+00:00$/g, ""), "text", to);
  }
  if (to === "date" || !isDated(to)) return convertKind(plain, "text", to);
  return /^\d{4}-/.test(plain) ? storedMoment(momentOf(plain, "instant"), to) : null;
}

function timeOf({ microseconds }: Interval): Stored | null {
  const clock = (microseconds % DAY_MICROSECONDS + DAY_MICROSECONDS) % DAY_MICROSECONDS;
  const moment = { timeMs: Number(clock / 1_000n), microseconds: Number(clock % 1_000n) };
  return convertKind(storedMoment(moment, "instant"), "instant", "time");
}

/** Casts a value. It returns `null`, or throws, if the other kind has no such value. */
export function castValue(stored: Stored, from: ValueKind, to: ValueKind): Stored | null {
  const isKeyed = from === "numeric" || from === "interval";
  const value = isKeyed ? withoutKey(String(stored)) : stored;
  if (to === "text") return print(value, from);
  if (from === "json") return fromJson(String(value), to);
  if (from === "text") return fromText(String(value), to);
  if (isDated(to)) return storedMoment(momentOf(value, from), to);
  if (from === "interval") return timeOf(intervalOf(value));
  if (from === "time") return String(intervalOf(value));
  if (from === "real" && to === "numeric") {
    return writeDecimal(String(Number(Number(value).toPrecision(DOUBLE_DIGITS)))) ?? null;
  }
  return convertKind(value, from, to);
}

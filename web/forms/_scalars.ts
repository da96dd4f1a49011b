/** Reads the text of one field as a type that its schema takes. */
import { mayHaveLongInteger, parseJson } from "../../_internal/exact_integer.ts";
import { systemClock } from "../../_internal/time.ts";
import { type TimeZone, toInstant, UTC } from "../../_internal/time_zone.ts";
import { fitIntegers, keepsDigits, TOO_LARGE } from "./long_integers.ts";
import { has, type Input } from "../validation/input_shape.ts";
import { formatOffset, INSTANT, instantOf, isRepeated, parseLocalTime } from "./local_time.ts";

/** The reason why a field has no value to give to its schema. */
export class Unreadable {
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

/** A checkbox without a `value` sends "on". */
export const BOOLEANS: ReadonlyMap<unknown, boolean> = new Map([
  ...["true", "on", "1"].map((text) => [text, true] as const),
  ...["false", "off", "0"].map((text) => [text, false] as const),
]);

/** A valid floating-point number (HTML, section 2.3.4.3). */
export const NUMBER: RegExp =
  /^(?<sign>-?)(?=\.?\d)(?<whole>\d*)(?:\.(?<part>\d+))?(?:e(?<power>[+-]?\d{1,3}))?$/i;

/** Each unit of an exponent costs a digit. */
const MAX_DECIMAL_POWER = 99;

/** Writes a number without an exponent or a leading point, and keeps all of its digits. */
function plainDecimal(text: string): string | undefined {
  const groups = NUMBER.exec(text)?.groups;
  if (groups === undefined) return undefined;

  const { sign, whole = "", part = "", power = "0" } = groups;
  if (Math.abs(Number(power)) > MAX_DECIMAL_POWER) return undefined;

  const point = whole.length + Number(power);
  const digits = "0".repeat(Math.max(0, 1 - point)) + (whole + part).padEnd(point, "0");
  const before = digits.slice(0, Math.max(1, point)).replace(/^0+(?=\d)/, "");
  const after = digits.slice(Math.max(1, point));
  return `${sign}${before}${after && "."}${after}`;
}

function toNumber(text: string): number | undefined {
  const number = NUMBER.test(text) ? Number(text) : NaN;
  // A long integer, such as an ID, would become its neighbour.
  const isRounded = !Number.isSafeInteger(number) && /^-?\d+$/.test(text) && !keepsDigits(text);
  return Number.isFinite(number) && !isRounded ? number : undefined;
}

function toBigInt(text: string): bigint | undefined {
  // Converting digits takes more than linear time.
  const digits = /^-?\d{1,1000}(?=(?:\.0+)?$)/.exec(plainDecimal(text) ?? "")?.[0];
  return digits === undefined ? undefined : BigInt(digits);
}

const NEEDS_OFFSET = /* @__PURE__ */ new Unreadable(
  "needs an offset, since the route has no timeZone",
);

/** Gives the value of a `time` input its seconds, and the offset that the zone has now. */
function readClock(text: string, zone: TimeZone | undefined): string | Unreadable | undefined {
  if (!/^\d\d:\d\d(?::\d\d(?:\.\d+)?)?$/.test(text)) return undefined;
  if (zone === undefined) return NEEDS_OFFSET;
  return text.padEnd("00:00:00".length, ":00") + formatOffset(zone.offsetAt(systemClock.now()));
}

/** Completes the value of a `month` input. */
function withDay(text: string): string {
  return /^\d{4}-\d\d$/.test(text) ? `${text}-01` : text;
}

/** Returns the instant of a day or a time without an offset, or `undefined` for another text. */
export function readLocalTime(
  text: string,
  zone: TimeZone | undefined,
): Date | Unreadable | undefined {
  const localMs = parseLocalTime(withDay(text));
  if (Number.isNaN(localMs)) return undefined;

  const isDay = !text.includes(":");
  if (isDay) return new Date(toInstant(localMs, zone ?? UTC));
  if (zone === undefined) return NEEDS_OFFSET;
  return instantOf(localMs, zone) ?? new Unreadable("does not exist, since the clocks skip it");
}

function readAs(input: Input, text: string, zone: TimeZone | undefined): unknown {
  switch (input.type) {
    case "number":
      return toNumber(text);
    case "bigint":
      return toBigInt(text);
    case "boolean":
      return BOOLEANS.get(text);
    case "decimal":
      return /^-?\.|e/i.test(text) ? plainDecimal(text) : undefined;
    case "date": {
      const isInstant = INSTANT.test(text) && !Number.isNaN(parseLocalTime(text.slice(0, 10)));
      return isInstant ? new Date(text) : readLocalTime(text, zone);
    }
    case "instant": {
      // `FormState` shows such a time with its offset, which a schema for UTC would refuse.
      const instantMs = zone !== undefined && INSTANT.test(text) ? Date.parse(text) : NaN;
      if (!Number.isNaN(instantMs) && isRepeated(instantMs, zone!)) {
        return new Date(instantMs).toISOString();
      }

      // Without a zone, a day is not an instant, and the schema says so.
      const time = zone === undefined && !text.includes(":") ? text : readLocalTime(text, zone);
      return time instanceof Date ? time.toISOString() : time;
    }
    case "day":
      return withDay(text);
    case "time":
      return readClock(text, zone);
    case "literal": {
      const { value } = input;
      const type = typeof value;
      const isScalar = type === "number" || type === "bigint" || type === "boolean";
      return isScalar && readAs({ type }, text, zone) === value ? value : undefined;
    }
    default:
      return undefined;
  }
}

/** Returns the value of a JSON text, or `undefined` for a text that is a scalar or a list's item. */
export function readJson(inputs: readonly Input[], text: string): unknown {
  const takesList = has(inputs, "array");
  const needsJson = has(inputs, "any") ||
    ((takesList || has(inputs, "object")) && /^\s*[[{]/.test(text));
  if (!needsJson && (takesList || !text.startsWith('"'))) return undefined;

  try {
    const value = parseJson(text);
    if (!mayHaveLongInteger(value)) return value;

    const fitted = fitIntegers(value, inputs);
    return fitted.issue === undefined ? fitted.value : new Unreadable(TOO_LARGE);
  } catch {
    return needsJson ? new Unreadable("is not valid JSON") : undefined;
  }
}

/** Returns the value that a text spells. Any other text is left for the schema to refuse. */
export function readText(inputs: readonly Input[], text: string, zone?: TimeZone): unknown {
  if (has(inputs, "text")) return text;
  if (has(inputs, "literal") && inputs.some((input) => "value" in input && input.value === text)) {
    return text;
  }

  // "1" is a number where the schema takes both a number and a boolean.
  let asBoolean: boolean | undefined;
  for (const input of inputs) {
    const value = readAs(input, text, zone);
    if (typeof value === "boolean") asBoolean = value;
    else if (value !== undefined) return value;
  }

  return asBoolean ?? text;
}

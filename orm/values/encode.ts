import { findJsonLoss } from "../../_internal/json_loss.ts";
import { roundDecimal, writeDecimal } from "../base/decimal.ts";
import { parseExactly, stringifyExactly } from "../base/json_numbers.ts";
import { temporalKindOf, temporalText } from "./temporal.ts";
import { isFar, writeDay, writeInstant, writeInterval, writeTime } from "./times.ts";
import type { ScalarKind, ValueKind } from "./value_kind.ts";
import { DatabaseError } from "../errors.ts";
import { Interval } from "../wire/values.ts";
import { describe } from "../sql.ts";

/** PostgreSQL's limit for arrays. */
const MAX_DIMENSIONS = 6;
const MIN_INT64 = -(2n ** 63n);
const MAX_INT64 = 2n ** 63n - 1n;

/** The years that are written with four digits, and so sort as text. */
const FIRST_MS = Date.parse("0001-01-01T00:00:00.000Z");
const LAST_MS = Date.parse("9999-12-31T23:59:59.999Z");

function refuse(kind: ValueKind, content: unknown, why?: string): never {
  const reason = why ?? `it is of type ${describe(content)}`;
  throw new DatabaseError("bad_value", `Cannot store a value as ${kind}: ${reason}`);
}

/** Validates a value for its kind, independently of the database, and returns it normalized. */
export function check(kind: ValueKind, content: unknown, dimension = 1): unknown {
  switch (kind) {
    case "integer":
      if (typeof content === "bigint") return checkBigInt(kind, content);
      if (typeof content !== "number") refuse(kind, content);
      if (!Number.isSafeInteger(content)) refuse(kind, content, "it is not a safe integer");
      return content;
    case "bigint":
      if (typeof content === "number" && Number.isSafeInteger(content)) return BigInt(content);
      if (typeof content !== "bigint") refuse(kind, content);
      return checkBigInt(kind, content);
    case "real":
      if (typeof content !== "number") refuse(kind, content);
      return content;
    case "numeric": {
      const given = typeof content === "number" || typeof content === "bigint"
        ? String(content)
        : content;
      if (typeof given !== "string") refuse(kind, content);
      if (/^(?:NaN|-?Infinity)$/.test(given)) return given;
      return writeDecimal(given) ?? refuse(kind, content, "it is not a decimal number");
    }
    case "text":
      if (typeof content !== "string") refuse(kind, content);
      if (content.includes("\0")) refuse(kind, content, "it holds the character NUL");
      if (!content.isWellFormed()) refuse(kind, content, "it holds half of a surrogate pair");
      return content;
    case "boolean":
      if (typeof content !== "boolean") refuse(kind, content);
      return content;
    case "timestamp":
      if (temporalKindOf(content) === "instant") {
        return check(kind, new Date((content as { epochMilliseconds: number }).epochMilliseconds));
      }
      if (!(content instanceof Date)) refuse(kind, content);
      if (Number.isNaN(content.valueOf())) refuse(kind, content, "it is an invalid date");
      if (content.valueOf() < FIRST_MS || content.valueOf() > LAST_MS) {
        refuse(kind, content, "its year is not from 1 to 9999");
      }
      return content;
    case "blob":
      if (content instanceof ArrayBuffer) return new Uint8Array(content);
      if (!(content instanceof Uint8Array)) refuse(kind, content);
      return content;
    case "json": {
      const text = toJson(content);
      if (text === undefined) refuse(kind, content, "JSON has no form for it");
      const loss = findJsonLoss(content);
      if (loss !== undefined) refuse(kind, content, `${loss}, which JSON cannot hold`);
      return text;
    }
    case "milliseconds":
    case "seconds":
    case "datetime":
    case "offset":
      return check("timestamp", content);
    case "instant":
      if (content instanceof Date) {
        return writeInstant((check("timestamp", content) as Date).toISOString());
      }
      return written(kind, content, writeInstant, "it is not a moment with its zone in ISO 8601");
    case "date":
      if (content instanceof Date) {
        refuse(
          kind,
          content,
          "a Date is a moment, and which day that is depends on the zone: give YYYY-MM-DD",
        );
      }
      return written(kind, content, writeDay, "it is not a day as YYYY-MM-DD");
    case "time":
      return written(kind, content, writeTime, "it is not a time of day as HH:MM:SS");
    case "interval":
      return written(kind, content, writeInterval, "it is not a span of time in ISO 8601");
    case "dynamic":
      if (typeof content === "number") {
        return Number.isNaN(content) ? refuse(kind, content, "it is NaN") : content;
      }
      return check(
        typeof content === "bigint" ? "bigint" : typeof content === "string" ? "text" : "blob",
        content,
      );
    case "uuid":
      return written(kind, content, writeUuid, "it is not a UUID");
    default: {
      const element = elementOf(kind);
      if (element === undefined) {
        throw new DatabaseError("bad_query", "There is no such kind of value");
      }
      if (!Array.isArray(content)) refuse(kind, content);
      const nests = element !== "json" && dimension < MAX_DIMENSIONS &&
        content.every(Array.isArray);
      return content.map((one) =>
        one === null ? null : check(nests ? kind : element, one, dimension + 1)
      );
    }
  }
}

/** The kind of an array's elements; `undefined` for a single value. */
export function elementOf(kind: ValueKind): ScalarKind | undefined {
  return kind.endsWith("[]") ? kind.slice(0, -2) as ScalarKind : undefined;
}

/** Brings a text, or an object of Temporal's that writes itself as one, into its kind's own form. */
function written(
  kind: ValueKind,
  content: unknown,
  write: (text: string) => string | undefined,
  why: string,
): string {
  const isTemporal = typeof content === "object" && content !== null &&
    Object.prototype.toString.call(content).startsWith("[object Temporal.");
  if (typeof content !== "string" && !isTemporal && !(content instanceof Interval)) {
    refuse(kind, content);
  }
  const text = isTemporal ? temporalText(content) : String(content);
  const result = write(text);
  if (result !== undefined) return result;
  return (kind === "date" || kind === "instant") && isFar(text) ? text : refuse(kind, content, why);
}

const CANONICAL_UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;

function writeUuid(text: string): string | undefined {
  if (CANONICAL_UUID.test(text)) return text;

  const digits = text.toLowerCase().replaceAll(/[{}-]/g, "");
  return /^[\da-f]{32}$/.test(digits)
    ? digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")
    : undefined;
}

/** JSON, or `undefined` where there is none: for functions and for cycles. */
function toJson(content: unknown): string | undefined {
  try {
    return stringifyExactly(content);
  } catch {
    return undefined;
  }
}

function checkBigInt(kind: ValueKind, content: bigint): bigint {
  if (content < MIN_INT64 || content > MAX_INT64) refuse(kind, content, "it exceeds 64 bits");
  return content;
}

/** Reads an integer as a number, refusing one that a number cannot hold. */
export function safeInteger(content: unknown): number {
  const number = Number(content);
  if (!Number.isSafeInteger(number)) {
    throw new DatabaseError(
      "bad_value",
      `Cannot read ${content} as an integer: it is not a safe integer; declare the column as bigint()`,
    );
  }
  return number;
}

/** A step of a path into JSON must be a name without NUL, or a whole number. */
export function checkStep(step: string | number): void {
  const fits = typeof step === "number"
    ? Number.isSafeInteger(step) && Math.abs(step) < 2 ** 31
    : typeof step === "string" && !step.includes("\0");
  if (!fits) {
    throw new DatabaseError("bad_query", "A JSON path is made of names and of whole numbers");
  }
}

/**
 * A value for a decimal column with a precision, as the column holds it. Everything else is left for
 * the encoding to check.
 */
export function fitDecimal(content: unknown, precision: number, scale: number): unknown {
  if (content === null || typeof content === "object") return content;
  const written = check("numeric", content) as string;
  if (written === "NaN") return written;
  const rounded = roundDecimal(written, scale);
  const start = rounded.startsWith("-") ? 1 : 0;
  const end = scale === 0 ? rounded.length : rounded.length - scale - 1;
  const wholeDigits = rounded[start] === "0" ? 0 : end - start;
  if (wholeDigits > precision - scale) {
    refuse("numeric", content, `it has more than ${precision - scale} digits before the point`);
  }
  return rounded;
}

/** Parses the text of a JSON column. */
export function readJson(value: unknown): unknown {
  try {
    return parseExactly(String(value));
  } catch (error) {
    throw new DatabaseError("bad_value", "Cannot read a column as JSON", { cause: error });
  }
}

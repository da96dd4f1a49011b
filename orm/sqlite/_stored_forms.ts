/**
 * How SQLite stores times and decimals, and the SQL that corrects operations on them.
 *
 * The checker judges all plain SQL, and alone edits that of a query. The rewriters edit definitions.
 * They cannot give way to the checker there, since migrations compare tables by their text. Both take
 * their corrections from this file.
 *
 * @module
 */
import { quoteText } from "../sql_text/sql_tokens.ts";
import { isDated, readInstant, writeInterval, writeMoment, writeTime } from "../values/times.ts";
import type { Wrapping } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";

/** The functions that calculate with decimals, and the signs that they stand for. */
export const DECIMAL_OPERATORS = [
  ["decimal_add", "+"],
  ["decimal_subtract", "-"],
  ["decimal_multiply", "*"],
  ["decimal_divide", "/"],
] as const;

/** Goes around `day, (+ count` to add days. */
export const ADDED_DAYS: Wrapping = ["date(", ") || ' days')"];
/** Makes a day a number that can be subtracted. */
export const DAY_NUMBER: Wrapping = ["julianday(date(", "))"];
/** Makes the difference of two such numbers an integer. */
export const WHOLE_DAYS: Wrapping = ["CAST(", " AS INTEGER)"];

/** Whether values of a kind are days, times or intervals. */
export const isTemporal = (kind: ValueKind | undefined): kind is ValueKind =>
  isDated(kind) || kind === "time" || kind === "interval";
/** Whether rows that plain SQL wrote may have other texts than ours for a value of this kind. */
export const hasSeveralFormats = (kind: ValueKind): boolean =>
  /^(?:timestamp|datetime|offset|instant|time)$/.test(kind);
/** Whether times of a kind are integers, with which SQL for SQLite may well calculate. */
export const isEpoch = (kind: string | undefined): boolean =>
  kind === "seconds" || kind === "milliseconds";

/** The SQL for the value that a column of this kind stores for a string; `undefined` if there is none. */
export function storedConstant(content: string, kind: ValueKind): string | undefined {
  if (kind === "interval" || kind === "time") {
    const written = kind === "time"
      ? writeTime(content.replace(/^\d:/, "0$&"))
      : writeInterval(content);
    return written && quoteText(written);
  }

  const instant = readInstant(content);
  if (instant === undefined) return undefined;
  if (kind === "instant") return quoteText(instant);
  if (kind === "date") return quoteText(content.slice(0, 10));
  const stored = writeMoment(new Date(instant), kind);
  return typeof stored === "string" ? quoteText(stored) : String(stored);
}

/** Converts a value as PostgreSQL's cast does. */
export function conversion(from: string, to: ValueKind): Wrapping {
  return ["json_extract(cast_value(", `, '${from}', '${to}'), '$')`];
}

/** Whether a bound needs no edit: the start of a text, such as '09:00', sorts just before it. */
export function isShortLowerBound(operator: string, content: string, kind: ValueKind): boolean {
  if (!/^(?:>=|<|BETWEEN)$/.test(operator) || kind === "interval") return false;
  return storedConstant(content, kind)?.startsWith(`'${content}`) ?? false;
}

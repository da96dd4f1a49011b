import { checkOptions, oneOf } from "../../_internal/options.ts";
import { findTimeZone } from "../../_internal/time_zone.ts";
import { check } from "./encode.ts";
import { adapted, spelled, typed, withNow } from "./kinds.ts";
import { asPostgresOperand } from "./precedence.ts";
import { BAD_QUERY } from "../base/options.ts";
import { isDated, writeDay, writeInstant } from "./times.ts";
import { checkOrder } from "./units.ts";
import { subtract } from "./arithmetic.ts";
import type { ValueKind } from "./value_kind.ts";
import { DatabaseError } from "../errors.ts";
import { caseWhen, eq } from "../expressions.ts";
import { readInterval } from "../wire/interval_text.ts";
import { Interval } from "../wire/values.ts";
import { type Derived, expressionOf, Sql, type SqlSource, value } from "../sql.ts";

/**
 * Options of {@linkcode dateAdd} and {@linkcode dateSubtract}.
 *
 * @category Queries
 */
export interface DateOptions {
  /** The IANA name of the zone whose calendar counts, such as `Europe/Berlin`. UTC by default. */
  timeZone?: string;
}

/**
 * The units of {@linkcode dateTrunc}. A week starts on Monday.
 *
 * @category Queries
 */
export type DateUnit = "year" | "quarter" | "month" | "week" | "day" | "hour" | "minute" | "second";

/**
 * A span of time: ISO 8601 text such as `P1DT2H`, or an expression of kind `interval`.
 *
 * @category Queries
 */
export type IntervalOperand = string | Sql<string> | Sql<string | null> | SqlSource;

const CLOCK_UNITS = ["hour", "minute", "second"];
const UNIT_RULES = { unit: oneOf("year", "quarter", "month", "week", "day", ...CLOCK_UNITS) };
/** PostgreSQL reads `+02:00` with the opposite sign, and `CET` as a zone without summer time. */
const ZONE_NAME = /^(?:UTC|\w+(?:\/[\w+-]+)+)$/;

/** The checked name of the zone in a caller's options. */
export function zoneOf(caller: string, options: DateOptions = {}): string {
  const { timeZone = "UTC" } = checkOptions(caller, options, { timeZone: "string" }, BAD_QUERY);
  if (ZONE_NAME.test(timeZone) && findTimeZone(timeZone) !== undefined) return timeZone;
  throw new DatabaseError(
    "bad_query",
    `${caller} takes UTC or the name of a time zone, such as Europe/Berlin`,
  );
}

/** Gives a plain `value()` of a day or a moment in ISO 8601 its kind. */
export function asDated<T>(expression: Sql<T>): Sql<T> {
  const [only, more] = expressionOf(expression).chunks;
  const isPlain = expression.kind === undefined && more === undefined;
  const content = isPlain && typeof only === "object" && only.type === "parameter" && only.value;
  if (typeof content !== "string") return expression;

  const kind = writeDay(content) ? "date" : writeInstant(content) ? "instant" : undefined;
  return kind === undefined ? expression : value(content as T, kind);
}

/** The kind of a result. All formats of `timestamp()` give the default one. */
export function resultKind(caller: string, moment: Sql): ValueKind {
  checkOrder(moment, "calculate with");
  const { kind } = moment;
  if (kind === "date" || kind === "instant") return kind;
  if (isDated(kind)) return "timestamp";
  throw new DatabaseError(
    "bad_query",
    `${caller} takes a date, a timestamp or an instant: say which with .reads("timestamp")`,
  );
}

/** The texts around a day or a moment that give PostgreSQL's local time, and that lead back from it. */
function localTime(kind: ValueKind, zone: string): Record<"to" | "from", [string, string]> {
  if (kind === "date") return { to: ["CAST(", " AS timestamp)"], from: ["CAST(", " AS date)"] };
  const type = kind === "instant" ? "timestamptz" : "timestamptz(3)";
  return {
    to: ["(CAST(", ` AS timestamptz) AT TIME ZONE '${zone}')`],
    from: ["CAST((", `) AT TIME ZONE '${zone}' AS ${type})`],
  };
}

/** Moves a day or a moment on the wall clock of a zone. */
function moveLocally(start: Sql, sign: "+" | "-", span: Sql, zone: string, kind: ValueKind): Sql {
  const { to, from } = localTime(kind, zone);
  const spellings = {
    sqlite: ["json_extract(moment_add(", `, '${start.kind}', '${sign}', `, `, '${zone}'), '$')`],
    postgres: [from[0] + to[0], `${to[1]} ${sign} `, from[1]],
  };
  return spelled(spellings, [start, asPostgresOperand(typed(span))], kind);
}

/** Moves a moment by months and days on the calendar of a zone, and by the rest in elapsed time. */
function moveInZone(start: Sql, sign: "+" | "-", span: Sql, zone: string, kind: ValueKind): Sql {
  const [chunk] = span.chunks;
  if (span.chunks.length === 1 && typeof chunk === "object" && chunk.type === "parameter") {
    const { months, days, microseconds } = readInterval(check("interval", chunk.value) as string);
    if (months === 0 && days === 0) return moveLocally(start, sign, span, "UTC", kind);

    const calendar = value(String(new Interval(months, days, 0n)), "interval");
    const clock = value(String(new Interval(0, 0, microseconds)), "interval");
    const moved = moveLocally(start, sign, calendar, zone, kind);
    return microseconds === 0n ? moved : moveLocally(moved, sign, clock, "UTC", kind);
  }

  const spellings = { sqlite: ["interval_days(", ")"], postgres: ["date_trunc('day', ", ")"] };
  const calendar = spelled<string>(spellings, [typed(span)], "interval");
  // An hour that occurs twice would not survive the way through local time.
  const moved = caseWhen(
    [[eq(calendar, "PT0S"), start]],
    moveLocally(start, sign, calendar, zone, kind),
  );
  return moveLocally(moved, sign, subtract(span as Sql<string>, calendar), "UTC", kind);
}

function move<T>(start: Sql<T>, sign: "+" | "-", by: unknown, options?: DateOptions): Sql<T> {
  const caller = sign === "+" ? "dateAdd()" : "dateSubtract()";
  const zone = zoneOf(caller, options);
  const kind = resultKind(caller, expressionOf(start));
  if (by === null || (by instanceof Sql && (by.kind ?? "interval") !== "interval")) {
    throw new DatabaseError(
      "bad_query",
      `${caller} takes an interval, such as "P1D", or days(column) for a number of days`,
    );
  }

  const span = adapted(new Sql([], "interval"), value(by, "interval"));
  const from = typed(withNow(start, "stored"));
  const moved = zone === "UTC" || kind === "date"
    ? moveLocally(from, sign, span, "UTC", kind)
    : moveInZone(from, sign, span, zone, kind);
  return new Sql(moved.chunks, kind, start.codec);
}

/**
 * Adds an interval to a date, a timestamp or an instant, and returns the same type. Months and days
 * follow the calendar of the time zone, so a day may have 23 hours; hours are elapsed time. A month
 * after 31 January is the last day of February.
 *
 * @throws {DatabaseError} With code `bad_query` for another type, or an unknown time zone.
 *
 * @example
 * ```ts
 * import { date, dateAdd, dateSubtract, dateTrunc, memory, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const invoices = table("invoices", { day: date().notNull() });
 * await using db = memory();
 * await db.createTables(invoices);
 * await db.insert(invoices).values({ day: "2027-01-31" }).run();
 *
 * const row = await db.select({
 *   due: dateAdd(invoices.day, "P1M"),
 *   ordered: dateSubtract(invoices.day, "P7D"),
 *   month: dateTrunc("month", invoices.day),
 * }).from(invoices).first();
 * assertEquals(row, { due: "2027-02-28", ordered: "2027-01-24", month: "2027-01-01" });
 * ```
 *
 * @category Queries
 */
export function dateAdd<T, S extends Sql<T> = Sql<T>, I extends IntervalOperand = string>(
  start: Sql<T> | S,
  interval: I,
  options?: DateOptions,
): Derived<T, S | I> {
  return move(asDated(start), "+", interval, options);
}

/**
 * Subtracts an interval from a date, a timestamp or an instant.
 *
 * @see {@linkcode dateAdd} for an example.
 *
 * @category Queries
 */
export function dateSubtract<T, S extends Sql<T> = Sql<T>, I extends IntervalOperand = string>(
  start: Sql<T> | S,
  interval: I,
  options?: DateOptions,
): Derived<T, S | I> {
  return move(asDated(start), "-", interval, options);
}

/** Truncates a moment in the zone that each row names. */
function truncateInZones<T>(unit: DateUnit, moment: Sql<T>, zones: Sql, kind: ValueKind): Sql<T> {
  const spellings = {
    sqlite: ["json_extract(moment_trunc(", `, '${moment.kind}', '${unit}', `, "), '$')"],
    postgres: [`date_trunc('${unit}', CAST(`, " AS timestamptz), CAST(", " AS text))"],
  };
  return new Sql(spelled(spellings, [typed(moment), zones], kind).chunks, kind, moment.codec);
}

/**
 * The start of the year, month, day or other unit that a date, a timestamp or an instant lies in, by
 * the calendar of a time zone. It returns the same type.
 *
 * @throws {DatabaseError} With code `bad_query` for another type, or an unknown unit or time zone.
 *
 * @see {@linkcode dateAdd} for an example.
 *
 * @category Queries
 */
export function dateTrunc<
  T,
  S extends Sql<T> = Sql<T>,
  Z extends string | Sql<string | null> = never,
>(
  unit: DateUnit,
  moment: Sql<T> | S,
  options?: {
    /** The IANA name of the zone, or a column that has one for each row. @default {"UTC"} */
    timeZone?: Z;
  },
): Derived<T, S | Z> {
  checkOptions("dateTrunc()", { unit: String(unit) }, UNIT_RULES, BAD_QUERY);
  const zones = options?.timeZone instanceof Sql ? options.timeZone : undefined;
  const given = zoneOf(
    "dateTrunc()",
    (zones ? { ...options, timeZone: "UTC" } : options) as DateOptions,
  );
  moment = asDated<T>(moment);
  const kind = resultKind("dateTrunc()", moment);
  if (zones !== undefined && kind !== "date") return truncateInZones(unit, moment, zones, kind);

  const zone = kind === "date" ? "UTC" : given;

  const { to, from } = localTime(kind, zone);
  // This form tells apart the two occurrences of an hour, but no generated column may use it.
  const postgres = zone !== "UTC" && CLOCK_UNITS.includes(unit)
    ? [`date_trunc('${unit}', CAST(`, ` AS timestamptz), '${zone}')`]
    : [`${from[0]}date_trunc('${unit}', ${to[0]}`, `${to[1]})${from[1]}`];
  const sqlite = ["json_extract(moment_trunc(", `, '${moment.kind}', '${unit}', '${zone}'), '$')`];
  return new Sql<T>(
    spelled({ sqlite, postgres }, [typed(moment)], kind).chunks,
    kind,
    moment.codec,
  );
}

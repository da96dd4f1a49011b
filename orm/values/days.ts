/** Expressions that find, count and add days. */
import { DatabaseError } from "../errors.ts";
import { type Derived, Sql, value } from "../sql.ts";
import { asDated, type DateOptions, resultKind, zoneOf } from "./dates.ts";
import { kindOf, spelled, typed } from "./kinds.ts";
import { markPlain, scaledMapping } from "./units.ts";

/**
 * The day on which a timestamp or an instant falls in a time zone, as a date.
 *
 * @throws {DatabaseError} With code `bad_query` for another type, or an unknown time zone.
 *
 * @example
 * ```ts
 * import { dateAdd, days, daysBetween, localDate } from "@groundwork/std/orm";
 * import { integer, memory, table, timestamp } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const invoices = table("invoices", { at: timestamp().notNull(), terms: integer().notNull() });
 * await using db = memory();
 * await db.createTables(invoices);
 * await db.insert(invoices).values({ at: new Date("2027-01-31T23:30Z"), terms: 14 }).run();
 *
 * const day = localDate(invoices.at, { timeZone: "Europe/Berlin" });
 * const due = dateAdd(day, days(invoices.terms));
 * const row = await db.select({ day, due, late: daysBetween(due, "2027-02-20") })
 *   .from(invoices).first();
 * assertEquals(row, { day: "2027-02-01", due: "2027-02-15", late: 5 });
 * ```
 *
 * @category Queries
 */
export function localDate<M extends Sql, Z extends string | Sql<string | null> = never>(
  moment: M,
  options?: {
    /** The IANA name of the zone, or a column that has one for each row. @default {"UTC"} */
    timeZone?: Z;
  },
): Derived<string, M | Z> {
  const zones: unknown = options?.timeZone;
  const named = zones instanceof Sql ? { ...options, timeZone: "UTC" } : options;
  const name = zoneOf("localDate()", named as DateOptions);
  const zone = zones instanceof Sql ? zones : new Sql([`'${name}'`]);

  const given = asDated(moment);
  if (resultKind("localDate()", given) === "date") return new Sql(typed(given).chunks, "date");

  const spellings = {
    sqlite: ["json_extract(moment_day(", `, '${given.kind}', `, "), '$')"],
    postgres: ["CAST((CAST(", " AS timestamptz) AT TIME ZONE CAST(", " AS text)) AS date)"],
  };
  return spelled(spellings, [typed(given), zone], "date");
}

function toDay(operand: Sql | string): Sql {
  const day = asDated(value<unknown>(operand, "date"));
  if (resultKind("daysBetween()", day) === "date") return typed(day);
  throw new DatabaseError(
    "bad_query",
    "daysBetween() takes dates: give the day of a moment with localDate(moment, { timeZone })",
  );
}

/**
 * The number of days from one date to another, which is negative if `end` is the earlier.
 *
 * @throws {DatabaseError} With code `bad_query` for another type.
 *
 * @see {@linkcode localDate} for an example.
 *
 * @category Queries
 */
export function daysBetween<S extends Sql | string, E extends Sql | string>(
  start: S,
  end: E,
): Derived<number, S | E> {
  const spellings = {
    sqlite: ["CAST(julianday(date(", ")) - julianday(date(", ")) AS INTEGER)"],
    postgres: ["(CAST(", " AS date) - CAST(", " AS date))"],
  };
  return markPlain(spelled<number>(spellings, [toDay(end), toDay(start)], "integer"));
}

/**
 * An interval of as many days as a whole number says, for {@linkcode dateAdd} and
 * {@linkcode dateSubtract}.
 *
 * @throws {DatabaseError} With code `bad_query` for another type.
 *
 * @see {@linkcode localDate} for an example.
 *
 * @category Queries
 */
export function days<N extends Sql<number | null> | Sql<bigint | null> | number>(
  count: N,
): Derived<string, N> {
  const given = value<unknown>(count, "integer");
  const kind = kindOf(given) ?? "integer";
  const perUnit = scaledMapping("count days by", given)?.perUnit ?? 1;
  if ((kind !== "integer" && kind !== "bigint") || perUnit !== 1) {
    throw new DatabaseError("bad_query", "days() takes a whole number");
  }

  const spellings = {
    sqlite: ["('P' || (", ") || 'D')"],
    postgres: ["((", ") * interval '1 day')"],
  };
  return spelled(spellings, [typed(given)], "interval");
}

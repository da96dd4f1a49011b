/** The part of `java.time` that scripts use. One class stands for instants and for dates with a zone. */
import {
  addToDate,
  type CalendarUnit,
  dateParser,
  datePrinter,
  dateRounding,
  timeZoneOf,
} from "../_dates.ts";
import { DAY_MS, dayStart, toInstant } from "../../../_internal/time_zone.ts";
import { asDouble, asString, cannotCast, HostObject, ScriptError, type Value } from "./values.ts";

const DAYS = "MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY".split(" ");
const MONTHS = `JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER
  DECEMBER`.split(/\s+/);
const UNITS_MS = new Map([
  ["MILLIS", 1],
  ["SECONDS", 1000],
  ["MINUTES", 60_000],
  ["HOURS", 3_600_000],
  ["DAYS", DAY_MS],
  ["WEEKS", 7 * DAY_MS],
]);
const UNITS = [...UNITS_MS.keys(), "MONTHS", "YEARS"];

/** A day of the week, a month, a unit or a zone. */
class Constant extends HostObject {
  constructor(readonly className: string, readonly name: string, readonly number = 0) {
    super();
  }

  call(method: string, [from, to]: Value[]): Value | undefined {
    if (method === "getValue") return BigInt(this.number);
    if (method === "name" || method === "getId") return this.name;
    if (method === "between") return asDate(from).call("until", [to!, this]);
  }

  override toString(): string {
    return this.name;
  }
}

class Formatter extends HostObject {
  readonly className = "DateTimeFormatter";

  constructor(readonly pattern: string, readonly zone?: string) {
    super();
  }

  call(method: string, [given]: Value[]): Value | undefined {
    if (method === "withZone") return new Formatter(this.pattern, `${given}`);
    if (method !== "format") return undefined;
    const { ms, zone } = asDate(given);
    return datePrinter(this.pattern, this.zone ?? zone)(ms);
  }
}

function asDate(value: Value | undefined): DateTime {
  if (value instanceof DateTime) return value;
  throw cannotCast(value, "ZonedDateTime");
}

function weekdayOf(local: Date): number {
  return local.getUTCDay() || 7;
}

const PARTS: Readonly<Record<string, (local: Date) => number>> = {
  getYear: (local) => local.getUTCFullYear(),
  getMonthValue: (local) => local.getUTCMonth() + 1,
  getDayOfMonth: (local) => local.getUTCDate(),
  getDayOfYear: (local) =>
    Math.floor((+local - dayStart(local.getUTCFullYear(), 1, 1)) / DAY_MS) + 1,
  getHour: (local) => local.getUTCHours(),
  getMinute: (local) => local.getUTCMinutes(),
  getSecond: (local) => local.getUTCSeconds(),
  getNano: (local) => local.getUTCMilliseconds() * 1e6,
};

export class DateTime extends HostObject {
  readonly className: string;

  constructor(readonly ms: number, readonly zone = "Z", isInstant = false) {
    super();
    if (Number.isNaN(+new Date(ms))) throw new ScriptError("Invalid date", "date_time_exception");
    this.className = isInstant ? "Instant" : "ZonedDateTime";
  }

  get #local(): Date {
    return new Date(this.ms + timeZoneOf(this.zone).offsetAt(this.ms));
  }

  #at(ms: number): DateTime {
    return new DateTime(ms, this.zone, this.className === "Instant");
  }

  #plus(count: number, unit: string): DateTime {
    if (!UNITS.includes(unit)) throw new ScriptError(`Unsupported unit: ${unit}`);
    if (unit === "MILLIS") return this.#at(this.ms + count);
    return this.#at(addToDate(this.ms, count, calendarUnit(unit), timeZoneOf(this.zone)));
  }

  #until(end: DateTime, unit: string): number {
    const unitMs = UNITS_MS.get(unit);
    if (unitMs !== undefined && unitMs < DAY_MS) return (end.ms - this.ms) / unitMs;
    const from = this.#local;
    const to = this.#at(end.ms).#local;
    if (unitMs !== undefined) return (+to - +from) / unitMs;
    const [first, last] = [from, to].map((date) => {
      const month = date.getUTCFullYear() * 12 + date.getUTCMonth();
      return month + (+date - dayStart(date.getUTCFullYear(), date.getUTCMonth() + 1, 1)) / 2 ** 32;
    });
    return (last! - first!) / (unit === "YEARS" ? 12 : 1);
  }

  call(method: string, [first, second]: Value[]): Value | undefined {
    if (Object.hasOwn(PARTS, method)) return BigInt(PARTS[method]!(this.#local));
    const [, verb, unit] = /^(plus|minus)(\w*)$/.exec(method) ?? [];
    if (verb) {
      const count = verb === "plus" ? asDouble(first) : -asDouble(first);
      return this.#plus(count, unit!.toUpperCase() || `${second}`);
    }
    switch (method) {
      case "getMillis":
      case "getTime":
      case "toEpochMilli":
        return BigInt(this.ms);
      case "getEpochSecond":
      case "toEpochSecond":
        return BigInt(Math.floor(this.ms / 1000));
      case "getDayOfWeek":
      case "getDayOfWeekEnum":
        return DATE_CONSTANTS.get(`DayOfWeek.${DAYS[weekdayOf(this.#local) - 1]}`);
      case "getMonth":
        return DATE_CONSTANTS.get(`Month.${MONTHS[this.#local.getUTCMonth()]}`);
      case "toInstant":
        return new DateTime(this.ms, "Z", true);
      case "atZone":
      case "withZoneSameInstant":
        return new DateTime(this.ms, `${first}`);
      case "truncatedTo":
        return this.#at(dateRounding(calendarUnit(`${first}`), this.zone).floor(this.ms));
      case "until":
        return BigInt(Math.trunc(this.#until(asDate(first), `${second}`)));
      case "compareTo":
        return BigInt(Math.sign(this.ms - asDate(first).ms));
      case "isBefore":
        return this.ms < asDate(first).ms;
      case "isAfter":
        return this.ms > asDate(first).ms;
      case "isEqual":
        return this.ms === asDate(first).ms;
      case "format":
        return first instanceof Formatter ? first.call("format", [this]) : undefined;
    }
  }

  override toString(): string {
    const text = datePrinter(undefined, this.zone)(this.ms);
    return this.className === "Instant" ? text.replace(".000", "") : text;
  }
}

function calendarUnit(unit: string): CalendarUnit {
  return unit.toLowerCase().slice(0, -1) as CalendarUnit;
}

function parse(text: Value | undefined, formatter: Value | undefined, isInstant = false): DateTime {
  const { pattern, zone } = formatter instanceof Formatter ? formatter : ISO;
  const ms = dateParser(pattern)(asString(text), { timeZone: zone });
  if (Number.isNaN(ms)) {
    throw new ScriptError(`Text '${text}' could not be parsed`, "date_time_parse_exception");
  }
  const offset = isInstant ? undefined : /T.*([+-]\d\d:\d\d)$/.exec(asString(text))?.[1];
  return new DateTime(ms, offset ?? zone, isInstant);
}

function zoneOf(name: string): Constant {
  timeZoneOf(name);
  return new Constant("ZoneId", name);
}

function constants(className: string, names: string[]): [string, Value][] {
  return names.map((name, at) => [`${className}.${name}`, new Constant(className, name, at + 1)]);
}

const ISO = new Formatter("strict_date_optional_time");

export const DATE_CONSTANTS: ReadonlyMap<string, Value> = new Map([
  ...constants("DayOfWeek", DAYS),
  ...constants("Month", MONTHS),
  ...constants("ChronoUnit", UNITS),
  ["ZoneOffset.UTC", new Constant("ZoneId", "Z")],
  ["DateTimeFormatter.ISO_LOCAL_DATE", new Formatter("yyyy-MM-dd")],
]);

export const DATE_FUNCTIONS: Readonly<Record<string, (...parameters: Value[]) => Value>> = {
  "Instant.ofEpochMilli": (ms) => new DateTime(asDouble(ms), "Z", true),
  "Instant.ofEpochSecond": (seconds) => new DateTime(asDouble(seconds) * 1000, "Z", true),
  "Instant.parse": (text) => parse(text, undefined, true),
  "ZonedDateTime.parse": (text, formatter) => parse(text, formatter),
  "ZonedDateTime.ofInstant": (instant, zone) => new DateTime(asDate(instant).ms, `${zone}`),
  "ZonedDateTime.of": (...parts) => {
    const [year, month, day, hour, minute, second, nanos] = parts.slice(0, 7).map(asDouble);
    const timeMs = ((hour! * 60 + minute!) * 60 + second!) * 1000 + Math.floor(nanos! / 1e6);
    const zone = `${parts[7]}`;
    return new DateTime(toInstant(dayStart(year!, month!, day!) + timeMs, timeZoneOf(zone)), zone);
  },
  "ZoneId.of": (name) => zoneOf(asString(name)),
  "DateTimeFormatter.ofPattern": (pattern) => new Formatter(asString(pattern)),
};

/** Go's `time.Time`, with the methods that a template can call. */
import { formatDecimal } from "../../_internal/go_text.ts";
import { DAY_MS, toInstant } from "../../_internal/time_zone.ts";
import { durationOf, integerOf, MILLISECOND, SECOND, toMultiple } from "./duration.ts";
import { text, wrongType } from "./functions.ts";
import { formatOffset, Location, UTC_LOCATION } from "./location.ts";
import { fail, Struct, type Value } from "./values.ts";

const MONTHS =
  "January February March April May June July August September October November December"
    .split(" ");
const DAYS = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");
const LAYOUT =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|2006|[Z-]07(?::00:00|0000|:00|00)?|[.,](?:0+|9+)(?!\d)|__2|_2(?!006)|002|0[1-6]|15|[1-5]|PM|pm/g;
/** The start of the year 1. */
const ZERO_NS = -62_135_596_800n * SECOND;
/** A day within the range of a `Date`, so that every zone's local time is one too. */
const MAX_MS = 8.64e15 - DAY_MS;

function floorDivide(ns: bigint, unit: bigint): bigint {
  return ns / unit - (ns % unit < 0 ? 1n : 0n);
}

/** An instant in a location. */
class Moment {
  readonly timeMs: number;
  readonly offsetMs: number;
  /** Its digits in UTC are those of the local time. */
  readonly local: Date;
  readonly nanosecond: bigint;

  constructor(readonly ns: bigint, readonly location: Location) {
    this.timeMs = Number(floorDivide(ns, MILLISECOND));
    if (Math.abs(this.timeMs) > MAX_MS) fail("the time is out of range");
    this.offsetMs = location.zone.offsetAt(this.timeMs);
    this.local = new Date(this.timeMs + this.offsetMs);
    this.nanosecond = ns - floorDivide(ns, SECOND) * SECOND;
  }

  get yearDay(): number {
    const start = new Date(this.local).setUTCMonth(0, 1);
    return 1 + (this.local.getTime() - start) / DAY_MS;
  }

  /** Formats it by a layout that shows Go's reference time, `Mon Jan 2 15:04:05 MST 2006`. */
  format(layout: string): string {
    return layout.replace(LAYOUT, (token) => this.#part(token));
  }

  #part(token: string): string {
    const { local, offsetMs } = this;
    const hour = local.getUTCHours();
    const year = local.getUTCFullYear();
    if (token === "MST") return this.location.abbreviationAt(this.timeMs);
    if (token[0] === "J") {
      return MONTHS[local.getUTCMonth()]!.slice(0, token === "Jan" ? 3 : undefined);
    }
    if (token[0] === "M") return DAYS[local.getUTCDay()]!.slice(0, token === "Mon" ? 3 : undefined);
    if (token[0] === "Z" && offsetMs === 0) return "Z";
    if (token[0] === "Z" || token[0] === "-") {
      return formatOffset(offsetMs, token.match(/\d\d/g)!.length, token.includes(":") ? ":" : "");
    }
    if (/^pm$/i.test(token)) return hour >= 12 ? token : token === "PM" ? "AM" : "am";
    if (token === "2006") return String(year).padStart(4, "0");
    if (token === "15") return String(hour).padStart(2, "0");
    if (token === "_2") return String(local.getUTCDate()).padStart(2);
    if (token === "__2" || token === "002") {
      return String(this.yearDay).padStart(3, token === "002" ? "0" : " ");
    }

    if (/^\d/.test(token)) {
      const date = [local.getUTCMonth() + 1, local.getUTCDate()];
      const numbers = [
        ...date,
        hour % 12 || 12,
        local.getUTCMinutes(),
        local.getUTCSeconds(),
        year % 100,
      ];
      return String(numbers[Number(token) - 1]).padStart(token.length, "0");
    }
    const fraction = (token[0] + String(this.nanosecond).padStart(9, "0")).slice(0, token.length);
    return token[1] === "9" ? fraction.replace(/[.,]?0*$/, "") : fraction;
  }

  addDate(years: number, months: number, days: number): bigint {
    const { local, location } = this;
    const shifted = new Date(local)
      .setUTCFullYear(
        local.getUTCFullYear() + years,
        local.getUTCMonth() + months,
        local.getUTCDate() + days,
      );
    if (Number.isNaN(shifted)) fail("the time is out of range");
    return this.ns + BigInt(toInstant(shifted, location.zone) - this.timeMs) * MILLISECOND;
  }
}

/** A month or a weekday, which prints as its name and compares as its number. */
function named(type: string, name: string, number: number): Struct {
  return new Struct(type, { String: name }, () => name, BigInt(number));
}

export class Time extends Struct {
  readonly #moment: Moment;

  constructor(ns: bigint, location: Location = UTC_LOCATION) {
    const moment = new Moment(ns, location);
    const { local } = moment;
    const at = (other: bigint) => new Time(other, location);
    const since = (other: Value) => ns - timeOf(other).#moment.ns;
    const rounded = (step: Value, toNearest: boolean) =>
      at(ZERO_NS + toMultiple(ns - ZERO_NS, integerOf(step), toNearest));
    const print = () => moment.format("2006-01-02 15:04:05.999999999 -0700 MST");
    super("time.Time", {
      Format: (layout) => moment.format(text(layout)),
      String: print,

      Add: (duration) => at(ns + integerOf(duration)),
      AddDate: (years, months, days) =>
        at(
          moment.addDate(
            Number(integerOf(years)),
            Number(integerOf(months)),
            Number(integerOf(days)),
          ),
        ),
      Round: (step) => rounded(step, true),
      Truncate: (step) => rounded(step, false),
      Sub: (other) => durationOf(since(other)),
      After: (other) => since(other) > 0,
      Before: (other) => since(other) < 0,
      Equal: (other) => since(other) === 0n,
      Compare: (other) => BigInt(Math.sign(Number(since(other)))),
      IsZero: ns === ZERO_NS,

      In: (other) =>
        new Time(ns, other instanceof Location ? other : wrongType("*time.Location", other)),
      UTC: () => new Time(ns),
      Local: () => new Time(ns),
      Location: location,
      IsDST: () => location.isSummerAt(moment.timeMs),

      Unix: floorDivide(ns, SECOND),
      UnixMilli: floorDivide(ns, MILLISECOND),
      UnixMicro: floorDivide(ns, 1_000n),
      UnixNano: BigInt.asIntN(64, ns),
      Year: BigInt(local.getUTCFullYear()),
      Month: () => named("time.Month", MONTHS[local.getUTCMonth()]!, local.getUTCMonth() + 1),
      Day: BigInt(local.getUTCDate()),
      Weekday: () => named("time.Weekday", DAYS[local.getUTCDay()]!, local.getUTCDay()),
      YearDay: () => BigInt(moment.yearDay),
      Hour: BigInt(local.getUTCHours()),
      Minute: BigInt(local.getUTCMinutes()),
      Second: BigInt(local.getUTCSeconds()),
      Nanosecond: moment.nanosecond,
    }, print);
    this.#moment = moment;
  }

  /** Makes the time of a whole number of epoch milliseconds, or without one the zero time. */
  static at(timeMs?: number): Time {
    return new Time(timeMs === undefined ? ZERO_NS : BigInt(Math.floor(timeMs)) * MILLISECOND);
  }

  get ns(): bigint {
    return this.#moment.ns;
  }

  format(layout: string): string {
    return this.#moment.format(layout);
  }

  toJSON(): string {
    return this.format("2006-01-02T15:04:05.999999999Z07:00");
  }
}

export function timeOf(value: Value): Time {
  return value instanceof Time ? value : wrongType("time.Time", value);
}

/** Prometheus' `toTime`, which keeps milliseconds. */
export function timeValue(seconds: number): Time {
  if (!(Math.abs(seconds) < 2 ** 63 / 1e9)) {
    fail(`${formatDecimal(seconds)} cannot be represented as a time`, "bad_data");
  }
  return Time.at(Math.trunc(seconds * 1e9 / 1e6));
}

/** The interpretation of date and time input (PostgreSQL 15, appendix B.1). */
import { SqlError } from "../sql_error.ts";
import {
  civilOf,
  DAY,
  DAY_NAMES,
  dayOf,
  daysInMonth,
  daysOf,
  HOUR,
  JULIAN_EPOCH,
  MINUTE,
  MONTH_NAMES,
  SECOND,
  timeOf,
  type Timestamp,
  UNIX_EPOCH,
} from "./calendar.ts";
import { invalidSyntax } from "./errors.ts";
import { roundEven } from "./exact.ts";
import { Scanner } from "./scanner.ts";
import {
  currentTimestamp,
  findInputZone,
  fixedZone,
  instantOf,
  requireZone,
  sessionZone,
  type TimeZone,
  toLocal,
} from "./time_zone.ts";
import type { CallContext } from "./type.ts";

/** The parts that an input gives. */
export interface DateTimeParts {
  days?: number;
  time?: number;
  zone?: TimeZone;
  /** The value of `epoch`, `infinity` or `-infinity`. */
  special?: Timestamp;
}

interface Fields extends DateTimeParts {
  year?: number;
  month?: number;
  day?: number;
  dayOfYear?: number;
  era?: string;
  meridiem?: string;
  weekday?: string;
}

const MAX_INPUT_LENGTH = 256;
const MONTHS = new Map(
  MONTH_NAMES.flatMap((name, at) =>
    [name, name.slice(0, 3)].map((word) => [word.toLowerCase(), at + 1] as const)
  ),
).set("sept", 9);
const WEEKDAYS = new Set(
  DAY_NAMES.flatMap((name) => [name, name.slice(0, 3)]).concat("tues", "weds", "thur", "thurs").map(
    (word) => word.toLowerCase(),
  ),
);
const RELATIVE_DAYS = ["yesterday", "today", "tomorrow"];

export function fieldOutOfRange(input: string, hint?: string): SqlError {
  return new SqlError("22008", `date/time field value out of range: "${input}"`, { hint });
}

export class DateTimeParser extends Scanner {
  readonly #fields: Fields = {};
  #namedMonth = false;
  #shortYear = false;

  constructor(readonly input: string, readonly type: string, readonly context: CallContext) {
    super(input.trim().toLowerCase());
  }

  get #timeOnly(): boolean {
    return !/^date|^timestamp/.test(this.type);
  }

  get #hasDate(): boolean {
    const { days, year, month, day, dayOfYear } = this.#fields;
    return days !== undefined || dayOfYear !== undefined ||
      year !== undefined && month !== undefined && day !== undefined;
  }

  /** The result has `time` for the types of times, and otherwise `days` or `special`. */
  parse(): DateTimeParts {
    if (this.text.length > MAX_INPUT_LENGTH) this.#fail();
    while (this.match(/[\s!-*,/:-@[-`{-~]*/y) && !this.done) this.#token();
    const fields = this.#fields;
    this.#resolveDate();
    if (fields.meridiem !== undefined) {
      const time = fields.time ?? 0;
      if (time >= 13 * HOUR) throw fieldOutOfRange(this.input);
      fields.time = time % (12 * HOUR) + (fields.meridiem === "pm" ? 12 * HOUR : 0);
    }
    if ((this.#timeOnly ? fields.time : fields.days ?? fields.special) === undefined) this.#fail();
    return fields;
  }

  #token(): void {
    let match;
    if ((match = this.match(/t?(\d+):(\d*)(?::(\d*))?(\.\d*)?(?![\d:.])/y))) {
      const [, first, second, third, fraction] = match;
      if (third === undefined && fraction !== undefined) this.#clock("0", first, second, fraction);
      else this.#clock(first, second, third, fraction);
    } else if (
      (this.#hasDate || this.#timeOnly) &&
      (match = this.match(/t?(\d\d)(\d\d)(\d\d)?(\.\d+)?(?![\d/]|-\d+-)/y))
    ) {
      this.#clock(match[1], match[2], match[3], match[4]);
    } else if ((match = this.match(/(?:j|jd|julian) ?(\d{1,10})(\.\d+)?/y))) {
      this.#set("days", Number(match[1]) - JULIAN_EPOCH);
      if (match[2]) this.#set("time", Math.trunc(Number(match[2]) * DAY));
    } else if ((match = this.match(/\d+([-/.])(?:\d+(?:\1\d*)*|[a-z]+(?:\1|[a-z\d])*)/y))) {
      this.#delimitedDate(match[0]);
    } else if ((match = this.match(/\d+/y))) this.#bareNumber(match[0]);
    else if ((match = this.match(/([+-])\s*(\d[\d:.-]*)/y))) this.#offset(match[1]!, match[2]!);
    else if (this.accept("-infinity")) this.#set("special", -Infinity);
    else this.#text();
  }

  #text(): void {
    const [word] = this.match(/[a-z]+/y) ?? this.#fail();
    const suffix = this.match(MONTHS.has(word) ? /[-/.][-/.\w]*/y : /[-+/.\d][-+/.:\w]*/y);
    if (suffix === null) this.#word(word);
    else if (this.#fields.day !== undefined || this.#hasDate || this.#timeOnly) {
      this.#set("zone", requireZone(word + suffix[0], this.context));
    } else this.#delimitedDate(word + suffix[0]);
  }

  #word(word: string): void {
    if (MONTHS.has(word)) this.#monthName(word);
    else if (WEEKDAYS.has(word)) this.#set("weekday", word);
    else if (word === "am" || word === "pm") this.#set("meridiem", word);
    else if (word === "ad" || word === "bc") this.#set("era", word);
    else if (word === "epoch") this.#set("special", UNIX_EPOCH);
    else if (word === "infinity") this.#set("special", Infinity);
    else if (word === "now" || RELATIVE_DAYS.includes(word)) this.#relative(word);
    else if (word === "allballs") {
      this.#set("time", 0);
      this.#set("zone", fixedZone(0));
    } else if (word === "dst") {
      this.#fields.zone = fixedZone((this.#fields.zone ?? this.#fail()).offsetAt(0) + 3600);
    } else if (!["at", "on", "t"].includes(word)) {
      this.#set("zone", findInputZone(word, this.context) ?? this.#fail());
    }
  }

  #relative(word: string): void {
    const now = currentTimestamp(this.context);
    const zone = fixedZone(sessionZone(this.context).offsetAt(instantOf(now)));
    const local = toLocal(now, zone);
    if (word !== "now") return this.#set("days", dayOf(local) + RELATIVE_DAYS.indexOf(word) - 1);
    this.#set("days", dayOf(local));
    this.#set("time", timeOf(local));
    this.#set("zone", zone);
  }

  #monthName(word: string): void {
    const { month = 0, day } = this.#fields;
    if (!this.#namedMonth && day === undefined && month >= 1 && month <= 31) {
      this.#fields.day = month;
      delete this.#fields.month;
    }
    this.#set("month", MONTHS.get(word) ?? this.#fail());
    this.#namedMonth = true;
  }

  #clock(hour = "", minute = "", second = "", fraction = ""): void {
    const time = +hour * HOUR + +minute * MINUTE + +second * SECOND +
      roundEven(Number(`0${fraction}`) * SECOND);
    if (+minute > 59 || +second > 60 || time > DAY) throw fieldOutOfRange(this.input);
    this.#set("time", time);
  }

  #offset(sign: string, text: string): void {
    const delimited = text.replace(/^(\d+)(\d\d)$/, "$1:$2");
    const [all, hours = 0, minutes = 0, seconds = 0] = /^(\d+)(?::(\d*)(?::(\d*))?)?/.exec(
      delimited,
    )!;
    if ((+hours > 15 && !this.context.readsStored) || +minutes > 59 || +seconds > 59) {
      throw new SqlError("22009", `time zone displacement out of range: "${this.input}"`);
    }
    if (all !== delimited) this.#fail();
    const size = +hours * 3600 + +minutes * 60 + +seconds;
    this.#set("zone", fixedZone(sign === "-" ? 0 - size : size));
  }

  #delimitedDate(text: string): void {
    for (const word of text.match(/[a-z]+/g) ?? []) this.#monthName(word);
    for (const digits of text.match(/\d+/g) ?? []) this.#dateNumber(digits);
    if (!this.#hasDate) this.#fail();
  }

  #bareNumber(digits: string): void {
    const { year, month, day, time } = this.#fields;
    const split = [digits.slice(0, -4), digits.slice(-4, -2), digits.slice(-2)] as const;
    if (digits.length < 6 || time !== undefined && (year ?? month ?? day) !== undefined) {
      return this.#dateNumber(digits);
    }
    this.#year(split[0]);
    this.#set("month", Number(split[1]));
    this.#set("day", Number(split[2]));
  }

  #year(digits: string): void {
    this.#set("year", Number(digits));
    this.#shortYear = digits.length <= 2;
  }

  /** Gives a number to the next field of the date that is missing. */
  #dateNumber(digits: string): void {
    const { year, month, day } = this.#fields;
    const value = Number(digits);
    if (value > 0x7fffffff) throw fieldOutOfRange(this.input);
    if (this.#hasDate) this.#fail();
    if (year === undefined) {
      const field = this.#fieldBeforeYear(digits);
      if (field === undefined) this.#year(digits);
      else this.#set(field, value);
    } else if (month === undefined) {
      this.#set(digits.length === 3 && value >= 1 && value <= 366 ? "dayOfYear" : "month", value);
    } else if (day === undefined && this.#namedMonth && this.#shortYear && digits.length > 2) {
      Object.assign(this.#fields, { day: year, year: value });
      this.#shortYear = false;
    } else this.#set("day", value);
  }

  #fieldBeforeYear(digits: string): "month" | "day" | undefined {
    const { month, day } = this.#fields;
    if (day !== undefined) return month === undefined ? "month" : undefined;
    if (month !== undefined && !this.#namedMonth) return "day";
    if (digits.length > 2) return undefined;
    const style = this.context.setting("datestyle");
    if (style.endsWith("YMD")) return undefined;
    return this.#namedMonth || style.endsWith("DMY") ? "day" : "month";
  }

  #resolveDate(): void {
    const { month = 1, day = 1, dayOfYear, era, days } = this.#fields;
    let { year } = this.#fields;
    if (year !== undefined) {
      if (this.#shortYear && era !== "bc") year += year < 70 ? 2000 : 1900;
      if (year === 0 || year > 0x7fffffff) throw fieldOutOfRange(this.input);
      if (era === "bc") year = 1 - year;
    }
    if (month < 1 || month > 12 || day < 1 || day > 31) {
      throw fieldOutOfRange(
        this.input,
        "If day and month are swapped, change the setting DateStyle.",
      );
    }
    if ((year ?? this.#fields.month ?? this.#fields.day) === undefined) return;
    if (days !== undefined || !this.#hasDate) this.#fail();
    if (day > daysInMonth(year!, month)) throw fieldOutOfRange(this.input);
    this.#fields.days = daysOf(year!, month, dayOfYear ?? day);
  }

  #set<Name extends keyof Fields>(name: Name, value: Fields[Name]): void {
    if (this.#fields[name] !== undefined) this.#fail();
    this.#fields[name] = value;
  }

  #fail(): never {
    throw invalidSyntax(this.type, this.input, "22007");
  }
}

/** Reads `YYYY-MM-DD`, by far the commonest input, without the general parser. */
export function parseIsoDate(input: string): number | undefined {
  const match = /^([1-9]\d{3})-(\d\d)-(\d\d)$/.exec(input);
  if (match === null) return undefined;
  const days = daysOf(Number(match[1]), Number(match[2]), Number(match[3]));
  return civilOf(days).month === Number(match[2]) ? days : undefined;
}

const UTC = fixedZone(0);
const ISO_TIMESTAMP =
  /^[1-9]\d{3}-\d\d-\d\d[ T](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d{1,6})?(?:Z|[+-](?:0\d|1[0-5])(?::[0-5]\d)?)?$/;

/** Where the fields of an ISO timestamp start. A fraction or a zone may follow at `rest`. */
const ISO_OFFSETS = {
  century: 0,
  year: 2,
  month: 5,
  day: 8,
  hour: 11,
  minute: 14,
  second: 17,
  rest: 19,
} as const;
const DIGIT_ZERO = 0x30;
const SHORTEST_MONTH_DAYS = 28;

function twoDigits(text: string, at: number): number {
  return text.charCodeAt(at) * 10 + text.charCodeAt(at + 1) - 11 * DIGIT_ZERO;
}

/** The day of an ISO timestamp, unless the calendar has no such date. */
function isoDays(input: string): number | undefined {
  const year = twoDigits(input, ISO_OFFSETS.century) * 100 + twoDigits(input, ISO_OFFSETS.year);
  const month = twoDigits(input, ISO_OFFSETS.month);
  const day = twoDigits(input, ISO_OFFSETS.day);

  if (month < 1 || month > 12 || day < 1) return undefined;
  if (day > SHORTEST_MONTH_DAYS && day > daysInMonth(year, month)) return undefined;
  return daysOf(year, month, day);
}

/** Reads the `Z` or `±HH[:MM]` that starts at `at`. */
function isoZone(input: string, at: number): typeof UTC {
  if (input[at] === "Z") return UTC;

  const colonAt = at + "+HH".length;
  const hours = twoDigits(input, at + 1);
  const minutes = colonAt < input.length ? twoDigits(input, colonAt + 1) : 0;
  const seconds = (hours * 60 + minutes) * 60;

  if (seconds === 0) return UTC;
  return fixedZone(input[at] === "-" ? -seconds : seconds);
}

/**
 * Reads `YYYY-MM-DD HH:MM:SS[.ffffff][Z|±HH[:MM]]` without the general parser, which reports all
 * errors.
 */
export function parseIsoTimestamp(input: string): DateTimeParts | undefined {
  if (!ISO_TIMESTAMP.test(input)) return undefined;
  const days = isoDays(input);
  if (days === undefined) return undefined;

  let time = twoDigits(input, ISO_OFFSETS.hour) * HOUR +
    twoDigits(input, ISO_OFFSETS.minute) * MINUTE +
    twoDigits(input, ISO_OFFSETS.second) * SECOND;

  let at: number = ISO_OFFSETS.rest;
  if (input[at] === ".") {
    at++;
    for (let unit = SECOND / 10; at < input.length; unit /= 10) {
      const digit = input.charCodeAt(at) - DIGIT_ZERO;
      if (digit < 0 || digit > 9) break;
      time += digit * unit;
      at++;
    }
  }

  if (at === input.length) return { days, time };
  return { days, time, zone: isoZone(input, at) };
}

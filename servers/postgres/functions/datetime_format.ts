/** `to_char` of timestamps and intervals (PostgreSQL 15, table 9.27). */
import { SqlError } from "../sql_error.ts";
import {
  type CivilDate,
  civilOf,
  clockOf,
  type ClockTime,
  DAY_NAMES,
  dayOf,
  daysOf,
  isInfinite,
  isoWeekOf,
  JULIAN_EPOCH,
  modulo,
  mondayOf,
  MONTH_NAMES,
  pad,
  timeOf,
  type Timestamp,
  weekdayOf,
  yearOfEra,
} from "../types/calendar.ts";
import { infinitySign, type Interval } from "../types/duration.ts";
import { memoize } from "../types/memoize.ts";
import {
  formatOffset,
  instantOf,
  sessionZone,
  type TimeZone,
  toLocal,
} from "../types/time_zone.ts";
import { DATE_FIELDS } from "./datetime_fields.ts";
import { type Library, STABLE } from "./library.ts";
import {
  inCaseOf,
  ordinalSuffix,
  romanNumeral,
  splitTemplate,
  type TemplateItem,
} from "./template.ts";

/** The fields of a timestamp or an interval, with years as they are printed. */
interface Fields extends CivilDate, ClockTime {
  days: number;
  offset: number;
  /** Absent for an interval. */
  abbreviation?: () => string;
}

// Few templates need the next three, so they are not fields. An interval has no era and months of 30 days.

function dayOfYear({ abbreviation, days, year, month, day }: Fields): number {
  return abbreviation ? DATE_FIELDS.doy!(days) : (year * 12 + month) * 30 + day;
}

function isoYear({ abbreviation, days }: Fields): number {
  const { year } = isoWeekOf(days);
  return abbreviation ? yearOfEra(year) : year;
}

function century({ abbreviation, days, year }: Fields): number {
  return abbreviation ? DATE_FIELDS.century!(days) : year / 100 | 0;
}

/** Patterns by their names, which are separated by spaces. */
function byName<T>(table: Record<string, T>): Map<string, T> {
  return new Map(
    Object.entries(table).flatMap(([names, entry]) =>
      names.split(" ").map((name) => [name, entry] as const)
    ),
  );
}

/** The numeric patterns: the width, which by default is that of the name, and the value. */
const NUMBERS = byName<{ width?: number; of(fields: Fields, key: string): number }>({
  "HH HH12": { width: 2, of: ({ hour }) => hour % 12 || 12 },
  HH24: { width: 2, of: ({ hour }) => hour },
  MI: { of: ({ minute }) => minute },
  SS: { of: ({ second }) => second },
  "SSSS SSSSS": { width: 0, of: ({ hour, minute, second }) => hour * 3600 + minute * 60 + second },
  YYYY: { of: ({ year }) => year },
  "YYY YY Y": { of: ({ year }, key) => year % 10 ** key.length },
  IYYY: { of: isoYear },
  "IYY IY I": { of: (fields, key) => isoYear(fields) % 10 ** key.length },
  MM: { of: ({ month }) => month },
  DDD: { of: dayOfYear },
  IDDD: { width: 3, of: ({ days }) => isoWeekOf(days).week * 7 - 6 + days - mondayOf(days) },
  DD: { of: ({ day }) => day },
  D: { of: ({ days }) => weekdayOf(days) + 1 },
  ID: { width: 1, of: ({ days }) => weekdayOf(days) || 7 },
  W: { of: ({ day }) => Math.trunc((day - 1) / 7) + 1 },
  WW: { of: (fields) => Math.trunc((dayOfYear(fields) - 1) / 7) + 1 },
  IW: { of: ({ days }) => isoWeekOf(days).week },
  CC: { of: century },
  J: { of: ({ days }) => days + JULIAN_EPOCH },
});

/** The number of digits of each pattern for fractions of a second. */
export const FRACTION_DIGITS: ReadonlyMap<string, number> = byName({
  FF1: 1,
  FF2: 2,
  "FF3 MS": 3,
  FF4: 4,
  FF5: 5,
  "FF6 US": 6,
});

const dotted = (word: string, key: string) => key.includes(".") ? word.replace(/./g, "$&.") : word;

/** The other patterns. `fill` is the padding, or nothing. */
const WORDS = byName<(fields: Fields, key: string, fill: string) => string>({
  "AM PM A.M. P.M.": ({ hour }, key) => dotted(hour % 24 >= 12 ? "PM" : "AM", key),
  "AD BC A.D. B.C.": (fields, key) => dotted(century(fields) < 0 ? "BC" : "AD", key),
  MONTH: ({ month }, _, fill) => MONTH_NAMES[month - 1]!.padEnd(9, fill),
  MON: ({ month }) => MONTH_NAMES[month - 1]!.slice(0, 3),
  DAY: ({ days }, _, fill) => DAY_NAMES[weekdayOf(days)]!.padEnd(9, fill),
  DY: ({ days }) => DAY_NAMES[weekdayOf(days)]!.slice(0, 3),
  RM: ({ month, year }, _, fill) =>
    month || year
      ? romanNumeral(modulo(month + year < 0 ? month : month - 1, 12) + 1).padEnd(4, fill)
      : "",
  Q: ({ month }) => month ? String(Math.trunc((month - 1) / 3) + 1) : "",
  "Y,YYY": ({ year }) => `${Math.trunc(year / 1000)},${signedPad(year % 1000, 3)}`,
  TZ: ({ abbreviation }) => abbreviation!(),
  TZH: ({ offset }) => formatOffset(offset).slice(0, 3),
  TZM: ({ offset }) => formatOffset(offset, true).slice(4, 6),
  OF: ({ offset }, _, fill) => formatOffset(offset).slice(0, 6).replace(/(?<=^.)0/, fill && "0"),
  FX: () => "",
});

const CALENDAR_ONLY = /^(A\.?D\.?|B\.?C\.?|MON(TH)?|DA?Y|I?D|TZ[HM]?|OF)$/;
const PATTERNS = [
  ...NUMBERS.keys(),
  ...FRACTION_DIGITS.keys(),
  ...WORDS.keys(),
  "Month",
  "Mon",
  "Day",
  "Dy",
];

export const parseDateTemplate: (text: string) => TemplateItem[] = memoize((text: string) =>
  splitTemplate(text, PATTERNS, "FM|fm|TM|tm", "TH|th|SP")
);

/** Pads to a width that includes the sign. */
function signedPad(value: number, width: number): string {
  return pad(value, value < 0 ? width - 1 : width);
}

type Printer = (fields: Fields) => string;

function printerOf({ key, text, prefix }: TemplateItem): Printer {
  if (key === "") return () => text;

  const number = NUMBERS.get(key);
  if (number) {
    const padded = /^(DDD?|WW)$/.test(key) ? signedPad : pad;
    const width = prefix === "FM" ? 0 : number.width ?? key.length;
    return (fields) => padded(number.of(fields, key), width);
  }

  const digits = FRACTION_DIGITS.get(key);
  if (digits) return ({ micros }) => signedPad(Math.trunc(micros / 10 ** (6 - digits)), digits);
  const word = WORDS.get(key)!;
  return (fields) => inCaseOf(text, word(fields, key, prefix ? "" : " "));
}

function withSuffix(print: Printer, suffix: string | undefined): Printer {
  if (!suffix || suffix === "SP") return print;
  return (fields) => {
    const text = print(fields);
    return /\d$/.test(text) ? text + inCaseOf(suffix, ordinalSuffix(text)) : text;
  };
}

const printersOf = memoize((template: string) =>
  parseDateTemplate(template).map((item) => withSuffix(printerOf(item), item.suffix))
);

function format(template: string, fields: Fields): string | null {
  return template === "" ? null : printersOf(template).map((print) => print(fields)).join("");
}

function formatTimestamp(value: Timestamp, template: string, zone?: TimeZone): string | null {
  if (isInfinite(value)) return null;
  const local = zone ? toLocal(value, zone) : value;
  const days = dayOf(local);
  const { year, month, day } = civilOf(days);
  const { hour, minute, second, micros } = clockOf(timeOf(local));
  // Spreading the two objects would take longer than all the rest.
  return format(template, {
    year: yearOfEra(year),
    month,
    day,
    hour,
    minute,
    second,
    micros,
    days,
    offset: zone?.offsetAt(instantOf(value)) ?? 0,
    abbreviation: () => zone?.abbreviationAt(instantOf(value)) ?? "",
  });
}

function formatInterval(value: Interval, template: string): string | null {
  if (infinitySign(value)) return null;
  if (parseDateTemplate(template).some(({ key }) => CALENDAR_ONLY.test(key))) {
    throw new SqlError("22007", "invalid format specification for an interval value", {
      hint: "An interval has no place in the calendar.",
    });
  }

  const { months, days: day, micros } = value;
  const [year, month] = [months / 12 | 0, months % 12];
  const days = daysOf(year, month, day);
  return format(template, { ...clockOf(micros), year, month, day, days, offset: 0 });
}

export function defineDateTimeFormatting(library: Library): void {
  library.scalar("to_char(timestamp, text) -> text", formatTimestamp, STABLE);
  library.scalar("to_char(interval, text) -> text", formatInterval, STABLE);
  library.contextual(
    "to_char(timestamptz, text) -> text",
    (context, value, template) => formatTimestamp(value, template, sessionZone(context)),
  );
}

/** Reads intervals as PostgreSQL prints them. */
import { DatabaseError } from "../errors.ts";
import { Interval } from "./values.ts";

/** Fails the query, not the connection: the session prints values in a style that is not read here. */
export function refuseStyle(text: string, setting: string): never {
  throw new DatabaseError(
    "bad_value",
    `Cannot read ${JSON.stringify(text.slice(0, 60))}: set ${setting}`,
  );
}

const INTERVAL_STYLE = "IntervalStyle to postgres or iso_8601";

const INTERVAL_UNITS: Readonly<Record<string, readonly [number, number]>> = {
  year: [12, 0],
  years: [12, 0],
  mon: [1, 0],
  mons: [1, 0],
  day: [0, 1],
  days: [0, 1],
};

/** Reads the styles `postgres` and `iso_8601`. */
export function readInterval(text: string): Interval {
  if (text[0] === "P") return readIsoInterval(text);
  let months = 0;
  let days = 0;
  let micros = 0n;
  const words = text.split(" ");
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    const clock = /^([+-]?)(\d+):(\d\d):(\d\d)(?:\.(\d{1,6}))?$/.exec(word);
    if (clock !== null) {
      const [, sign, hours = "", minutes = "", seconds = "", fraction = ""] = clock;
      micros = (BigInt(hours) * 3600n + BigInt(minutes) * 60n + BigInt(seconds)) * 1_000_000n +
        BigInt(fraction.padEnd(6, "0"));
      if (sign === "-") micros = -micros;
      continue;
    }
    const unit = INTERVAL_UNITS[words[++i] ?? ""];
    if (unit === undefined || !/^[+-]?\d+$/.test(word)) {
      refuseStyle(text, INTERVAL_STYLE);
    }
    months += Number(word) * unit[0];
    days += Number(word) * unit[1];
  }
  return new Interval(months, days, micros);
}

const WEEKS = /(?<=^P(?:[^T]*[YM])?)([+-]?\d+)W(?:([+-]?\d+)D)?/;
/** Seconds with more digits than an interval keeps. */
const LONG_FRACTION = /(?<whole>[+-]?\d+)(?<fraction>\.\d{7,})S$/;

/** Reads ISO 8601 as `Temporal.Duration` writes it: with one sign, weeks and nanoseconds. */
export function readDuration(text: string): Interval {
  const { whole = "", fraction = "0" } = LONG_FRACTION.exec(text)?.groups ?? {};
  const plain = text.replace(/^-/, "")
    .replace(WEEKS, (_all, weeks, days = 0) => `${Number(weeks) * 7 + Number(days)}D`)
    .replace(LONG_FRACTION, "$<whole>S");
  const { months, days, microseconds } = readIsoInterval(plain);

  // PostgreSQL rounds half a microsecond towards zero.
  const rounded = BigInt(Math.ceil(Number(fraction) * 1e6 - 0.5));
  const total = microseconds + (whole.startsWith("-") ? -rounded : rounded);
  return text[0] === "P" ? new Interval(months, days, total) : new Interval(-months, -days, -total);
}

function readIsoInterval(text: string): Interval {
  const number = "(?:([+-]?\\d+)";
  const pattern = new RegExp(
    `^P${number}Y)?${number}M)?${number}D)?(?:T${number}H)?${number}M)?(?:([+-]?)(\\d+)(?:\\.(\\d{1,6}))?S)?)?$`,
  );
  const parts = pattern.exec(text);
  if (parts === null) refuseStyle(text, INTERVAL_STYLE);
  const [, years = 0, months = 0, days = 0, hours = 0, minutes = 0, sign, seconds = 0, fraction] =
    parts;
  const tail = BigInt(seconds) * 1_000_000n + BigInt((fraction ?? "").padEnd(6, "0"));
  const micros = BigInt(hours) * 3_600_000_000n + BigInt(minutes) * 60_000_000n +
    (sign === "-" ? -tail : tail);
  return new Interval(Number(years) * 12 + Number(months), Number(days), micros);
}

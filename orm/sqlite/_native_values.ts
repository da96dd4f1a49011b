/**
 * SQLite's own spellings of the functions of `_value_functions.ts`, for the definitions that other
 * programs evaluate too. Each takes the SQL of its arguments, and gives `undefined` if there is none.
 *
 * @module
 */
import { DOUBLE_DIGITS } from "../base/decimal.ts";
import { readInterval } from "../wire/interval_text.ts";

type Spelling = (args: readonly string[]) => string | undefined;

const ISO = "'%Y-%m-%dT%H:%M:%fZ'";
const MIDNIGHT = "'T00:00:00.000Z'";

/** The modifiers of SQLite's date functions that go back to the day on which a unit starts. */
const STARTS: Readonly<Record<string, (moment: string) => string>> = {
  year: () => ", 'start of year'",
  quarter: (moment) => `, 'start of month', -((substr(${moment}, 6, 2) - 1) % 3) || ' months'`,
  month: () => ", 'start of month'",
  week: () => ", '-6 days', 'weekday 1'",
  day: () => "",
};
/** The length of a timestamp's text up to each smaller unit. */
const CLOCK_ENDS: Readonly<Record<string, number>> = { hour: 13, minute: 16, second: 19 };

/** The types of the casts from text that are right for texts in the kind's own form. */
const FROM_TEXT: Readonly<Record<string, string>> = {
  integer: "INTEGER",
  bigint: "INTEGER",
  real: "REAL",
  numeric: "TEXT",
  uuid: "TEXT",
  date: "TEXT",
  time: "TEXT",
  interval: "TEXT",
  json: "TEXT",
};

const constantOf = (sql: string | undefined) => /^'([^']*)'$/.exec(sql ?? "")?.[1] ?? "";

/** A day or a moment as the text of a timestamp, without an instant's microseconds. */
function timestampOf(value: string, kind: string): string | undefined {
  switch (kind) {
    case "timestamp":
      return value;
    case "instant":
      return `(substr(${value}, 1, 23) || 'Z')`;
    case "date":
      return `(substr(${value}, 1, 10) || ${MIDNIGHT})`;
    case "datetime":
    case "offset":
      return `strftime(${ISO}, ${value})`;
    case "seconds":
      return `strftime(${ISO}, ${value}, 'unixepoch')`;
    case "milliseconds":
      return `strftime(${ISO}, (${value}) / 1000.0, 'unixepoch')`;
  }
}

/** The three digits after the milliseconds. */
const microsecondsOf = (value: string, kind: string) =>
  kind === "instant" ? `substr(${value}, 24, 3)` : "'000'";

function fromTimestamp(moment: string, kind: string, microseconds: string): string | undefined {
  switch (kind) {
    case "timestamp":
      return moment;
    case "instant":
      return `(substr(${moment}, 1, 23) || ${microseconds} || 'Z')`;
    case "date":
      return `substr(${moment}, 1, 10)`;
    case "time":
      return `rtrim(rtrim(substr(${moment}, 12, 12) || ${microseconds}, '0'), '.')`;
    case "datetime":
      return `replace(replace(substr(${moment}, 1, 23), 'T', ' '), '.000', '')`;
    case "offset":
      return `(substr(${moment}, 1, 23) || '+00:00')`;
    case "seconds":
      return `CAST(strftime('%s', substr(${moment}, 1, 19)) AS INTEGER)`;
    case "milliseconds":
      return `(strftime('%s', substr(${moment}, 1, 19)) * 1000 + substr(${moment}, 21, 3))`;
  }
}

function castMoment(value: string, from: string, to: string): string | undefined {
  const moment = timestampOf(value, from);
  if (moment === undefined) return undefined;
  const microseconds = microsecondsOf(value, from);
  if (from !== "instant" || to === "date" || to === "time") {
    return fromTimestamp(moment, to, microseconds);
  }

  // PostgreSQL rounds a half away from the year 2000.
  const carry = `(${microseconds} >= CASE WHEN ${value} < '2000' THEN '501' ELSE '500' END)`;
  return fromTimestamp(`strftime(${ISO}, ${moment}, (${carry} * 0.001) || ' seconds')`, to, "");
}

function castNumber(value: string, from: string, to: string): string | undefined {
  if (to === "boolean") return `(${value} <> 0)`;
  if (from === "real" && to === "numeric") {
    return `CASE WHEN ${value} IS NOT NULL THEN printf('%.${DOUBLE_DIGITS}g', ${value}) END`;
  }
  if (to !== "integer" && to !== "bigint") return undefined;

  const whole = `CAST(${value} AS INTEGER)`;
  if (from === "real") {
    const even = `WHEN abs(${value} - ${whole}) = 0.5 THEN 2 * round((${value}) / 2.0)`;
    return `CAST(CASE ${even} ELSE round(${value}) END AS INTEGER)`;
  }
  return `(${whole} + (${value} GLOB '*.[5-9]*') * CASE WHEN ${value} GLOB '-*' THEN -1 ELSE 1 END)`;
}

function castValue([value = "", source, target]: readonly string[]): string | undefined {
  const [from, to] = [constantOf(source), constantOf(target)];
  if (from === "dynamic") return to === "date" ? `date(${value})` : undefined;
  if (from === "text") return FROM_TEXT[to] && `CAST(${value} AS ${FROM_TEXT[to]})`;
  if (from === "boolean") return `CASE ${value} <> 0 WHEN 1 THEN 'true' WHEN 0 THEN 'false' END`;
  return ["integer", "bigint", "real", "numeric"].includes(from)
    ? castNumber(value, from, to)
    : castMoment(value, from, to);
}

const resultKind = (kind: string) => kind === "date" || kind === "instant" ? kind : "timestamp";

/** SQLite's own months overflow into the next one, where PostgreSQL stops at the last day. */
function addMonths(moment: string, months: number): string {
  const last = `date(${moment}, 'start of month', '${months + 1} months', '-1 day')`;
  return `(min(date(${moment}, '${months} months'), ${last}) || substr(${moment}, 11))`;
}

function addToMoment(
  [value = "", source, sign, span, zone]: readonly string[],
): string | undefined {
  if (constantOf(zone) !== "UTC" || !constantOf(span).startsWith("P")) return undefined;
  const { months, days, microseconds } = readInterval(constantOf(span));
  if (microseconds % 1_000n !== 0n) return undefined;

  const kind = constantOf(source);
  const factor = constantOf(sign) === "+" ? 1 : -1;
  const start = timestampOf(value, kind)!;
  const seconds = factor * (days * 86_400 + Number(microseconds) / 1e6);
  const day = months === 0 ? start : addMonths(start, factor * months);
  const moved = `strftime(${ISO}, ${day}, '${seconds.toFixed(3)} seconds')`;
  return fromTimestamp(moved, resultKind(kind), microsecondsOf(value, kind));
}

function truncateMoment([value = "", source, name, zone]: readonly string[]): string | undefined {
  if (constantOf(zone) !== "UTC") return undefined;
  const [kind, unit] = [constantOf(source), constantOf(name)];
  const moment = timestampOf(value, kind)!;
  const end = CLOCK_ENDS[unit];
  const start = end === undefined
    ? `(date(${moment}${STARTS[unit]!(moment)}) || ${MIDNIGHT})`
    : `(substr(${moment}, 1, ${end}) || '${"0000-00-00T00:00:00.000Z".slice(end)}')`;
  return fromTimestamp(start, resultKind(kind), "'000'");
}

/** Compares with days only: a moment after midnight sorts after its day. */
function boundOf([value = "", source, target]: readonly string[]): string | undefined {
  if (constantOf(target) !== "date") return undefined;
  const instant = castMoment(value, constantOf(source), "instant");
  const text = constantOf(source) === "instant" ? value : instant;
  return `replace(${text}, 'T00:00:00.000000Z', '')`;
}

/** The spellings by the names of our functions. */
export const NATIVE_VALUES: Readonly<Record<string, Spelling>> = {
  cast_value: castValue,
  moment_add: addToMoment,
  moment_trunc: truncateMoment,
  moment_bound: boundOf,
  // json_extract() would give 1 for true.
  json_as_text: ([part]) =>
    `CASE json_type(${part}) WHEN 'true' THEN 'true' WHEN 'false' THEN 'false' ` +
    `ELSE CAST(json_extract(${part}, '$') AS TEXT) END`,
};

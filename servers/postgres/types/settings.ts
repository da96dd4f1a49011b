/** The settings that govern the input and output of dates and times. */
import type { SqlError, SqlErrorFields } from "../sql_error.ts";
import { SECOND } from "./calendar.ts";
import { spanOf } from "./duration.ts";
import { invalidParameter, raise } from "./errors.ts";
import { INTERVAL_STYLES } from "./interval.ts";
import { IntervalParser } from "./interval_input.ts";
import { findZone, formatOffset } from "./time_zone.ts";

const STYLES = Object.entries({
  ISO: /^iso$/,
  SQL: /^sql$/,
  Postgres: /^postgres/,
  German: /^german$/,
});
const ORDERS = Object.entries({ YMD: /^ymd$/, DMY: /^(dmy$|euro)/, MDY: /^(mdy$|us$|noneuro)/ });

function invalid(name: string, value: string, fields?: SqlErrorFields): SqlError {
  return invalidParameter(`invalid value for parameter "${name}": "${value}"`, fields);
}

function dateStyle(value: string, current: string): string {
  const words = value.toLowerCase().split(",").map((word) => word.trim().replaceAll('"', ""));
  const stray = words.find((word) =>
    word !== "default" && ![...STYLES, ...ORDERS].some(([, pattern]) => pattern.test(word))
  );
  if (stray !== undefined) {
    throw invalid("DateStyle", value, {
      detail: `"${stray}" is not a style or an order of dates.`,
    });
  }
  const [style, order] = [STYLES, ORDERS].map((choices) => {
    const chosen = choices.filter(([, pattern]) => words.some((word) => pattern.test(word)));
    if (chosen.length > 1) {
      throw invalid("DateStyle", value, { detail: "Give at most one style and one order." });
    }
    return chosen[0]?.[0];
  });
  const [oldStyle, oldOrder] = words.includes("default") ? ["ISO", "MDY"] : current.split(", ");
  return `${style ?? oldStyle}, ${order ?? (style === "German" ? "DMY" : oldOrder)}`;
}

function timeZone(value: string): string {
  const literal = /^interval\s*'(.*)'$/i.exec(value)?.[1];
  const east = Math.trunc(
    literal === undefined
      ? Number(value || NaN) * 3600
      : Number(spanOf(new IntervalParser(literal, []).parse("postgres"))) / SECOND,
  );
  const shown = formatOffset(east);
  const name = Math.abs(east) < 1e6 ? `<${shown}>${east < 0 ? "+" : "-"}${shown.slice(1)}` : value;
  return findZone(name)?.name ?? raise(invalid("TimeZone", value));
}

/** Validates a value of `timezone`, `datestyle` or `intervalstyle`, and spells it as SHOW does. */
export function canonicalSetting(name: string, value: string, current: string): string {
  if (name === "timezone") return timeZone(value);
  if (name === "datestyle") return dateStyle(value, current);
  const styles = Object.keys(INTERVAL_STYLES);
  if (styles.includes(value.toLowerCase())) return value.toLowerCase();
  throw invalid("IntervalStyle", value, { hint: `Choose one of ${styles.join(", ")}.` });
}

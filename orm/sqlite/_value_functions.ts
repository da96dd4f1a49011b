/** The functions by which SQLite casts, sorts and calculates with dates, intervals and JSON. */
import { messageOf } from "../../_internal/message_of.ts";
import { decimalKey, roundToDigits, SEPARATOR, withoutKey, writeDecimal } from "../base/decimal.ts";
import { parseExactly, stringifyExactly } from "../base/json_numbers.ts";
import { intervalLength } from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { Interval } from "../wire/values.ts";
import {
  addIntervals,
  addToMoment,
  boundOf,
  dayInZone,
  intervalOf,
  type Moment,
  momentOf,
  storedMoment,
  truncateMoment,
} from "./_calendar.ts";
import { castValue, type Stored } from "./_cast.ts";
import { elementKeys, jsonSortKey, jsonText, listSortKey, parseTagged } from "./_jsonb.ts";
import { failWith } from "./sqlite_errors.ts";

type ValueFunction = (value: Stored, ...more: Stored[]) => Stored | null;

/** The interval of no length. */
export const NO_INTERVAL: Interval = new Interval(0, 0, 0n);

function toJson(value: Stored): string {
  if (value instanceof Uint8Array) return `"${value.toHex()}"`;
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return String(value);
  // The exponent keeps a whole number a double.
  return value.toExponential().replace("Infinity", "9e999");
}

/**
 * Makes a function that can fail with a message. SQL calls it within `json_extract(…, '$')`, which
 * unpacks its result, and fails where that is not JSON.
 */
function checked(describe: (...values: Stored[]) => string, run: ValueFunction): ValueFunction {
  return (...values) => {
    try {
      const result = run(...values);
      return result === null ? failWith(describe(...values)) : toJson(result);
    } catch (error) {
      return failWith(`${describe(...values)}: ${messageOf(error)}`);
    }
  };
}

/** Makes a function that returns a value as it is if it cannot read it. */
function lenient(run: ValueFunction): ValueFunction {
  return (value, ...more) => {
    try {
      return run(value, ...more);
    } catch {
      return value;
    }
  };
}

const shown = (value: Stored) => JSON.stringify(withoutKey(String(value)).slice(0, 60));

/** Writes the result of a calculation with a day or a moment of this kind. */
function resultOf(moment: Moment, kind: Stored): Stored {
  return storedMoment(moment, kind === "date" || kind === "instant" ? kind : "timestamp");
}

/** PostgreSQL's `||`: it merges two objects, and joins anything else into an array. */
function mergeJson(...texts: string[]): unknown {
  const sides = texts.map((text) => parseExactly(text));
  const areObjects = texts.every((text) => text.trimStart().startsWith("{"));
  return areObjects ? { ...sides[0] as object, ...sides[1] as object } : sides.flat();
}

/** The functions by their names. None of them throws, and none is given NULL. */
export const VALUE_FUNCTIONS: Readonly<Record<string, ValueFunction>> = {
  without_key: (value) => typeof value === "string" ? withoutKey(value) : value,
  cast_value: /* @__PURE__ */ checked(
    (value, _from, to) => `Cannot cast ${shown(value)} to ${to} on SQLite`,
    (value, from, to) => castValue(value, from as ValueKind, to as ValueKind),
  ),
  decimal_round: /* @__PURE__ */ checked(
    (value) => `Cannot round ${shown(value)}`,
    (value, digits) => {
      const written = writeDecimal(withoutKey(String(value)));
      return written === undefined ? null : roundToDigits(written, Number(digits));
    },
  ),
  moment_add: /* @__PURE__ */ checked(
    (value, _kind, _sign, span) => `Cannot move ${shown(value)} by ${shown(span)} on SQLite`,
    (value, kind, sign, span, zone) => {
      const signed = addIntervals(NO_INTERVAL, intervalOf(span), sign === "+" ? 1 : -1);
      return resultOf(addToMoment(momentOf(value, String(kind)), signed, String(zone)), kind);
    },
  ),
  moment_trunc: /* @__PURE__ */ checked(
    (value) => `Cannot truncate ${shown(value)} on SQLite`,
    (value, kind, unit, zone) =>
      resultOf(truncateMoment(momentOf(value, String(kind)), String(unit), String(zone)), kind),
  ),
  moment_day: /* @__PURE__ */ checked(
    (value) => `Cannot find the day of ${shown(value)} on SQLite`,
    (value, kind, zone) => dayInZone(momentOf(value, String(kind)), String(zone)),
  ),
  json_merge: /* @__PURE__ */ checked(
    (left, right) => `Cannot merge ${shown(left)} and ${shown(right)} on SQLite`,
    (left, right) => stringifyExactly(mergeJson(String(left), String(right)))!,
  ),
  moment_bound: /* @__PURE__ */ lenient((value, from, to) =>
    boundOf(momentOf(value, String(from)), to as ValueKind)
  ),
  interval_add: /* @__PURE__ */ checked(
    (left, _sign, right) => `Cannot calculate with ${shown(left)} and ${shown(right)} on SQLite`,
    (left, sign, right) =>
      String(addIntervals(intervalOf(left), intervalOf(right), sign === "+" ? 1 : -1)),
  ),
  interval_days: /* @__PURE__ */ lenient((value) => {
    const { months, days } = intervalOf(value);
    return String(new Interval(months, days, 0n));
  }),
  interval_order: (value) => {
    const text = withoutKey(String(value));
    return decimalKey(String(intervalLength(text))) + SEPARATOR + text;
  },
  json_as_text: /* @__PURE__ */ lenient((part) => jsonText(String(part))),
  json_sort_key: /* @__PURE__ */ lenient((value) => jsonSortKey(parseTagged(String(value)))),
  list_key: /* @__PURE__ */ lenient((list, kind) =>
    JSON.stringify(elementKeys(String(list), String(kind)))
  ),
  list_order: /* @__PURE__ */ lenient((list, kind) => {
    const text = withoutKey(String(list));
    return listSortKey(text, String(kind)) + SEPARATOR + text;
  }),
  list_sort_key: /* @__PURE__ */ lenient((list, kind) => listSortKey(String(list), String(kind))),
};

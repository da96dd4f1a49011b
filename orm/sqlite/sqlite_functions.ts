import { globOf } from "./sqlite_portable.ts";
import type { DatabaseSync } from "node:sqlite";
import { isRecord } from "../../_internal/records.ts";
import {
  calculateDecimals,
  decimalKey,
  decimalOrder,
  DecimalSum,
  fitWritten,
  withoutKey,
  withScale,
  writeDecimal,
} from "../base/decimal.ts";
import {
  intervalLength,
  readBoolean,
  readInstant,
  readMoment,
  readStoredDay,
  readTime,
  writeMoment,
} from "../values/times.ts";
import { writeLargeNumber } from "../base/json_numbers.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { convertKind } from "./convert_kind.ts";
import { fitSize, readLabel } from "./sqlite_sizes.ts";
import type { Interval } from "../wire/values.ts";
import { addIntervals, intervalOf } from "./_calendar.ts";
import { DECIMAL_OPERATORS } from "./_stored_forms.ts";
import type { Stored } from "./_cast.ts";
import { NO_INTERVAL, VALUE_FUNCTIONS } from "./_value_functions.ts";

/** What a function of SQLite is given: integers come as `bigint`. */
type Argument = null | number | bigint | string | Uint8Array;

/** Missing from the types of node:sqlite. */
interface Functions {
  function(
    name: string,
    options: { deterministic: boolean; useBigIntArguments: boolean; varargs?: boolean },
    run: (...values: Argument[]) => Argument,
  ): void;
  aggregate(
    name: string,
    options: {
      deterministic: boolean;
      useBigIntArguments: boolean;
      start: () => unknown;
      step: (state: unknown, content: Argument) => unknown;
      inverse: (state: unknown, content: Argument) => unknown;
      result: (state: unknown) => Argument;
    },
  ): void;
}

const OPTIONS = { deterministic: true, useBigIntArguments: true };

/** What unistr() refuses: a function of ours that throws would make the process hang. */
const FAILURE = "\\";

/**
 * Adds the functions that {@linkcode sqliteDialect} uses. A function that throws makes the process
 * hang, so none of them does.
 */
export function addFunctions(database: DatabaseSync): void {
  const functions = database as unknown as Functions;
  functions.function("decimal_key", OPTIONS, (x) => x === null ? null : decimalKey(String(x)));
  functions.function(
    "decimal_order",
    OPTIONS,
    (x) => x === null ? null : decimalOrder(withoutKey(String(x))),
  );
  functions.function("decimal_nullif", OPTIONS, (x, y) => {
    if (x === null) return null;
    const decimal = withoutKey(String(x));
    return y !== null && decimalKey(decimal) === decimalKey(withoutKey(String(y))) ? null : decimal;
  });
  for (const [name, operator] of DECIMAL_OPERATORS) {
    functions.function(
      name,
      OPTIONS,
      (x, y) =>
        x === null || y === null
          ? null
          : calculateDecimals(withoutKey(String(x)), operator, withoutKey(String(y))) ?? FAILURE,
    );
  }
  functions.function(
    "decimal_fit",
    OPTIONS,
    (x, precision, scale) =>
      x === null ? null : fitWritten(String(x), Number(precision), Number(scale)) ?? FAILURE,
  );
  functions.function(
    "interval_key",
    OPTIONS,
    (x) => x === null ? null : intervalLength(withoutKey(String(x))) ?? null,
  );
  // What is in none of the forms stays as it is, which is how it is found and refused.
  functions.function("moment_key", OPTIONS, (x, format) => {
    if (format === "instant") return readInstant(x) ?? x;
    if (format === "date") return readStoredDay(x) ?? x;
    if (format === "time") return readTime(x) ?? x;
    const date = readMoment(x, String(format));
    return date === undefined ? x : writeMoment(date, String(format));
  });
  functions.function(
    "convert_kind",
    OPTIONS,
    (x, from, to) =>
      x === null ? null : convertKind(x, String(from) as ValueKind, String(to) as ValueKind),
  );
  functions.function("fit_size", OPTIONS, (x, label, mayCut) => {
    if (x === null || x instanceof Uint8Array) return x;
    const to = readLabel(String(label));
    return (to && fitSize(String(x), to, mayCut === 1n)) ?? null;
  });
  functions.function("decimal_scaled", OPTIONS, (x, scale) => {
    const written = x === null ? undefined : writeDecimal(String(x));
    return written === undefined ? x : withScale(written, Number(scale));
  });
  for (const [name, run] of Object.entries(VALUE_FUNCTIONS)) {
    const call = (...values: Argument[]) =>
      values.includes(null) ? null : run(...values as [Stored, ...Stored[]]);
    functions.function(name, { ...OPTIONS, varargs: true }, call);
  }
  functions.function("boolean_key", OPTIONS, (x) => {
    const truth = readBoolean(x);
    return truth === undefined ? x : truth ? 1n : 0n;
  });
  functions.function("number_key", OPTIONS, (x) => {
    if (typeof x !== "string" || x.trim() === "" || Number.isNaN(Number(x))) return x;
    const isInt64 = /^\s*[+-]?\d+\s*$/.test(x) && BigInt.asIntN(64, BigInt(x)) === BigInt(x);
    return isInt64 ? BigInt(x) : Number(x);
  });
  functions.function(
    "text_like",
    OPTIONS,
    (x, pattern) =>
      x === null || pattern === null ? null : like(String(x), String(pattern)) ? 1 : 0,
  );
  functions.function("like_glob", OPTIONS, (pattern) => globOf(String(pattern)));
  functions.function("like_subject", OPTIONS, (x, ignoresCase) => {
    if (x === null) return null;
    // SQLite's matcher would end at NUL. Its patterns have neither character.
    const text = String(x).replaceAll("\0", "\ufffd");
    return ignoresCase ? lowerCase(text) : text;
  });
  functions.function("json_includes", OPTIONS, (x, part) => {
    if (x === null || part === null) return null;
    try {
      return includes(parseExactly(String(x)), parseExactly(String(part)), true) ? 1 : 0;
    } catch {
      // The text is not JSON, or is nested too deeply for the stack.
      return null;
    }
  });
  functions.function("unicode_lower", OPTIONS, (x) => x === null ? null : lowerCase(String(x)));
  functions.function("unicode_upper", OPTIONS, (x) => x === null ? null : upperCase(String(x)));
  functions.function("json_key", OPTIONS, (x) => x === null ? null : jsonKey(String(x)));
  functions.function("json_part", OPTIONS, (x, path) => x === null ? null : jsonPart(x, path));
  const sums = {
    ...OPTIONS,
    start: () => new DecimalSum(),
    step: (state: unknown, x: Argument) => addTo(state, x, 1n),
    inverse: (state: unknown, x: Argument) => addTo(state, x, -1n),
  };
  const result = (of: (sum: DecimalSum) => Argument) => (state: unknown) =>
    (state as DecimalSum).count === 0 ? null : of(state as DecimalSum);
  functions.aggregate("decimal_sum", { ...sums, result: result(String) });
  functions.aggregate("decimal_avg", { ...sums, result: result((sum) => sum.mean()) });
  functions.aggregate("decimal_mean", {
    ...sums,
    result: result((sum) => calculateDecimals(String(sum), "/", String(sum.count)) ?? null),
  });
  functions.aggregate("interval_sum", {
    ...OPTIONS,
    start: (): IntervalSum => ({ total: NO_INTERVAL, count: 0, unreadable: 0 }),
    step: (state, x) => addInterval(state as IntervalSum, x, 1),
    inverse: (state, x) => addInterval(state as IntervalSum, x, -1),
    result: (state) => writeSum(state as IntervalSum),
  });
}

/** The names of the functions that {@linkcode addFunctions} adds. */
export function listFunctions(): string[] {
  const names: string[] = [];
  const note = (name: string) => void names.push(name);
  addFunctions({ function: note, aggregate: note } as unknown as DatabaseSync);
  return names;
}

/** The result of `interval_sum()` if a value is infinite or damaged, which the dialect refuses to read. */
export const UNREADABLE_SUM = "a sum of values that are not finite intervals";

interface IntervalSum {
  total: Interval;
  /** How many values were added, and how many of them were not finite intervals. */
  count: number;
  unreadable: number;
}

function addInterval(sum: IntervalSum, content: Argument, factor: 1 | -1): IntervalSum {
  if (content === null) return sum;
  sum.count += factor;
  try {
    sum.total = addIntervals(sum.total, intervalOf(content), factor);
  } catch {
    sum.unreadable += factor;
  }
  return sum;
}

function writeSum({ total, count, unreadable }: IntervalSum): string | null {
  return count === 0 ? null : unreadable > 0 ? UNREADABLE_SUM : String(total);
}

function addTo(state: unknown, content: Argument, factor: 1n | -1n): DecimalSum {
  const sum = state as DecimalSum;
  if (content !== null) sum.add(withoutKey(String(content)), factor);
  return sum;
}

const BACKSLASH = 92;
const PERCENT = 37;
const UNDERSCORE = 95;

/** Whether a text fits a pattern, as LIKE has it: case matters. Time: at worst their product. */
export function like(text: string, pattern: string): boolean {
  let at = 0;
  let place = 0;
  let retryPlace = -1;
  let retryAt = 0;
  while (at < text.length) {
    let sign = place < pattern.length ? pattern.charCodeAt(place) : -1;
    if (sign === PERCENT) {
      retryPlace = ++place;
      retryAt = at;
      continue;
    }
    let width = 1;
    let fits = false;
    let taken = 1;
    if (sign === UNDERSCORE) {
      fits = true;
      width = text.codePointAt(at)! > 0xffff ? 2 : 1;
    } else if (sign >= 0) {
      if (sign === BACKSLASH) {
        taken = 2;
        sign = place + 1 < pattern.length ? pattern.charCodeAt(place + 1) : -1;
      }
      fits = sign === text.charCodeAt(at);
    }
    if (fits) {
      at += width;
      place += taken;
    } else if (retryPlace >= 0) {
      place = retryPlace;
      at = ++retryAt;
    } else return false;
  }
  while (pattern.charCodeAt(place) === PERCENT) place++;
  return place >= pattern.length;
}

/** Whether a JSON value contains another, as PostgreSQL's `@>` has it. */
function includes(whole: unknown, part: unknown, outermost: boolean): boolean {
  if (Array.isArray(whole)) {
    if (Array.isArray(part)) {
      return part.every((item) => whole.some((other) => includes(other, item, false)));
    }
    return outermost && !isRecord(part) && whole.includes(part);
  }
  if (!isRecord(whole) || !isRecord(part)) return whole === part;
  return Object.keys(part).every((key) =>
    Object.hasOwn(whole, key) && includes(whole[key], part[key], false)
  );
}

/** Converts letter by letter, as PostgreSQL does: there is no final sigma, and İ becomes i. */
function lowerCase(text: string): string {
  return text.replaceAll("İ", "i").replaceAll("Σ", "σ").toLowerCase();
}

/** Letters such as ß, whose capital is several letters, stay as they are. */
function upperCase(text: string): string {
  return text.replace(/[a-z]+|[^\0-\x7f]/gu, (letters) => {
    const capitals = letters.toUpperCase();
    return capitals.length === letters.length ? capitals : letters;
  });
}

/** Whether JSON has a number that another program may have written more exactly than a double. */
function hasInexactNumber(text: string): boolean {
  if (!/[\d.]{16}|\d[eE][+-]?\d{3}/.test(text)) return false;
  const numbers = text.replace(/\\./g, "").replace(/"[^"]*"/g, "").match(/\d[\d.eE+-]*/g) ?? [];
  return numbers.some((number) => String(Number(number)) !== number);
}

/** Starts a string that stands for a number. It is random, so that no stored string has it. */
const NUMBER_MARK = crypto.randomUUID();
const MARKED_NUMBER = new RegExp(`"${NUMBER_MARK}([^"]+)"`, "g");
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const LONG_INTEGER = /^-?\d{16,}$/;
const ANY_NUMBER = /^[-\d]/;

/**
 * Parses JSON; numbers that match `kept` and that a double would change become marked strings.
 * `parser/json` could do it, but loading it would slow the start of every program.
 */
function parseExactly(text: string, kept = LONG_INTEGER): unknown {
  const content: unknown = JSON.parse(text);
  if (!hasInexactNumber(text)) return content;
  const mark = (token: string) =>
    kept.test(token) && String(Number(token)) !== token ? `"${NUMBER_MARK}${token}"` : token;
  return JSON.parse(text.replace(STRING_OR_NUMBER, mark));
}

/** Gives a number from 1e21 on, as a `json()` column spells it out, the form of `JSON.stringify()`. */
function withExponent(token: string): string {
  const number = Number(token);
  return Math.abs(number) >= 1e21 && token === writeLargeNumber(number) ? String(number) : token;
}

/**
 * One spelling for all JSON texts with the same value, whatever their spacing and order of keys. It is
 * JSON of that value, since `distinct()` and set operations return it.
 */
function jsonKey(text: string): string {
  const sorted = (_key: string, content: unknown) =>
    isRecord(content)
      ? Object.fromEntries(Object.entries(content).sort(([a], [b]) => a < b ? -1 : 1))
      : content;
  try {
    if (!hasInexactNumber(text)) return JSON.stringify(JSON.parse(text), sorted);

    const content = parseExactly(text.replace(STRING_OR_NUMBER, withExponent), ANY_NUMBER);
    return JSON.stringify(content, sorted).replace(MARKED_NUMBER, "$1");
  } catch {
    // Invalid or too deeply nested JSON is equal only to the same text.
    return text;
  }
}

function jsonPart(content: Argument, path: Argument | undefined): string | null {
  try {
    let at = parseExactly(String(content), ANY_NUMBER);
    for (const step of JSON.parse(String(path)) as (string | number)[]) {
      if (typeof step === "number") at = Array.isArray(at) ? at.at(step) : undefined;
      else at = isRecord(at) && Object.hasOwn(at, step) ? at[step] : undefined;
    }
    return at === undefined ? null : JSON.stringify(at).replace(MARKED_NUMBER, "$1");
  } catch {
    return null;
  }
}

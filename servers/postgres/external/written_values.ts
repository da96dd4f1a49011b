// Numbers and dates as people write them. An ambiguous form needs an option.
import { parseValue } from "../analyzer/coercion.ts";
import { SqlError } from "../sql_error.ts";
import { type Field, int8, type Value } from "../types/mod.ts";
import { commonType } from "./columns.ts";
import { ordersAlike, type Request } from "./source.ts";

const NUMBERS = {
  ".": /^[+-]?(?:\d*|[1-9]\d{0,2}(?:[,'’\s]\d{3})+)(?:\.\d+)?(?:e[+-]?\d+)?$/i,
  ",": /^[+-]?(?:\d*|[1-9]\d{0,2}(?:[.'’\s]\d{3})+)(?:,\d+)?(?:e[+-]?\d+)?$/i,
};
const SHORT_DATE = /^(\d\d?)[./-] ?(\d\d?)[./-] ?(\d{4}|\d\d)(?!\d)(.*)$/s;
/** An IP address or a phone number, unless an option says that the file groups thousands. */
const GROUPED_DIGITS = /^(?:\d{1,3}(?:\.\d{3}){3}|\d{1,3}(?:\s\d{3}){2,})$/;
const MONTHS = 12;
const PATTERNS: [string, RegExp][] = [
  ["boolean", /^(?:true|false)$/i],
  ["bigint", /^-?(?:0|[1-9]\d{0,17})$/],
  ["numeric", /^-?(?:0|[1-9]\d*)(?:\.\d+(?:e[+-]?\d{1,3})?|e[+-]\d{1,3})?$/i],
  ["date", /^\d{4}([-/])\d\d?\1\d\d?$/],
  // A timestamp has microseconds.
  ["timestamp", /^\d{4}-\d\d?-\d\d?[T ]\d\d?:\d\d(?::\d\d(?:\.\d{1,6}0*)?)?$/],
  [
    "timestamptz",
    /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d{1,6}0*)?)?(?:Z|[+-]\d\d(?::?\d\d)?)$/,
  ],
];
const MOMENT_PARTS = /^(\d+)\D(\d+)\D(\d+)(?:[T ](\d+):(\d+)(?::(\d+))?)?/;
/** The calendar repeats after so many years. */
const CALENDAR_CYCLE = 400;

function ambiguous(text: string, hint: string): SqlError {
  return new SqlError("22P02", `"${text}" can be read in more than one way`, { hint });
}

function plainNumber(written: string, { decimal, delimiter }: Request["options"]): string {
  const text = written.replace("−", "-");
  // Semicolons separate fields where the comma is the decimal mark, and a point may group thousands.
  if (!/[,'’\s]/.test(text) && (!text.includes(".") || (!decimal && delimiter !== ";"))) {
    return text;
  }
  const readings = new Set(
    Object.entries(NUMBERS).flatMap(([mark, pattern]) =>
      (decimal ?? mark) === mark && pattern.test(text)
        ? text.replace(/[.,'’\s]/g, (found) => found === mark ? "." : "")
        : []
    ),
  );
  if (readings.size > 1) throw ambiguous(text, "Add the option decimal '.' or decimal ','.");
  return [...readings][0] ?? text;
}

/** Returns the error for a date whose order no option gives. One date does not decide that for a whole file. */
function missingOrder(text: string, first: number, second: number): SqlError {
  const hint = "Add the option dateorder 'dmy' or dateorder 'mdy'.";
  if (first !== second && Math.max(first, second) <= MONTHS) return ambiguous(text, hint);
  return new SqlError("22P02", `"${text}" is not a date in the form YYYY-MM-DD`, { hint });
}

function plainDate(text: string, { dateorder }: Request["options"]): string {
  const [, first, second, last, time] = SHORT_DATE.exec(text) ?? [];
  if (!last) return text;
  if (!dateorder) throw missingOrder(text, Number(first), Number(second));
  const year = last.length > 2 ? last : `${last < "70" ? 20 : 19}${last}`;
  return (dateorder === "dmy" ? [year, second, first] : [year, first, second]).join("-") + time;
}

/** Whether a date and its time exist. A type would refuse 30 February, and move 24:00 to the next day. */
function isInCalendar(text: string): boolean {
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = MOMENT_PARTS.exec(text)!
    .slice(1).map((digits) => Number(digits ?? 0));
  const date = new Date(Date.UTC(year + CALENDAR_CYCLE, month - 1, day));
  return year > 0 && date.getUTCMonth() === month - 1 && hour < 24 && minute < 60 && second < 60;
}

/** The narrowest type of a text. Leading zeros make it text, as in a postal code. */
export function typeOfWritten(text: string, options: Request["options"]): string | undefined {
  if ((text = text.trim()) === "") return undefined;
  if (!options.decimal && GROUPED_DIGITS.test(text)) return "text";
  if (options.dateorder) text = plainDate(text, options);
  if (options.decimal || options.delimiter === ";") text = plainNumber(text, options);

  const type = PATTERNS.find(([, pattern]) => pattern.test(text))?.[0] ?? "text";
  const isMoment = type === "date" || type.startsWith("timestamp");
  return isMoment && !isInCalendar(text) ? "text" : type;
}

/** The values of the options that say how numbers and dates are written. */
export const READINGS = [
  ["decimal", "."],
  ["decimal", ","],
  ["dateorder", "dmy"],
  ["dateorder", "mdy"],
] as const;

/** Whether a text may be read with an option that the user did not give, but that its column suggests. */
export function allowsInference(text: string, { decimal, delimiter }: Request["options"]): boolean {
  // With a short year, it may be a version, or have the year first.
  if (GROUPED_DIGITS.test(text) || SHORT_DATE.exec(text)?.[3]?.length === 2) return false;
  // A scan reads 1.500 as a plain number, and asks its column nothing.
  return decimal !== "," || delimiter === ";" || !/^[^.,]*\.[^.,]*$/.test(text);
}

/** The missing option, if any, with which all these texts would be numbers or dates. */
export function missingOption(texts: string[], options: Request["options"]): string | undefined {
  const isText = (given: Request["options"]): boolean => {
    try {
      return texts.some((text) => typeOfWritten(text, given) === "text") ||
        commonType(texts.map((text) => typeOfWritten(text, given)), "text") === "text";
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      return true;
    }
  };

  if (!isText(options)) return undefined;
  return READINGS.find(([name, value]) => !options[name] && !isText({ ...options, [name]: value }))
    ?.[0];
}

export function parseWritten(
  { backend, options }: Request,
  { type, typmod }: Field,
  text: string | null,
): Value {
  if (type.category !== "S") text = text?.trim() || null;
  if (text && type.category === "N") text = plainNumber(text, options);
  if (text && ordersAlike(type, int8)) text = text.replace(/\.0+$/, "");
  if (text && type.category === "D") text = plainDate(text, options);
  return parseValue(backend, type, text, typmod);
}

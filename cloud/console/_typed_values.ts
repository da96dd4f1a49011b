/** Refuses a typed number or date that the database would take for another value. */
import type { DatabaseView } from "./database_view.ts";

type Dialect = DatabaseView["dialect"];

export const INTEGER = /^(?:small|big|tiny)?int(?:eger|\d)?$/i;
export const DECIMAL = /^(?:numeric|decimal)\b[^[]*$/i;
export const FLOAT = /^(?:real|double|float\d*)\b[^[]*$/i;
/** The forms that SQLite's date functions read: ISO 8601, or a count of days or seconds. Or nothing. */
export const SQLITE_TIME: string = String
  .raw`^(\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)?)?|-?\d+(\.\d+)?)?$`;

const DATE_TYPE = /^(?:date|datetime|timestamp|timestamptz|(?:date|ts|tstz)(?:multi)?range)\b/i;
const YEAR_NOT_FIRST = /(?<![\d./:-])\d\d?(?<mark>[./ -]) ?\d\d?\k<mark> ?\d+/;
const NUMBER = /^\s*[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?\s*$/i;
const NOT_FINITE = /^\s*[+-]?(?:nan|inf|infinity)\s*$/i;
const WHOLE_NUMBER = /^\s*[+-]?\d+\s*$/;
/** PostgreSQL drops every comma in `money`. */
const DECIMAL_COMMA = /,(?!\d{3}(?!\d))/;
/** The digits that a float always keeps. */
const FLOAT_DIGITS = 15;

function isNumberType(type: string): boolean {
  return [INTEGER, DECIMAL, FLOAT].some((pattern) => pattern.test(type));
}

/** Whether SQLite keeps a number's digits, as an integer of 64 bits or as a float. */
function isHeld(text: string): boolean {
  if (WHOLE_NUMBER.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text)) return true;
  const digits = text.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "");
  return digits.length <= FLOAT_DIGITS || String(Number(text)) === text;
}

function isSqliteTime(text: string): boolean {
  if (text === "" || !new RegExp(SQLITE_TIME).test(text)) return false;
  if (NUMBER.test(text)) return true;

  // `Date` moves 30 February into March.
  const day = text.slice(0, "YYYY-MM-DD".length);
  return !Number.isNaN(Date.parse(text)) && new Date(day).toJSON()?.startsWith(day);
}

/** Checks a text that a filter compares with a column of this type. */
export function checkOperand(dialect: Dialect, type: string, text: string): void {
  const date = DATE_TYPE.test(type) && YEAR_NOT_FIRST.exec(text)?.[0];
  if (date) {
    throw new Error(
      `Write the date ${date} as YYYY-MM-DD, so that day and month cannot be swapped.`,
    );
  }

  const isPostgres = dialect === "postgres";
  const isMisread = isNumberType(type)
    ? !NUMBER.test(text) && !(isPostgres && NOT_FINITE.test(text))
    : isPostgres && type === "money" && DECIMAL_COMMA.test(text);
  if (isMisread) throw new Error(`"${text}" is not a number in the form 1234.5.`);
}

/** Checks a text that is written to a column of this type. SQLite itself would store any. */
export function checkCell(dialect: Dialect, type: string, text: string): void {
  checkOperand(dialect, type, text);
  if (INTEGER.test(type) && !WHOLE_NUMBER.test(text)) {
    throw new Error(`"${text}" is not a whole number.`);
  }
  if (dialect !== "sqlite") return;

  if (isNumberType(type) && !FLOAT.test(type) && !isHeld(text)) {
    throw new Error(`SQLite would round ${text}.`);
  }
  if (DATE_TYPE.test(type) && !isSqliteTime(text)) {
    throw new Error(`"${text}" is not a date in the form YYYY-MM-DD, or YYYY-MM-DD HH:MM:SS.`);
  }
}

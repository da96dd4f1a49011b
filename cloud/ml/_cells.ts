/** The meaning of a table's cells, in the spellings of spreadsheets. */

/** A decimal separator. */
export type Decimal = "." | ",";

/** The part that comes first in a date such as `01/02/2024`. */
export type DateOrder = "day-first" | "month-first";

/** The words that usually mean a missing cell, in lower case. */
export const MISSING_WORDS: readonly string[] = [
  "na",
  "n/a",
  "#n/a",
  "#nv",
  "nan",
  "null",
  "\\n",
  "?",
  "-",
  "–",
  "—",
];
const MISSING = new Set(["", ...MISSING_WORDS]);
const CURRENCY = /^(?:\p{Sc}|EUR|USD|GBP|CHF)\s*|\s*(?:\p{Sc}|EUR|USD|GBP|CHF)$/gu;
const NUMBERS = {
  ".": /^(?:\d*|[1-9]\d{0,2}(?:(?:,\d\d)*,\d{3}|(?:[,\s'’]\d{3})+))(?:\.\d*)?(?:e[+-]?\d+)?$/i,
  ",": /^(?:\d*|[1-9]\d{0,2}(?:[.\s'’]\d{3})+)(?:,\d*)?(?:e[+-]?\d+)?$/i,
};
const FULL_WIDTH = /[\uff01-\uff5e]/g;
const MAX_NUMBER_LENGTH = 64;
const TIME = String.raw`(?:[T ](?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d(?:\.\d+)?))?` +
  String.raw`\s?(?<zone>Z|[+-]\d\d:?\d\d)?)?`;
const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const MONTH_NAME = String.raw`(?<month>${MONTHS.join("|")})[a-z]*\.?`;
const YEAR = String.raw`(?<year>\d{4})`;
const MONTH = String.raw`(?<month>\d\d?)`;
const DAY = String.raw`(?<day>\d\d?)`;
const datePattern = (date: string): RegExp => new RegExp(`^${date}${TIME}$`, "i");
const DATES = [
  `${YEAR}[-/.]${MONTH}[-/.]${DAY}`,
  `${DAY}[.]${MONTH}[.]${YEAR}`,
  `${DAY}[- ]${MONTH_NAME}[- ,]+${YEAR}`,
  `${MONTH_NAME} ${DAY},? ${YEAR}`,
  `${YEAR}[-/](?<month>0[1-9]|1[0-2])`,
  `${MONTH_NAME}[- ]${YEAR}`,
].map(datePattern);
/** Day first and month first: only a day above 12 tells them apart. */
const UNCLEAR_DATES: Readonly<Record<DateOrder, RegExp>> = {
  "day-first": datePattern(`${DAY}[-/]${MONTH}[-/]${YEAR}`),
  "month-first": datePattern(`${MONTH}[-/]${DAY}[-/]${YEAR}`),
};
/** A short year after dots needs two digits in each part, which tells it from a version. */
const ANY_DATE =
  /^(?:\d{1,4}[-/]\d\d?[-/]\d{2,4}|\d\d?\.\d\d?\.\d{4}|\d\d\.\d\d\.\d\d\b|\d\d?-[a-z]{3}-\d\d)/i;
const CLOCK = /^(\d{1,3}):([0-5]\d)(?::([0-5]\d(?:\.\d+)?))?\s?(?:([ap])\.?m\.?)?$/i;
const DOTTED_CLOCK = /^([01]?\d|2[0-4])\.([0-5]\d)\.([0-5]\d)$/;
const UNIT = /(?<=\d)\s*(°?\p{L}[\p{L}/²³]*)$/u;
export const DAY_MS = 86_400_000;

/** The ways in which a column departs from the usual reading of cells. */
export interface Spelling {
  /** Words that mean a missing cell, beside the usual ones. */
  readonly missing?: readonly string[];
  /** Words such as `NA` that are values here, and do not mean a missing cell. */
  readonly keep?: readonly string[];
  /** The unit that may follow a number, such as `km`. */
  readonly unit?: string;
  /** The decimal separator, unless the table was given one. */
  readonly decimal?: "." | ",";
}

export function isMissing(cell: string, { missing, keep }: Spelling): boolean {
  const isAmong = (words?: readonly string[]) => words?.some((word) => keyOf(word) === keyOf(cell));
  return cell.length <= 4 && MISSING.has(cell.toLowerCase())
    ? !isAmong(keep)
    : isAmong(missing) === true;
}

/** Returns the form in which names are compared. */
export function keyOf(cell: string): string {
  return cell.normalize("NFKC").replace(/\s+/g, " ").trim().toLowerCase();
}

/** Returns the form in which categories and classes are compared: that of names, without a final period. */
export function categoryOf(cell: string): string {
  return keyOf(cell).replace(/(?<=\p{L})\.$/u, "");
}

/** Returns one form for the ways in which programs write a code: `7.0` is `7`, and `false` is `0`. */
export function codeOf(category: string): string {
  if (category === "true" || category === "false") return category === "true" ? "1" : "0";
  return category.replace(/^(-?\d+)\.0+$/, "$1");
}

/** Returns the letters after a number, if there are any. */
export function unitOf(cell: string): string | undefined {
  return cell.length > MAX_NUMBER_LENGTH ? undefined : UNIT.exec(cell)?.[1];
}

export function withoutUnit(cell: string, unit: string | undefined): string {
  return unit !== undefined && unitOf(cell) === unit ? cell.replace(UNIT, "") : cell;
}

/** Reads a time of day or a duration as hours: `14:35`, `2:35:10 PM` or `14.35.10`. NaN if it is none. */
export function readTime(cell: string): number {
  const [, hour, minute, second = 0, half] = CLOCK.exec(cell) ?? DOTTED_CLOCK.exec(cell) ?? [];
  const hours = half ? Number(hour) % 12 + (/p/i.test(half) ? 12 : 0) : Number(hour);
  return hours + Number(minute) / 60 + Number(second) / 3_600;
}

/** Reads a number with thousands separators, a currency, a percent sign or accounting's parentheses. NaN if it is none. */
export function readNumber(cell: string, decimal: Decimal): number {
  if (cell.length > MAX_NUMBER_LENGTH) return NaN;
  if (/^-?\d+$/.test(cell)) return Number(cell);
  const signed = cell.replace(FULL_WIDTH, (wide) => wide.normalize("NFKC")).replace(
    /^\((.*)\)$|^(.*\d)-$/,
    "-$1$2",
  ).replace(CURRENCY, "");
  const digits = signed.replace(/^[-+−]/, "").replace(CURRENCY, "").replace(/\s*%$/, "");
  if (!/\d/.test(digits) || !NUMBERS[decimal].test(digits)) return NaN;
  const plain = digits.replace(decimal === "." ? /[,\s'’]/g : /[.\s'’]/g, "").replace(",", ".");
  const size = signed.endsWith("%") ? Number(`${plain}e-2`) : Number(plain);
  return /^[-−]/.test(signed) ? -size : size;
}

function readDate(cell: string, patterns: readonly RegExp[]): number {
  const parts = patterns.find((pattern) => pattern.test(cell))?.exec(cell)?.groups;
  if (parts === undefined) return NaN;
  const { year, month = "", day = 1, hour = 0, minute = 0, second = 0, zone = "Z" } = parts;
  const two = (digits: unknown) => String(digits).padStart(2, "0");
  const date = `${year}-${two(MONTHS.indexOf(month.toLowerCase()) + 1 || month)}-${two(day)}`;
  const minuteMs = Date.parse(`${date}T${two(hour)}:${two(minute)}${zone}`);
  return (minuteMs + Number(second) * 1_000) / DAY_MS;
}

/** Returns the only order that fits all dates such as `01/02/2024`, if just one does. */
export function dateOrderOf(cells: readonly string[]): DateOrder | undefined {
  const fitting = Object.entries(UNCLEAR_DATES).filter(([, pattern]) =>
    cells.every((cell) => !pattern.test(cell) || !Number.isNaN(readDate(cell, [pattern])))
  );
  return fitting.length === 1 ? fitting[0]![0] as DateOrder : undefined;
}

/** Whether a cell is one date with the day first, and another with the month first. */
function isAmbiguous(cell: string): boolean {
  const [first, second] = Object.values(UNCLEAR_DATES).map((pattern) => readDate(cell, [pattern]));
  return !Number.isNaN(first) && !Number.isNaN(second) && first !== second;
}

/**
 * Reads dates as days since 1970. NaN stands for other cells, and for `01/02/2024` without an order.
 * The cells may all have another order than the expected one, if that leaves none of them in doubt.
 */
export function readDates(cells: readonly string[], expected?: DateOrder): number[] {
  const shown = dateOrderOf(cells);
  const isInDoubt = shown !== expected && expected !== undefined && cells.some(isAmbiguous);
  const order = isInDoubt ? expected : shown ?? expected;
  const patterns = order === undefined ? DATES : [...DATES, UNCLEAR_DATES[order]];
  return cells.map((cell) => readDate(cell, patterns));
}

/** Whether a cell is a date in any common spelling, including those whose order is unclear. */
export function looksLikeDate(cell: string): boolean {
  return ANY_DATE.test(cell) || DATES.some((pattern) => pattern.test(cell));
}

/** Returns the only separator under which some of the cells are numbers, if just one is. */
export function decimalOf(cells: Iterable<string>): Decimal | undefined {
  let points = 0, commas = 0;
  for (const cell of cells) {
    if (!/[.,]/.test(cell)) continue;
    const asPoint = !Number.isNaN(readNumber(cell, "."));
    const asComma = !Number.isNaN(readNumber(cell, ","));
    if (asPoint && !asComma) points++;
    if (asComma && !asPoint) commas++;
  }
  return points === commas ? undefined : points > commas ? "." : ",";
}

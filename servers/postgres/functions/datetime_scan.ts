/** `to_timestamp` and `to_date`: reading by a template (PostgreSQL 15, section 9.8). */
import { enforce, type Refusal } from "../refusals.ts";
import { SqlError } from "../sql_error.ts";
import {
  DAY_NAMES,
  daysInMonth,
  daysOf,
  HOUR,
  isValidDate,
  JULIAN_EPOCH,
  MINUTE,
  mondayOf,
  MONTH_NAMES,
  SECOND,
  timestampOf,
} from "../types/calendar.ts";
import { fieldOutOfRange } from "../types/datetime_input.ts";
import { raise } from "../types/errors.ts";
import { Scanner } from "../types/scanner.ts";
import { findInputZone, fixedZone, sessionZone, type TimeZone } from "../types/time_zone.ts";
import type { CallContext } from "../types/type.ts";
import { instantIn } from "./datetime_casts.ts";
import { FRACTION_DIGITS, parseDateTemplate } from "./datetime_format.ts";
import type { Library } from "./library.ts";
import { romanNumeral, type TemplateItem } from "./template.ts";

/** For the numeric patterns: the field, and the width if it is not that of the name. */
const NUMBERS: [RegExp, string, number?][] = [
  [/^HH/, "hour", 2],
  [/^MI$/, "minute"],
  [/^SS$/, "second"],
  [/^SSSS/, "secondOfDay", 4],
  [/^[IY]Y*$/, "year"],
  [/^MM$/, "month"],
  [/^I?DDD$/, "dayOfYear", 3],
  [/^DD$/, "day"],
  [/^I?D$/, "weekday", 1],
  [/^W$/, "weekOfMonth"],
  [/^[WI]W$/, "week"],
  [/^CC$/, "century"],
  [/^J$/, "julian"],
  [/^Q$/, "quarter"],
  [/^TZM$/, "zoneMinute", 2],
];

const abbreviated = (names: readonly string[]) => names.map((name) => name.slice(0, 3));

/** For the patterns of words: the field, and the words for its values from 1 on. */
const WORDS: [RegExp, string, readonly string[]][] = [
  [/^[AP]M$/, "half", ["am", "pm"]],
  [/^[AP]\.M/, "half", ["a.m.", "p.m."]],
  [/^(AD|BC)$/, "era", ["ad", "bc"]],
  [/^(A\.D|B\.C)/, "era", ["a.d.", "b.c."]],
  [/^MONTH$/, "month", MONTH_NAMES],
  [/^MON$/, "month", abbreviated(MONTH_NAMES)],
  [/^DAY$/, "weekday", DAY_NAMES],
  [/^DY$/, "weekday", abbreviated(DAY_NAMES)],
  [/^RM$/, "month", MONTH_NAMES.map((_, at) => romanNumeral(at + 1))],
];

const SEPARATOR = /[\s!-/:-@[-`{-~]/y;
/** The separators that SQL/JSON allows outside quotes. */
const STANDARD_SEPARATORS = "-./,':; ";
const ZONE_KEYS = ["TZH", "TZ", "OF"];
const ISO_WEEK_KEY = /^I/;
const CALENDAR_KEY = /^(Y|MM|MON|RM|D+$|W)/;
const MICROSECOND_DIGITS = 6;
const NOT_FIXED_WIDTH = "Put FM before a field whose width varies.";

function fail(message: string, detail?: string, hint?: string): never {
  throw new SqlError("22007", message, { detail, hint });
}

function onlyForOutput(field: string): SqlError {
  return new SqlError("0A000", `formatting field "${field}" is only supported in to_char`);
}

function beginsWithDigit({ key, text }: TemplateItem): boolean {
  return key === ""
    ? /\d/.test(text)
    : FRACTION_DIGITS.has(key) || NUMBERS.some(([pattern]) => pattern.test(key));
}

function isSeparator({ text, quoted }: TemplateItem): boolean {
  return !quoted && new Scanner(text).match(SEPARATOR) !== null;
}

/** A field of a template with the literal characters before it. The last step has no field. */
interface Step {
  gap: TemplateItem[];
  field?: TemplateItem;
  /** Whether digits follow directly, so that only the field's width tells where it ends. */
  isFixedWidth?: boolean;
}

function stepsOf(items: readonly TemplateItem[]): Step[] {
  const steps: Step[] = [];
  let gap: TemplateItem[] = [];

  for (const [index, item] of items.entries()) {
    if (item.key === "") {
      gap.push(item);
      continue;
    }
    const next = items[index + 1];
    const isFixedWidth = item.prefix !== "FM" && !hasOrdinalSuffix(item) &&
      next !== undefined && beginsWithDigit(next);
    steps.push({ gap, field: item, isFixedWidth });
    gap = [];
  }

  return [...steps, { gap }];
}

function hasOrdinalSuffix({ suffix }: TemplateItem): boolean {
  return suffix?.toUpperCase() === "TH";
}

/** The text of a numeric field, and the number that it starts with. */
interface NumberField {
  name: string;
  width: number | undefined;
  field: string;
  digits: string;
}

function invalidNumber({ name, width, field }: NumberField): string {
  return `invalid value "${field.slice(0, width ?? name.replace(/\d+/, "").length)}" for "${name}"`;
}

/** Too many digits, none, or too few. */
const BAD_NUMBERS: Refusal<NumberField>[] = [
  {
    code: "22008",
    when: ({ digits }) => (Number(digits) | 0) !== Number(digits),
    message: ({ name }) => `value for "${name}" in source string is out of range`,
    detail: "The number does not fit in 32 bits.",
  },
  {
    code: "22007",
    when: ({ digits, field, width = 0 }) => digits === "" && field.length >= width,
    message: invalidNumber,
    detail: "This field takes digits.",
  },
  {
    code: "22007",
    when: ({ digits, width = 0 }) => digits.length < width,
    message: (number) =>
      number.field.length === number.width
        ? invalidNumber(number)
        : `source string too short for "${number.name}" formatting field`,
    detail: "The digits do not fill the field's width.",
    hint: NOT_FIXED_WIDTH,
  },
];

export class TemplateReader extends Scanner {
  readonly #fields: Record<string, number> = {};
  readonly #keys: string[] = [];
  /** The zone that an abbreviation has named. */
  zone: TimeZone | undefined;

  /** With `strict`, as in SQL/JSON, the input must match the template exactly. */
  constructor(input: string, readonly strict = false, readonly context?: CallContext) {
    super(input);
  }

  read(template: string): { days: number; time: number; offset: number | undefined } {
    const steps = stepsOf(parseDateTemplate(template));
    if (this.strict) this.#readStrictly(steps);
    else this.#readLeniently(steps);

    const time = this.#time();
    return { days: this.#days(), time, offset: this.#offset() };
  }

  #readStrictly(steps: readonly Step[]): void {
    for (const { text, quoted } of steps.flatMap(({ gap }) => gap)) {
      if (quoted || STANDARD_SEPARATORS.includes(text)) continue;
      fail(`invalid datetime format separator: "${text}"`);
    }
    const needInput = () => {
      if (this.done) fail("input string is too short for datetime format");
    };

    for (const { gap, field, isFixedWidth = false } of steps) {
      for (const { text, quoted } of gap) {
        needInput();
        if (this.accept(text)) continue;
        fail(`unmatched format ${quoted ? "character" : "separator"} "${text}"`);
      }
      if (field === undefined) break;
      needInput();
      this.#fieldWithSuffix(field, isFixedWidth);
    }

    if (!this.skipSpace().done) {
      fail("trailing characters remain in input string after datetime format");
    }
  }

  /** Reads as far as both the input and the template go. */
  #readLeniently(steps: readonly Step[]): void {
    // After `FX`, blanks count like other characters.
    let isExact = false;

    for (const [index, { gap, field, isFixedWidth = false }] of steps.entries()) {
      if (field === undefined) return;
      const start = this.at;
      const startsWithField = index === 0 && gap.length === 0;
      if (isExact) gap.forEach(() => this.next());
      else if (!startsWithField) this.#cross(gap);
      if (this.done) return;

      isExact ||= field.key === "FX";
      if (!isExact) {
        this.skipSpace();
        if (ZONE_KEYS.includes(field.key)) this.#returnMinus(start, gap);
      }
      this.#fieldWithSuffix(field, isFixedWidth);
    }
  }

  /**
   * Passes the input between two fields, by the usage notes of section 9.8. Blanks after a field are
   * free. A separator of the template stands for a separator or for nothing, and other text for any
   * one character, which may be one of those blanks.
   */
  #cross(gap: readonly TemplateItem[]): void {
    const start = this.at;
    let passed = this.skipSpace().at - start;

    for (const [index, literal] of gap.entries()) {
      const isTaken = isSeparator(literal) ? this.match(SEPARATOR) : passed <= index && this.next();
      if (isTaken) passed++;
    }
  }

  /** Steps back over a minus that the template has no separator for: it is the sign of a zone. */
  #returnMinus(start: number, gap: readonly TemplateItem[]): void {
    const passed = [...this.text.slice(start, this.at)];
    const isSpare = passed.at(-1) === "-" && passed.length > gap.length;
    if (isSpare && !/[-+a-z]/i.test(this.peek() ?? "")) this.at--;
  }

  #fieldWithSuffix(field: TemplateItem, isFixedWidth: boolean): void {
    this.#field(field, isFixedWidth);
    if (hasOrdinalSuffix(field) && beginsWithDigit(field)) this.match(/.{1,2}/suy);
  }

  #saw(pattern: RegExp): boolean {
    return this.#keys.some((key) => pattern.test(key));
  }

  #field(item: TemplateItem, isFixedWidth: boolean): void {
    const { key, text } = item;
    this.#noteKey(key);
    const readInteger = (width = key.length) =>
      this.#integer(text, isFixedWidth ? width : undefined);

    const word = WORDS.find(([pattern]) => pattern.test(key));
    const number = NUMBERS.find(([pattern]) => pattern.test(key));

    if (word) {
      const [, field, choices] = word;
      this.#set(field, this.#word(text, choices), text);
    } else if (number) {
      const [, field, width] = number;
      this.#numericField(item, field, () => readInteger(width));
    } else if (FRACTION_DIGITS.has(key)) {
      this.#fractionField(item, readInteger);
    } else if (key === "Y,YYY") {
      this.#yearWithComma(text);
    } else if (key === "TZH") {
      this.#zoneHour(() => readInteger(2));
    } else if (key === "TZ" || key === "OF") {
      this.#zoneField(item, () => readInteger(2));
    } else if (key !== "FX") {
      throw onlyForOutput(text);
    }
  }

  #noteKey(key: string): void {
    if (!this.#keys.includes(key)) this.#keys.push(key);

    if (this.#saw(ISO_WEEK_KEY) && this.#saw(CALENDAR_KEY)) {
      fail(
        "invalid combination of date conventions",
        undefined,
        "Use either ISO week fields, such as IYYY and IW, or calendar fields, such as YYYY " +
          "and MM.",
      );
    }
  }

  #numericField({ key, text }: TemplateItem, field: string, read: () => number): void {
    const start = this.at;
    let value = read();

    const isPartialYear = field === "year" && key.length < 4 && this.at - start < 4;
    if (isPartialYear) value = yearNear2020(value);
    // ISO counts the days of the week from Monday, and the field counts them from Sunday.
    if (key === "ID") value = value % 7 + 1;

    this.#set(field, value, text);
  }

  #fractionField({ key, text }: TemplateItem, read: (width: number) => number): void {
    const digits = FRACTION_DIGITS.get(key)!;
    const start = this.at;
    const value = read(digits);

    const isMilliseconds = key === "MS";
    const digitsRead = Math.min(this.at - start, isMilliseconds ? 3 : MICROSECOND_DIGITS);
    const micros = value * 10 ** (MICROSECOND_DIGITS - digitsRead);
    if (micros >= SECOND || micros < 0) throw fieldOutOfRange(this.text);

    const unit = 10 ** (MICROSECOND_DIGITS - digits);
    this.#set(isMilliseconds ? "coarseMicros" : "micros", Math.round(micros / unit) * unit, text);
  }

  #yearWithComma(text: string): void {
    const [, thousands, rest] = this.match(/(\d{1,6}),(\d{1,3})/y) ??
      fail('invalid input string for "Y,YYY"');
    this.#set("year", Number(thousands) * 1000 + Number(rest), text);
  }

  #zoneField({ key, text }: TemplateItem, read: () => number): void {
    const { context } = this;
    if (!context || context.version < 17) throw onlyForOutput(text);
    if (key === "TZ" && this.#abbreviation(text, context)) return;

    this.#zoneHour(read);
    if (this.accept(":")) this.#fields.zoneMinute = read();
  }

  #zoneHour(read: () => number): void {
    this.#fields.zoneSign = this.match(/[-+ ]/y)?.[0] === "-" ? -1 : 1;
    this.#set("zoneHour", read(), "TZH");
  }

  /** Reads the longest abbreviation of a zone, if a word comes next. */
  #abbreviation(field: string, context: CallContext): boolean {
    const rest = this.text.slice(this.at);
    const word = /^[a-z]{1,10}/i.exec(rest)?.[0];
    if (!word) return false;
    for (let { length } = word; length > 0; length--) {
      this.zone = findInputZone(word.slice(0, length), context);
      if (!this.zone) continue;
      this.at += length;
      return true;
    }
    fail(`invalid value "${rest}" for "${field}"`, "No time zone has this abbreviation.");
  }

  #integer(name: string, width: number | undefined): number {
    const field = this.text.slice(this.skipSpace().at).slice(0, width);
    const digits = /^[+-]?\d+/.exec(field)?.[0] ?? "";
    enforce(BAD_NUMBERS, { name, width, field, digits });
    this.at += digits.length;
    return Number(digits) | 0;
  }

  #word(name: string, words: readonly string[]): number {
    const index = words.findLastIndex((word) =>
      this.text.slice(this.at, this.at + word.length).toLowerCase() === word.toLowerCase()
    );
    if (index < 0) {
      fail(
        `invalid value "${this.match(/\S*/y)}" for "${name}"`,
        "This is none of the words that the field takes.",
      );
    }
    this.at += words[index]!.length;
    return index + 1;
  }

  #set(field: string, value: number, name: string): void {
    if ((this.#fields[field] ||= value) === value) return;
    fail(
      `conflicting values for "${name}" field in formatting string`,
      "An earlier field gave this part another value.",
    );
  }

  #within(value: number, min: number, max: number): number {
    return value >= min && value <= max ? value : raise(fieldOutOfRange(this.text));
  }

  #time(): number {
    const { secondOfDay = 0, minute, second, micros = 0, coarseMicros = 0, half } = this.#fields;
    let hour = this.#fields.hour || secondOfDay / 3600 | 0;
    if (half || this.#saw(/^HH(12)?$/)) {
      if (hour < 1 || hour > 12) {
        fail(
          `hour "${hour}" is invalid for the 12-hour clock`,
          undefined,
          "Hours above 12 need HH24.",
        );
      }
      hour = hour % 12 + (half === 2 ? 12 : 0);
    }
    return this.#within(hour, 0, 23) * HOUR +
      this.#within(minute || secondOfDay / 60 % 60 | 0, 0, 59) * MINUTE +
      this.#within(second || secondOfDay % 60, 0, 59) * SECOND +
      this.#within(micros + coarseMicros, 0, SECOND - 1);
  }

  #year(): number {
    const { year = 0, century = 0, era } = this.#fields;
    const inCentury = year === 0 ? (era === 2 || century < 0 ? 100 : 1) : year % 100 || 100;
    const written = century && !this.#saw(/[IY]YY/)
      ? Math.sign(century) * (Math.abs(century) * 100 - 100 + inCentury)
      : year;
    const signed = era === 2 ? -written : written;
    return signed < 0 ? signed + 1 : signed;
  }

  #days(): number {
    const { julian, week, weekOfMonth, weekday = 2, month, day } = this.#fields;
    if (julian) return julian - JULIAN_EPOCH;
    const year = this.#year();
    const isIso = this.#saw(/^I/);
    const dayOfYear = week
      ? week * 7 - 6 + (isIso ? (weekday + 5) % 7 : 0)
      : this.#fields.dayOfYear;
    if (dayOfYear && !(month && day)) {
      if (!year && !this.#fields.year) {
        fail("cannot calculate day of year without year information");
      }
      if (isIso) return mondayOf(daysOf(year, 1, 4)) + dayOfYear - 1;
      return this.#within(daysOf(year, 1, dayOfYear), daysOf(year, 1, 1), daysOf(year, 12, 31));
    }
    const dayOfMonth = weekOfMonth ? weekOfMonth * 7 - 6 : day || 1;
    return daysOf(
      year,
      this.#within(month || 1, 1, 12),
      this.#within(dayOfMonth, 1, daysInMonth(year, month || 1)),
    );
  }

  #offset(): number | undefined {
    const { zoneSign = 1, zoneHour = 0, zoneMinute = 0 } = this.#fields;
    if (zoneHour >>> 0 > 15 || zoneMinute >>> 0 > 59) {
      throw new SqlError("22009", `time zone displacement out of range: "${this.text}"`);
    }
    return this.#saw(/^TZ|^OF/) ? zoneSign * (zoneHour * 3600 + zoneMinute * 60) + 0 : undefined;
  }
}

function yearNear2020(digits: number): number {
  if (digits < 100) return digits + (digits < 70 ? 2000 : 1900);
  return digits + (digits < 520 ? 2000 : 1000);
}

export function defineDateTimeScanning(library: Library): void {
  library.contextual("to_timestamp(text, text) -> timestamptz", (context, input, template) => {
    const reader = new TemplateReader(input, false, context);
    const { days, time, offset } = reader.read(template);
    return instantIn(
      timestampOf(days, time),
      reader.zone ?? (offset === undefined ? sessionZone(context) : fixedZone(offset)),
    );
  });
  library.contextual("to_date(text, text) -> date", (context, input, template) => {
    const { days } = new TemplateReader(input, false, context).read(template);
    return isValidDate(days) ? days : raise(new SqlError("22008", `date out of range: "${input}"`));
  });
}

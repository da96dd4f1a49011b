/** Interval input (PostgreSQL 15, section 8.5.4). */
import { SqlError } from "../sql_error.ts";
import { DAY, HOUR, MINUTE, SECOND } from "./calendar.ts";
import { findUnit, type Interval, intervalOf, UNIT_MICROS, UNIT_MONTHS } from "./duration.ts";
import { invalidSyntax } from "./errors.ts";
import * as exact from "./exact.ts";

const TOKEN = /[+-]?(?:\d+:[\d:.]*|\d+-[\d-]*|[\d.]+)|[a-z]+|[^\s!-*,/:-@[-`{-~]/g;
const ISO_NUMBER = /-?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?/g;
const ISO_DATE = {
  units: ["year", "month", "day", "week"],
  letters: "YMDW",
  basic: /^(\d{4})(\d\d)(\d\d(?:\.\d*)?)$/,
  separator: /(?<=\d)-/,
};
const ISO_TIME = {
  units: ["hour", "minute", "second"],
  letters: "HMS",
  basic: /^(\d\d)(\d\d)(\d\d(?:\.\d*)?)$/,
  separator: /:/,
};
const SUBSECONDS = ["millisecond", "microsecond"];

/** A number, a time or `years-months`, with the word behind it. */
interface Term {
  sign: string;
  digits: string;
  /** A unit, or `ago`. */
  word: string | undefined;
}

/** Pairs each number with the word behind it. An unknown word becomes a malformed number. */
function termsOf(tokens: readonly string[]): Term[] {
  const terms: Term[] = [];

  for (const token of tokens) {
    const word = token === "ago" ? token : findUnit(token);
    const sign = /^[+-]\d/.test(token) ? token[0]! : "";
    if (word === undefined) terms.push({ sign, digits: token.slice(sign.length), word });
    else if (terms.length > 0) terms.at(-1)!.word ??= word;
  }

  return terms;
}

export class IntervalParser {
  readonly #total: Record<"years" | "months" | "days" | "micros", exact.Exact> = {
    years: 0,
    months: 0,
    days: 0,
    micros: 0,
  };
  readonly #seen = new Set<string>();

  /** `fields` are those of the type, as in `interval day to hour`. */
  constructor(readonly input: string, readonly fields: readonly string[]) {}

  parse(style: string): Interval {
    if (this.input.length > 512) this.#fail();
    if (/^P./.test(this.input)) {
      const [date, ...times] = this.input.slice(1).split("T");
      this.#isoPart(date!, ISO_DATE);
      for (const time of times) this.#isoPart(time, ISO_TIME);
    } else this.#traditional(style);
    const { years, months, days, micros } = this.#total;
    return intervalOf(Number(years) * 12 + Number(months), Number(days), micros);
  }

  #isoPart(text: string, { units, letters, basic, separator }: typeof ISO_DATE): void {
    const outline = text.replace(ISO_NUMBER, "0");
    const designated = /^(0[A-Z])*$/.test(outline);
    const numbers = designated
      ? text.match(ISO_NUMBER) ?? []
      : basic.exec(text)?.slice(1) ?? text.split(separator);
    if (!designated && numbers.length > 3) this.#fail();
    numbers.forEach((number, at) => {
      const unit = units[designated ? letters.indexOf(outline[at * 2 + 1]!) : at];
      const value = Number(number);
      if (unit === undefined || number.replace(ISO_NUMBER, "0") !== "0") this.#fail();
      if (Math.abs(value) > 1e15) this.#overflow();
      this.#add(unit, Math.trunc(value), value % 1);
    });
  }

  /** Reads `quantity unit [quantity unit …] [ago]`, and the SQL standard's forms without units. */
  #traditional(style: string): void {
    const tokens: string[] = this.input.toLowerCase().replace(/([+-])\s+/g, "$1").match(TOKEN) ??
      [];
    const terms = termsOf(tokens);
    if (terms.length === 0) this.#fail();

    // In the standard, a leading sign applies to all fields, unless another field has its own.
    const isAllNegative = style === "sql_standard" && tokens[0]!.startsWith("-") &&
      terms.slice(1).every(({ sign }) => sign === "");

    // Of several faults, PostgreSQL reports the last.
    for (const [index, { sign, digits }] of [...terms.entries()].reverse()) {
      const factor = sign === "-" || isAllNegative ? -1 : 1;
      if (digits.includes(":")) this.#clock(digits, factor);
      else if (digits.includes("-")) this.#yearsAndMonths(digits, factor);
      else this.#decimal(digits, factor, this.#unitOf(terms, index));
    }

    if (!tokens.includes("ago")) return;
    for (const field of ["years", "months", "days", "micros"] as const) {
      this.#store(field, exact.negate(this.#total[field]));
    }
  }

  /**
   * A number without a unit counts the type's last field if it comes last, and days if it stands
   * before a time or before hours. Elsewhere it repeats the next unit, which is then refused.
   */
  #unitOf(terms: readonly Term[], index: number): string {
    const { digits, word } = terms[index]!;
    if (digits.includes(":")) return "hour";
    if (digits.includes("-")) return "month";
    if (word !== undefined) return word;
    if (index === terms.length - 1) return this.fields.at(-1) ?? "second";

    const next = this.#unitOf(terms, index + 1);
    return next === "hour" ? "day" : next;
  }

  #decimal(text: string, sign: number, unit: string): void {
    const { whole, decimals = "" } = /^(?<whole>\d*)(?:\.(?<decimals>\d*))?$/.exec(text)?.groups ??
      this.#fail();
    const count = exact.multiply(exact.parse(whole!), sign);
    const fraction = sign * Number(`0.${decimals}`);
    if (!exact.fitsInt64(count)) this.#overflow();
    // `extract` knows quarters, but the input does not.
    if (unit === "quarter") this.#fail();

    this.#add(unit, count, fraction);
    this.#claim(unit);
    if (unit === "second" && fraction !== 0) this.#claim(...SUBSECONDS);
  }

  #yearsAndMonths(text: string, sign: number): void {
    const [, years = "", months = ""] = /^(\d+)-(\d*)$/.exec(text) ?? this.#fail();
    if (+months > 11) this.#overflow();
    this.#increase("months", (+years * 12 + +months) * sign);
    this.#claim("month");
  }

  #clock(text: string, sign: number): void {
    const [, first, second, third, fraction = ""] = /^(\d+):(\d*)(?::(\d*))?(\.\d*)?$/.exec(text) ??
      this.#fail();
    const noHours = third === undefined &&
      (fraction !== "" || this.fields.join() === "minute,second");
    const [hours = "", minutes = "", seconds = ""] = noHours
      ? ["", first, second]
      : [first, second, third];
    if (+minutes > 59 || +seconds > 60) this.#overflow();
    const rest = +minutes * MINUTE + +seconds * SECOND +
      exact.roundEven(Number(`0${fraction}`) * SECOND);
    this.#increase(
      "micros",
      exact.multiply(exact.add(exact.multiply(exact.parse(hours), HOUR), rest), sign),
    );
    this.#claim("hour", "minute", "second", ...SUBSECONDS);
  }

  /** Adds a quantity. A fraction of years becomes months; any other becomes days and time. */
  #add(unit: string, whole: exact.Exact, fraction: number): void {
    const months = UNIT_MONTHS[unit] ?? 0;
    if (months >= 12) {
      this.#increase("years", exact.multiply(whole, months / 12));
      return this.#increase("months", exact.roundEven(fraction * months));
    }
    const micros = unit === "month" ? 30 * DAY : UNIT_MICROS[unit] ?? this.#fail();
    if (micros < DAY) {
      this.#increase("micros", exact.multiply(whole, micros));
      return this.#increase("micros", roundHalfDown(fraction * micros));
    }
    if (unit === "month") this.#increase("months", whole);
    else this.#increase("days", exact.multiply(whole, micros / DAY));
    const days = fraction * (micros / DAY);
    this.#increase("days", Math.trunc(days));
    this.#increase("micros", roundHalfDown(days % 1 * DAY));
  }

  #increase(field: "years" | keyof Interval, amount: exact.Exact): void {
    if (!fits(field, amount)) this.#overflow();
    this.#store(field, exact.add(this.#total[field], amount));
  }

  #store(field: "years" | keyof Interval, value: exact.Exact): void {
    this.#total[field] = fits(field, value) ? value : this.#overflow();
  }

  #claim(...units: string[]): void {
    for (const unit of units) {
      if (this.#seen.has(unit)) this.#fail();
      this.#seen.add(unit);
    }
  }

  #overflow(): never {
    throw new SqlError("22015", `interval field value out of range: "${this.input}"`);
  }

  #fail(): never {
    throw invalidSyntax("interval", this.input, "22007");
  }
}

function fits(field: string, value: exact.Exact): boolean {
  return field === "micros" ? exact.fitsInt64(value) : exact.fitsInt32(value);
}

function roundHalfDown(value: number): number {
  return Math.sign(value) * Math.ceil(Math.abs(value) - 0.5);
}

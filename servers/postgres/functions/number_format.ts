/** `to_char` of numbers, and `to_number`. */
import { SqlError } from "../sql_error.ts";
import { pad } from "../types/calendar.ts";
import { Decimal } from "../types/decimal.ts";
import * as exact from "../types/exact.ts";
import { type Numeric, numeric } from "../types/numeric.ts";
import { Scanner } from "../types/scanner.ts";
import type { CallContext } from "../types/type.ts";
import type { Library } from "./library.ts";
import { type NumberTemplate, parseNumberTemplate } from "./number_template.ts";
import { inCaseOf, ordinalSuffix, romanNumeral } from "./template.ts";

const isPlace = (key: string) => key === "9" || key === "0" || key === ".";

/** Floats are rounded as in C. */
function divideToEven(a: exact.Exact, b: exact.Exact): exact.Exact {
  const truncated = exact.divide(a, b);
  const tie = exact.multiply(exact.abs(exact.remainder(a, b)), 2) === b;
  return tie && exact.remainder(truncated, 2) === 0 ? truncated : exact.divideRounded(a, b);
}

function scientific(value: Numeric, { whole, fraction }: NumberTemplate, isFloat: boolean): string {
  if (typeof value === "number") {
    return ` ${"#".repeat(whole.length)}.${"#".repeat(fraction.length + 4)}`;
  }
  const rounded = isFloat ? value.round(fraction.length - value.exponent, divideToEven) : value;
  const { exponent, units, scale } = rounded;
  const mantissa = Decimal.scaled(units, scale + exponent).round(fraction.length);
  return `${units < 0 ? "" : " "}${mantissa}e${exponent < 0 ? "" : "+"}${pad(exponent)}`;
}

/** The text for each digit and the point of a template, without the sign. */
function placesOf(digits: string, { whole, fraction, keys }: NumberTemplate): string[] {
  let [integer = "", decimals = ""] = digits.split(".");
  const overflows = integer.length > whole.length;
  if (overflows) [integer, decimals] = ["#".repeat(whole.length), "#".repeat(fraction.length)];
  const blankZero = integer === "0" && decimals !== "";
  if (keys.has("FM")) {
    decimals = decimals.slice(
      0,
      Math.max(fraction.lastIndexOf("0"), [...decimals].findLastIndex((digit) => digit !== "0")) +
        1,
    );
  }
  if (whole.includes("0")) integer = integer.padStart(whole.length - whole.indexOf("0"), "0");
  else if (blankZero && decimals !== "") integer = "";
  const point = digits.includes(".") || overflows && keys.has(".") ? "." : "";
  return [...integer.padStart(whole.length), ...point, ...decimals];
}

/** The signs that cling to the first digit and to the last. */
function anchoredSigns(
  negative: boolean,
  { keys, signLast }: NumberTemplate,
  blank: string,
): [string, string] {
  if (keys.has("S")) return signLast ? ["", negative ? "-" : "+"] : [negative ? "-" : "+", ""];
  if (keys.has("PR")) return negative ? ["<", ">"] : [blank, blank];
  return [keys.has("MI") || keys.has("SG") ? "" : negative ? "-" : blank, ""];
}

const ROMAN_WIDTH = 15;
const MAX_ROMAN = 3999;

/** The output of `RN`, in the case in which the template has written it. */
function layOutRoman(digits: string, negative: boolean, written: string, blank: string): string {
  const value = Math.round(Number(digits));
  const fits = !negative && value >= 1 && value <= MAX_ROMAN;
  if (!fits) return "#".repeat(ROMAN_WIDTH);
  return inCaseOf(written, romanNumeral(value)).padStart(ROMAN_WIDTH, blank);
}

/** The output of the patterns for the currency and for a sign in a fixed position. */
function symbolsOf(negative: boolean, currency: string, blank: string): Record<string, string> {
  return negative
    ? { L: currency, MI: "-", PL: blank, SG: "-" }
    : { L: currency, MI: blank, PL: "+", SG: "+" };
}

function layOut(
  digits: string,
  negative: boolean,
  template: NumberTemplate,
  currency: string,
): string {
  const { items, keys } = template;
  const blank = keys.has("FM") ? "" : " ";
  const places = keys.has("RN") ? [] : placesOf(digits, template);
  const firstShown = places.findIndex((place) => place !== " ");
  const [signBefore, signAfter] = anchoredSigns(negative, template, blank);
  const symbols = symbolsOf(negative, currency, blank);

  let output = "";
  // The index of the place that was written last.
  let at = -1;
  for (const { key, text } of items) {
    if (key === "") {
      output += text;
    } else if (isPlace(key)) {
      at++;
      if (at === firstShown) output += signBefore;
      output += at < firstShown ? blank : places[at] ?? "";
      if (at === places.length - 1) output += signAfter;
    } else if (key === ",") {
      const followsDigit = /[^ .]/.test(places[at] ?? "");
      output += followsDigit ? "," : blank;
    } else if (key === "TH") {
      const isOrdinal = !negative && !keys.has(".") && /\d/.test(places.at(-1) ?? "");
      if (isOrdinal) output += inCaseOf(text, ordinalSuffix(digits));
    } else if (key === "RN") {
      output += layOutRoman(digits, negative, text, blank);
    } else {
      output += symbols[key] ?? "";
    }
  }
  return output;
}

/** `floatDigits` is the number of significant digits if the value comes from a float. */
function formatNumber(
  context: CallContext,
  value: Numeric,
  text: string,
  floatDigits?: number,
): string {
  const currency = context.setting("lc_monetary").startsWith("en_US") ? "$" : " ";
  const template = parseNumberTemplate(text);
  if (template.keys.has("EEEE")) return scientific(value, template, floatDigits !== undefined);
  if (typeof value === "number") {
    return layOut(String(Math.abs(value)), value < 0, template, currency);
  }
  const shifted = Decimal.scaled(value.units, value.scale - template.shift);
  const fraction = template.fraction.slice(
    0,
    floatDigits && Math.max(floatDigits - shifted.round(0).digits.length, 0),
  );
  const rounded = shifted.round(fraction.length, floatDigits ? divideToEven : undefined);
  return layOut(String(rounded.abs()), (floatDigits ? value : rounded).sign < 0, {
    ...template,
    fraction,
  }, currency);
}

/** A `9`, `0` or `.` covers one character of any kind, with a blank and a sign before it. */
const PLACE = / ?[-+]?.?/suy;
/** The other patterns pass over what is not part of a number (PostgreSQL's manual, 9.8). */
const FILLER = /[^\d.,+-]/uy;
const COVERED_BY: Readonly<Record<string, RegExp>> = {
  L: FILLER,
  MI: /[^\d.,+]/uy,
  PL: /[^\d.,-]/uy,
  SG: /[^\d.,]/uy,
};

/** Returns the characters of an input that a template's places and signs cover. */
function coveredText(input: string, { items, keys }: NumberTemplate): string {
  const scanner = new Scanner(input);
  let covered = keys.has("PR") ? scanner.match(/ ?</y)?.[0] ?? "" : "";

  for (const { key } of items) {
    if (key === "RN" || key === "EEEE") {
      throw new SqlError("0A000", `"${key}" not supported for input`);
    }
    const pattern = isPlace(key) ? PLACE : COVERED_BY[key];

    if (pattern !== undefined) covered += scanner.match(pattern)?.[0] ?? "";
    else if (key === "") scanner.next();
    else if (key === "," && !keys.has("FM")) scanner.accept(",");
    else if (key === "TH" && !keys.has(".")) scanner.match(/[^\d.,+-]{1,2}/uy);
  }
  const takesSign = keys.has("S") && !/[-+]/.test(covered);
  return takesSign ? covered + (scanner.match(/[-+]/y)?.[0] ?? "") : covered;
}

/** Returns the number in such characters, as a literal. The template bounds only its decimals. */
function literalOf(covered: string, { fraction, keys }: NumberTemplate): string {
  const maySignFollow = ["S", "MI", "PL", "SG"].some((key) => keys.has(key));
  const signed = maySignFollow ? covered : covered.replace(/\d.*/s, "");
  const sign = signed.match(keys.has("PR") ? /[-+<]/g : /[-+]/g)?.at(-1)?.replace("<", "-") ?? " ";

  const [whole = "", ...rest] = covered.replace(keys.has(".") ? /[^\d.]/g : /\D/g, "").split(".");
  const decimals = rest.join("").slice(0, fraction.length);
  return decimals === "" ? sign + whole : `${sign}${whole}.${decimals}`;
}

function toNumber(context: CallContext, input: string, text: string): Numeric | null {
  if (text === "") return null;
  const template = parseNumberTemplate(text);
  const read = numeric.parse(literalOf(coveredText(input, template), template), context) as Decimal;
  const value = numeric.modifier!.apply(
    read,
    (template.whole.length + read.scale << 16 | read.scale) + 4,
    true,
  ) as Decimal;
  if (!template.keys.has("V")) return value;
  const scale = 16 + (context.version >= 16 ? template.shift : 0);
  return value.multiply(new Decimal(1, template.shift).round(scale));
}

export function defineNumberFormatting(library: Library): void {
  library.contextual("to_char(numeric, text) -> text", formatNumber);
  for (const type of ["int4", "int8"]) {
    library.contextual(
      `to_char(${type}, text) -> text`,
      (context, value, text) => formatNumber(context, new Decimal(value), text),
    );
  }
  for (const [type, digits] of Object.entries({ float4: 6, float8: 15 })) {
    library.contextual(
      `to_char(${type}, text) -> text`,
      (context, value: number, text) =>
        formatNumber(context, Decimal.parse(value.toExponential(100)) ?? value, text, digits),
    );
  }
  library.contextual("to_number(text, text) -> numeric", toNumber);
}

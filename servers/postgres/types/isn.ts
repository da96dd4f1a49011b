/**
 * The types of the extension `isn` (PostgreSQL 15, appendix F.21). A value is the 13 digits of its EAN, and `!`
 * if it was entered with a wrong check digit.
 */
import { SqlError } from "../sql_error.ts";
import { identity } from "./identity.ts";
import { compareText } from "./text.ts";
import type { Type } from "./type.ts";

type Kind = "EAN13" | "ISBN" | "ISMN" | "ISSN" | "UPC";

/** The forms with fewer than 13 digits: the pattern, and the digits before and after the first group. */
const SHORT_FORMS: [Kind, RegExp, prefix: string, suffix: string][] = [
  ["ISBN", /^(\d{9})[\dX?]$/, "978", ""],
  ["ISMN", /^M(\d{8})[\d?]$/, "9790", ""],
  ["ISSN", /^(\d{7})[\dX?]$/, "977", "00"],
  ["UPC", /^(\d{11})[\d?]$/, "0", ""],
  ["EAN13", /^(\d{12})[\d?]$/, "", ""],
];
/** The first number of each range of publishers; its length is that of all numbers up to the next. */
const PUBLISHERS: Record<string, string> = {
  9780: "00 200 7000 85000 900000 9500000",
  9781: "00 100 4000 55000 869800 9990000",
  9782: "00 200 35000 400 7000 84000 900000 9500000",
  9783: "00 030 0340 03700 04 200 7000 85000 900000 9500000 95400 9700000 99000",
  9784: "00 200 7000 85000 900000 9500000",
  9787: "00 100 5000 80000 900000",
  9790: "000 1000 40000 700000 9000000",
};

function kindOf(ean: string): Kind {
  if (ean.startsWith("9790")) return "ISMN";
  return /^97[89]/.test(ean)
    ? "ISBN"
    : ean.startsWith("977")
    ? "ISSN"
    : ean[0] === "0"
    ? "UPC"
    : "EAN13";
}

function eanCheck(digits: string): string {
  const sum = [...digits].reduce((sum, digit, at) => sum + Number(digit) * (at % 2 ? 3 : 1), 0);
  return String((10 - sum % 10) % 10);
}

/** The check digit of the short forms of ISBN and ISSN. */
function weightedCheck(digits: string): string {
  const sum = [...digits].reduce(
    (sum, digit, at) => sum + Number(digit) * (digits.length + 1 - at),
    0,
  );
  return "0123456789X"[(11 - sum % 11) % 11]!;
}

function invalid(message: string): SqlError {
  return new SqlError("22P02", message);
}

function parse(input: string, wanted: Kind): string {
  const isMarked = input.endsWith("!");
  const text = input.replace(/[- ]|!$/g, "").toUpperCase();
  const form = SHORT_FORMS.find(([, pattern]) => pattern.test(text));
  if (!form) throw invalid(`invalid input syntax for ${wanted} number: "${input}"`);
  const [written, pattern, prefix, suffix] = form;
  const digits = pattern.exec(text)![1]!;
  const ean = prefix + digits + suffix;
  const kind = written === "EAN13" && wanted !== "EAN13" ? kindOf(ean) : written;
  if (kind !== wanted) throw invalid(`cannot cast ${kind} to ${wanted} for number: "${input}"`);
  const check = written === "ISBN" || written === "ISSN" ? weightedCheck(digits) : eanCheck(ean);
  const isUnknown = text.endsWith("?");
  if (!text.endsWith(check) && !isUnknown && !isMarked) {
    throw invalid(`invalid check digit for ${wanted} number: "${input}", should be ${check}`);
  }
  return ean + eanCheck(ean) + (isMarked && !isUnknown ? "!" : "");
}

/** The parts of an EAN before its check digit. */
function partsOf(ean: string): string[] {
  const rest = ean.slice(4, 12);
  const publisher = PUBLISHERS[ean.slice(0, 4)]?.split(" ").findLast((first) => first <= rest);
  if (publisher) {
    return [
      ean.slice(0, 3),
      ean[3]!,
      rest.slice(0, publisher.length),
      rest.slice(publisher.length),
    ];
  }
  return (ean.startsWith("977") ? /(...)(....)(...)(..)/ : /(...)(.{9})/).exec(ean)!.slice(1);
}

function format(ean: string, isShort: boolean): string {
  const parts = partsOf(ean);
  const mark = ean.slice(13);
  if (isShort && ean.startsWith("978")) {
    return [...parts.slice(1), weightedCheck(ean.slice(3, 12))].join("-") + mark;
  }
  switch (isShort && kindOf(ean)) {
    case "ISSN":
      return `${parts[1]}-${parts[2]}${weightedCheck(ean.slice(3, 10))}`;
    case "ISMN":
      return ["M", ...parts.slice(2), ean.slice(12)].join("-");
    case "UPC":
      return ean.slice(1, 13);
    default:
      return [...parts, ean.slice(12)].join("-");
  }
}

function numberType(name: string, oid: number): Type<string> {
  const kind = name.toUpperCase().replace(/(?<=^IS.N)13/, "") as Kind;
  return {
    ...identity(name, [oid, oid + 1], "U", 8),
    extension: "isn",
    parse: (input) => parse(input, kind),
    format: (ean) => format(ean, !name.endsWith("13")),
    compare: compareText,
  };
}

/** Casts an EAN to a narrower type, to which it must belong. */
export function narrowEan(ean: string, { name }: Type): string {
  const [kind, wanted] = [kindOf(ean), name.replace("13", "").toUpperCase()];
  if (kind === wanted) return ean;
  const source = kind === "EAN13" ? kind : `EAN13(${kind})`;
  throw invalid(`cannot cast ${source} to ${wanted} for number: "${ean.slice(0, 13)}"`);
}

/** `ean13`, and then the narrower types. */
export const ISN_TYPES: readonly Type<string>[] = [
  "ean13",
  "isbn13",
  "ismn13",
  "issn13",
  "isbn",
  "ismn",
  "issn",
  "upc",
]
  .map((name, i) => numberType(name, 16240 + 2 * i));

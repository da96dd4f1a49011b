/**
 * The formatting of text/template's `print`, `println` and `printf`, which are Go's `fmt`.
 *
 * JavaScript has one kind of number: a whole one passes for an integer, and every number for a
 * floating-point one where a verb asks for that. `%s` and `%v` write any value as templates do.
 */
import { printExponent, printFixed, printGeneral } from "../../_internal/float_text.ts";
import { formatDecimal, quote } from "../../_internal/go_text.ts";
import { toText } from "./_escape.ts";

const MAX_WIDTH = 1_000;
const MAX_PRECISION = 100;
const DIRECTIVE = /%([-+# 0]*)(\*|\d{1,9})?(?:\.(\*|\d{0,9}))?([a-zA-Z%])?/g;

/** Joins values, with a space between two of which neither is text. */
export function print(...values: unknown[]): string {
  let text = "";
  for (let index = 0; index < values.length; index++) {
    const isApart = index > 0 && typeof values[index] !== "string" &&
      typeof values[index - 1] !== "string";
    text += (isApart ? " " : "") + toText(values[index]);
  }
  return text;
}

/** Joins values with spaces, and ends the line. */
export function println(...values: unknown[]): string {
  return values.map(toText).join(" ") + "\n";
}

interface Flags {
  alignsLeft: boolean;
  showsSign: boolean;
  showsBase: boolean;
  addsSpace: boolean;
  padsWithZeros: boolean;
  precision: number | undefined;
}

/** Writes values into a format. Mismatches are reported in the output, as in Go. */
export function printf(format: unknown, ...args: unknown[]): string {
  let next = 0;
  const takeSize = (given: string | undefined, max: number): number | undefined => {
    if (given === undefined) return undefined;
    const size = given === "*" ? Number(args[next++]) : Number(given);
    return Math.min(Number.isSafeInteger(size) ? size : 0, max);
  };
  const text = toText(format).replace(
    DIRECTIVE,
    (_, given: string, width?: string, precise?: string, verb?: string) => {
      if (verb === undefined) return "%!(NOVERB)";
      if (verb === "%") return "%";
      const size = takeSize(width, MAX_WIDTH) ?? 0;
      const precision = takeSize(precise, MAX_PRECISION);
      if (next >= args.length) return `%!${verb}(MISSING)`;
      const flags: Flags = {
        alignsLeft: given.includes("-") || size < 0,
        showsSign: given.includes("+"),
        showsBase: given.includes("#"),
        addsSpace: given.includes(" "),
        padsWithZeros: given.includes("0"),
        precision,
      };
      return pad(formatOne(verb, args[next++], flags), Math.abs(size), flags, verb);
    },
  );
  if (next >= args.length) return text;
  return `${text}%!(EXTRA ${args.slice(next).map(describe).join(", ")})`;
}

function pad(text: string, width: number, flags: Flags, verb: string): string {
  if (flags.alignsLeft) return text.padEnd(width);
  const isNumber = /^[+ -]?(?:0[xXbo])?[\da-fA-F]/.test(text) && !"sqvtcT".includes(verb);
  if (!flags.padsWithZeros || (!isNumber && verb !== "s" && verb !== "v")) {
    return text.padStart(width);
  }
  const sign = isNumber ? /^[+ -]?(?:0[xXbo])?/.exec(text)![0] : "";
  return sign + text.slice(sign.length).padStart(width - sign.length, "0");
}

function isInteger(value: unknown): value is number | bigint {
  return typeof value === "bigint" || Number.isInteger(value);
}

/** A value with its type, for the places where it does not fit. */
function describe(value: unknown): string {
  if (value === null || value === undefined) return "<nil>";
  if (typeof value === "string") return `string=${value}`;
  if (typeof value === "boolean") return `bool=${value}`;
  if (isInteger(value)) return `int=${value}`;
  return `${typeof value === "number" ? "float64" : typeof value}=${toText(value)}`;
}

function formatOne(verb: string, value: unknown, flags: Flags): string {
  const { precision } = flags;
  const isNumber = typeof value === "number" || typeof value === "bigint";
  switch (verb) {
    case "v":
    case "s": {
      const text = toText(value);
      if (isNumber) return signed(text, value, flags);
      return precision === undefined ? text : [...text].slice(0, precision).join("");
    }
    case "t":
      if (typeof value === "boolean") return String(value);
      break;
    case "T":
      return value === null || value === undefined ? "<nil>" : describe(value).split("=")[0]!;
    case "q":
      if (isInteger(value)) return `'${String.fromCodePoint(Number(value))}'`;
      return quote(toText(value));
    case "c":
      if (isInteger(value)) return String.fromCodePoint(Number(value));
      break;
    case "U":
      if (isInteger(value)) return `U+${value.toString(16).toUpperCase().padStart(4, "0")}`;
      break;
    case "x":
    case "X":
      if (typeof value === "string") return cased(hex(value, flags), verb);
      if (isInteger(value)) return cased(integer(value, 16, flags), verb);
      break;
    case "d":
      if (isInteger(value)) return integer(value, 10, flags);
      break;
    case "b":
    case "o":
      if (isInteger(value)) return integer(value, verb === "b" ? 2 : 8, flags);
      break;
    case "O":
      if (isInteger(value)) return `0o${integer(value, 8, flags)}`;
      break;
    case "e":
    case "E":
    case "f":
    case "F":
    case "g":
    case "G":
      if (isNumber) {
        const number = Number(value);
        return cased(signed(float(verb.toLowerCase(), number, precision), number, flags), verb);
      }
      break;
  }
  return `%!${verb}(${describe(value)})`;
}

function cased(text: string, verb: string): string {
  return verb === verb.toLowerCase() ? text : text.toUpperCase();
}

function signed(text: string, value: number | bigint, { showsSign, addsSpace }: Flags): string {
  if (value < 0 || text.startsWith("-")) return text;
  return showsSign ? `+${text}` : addsSpace ? ` ${text}` : text;
}

const PREFIXES: Readonly<Record<number, string>> = { 2: "0b", 8: "0", 16: "0x" };

function integer(value: number | bigint, base: number, flags: Flags): string {
  const digits = (value < 0 ? -value : value).toString(base).padStart(flags.precision ?? 0, "0");
  const prefix = flags.showsBase ? PREFIXES[base] ?? "" : "";
  return signed((value < 0 ? "-" : "") + prefix + digits, value, flags);
}

function hex(text: string, { precision, showsBase, addsSpace }: Flags): string {
  const bytes = new TextEncoder().encode(text).subarray(0, precision);
  const pairs = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0"));
  if (addsSpace) return pairs.map((pair) => (showsBase ? "0x" : "") + pair).join(" ");
  return (showsBase && pairs.length > 0 ? "0x" : "") + pairs.join("");
}

function float(verb: string, value: number, precision: number | undefined): string {
  if (!Number.isFinite(value)) return formatDecimal(value);
  if (verb === "f") return printFixed(value, precision ?? 6);
  if (verb === "e") return printExponent(value, precision ?? 6);
  if (precision !== undefined) return printGeneral(value, precision);
  const size = Math.abs(value);
  return size === 0 || size >= 1e-4 && size < 1e21 ? formatDecimal(value) : printExponent(value);
}

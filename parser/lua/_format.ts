/** `string.format`, and the escaping of long strings. */
import { printExponent, printFixed, printGeneral } from "../../_internal/float_text.ts";
import { checkInteger, checkNumber, checkText, toInteger } from "./_arguments.ts";
import { raise } from "./_errors.ts";
import type { Machine } from "./_machine.ts";
import { nonFiniteText } from "./_number.ts";

const QUOTED: Record<string, string> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\\n",
  "\r": "\\r",
  "\0": "\\000",
};

/** Bytes of a long string that are converted at a time. */
export const PIECE_BYTES = 4_096;

/** `replace()` a piece at a time: the work is counted, and V8 never has to list millions of matches. */
export function replaceBytes(
  machine: Machine,
  text: string,
  bytes: RegExp,
  replace: (found: string) => string,
): string {
  let result = "";
  for (let at = 0; at < text.length; at += PIECE_BYTES) {
    const piece = text.slice(at, at + PIECE_BYTES);
    result += piece.replace(bytes, replace);
    machine.spend(piece.length >> 2);
  }
  return result;
}

/** A conversion such as `%-5.2f`. */
interface Directive {
  flags: string;
  width: number;
  precision: number | undefined;
  kind: string;
  /** The position behind it. */
  end: number;
}

/** Formats the arguments by the first of them. */
export function format(machine: Machine, args: unknown[]): string {
  const pattern = checkText(args[0], 1, "format");
  let result = "";
  let from = 0;
  let used = 1;
  for (let at = pattern.indexOf("%"); at >= 0; at = pattern.indexOf("%", from)) {
    result += pattern.slice(from, at);
    machine.spend(1);
    if (pattern[at + 1] === "%") {
      result += "%";
      from = at + 2;
      continue;
    }
    if (++used > args.length) raise(`bad argument #${used} to 'format' (no value)`);
    const directive = readDirective(pattern, at + 1);
    result += pad(convert(machine, directive, args[used - 1], used), directive);
    from = directive.end;
  }
  machine.allocate(result.length);
  return result + pattern.slice(from);
}

function isFlag(char: string | undefined): boolean {
  return char === "-" || char === "0" || char === "+" || char === " " || char === "#";
}

function readDirective(pattern: string, start: number): Directive {
  let at = start;
  const readNumber = (): number => {
    for (let value = 0, digits = 0;; digits++, at++) {
      const digit = pattern.charCodeAt(at) - 48;
      if (!(digit >= 0 && digit <= 9)) return value;
      if (digits === 2) raise("invalid format (width or precision too long)");
      value = value * 10 + digit;
    }
  };
  while (isFlag(pattern[at])) at++;
  if (at - start > 5) raise("invalid format (repeated flags)");
  const flags = pattern.slice(start, at);
  const width = readNumber();
  let precision: number | undefined;
  if (pattern[at] === ".") {
    at++;
    precision = readNumber();
  }
  return { flags, width, precision, kind: pattern[at] ?? "", end: at + 1 };
}

function convert(machine: Machine, directive: Directive, value: unknown, at: number): string {
  const { kind, flags, precision } = directive;
  switch (kind) {
    case "s":
      return checkText(value, at, "format").slice(0, precision);
    case "d":
    case "i": {
      const integer = checkInteger(value, at, "format");
      const digits = digitsOf(Math.abs(integer), 10, precision);
      return integer < 0 ? `-${digits}` : signed(digits, flags);
    }
    case "u":
    case "o":
    case "x":
    case "X": {
      const number = checkNumber(value, at, "format");
      return unsigned(
        directive,
        number >= 2 ** 64 ? 0 : number >= 2 ** 63 ? number : toInteger(number),
      );
    }
    case "e":
    case "E":
    case "f":
    case "g":
    case "G":
      return signed(floating(directive, checkNumber(value, at, "format")), flags);
    case "c":
      return String.fromCharCode(checkInteger(value, at, "format") & 255);
    case "q": {
      const text = checkText(value, at, "format");
      return `"${replaceBytes(machine, text, /["\\\n\r\0]/g, (char) => QUOTED[char]!)}"`;
    }
  }
  raise(`invalid option '%${kind}' to 'format'`);
}

/** The digits of an integer, taken as unsigned with 64 bits. */
function digitsOf(value: number, base: number, precision: number | undefined): string {
  if (precision === 0 && value === 0) return "";
  const digits = value >= 0 && value <= Number.MAX_SAFE_INTEGER
    ? value.toString(base)
    : BigInt.asUintN(64, BigInt(value)).toString(base);
  return precision === undefined ? digits : digits.padStart(precision, "0");
}

function unsigned({ kind, flags, precision }: Directive, value: number): string {
  const base = kind === "o" ? 8 : kind === "u" ? 10 : 16;
  let text = digitsOf(value, base, precision);
  if (value !== 0 && flags.includes("#")) {
    text = (base === 8 ? "0" : base === 16 ? "0x" : "") + text;
  }
  return kind === "X" ? text.toUpperCase() : text;
}

function floating({ kind, flags, precision = 6 }: Directive, value: number): string {
  let text = !Number.isFinite(value)
    ? nonFiniteText(value)
    : kind === "f"
    ? printFixed(value, precision)
    : kind === "e" || kind === "E"
    ? printExponent(value, precision)
    : printGeneral(value, precision, flags.includes("#"));
  const needsPoint = flags.includes("#") && !text.includes(".");
  if (needsPoint) text = text.replace(/\d+/, "$&.");
  return kind === "E" || kind === "G" ? text.toUpperCase() : text;
}

function signed(text: string, flags: string): string {
  if (flags === "" || text.startsWith("-")) return text;
  return flags.includes("+") ? `+${text}` : flags.includes(" ") ? ` ${text}` : text;
}

function pad(text: string, { flags, width, kind, precision }: Directive): string {
  if (text.length >= width) return text;
  if (flags.includes("-")) return text.padEnd(width);
  const zeros = flags.includes("0") &&
    ("diuoxX".includes(kind) ? precision === undefined : "eEfgG".includes(kind) && /\d/.test(text));
  if (!zeros) return text.padStart(width);
  const head = /^(?:0[xX]|[-+ ])/.exec(text)?.[0] ?? "";
  return head + text.slice(head.length).padStart(width - head.length, "0");
}

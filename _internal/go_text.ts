/** Numbers, durations and strings as Prometheus reads and writes them. */
import { isUtf8 } from "node:buffer";
import { parseDuration } from "./cli/units.ts";

/** A byte that is not UTF-8 is kept as half of a surrogate pair, this much above its value. */
const STRAY_BYTE = 0xdc00;

function nonFinite(value: number): string {
  return value > 0 ? "+Inf" : value < 0 ? "-Inf" : "NaN";
}

/** The shortest exact decimal without an exponent: Go's format `f`. */
export function formatDecimal(value: number): string {
  if (!Number.isFinite(value)) return nonFinite(value);
  if (Object.is(value, -0)) return "-0";
  const text = String(value), e = text.indexOf("e");
  if (e < 0) return text;
  const exponent = Number(text.slice(e + 1)), digits = text.slice(0, e).replace(/[-.]/g, "");
  return (value < 0 ? "-" : "") +
    (exponent < 0 ? `0.${"0".repeat(-exponent - 1)}${digits}` : digits.padEnd(exponent + 1, "0"));
}

/** Go's format `g`, which uses an exponent below 1e-4 and from a million on. */
export function formatGeneral(value: number): string {
  const size = Math.abs(value);
  if (!Number.isFinite(value) || size === 0 || (size >= 1e-4 && size < 1e6)) {
    return formatDecimal(value);
  }
  return value.toExponential().replace(/(?<=e[+-])\d$/, "0$&");
}

const FLOAT = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;

/** Reads a decimal number, `Inf` or `NaN`. */
export function parseFloat64(text: string): number | undefined {
  if (FLOAT.test(text)) return Number(text);
  if (/^[+-]?inf(?:inity)?$/i.test(text)) return text[0] === "-" ? -Infinity : Infinity;
  return /^nan$/i.test(text) ? NaN : undefined;
}

const DAY_MS = 86_400_000;
const UNITS: readonly (readonly [name: string, ms: number])[] = [
  ["y", 365 * DAY_MS],
  ["w", 7 * DAY_MS],
  ["d", DAY_MS],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1000],
  ["ms", 1],
];
const DURATION = new RegExp(`^${UNITS.map(([name]) => `(?:\\d+${name})?`).join("")}$`);
/** The longest duration that Go can hold, about 292 years. */
export const MAX_DURATION_MS = 2 ** 63 / 1e6;

/**
 * Reads a duration as milliseconds. Prometheus takes only whole numbers, from the largest unit
 * down.
 */
export function parsePrometheusDuration(text: string): number | undefined {
  const totalMs = text === "0" || DURATION.test(text) ? parseDuration(text) : undefined;
  return totalMs !== undefined && totalMs <= MAX_DURATION_MS ? totalMs : undefined;
}

/** Writes milliseconds as a duration. Years and weeks are used only if nothing remains. */
export function formatDuration(durationMs: number): string {
  let text = "", rest = Math.round(Math.abs(durationMs));
  for (const [name, ms] of UNITS) {
    if (rest < ms || (ms > DAY_MS && rest % ms !== 0)) continue;
    text += `${Math.floor(rest / ms)}${name}`;
    rest %= ms;
  }
  return text === "" ? "0s" : durationMs < 0 ? `-${text}` : text;
}

const ESCAPED = '\x07\b\f\n\r\t\v\\"', ESCAPES = 'abfnrtv\\"';

/** A string in double quotes, with Go's escapes. */
export function quote(text: string): string {
  const escaped = text.replace(/["\\\p{C}\p{Zl}\p{Zp}]/gu, (char) => {
    if (ESCAPED.includes(char)) return `\\${ESCAPES[ESCAPED.indexOf(char)]}`;
    const code = char.codePointAt(0)!;
    if (code >> 7 === (STRAY_BYTE >> 7) + 1) return `\\x${(code - STRAY_BYTE).toString(16)}`;
    const [letter, width] = code < 0x80 ? ["x", 2] : code < 0x1_0000 ? ["u", 4] : ["U", 8];
    return `\\${letter}${code.toString(16).padStart(width, "0")}`;
  });
  return `"${escaped}"`;
}

const ESCAPE = /((?:\\x[\da-fA-F]{2}|\\[0-3][0-7]{2})+)|\\(u[\da-fA-F]{4}|U[\da-fA-F]{8}|[^])/g;

/** Reads a string in any of the three kinds of quotes. `fail` gets the reason for a bad escape. */
export function unquote(quoted: string, fail: (reason: string) => never): string {
  const body = quoted.slice(1, -1);
  if (quoted[0] === "`") return body;
  return body.replace(ESCAPE, (_, bytes: string | undefined, escape: string) => {
    if (bytes !== undefined) {
      const codes = bytes.split("\\").slice(1);
      const values = Uint8Array.from(
        codes,
        (code) => Number(code[0] === "x" ? `0${code}` : `0o${code}`),
      );
      if (isUtf8(values)) return new TextDecoder("utf-8", { ignoreBOM: true }).decode(values);
      return Array.from(
        values,
        (byte) => String.fromCharCode(byte < 0x80 ? byte : STRAY_BYTE + byte),
      ).join("");
    }
    if (escape.length > 1) {
      const code = parseInt(escape.slice(1), 16);
      const isValid = code <= 0x10_ffff && (code < 0xd800 || code > 0xdfff);
      return isValid
        ? String.fromCodePoint(code)
        : fail("escape sequence is an invalid Unicode code point");
    }
    if (escape === quoted[0]) return escape;
    if (escape !== '"' && ESCAPES.includes(escape)) return ESCAPED[ESCAPES.indexOf(escape)]!;
    const code = escape.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
    return fail(`unknown escape sequence U+${code} '${escape}'`);
  });
}

/** Orders strings as their UTF-8 bytes, which `<` does not for characters beyond U+FFFF. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  const length = Math.min(a.length, b.length);
  let i = 0;
  while (i < length && a.charCodeAt(i) === b.charCodeAt(i)) i++;
  return i === length ? a.length - b.length : a.codePointAt(i)! - b.codePointAt(i)!;
}

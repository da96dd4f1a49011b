/** Text that keeps any bytes: a byte that is not UTF-8 becomes half of a surrogate pair, as in PEP 383. */
import { Buffer, isUtf8 } from "node:buffer";
import { Failure } from "./errors.ts";

const ESCAPE_BASE = 0xdc00;
const MAX_SEQUENCE_BYTES = 4;

export function decode(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (isUtf8(buffer)) return buffer.toString();

  return buffer.toString("latin1").replace(/[\x80-\xff][\x80-\xbf]{0,3}/g, (run) => {
    for (let length = Math.min(run.length, MAX_SEQUENCE_BYTES); length > 1; length--) {
      const head = Buffer.from(run.slice(0, length), "latin1");
      if (isUtf8(head)) return head.toString() + escapeBytes(run.slice(length));
    }
    return escapeBytes(run);
  });
}

export function encode(text: string): Uint8Array<ArrayBuffer> {
  if (!/[\udc80-\udcff]/u.test(text)) return Buffer.from(text);

  // The escapes are at the odd places.
  const pieces = text.split(/([\udc80-\udcff])/u).map((piece, at) =>
    at % 2 === 0 ? Buffer.from(piece) : Uint8Array.of(piece.charCodeAt(0) - ESCAPE_BASE)
  );
  return Buffer.concat(pieces);
}

/** Returns the character that encodes as one byte. */
export function characterOf(byte: number): string {
  return String.fromCharCode(byte < 0x80 ? byte : ESCAPE_BASE + (byte & 0xff));
}

function escapeBytes(latin1: string): string {
  return [...latin1].map((byte) => characterOf(byte.charCodeAt(0))).join("");
}

const CONTROLS: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  e: "\x1b",
  E: "\x1b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
};
const ESCAPES = {
  /** `echo -e` and `%b` */
  echo: /\\(?:0(?<octal>[0-7]{0,3})|x(?<hex>[\da-fA-F]{1,2})|u(?<unit>[\da-fA-F]{4})|[^])/g,
  /** `$'…'`, `printf` and `tr` */
  c: /\\(?:(?<octal>[0-7]{1,3})|x(?<hex>[\da-fA-F]{1,2})|u(?<unit>[\da-fA-F]{4})|[^])/g,
};

/** Replaces escapes such as `\n` and `\033`. */
export function unescape(text: string, dialect: keyof typeof ESCAPES): string {
  const replaced = text.replace(ESCAPES[dialect], (written, octal, hex, unit) => {
    if (unit !== undefined) return String.fromCharCode(parseInt(unit, 16));
    if (hex !== undefined) return characterOf(parseInt(hex, 16));
    if (octal !== undefined) return characterOf(parseInt(`0${octal}`, 8));
    const isQuote = dialect === "c" && "'\"".includes(written[1]!);
    return isQuote ? written[1]! : CONTROLS[written[1]!] ?? written;
  });
  // Escaped bytes may add up to a character.
  return decode(encode(replaced));
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1e3, m: 6e4, h: 36e5, d: 864e5 };

/** Reads an operand of `sleep` or `timeout`. */
export function durationMs(text: string): number {
  if (/^inf(?:inity)?$/.test(text)) return Infinity;
  const { count, unit } = /^(?<count>\d+\.?\d*|\.\d+)(?<unit>[smhd])?$/.exec(text)?.groups ?? {};
  if (count === undefined) throw new Failure(`invalid time interval '${text}'`);
  return Number(count) * UNIT_MS[unit ?? "s"]!;
}

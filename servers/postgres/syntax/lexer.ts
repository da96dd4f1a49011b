// PostgreSQL 15, section 4.1.
import { Buffer } from "node:buffer";
import { SqlError } from "../sql_error.ts";
import { LATEST_VERSION } from "../versions.ts";

export interface Token {
  readonly kind:
    | "word"
    | "quoted"
    | "string"
    | "bits"
    | "number"
    | "param"
    | "operator"
    | "punctuation"
    | "end";
  /** A word in lower case, or the content of a quoted token. */
  readonly text: string;
  readonly start: number;
  readonly end: number;
  /** A name as it was written, if `text` is only its start. */
  readonly uncut?: string;
}

export const MAX_NAME_BYTES = 63;
const BLANK = /[ \t\n\r\f]+|--[^\n\r]*/y;
/** Most tokens are words in ASCII that are neither too long nor the prefix of a string. */
const PLAIN_WORD = /[A-Za-z_][\w$]{0,62}(?![\w$'&\x80-\uffff])/y;
const PLAIN_QUOTED_NAME = /"[ !#-~]{1,63}"(?!")/y;
const WORD = /[A-Za-z_\x80-\uffff][\w$\x80-\uffff]*/y;
const NUMBER = /(?:\d+(?:\.(?!\.)\d*)?|\.\d+)(?:[eE][+-]?\d+)?/y;
/** Since version 16, digits may be grouped by underscores, and integers may have another base. */
const DIGITS = String.raw`\d(?:_?\d)*`;
const GROUPED_NUMBER = new RegExp(
  String.raw`0x(?:_?[\da-f])+|0o(?:_?[0-7])+|0b(?:_?[01])+|` +
    String.raw`(?:${DIGITS}(?:\.(?!\.)(?:${DIGITS})?)?|\.${DIGITS})(?:e[+-]?${DIGITS})?`,
  "iy",
);
const BASE_NAMES: Record<string, string> = { b: "binary", o: "octal", x: "hexadecimal" };
const EXPONENT_SIGN = /e[+-]/iy;
const PARAM = /\$\d+/y;
const DOLLAR_TAG = /\$(?:[A-Za-z_\x80-\uffff][\w\x80-\uffff]*)?\$/y;
const OPERATOR = /(?:(?!--|\/\*)[-+*/<>=~!@#%^&|`?]){1,63}/y;
const PUNCTUATION = /::|:=|\.\.|[^]/y;
const OPENING_QUOTE = /[eEbBxXnN]?'|[uU]&['"]|"/y;
const CONTINUATION = /[ \t\f]*(?:--[^\n\r]*)?[\n\r](?:\s|--[^\n\r]*[\n\r])*'/y;
const UESCAPE = /\s*uescape\s*'[^\s\da-f+'"]'/iy;
const ESCAPE =
  /((?:\\[0-7]{1,3}|\\x[\da-fA-F]{1,2})+)|\\u([\da-fA-F]{4})|\\U([\da-fA-F]{8})|\\([^])/g;
const CONTROLS: Record<string, string> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t" };
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Decodes text from a client, refusing malformed UTF-8 and NUL. */
export function decodeText(bytes: Uint8Array): string {
  const message = 'invalid byte sequence for encoding "UTF8"';
  // That of `Buffer` is a loop in JavaScript on Deno.
  if (Uint8Array.prototype.includes.call(bytes, 0)) throw new SqlError("22021", `${message}: 0x00`);
  try {
    return utf8.decode(bytes);
  } catch {
    throw new SqlError("22021", message);
  }
}

/** Cuts a name to the length that PostgreSQL keeps. */
export function truncateName(name: string): string {
  if (name.length * 3 <= MAX_NAME_BYTES || Buffer.byteLength(name) <= MAX_NAME_BYTES) return name;
  return name.slice(0, new TextEncoder().encodeInto(name, new Uint8Array(MAX_NAME_BYTES)).read);
}

function nameToken(kind: "word" | "quoted", name: string, start: number, end: number): Token {
  const text = truncateName(name);
  return text === name ? { kind, text, start, end } : { kind, text, start, end, uncut: name };
}

function match(pattern: RegExp, source: string, at: number): string | undefined {
  pattern.lastIndex = at;
  return pattern.test(source) ? source.slice(at, pattern.lastIndex) : undefined;
}

function lexicalError(message: string, near: string, start: number): SqlError {
  return new SqlError("42601", `${message} at or near "${near}"`, { position: start + 1 });
}

function skipComment(source: string, start: number): number {
  for (let at = start, depth = 0; at < source.length;) {
    const step = source.startsWith("/*", at) ? 1 : source.startsWith("*/", at) ? -1 : 0;
    at += step === 0 ? 1 : 2;
    if ((depth += step) === 0) return at;
  }
  throw lexicalError("unterminated /* comment", source.slice(start), start);
}

function codePoint(hex: string | undefined, position: number): string {
  if (hex === undefined) throw new SqlError("42601", "invalid Unicode escape", { position });
  const code = parseInt(hex, 16);
  if (code > 0 && code <= 0x10ffff) return String.fromCodePoint(code);
  throw new SqlError("42601", "invalid Unicode escape value", { position });
}

/** Decodes a run of octal and hexadecimal escapes such as `\303\xa9`. */
export function decodeByteEscapes(run: string): string {
  return decodeText(
    Buffer.from(
      run.split("\\").slice(1).map((one) =>
        one[0] === "x" ? parseInt(one.slice(1), 16) : parseInt(one, 8)
      ),
    ),
  );
}

const COPY_ESCAPE = /((?:\\[0-7]{1,3}|\\x[\da-fA-F]{1,2})+)|\\([^])/g;

/** Decodes a field in the text format of COPY. */
export function unescapeCopyText(text: string): string {
  return text.replace(COPY_ESCAPE, (_, bytes, other) => {
    if (bytes) return decodeByteEscapes(bytes);
    return other === "v" ? "\v" : CONTROLS[other] ?? other;
  });
}

function unescapeBackslashes(text: string, position: number): string {
  return text.replace(ESCAPE, (_, bytes, short, long, other) => {
    if (bytes) return decodeByteEscapes(bytes);
    return other && !/u/i.test(other)
      ? CONTROLS[other] ?? other
      : codePoint(short ?? long, position);
  });
}

function unescapeUnicode(text: string, escape: string, position: number): string {
  const mark = RegExp.escape(escape);
  const pattern = new RegExp(`${mark}(${mark}|[\\da-fA-F]{4}|\\+[\\da-fA-F]{6})?`, "g");
  return text.replace(pattern, (_, code) => code === escape ? escape : codePoint(code, position));
}

function scanQuoted(source: string, start: number, opening: string): [string, number] {
  const quote = opening.at(-1)!;
  let text = "";
  for (let from = start + opening.length, at = from; at < source.length; at++) {
    if (source[at] === "\\" && opening === "e'") at++;
    else if (source[at] === quote) {
      const doubled = source[at + 1] === quote;
      text += source.slice(from, doubled ? at + 1 : at);
      const gap = doubled ? quote : quote === "'" && match(CONTINUATION, source, at + 1);
      if (!gap) return [text, at + 1];
      at += gap.length;
      from = at + 1;
    }
  }
  throw lexicalError(
    `unterminated quoted ${quote === "'" ? "string" : "identifier"}`,
    source.slice(start),
    start,
  );
}

function readQuoted(source: string, start: number, opening: string): Token {
  let [text, end] = scanQuoted(source, start, opening);
  if (opening === "b'" || opening === "x'") {
    return { kind: "bits", text: opening[0] + text, start, end };
  }
  if (opening === "e'") text = unescapeBackslashes(text, start + 1);
  if (opening[0] === "u") {
    const clause = match(UESCAPE, source, end) ?? "";
    end += clause.length;
    text = unescapeUnicode(text, clause.at(-2) ?? "\\", start + 1);
  }
  if (!text.isWellFormed()) {
    throw new SqlError("42601", "invalid Unicode surrogate pair", { position: start + 1 });
  }
  if (opening.endsWith("'")) return { kind: "string", text, start, end };
  if (text === "") throw lexicalError("zero-length delimited identifier", '""', start);
  return nameToken("quoted", text, start, end);
}

/** Its text is in decimal digits, without underscores. */
function readNumber(source: string, start: number, raw: string, version: number): Token {
  const end = start + raw.length;
  const junk = match(WORD, source, end);
  if (junk) {
    const base = version >= 16 && raw === "0" && BASE_NAMES[junk.toLowerCase().replace(/_$/, "")];
    const problem = base ? `invalid ${base} integer` : "trailing junk after numeric literal";
    throw lexicalError(problem, raw + (match(EXPONENT_SIGN, source, end) ?? junk), start);
  }
  const digits = version >= 16 ? raw.replaceAll("_", "") : raw;
  const hasBase = version >= 16 && /^0[box]/i.test(digits);
  return { kind: "number", text: hasBase ? String(BigInt(digits)) : digits, start, end };
}

function readToken(source: string, start: number, version: number): Token {
  const token = (kind: Token["kind"], raw: string, text = raw) => ({
    kind,
    text,
    start,
    end: start + raw.length,
  });
  let raw;
  if ((raw = match(OPENING_QUOTE, source, start))) {
    return readQuoted(source, start, raw.toLowerCase());
  }
  if ((raw = match(WORD, source, start))) {
    const name = raw.replace(/[A-Z]+/g, (upper) => upper.toLowerCase());
    return nameToken("word", name, start, start + raw.length);
  }
  if ((raw = match(version >= 16 ? GROUPED_NUMBER : NUMBER, source, start))) {
    return readNumber(source, start, raw, version);
  }
  if ((raw = match(PARAM, source, start))) {
    const junk = match(WORD, source, start + raw.length);
    if (junk) throw lexicalError("trailing junk after parameter", raw + junk, start);
    if (version >= 18 && Number(raw.slice(1)) >= 2 ** 31) {
      throw lexicalError("parameter number too large", raw, start);
    }
    return token("param", raw, raw.slice(1));
  }
  if ((raw = match(DOLLAR_TAG, source, start))) {
    const close = source.indexOf(raw, start + raw.length);
    if (close < 0) {
      throw lexicalError("unterminated dollar-quoted string", source.slice(start), start);
    }
    return {
      kind: "string",
      text: source.slice(start + raw.length, close),
      start,
      end: close + raw.length,
    };
  }
  if ((raw = match(OPERATOR, source, start))) {
    if (!/[~!@#%^&|`?]/.test(raw)) raw = raw.replace(/(?<=.)[+-]+$/, "");
    return token(raw === "=>" ? "punctuation" : "operator", raw, raw === "!=" ? "<>" : raw);
  }
  return token("punctuation", match(PUNCTUATION, source, start)!);
}

/** A shortcut of `readToken()` for the commonest tokens, which tries one pattern at most. */
function readPlainToken(source: string, start: number): Token | undefined {
  const first = source[start]!;
  if (first === "(" || first === ")" || first === "," || first === ";") {
    return { kind: "punctuation", text: first, start, end: start + 1 };
  }

  const raw = match(first === '"' ? PLAIN_QUOTED_NAME : PLAIN_WORD, source, start);
  if (raw === undefined) return undefined;
  const end = start + raw.length;
  return first === '"'
    ? { kind: "quoted", text: raw.slice(1, -1), start, end }
    : { kind: "word", text: raw.toLowerCase(), start, end };
}

/** The tokens of `source`; the last has the kind `end`. */
export function tokenize(source: string, version = LATEST_VERSION): Token[] {
  const tokens: Token[] = [];
  for (let at = 0; at < source.length;) {
    const first = source[at];
    if (first === " " || first === "\n" || first === "\t" || first === "\r" || first === "\f") at++;
    else if (first === "-" && source[at + 1] === "-") at += match(BLANK, source, at)!.length;
    else if (first === "/" && source[at + 1] === "*") at = skipComment(source, at);
    else {
      const token = readPlainToken(source, at) ?? readToken(source, at, version);
      tokens.push(token);
      at = token.end;
    }
  }
  tokens.push({ kind: "end", text: "", start: source.length, end: source.length });
  return tokens;
}

/** Returns the SQL of a routine as the session's `standard_conforming_strings` reads it. */
export function withStandardStrings(
  source: string,
  session: { setting(name: string): string },
): string {
  const isPlain = !source.includes("\\") || session.setting("standard_conforming_strings") === "on";
  return isPlain ? source : markEscapeStrings(source, () => {});
}

/**
 * Marks as `E'…'` each plain string that has a backslash, which is how `standard_conforming_strings = off`
 * reads it. `found` gets the position of each, and the character after its first backslash.
 */
export function markEscapeStrings(
  source: string,
  found: (position: number, escaped: string) => void,
): string {
  let marked = "";
  for (let at = 0, end; at < source.length; at = end) {
    const blank = match(BLANK, source, at);
    if (blank) end = at + blank.length;
    else if (source.startsWith("/*", at)) end = skipComment(source, at);
    else if (source.slice(at, at + 3).toLowerCase() === "u&'") {
      throw new SqlError("0A000", "unsafe use of string constant with Unicode escapes", {
        detail: "A U&'…' string needs standard_conforming_strings = on.",
        position: at + 1,
      });
    } else if (source[at] !== "'") end = readToken(source, at, LATEST_VERSION).end;
    else {
      const [text, close] = scanQuoted(source, at, "e'");
      end = close;
      if (text.includes("\\")) {
        found(at + 1, text[text.indexOf("\\") + 1]!);
        marked += " E";
      }
    }
    marked += source.slice(at, end);
  }
  return marked;
}

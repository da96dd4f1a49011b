import { concat } from "@std/bytes";
import { Lexer, type TokenStream } from "../../parser/mod.ts";

/** Kinds of tokens in a `.proto` file and in text format. */
export type ProtoToken =
  | "comment"
  | "name"
  | "int"
  | "float"
  | "string"
  | ";"
  | ","
  | "."
  | "="
  | "{"
  | "}"
  | "["
  | "]"
  | "("
  | ")"
  | "<"
  | ">"
  | "-"
  | "+"
  | ":"
  | "/";

/** Tokens of one character. */
export const PROTO_PUNCTUATION = [
  ";",
  ",",
  ".",
  "=",
  "{",
  "}",
  "[",
  "]",
  "(",
  ")",
  "<",
  ">",
  "-",
  "+",
  ":",
  "/",
] as const;

/** A string literal with one kind of quotes. */
export function stringPattern(quote: string): string {
  return `${quote}([^${quote}\\\\\\n]|\\\\[^\\n])*${quote}`;
}

/** The rest of a line. */
export const LINE_PATTERN: string = "[^\\n]*";

let lexer: Lexer<ProtoToken> | undefined;

/** The lexer of `.proto` files, built on first use. */
export function protoLexer(): Lexer<ProtoToken> {
  return lexer ??= new Lexer<ProtoToken>([
    // A byte order mark counts as space only in front; elsewhere it is as good as invisible, and harmless.
    { name: "comment", pattern: "[ \\t\\r\\n\\f\\v\\uFEFF]+", skip: true },
    { name: "comment", pattern: `//${LINE_PATTERN}`, skip: true },
    {
      name: "comment",
      pattern: "/\\*([^*]|\\*+[^*/])*\\*+/",
      skip: true,
    },
    { name: "name", pattern: "[A-Za-z_][A-Za-z0-9_]*" },
    { name: "int", pattern: "0[xX][0-9a-fA-F]+|0[0-7]*|[1-9][0-9]*" },
    {
      name: "float",
      pattern: "([0-9]+\\.[0-9]*|\\.[0-9]+)([eE][+\\-]?[0-9]+)?|[0-9]+[eE][+\\-]?[0-9]+",
    },
    { name: "string", pattern: stringPattern('"') },
    { name: "string", pattern: stringPattern("'") },
    ...PROTO_PUNCTUATION.map((literal) => ({ name: literal, literal })),
  ]);
}

/** The value of an integer literal: decimal, octal or hexadecimal. */
export function parseIntLiteral(text: string): bigint {
  return BigInt(/^0[0-7]+$/.test(text) ? `0o${text.slice(1)}` : text);
}

const SIMPLE: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
  "\\": 92,
  "'": 39,
  '"': 34,
  "?": 63,
};

const ESCAPE =
  /\\(?:([abfnrtv\\'"?])|([0-7]{1,3})|[xX]([0-9a-fA-F]{1,2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8}))|\\|[^\\]+/g;
const encoder = new TextEncoder();

/**
 * The bytes of a string literal with its quotes, or what is wrong with it. Two escapes that are halves of one character are taken in
 * `.proto` files only: text format has `\U` for those.
 */
export function parseStringLiteral(text: string, surrogatePairs = true): Uint8Array | string {
  const inner = text.slice(1, -1);
  if (!inner.includes("\\")) return encoder.encode(inner);
  const bytes: number[] = [];
  let high = 0;
  for (const [part, simple, octal, hex, short, long] of inner.matchAll(ESCAPE)) {
    const code = short ?? long;
    if (high !== 0 && (short === undefined || (parseInt(short, 16) & 0xfc00) !== 0xdc00)) {
      return "an escape with half of a surrogate pair";
    }
    if (simple !== undefined) bytes.push(SIMPLE[simple]!);
    else if (octal !== undefined) {
      const value = parseInt(octal, 8);
      if (value > 255) return `the escape ${part} above 255`;
      bytes.push(value);
    } else if (hex !== undefined) bytes.push(parseInt(hex, 16));
    else if (code !== undefined) {
      const value = parseInt(code, 16);
      if (value > 0x10ffff) return `the escape ${part} above U+10FFFF`;
      if ((value & 0xfffffc00) === 0xd800 && surrogatePairs) {
        high = value;
        continue;
      }
      if ((value & 0xfffff800) === 0xd800 && high === 0) {
        return "an escape with half of a surrogate pair";
      }
      const point = high === 0 ? value : 0x10000 + ((high - 0xd800) << 10) + (value - 0xdc00);
      high = 0;
      bytes.push(...encoder.encode(String.fromCodePoint(point)));
    } else if (part === "\\") return "an escape that is not known";
    else for (const byte of encoder.encode(part)) bytes.push(byte);
  }
  return high !== 0 ? "an escape with half of a surrogate pair" : Uint8Array.from(bytes);
}

/** Reads one or more string literals in a row as one. Reports a mistake and returns undefined. */
export function acceptStrings(
  stream: TokenStream<ProtoToken>,
  surrogatePairs = true,
): Uint8Array | undefined {
  const parts: Uint8Array[] = [];
  while (stream.at("string")) {
    const bytes = parseStringLiteral(stream.text(), surrogatePairs);
    if (typeof bytes === "string") {
      stream.error(`Cannot read a string with ${bytes}`);
      return undefined;
    }
    parts.push(bytes);
    stream.advance();
  }
  if (parts.length === 0) {
    stream.unexpected("a string");
    return undefined;
  }
  return parts.length === 1 ? parts[0]! : concat(parts);
}

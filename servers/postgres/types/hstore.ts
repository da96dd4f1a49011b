/** The type of the extension `hstore` (PostgreSQL 15, appendix F.18). */
import { Buffer } from "node:buffer";
import { SqlError } from "../sql_error.ts";
import { binaryForm } from "./binary.ts";
import { identity } from "./identity.ts";
import { Scanner } from "./scanner.ts";
import { compareText, pieceOf, text } from "./text.ts";
import type { CallContext, Type } from "./type.ts";

/** Shorter keys come first. */
export type Hstore = ReadonlyMap<string, string | null>;
export type Pair = readonly [key: string, value: string | null];

/** Makes a value. The first of equal keys wins. */
export function hstoreOf(pairs: Iterable<Pair>): Hstore {
  const unique = new Map<string, string | null>();
  for (const [key, value] of pairs) if (!unique.has(key)) unique.set(key, value);
  const sized = Array.from(unique, (pair) => ({ pair, size: Buffer.byteLength(pair[0]) }));
  sized.sort((a, b) => a.size - b.size || compareText(a.pair[0], b.pair[0]));
  return new Map(sized.map(({ pair }) => pair));
}

function unexpected(scanner: Scanner, version: number): SqlError {
  const position = Buffer.byteLength(scanner.text.slice(0, scanner.at));
  const place = scanner.done ? undefined : `near "${scanner.next()}" at position ${position}`;
  if (version < 16) {
    return new SqlError("XX000", place ? `Syntax error ${place}` : "Unexpected end of string");
  }
  const problem = place ? `, ${place}` : ": unexpected end of string";
  return new SqlError("42601", `syntax error in hstore${problem}`);
}

/** Reads a quoted word, or a bare one up to `end` or a blank. A bare NULL is `null`. */
function scanWord(scanner: Scanner, end: "=" | ",", version: number): string | null {
  const isQuoted = scanner.skipSpace().accept('"');
  if (!isQuoted && (scanner.done || (end === "=" && scanner.peek() === "="))) {
    throw unexpected(scanner, version);
  }
  const plain = isQuoted ? /[^"\\]*/y : end === "=" ? /[^ \t\n\r\f=\\]*/y : /[^ \t\n\r\f,\\]*/y;
  let word = !isQuoted && scanner.accept(",") ? "," : "";
  while (true) {
    word += scanner.match(plain)![0];
    if (!scanner.accept("\\")) break;
    if (scanner.done) throw unexpected(scanner, version);
    word += scanner.next();
  }
  if (isQuoted && !scanner.accept('"')) throw unexpected(scanner, version);
  return end === "," && !isQuoted && /^null$/i.test(word) ? null : pieceOf(scanner.text, word);
}

function parseHstore(input: string, { version }: CallContext): Hstore {
  const pairs: Pair[] = [];
  for (const scanner = new Scanner(input); !scanner.skipSpace().done;) {
    const key = scanWord(scanner, "=", version)!;
    if (!scanner.skipSpace().accept("=") || !scanner.accept(">")) {
      throw unexpected(scanner, version);
    }
    pairs.push([key, scanWord(scanner, ",", version)]);
    if (!scanner.skipSpace().done && !scanner.accept(",")) throw unexpected(scanner, version);
  }
  return hstoreOf(pairs);
}

function formatHstore(value: Hstore): string {
  const quoted = (word: string | null) =>
    // floor-ignore: it quotes a word for hstore
    word === null ? "NULL" : `"${word.replace(/["\\]/g, "\\$&")}"`;
  return Array.from(value, (pair) => pair.map(quoted).join("=>")).join(", ");
}

/** PostgreSQL compares all keys and values as one text. */
function compareHstores(a: Hstore, b: Hstore): number {
  const joined = (value: Hstore) => [...value].flat().join("");
  return compareText(joined(a), joined(b)) || a.size - b.size ||
    compareText(formatHstore(a), formatHstore(b));
}

export const hstore: Type<Hstore> = {
  ...identity("hstore", [16216, 16217], "U", -1),
  extension: "hstore",
  parse: parseHstore,
  format: formatHstore,
  ...binaryForm<Hstore>((reader, context) => {
    const pairs: Pair[] = [];
    for (let count = reader.int(4); count > 0; count--) {
      const key = reader.value(text, context) as string | null;
      if (key === null) throw nullKey();
      pairs.push([key, reader.value(text, context) as string | null]);
    }
    return hstoreOf(pairs);
  }, (writer, value, context) => {
    writer.int(4, value.size);
    for (const word of [...value].flat()) writer.value(text, word, context);
  }),
  compare: compareHstores,
  hashKey: formatHstore,
};

export function nullKey(): SqlError {
  return new SqlError("22004", "null value not allowed for hstore key");
}

/** String functions (PostgreSQL 15, section 9.4). */
import { Buffer } from "node:buffer";
import { SqlError } from "../sql_error.ts";
import { quoteIdentifier, withQuoting } from "../syntax/quote.ts";
import { shaped } from "../types/array_literal.ts";
import { ASCII_CASING } from "../types/casing.ts";
import { casingOf, inputCollation, isCollatable } from "../types/collation.ts";
import { checkLength, invalidParameter, outOfRange, raise } from "../types/errors.ts";
import * as t from "../types/mod.ts";
import { charactersOf, checkRoom, PART_BYTES } from "../types/room.ts";
import { Scanner } from "../types/scanner.ts";
import {
  byteOfChar,
  characterCount,
  charOfByte,
  pieceOf,
  sliceCharacters,
  trimBlanks,
  truncateName,
} from "../types/text.ts";
import { findAll, type Fold, foldOf } from "./lenient_search.ts";
import { type Library, NULLABLE, STABLE, STABLE_NULLABLE } from "./library.ts";
import { formatTemplate, quoteLiteral } from "./quote.ts";
import type { CallSite, Implementation } from "./registry.ts";
import { CHARACTERS, defineSequence, joinText, trimmedRange, TRIMS } from "./sequence.ts";

/** The parts of a shorter text always have room. */
const LONG_TEXT = 65_536;

function concat(a: string, b: string): string {
  checkLength(a.length + b.length);
  return a + b;
}

function repeat(text: string, count: number): string {
  checkLength(text.length * count);
  return text.repeat(Math.max(count, 0));
}

/** The text cut to `length`, and the filling that it lacks. */
function padded(text: string, length: number, fill = " "): [string, string] {
  const missing = length - characterCount(text);
  if (missing <= 0 || fill === "") return [sliceCharacters(text, 0, Math.max(length, 0)), ""];
  return [
    text,
    sliceCharacters(repeat(fill, Math.ceil(missing / characterCount(fill))), 0, missing),
  ];
}

function occurrences(text: string, part: string): number {
  let count = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + part.length)) count++;
  return count;
}

function split(fold: Fold | undefined, text: string, delimiter: string): string[] {
  if (delimiter === "") return [text];
  if (fold) {
    const cuts = [[0, 0], ...findAll(fold, text, delimiter)];
    return cuts.map(([, end], i) => text.slice(end, cuts[i + 1]?.[0]));
  }
  if (text.length > LONG_TEXT) checkRoom(occurrences(text, delimiter) * PART_BYTES);
  return text.split(delimiter);
}

function position(fold: Fold | undefined, text: string, part: string): number {
  if (!fold || part === "") return CHARACTERS.position(text, part);
  const [match] = findAll(fold, text, part);
  return match ? characterCount(text.slice(0, match[0])) + 1 : 0;
}

function partAt(parts: string[], position: number): string {
  if (position === 0) throw invalidParameter("field position must not be zero");
  return parts.at(position > 0 ? position - 1 : position) ?? "";
}

function splitFields(
  fold: Fold | undefined,
  text: string | null,
  delimiter: string | null,
  nullText?: string | null,
): (string | null)[] {
  if (!text) return [];
  return (delimiter === null ? charactersOf(text) : split(fold, text, delimiter)).map((part) =>
    part === nullText ? null : part
  );
}

export function translate(text: string, from: string, to: string): string {
  const targets = [...to];
  const map = new Map(
    [...from].map((character, at) => [character, targets[at] ?? ""] as const).reverse(),
  );
  return charactersOf(text).map((character) => map.get(character) ?? character).join("");
}

function chr(code: number): string {
  if (code < 0) throw invalidParameter("character number must be positive");
  if (code === 0) throw new SqlError("54000", "null character not permitted");
  const problem = code > 0x10ffff ? "too large" : code >> 11 === 0x1b ? "not valid" : undefined;
  if (problem) throw new SqlError("54000", `requested character ${problem} for encoding: ${code}`);
  return String.fromCodePoint(code);
}

function unistr(text: string): string {
  const result = text.replace(
    /\\(\\|u?\p{AHex}{4}|\+\p{AHex}{6}|U\p{AHex}{8})?/gu,
    (_, escape?: string) => {
      if (escape === "\\") return escape;
      if (escape === undefined) {
        throw new SqlError("42601", "invalid Unicode escape", {
          hint: "Write 4 hex digits after \\ or \\u, 6 after \\+, or 8 after \\U.",
        });
      }
      const code = parseInt(escape.replace(/^[uU+]/, ""), 16);
      if (code > 0 && code <= 0x10ffff) return String.fromCodePoint(code);
      throw invalidParameter(
        `invalid Unicode code point: ${code.toString(16).toUpperCase().padStart(4, "0")}`,
      );
    },
  );
  return result.isWellFormed()
    ? result
    : raise(new SqlError("42601", "invalid Unicode surrogate pair"));
}

function normalize(text: string, form: string): string {
  if (!/^NFK?[CD]$/i.test(form)) throw invalidParameter(`invalid normalization form: ${form}`);
  return text.normalize(form.toUpperCase());
}

function parseIdentifier(text: string, strict: boolean): t.SqlArray {
  const scanner = new Scanner(text);
  const invalid = () => raise(invalidParameter(`string is not a valid identifier: "${text}"`));
  const names: string[] = [];
  do {
    const [word] =
      scanner.skipSpace().match(/(?!""(?!"))(?:"[^"]*")+|[a-zA-Z_\x80-\uffff][\w$\x80-\uffff]*/y) ??
        invalid();
    names.push(
      word[0] === '"' ? word.slice(1, -1).replaceAll('""', '"') : ASCII_CASING.lower(word),
    );
  } while (scanner.skipSpace().accept("."));
  return strict && !scanner.done ? invalid() : new t.SqlArray(names);
}

/** Functions that take values of any type and use their text. */
function defineFormatting(library: Library): void {
  const withTexts = (
    signature: string,
    code: (texts: (string | null)[], context: t.CallContext) => t.Value,
  ) =>
    library.generic(
      signature,
      ({ args, context }) => (...values) =>
        code(
          values.map((value, at) =>
            value === null ? null : (args[at] ?? args.at(-1)!).format(value, context)
          ),
          context,
        ),
      STABLE_NULLABLE,
    );
  const present = (texts: (string | null)[]) => texts.filter((text) => text !== null);
  withTexts("concat(...any) -> text", (texts) => joinText(present(texts)));
  withTexts(
    "concat_ws(text, ...any) -> text",
    ([separator, ...texts]) => separator === null ? null : joinText(present(texts), separator),
  );
  withTexts(
    "format(text [, ...any]) -> text",
    ([template, ...texts], context) =>
      template === null ? null : formatTemplate(template!, texts, context),
  );
  const asText = ({ args, context }: CallSite, at: number, value: t.Value) =>
    (library.registry.findCast(args[at]!, t.text)?.convert ?? args[at]!.format)(
      value,
      context,
    ) as string;
  library.generic(
    "text || anynonarray -> text",
    (site) => (a, b) => concat(a, asText(site, 1, b)),
    STABLE,
  );
  library.generic(
    "anynonarray || text -> text",
    (site) => (a, b) => concat(asText(site, 0, a), b),
    STABLE,
  );
  library.contextual(
    "quote_ident(text) -> text",
    (context, name) => withQuoting(context, () => quoteIdentifier(name)),
    {},
  );
  for (const [name, traits] of Object.entries({ quote_literal: {}, quote_nullable: NULLABLE })) {
    library.scalar(`${name}(text) -> text`, quoteLiteral, traits);
    library.generic(
      `${name}(anyelement) -> text`,
      (site) => (value) => quoteLiteral(value === null ? null : asText(site, 0, value)),
      { ...traits, ...STABLE },
    );
  }
}

function defineCases(library: Library): void {
  library.generic("lower(text) -> text", (site) => casingOf(site).lower);
  library.since(18).generic("casefold(text) -> text", (site) => {
    const { fold, lower } = casingOf(site);
    return fold ?? lower;
  });
  library.generic("upper(text) -> text", (site) => casingOf(site).upper);
  library.generic("initcap(text) -> text", (site) => {
    const { isAscii, lower, upper } = casingOf(site);
    const initials = isAscii ? /(?<![a-z\d])./gu : /(?<![\p{Alpha}\p{Nd}])./gu;
    return (text) => lower(text).replace(initials, upper);
  });
}

function collationFor({ args: [type], context }: CallSite): () => string | null {
  if (type !== t.unknown && !isCollatable(type!)) {
    throw new SqlError("42804", `collations are not supported by type ${type!.sqlName}`);
  }
  if (type === t.unknown) return () => null;

  const { name = "default", defined } = inputCollation([type!]) ?? {};
  return () =>
    (defined && context.objectNames?.format("regcollation", defined.oid)) ?? quoteIdentifier(name);
}

function defineSearches(library: Library): void {
  const searching =
    <T>(code: (fold: Fold | undefined, ...args: Parameters<Implementation>) => T) =>
    (site: CallSite) => code.bind(null, foldOf(site, "substring searches", 18));

  library.generic("position|strpos(text, text) -> int4", searching(position));
  library.generic("text ^@ text as starts_with -> bool", (site) => {
    foldOf(site, "substring searches");
    return (text: string, prefix) => text.startsWith(prefix);
  });
  library.generic(
    "replace(text, text, text) -> text",
    searching((fold, text, from, to) => joinText(split(fold, text, from), to)),
  );
  library.generic(
    "split_part(text, text, int4) -> text",
    searching((fold, text, delimiter, at) =>
      pieceOf(text, partAt(split(fold, text, delimiter), at))
    ),
  );
  library.generic(
    "string_to_array(text, text [, text]) -> text[]",
    searching((fold, text, delimiter, nullText) => {
      const fields = splitFields(fold, text, delimiter, nullText);
      return text === null ? null : shaped(fields, [fields.length]);
    }),
    NULLABLE,
  );
  library.set("string_to_table(text, text [, text]) -> text", searching(splitFields), NULLABLE);
}

function defineCasts(library: Library): void {
  library.cast("text -> varchar bpchar", "implicit");
  library.cast("varchar -> text bpchar", "implicit");
  library.cast("bpchar -> text varchar", "implicit", trimBlanks);
  library.cast("name char -> text", "implicit");
  library.cast("name char -> varchar bpchar", "assignment");
  library.cast("text varchar -> name", "implicit", truncateName);
  library.cast("bpchar -> name", "implicit", (value) => trimBlanks(truncateName(value)));
  library.cast(
    "text varchar bpchar -> char",
    "assignment",
    (value) => charOfByte(byteOfChar(value)),
  );
  library.cast("char -> int4", "explicit", (value) => byteOfChar(value) << 24 >> 24);
  library.cast(
    "int4 -> char",
    "explicit",
    (code) => code << 24 >> 24 === code ? charOfByte(code & 255) : raise(outOfRange('"char"')),
  );
  library.cast("bool -> text varchar bpchar", "assignment", String);
}

export function defineTextFunctions(library: Library): void {
  defineSequence(library, "text", CHARACTERS);
  library.scalar("text || text as textcat -> text", concat);
  library.scalar("char_length|character_length(text) -> int4", characterCount);
  library.scalar(
    "length|char_length|character_length(bpchar) -> int4",
    (text) => characterCount(trimBlanks(text)),
  );
  for (const type of ["text", "bpchar"]) {
    library.scalar(`octet_length(${type}) -> int4`, (text) => Buffer.byteLength(text));
  }
  library.scalar("bit_length(text) -> int4", (text) => Buffer.byteLength(text) * 8);
  library.since(17).scalar("unicode_assigned(text) -> bool", (text) => !/\p{Cn}/u.test(text));
  for (const [name, leading, trailing] of TRIMS) {
    library.scalar(
      `${name}(text [, text]) -> text`,
      (text: string, unwanted = " ") =>
        sliceCharacters(text, ...trimmedRange(charactersOf(text), unwanted, leading, trailing)),
    );
  }
  library.scalar(
    "lpad(text, int4 [, text]) -> text",
    (text, length, fill) => padded(text, length, fill).reverse().join(""),
  );
  library.scalar(
    "rpad(text, int4 [, text]) -> text",
    (text, length, fill) => padded(text, length, fill).join(""),
  );
  library.scalar("left(text, int4) -> text", (text, count) => sliceCharacters(text, 0, count));
  library.scalar(
    "right(text, int4) -> text",
    (text, count) => count === 0 ? "" : sliceCharacters(text, -count),
  );
  library.scalar("repeat(text, int4) -> text", repeat);
  library.scalar("reverse(text) -> text", (text) => charactersOf(text).reverse().join(""));
  library.scalar("translate(text, text, text) -> text", translate);
  library.scalar("ascii(text) -> int4", (text: string) => text.codePointAt(0) ?? 0);
  library.scalar("chr(int4) -> text", chr);
  library.scalar("unistr(text) -> text", unistr);
  library.scalar("normalize(text, text = NFC) -> text", normalize);
  library.scalar(
    "is_normalized(text, text = NFC) -> bool",
    (text, form) => normalize(text, form) === text,
  );
  library.scalar("parse_ident(str text, strict bool = true) -> text[]", parseIdentifier);
  library.generic("pg_collation_for(any) -> text", collationFor, STABLE_NULLABLE);
  defineCases(library);
  defineSearches(library);
  defineFormatting(library);
  defineCasts(library);
}

/** Character types. Lengths count code points, and the order is that of the `C` collation. */
import { detach } from "../../../_internal/detach.ts";
import { SqlError } from "../sql_error.ts";
import { binaryForm, encodeUtf8, receiveText, sendText } from "./binary.ts";
import { invalidParameter } from "./errors.ts";
import { type Identity, identity, type TypeNames } from "./identity.ts";
import { charactersOf } from "./room.ts";
import type { Modifier, Type } from "./type.ts";

const SURROGATE = /[\ud800-\udfff]/;

/** Orders by code point. UTF-16 differs from that only in where it puts surrogates. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at++) {
    const x = a.charCodeAt(at);
    const y = b.charCodeAt(at);
    if (x !== y) return x < 0xd800 || y < 0xd800 ? x - y : a.codePointAt(at)! - b.codePointAt(at)!;
  }
  return a.length - b.length;
}

/** The number of UTF-16 units of the character at an offset. */
export function widthAt(text: string, at: number): number {
  return text.codePointAt(at)! > 0xffff ? 2 : 1;
}

export function characterCount(text: string): number {
  if (!SURROGATE.test(text)) return text.length;
  let count = 0;
  for (let at = 0; at < text.length; at += widthAt(text, at)) count++;
  return count;
}

/** A piece of a shorter text keeps too little alive to be worth a copy. */
const MIN_DETACHED_LENGTH = 1024;

/** Returns a piece that was cut from a text, as a copy if it would keep much more than itself alive. */
export function pieceOf(text: string, piece: string): string {
  return text.length >= MIN_DETACHED_LENGTH && piece.length * 2 < text.length
    ? detach(piece)
    : piece;
}

/** Like `slice`, in code points. */
export function sliceCharacters(text: string, start: number, end?: number): string {
  return SURROGATE.test(text)
    ? charactersOf(text).slice(start, end).join("")
    : pieceOf(text, text.slice(start, end));
}

export function trimBlanks(text: string): string {
  let end = text.length;
  while (end > 0 && text.charCodeAt(end - 1) === 32) end--;
  return text.slice(0, end);
}

/** Maps case one character at a time, so that lengths do not change. */
function mapCase(text: string, map: (text: string) => string): string {
  if (!/[^ -~\s]/.test(text)) return map(text);
  return text.replace(
    /./gsu,
    (letter) => map(letter).length === letter.length ? map(letter) : letter,
  );
}

export function lowerCase(text: string): string {
  return mapCase(text, (part) => part === "İ" ? "i" : part.toLowerCase());
}

export function upperCase(text: string): string {
  return mapCase(text, (part) => part.toUpperCase());
}

/** A type whose values are strings that are both their text form and their binary form. */
export function stringType(
  id: Identity,
  parse: (input: string) => string = (input) => input,
): Type<string> {
  return {
    ...id,
    parse,
    format: (value) => value,
    receive: (bytes, context) => parse(receiveText(bytes, context)),
    send: sendText,
  };
}

/** Validates the `n` of `varchar(n)` and similar types. */
export function declaredLength(numbers: readonly number[], type: string, max: number): number {
  const [length = 0] = numbers;
  if (numbers.length !== 1) throw invalidParameter("invalid type modifier");
  if (length < 1) throw invalidParameter(`length for type ${type} must be at least 1`);
  if (length > max) throw invalidParameter(`length for type ${type} cannot exceed ${max}`);
  return length;
}

function lengthModifier(name: "char" | "varchar", sqlName: string): Modifier<string> {
  return {
    encode: (numbers) => declaredLength(numbers, name, 10485760) + 4,
    format: (typmod) => `${sqlName}(${typmod - 4})`,
    apply(value, typmod, explicit) {
      const limit = typmod - 4;
      const count = characterCount(value);
      if (count <= limit) return name === "char" ? value + " ".repeat(limit - count) : value;
      if (explicit || characterCount(trimBlanks(value)) <= limit) {
        return sliceCharacters(value, 0, limit);
      }
      throw new SqlError("22001", `value too long for type ${sqlName}(${limit})`);
    },
  };
}

export const text: Type<string> = {
  ...stringType(identity("text", [25, 1009], "S", -1)),
  preferred: true,
  compare: compareText,
};

export const varchar: Type<string> = {
  ...stringType(identity("varchar", [1043, 1015], "S", -1, "character varying")),
  modifier: lengthModifier("varchar", "character varying"),
  compare: compareText,
};

export const bpchar: Type<string> = {
  ...stringType(identity("bpchar", [1042, 1014], "S", -1, "character")),
  modifier: lengthModifier("char", "character"),
  compare: (a, b) => a === b ? 0 : compareText(trimBlanks(a), trimBlanks(b)),
  hashKey: trimBlanks,
};

const NOT_ASCII = /[\x80-\uffff]/;

/** Cuts to the 63 bytes of a name. */
export function truncateName(input: string): string {
  if (input.length <= 21 || (input.length <= 63 && !NOT_ASCII.test(input))) return input;
  return input.slice(0, new TextEncoder().encodeInto(input, new Uint8Array(63)).read);
}

export const name: Type<string> = {
  ...stringType(identity("name", [19, 1003], "S", 64), truncateName),
  compare: compareText,
};

/** The value of `"char"` for a byte. */
export function charOfByte(byte: number): string {
  return byte === 0 ? "" : byte < 128 ? String.fromCharCode(byte) : `\\${byte.toString(8)}`;
}

export function byteOfChar(value: string): number {
  if (/^\\[0-3][0-7]{2}$/.test(value)) return parseInt(value.slice(1), 8);
  return value.charCodeAt(0) < 128 ? value.charCodeAt(0) : encodeUtf8(value)[0] ?? 0;
}

export const char: Type<string> = {
  ...stringType(
    identity("char", [18, 1002], "Z", 1, '"char"'),
    (input) => charOfByte(byteOfChar(input)),
  ),
  ...binaryForm(
    (reader) => charOfByte(reader.int(1) & 255),
    (writer, value) => writer.int(1, byteOfChar(value)),
  ),
  compare: (a, b) => byteOfChar(a) - byteOfChar(b),
};

export const citext: Type<string> = {
  ...stringType(identity("citext", [16000, 16001], "S", -1)),
  extension: "citext",
  compare: (a, b) => compareText(lowerCase(a), lowerCase(b)),
  hashKey: lowerCase,
};

const MAX_ENUM_VERSIONS = 32;
const laterLabels = new WeakMap<readonly string[], (readonly string[])[]>();

/**
 * Lets the type with the `old` labels order a label that is being added. Adding one waits for nobody, so a
 * transaction that began before may meet it in an index.
 */
export function noteAddedLabel(old: readonly string[], labels: readonly string[]): void {
  const versions = laterLabels.get(old) ?? [];
  if (versions.push(labels) > MAX_ENUM_VERSIONS) versions.shift();
  laterLabels.set(old, versions).set(labels, versions);
}

function compareLabels(labels: readonly string[], a: string, b: string): number {
  const first = labels.indexOf(a), second = labels.indexOf(b);
  if (first >= 0 && second >= 0) return first - second;
  const later = laterLabels.get(labels)?.findLast((all) => all.includes(a) && all.includes(b));
  return later ? later.indexOf(a) - later.indexOf(b) : first - second;
}

/** Creates an enum type, whose values are its labels. */
export function enumType(names: TypeNames, labels: readonly string[]): Type<string> {
  const parse = (input: string) => {
    if (labels.includes(input)) return input;
    throw new SqlError("22P02", `invalid input value for enum ${names.sqlName}: "${input}"`);
  };
  return {
    ...stringType({ ...names, category: "E", length: 4 }, parse),
    labels,
    compare: (a, b) => compareLabels(labels, a, b),
  };
}

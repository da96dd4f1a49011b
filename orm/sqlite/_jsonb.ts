/**
 * The text and the order of JSON and of lists, as PostgreSQL has them: see "jsonb Indexing" and "Array
 * Input and Output Syntax" in its manual.
 *
 * @module
 */
import { decimalKey, writeDecimal } from "../base/decimal.ts";
import { intervalLength } from "../values/times.ts";

/** Parsed JSON in which each string and key starts with `s`, and a number is `n` and its digits. */
export type Tagged = null | boolean | string | Tagged[] | { [key: string]: Tagged };

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const encoder = new TextEncoder();

/** Parses JSON without rounding its numbers. */
export function parseTagged(text: string): Tagged {
  const tag = (token: string) => token[0] === '"' ? `"s${token.slice(1)}` : `"n${token}"`;
  return JSON.parse(text.replace(STRING_OR_NUMBER, tag));
}

/** A text that sorts as the bytes do, and with which no other key starts. */
const bytesKey = (text: string) => `${encoder.encode(text).toHex()}!`;
const countKey = (count: number) => String(count).padStart(10, "0");

/** The members in the order in which jsonb keeps them: shorter keys first. */
function membersOf(object: Record<string, Tagged>): [string, Tagged][] {
  const keyOf = (name: string) => countKey(encoder.encode(name).length) + bytesKey(name);
  return Object.entries(object).sort(([a], [b]) => keyOf(a) < keyOf(b) ? -1 : 1);
}

/** JSON as PostgreSQL prints it. */
export function printJson(value: Tagged): string {
  if (typeof value === "string") {
    return value[0] === "s" ? JSON.stringify(value.slice(1)) : writeDecimal(value.slice(1))!;
  }
  if (Array.isArray(value)) return `[${value.map(printJson).join(", ")}]`;
  if (value === null || typeof value === "boolean") return String(value);

  const members = membersOf(value).map(([key, item]) => `${printJson(key)}: ${printJson(item)}`);
  return `{${members.join(", ")}}`;
}

/** The result of PostgreSQL's `->>` for a part. */
export function jsonText(part: string): string | null {
  if (part[0] === '"' || part === "null") return JSON.parse(part);
  return printJson(parseTagged(part));
}

function nestedKey(value: Tagged): string {
  if (value === null) return "1";
  if (typeof value === "string") {
    return value[0] === "s" ? `2${bytesKey(value)}` : `3${decimalKey(value.slice(1))}!`;
  }
  if (typeof value === "boolean") return value ? "5" : "4";
  if (Array.isArray(value)) return `6${countKey(value.length)}${value.map(nestedKey).join("")}`;

  const members = membersOf(value).map(([key, item]) => bytesKey(key) + nestedKey(item));
  return `7${countKey(members.length)}${members.join("")}`;
}

/** A text that sorts as jsonb does: an empty array, null, strings, numbers, booleans, arrays, objects. */
export function jsonSortKey(value: Tagged): string {
  return Array.isArray(value) && value.length === 0 ? "0" : nestedKey(value);
}

/** The keys of the elements of a stored list, which compare as the elements do. */
export function elementKeys(list: string, kind: string): (string | null)[] {
  return (parseTagged(list) as Tagged[]).map((item) => {
    if (item === null) return null;
    if (kind === "json") return jsonSortKey(item);

    const text = String(item).slice(1);
    if (kind === "interval") return `${decimalKey(String(intervalLength(text)))}!`;
    return kind === "numeric" || String(item)[0] === "n" ? `${decimalKey(text)}!` : bytesKey(text);
  });
}

/** A text that sorts as arrays do: element by element, with NULL last. */
export function listSortKey(list: string, kind: string): string {
  return elementKeys(list, kind).map((key) => key ?? "~").join("");
}

/** An array as PostgreSQL prints it, from the texts of its elements. */
export function printList(texts: readonly (string | null)[]): string {
  const items = texts.map((text) => {
    if (text === null) return "NULL";
    const needsQuotes = /^(?:null)?$|[{},"\\ \t\n\r\v\f]/i.test(text);
    return needsQuotes ? `"${text.replaceAll(/["\\]/g, "\\$&")}"` : text;
  });
  return `{${items.join(",")}}`;
}

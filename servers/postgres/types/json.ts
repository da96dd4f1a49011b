/** `json`, which is held as its text, and `jsonb`, which is held as a tree. */
import { Buffer } from "node:buffer";
import { versionedText } from "./binary.ts";
import { Decimal } from "./decimal.ts";
import { checkLength, tooDeep } from "./errors.ts";
import { identity } from "./identity.ts";
import { type JsonBuilder, JsonParser, MAX_JSON_DEPTH } from "./json_parser.ts";
import { readPlainJsonb } from "./plain_jsonb.ts";
import { compareText, stringType } from "./text.ts";
import type { Type } from "./type.ts";

/** JSON's null, which is not SQL's NULL. No other `jsonb` value is a number. */
export const JSON_NULL = 0;

/** A `jsonb` value. The keys of an object are in the order of {@linkcode jsonbObject}. */
export type Jsonb = typeof JSON_NULL | boolean | string | Decimal | Jsonb[] | Map<string, Jsonb>;

/** The kinds of values in ascending order. */
const KINDS = ["null", "string", "number", "boolean", "array", "object"] as const;

export type JsonKind = typeof KINDS[number];

export function kindOf(value: Jsonb): JsonKind {
  if (value === JSON_NULL) return "null";
  if (typeof value !== "object") return typeof value as "string" | "boolean";
  return value instanceof Decimal ? "number" : Array.isArray(value) ? "array" : "object";
}

export function isContainer(value: unknown): value is Jsonb[] | Map<string, Jsonb> {
  return Array.isArray(value) || value instanceof Map;
}

/** Creates an object. Shorter keys come first, and the last of equal keys wins. */
export function jsonbObject(entries: readonly (readonly [string, Jsonb])[]): Map<string, Jsonb> {
  const sized = entries.map((entry) => ({
    entry,
    size: /[^ -~]/.test(entry[0]) ? Buffer.byteLength(entry[0]) : entry[0].length,
  }));
  sized.sort((a, b) => a.size - b.size || compareText(a.entry[0], b.entry[0]));
  return new Map(sized.map(({ entry }) => entry));
}

const TREE: JsonBuilder<Jsonb> = {
  string: (value) => value,
  literal: (source) => source === "null" ? JSON_NULL : Decimal.parse(source) ?? source === "true",
  array: (items) => items,
  object: jsonbObject,
};

export function parseJsonb(text: string): Jsonb {
  return readPlainJsonb(text, jsonbObject) ?? new JsonParser(text, TREE).parse();
}

/** Prints a value. In the style `key`, equal values print alike. */
export function formatJsonb(value: Jsonb, style?: "pretty" | "key", depth = 0): string {
  if (value === JSON_NULL) return "null";
  if (value instanceof Decimal) return String(style === "key" ? value.trim() : value);
  if (!isContainer(value)) return JSON.stringify(value);
  if (depth > MAX_JSON_DEPTH) throw tooDeep();
  const newline = style === "pretty" ? `\n${"    ".repeat(depth)}` : "";
  const indent = newline && `${newline}    `;
  let body = "";
  for (const [key, member] of value.entries()) {
    body += body === "" ? indent : `,${indent || " "}`;
    if (typeof key === "string") body += `${JSON.stringify(key)}: `;
    body += formatJsonb(member, style, depth + 1);
    checkLength(body.length);
  }
  return Array.isArray(value) ? `[${body}${newline}]` : `{${body}${newline}}`;
}

export function compareJsonb(a: Jsonb, b: Jsonb, compareStrings = compareText, depth = 0): number {
  if (a === b) return 0;
  if (depth > MAX_JSON_DEPTH) throw tooDeep();
  // An empty array at the top level sorts before everything else.
  const rank = (value: Jsonb) =>
    depth === 0 && Array.isArray(value) && value.length === 0 ? -1 : KINDS.indexOf(kindOf(value));
  if (rank(a) !== rank(b)) return rank(a) - rank(b);
  if (typeof a === "string") return compareStrings(a, b as string);
  if (a instanceof Decimal) return a.compare(b as Decimal);
  if (!isContainer(a)) return Number(a) - Number(b);
  const [left, right] = [a, b].map((value) => value instanceof Map ? [...value].flat() : value) as [
    Jsonb[],
    Jsonb[],
  ];
  let order = left.length - right.length;
  for (let at = 0; order === 0 && at < left.length; at++) {
    order = compareJsonb(left[at]!, right[at]!, compareStrings, depth + 1);
  }
  return order;
}

const ignore = () => {};
const VALIDATION: JsonBuilder<void> = {
  lenient: true,
  string: ignore,
  literal: ignore,
  array: ignore,
  object: ignore,
};

const checkedJson = stringType(identity("json", [114, 199], "U", -1), (input) => {
  new JsonParser(input, VALIDATION).parse();
  return input;
});

export const json: Type<string> = {
  ...checkedJson,
  parse: (input, context) => context.readsStored ? input : checkedJson.parse(input, context),
};

export const jsonb: Type<Jsonb> = {
  ...identity("jsonb", [3802, 3807], "U", -1),
  parse: parseJsonb,
  format: (value) => formatJsonb(value),
  ...versionedText(parseJsonb, formatJsonb),
  compare: (a, b) => compareJsonb(a, b),
  hashKey: (value) => formatJsonb(value, "key"),
};

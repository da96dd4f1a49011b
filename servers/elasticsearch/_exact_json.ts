/**
 * JSON whose numbers keep their digits and their kind. A number that JavaScript would print in another
 * way, such as `10.0` or 9007199254740993, is a `JsonNumber`; every other one is a plain number.
 */
import { describeValue } from "../../_internal/options.ts";
import { JsonNumber, parse, stringify } from "../../parser/json/mod.ts";
import { CHARACTER_BYTES, requireRoom } from "./_room.ts";

export { JsonNumber };

/** The numbers that JavaScript may rewrite. A match inside a string only costs time. */
const SUSPECT = /[:,[]\s*(-?\d+[.eE][-+\deE]+|-?\d{16,}|-0)(?=\s*[,\]}])/g;
const LONG_INTEGER = /[:,[]\s*(-?\d{16,})(?=\s*[,\]}])/g;
/** Shorter JSON cannot fill the heap, whatever its shape. */
const SMALL_JSON_LENGTH = 2 ** 16;
/** The heap that a parsed object, array or member takes, and a value in a list, without its text. */
const CONTAINER_BYTES = 80;
const ITEM_BYTES = 16;
const EXACT_ITEM_BYTES = 128;
/** A guess at the length of a number, or of the punctuation around another value. */
const PART_LENGTH = 8;
/** Half of V8's longest string, since escapes make a text longer. */
const MAX_TEXT_LENGTH = 2 ** 28;
/** Node.js 20 lacks it, and `JSON.stringify()` cannot write a `JsonNumber` as it is there. */
const HAS_RAW_JSON = "rawJSON" in JSON;

export function isIntegerText(text: string): boolean {
  return /^-?\d+$/.test(text);
}

function isRewritten(source: string): boolean {
  return String(Number(source)) !== source;
}

function isRoundedInteger(source: string): boolean {
  return source !== "-0" && isIntegerText(source) && isRewritten(source);
}

/** Tells whether `JSON.parse()` would change the way in which a number of a text is written. */
export function losesDigits(text: string, suspects: RegExp = SUSPECT): boolean {
  suspects.lastIndex = 0;
  for (let found = suspects.exec(text); found !== null; found = suspects.exec(text)) {
    if (isRewritten(found[1]!)) return true;
  }
  return false;
}

function parsedBytes(text: string, itemBytes: number): number {
  let sizeBytes = CHARACTER_BYTES * text.length;
  let isInString = false;
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (character === "\\") at++;
    else if (isInString) continue;
    else if (character === ",") sizeBytes += itemBytes;
    else if (character === "{" || character === "[" || character === ":") {
      sizeBytes += CONTAINER_BYTES;
    }
  }
  return sizeBytes;
}

function parseKeeping(text: string, suspects: RegExp, keeps: (source: string) => boolean): unknown {
  const isExact = losesDigits(text, suspects);
  if (text.length >= SMALL_JSON_LENGTH) {
    requireRoom(parsedBytes(text, isExact ? EXACT_ITEM_BYTES : ITEM_BYTES));
  }
  if (!isExact) return JSON.parse(text);
  const reviver = (_key: string, value: unknown): unknown =>
    value instanceof JsonNumber && !keeps(value.source) ? Number(value.source) : value;
  return parse(text, { numbers: "source", reviver });
}

/**
 * Parses JSON so that {@linkcode stringifyExact} writes the same numbers again.
 *
 * @throws {SyntaxError} If it is not JSON.
 * @throws {SearchError} `full` if the heap has no room for the value.
 */
export function parseExact<Value = unknown>(text: string): Value {
  return parseKeeping(text, SUSPECT, isRewritten) as Value;
}

/** Parses a document for a program, which gets a `JsonNumber` only for an integer that would be rounded. */
export function parseDocument<Value = unknown>(text: string): Value {
  return parseKeeping(text, LONG_INTEGER, isRoundedInteger) as Value;
}

export function stringifyExact(value: unknown, indent = 0): string {
  if (!HAS_RAW_JSON) return stringify(value, { indent, nonFinite: "null" });
  return indent === 0 ? JSON.stringify(value) : JSON.stringify(value, null, indent);
}

/** @throws {SearchError} `full` unless the heap has room for the JSON of a value. */
export function requireRoomForJson(value: unknown, indent = 0): void {
  let length = 0;
  const open: [part: unknown, depth: number][] = [[value, 0]];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const [part, depth] = next as [Record<string, unknown>, number];
    if (!isContainer(part)) continue;
    for (const key of Array.isArray(part) ? part.keys() : Object.keys(part)) {
      const inner = part[key];
      length += indent * depth + (typeof key === "string" ? key.length : 0);
      length += PART_LENGTH + (typeof inner === "string" ? inner.length : 0);
      if (isContainer(inner)) open.push([inner, depth + 1]);
    }
  }
  // The text is built in parts, which are then joined.
  requireRoom(length > MAX_TEXT_LENGTH ? Infinity : 2 * CHARACTER_BYTES * length);
}

export function copyExact<Value>(value: Value): Value {
  return parseExact(stringifyExact(value));
}

/** Returns the JSON of a program's object, in which there may be a `JsonNumber`. */
export function stringifyDocument(document: unknown): string {
  try {
    return JSON.stringify(document);
  } catch (error) {
    // Without `JSON.rawJSON()`, a `JsonNumber` refuses to be rounded. Its error has no code.
    if (!String(error).includes("Cannot keep the digits")) throw error;
    return stringify(document, { nonFinite: "null" });
  }
}

/** Gives the numbers that a new text shares with an old one, at the same places, their old spelling. */
export function withOldNumbers(text: string, oldText: string): string {
  if (!losesDigits(oldText)) return text;
  const document = parseExact(text);
  const open: unknown[][] = [[document, parseExact(oldText)]];
  for (let pair = open.pop(); pair !== undefined; pair = open.pop()) {
    if (!pair.every(isContainer)) continue;
    const [now, old] = pair as [Record<string, unknown>, Record<string, unknown>];
    for (const [key, value] of Object.entries(old)) {
      if (!Object.hasOwn(now, key)) continue;
      if (!(value instanceof JsonNumber)) open.push([now[key], value]);
      else if (now[key] === Number(value) && !isRoundedInteger(value.source)) now[key] = value;
    }
  }
  return stringifyExact(document);
}

/** Tells objects and arrays from single values. */
export function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null && !(value instanceof JsonNumber);
}

/** Describes a value for a message, with the digits of a number. */
export function describeJson(value: unknown): string {
  return value instanceof JsonNumber ? value.source.slice(0, 40) : describeValue(value);
}

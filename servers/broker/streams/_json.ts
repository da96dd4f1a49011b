/**
 * JSON whose numbers come out as they went in. One that a double would round, such as a 64-bit id,
 * is a `JsonNumber`. One that is only spelt otherwise, such as `10.0`, is a number, and its spelling
 * is remembered beside the object or array that holds it.
 */
import { findJsonLoss } from "../../../_internal/json_loss.ts";
import { JsonNumber, parse, stringify } from "../../../parser/json/mod.ts";

/** Matches every text with a number that `String(Number(text))` might change. */
const UNUSUAL_NUMBER = /[\d.]{16}|\.\d*0(?!\d)|\d[eE]|-0(?![.\d])|0\.0{6}/;
/** Enough to tell any two doubles apart. */
const DOUBLE_DIGITS = 17;
/** Only a cycle gets this deep, which `JSON.stringify()` then reports. */
const MAX_DEPTH = 1_000;
const encoder = new TextEncoder();
const decoder = new TextDecoder();
const spellings = new WeakMap<object, Map<string, JsonNumber>>();

function isRounded(number: JsonNumber): boolean {
  const { source } = number;
  if (/^-?\d+$/.test(source)) return !Number.isSafeInteger(+number);
  const digits = source.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "");
  return digits.length > DOUBLE_DIGITS || !Number.isFinite(+number);
}

function revive(this: unknown, key: string, value: unknown): unknown {
  if (!(value instanceof JsonNumber) || isRounded(value)) return value;
  if (String(+value) !== value.source) {
    const holder = this as object;
    spellings.set(holder, (spellings.get(holder) ?? new Map()).set(key, value));
  }
  return +value;
}

export function fromJson<Value>(bytes: Uint8Array): Value {
  const text = decoder.decode(bytes);
  if (!UNUSUAL_NUMBER.test(text)) return JSON.parse(text);
  return parse(text, { numbers: "source", bom: "error", reviver: revive }) as Value;
}

function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || prototype === Object.prototype;
}

/** Returns a copy with the spellings put back, or undefined if `JSON.stringify()` writes the value well. */
function respell(value: unknown, depth: number): unknown {
  if (value instanceof JsonNumber || typeof value === "bigint") return value;
  if (typeof value !== "object" || value === null || !isPlain(value)) return undefined;
  if (depth > MAX_DEPTH) return void JSON.stringify(value);
  const members = value as Record<string, unknown>;
  const spelt = spellings.get(value);
  let copy: Record<string, unknown> | undefined;
  for (const key of Object.keys(members)) {
    const number = spelt?.get(key);
    const exact = number && Object.is(+number, members[key])
      ? number
      : respell(members[key], depth + 1);
    if (exact === undefined) continue;
    copy ??= (Array.isArray(value) ? [...value] : { ...value }) as Record<string, unknown>;
    copy[key] = exact;
  }
  return copy;
}

function encode(value: unknown): Uint8Array {
  const exact = respell(value, 0);
  return encoder.encode(
    exact === undefined ? JSON.stringify(value ?? null) : stringify(exact, { nonFinite: "null" }),
  );
}

/** Writes a value, and throws a `TypeError` for one that JSON would empty. */
export function toJson(value: unknown): Uint8Array {
  const bytes = encode(value);
  const loss = findJsonLoss(value, { exactClass: JsonNumber });
  if (loss !== undefined) throw new TypeError(`Cannot write the value as JSON: ${loss}`);
  return bytes;
}

/** Like {@linkcode toJson}, for a value that the job reads back: it must come back the same. */
export function toExactJson(value: unknown): Uint8Array {
  // This refuses cycles, so the walk ends.
  const bytes = encode(value);
  for (const parts = [value]; parts.length > 0;) {
    const part = parts.pop();
    if (typeof part === "number" && !Number.isFinite(part)) throw notJson(String(part));
    if (typeof part === "bigint") throw notJson("a bigint");
    if (typeof part !== "object" || part === null || part instanceof JsonNumber) continue;
    if (!isPlain(part)) throw notJson(`an object of type ${part.constructor?.name}`);
    for (const member of Object.values(part)) parts.push(member);
  }
  return bytes;
}

const notJson = (what: string): TypeError =>
  new TypeError(`Cannot keep ${what} as JSON: use plain objects, arrays, text and finite numbers`);

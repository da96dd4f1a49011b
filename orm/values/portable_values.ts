/**
 * The limits for values that come from a request. A program may store `NaN` or `infinity` in
 * PostgreSQL on purpose; a request may only send what both databases keep and compute with.
 */
import { elementOf } from "./encode.ts";
import { isFar } from "./times.ts";
import type { ValueKind } from "./value_kind.ts";
import { DatabaseError } from "../errors.ts";

/** PostgreSQL's limits for `numeric`. */
const MAX_WHOLE_DIGITS = 131_072;
const MAX_FRACTION_DIGITS = 16_383;
/** SQLite's limit. */
const MAX_JSON_DEPTH = 1_000;

/** The sizes of PostgreSQL's integers that have fewer than 64 bits. */
export const INTEGER_BITS: ReadonlyMap<string, number> = new Map([
  ["smallint", 16],
  ["int2", 16],
  ["smallserial", 16],
  ["integer", 32],
  ["int", 32],
  ["int4", 32],
  ["serial", 32],
]);

function refuse(message: string): never {
  throw new DatabaseError("bad_value", message);
}

function checkJson(text: string): void {
  const open: [value: unknown, depth: number][] = [[JSON.parse(text), 1]];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const [value, depth] = next;
    if (typeof value === "string" && (value.includes("\0") || !value.isWellFormed())) {
      refuse("Must not hold the character NUL or half of a surrogate pair");
    }
    if (typeof value !== "object" || value === null) continue;

    if (depth > MAX_JSON_DEPTH) refuse(`Must not have more than ${MAX_JSON_DEPTH} levels`);
    for (const [key, member] of Object.entries(value)) open.push([key, depth], [member, depth + 1]);
  }
}

function checkDecimal(text: string): void {
  if (!/\d/.test(text)) refuse("Must be a finite number");

  const [whole = "", fraction = ""] = text.replace("-", "").split(".");
  if (whole.length > MAX_WHOLE_DIGITS || fraction.length > MAX_FRACTION_DIGITS) {
    refuse("Has too many digits");
  }
}

function checkNumber(value: number, databaseType: string): void {
  if (!Number.isFinite(value)) refuse("Must be a finite number");

  const limit = 2 ** ((INTEGER_BITS.get(databaseType) ?? Infinity) - 1);
  if (value < -limit || value >= limit) refuse(`Must be from ${-limit} to ${limit - 1}`);

  if (databaseType !== "real" && databaseType !== "float4") return;
  const single = Math.fround(value);
  if (!Number.isFinite(single) || (single === 0 && value !== 0)) refuse("Is out of range");
}

/** Checks a value in the form that `check()` returns. */
export function checkPortable(kind: ValueKind, checked: unknown, databaseType = ""): void {
  const element = elementOf(kind);
  if (element !== undefined) {
    for (const item of (checked as unknown[]).flat(Infinity)) {
      if (item !== null) checkPortable(element, item, databaseType.replace("[]", ""));
    }
  } else if (typeof checked === "number" || typeof checked === "bigint") {
    // SQLite spells its INTEGER and REAL, which have 64 bits, in capitals.
    checkNumber(Number(checked), databaseType);
  } else if (kind === "numeric") checkDecimal(checked as string);
  else if (kind === "json") checkJson(checked as string);
  else if ((kind === "date" || kind === "instant") && isFar(checked as string)) {
    refuse("Must be in the years 1 to 9999");
  }
}

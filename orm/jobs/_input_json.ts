/**
 * A job's input in its two columns. `input` is plain JSON, with a `Date` as its ISO text and a
 * `bigint` as its digits. `types` lists the places of those values, if there are any:
 *
 *     input: {"ids":[7],"at":"2027-01-01T00:00:00.000Z"}
 *     types: [["bigint","ids","0"],["Date","at"]]
 *
 * A `bigint` from 2^53 on is not listed, since its digits tell its type.
 */
import { isUnsafe } from "../../_internal/exact_integer.ts";
import { findJsonLoss } from "../../_internal/json_loss.ts";
import { setMember } from "../../_internal/records.ts";
import { parseExactly, stringifyExactly } from "../base/json_numbers.ts";

const MAX_INPUT_BYTES = 1_048_576;

/** The columns that hold a job's input. */
export interface StoredInput {
  readonly input: string | null;
  readonly types: string | null;
}

type TypedPlace = [type: "Date" | "bigint", ...path: string[]];

function isDate(value: unknown): value is Date {
  return Object.prototype.toString.call(value) === "[object Date]";
}

/** Whether JSON writes a value as its own fields. */
export function hasFields(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === "[object Object]" &&
    typeof (value as { toJSON?: unknown }).toJSON !== "function";
}

/** Adds the typed places of a value without cycles to `places`, and returns it without its dates. */
function extractTypes(value: unknown, path: string[], places: TypedPlace[]): unknown {
  if (typeof value === "bigint" && !isUnsafe(Number(value))) places.push(["bigint", ...path]);
  if (typeof value !== "object" || value === null) return value;
  if (isDate(value) && Number.isFinite(value.getTime())) {
    places.push(["Date", ...path]);
    return value.toISOString();
  }
  if (!Array.isArray(value) && !hasFields(value)) return value;

  const countBefore = places.length;
  const entries = Object.entries(value)
    .map(([key, member]) => [key, extractTypes(member, [...path, key], places)]);
  if (places.length === countBefore) return value;
  return Array.isArray(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}

/**
 * Returns the columns for a value.
 *
 * @throws {TypeError} If they would lose a part of it, or it is too large.
 */
export function writeInput(value: unknown): StoredInput {
  const input = stringifyExactly(value) ?? null;
  const places: TypedPlace[] = [];
  const loss = findJsonLoss(extractTypes(value, [], places), { refusesText: true });
  if (loss !== undefined) throw new TypeError(`${loss}, which JSON cannot hold`);

  const mayBeLarge = input !== null && input.length * 3 > MAX_INPUT_BYTES;
  if (mayBeLarge && new TextEncoder().encode(input).length > MAX_INPUT_BYTES) {
    throw new TypeError("it has over 1 MiB; store the data in a table, and pass its key");
  }
  return { input, types: places.length === 0 ? null : JSON.stringify(places) };
}

/** Returns the value of the columns. */
export function readInput({ input, types }: StoredInput): unknown {
  const value = input === null ? undefined : parseExactly(input);
  if (types === null) return value;

  const root = { value };
  for (const [type, ...path] of JSON.parse(types) as TypedPlace[]) {
    let parent: Record<string, unknown> = root;
    let key = "value";
    for (const next of path) {
      parent = parent[key] as Record<string, unknown>;
      key = next;
      // A tenant can write this column, and must not reach a prototype with it.
      if (!Object.hasOwn(parent, key)) throw new TypeError("The types do not match the input");
    }
    const stored = parent[key] as string;
    setMember(parent, key, type === "Date" ? new Date(stored) : BigInt(stored));
  }
  return root.value;
}

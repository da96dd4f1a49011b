/** Turns a program's value into the JSON value that a JSON Schema describes. */
import {
  type Keywords,
  schemaOfItem,
  type SchemaReader,
} from "../../_internal/declared_properties.ts";
import { setMember } from "../../_internal/records.ts";
import { jsonText } from "../response/json_text.ts";
import { listApplicable, listMemberSchemas } from "./_applicable.ts";
import { isContainer } from "./_shapes.ts";

/**
 * Returns a value as `c.json()` writes it, except where the schema says more: it has the getters that
 * are declared, a number for a `bigint` that must be one, and a day for a `Date` of the format `date`.
 *
 * @throws {TypeError} If the value has no JSON form, or a number would lose digits.
 */
export function toJsonValue(reader: SchemaReader, value: unknown): unknown {
  return JSON.parse(jsonText(convert(reader, [reader.root], value, new Set())) ?? "null");
}

/** `outer` has the containers around the value. */
function convert(
  reader: SchemaReader,
  schemas: readonly unknown[],
  value: unknown,
  outer: Set<object>,
): unknown {
  if (!isContainer(value) && typeof value !== "bigint") return value;
  const applicable = listApplicable(reader, schemas);
  if (applicable.length === 0) return value;

  if (typeof value === "bigint") return convertBigInt(applicable, value);
  if (value instanceof Date) return convertDate(applicable, value);
  // A cycle is reported when the value is written.
  if (outer.has(value) || typeof (value as Keywords).toJSON === "function") return value;

  outer.add(value);
  const converted = Array.isArray(value)
    ? value.map((item, at) =>
      convert(reader, applicable.map((each) => schemaOfItem(each, at)), item, outer)
    )
    : convertMembers(reader, applicable, value as Keywords, outer);
  outer.delete(value);
  return converted;
}

function convertMembers(
  reader: SchemaReader,
  applicable: readonly Keywords[],
  object: Keywords,
  outer: Set<object>,
): Keywords {
  if (Symbol.iterator in object || typeof object.then === "function") return object;

  const names = new Set(Object.keys(object));
  for (const name of applicable.flatMap(({ properties }) => Object.keys(properties ?? {}))) {
    if (name in object && !(name in Object.prototype)) names.add(name);
  }

  const isPlain = Object.getPrototypeOf(object) === Object.prototype;
  const copy: Keywords = {};
  for (const name of names) {
    const member = object[name];
    // An instance may keep a promise for its own use, which a plain copy may not.
    if (!isPlain && member instanceof Promise) continue;
    const schemas = isContainer(member) || typeof member === "bigint"
      ? listMemberSchemas(reader, applicable, name)
      : [];
    setMember(copy, name, convert(reader, schemas, member, outer));
  }
  return copy;
}

function convertBigInt(applicable: readonly Keywords[], value: bigint): bigint | number {
  const types = applicable.flatMap(({ type }) => type ?? []);
  const isNumber = types.includes("integer") || types.includes("number");
  if (!isNumber || types.includes("string")) return value;

  if (Number.isSafeInteger(Number(value))) return Number(value);
  throw new TypeError("it has a bigint that is too large for a number; declare it as a string");
}

function convertDate(applicable: readonly Keywords[], date: Date): Date | string {
  const formats = applicable.map(({ format }) => format);
  const isDay = formats.includes("date") && !formats.includes("date-time");
  return isDay ? date.toISOString().split("T")[0]! : date;
}

/**
 * Recognizes a well-formed schema that has only everyday keywords. Checking the first few schemas against
 * the metaschema takes a twentieth of a small server's start, and most need no more than this.
 */
import { isPlainObject } from "../../_internal/records.ts";
import { TYPE_NAMES } from "./_schema_meta.ts";

/** Ends the walk of a schema that shares its parts or contains itself. */
const MAX_SUBSCHEMAS = 1_000;

function isListOf(value: unknown, isItem: (item: unknown) => boolean): value is unknown[] {
  if (!Array.isArray(value)) return false;
  return new Set(value).size === value.length && Array.from(value).every(isItem);
}

function isText(value: unknown): boolean {
  return typeof value === "string";
}

function isTypeName(value: unknown): boolean {
  return TYPE_NAMES.includes(value as string);
}

/** Tells whether both drafts allow a keyword's value, provided that they allow what it adds to `subschemas`. */
function isAllowed(keyword: string, value: unknown, subschemas: unknown[]): boolean {
  switch (keyword) {
    case "type":
      return isTypeName(value) || isListOf(value, isTypeName) && value.length > 0;
    case "required":
      return isListOf(value, isText);
    case "const":
    case "default":
      return value !== undefined;
    case "enum":
    case "examples":
      return Array.isArray(value);
    case "description":
    case "format":
    case "pattern":
    case "title":
      return isText(value);
    case "readOnly":
    case "uniqueItems":
    case "writeOnly":
      return typeof value === "boolean";
    case "exclusiveMaximum":
    case "exclusiveMinimum":
    case "maximum":
    case "minimum":
      return Number.isFinite(value);
    case "maxItems":
    case "maxLength":
    case "minItems":
    case "minLength":
      return Number.isSafeInteger(value) && value as number >= 0;
    case "additionalProperties":
    case "items":
      subschemas.push(value);
      return true;
    case "properties":
      if (!isPlainObject(value)) return false;
      for (const name of Object.getOwnPropertyNames(value)) subschemas.push(value[name]);
      return true;
    case "allOf":
    case "anyOf":
    case "oneOf":
      if (!Array.isArray(value)) return false;
      for (const item of value) subschemas.push(item);
      return value.length > 0;
    default:
      return false;
  }
}

/** Returns `true` only for a schema that the metaschemas accept. `false` leaves the question to them. */
export function isEverydaySchema(root: unknown): boolean {
  const subschemas = [root];
  for (const schema of subschemas) {
    if (typeof schema === "boolean") continue;
    if (!isPlainObject(schema) || subschemas.length > MAX_SUBSCHEMAS) return false;

    for (const keyword of Object.getOwnPropertyNames(schema)) {
      if (!isAllowed(keyword, schema[keyword], subschemas)) return false;
    }
  }
  return true;
}

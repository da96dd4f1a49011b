/** Finds the shape of a JSON Schema. */
import { type Keywords, resolveLocalReference } from "../../_internal/declared_properties.ts";
import { isRecord } from "../../_internal/records.ts";
import { ANY, type Input, intersect, lazyShape, literal, type ScalarType } from "./input_shape.ts";

/** The keyword by which a conversion names a type that JSON lacks. */
export const EXACT_TYPE = "x-exact-type";

/** The whole JSON Schema. */
interface Source {
  readonly root: Keywords;
  /** Whether the format `date-time` requires an offset. */
  readonly hasInstants: boolean;
}

/** The ORM describes its decimals and bigints as strings whose pattern begins with a sign. */
const SIGNED_NUMBER = "^-?";

function takesEmpty(pattern: unknown): boolean {
  try {
    return typeof pattern !== "string" || new RegExp(pattern, "u").test("");
  } catch {
    // The schema's own engine has a wider syntax, and will judge the text.
    return true;
  }
}

function stringType(schema: Keywords, { hasInstants }: Source): ScalarType {
  const { format, pattern, contentEncoding, minLength = 0 } = schema;
  if (format === "binary") return "file";
  if (format === "date-time" && hasInstants) return "instant";
  if (format === "time") return "time";
  if (contentEncoding === "base64") return "base64";
  if (String(pattern).startsWith(SIGNED_NUMBER)) return "decimal";

  const hasFormat = format !== undefined && format !== "password";
  return hasFormat || minLength !== 0 || !takesEmpty(pattern) ? "formatted" : "text";
}

function defaultOf(root: Keywords, schema: unknown): unknown {
  if (!isRecord(schema)) return undefined;
  const { $ref } = schema;
  const source = "default" in schema || typeof $ref !== "string"
    ? schema
    : resolveLocalReference(root, $ref);
  return isRecord(source) ? source["default"] : undefined;
}

function inputOfType(source: Source, schema: Keywords, type: unknown): Input {
  const shapeOf = (inner: unknown) => lazyShape(() => jsonSchemaInputs(source, inner));
  switch (type) {
    case "object": {
      const { properties, required, additionalProperties: rest } = schema;
      const members = Object.entries(properties ?? {});
      const names = new Set(required as string[] | undefined);
      return {
        type,
        members: new Map(members.map(([name, member]) => [name, shapeOf(member)])),
        required: () => names,
        defaultOf: (name) => defaultOf(source.root, (properties as Keywords | undefined)?.[name]),
        rest: isRecord(rest) ? shapeOf(rest) : undefined,
      };
    }
    case "array": {
      // Draft 7 has a tuple in `items`.
      const { prefixItems = [], items, additionalItems } = schema;
      const [tuple, rest] = Array.isArray(items) ? [items, additionalItems] : [prefixItems, items];
      return { type, items: (tuple as unknown[]).map(shapeOf), rest: shapeOf(rest) };
    }
    case "string":
      return { type: stringType(schema, source) };
    case "integer":
    case "number":
      return { type: "number" };
    default:
      return { type: type === "boolean" || type === "null" ? type : "any" };
  }
}

function ownInputs(source: Source, schema: Keywords): readonly Input[] {
  const exact = schema[EXACT_TYPE];
  if (exact === "date" || exact === "bigint" || exact === "undefined") return [{ type: exact }];
  if ("const" in schema) return [literal(schema["const"])];
  if (Array.isArray(schema["enum"])) return schema["enum"].map(literal);

  const isObject = "properties" in schema || "required" in schema;
  const type = schema["type"] ?? (isObject ? "object" : "items" in schema ? "array" : "any");
  return [type].flat().map((name) => inputOfType(source, schema, name));
}

/** Returns the inputs of a part of a JSON Schema. `outer` has the schemas that apply to the same value. */
export function jsonSchemaInputs(
  source: Source,
  schema: unknown,
  outer: readonly unknown[] = [],
): readonly Input[] {
  if (!isRecord(schema) || outer.includes(schema)) return ANY;
  const inputsOf = (inner: unknown) => jsonSchemaInputs(source, inner, [...outer, schema]);

  const { $ref, allOf, anyOf, oneOf, then: ifTrue, else: ifFalse } = schema;
  const lists = [ownInputs(source, schema)];
  if (typeof $ref === "string") lists.push(inputsOf(resolveLocalReference(source.root, $ref)));
  if (Array.isArray(allOf)) lists.push(...allOf.map(inputsOf));
  for (const union of [anyOf, oneOf, (ifTrue ?? ifFalse) && [ifTrue, ifFalse]]) {
    if (Array.isArray(union)) lists.push(union.flatMap(inputsOf));
  }
  return intersect(lists);
}

/** Where keywords hold subschemas, and how those of draft-07 are spelt in draft 2020-12. */
import type { Keywords } from "../../_internal/declared_properties.ts";
import { defineMember, isPlainObject, isRecord } from "../../_internal/records.ts";
import { KEYWORDS, NEWER_KEYWORDS, SCHEMA_2020_12 } from "./_schema_meta.ts";

/** A schema: an object of keywords, or whether everything is valid. */
export type Schema = Keywords | boolean;

/** The keywords that apply to values of one type only. */
export const KEYWORDS_BY_TYPE: Readonly<Record<string, readonly string[]>> = {
  string: ["minLength", "maxLength", "pattern"],
  number: ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"],
  array: [
    "items",
    "prefixItems",
    "additionalItems",
    "unevaluatedItems",
    "contains",
    "minItems",
    "maxItems",
    "uniqueItems",
  ],
  object: [
    "properties",
    "patternProperties",
    "additionalProperties",
    "unevaluatedProperties",
    "propertyNames",
    "required",
    "dependentRequired",
    "dependentSchemas",
    "dependencies",
    "minProperties",
    "maxProperties",
  ],
};

const HOLD_ONE: readonly string[] = [
  "additionalItems",
  "additionalProperties",
  "contains",
  "contentSchema",
  "else",
  "if",
  "items",
  "not",
  "propertyNames",
  "then",
  "unevaluatedItems",
  "unevaluatedProperties",
];
const HOLD_LIST: readonly string[] = ["allOf", "anyOf", "oneOf", "prefixItems", "items"];
const HOLD_NAMED: readonly string[] = [
  "$defs",
  "definitions",
  "dependencies",
  "dependentSchemas",
  "patternProperties",
  "properties",
];

/** The keywords that check nothing, so that it does not matter whether a draft ignores them. */
const INERT: readonly string[] = [
  "$comment",
  "$defs",
  "$id",
  "$schema",
  "default",
  "deprecated",
  "description",
  "examples",
  "readOnly",
  "title",
  "writeOnly",
];

export function isSchema(value: unknown): value is Schema {
  return typeof value === "boolean" || isRecord(value);
}

/** Tells whether a JSON Pointer into a schema leads to a keyword that checks nothing. */
export function leadsToInert(tokens: readonly string[]): boolean {
  return INERT.includes(tokens.at(-1)!) && !HOLD_NAMED.includes(tokens.at(-2)!);
}

function holdsSeveral(keyword: string, value: unknown): value is Keywords {
  return Array.isArray(value)
    ? HOLD_LIST.includes(keyword)
    : isRecord(value) && HOLD_NAMED.includes(keyword);
}

/** The schemas that a keyword holds, each with the steps that lead to it from the keyword's schema. */
export function subschemasOf(
  keyword: string,
  value: unknown,
): { steps: string[]; schema: Schema }[] {
  if (!holdsSeveral(keyword, value)) {
    const holdsOne = HOLD_ONE.includes(keyword) && isSchema(value);
    return holdsOne ? [{ steps: [keyword], schema: value }] : [];
  }
  return Object.entries(value).flatMap(([name, schema]) =>
    isSchema(schema) ? [{ steps: [keyword, name], schema }] : []
  );
}

/** Returns a copy of a schema in which each direct subschema is replaced. */
export function mapSubschemas(schema: Keywords, replace: (inner: Schema) => Schema): Keywords {
  const copy = { ...schema };
  for (const [keyword, value] of Object.entries(schema)) {
    for (const { steps: [, name], schema: inner } of subschemasOf(keyword, value)) {
      if (name === undefined) {
        copy[keyword] = replace(inner);
        continue;
      }
      if (copy[keyword] === value) {
        copy[keyword] = Array.isArray(value) ? [...value] : { ...value! };
      }
      defineMember(copy[keyword] as object, name, replace(inner));
    }
  }
  return copy;
}

/** Tells whether a keyword looks like a check, but is none in this schema of draft-07. */
export function isIgnoredByDraft07(keyword: string, schema: Keywords): boolean {
  if (keyword === "$ref" || INERT.includes(keyword)) return false;
  if (keyword === "additionalItems" && !Array.isArray(schema.items)) return true;

  const isCheck = KEYWORDS.includes(keyword) ||
    ["additionalItems", "dependencies"].includes(keyword);
  return NEWER_KEYWORDS.includes(keyword) || isCheck && typeof schema.$ref === "string";
}

/** The name in draft 2020-12 of a keyword that holds subschemas in draft-07. */
function newNameOf(keyword: string, schema: Keywords): string {
  if (keyword === "dependencies") return "dependentSchemas";
  if (!Array.isArray(schema.items)) return keyword;
  if (keyword === "items") return "prefixItems";
  return keyword === "additionalItems" ? "items" : keyword;
}

/** Spells the keywords of one schema of draft-07 as draft 2020-12 does. Its subschemas stay. */
export function upgradeKeywords(schema: Keywords): Keywords {
  const upgraded: Keywords = {};
  for (const [keyword, value] of Object.entries(schema)) {
    if (isIgnoredByDraft07(keyword, schema)) continue;
    defineMember(
      upgraded,
      keyword === "dependencies" ? keyword : newNameOf(keyword, schema),
      value,
    );
  }
  return splitDependencies(upgraded);
}

/** Adds the entries of `dependencies` to the two keywords that have replaced it. */
export function splitDependencies({ dependencies, ...keywords }: Keywords): Keywords {
  const names = new Map(Object.entries(keywords.dependentRequired ?? {}));
  const schemas = new Map(Object.entries(keywords.dependentSchemas ?? {}));
  for (const [name, added] of Object.entries(dependencies ?? {})) {
    if (Array.isArray(added)) names.set(name, [...new Set([names.get(name) ?? [], added].flat())]);
    else schemas.set(name, schemas.has(name) ? { allOf: [schemas.get(name), added] } : added);
  }

  if (names.size > 0) keywords.dependentRequired = Object.fromEntries(names);
  if (schemas.size > 0) keywords.dependentSchemas = Object.fromEntries(schemas);
  return keywords;
}

/** Rewrites a whole schema of draft-07 for draft 2020-12, with the references into itself. */
export function upgradeSchema(root: Schema): Schema {
  const upgrade = (schema: Schema): Schema => {
    if (!isPlainObject(schema)) return schema;

    const upgraded = mapSubschemas(upgradeKeywords(schema), upgrade);
    const { $id, $ref, $schema } = upgraded;
    if ($schema !== undefined) upgraded.$schema = SCHEMA_2020_12;
    if (typeof $ref === "string" && $ref.startsWith("#/")) {
      upgraded.$ref = upgradePointer(root, $ref);
    }
    if (typeof $id === "string" && $id.startsWith("#")) {
      delete upgraded.$id;
      if (/^#[A-Za-z]/.test($id)) upgraded.$anchor = $id.slice(1);
    }
    return upgraded;
  };
  return upgrade(root);
}

function upgradePointer(root: Schema, reference: string): string {
  const tokens = reference.split("/");
  let schema: unknown = root;
  for (let at = 1; at < tokens.length && isRecord(schema); at++) {
    const keyword = tokens[at]!;
    const value = schema[keyword];
    tokens[at] = newNameOf(keyword, schema);
    if (!holdsSeveral(keyword, value) || ++at === tokens.length) schema = value;
    else {schema =
        value[decodeURIComponent(tokens[at]!).replaceAll("~1", "/").replaceAll("~0", "~")];}
  }
  return tokens.join("/");
}

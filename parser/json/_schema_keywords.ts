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
  "contentMediaType",
  "contentSchema",
  "default",
  "definitions",
  "deprecated",
  "description",
  "examples",
  "readOnly",
  "title",
  "writeOnly",
];

/** The annotations that other specifications and editors add, apart from those that begin with `x-`. */
const FOREIGN_ANNOTATIONS: readonly string[] = [
  // OpenAPI
  ...["discriminator", "example", "externalDocs", "xml"],
  // Visual Studio Code
  ...["allowComments", "allowTrailingCommas", "defaultSnippets", "deprecationMessage"],
  ...["doNotSuggest", "enumDescriptions", "errorMessage", "markdownDeprecationMessage"],
  ...["markdownDescription", "markdownEnumDescriptions", "patternErrorMessage", "suggestSortText"],
  // Generators of forms and types
  ...["enumNames", "tsEnumNames", "tsType"],
];

/** The keywords of draft-07 and OpenAPI 3.0 that draft 2020-12 spells differently. */
const OLDER_KEYWORDS: readonly string[] = [
  "additionalItems",
  "definitions",
  "dependencies",
  "nullable",
];

/** Tells whether a name is a keyword of a draft that is read, or a known annotation. */
export function isKnownKeyword(keyword: string): boolean {
  return KEYWORDS.includes(keyword) || OLDER_KEYWORDS.includes(keyword) ||
    FOREIGN_ANNOTATIONS.includes(keyword) || keyword.startsWith("x-");
}

export function isSchema(value: unknown): value is Schema {
  return typeof value === "boolean" || isRecord(value);
}

/** Tells whether a keyword has a say in which values are valid, or in what references mean. */
export function isCheck(keyword: string): boolean {
  return !INERT.includes(keyword) &&
    (KEYWORDS.includes(keyword) || OLDER_KEYWORDS.includes(keyword));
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

/** Tells whether a schema has a list in `items` at any depth, which only draft-07 allows. */
export function hasOlderTuple(root: Schema): boolean {
  const found = new Set([root]);
  for (const schema of found) {
    if (typeof schema !== "object") continue;
    if (Array.isArray(schema.items)) return true;
    for (const [keyword, value] of Object.entries(schema)) {
      for (const inner of subschemasOf(keyword, value)) found.add(inner.schema);
    }
  }
  return false;
}

/** Returns a copy of a schema in which each direct subschema is replaced. */
export function mapSubschemas(
  schema: Keywords,
  replace: (inner: Schema, steps: string[]) => Schema,
): Keywords {
  const copy = { ...schema };
  for (const [keyword, value] of Object.entries(schema)) {
    for (const { steps, schema: inner } of subschemasOf(keyword, value)) {
      const name = steps[1];
      if (name === undefined) {
        copy[keyword] = replace(inner, steps);
        continue;
      }
      if (copy[keyword] === value) {
        copy[keyword] = Array.isArray(value) ? [...value] : { ...value! };
      }
      defineMember(copy[keyword] as object, name, replace(inner, steps));
    }
  }
  return copy;
}

/** Tells whether a keyword looks like a check, but is none in this schema of draft-07. */
export function isIgnoredByDraft07(keyword: string, schema: Keywords): boolean {
  if (!isCheck(keyword)) return false;
  if (keyword === "additionalItems" && !Array.isArray(schema.items)) return true;
  return NEWER_KEYWORDS.includes(keyword);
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
  return upgradeNullable(splitDependencies(upgraded));
}

/** Replaces the `nullable` of OpenAPI 3.0 by the type `null`. */
export function upgradeNullable({ nullable, ...keywords }: Keywords): Keywords {
  if (nullable !== true || keywords.type === undefined) return keywords;
  return { ...keywords, type: [...new Set([keywords.type, "null"].flat())] };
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

/** Rewrites a whole schema for draft 2020-12, with the references into itself. */
export function upgradeSchema(root: Schema, keywordsOf: (schema: Keywords) => Keywords): Schema {
  const upgrade = (schema: Schema): Schema => {
    if (!isPlainObject(schema)) return schema;

    const upgraded = mapSubschemas(keywordsOf(schema), upgrade);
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

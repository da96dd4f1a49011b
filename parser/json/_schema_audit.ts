/** Finds the parts of a valid schema that look like a check, but would check nothing. */
import { type Keywords, resolveLocalReference } from "../../_internal/declared_properties.ts";
import { isPlainObject } from "../../_internal/records.ts";
import { type Schema, schemasOf } from "./_schema_documents.ts";
import { FORMATS, isRegex } from "./_schema_formats.ts";
import { KEYWORDS } from "./_schema_meta.ts";
import { JsonPointer } from "./pointer.ts";

/** The annotations that OpenAPI 3.1 adds, and the earlier name of `$defs`. */
const OTHER_KEYWORDS = ["discriminator", "example", "externalDocs", "xml", "definitions"];

/** The keywords that have no effect without another. */
const COMPANIONS: Readonly<Record<string, readonly string[]>> = {
  if: ["then", "else"],
  then: ["if"],
  else: ["if"],
  minContains: ["contains"],
  maxContains: ["contains"],
};

/** The keywords that apply to values of one type only. */
const KEYWORDS_BY_TYPE: Readonly<Record<string, readonly string[]>> = {
  string: ["minLength", "maxLength", "pattern", "format"],
  number: ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"],
  array: [
    "items",
    "prefixItems",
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
    "minProperties",
    "maxProperties",
  ],
};

/** The references whose type can be inferred. */
const TYPED_REFERENCE = /^#(?:\/(?:\$defs|definitions)\/[^/~%]+)?$/;

/** Describes what is wrong with one keyword of a schema, if anything is. */
export type Rule = (keyword: string, schema: Keywords) => string | undefined;

/** Applies a rule to each keyword of a schema and of its subschemas, and lists the findings. */
export function audit(root: Schema, rule: Rule): string[] {
  const findings: string[] = [];
  const paths = new Map<unknown, string[]>([[root, []]]);

  for (const [schema, path] of paths) {
    if (typeof schema !== "object" || schema === null) continue;
    if (!isPlainObject(schema)) {
      findings.push(`"${JsonPointer.from(path)}" is not a plain object, so it checks nothing`);
      continue;
    }

    for (const [keyword, value] of Object.entries(schema)) {
      const finding = rule(keyword, schema as Keywords);
      if (finding !== undefined) {
        findings.push(`"${JsonPointer.from([...path, keyword])}" ${finding}`);
      }

      for (const [index, inner] of schemasOf(keyword, value).entries()) {
        const steps = inner === value ? [keyword] : [keyword, Object.keys(value as object)[index]!];
        if (!paths.has(inner)) paths.set(inner, [...path, ...steps]);
      }
    }
  }
  return findings;
}

/** Finds a keyword that is unknown, or that has no effect where it stands. */
export function findIgnored(keyword: string, schema: Keywords): string | undefined {
  if (keyword.startsWith("x-") || OTHER_KEYWORDS.includes(keyword)) return undefined;
  if (!KEYWORDS.includes(keyword)) return 'is not a keyword (begin your own with "x-")';
  if (Number.isNaN(schema[keyword])) return "is NaN";

  const companions = COMPANIONS[keyword];
  if (companions !== undefined && !companions.some((name) => name in schema)) {
    return `has no effect without "${companions.join('" or "')}"`;
  }

  if (schema.type === undefined) return undefined;
  const types = [schema.type].flat().map((type) => type === "integer" ? "number" : type);
  for (const [type, keywords] of Object.entries(KEYWORDS_BY_TYPE)) {
    if (keywords.includes(keyword) && !types.includes(type)) {
      return `has no effect, since it applies only to the type "${type}"`;
    }
  }
  return undefined;
}

/** Finds a keyword that a strict schema could not check, or could not infer a type from. */
export function findUnsupported(
  keyword: string,
  schema: Keywords,
  root: Schema,
): string | undefined {
  const value = schema[keyword] as string;
  switch (keyword) {
    case "format":
      if (FORMATS.has(value)) return undefined;
      return `is "${value}", which cannot be checked (use ${[...FORMATS.keys()].join(", ")})`;
    case "pattern":
      return isRegex(value) ? undefined : "is not a regular expression";
    case "patternProperties":
      if (Object.keys(value).every(isRegex)) return undefined;
      return "has a key that is not a regular expression";
    case "$ref":
      if (!TYPED_REFERENCE.test(value)) return 'must be "#" or "#/$defs/NAME"';
      return resolveLocalReference(root, value) === undefined ? "leads to no schema" : undefined;
    case "$dynamicRef":
      return 'is not supported (use "$ref")';
    case "$id":
      return schema === root ? undefined : "is supported only at the root";
    default:
      return undefined;
  }
}

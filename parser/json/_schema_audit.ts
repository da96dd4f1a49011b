/** Finds the parts of a valid schema that look like a check, but would check nothing. */
import { type Keywords, resolveLocalReference } from "../../_internal/declared_properties.ts";
import { isPlainObject } from "../../_internal/records.ts";
import { ENCODINGS } from "./_schema_encodings.ts";
import { formatNames, isRegex, NUMBER_FORMATS } from "./_schema_formats.ts";
import {
  isIgnoredByDraft07,
  KEYWORDS_BY_TYPE,
  type Schema,
  subschemasOf,
} from "./_schema_keywords.ts";
import { KEYWORDS } from "./_schema_meta.ts";
import { pointerOf } from "./_pointer_text.ts";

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
      findings.push(`"${pointerOf(path)}" is not a plain object, so it checks nothing`);
      continue;
    }

    for (const [keyword, value] of Object.entries(schema)) {
      const finding = rule(keyword, schema as Keywords);
      if (finding !== undefined) {
        findings.push(`"${pointerOf([...path, keyword])}" ${finding}`);
      }

      for (const { steps, schema: inner } of subschemasOf(keyword, value)) {
        if (!paths.has(inner)) paths.set(inner, [...path, ...steps]);
      }
    }
  }
  return findings;
}

/** Finds a keyword that is unknown, or that has no effect where it stands. */
export function findIgnored(keyword: string, schema: Keywords): string | undefined {
  if (keyword.startsWith("x-") || OTHER_KEYWORDS.includes(keyword)) return undefined;
  if (keyword === "dependencies") return 'is spelt "dependentRequired" or "dependentSchemas"';
  if (!KEYWORDS.includes(keyword)) return 'is not a keyword (begin your own with "x-")';
  if (Number.isNaN(schema[keyword])) return "is NaN";
  if (keyword === "contentSchema") return "is not checked (parse the text, and check the result)";
  if (keyword === "contentEncoding" && !ENCODINGS.has(schema[keyword])) {
    return `is "${schema[keyword]}", which cannot be checked (use ${
      [...ENCODINGS.keys()].join(", ")
    })`;
  }

  const companions = COMPANIONS[keyword];
  if (companions !== undefined && !companions.some((name) => name in schema)) {
    return `has no effect without "${companions.join('" or "')}"`;
  }

  return findOtherType(keyword, schema);
}

/** As `findIgnored()`, for a schema of draft-07. */
export function findIgnoredByDraft07(keyword: string, schema: Keywords): string | undefined {
  if (isIgnoredByDraft07(keyword, schema)) return "has no effect here in draft-07";
  const isOlder = keyword === "additionalItems" || keyword === "dependencies";
  return isOlder ? findOtherType(keyword, schema) : findIgnored(keyword, schema);
}

function findOtherType(keyword: string, schema: Keywords): string | undefined {
  const needed = keyword === "format"
    ? NUMBER_FORMATS.has(schema.format as string) ? "number" : "string"
    : Object.keys(KEYWORDS_BY_TYPE).find((type) => KEYWORDS_BY_TYPE[type]!.includes(keyword));
  if (needed === undefined || schema.type === undefined) return undefined;

  const types = [schema.type].flat().map((type) => type === "integer" ? "number" : type);
  if (types.includes(needed)) return undefined;
  return `has no effect, since it applies only to the type "${needed}"`;
}

/** Finds a `format` that a typed schema could not check. */
export function findUncheckedFormat(keyword: string, { format }: Keywords): string | undefined {
  if (keyword !== "format" || formatNames().includes(format as string)) return undefined;
  if (format === "binary") return 'is "binary", which only JsonSchema.strict() checks';
  return `is "${format}", which cannot be checked (use ${formatNames().join(", ")})`;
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
      if (value === "binary") {
        const ignored = KEYWORDS_BY_TYPE.string!.find((name) =>
          name in schema && name !== "format"
        );
        return ignored &&
          `is "binary", so the value is a file, for which "${ignored}" is not checked`;
      }
      return findUncheckedFormat(keyword, schema);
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

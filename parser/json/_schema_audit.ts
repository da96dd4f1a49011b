/** Finds the parts of a valid schema that look like a check, but would check nothing. */
import type { Keywords } from "../../_internal/declared_properties.ts";
import { isPlainObject } from "../../_internal/records.ts";
import { JsonSchemaError, type SchemaDocuments } from "./_schema_documents.ts";
import { ENCODINGS } from "./_schema_encodings.ts";
import { formatNames } from "./_schema_formats.ts";
import { isIgnoredByDraft07, isKnownKeyword, KEYWORDS_BY_TYPE } from "./_schema_keywords.ts";

/** The keywords that have no effect without another. */
const COMPANIONS: ReadonlyMap<string, readonly string[]> = new Map([
  ["if", ["then", "else"]],
  ["then", ["if"]],
  ["else", ["if"]],
  ["minContains", ["contains"]],
  ["maxContains", ["contains"]],
]);

/** Describes what is wrong with one keyword of a schema, if anything is. */
export type Rule = (
  keyword: string,
  schema: Keywords,
  documents: SchemaDocuments,
) => string | undefined;

/** Applies rules to each keyword that a value can meet, except the allowed ones, and throws the findings. */
export function audit(
  documents: SchemaDocuments,
  rules: readonly Rule[],
  allowed: readonly string[] | true = [],
): void {
  const findings: string[] = [];
  for (const [schema, place] of documents.reachable()) {
    if (!isPlainObject(schema)) {
      findings.push(`"${place}" is not a plain object, so it checks nothing`);
      continue;
    }

    for (const [keyword, value] of Object.entries(schema)) {
      if (value === undefined || allowed === true || allowed.includes(keyword)) continue;
      const finding = rules.map((rule) => rule(keyword, schema, documents)).find(Boolean);
      if (finding !== undefined) findings.push(`"${place}/${keyword}" ${finding}`);
    }
  }

  if (findings.length === 0) return;
  throw new JsonSchemaError("invalid", `The schema is wrong: ${findings.join("; ")}`);
}

/** Finds a keyword that is unknown, or that its draft ignores where it stands. */
export const findIgnored: Rule = (keyword, schema, documents) => {
  if (!isKnownKeyword(keyword)) {
    return 'is not a keyword (begin your own with "x-", or use "allowKeywords")';
  }

  const isDraft07 = documents.resourceOf(schema).dialect.draft === "07";
  if (isDraft07 && isIgnoredByDraft07(keyword, schema)) return "has no effect here in draft-07";
  if (!isDraft07 && keyword === "additionalItems") return "has no effect in draft 2020-12";

  if (keyword === "nullable" && schema.nullable !== false && schema.type === undefined) {
    return 'has no effect without "type" (write { anyOf: [schema, { type: "null" }] })';
  }

  const companions = COMPANIONS.get(keyword);
  if (companions === undefined || companions.some((name) => name in schema)) return undefined;
  return `has no effect without "${companions.join('" or "')}"`;
};

/** Finds a `format` or a `contentEncoding` that cannot be checked. */
export const findUncheckedFormat: Rule = (keyword, schema) => {
  if (keyword !== "format" && keyword !== "contentEncoding") return undefined;
  const known: unknown[] = keyword === "format" ? formatNames() : [...ENCODINGS.keys()];
  if (known.includes(schema[keyword])) return undefined;
  return `is "${schema[keyword]}", which cannot be checked ` +
    `(add "${keyword}" to "allowKeywords", or use ${known.join(", ")})`;
};

/** Finds a keyword for a type that the schema excludes, such as `minLength` on an array. */
export const findOtherType: Rule = (keyword, schema) => {
  if (Number.isNaN(schema[keyword])) return "is NaN";
  const [needed] = Object.entries(KEYWORDS_BY_TYPE).find(([, all]) => all.includes(keyword)) ?? [];
  if (needed === undefined || schema.type === undefined) return undefined;

  const types = [schema.type].flat().map((type) => type === "integer" ? "number" : type);
  if (types.includes(needed)) return undefined;
  return `has no effect, since it applies only to the type "${needed}"`;
};

/** Finds a keyword that a strict schema cannot apply. A broken reference or pattern throws its own error. */
export const findUnsupported: Rule = (keyword, schema, documents) => {
  if (keyword === "$ref") documents.resolve(schema.$ref as string, documents.resourceOf(schema));
  if (keyword === "pattern") documents.patternOf(schema.pattern as string);
  if (keyword === "patternProperties") {
    for (const source of Object.keys(schema.patternProperties!)) documents.patternOf(source);
  }

  if (keyword === "$dynamicRef") {
    return 'must name a "$dynamicAnchor" that only one schema has, or that the root has and ' +
      'otherwise only parts with an "$id" (or use "$ref")';
  }
  if (keyword !== "format" || schema.format !== "binary") return undefined;

  const ignored = KEYWORDS_BY_TYPE.string!.find((name) => name in schema);
  return ignored && `is "binary", so the value is a file, for which "${ignored}" is not checked`;
};

/** The rules for schemas of drafts 2020-12 and 07, as schemas: what their core and validation documents say of each keyword. */

/** The URIs of the dialects. */
export const SCHEMA_2020_12 = "https://json-schema.org/draft/2020-12/schema";
export const SCHEMA_07 = "http://json-schema.org/draft-07/schema";

const VOCABULARY = "https://json-schema.org/draft/2020-12/vocab/";
const any = { $dynamicRef: "#meta" };
const many = { type: "array", minItems: 1, items: any };
const named = { type: "object", additionalProperties: any };
const count = { type: "integer", minimum: 0 };
const text = { type: "string" };
const flag = { type: "boolean" };
const names = { type: "array", items: text, uniqueItems: true };
const anchor = { type: "string", pattern: "^[A-Za-z_][-A-Za-z0-9._]*$" };
const uri = { type: "string", format: "uri-reference" };

/** The names that `type` can have. */
export const TYPE_NAMES: readonly string[] = [
  "array",
  "boolean",
  "integer",
  "null",
  "number",
  "object",
  "string",
];

const PARTS: Readonly<Record<string, Record<string, unknown>>> = {
  core: {
    $id: { type: "string", format: "uri-reference", pattern: "^[^#]*#?$" },
    $schema: { type: "string", format: "uri" },
    $ref: uri,
    $dynamicRef: uri,
    $anchor: anchor,
    $dynamicAnchor: anchor,
    $vocabulary: { type: "object", additionalProperties: flag },
    $comment: text,
    $defs: named,
  },
  applicator: {
    prefixItems: many,
    items: any,
    contains: any,
    additionalProperties: any,
    properties: named,
    patternProperties: named,
    dependentSchemas: named,
    propertyNames: any,
    if: any,
    then: any,
    else: any,
    allOf: many,
    anyOf: many,
    oneOf: many,
    not: any,
  },
  unevaluated: { unevaluatedItems: any, unevaluatedProperties: any },
  validation: {
    type: {
      anyOf: [
        { enum: TYPE_NAMES },
        { type: "array", items: { enum: TYPE_NAMES }, minItems: 1, uniqueItems: true },
      ],
    },
    const: true,
    enum: { type: "array" },
    multipleOf: { type: "number", exclusiveMinimum: 0 },
    maximum: { type: "number" },
    exclusiveMaximum: { type: "number" },
    minimum: { type: "number" },
    exclusiveMinimum: { type: "number" },
    maxLength: count,
    minLength: count,
    pattern: text,
    maxItems: count,
    minItems: count,
    uniqueItems: flag,
    maxContains: count,
    minContains: count,
    maxProperties: count,
    minProperties: count,
    required: names,
    dependentRequired: { type: "object", additionalProperties: names },
  },
  "meta-data": {
    title: text,
    description: text,
    default: true,
    deprecated: flag,
    readOnly: flag,
    writeOnly: flag,
    examples: { type: "array" },
  },
  "format-annotation": { format: text },
  content: { contentEncoding: text, contentMediaType: text, contentSchema: any },
};

/** The keywords of all vocabularies. */
export const KEYWORDS: readonly string[] = Object.values(PARTS).flatMap(Object.keys);

/** The keywords of draft 2020-12 that draft-07 does not have. */
export const NEWER_KEYWORDS: readonly string[] = [
  "$anchor",
  "$defs",
  "$dynamicAnchor",
  "$dynamicRef",
  "$vocabulary",
  "contentSchema",
  "dependentRequired",
  "dependentSchemas",
  "deprecated",
  "maxContains",
  "minContains",
  "prefixItems",
  "unevaluatedItems",
  "unevaluatedProperties",
];

/** The rules of draft-07. Published schemas refer to its definitions by these names. */
function draft07(): Record<string, unknown> {
  const schema = { $ref: "#" };
  const schemas = { ...many, items: schema };
  const byName = { ...named, additionalProperties: schema };
  const counterparts = new Map<unknown, unknown>([[any, schema], [many, schemas], [named, byName]]);
  const shared = Object.values(PARTS).flatMap(Object.entries)
    .filter(([keyword]) => !NEWER_KEYWORDS.includes(keyword))
    .map(([keyword, rule]) => [keyword, counterparts.get(rule) ?? rule]);

  return {
    $schema: SCHEMA_07,
    $id: SCHEMA_07,
    type: ["object", "boolean"],
    properties: {
      ...Object.fromEntries(shared),
      $id: uri,
      definitions: byName,
      items: { anyOf: [schema, schemas] },
      additionalItems: schema,
      dependencies: { type: "object", additionalProperties: { anyOf: [schema, names] } },
    },
    definitions: {
      schemaArray: schemas,
      nonNegativeInteger: count,
      nonNegativeIntegerDefault0: count,
      simpleTypes: { enum: TYPE_NAMES },
      stringArray: names,
    },
  };
}

function part(name: string, properties: Record<string, unknown>): Record<string, unknown> {
  return {
    $schema: SCHEMA_2020_12,
    $id: `https://json-schema.org/draft/2020-12/meta/${name}`,
    $dynamicAnchor: "meta",
    type: ["object", "boolean"],
    properties,
  };
}

/** The documents of the dialects, by URI. */
export const METASCHEMAS: Readonly<Record<string, unknown>> = {
  [SCHEMA_07]: /* @__PURE__ */ draft07(),
  [SCHEMA_2020_12]: {
    $schema: SCHEMA_2020_12,
    $id: SCHEMA_2020_12,
    $vocabulary: Object.fromEntries(
      Object.keys(PARTS).map((name) => [`${VOCABULARY}${name}`, true]),
    ),
    $dynamicAnchor: "meta",
    allOf: Object.keys(PARTS).map((name) => ({ $ref: `meta/${name}` })),
    type: ["object", "boolean"],
    properties: { dependencies: { type: "object", additionalProperties: { anyOf: [any, names] } } },
  },
  ...Object.fromEntries(
    Object.entries(PARTS).map(([name, properties]) => {
      const schema = part(name, properties);
      return [schema.$id, schema];
    }),
  ),
};

/** The keywords, formats and references of Ajv's manual. */
import { z } from "npm:zod@4.6.7";
import { JsonSchema } from "../../../parser/json/mod.ts";
import type { Case } from "../case.ts";
import {
  compareValidation,
  createAjv,
  createAjv2020,
  createAjvWithFormats,
  DRAFT_07,
  type Validation,
} from "./_test_schema_rig.ts";

const STRING = { type: "string" };
const INTEGER = { type: "integer" };
const ADDRESS = { $id: "https://shop.example/address", type: "object", required: ["city"] };

const withFormats = {
  ajv: createAjvWithFormats,
  load: (schema: object) => new JsonSchema(schema, { checkFormats: true }),
};

const VALIDATIONS: readonly Validation[] = [
  {
    task: "Validate an object against a schema",
    schema: {
      type: "object",
      properties: { id: INTEGER, name: STRING },
      required: ["id"],
      additionalProperties: false,
    },
    valid: [{ id: 1, name: "Ada" }],
    invalid: [{ name: "Ada" }, { id: "1" }, { id: 1, admin: true }],
  },
  {
    task: "Limit a number or a string",
    schema: { type: ["number", "string"], exclusiveMinimum: 0, maxLength: 2, pattern: "^\\p{L}" },
    valid: [0.5, "é😀"],
    invalid: [0, "abc", "1", NaN],
  },
  {
    task: "Require a multiple of 0.01",
    schema: { type: "number", multipleOf: 0.01 },
    valid: [0.5],
    invalid: [19.99, 0.005],
    difference: {
      kind: "harmless",
      reason: "Numbers are divided as decimals, so 19.99 is valid without `multipleOfPrecision`.",
      result: [0.5, 19.99],
    },
  },
  {
    task: "Allow `null` with `nullable`",
    schema: { type: "string", nullable: true },
    load: JsonSchema.typed,
    valid: ["a", null],
    invalid: [1],
  },
  {
    task: "Require distinct items, and one of a kind",
    schema: { type: "array", uniqueItems: true, contains: INTEGER, maxItems: 3 },
    valid: [[1, { a: 1 }]],
    invalid: [["a"], [1, { a: 1 }, { a: 1 }]],
  },
  {
    task: "Describe a tuple with a list in `items`",
    schema: { type: "array", items: [STRING, INTEGER], minItems: 2, additionalItems: false },
    valid: [["a", 1]],
    invalid: [[1, "a"], ["a", 1, 2]],
  },
  {
    task: "Describe a tuple with `prefixItems`",
    schema: { type: "array", prefixItems: [STRING, INTEGER], minItems: 2, items: false },
    ajv: createAjv2020,
    valid: [["a", 1]],
    invalid: [["a"], ["a", 1, 2]],
  },
  {
    task: "Check the keys and values of a map",
    schema: { type: "object", propertyNames: { maxLength: 2 }, additionalProperties: INTEGER },
    load: JsonSchema.strict,
    valid: [{ en: 1 }],
    invalid: [{ english: 1 }, { en: "1" }],
  },
  {
    task: "Require a property beside another with `dependencies`",
    schema: { type: "object", dependencies: { card: ["cvc"], gift: { required: ["to"] } } },
    load: JsonSchema.strict,
    valid: [{}, { card: 1, cvc: 2 }],
    invalid: [{ card: 1 }, { gift: 1 }],
  },
  {
    task: "Close an extended object with `unevaluatedProperties`",
    schema: { allOf: [{ properties: { id: INTEGER } }], unevaluatedProperties: false },
    ajv: createAjv2020,
    valid: [{ id: 1 }],
    invalid: [{ id: 1, admin: true }],
  },
  {
    task: "Combine schemas with `oneOf`, `not`, `enum` and `const`",
    schema: { oneOf: [{ enum: [1, "a", [2]] }, INTEGER], not: { const: 3 } },
    valid: ["a", [2], 2],
    invalid: [1, 3],
  },
  {
    task: "Choose a schema with `if`",
    schema: { if: STRING, then: { minLength: 2 }, else: INTEGER },
    valid: ["ab", 1],
    invalid: ["a", null],
  },
  {
    task: "Tell alternatives apart with `discriminator`",
    schema: {
      type: "object",
      discriminator: { propertyName: "kind" },
      required: ["kind"],
      oneOf: [
        { properties: { kind: { const: "cash" } } },
        { properties: { kind: { const: "card" }, pin: STRING }, required: ["pin"] },
      ],
    },
    ajv: () => createAjv({ discriminator: true }),
    valid: [{ kind: "cash" }],
    invalid: [{ kind: "card" }, { kind: "gold" }],
  },
  {
    task: "Describe a schema with the standard annotations",
    schema: { ...STRING, title: "Name", $comment: "", examples: ["a"], deprecated: true },
    valid: ["a"],
    invalid: [1],
  },
  {
    task: "Describe encoded content",
    schema: { ...STRING, contentMediaType: "application/json", contentSchema: INTEGER },
    load: JsonSchema.strict,
    valid: ["1", "?"],
    invalid: [1],
  },
  {
    task: "Load a schema with an editor's annotations",
    schema: { ...STRING, markdownDescription: "A *name*", "x-order": 1 },
    ajv: () => createAjv({ keywords: ["markdownDescription", "x-order"] }),
    load: JsonSchema.strict,
    valid: ["a"],
    invalid: [1],
  },
  {
    task: "Declare an annotation of your own",
    schema: { ...STRING, widget: "textarea" },
    ajv: () => createAjv({ keywords: ["widget"] }),
    load: (schema) => new JsonSchema(schema, { allowKeywords: ["widget"] }),
    valid: ["a"],
    invalid: [1],
  },
  {
    task: "Turn strict mode off",
    schema: { ...STRING, widget: "textarea", format: "semver", then: false },
    ajv: () => createAjv({ strict: false }),
    load: (schema) => new JsonSchema(schema, { allowKeywords: true, checkFormats: true }),
    valid: ["a"],
    invalid: [1],
  },
  {
    task: "Load a schema with a keyword for another type",
    schema: { ...STRING, additionalProperties: false },
    valid: ["a"],
    invalid: [{}],
  },
  {
    task: "Infer a type from a schema with a keyword for another type",
    schema: { type: "array", minLength: 1 },
    load: JsonSchema.typed,
    valid: [[], [1]],
    invalid: ["a"],
    difference: {
      kind: "protective",
      reason: "`typed()` and `strict()` throw where Ajv warns, since `minLength` on an array " +
        "would let an empty list in, and `properties` on an array would send its items whole. " +
        "Write `minItems` or `items`.",
      error: /applies only to the type "string"/,
    },
  },
  {
    task: "Give a default that is shorter than `minLength`",
    schema: { type: "object", properties: { name: { ...STRING, minLength: 1, default: "" } } },
    load: JsonSchema.typed,
    valid: [{}, { name: "Ada" }],
    invalid: [{ name: "" }],
  },
  {
    task: "Check dates and times",
    schema: { anyOf: ["date", "date-time", "duration"].map((format) => ({ ...STRING, format })) },
    ...withFormats,
    valid: ["2024-02-29", "2024-02-29T10:00:00+01:00", "P3D"],
    invalid: ["2023-02-29", "2024-02-29T10:00:00"],
  },
  {
    task: "Check a local time",
    schema: { anyOf: ["iso-time", "iso-date-time"].map((format) => ({ ...STRING, format })) },
    ...withFormats,
    valid: ["10:00:00", "2024-02-29T10:00:00", "2024-02-29 10:00:00Z"],
    invalid: ["25:00:00"],
  },
  {
    task: "Check addresses",
    schema: { anyOf: ["email", "url", "ipv4", "uuid"].map((format) => ({ ...STRING, format })) },
    ...withFormats,
    valid: ["ada@example.com", "https://example.com/a?b", "192.0.2.1"],
    invalid: ["ada", "/a", "192.0.2.256"],
  },
  {
    task: "Check the formats of OpenAPI",
    schema: {
      type: "object",
      properties: {
        data: { ...STRING, format: "byte" },
        file: { ...STRING, format: "binary" },
        id: { ...STRING, format: "int64" },
        count: { ...INTEGER, format: "int32" },
      },
    },
    ajv: createAjvWithFormats,
    load: JsonSchema.typed,
    valid: [{ data: "Zm8=", file: "?", id: "1", count: 1 }],
    invalid: [{ data: "?" }, { count: 2 ** 31 }],
  },
  {
    task: "Name an encoding of MIME",
    schema: {
      anyOf: ["quoted-printable", "7bit"].map((contentEncoding) => ({
        ...STRING,
        contentEncoding,
      })),
    },
    ...withFormats,
    valid: ["a=3D"],
    invalid: [1],
  },
  {
    task: "Load the schema that zod generates",
    schema: z.toJSONSchema(z.object({ id: z.cuid2(), tags: z.tuple([z.string()]).nullable() })),
    ajv: () => createAjv2020().addFormat("cuid2", true),
    valid: [{ id: "a1", tags: null }, { id: "a1", tags: ["a"] }],
    invalid: [{ id: "!", tags: null }],
  },
  {
    task: "Reuse a definition",
    schema: { type: "array", items: { $ref: "#/definitions/id" }, definitions: { id: INTEGER } },
    valid: [[1]],
    invalid: [["1"]],
  },
  {
    task: "Refer to the schema of another property",
    schema: { type: "object", properties: { from: INTEGER, to: { $ref: "#/properties/from" } } },
    load: JsonSchema.strict,
    valid: [{ to: 1 }],
    invalid: [{ to: "1" }],
  },
  {
    task: "Refer to a part by its `$id`",
    schema: { type: "object", properties: { home: ADDRESS, work: { $ref: ADDRESS.$id } } },
    load: JsonSchema.strict,
    valid: [{ work: { city: "Bern" } }],
    invalid: [{ work: {} }],
  },
  {
    task: "Refer to a schema in another file",
    schema: { $id: "https://shop.example/order", type: "array", items: { $ref: "address" } },
    ajv: () => createAjv({ schemas: [ADDRESS] }),
    load: (schema) => new JsonSchema(schema, { documents: { "file:///address.json": ADDRESS } }),
    valid: [[{ city: "Bern" }]],
    invalid: [[{}]],
  },
  {
    task: "Describe a tree",
    schema: { type: "object", properties: { children: { type: "array", items: { $ref: "#" } } } },
    load: JsonSchema.strict,
    valid: [{ children: [{ children: [] }] }],
    invalid: [{ children: [{ children: [1] }] }],
  },
  {
    task: "Extend a recursive schema with `$dynamicRef`",
    schema: { $dynamicAnchor: "node", type: "array", items: { $dynamicRef: "#node" } },
    ajv: createAjv2020,
    valid: [[[], [[]]]],
    invalid: [[[1]]],
  },
  {
    task: "Add a check beside a `$ref` in draft-07",
    schema: {
      $schema: DRAFT_07,
      items: { $ref: "#/definitions/id", minimum: 1 },
      definitions: { id: INTEGER },
    },
    valid: [[1]],
    invalid: [[0]],
  },
];

export const cases: readonly Case[] = VALIDATIONS.map(compareValidation);

import { assertEquals, assertThrows } from "@std/assert";
import { testBothWays } from "./_test_both_ways.ts";
import { JsonSchema, JsonSchemaError, type JsonSchemaOptions } from "./mod.ts";

type Options = Pick<JsonSchemaOptions, "allowKeywords">;

const STRING = { type: "string" };
const DRAFT_07 = "http://json-schema.org/draft-07/schema#";

const MAKERS: Record<string, (source: object, options?: Options) => JsonSchema> = {
  "new JsonSchema()": (source, options) =>
    new JsonSchema(source, { ...options, checkFormats: true }),
  "JsonSchema.typed()": JsonSchema.typed,
  "JsonSchema.strict()": JsonSchema.strict,
};

for (const [name, make] of Object.entries(MAKERS)) {
  Deno.test(`\`${name}\` refuses a keyword that would check nothing`, () => {
    const cases: [source: object, message: string][] = [
      [{ type: "object", requird: ["name"] }, '"/requird" is not a keyword'],
      [{ items: { anyOf: [true, { minlength: 1 }] } }, '"/items/anyOf/1/minlength"'],
      [{ $ref: "#/$defs/a", $defs: { a: { minlength: 1 } } }, '"#/$defs/a/minlength"'],
      [{ $ref: "#/x-a", "x-a": { minlength: 1 } }, '"#/x-a/minlength"'],
      [{ type: "string", format: "semver" }, '"/format" is "semver", which cannot be checked'],
      [{ contentEncoding: "base46" }, "cannot be checked"],
      [{ then: STRING }, 'without "if"'],
      [{ format: "semver" }, 'add "format" to "allowKeywords"'],
      [{ allOf: [STRING], nullable: true }, 'write { anyOf: [schema, { type: "null" }] }'],
      [{ minimum: 0, exclusiveMinimum: true }, 'move the number from "minimum"'],
      [{ items: { maximum: 0, exclusiveMaximum: true } }, 'move the number from "maximum"'],
      [{ $schema: DRAFT_07, prefixItems: [STRING] }, "no effect here in draft-07"],
      [{ items: new Map() }, "not a plain object"],
    ];
    for (const [source, message] of cases) {
      assertEquals(assertThrows(() => make(source), JsonSchemaError, message).code, "invalid");
    }
  });

  testBothWays(`\`${name}\` applies the checks beside a \`$ref\` in draft-07`, () => {
    const items = { $ref: "#/definitions/name", type: "string", minLength: 2 };
    const schema = make({ $schema: DRAFT_07, items, definitions: { name: { maxLength: 2 } } });
    assertEquals(["a", "ab", "abc", 1].filter((item) => schema.isValid([item])), ["ab"]);
  });

  Deno.test(`\`${name}\` admits \`nullable: false\` without a type`, () => {
    const schema = make({ allOf: [STRING], nullable: false });
    assertEquals(["a", null].filter((value) => schema.isValid(value)), ["a"]);
  });

  testBothWays(`\`${name}\` admits annotations`, () => {
    const schema = make({
      type: "string",
      example: "a",
      externalDocs: { url: "https://example.com" },
      markdownDescription: "A *name*",
      enumDescriptions: ["The first"],
      defaultSnippets: [{ body: "a" }],
      contentSchema: { type: "object" },
      "x-order": 1,
      misspelt: undefined,
    });
    assertEquals(schema.isValid("a"), true);
    assertEquals(schema.isValid(1), false);
  });

  Deno.test(`\`${name}\` admits the keywords in \`allowKeywords\``, () => {
    const source = { type: "string", widget: "textarea", format: "semver" };
    assertEquals(make(source, { allowKeywords: ["widget", "format"] }).isValid("a"), true);
    assertEquals(make(source, { allowKeywords: true }).isValid(1), false);
    assertThrows(() => make(source, { allowKeywords: ["widget"] }), JsonSchemaError, "semver");
  });

  testBothWays(`\`${name}\` reads \`nullable\` as the type "null"`, () => {
    for (const $schema of [undefined, DRAFT_07]) {
      const properties = { a: { ...STRING, nullable: true }, b: { ...STRING, nullable: false } };
      const schema = make({ ...$schema && { $schema }, properties });
      assertEquals(schema.parse({ a: null }), { a: null });
      assertEquals(schema.isValid({ a: 1 }), false);
      assertEquals(schema.isValid({ b: null }), false);

      const published = schema["~standard"].jsonSchema!.input({ target: "draft-2020-12" });
      assertEquals(published.properties, { a: { type: ["string", "null"] }, b: STRING });
    }
  });

  testBothWays(`\`${name}\` checks the formats of OpenAPI 3.0 and of Ajv`, () => {
    const cases: [format: string, valid: string, invalid: unknown][] = [
      ["byte", "Zm8=", "Zm8"],
      ["url", "https://example.com/a?b", "mailto:ada@example.com"],
      ["iso-time", "08:30:00", "24:00:00"],
      ["iso-date-time", "2024-02-29T08:30:00", "2023-02-29T08:30:00"],
      ["json-pointer-uri-fragment", "#/a%20b", "/a"],
      ["int64", "9007199254740993", 1],
    ];
    for (const [format, valid, invalid] of cases) {
      const schema = make({ type: "string", format });
      assertEquals(schema.isValid(valid), true, format);
      assertEquals(schema.isValid(invalid), false, format);
    }
  });

  testBothWays(`\`${name}\` reads \`dependencies\` and a list in \`items\` without a draft`, () => {
    const card = make({ dependencies: { card: ["cvc"] } });
    assertEquals(card.isValid({ card: 1, cvc: 1 }), true);
    assertEquals(card.isValid({ card: 1 }), false);

    const pair = make({ properties: { pair: { items: [STRING], additionalItems: false } } });
    assertEquals(pair.isValid({ pair: ["a"] }), true);
    assertEquals(pair.isValid({ pair: ["a", "b"] }), false);
  });
}

Deno.test("`new JsonSchema()` refuses a misspelt keyword in a document that it refers to", () => {
  const uri = "https://example.com/a.json";
  const documents = { [uri]: { minlength: 1 } };
  assertThrows(() => new JsonSchema({ $ref: uri }, { documents }), JsonSchemaError, uri);
  assertEquals(new JsonSchema(STRING, { documents }).isValid(""), true);
});

testBothWays("A default that breaks its schema fails only the value that needs it", () => {
  const properties = {
    name: { type: "string", minLength: 1, default: "" },
    note: { type: "string", default: null },
  };
  for (const schema of [JsonSchema.typed({ properties }), JsonSchema.strict({ properties })]) {
    assertEquals(schema.parse({ name: "Ada" }), { name: "Ada" });
    assertThrows(() => schema.parse({}), Error, "/name must have at least 1 characters");
  }
});

testBothWays("`JsonSchema.strict()` follows any reference into itself", () => {
  const user = { type: "object", properties: { id: { type: "integer" } } };
  const cases: [a: object, reference: string][] = [
    [user, "#/properties/a"],
    [{ $defs: { user } }, "#/properties/a/$defs/user"],
    [{ ...user, $anchor: "user" }, "#user"],
    [{ ...user, $id: "https://example.com/user" }, "https://example.com/user"],
  ];
  for (const [a, $ref] of cases) {
    const schema = JsonSchema.strict({ properties: { a, b: { $ref } } });
    assertEquals(schema.parse({ b: { id: 1, admin: true } }), { b: { id: 1 } }, $ref);
    assertEquals(schema.isValid({ b: { id: "1" } }), false, $ref);
  }
});

testBothWays("The references of a part keep their targets inside another schema", () => {
  const tree = JsonSchema.strict({
    type: "object",
    properties: { id: { $ref: "#/$defs/id" }, next: { $ref: "#" } },
    $defs: { id: { type: "integer" } },
  });
  const forest = JsonSchema.strict({ properties: { "a/b %": tree }, $defs: { id: STRING } });
  const list = JsonSchema.strict({ type: "array", items: forest });

  const parsed = list.parse([{ "a/b %": { next: { id: 1, admin: true } } }]);
  assertEquals(parsed, [{ "a/b %": { next: { id: 1 } } }]);
  assertEquals(list.isValid([{ "a/b %": { id: "1" } }]), false);
});

testBothWays("`JsonSchema.strict()` refuses a key of a map that matches no pattern", () => {
  const map = { type: "object", patternProperties: { "^[a-z-]+$": STRING } };
  const value = { "left-pad": "1", "base64-js": "2" };
  const manifests = JsonSchema.strict({ items: { properties: { dependencies: map } } });
  assertEquals(manifests["~standard"].validate([{ dependencies: value, other: 1 }]), {
    issues: [{
      path: ["0", "dependencies", "base64-js"],
      message: "must have a name that matches a pattern of its object",
    }],
  });

  assertEquals(JsonSchema.strict(map).parse({ a: "1", B: undefined }), { a: "1" });
  assertEquals(JsonSchema.strict({ ...map, additionalProperties: true }).parse(value), value);
});

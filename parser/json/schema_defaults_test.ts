import { assertEquals } from "@std/assert";
import { testBothWays } from "./_test_both_ways.ts";
import { JsonSchema } from "./mod.ts";

const PAGE = { type: "object", properties: { size: { type: "integer", default: 20 } } } as const;

const check = (schema: JsonSchema, value: unknown) => schema["~standard"].validate(value);

testBothWays("`JsonSchema.typed()` adds defaults to a copy of the value", () => {
  const filled = { size: 20 };
  const cases: [schema: object, input: unknown, output: unknown][] = [
    [PAGE, {}, filled],
    [PAGE, { size: 0 }, { size: 0 }],
    [{ prefixItems: [true], items: PAGE }, [{}, {}], [{}, filled]],
    [{ properties: { page: PAGE } }, {}, {}],
    [{ properties: { page: { ...PAGE, default: {} } } }, {}, { page: filled }],
    [{ allOf: [{ $ref: "#/$defs/page" }], $defs: { page: PAGE } }, {}, filled],
    [{ properties: { size: { $ref: "#/$defs/n" } }, $defs: { n: { default: 20 } } }, {}, filled],
    [{ oneOf: [{ required: ["a"], properties: { b: { default: 1 } } }, PAGE] }, {}, filled],
    [{ additionalProperties: PAGE }, { a: {} }, { a: filled }],
    [{ patternProperties: { "^a": PAGE } }, { a: {}, b: {} }, { a: filled, b: {} }],
    [{ if: { required: ["a"] }, then: PAGE }, { a: 1 }, { a: 1, ...filled }],
    [{ dependentSchemas: { a: PAGE } }, { a: 1 }, { a: 1, ...filled }],
    [{ properties: { name: { type: "string", default: null } } }, {}, {}],
    [{ properties: { next: { $ref: "#", default: {} } } }, {}, { next: {} }],
  ];
  for (const [schema, input, value] of cases) {
    const before = structuredClone(input);
    assertEquals(check(JsonSchema.typed(schema), input), { value }, JSON.stringify(schema));
    assertEquals(input, before);
  }
});

testBothWays("A default supplies a required property", () => {
  const source = { ...PAGE, required: ["size", "id"] };
  for (const schema of [JsonSchema.typed(source), JsonSchema.strict(source)]) {
    assertEquals(schema.parse({ id: 1 }), { id: 1, size: 20 });
    assertEquals(check(schema, {}).issues.length, 1);
    assertEquals(schema.isValid({ id: 1 }), false);
  }
});

testBothWays("Values do not share a default", () => {
  const schema = JsonSchema.typed({ properties: { tags: { default: [] } } });
  (check(schema, {}) as { value: { tags: string[] } }).value.tags.push("changed");
  assertEquals(check(schema, {}), { value: { tags: [] } });
});

testBothWays("`new JsonSchema()` treats a default as an annotation", () => {
  assertEquals(check(new JsonSchema(PAGE), {}), { value: {} });
});

testBothWays("A default does not replace a member that is not enumerable", () => {
  const source = { type: "object", properties: { role: { type: "string", default: "guest" } } };
  const hiding = (value) => Object.defineProperty({}, "role", { value });
  for (const schema of [JsonSchema.typed(source), JsonSchema.strict(source)]) {
    assertEquals(schema.parse(hiding("admin")).role, "admin");
    assertEquals(schema["~standard"].validate(hiding(5)).issues.length, 1);
  }
});

testBothWays(
  "An alternative that a default makes too large loses its undeclared properties",
  () => {
    const schema = JsonSchema.strict({
      oneOf: [{ ...PAGE, maxProperties: 1 }, { required: ["id"] }],
    });
    assertEquals(check(schema, { other: 1 }), { value: { size: 20 } });
  },
);

testBothWays("A default does not replace a value that an earlier alternative had removed", () => {
  const lenient = { properties: { id: { type: "integer" } } };
  const paged = { properties: { ...lenient.properties, ...PAGE.properties }, maxProperties: 2 };
  const schema = JsonSchema.strict({ items: { anyOf: [paged, lenient] } });
  assertEquals(check(schema, [{ id: 1, size: 5, other: 1 }]), { value: [{ id: 1, size: 5 }] });
  assertEquals(check(schema, [{ id: 1, size: "five" }]).issues.length, 1);
});

import { assertEquals, assertThrows } from "@std/assert";
import { parse } from "./parse.ts";
import { JsonSchema, JsonSchemaError } from "./schema.ts";

Deno.test("`JsonSchema.validate()` names the place, the keyword and the value", () => {
  const schema = new JsonSchema({
    type: "object",
    required: ["name"],
    properties: {
      name: true,
      port: { type: "integer", minimum: 1 },
      step: { multipleOf: 0.01 },
      mode: { enum: ["fast", "safe"] },
      hosts: { items: { $ref: "#/$defs/host" }, uniqueItems: true },
      log: {
        anyOf: [{ type: "string" }, { properties: { level: { type: "string" } }, type: "object" }],
      },
    },
    unevaluatedProperties: false,
    $defs: { host: { pattern: "^[a-z.]+$", maxLength: 5 } },
  });
  assertEquals(schema.validate({ name: "x", port: 80, step: 0.07, hosts: ["a.b", "c"] }), []);
  const text =
    '{"port": 0.50, "step": 0.075, "mode": "fsat", "hosts": ["A", "b", "b"], "log": {"level": 1}, "nmae": 1}';
  const issues = schema.validate(parse(text, { numbers: "source" }));
  assertEquals(issues.map(({ path, message }) => `${path}: ${message}`), [
    ': must have a member "name"',
    "/port: must be an integer, not 0.50",
    "/port: must be at least 1, not 0.50",
    "/step: must be a multiple of 0.01, unlike 0.075",
    '/mode: must be one of "fast", "safe", not "fsat"',
    "/hosts: must have no item twice",
    '/hosts/0: must match /^[a-z.]+$/, unlike "A"',
    "/log/level: must be a string, not 1",
    "/nmae: must not be there",
  ]);
});

Deno.test("`JsonSchema()` refuses schemas that are wrong, of another draft, or lead nowhere", () => {
  const cases: [unknown, string, string][] = [
    [{ type: "strng" }, "invalid", '"/type"'],
    [{ minLength: -1 }, "invalid", "at least 0"],
    [{ properties: { a: 5 } }, "invalid", '"/properties/a"'],
    [[], "invalid", "an object"],
    [{ $schema: "http://json-schema.org/draft-04/schema#" }, "dialect", "2020-12 and 07"],
  ];
  for (const [schema, code, message] of cases) {
    const error = assertThrows(() => new JsonSchema(schema), JsonSchemaError, message);
    assertEquals(error.code, code);
  }
  const away = new JsonSchema({ $ref: "https://example.com/a.json" });
  assertThrows(() => away.isValid(1), JsonSchemaError, "nothing is fetched");
  assertThrows(
    () => new JsonSchema({ $ref: "#/$defs/x" }).isValid(1),
    JsonSchemaError,
    "no schema",
  );
  assertThrows(() => new JsonSchema({ $ref: "#" }).isValid(1), JsonSchemaError, "more than 1000");
  assertThrows(() => new JsonSchema({ pattern: "(" }).isValid("a"), JsonSchemaError, "pattern");
});

Deno.test("`JsonSchema` follows values down, and numbers of any size", () => {
  const list = new JsonSchema({ type: "array", items: { $ref: "#" } });
  const deep = (levels: number) => JSON.parse("[".repeat(levels) + "]".repeat(levels));
  assertEquals(list.isValid(deep(400)), true);
  assertThrows(() => list.isValid(deep(100_000)), JsonSchemaError);
  const exact = (text: string) => parse(text, { numbers: "source" });
  const tens = new JsonSchema({ multipleOf: 10, type: "integer" });
  assertEquals(tens.isValid(exact("1e1000000000")), true);
  assertEquals(tens.isValid(exact("1e-1000000000")), false);
  assertEquals(
    new JsonSchema({ maximum: 9007199254740992 }).isValid(exact("9007199254740993")),
    false,
  );
  const items = Array.from({ length: 50_000 }, (_, i) => ({ id: `${i}` }));
  assertEquals(new JsonSchema({ uniqueItems: true }).isValid(items), true);
});

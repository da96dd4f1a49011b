import { assertEquals, assertThrows } from "@std/assert";
import { parse } from "./parse.ts";
import { testBothWays } from "./_test_both_ways.ts";
import { JsonSchema, JsonSchemaError } from "./schema.ts";

testBothWays("`JsonSchema.validate()` names the place, the keyword and the value", () => {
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

testBothWays(
  "`JsonSchema()` refuses schemas that are wrong, of another draft, or lead nowhere",
  () => {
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
  },
);

testBothWays("`JsonSchema` follows values down, and numbers of any size", () => {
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

testBothWays("`JsonSchema()` checks each schema that a reference leads to", () => {
  const wrong = { items: "string" };
  const uri = "https://example.com/a.json";
  const makers = [
    () => new JsonSchema({ $ref: "#/definitions/p", definitions: { p: wrong } }),
    () => new JsonSchema({ not: { $ref: "#/x/a" }, x: { a: { $ref: "#/x/b" }, b: wrong } }),
    () => new JsonSchema({ $ref: uri }, { documents: { [uri]: wrong } }),
  ];
  for (const make of makers) assertThrows(make, JsonSchemaError, 'is wrong at "/items"');

  const p = { $id: "#/definitions/p", description: null, items: { $ref: "#/definitions/q" } };
  const untidy = new JsonSchema({ $ref: "#/definitions/p", definitions: { p, q: { const: 1 } } });
  assertEquals([untidy.isValid([1]), untidy.isValid([2])], [true, false]);

  const unused = new JsonSchema({ definitions: { p: wrong } }, { documents: { [uri]: wrong } });
  assertEquals(unused.isValid([1]), true);
});

testBothWays("`JsonSchema` refuses an object whose data it cannot see", () => {
  class Hidden {
    get k() {
      return "x";
    }
  }
  const counts = { additionalProperties: { type: "integer" } };
  for (
    const value of [new Map([["k", "x"]]), new Set(), new Date(), new Uint8Array(), new Hidden()]
  ) {
    for (
      const schema of [{ type: "object", ...counts }, counts, { type: "object" }, { const: {} }]
    ) {
      assertEquals(new JsonSchema(schema).isValid(value), false, value.constructor.name);
    }
    assertEquals(new JsonSchema({ title: "Anything" }).isValid(value), true);
  }
  assertEquals(
    new JsonSchema(counts).validate(new Map())[0]?.message,
    "must be a plain object, not an instance of Map",
  );

  const visible = new class {
    k = 1;
  }();
  assertEquals(new JsonSchema({ type: "object", ...counts }).isValid(visible), true);
  assertEquals(new JsonSchema({ type: "object" }).isValid(new File([], "a")), true);
  assertEquals(new JsonSchema(counts).isValid(new File([], "a")), false);
});

testBothWays("`JsonSchema` reads draft-07 by `$schema` or by the option `draft`", () => {
  const $schema = "http://json-schema.org/draft-07/schema#";
  const source = {
    properties: {
      pair: { items: [{ type: "string" }], additionalItems: { $ref: "#/properties/pair/items/0" } },
    },
    dependencies: { pair: ["name"] },
  };
  for (
    const schema of [
      new JsonSchema({ $schema, ...source }),
      new JsonSchema(source, { draft: "07" }),
    ]
  ) {
    assertEquals(schema.validate({ pair: ["a", 1] }).map(({ path, keyword }) => [path, keyword]), [
      ["", "dependencies"],
      ["/pair/1", "type"],
    ]);
    const { properties } = schema["~standard"].jsonSchema!.input({ target: "draft-2020-12" });
    assertEquals(properties, {
      pair: {
        prefixItems: [{ type: "string" }],
        items: { $ref: "#/properties/pair/prefixItems/0" },
      },
    });
  }
  assertEquals(new JsonSchema({ $schema, pattern: "^\\_$" }).isValid("_"), true);
});

testBothWays("`JsonSchema` checks the formats that it knows under `checkFormats`", () => {
  const isValid = (format: string, checkFormats = false) =>
    new JsonSchema({ format }, checkFormats ? { checkFormats } : {}).isValid("no");
  assertEquals([isValid("email"), isValid("email", true), isValid("color")], [
    true,
    false,
    true,
  ]);
});

testBothWays("`JsonSchema` checks a declared property that is not enumerable", () => {
  const schema = new JsonSchema({ properties: { id: { type: "integer" } }, required: ["id"] });
  const hiding = (value) => Object.defineProperty({}, "id", { value });
  assertEquals([schema.isValid(hiding(1)), schema.isValid(hiding("1"))], [true, false]);
});

import { assertEquals, assertThrows } from "@std/assert";
import { testBothWays } from "./_test_both_ways.ts";
import { JsonSchema, JsonSchemaError, SchemaValidationError } from "./mod.ts";

const STRING = { type: "string" };
const A = { type: "object", properties: { a: STRING }, required: ["a"] };
const B = { type: "object", properties: { b: STRING }, required: ["b"] };

const check = (schema: object, value: unknown): unknown =>
  JsonSchema.strict(schema)["~standard"].validate(value);

testBothWays("`JsonSchema.strict()` refuses a check that would be off", () => {
  const cases: [schema: object, message: string][] = [
    [{ type: "string", minlength: 8 }, '"/minlength" is not a keyword'],
    [{ requird: ["a"] }, '"/requird" is not a keyword'],
    [
      { properties: { a: { anyOf: [true, { nullable: true }] } } },
      '"/properties/a/anyOf/1/nullable"',
    ],
    [{ format: "e-mail" }, '"/format" is "e-mail", which cannot be checked'],
    [{ format: "idn-email" }, "cannot be checked"],
    [{ type: "array", minLength: 1 }, 'only to the type "string"'],
    [{ then: A }, 'without "if"'],
    [{ maxContains: 1 }, 'without "contains"'],
    [{ pattern: "(" }, "The pattern of the schema is wrong"],
    [{ patternProperties: { "(": true } }, "The pattern of the schema is wrong"],
    [{ $dynamicRef: "#/$defs/a", $defs: { a: A } }, "must name a"],
  ];
  for (const [schema, message] of cases) {
    const error = assertThrows(() => JsonSchema.strict(schema), JsonSchemaError, message);
    assertEquals(error.code, "invalid");
  }
  assertThrows(() => JsonSchema.strict({ $ref: "#/$defs/a" }), JsonSchemaError, "to no schema");
});

testBothWays(
  "`JsonSchema.strict()` allows annotations, `x-` keywords and any property name",
  () => {
    const annotated = {
      ...{ title: "T", description: "D", deprecated: true, readOnly: true, writeOnly: false },
      ...{ $comment: "C", examples: [{ typo: 1 }], example: { typo: 1 }, "x-order": { typo: 1 } },
      ...{ contentMediaType: "text/plain", contentEncoding: "binary", default: "" },
    };
    const value = { minlength: "a" };
    assertEquals(check({ properties: { minlength: annotated } }, value), { value });
  },
);

testBothWays("`JsonSchema.strict()` keeps exactly the declared properties", () => {
  const all = { a: "a", b: "b", admin: true };
  const [a, b, ab] = [{ a: "a" }, { b: "b" }, { a: "a", b: "b" }];
  const cases: [schema: object, input: unknown, output: unknown][] = [
    [{ type: "object", properties: { bio: STRING } }, { bio: "x", admin: true }, { bio: "x" }],
    [{ properties: { list: { items: A } } }, { list: [all, all] }, { list: [a, a] }],
    [{ prefixItems: [A], items: B }, [all, all], [a, b]],
    [{ prefixItems: [A], unevaluatedItems: B }, [all, all], [a, b]],
    [{ allOf: [A, B] }, all, ab],
    [{ allOf: [{ properties: { x: A } }, { properties: { x: B } }] }, { x: all }, { x: ab }],
    [{ anyOf: [A, B] }, all, ab],
    [{ oneOf: [A, B] }, { a: "a", b: 1 }, a],
    [{ ...A, anyOf: [{ required: ["a"] }, { required: ["c"] }] }, all, a],
    [{ $ref: "#/$defs/a", $defs: { a: A } }, all, a],
    [{ properties: { x: { $ref: "#" } } }, { x: { x: all, y: 1 } }, { x: { x: {} } }],
    [{ if: A, then: B, else: { properties: { admin: true } } }, all, ab],
    [{ ...A, if: { properties: { b: { const: "c" } } }, then: { required: ["c"] } }, all, ab],
    [{ ...A, dependentSchemas: { a: B, c: { properties: { admin: true } } } }, all, ab],
    [{ ...A, not: { properties: { admin: STRING }, required: ["admin"] } }, all, a],
    [{ additionalProperties: A }, { x: all }, { x: a }],
    [{ unevaluatedProperties: A }, { x: all }, { x: a }],
    [{ patternProperties: { "^x": A } }, { x1: all }, { x1: a }],
    [{ ...A, additionalProperties: true }, all, all],
    [{ type: "object" }, all, all],
    [{ properties: { size: { default: 20 } } }, all, { size: 20 }],
    [A, JSON.parse('{"a":"a","__proto__":{"admin":true},"constructor":1}'), a],
  ];
  for (const [schema, input, value] of cases) {
    const before = JSON.stringify(input);
    assertEquals(check(schema, input), { value }, JSON.stringify(schema));
    assertEquals(JSON.stringify(input), before);
  }
});

testBothWays(
  "`JsonSchema.strict()` does not count undeclared properties towards a constraint",
  () => {
    assertEquals(check({ properties: { a: STRING }, minProperties: 1 }, { admin: true }), {
      issues: [{ path: [], message: "must have at least 1 members, and has 0" }],
    });
    assertEquals(check({ items: A, uniqueItems: true }, [{ a: "a" }, { a: "a", b: 1 }]), {
      issues: [{ path: [], message: "must have no item twice" }],
    });
    assertEquals(check({ oneOf: [A, { properties: { b: STRING } }] }, { a: "a", b: 1 }), {
      issues: [{ path: [], message: "must fit one alternative only, and fits 2" }],
    });
    assertEquals(check({ ...A, not: { properties: { admin: STRING } } }, { a: "a", admin: true }), {
      issues: [{ path: [], message: "must not fit the schema under `not`" }],
    });
  },
);

testBothWays("`JsonSchema.strict()` reports a missing property at its own path", () => {
  const issues = [{ path: ["user", "a"], message: "is required" }];
  for (const user of [A, { anyOf: [{ type: "null" }, A] }]) {
    assertEquals(check({ properties: { user } }, { user: {} }), { issues });
  }
  assertEquals(check({ dependentRequired: { a: ["b"] } }, { a: 1 }), {
    issues: [{ path: ["b"], message: 'is required beside "a"' }],
  });
});

testBothWays("`JsonSchema.strict()` checks formats", () => {
  const cases: [format: string, valid: string, invalid: string][] = [
    ["date-time", "2024-02-29T23:59:60Z", "2024-02-29T10:00:00"],
    ["date", "2000-02-29", "1900-02-29"],
    ["time", "08:30:00.5+01:00", "24:00:00Z"],
    ["duration", "P1DT2H", "PT"],
    ["email", "ada+tea@example.com", "no"],
    ["hostname", "a-b.example", "-a.example"],
    ["ipv4", "192.0.2.1", "192.0.2.256"],
    ["ipv6", "::ffff:192.0.2.1", "1::2::3"],
    ["uri", "https://example.com/a?b#c", "/a"],
    ["uri-reference", "../a", "a b"],
    ["iri", "https://example.com/ä", "ä"],
    ["iri-reference", "ä", "ä\\"],
    ["uuid", "00000000-0000-4000-8000-00000000000a", "0000"],
    ["uri-template", "/users/{id}{?a,b*}", "/users/{id"],
    ["json-pointer", "/a~1b", "/a~b"],
    ["relative-json-pointer", "1/a", "/a"],
    ["regex", "^a+$", "("],
  ];
  for (const [format, valid, invalid] of cases) {
    const schema = JsonSchema.strict({ format });
    assertEquals([schema.isValid(valid), schema.isValid(invalid)], [true, false], format);
  }
});

testBothWays(
  "`JsonSchema.typed()` checks a keyword or refuses it, and keeps undeclared properties",
  () => {
    const typed = (to: object) => JsonSchema.typed({ properties: { to } });
    const value = { to: "ada@example.com", admin: true };
    assertEquals(typed({ format: "email" }).parse(value), value);
    assertEquals(typed({ format: "email" }).isValid({ to: "no" }), false);
    assertEquals(typed(JsonSchema.typed({ type: "number" })).isValid(value), false);

    const unchecked = [{ minLenght: 1 }, { format: "emial" }, { type: "array", minLength: 1 }];
    for (const to of unchecked) assertThrows(() => typed(to), Error, Object.keys(to)[0]);
  },
);

testBothWays("`new JsonSchema()` checks `dependencies`, and that a number is finite", () => {
  const card = new JsonSchema({
    dependencies: { card: ["cvc"], gift: { required: ["to"] } },
    dependentRequired: { card: ["name"] },
    dependentSchemas: { gift: { required: ["from"] } },
  });
  const missing = (value: object) =>
    card.validate(value).map(({ message }) => message.split('"')[1]);
  assertEquals([missing({ card: 1 }), missing({ gift: 1 })], [["name", "cvc"], ["from", "to"]]);
  assertThrows(
    () => new JsonSchema({ dependencies: { card: "cvc" } }),
    Error,
    "/dependencies/card",
  );

  const number = new JsonSchema({ type: "number" });
  assertEquals([1.5, NaN, Infinity].map((value) => number.isValid(value)), [true, false, false]);
});

testBothWays("`JsonSchema.strict()` takes another schema as a part, and no other instance", () => {
  const user = JsonSchema.strict({ type: "object", properties: { id: { type: "integer" } } });
  const { validate } = JsonSchema.strict({ type: "array", items: user })["~standard"];
  assertEquals(validate([{ id: 1, admin: true }]), { value: [{ id: 1 }] });
  assertEquals("issues" in validate([{ id: "no" }]), true);

  const anchored = JsonSchema.strict({ $anchor: "a", items: { $ref: "#a" } });
  assertThrows(() => JsonSchema.strict({ not: anchored }), Error, 'give this part an "$id"');
  assertThrows(() => JsonSchema.strict({ items: new Map() }), Error, "not a plain object");
});

testBothWays("`JsonSchema.strict()` refuses numbers that have lost their digits", () => {
  const isValid = (type: string, text: string) =>
    JsonSchema.strict({ type }).isValid(JSON.parse(text));
  assertEquals(
    [isValid("number", "1e999"), isValid("integer", "9007199254740993"), isValid("number", "1e99")],
    [false, false, true],
  );
  for (const type of ["integer", "number"]) {
    const schema = JsonSchema.strict({ type });
    assertThrows(() => schema.parse(9007199254740993n), Error, "too large");
    assertThrows(() => schema.parse(1n), Error, "not a bigint");
  }
  assertEquals(JsonSchema.strict({}).parse(9007199254740993n), 9007199254740993n);
  assertThrows(() => JsonSchema.strict({ type: "string", maxLength: NaN }), Error, "maxLength");
});

testBothWays("`JsonSchema.strict()` keeps what a matching alternative leaves open", () => {
  const open = { type: "object" };
  const ping = { type: "object", properties: { type: { const: "ping" } } };
  const all = { a: "a", b: "b", admin: true };
  const either = (name: string) => ({ anyOf: [{ properties: { [name]: true } }, open] });
  const cases: [schema: object, input: unknown, output: unknown][] = [
    [{ anyOf: [ping, open] }, { id: 1 }, { id: 1 }],
    [{ anyOf: [{ properties: { x: A } }, { properties: { x: open } }] }, { x: all }, { x: all }],
    [{ anyOf: [{ items: A }, { type: "array" }] }, [all], [all]],
    [{ anyOf: [{ const: 1 }, A, { ...B, const: all }] }, all, all],
    [{ allOf: [..."cdefghijkl"].map(either) }, all, all],
    [{ ...A, anyOf: [B, open] }, all, { a: "a", b: "b" }],
    [{ allOf: [A, open] }, all, { a: "a" }],
    [{ items: A, contains: B }, [all], [{ a: "a", b: "b" }]],
    [{ ...A, dependentRequired: { a: ["b"] } }, all, { a: "a", b: "b" }],
  ];
  for (const [schema, input, value] of cases) {
    assertEquals(check(schema, input), { value }, JSON.stringify(schema));
  }
});

testBothWays("A typed or strict schema checks a value again with its defaults", () => {
  const payment = {
    type: "object",
    properties: { kind: { enum: ["card", "cash"], default: "card" } },
    if: { properties: { kind: { const: "card" } }, required: ["kind"] },
    then: { properties: { number: STRING }, required: ["number"] },
  };
  assertEquals(check(payment, {}), { issues: [{ path: ["number"], message: "is required" }] });
  assertEquals(check(payment, { number: "1" }), { value: { kind: "card", number: "1" } });
  assertEquals("issues" in JsonSchema.typed(payment)["~standard"].validate({}), true);

  const tls = { properties: { mode: { default: "tls" } }, dependentRequired: { mode: ["cert"] } };
  assertEquals(check(tls, {}), {
    issues: [{ path: ["cert"], message: 'is required beside "mode"' }],
  });
  assertEquals(
    check({ properties: { a: true, b: { default: 1 } }, maxProperties: 2 }, { a: 1, z: 1 }),
    {
      value: { a: 1, b: 1 },
    },
  );
});

testBothWays("`JsonSchema.strict()` leaves out a default that would contain itself", () => {
  const size = { default: 1 };
  const schemas = [
    { properties: { size, next: { $ref: "#", default: {} } } },
    {
      properties: { size, next: { default: {} } },
      allOf: [{ properties: { next: { $ref: "#" } } }],
    },
  ];
  for (const schema of schemas) assertEquals(check(schema, {}), { value: { size: 1 } });
});

testBothWays("`JsonSchema.strict()` takes a member that is `undefined` as absent", () => {
  assertEquals(check({ properties: { a: STRING } }, { a: undefined }), { value: { a: undefined } });
  assertEquals(check({ required: ["a"] }, { a: undefined }), {
    issues: [{ path: ["a"], message: "is required" }],
  });
});

testBothWays("`JsonSchema.strict()` explains a union by the alternative that was meant", () => {
  const tagged = (k: string, ...required: string[]) => ({
    properties: { k: { const: k } },
    required: ["k", ...required],
  });
  const [a, b, c] = [tagged("a", "x"), tagged("b", "x", "y", "z"), tagged("c")];
  const needs = (...lists: string[][]) => ({ anyOf: lists.map((required) => ({ required })) });
  const cases: [schema: object, input: unknown, issues: string[]][] = [
    [{ oneOf: [a, b, c] }, { k: "d" }, ['/k must be one of "a", "b", "c", not "d"']],
    [{ anyOf: [{ anyOf: [a, b] }, c] }, { k: "d" }, ['/k must be one of "a", "b", "c", not "d"']],
    [{ oneOf: [a, b, c] }, { k: "b", x: 1 }, ["/y is required", "/z is required"]],
    [{ oneOf: [a, b, c] }, {}, ["/k is required"]],
    [needs(["email"], ["phone"]), {}, [' must have "email" or "phone"']],
    [needs(["user", "key"], ["token"]), {}, [' must have "user" and "key", or "token"']],
    [{ type: "number" }, NaN, [" must be a number, not NaN"]],
  ];
  for (const [schema, input, expected] of cases) {
    const issues = JsonSchema.strict(schema).validate(input);
    assertEquals(issues.map(({ path, message }) => `${path} ${message}`), expected);
  }
});

testBothWays("`JsonSchema.strict()` knows the formats of OpenAPI 3.1", () => {
  const cases: [type: string, format: string, valid: unknown, invalid: unknown][] = [
    ["integer", "int32", -(2 ** 31), 2 ** 31],
    ["integer", "int64", 2 ** 53 - 1, 2n ** 63n],
    ["number", "float", 0.1, 1e39],
    ["number", "double", 1e39, 10n ** 309n],
    ["string", "password", "", 1],
  ];
  for (const [type, format, valid, invalid] of cases) {
    const schema = JsonSchema.strict({ type, format });
    assertEquals([schema.isValid(valid), schema.isValid(invalid)], [true, false], format);
  }
});

testBothWays("`JsonSchema.strict()` reads draft-07, and refuses what that draft ignores", () => {
  const $schema = "http://json-schema.org/draft-07/schema#";
  const pair = JsonSchema.strict({
    $schema,
    type: "array",
    items: [{ type: "string" }],
    additionalItems: { type: "object", properties: { n: { type: "integer", default: 1 } } },
    minItems: 1,
  });
  const parsed: [string, ...{ n: number }[]] = pair.parse(["a", { admin: true }]);
  assertEquals(parsed, ["a", { n: 1 }]);
  assertEquals(check({ items: pair }, [["a", {}]]), { value: [["a", { n: 1 }]] });

  const ignored = [{ prefixItems: [A] }, { additionalItems: A }];
  for (const schema of ignored) {
    assertThrows(
      () => JsonSchema.strict({ $schema, ...schema }),
      Error,
      "no effect here in draft-07",
    );
  }
});

testBothWays("`JsonSchema.parse()` returns the typed value, or throws all issues", () => {
  const schema = JsonSchema.strict({
    type: "object",
    properties: { host: { type: "string" }, port: { type: "integer", default: 80 } },
    required: ["host"],
  });
  const config = schema.parse({ host: "a", admin: true });
  assertEquals(config, { host: "a", port: 80 });

  const message = "The value is invalid: /host is required (and 1 more)";
  const { issues } = assertThrows(() => schema.parse({ port: "" }), SchemaValidationError, message);
  assertEquals(issues.map(({ path, keyword }) => [path, keyword]), [["/host", "required"], [
    "/port",
    "type",
  ]]);
});

testBothWays("`JsonSchema.strict()` fills in the defaults under conditions and in a record", () => {
  const port = (value: number) => ({ properties: { port: { type: "integer", default: value } } });
  const Server = JsonSchema.strict({
    type: "object",
    properties: { tls: { type: "boolean" } },
    if: { properties: { tls: { const: true } }, required: ["tls"] },
    then: port(443),
    else: port(80),
  });
  const Servers = JsonSchema.strict({ type: "object", additionalProperties: Server });
  assertEquals<unknown>(Servers.parse({ a: { tls: true }, b: {} }), {
    a: { tls: true, port: 443 },
    b: { port: 80 },
  });
});

testBothWays("an issue does not quote a `writeOnly` value", () => {
  const pin = { type: "string", pattern: "^[0-9]+$" };
  const schema = new JsonSchema({
    properties: { pin: { ...pin, writeOnly: true }, keys: { items: pin, writeOnly: true } },
  });
  assertEquals(schema.validate({ pin: "SECRET", keys: ["SECRET"] }).map(({ message }) => message), [
    "must match /^[0-9]+$/",
    "must match /^[0-9]+$/",
  ]);
});

testBothWays("an instance of a class with a getter is an object", () => {
  class User {
    name = "Ada";
    get initial() {
      return this.name[0];
    }
  }
  assertEquals(new JsonSchema({ type: "object", required: ["name"] }).isValid(new User()), true);
});

testBothWays("`JsonSchema.strict()` leaves an object open that only a condition looks into", () => {
  const schema = {
    properties: { meta: { type: "object" } },
    if: { properties: { meta: { properties: { kind: { const: "a" } } } } },
    then: { required: ["meta"] },
  };
  const value = { meta: { kind: "a", other: 1 } };
  assertEquals(check(schema, value), { value });
});

testBothWays("a typed or strict schema checks the keywords for content, or refuses them", () => {
  const cases: [encoding: string, valid: string[], invalid: string[]][] = [
    ["base64", ["", "Zg==", "Zm8=", "+/+/"], ["Zg", "Z===", "Zg==Zg==", "-_-_", "no b"]],
    ["base64url", ["Zg", "Zg==", "-_-_"], ["Z", "Zg=", "+/+/"]],
    ["base32", ["MY======", "MZXW6YTB"], ["MY", "M=======", "my======"]],
    ["base16", ["66", "6F6f"], ["6", "6g"]],
    ["quoted-printable", ["a=3D", "=c3=A9\t", "a= \r\nb=\nc="], ["a=3", "a=b c", "é", "\0"]],
    ["7bit", ["a=\r\n"], ["é"]],
  ];
  for (const make of [JsonSchema.typed<object>, JsonSchema.strict<object>]) {
    for (const [contentEncoding, valid, invalid] of cases) {
      const schema = make({ type: "string", contentEncoding });
      assertEquals([...valid, ...invalid].filter((text) => schema.isValid(text)), valid);
    }
    assertThrows(() => make({ contentEncoding: "base46" }), Error, "cannot be checked");
  }
  assertEquals(new JsonSchema({ contentEncoding: "base64" }).isValid("?"), true);
});

const LIST = {
  $dynamicAnchor: "node",
  type: "object",
  properties: { size: { type: "integer", default: 0 }, next: { $dynamicRef: "#node" } },
};
const NAMED_LIST = { ...LIST, $id: "https://example.com/list" };

testBothWays("`JsonSchema.strict()` follows a `$dynamicRef` that has one target", () => {
  const given = { a: "x", next: { a: "y", secret: 1 } };
  const plain = { size: 0, next: { size: 0 } };
  for (const list of [LIST, NAMED_LIST]) {
    assertEquals(check(list, given), { value: plain });
    assertEquals(check({ items: JsonSchema.strict(list) }, [given]), { value: [plain] });
    assertEquals(JsonSchema.strict(list).isValid({ next: { size: "1" } }), false);
  }

  for (const base of [NAMED_LIST, JsonSchema.strict(NAMED_LIST)]) {
    const extended = { $dynamicAnchor: "node", allOf: [base, A] };
    assertEquals(check(extended, given), { value: { a: "x", size: 0, next: { a: "y", size: 0 } } });
    assertEquals(JsonSchema.strict(extended).isValid({ a: "x", next: {} }), false);
  }
});

Deno.test("`JsonSchema.strict()` refuses a `$dynamicRef` that may have several targets", () => {
  const extended = { $id: "https://example.com/more", $dynamicAnchor: "node", $ref: "list" };
  const schemas = [
    { properties: { plain: NAMED_LIST, extended } },
    { properties: { first: LIST, second: { ...LIST, required: ["size"] } } },
    { $dynamicAnchor: "node", allOf: [JsonSchema.strict(LIST), A] },
  ];
  for (const schema of schemas) {
    assertThrows(() => JsonSchema.strict(schema), JsonSchemaError, "must name a");
  }
});

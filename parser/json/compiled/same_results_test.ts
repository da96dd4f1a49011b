// @ts-nocheck: tests need no type annotations
/** The generated code either gives the result of the evaluation, or leaves the value to it. */
import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import { Random } from "../../../_internal/random.ts";
import { chooseSeed } from "../../../_internal/testing/random.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { App, validate } from "../../../web/mod.ts";
import { drawSchema, drawValue, KEYWORDS_2020_12 } from "../_test_schemas.ts";
import { JsonNumber, JsonSchema, JsonSchemaError } from "../mod.ts";
import { compileChecker } from "./checker.ts";
import { CALLS_BEFORE_COMPILING } from "./when_hot.ts";

const CASES = IS_SOAK ? 10_000 : 120;
/** Fewer than it takes to compile a schema, which thus serves as the judge. */
const VALUES_PER_CASE = 12;

const COMPILED = [
  ...["$defs", "$ref", "anyOf", "oneOf", "type", "const", "enum", "default", "writeOnly"],
  ...["properties", "additionalProperties", "required", "items", "minItems", "maxItems"],
  ...["minLength", "maxLength", "pattern", "format"],
  ...["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
];

class Point {
  a = 1;
  z = "secret";
}

/** What a program may put where JSON is expected. */
const ODD_VALUES = [
  ...[undefined, NaN, Infinity, -0, 2 ** 60, 1n, "😀", "😀😀", "\ud800", 'a"\n', Symbol("s")],
  ...[new Date(0), new Map(), new Point(), new Uint8Array(1), new JsonNumber("1.0"), () => 1],
  ...[Promise.resolve(), { toJSON: () => ({ z: 1 }) }, [undefined], Object.create(null)],
  JSON.parse('{ "__proto__": { "a": 1 }, "a": "x", "7": 0 }'),
];

function withOddValues(random, value) {
  if (random.chance(0.08)) return random.pick(ODD_VALUES);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withOddValues(random, item));
  const members = random.shuffled(Object.entries(value));
  return Object.fromEntries(members.map(([name, part]) => [name, withOddValues(random, part)]));
}

/** Most keywords beside a union or a reference keep it from being compiled. */
function withBareUnions(schema) {
  if (typeof schema !== "object" || schema === null) return schema;
  if (Array.isArray(schema)) return schema.map(withBareUnions);
  const only = ["$ref", "oneOf", "anyOf"].find((keyword) => keyword in schema);
  const kept = [only, "$defs", "default", "writeOnly", ...only === "$ref" ? [] : ["type"]];
  const entries = Object.entries(schema).filter(([name]) => !only || kept.includes(name));
  return Object.fromEntries(entries.map(([name, inner]) => [name, withBareUnions(inner)]));
}

function* drawCases() {
  const seed = chooseSeed();
  for (let index = 0; index < CASES;) {
    const random = new Random(seed * CASES + index++);
    const chances = { required: 0.6, oneOf: 0.15, anyOf: 0.15, const: 0.1, default: 0.1 };
    const drawn = drawSchema(random, random.chance(0.8) ? COMPILED : KEYWORDS_2020_12, chances);
    const source = random.chance(0.8) ? withBareUnions(drawn) : drawn;
    try {
      JsonSchema.strict(source);
    } catch (error) {
      // A drawn default may break its schema.
      if (error instanceof JsonSchemaError) continue;
      throw error;
    }

    const values = Array.from({ length: VALUES_PER_CASE }, () => {
      const value = drawValue(random, source);
      return random.chance(0.3) ? withOddValues(random, value) : value;
    });
    yield { source, values, name: `seed ${seed}, case ${index}: ${JSON.stringify(source)}` };
  }
}

/** The order of the members, which `assertEquals()` ignores, and the parts that were not copied. */
function layoutOf(output, input) {
  if (typeof output !== "object" || output === null) return null;
  if (output === input) return "same";
  return Object.keys(output).map((name) => [name, layoutOf(output[name], input?.[name])]);
}

Deno.test("A compiled schema returns what the evaluation returns", () => {
  const seen = { same: 0, changed: 0 };
  for (const { source, values, name } of drawCases()) {
    const judge = JsonSchema.strict(source);
    const check = compileChecker(judge["~judge"]().reader);
    for (const [at, value] of values.entries()) {
      const output = check(value);
      if (output === undefined) continue;

      const expected = judge["~standard"].validate(value);
      assertEquals({ value: output }, expected, `value ${at} of ${name}`);
      assertEquals(layoutOf(output, value), layoutOf(expected.value, value), name);
      seen[output === value ? "same" : "changed"]++;
    }
  }
  assert(seen.same > CASES / 8 && seen.changed > CASES / 8, JSON.stringify(seen));
});

function routeOf(schema) {
  let body;
  let logged;
  const handler = validate({ responses: { 200: schema } }, (c) => c.json(body));
  const app = new App({ logError: (error) => logged = error.message }).get("/", handler);
  return async (value) => {
    body = value;
    const response = await app.request("/");
    return response.ok ? [await response.text(), ...response.headers] : logged;
  };
}

Deno.test("A strict route sends the same before and after its schema is compiled", async () => {
  let reads = 0;
  let quick = 0;
  for (const { source, values, name } of drawCases()) {
    const schema = JsonSchema.strict(source);
    const judge = schema["~judge"].bind(schema);
    schema["~judge"] = () => (reads++, judge());
    const send = routeOf(schema);

    const expected = [];
    for (const value of values) expected.push(await send(value));
    for (let call = values.length; call < CALLS_BEFORE_COMPILING; call++) await send(null);

    for (const [at, value] of values.entries()) {
      reads = 0;
      const sent = await send(value);
      assertEquals(sent, expected[at], `value ${at} of ${name}`);
      if (reads === 0 && Array.isArray(sent)) quick++;
    }
  }
  assert(quick > CASES, `${quick} responses were written by generated code`);
});

Deno.test("Everyday schemas are decided by their code", () => {
  const tagged = (kind, properties) => ({
    type: "object",
    properties: { kind: { const: kind }, ...properties },
    required: ["kind"],
  });
  const schema = JsonSchema.strict({
    type: "object",
    properties: {
      email: { type: "string", format: "email", maxLength: 20 },
      tags: { type: "array", items: { type: "string" }, default: [] },
      payment: { oneOf: [tagged("cash"), tagged("card", { pin: { type: "integer" } })] },
      parent: { anyOf: [{ $ref: "#" }, { type: "null" }] },
    },
    required: ["email"],
  });
  const check = compileChecker(schema["~judge"]().reader);
  const parent = { email: "a@b.example", parent: null, tags: ["a"] };

  const reduced = check({ email: "c@d.example", payment: { kind: "cash", pin: 1 }, parent });
  assertEquals(reduced, { email: "c@d.example", payment: { kind: "cash" }, parent, tags: [] });
  assertStrictEquals(reduced.parent, parent);
});

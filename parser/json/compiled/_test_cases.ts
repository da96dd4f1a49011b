// @ts-nocheck: tests need no type annotations
/** Draws strict schemas that can mostly be compiled, with values that are not always JSON. */
import { Random } from "../../../_internal/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { drawSchema, drawValue, KEYWORDS_2020_12 } from "../_test_schemas.ts";
import { JsonNumber } from "../mod.ts";

export { CALLS_BEFORE_COMPILING } from "./when_hot.ts";

export const CASES = 60;
/** Fewer than it takes to compile a schema, which thus serves as the judge. */
const VALUES_PER_CASE = 12;

const COMPILED = [
  ...["$defs", "$ref", "anyOf", "oneOf", "type", "const", "enum", "default", "writeOnly"],
  ...["properties", "additionalProperties", "required", "items", "minItems", "maxItems"],
  ...["minLength", "maxLength", "pattern", "format"],
  ...["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
  ...["multipleOf", "uniqueItems", "minProperties", "maxProperties", "not", "allOf"],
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
  Object.create({ a: "x", b: 1 }),
  Object.defineProperty({ b: 1 }, "a", { value: "x" }),
];

function withOddValues(random, value) {
  if (random.chance(0.08)) return random.pick(ODD_VALUES);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withOddValues(random, item));
  const members = random.shuffled(Object.entries(value));
  if (random.chance(0.2)) members.push([Symbol.for("tag"), 1]);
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

export function* drawCases() {
  for (const seed of drawSeeds(CASES, { first: 60 })) {
    const random = new Random(seed);
    const chances = { required: 0.6, oneOf: 0.15, anyOf: 0.15, const: 0.1, default: 0.1 };
    const drawn = drawSchema(random, random.chance(0.8) ? COMPILED : KEYWORDS_2020_12, chances);
    const source = random.chance(0.8) ? withBareUnions(drawn) : drawn;

    const values = Array.from({ length: VALUES_PER_CASE }, () => {
      const value = drawValue(random, source);
      return random.chance(0.3) ? withOddValues(random, value) : value;
    });
    yield { source, values, name: `seed ${seed}: ${JSON.stringify(source)}` };
  }
}

// @ts-nocheck: tests need no type annotations
/** Strict routes with drawn JSON Schemas and schemas of zod. Ajv decides which subschemas apply. */
import { assert, assertEquals } from "@std/assert";
import { Ajv2020 } from "npm:ajv@8.21.0/dist/2020.js";
import { z } from "npm:zod@4.6.7";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { Applicable } from "../../parser/json/_test_applicable.ts";
import {
  AJV_OPTIONS,
  drawSchema,
  drawValue,
  judgedKeywords,
  KEYWORDS_2020_12,
} from "../../parser/json/_test_schemas.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App } from "../app.ts";
import { validate } from "./validate.ts";

const CASES = 16;
/** The last has a later alternative that would open a nested object. */
const SEEDS = [...Array.from({ length: CASES }, (_, index) => index + 1), 487_529_559];
const VALUES_PER_CASE = 10;

const ajv = new Ajv2020(AJV_OPTIONS);

/** Returns a function that sends a value through a strict route. */
function routeOf(schema) {
  let body;
  let logged;
  const handler = validate({ strict: true, responses: { 200: schema } }, (c) => c.json(body));
  const app = new App({ logError: (error) => logged = error.message }).get("/", handler);
  return async (value) => {
    body = value;
    const response = await app.request("/");
    return response.ok ? { sent: await response.json() } : { logged };
  };
}

/** Asserts that a route sends zod's own output, or none of its marked parts if the schema has marks. */
async function checkOutput(schema, judge, value, response, seen, context) {
  const { value: output, issues } = await schema["~standard"].validate(value);
  if (issues) return assert(response.logged.includes("breaks its schema"), context);

  const isMarked = JSON.stringify(z.toJSONSchema(schema)).includes('"writeOnly":true');
  seen[isMarked ? "withheld" : "sent"]++;
  if (!isMarked) return assertEquals(response, { sent: output }, context);

  for (const pointer of judge.survey(output).marked) {
    const steps = pointer.split("/").slice(1);
    // The items after a withheld one move up.
    if (steps.some((step) => /^\d+$/.test(step))) continue;
    assertEquals(steps.reduce((part, step) => part?.[step], response.sent), undefined, context);
  }
}

/** Sends valid values of each drawn schema, and compares what arrives with the judge's reduction. */
async function runCases({ library, refusedPercent }, draw) {
  const schemas = new RefusalCounter(`response schemas of ${library}`);
  const responses = new RefusalCounter(`valid responses of ${library}`);
  const seen = { sent: 0, withheld: 0 };
  for (const seed of drawSeeds(SEEDS)) {
    const random = new Random(seed);
    const { schema, source, judged, isLibrary } = draw(random);
    const judge = new Applicable(ajv, judged, { isResponse: true, isLibrary });
    let send;
    try {
      send = routeOf(schema);
    } catch (error) {
      // The manual has a route refuse a property that only a condition names.
      const hasCondition = JSON.stringify(source).includes('"if":');
      if (!hasCondition || !error.message.includes('only in an "if"')) throw error;
    }
    schemas.count({ isRefused: send === undefined });
    if (send === undefined) continue;

    for (let count = 0; count < VALUES_PER_CASE; count++) {
      const value = drawValue(random, judged);
      if (!judge.isValid(value)) continue;

      if (isLibrary) {
        await checkOutput(schema, judge, value, await send(value), seen, `seed ${seed}`);
        responses.count({ isRefused: false });
        continue;
      }

      const { marked } = judge.survey(value);
      const expected = marked.has("")
        ? { logged: "Cannot send the 200 response: all of it is writeOnly" }
        : { sent: judge.reduce(value) };
      const context = `seed ${seed}: ${JSON.stringify({ source, value })}`;
      assertEquals(await send(value), expected, context);
      responses.count({ isRefused: marked.has("") });
      if (!marked.has("")) seen[marked.size > 0 ? "withheld" : "sent"]++;
    }
  }

  schemas.check(refusedPercent.schemas);
  responses.check(refusedPercent.responses);
  if (IS_SHORT_FORM) {
    assert(seen.sent > CASES / 2 && seen.withheld > CASES / 4, JSON.stringify(seen));
  }
}

/**
 * Returns a schema as a response is held to it: undeclared properties do not count, and so a value
 * may fit several alternatives of a `oneOf`.
 */
function relaxed(schema) {
  if (Array.isArray(schema)) return schema.map(relaxed);
  if (typeof schema !== "object" || schema === null) return schema;

  const copy = Object.fromEntries(
    Object.entries(schema).map(([key, inner]) => [key, relaxed(inner)]),
  );
  for (const keyword of ["additionalProperties", "unevaluatedProperties"]) {
    if (copy[keyword] !== false) continue;
    delete copy[keyword];
    copy.properties ??= {};
  }
  if ("oneOf" in copy) copy.allOf = [...copy.allOf ?? [], { anyOf: copy.oneOf }];
  delete copy.oneOf;
  const describes = (keyword) =>
    /^(?:p|(?:pattern|additional|unevaluated)P)roperties$/.test(keyword);
  if (Object.keys(copy).some(describes)) delete copy.maxProperties;
  delete copy.maxContains;
  return copy;
}

ifAllowed.test("A strict route sends what a JSON Schema declares, and nothing that is `writeOnly` (seeded)", () =>
  runCases(
    { library: "JsonSchema", refusedPercent: { schemas: 0, responses: 11.2 } },
    (random) => {
      const keywords = judgedKeywords(random, KEYWORDS_2020_12);
      const chances = { default: 0, propertyNames: 0, writeOnly: 0.15 };
      let source = drawSchema(random, keywords, chances);
      delete source.writeOnly;
      // A condition is judged exactly, which the judge cannot do in a schema that it has relaxed.
      if (/"(?:if|not)":/.test(JSON.stringify(source))) source = relaxed(source);
      return { schema: JsonSchema.strict(source), source, judged: relaxed(source) };
    },
  ));

const pickShape = (random, part) =>
  Object.fromEntries(
    random.shuffled(["a", "b", "c"]).slice(random.below(3)).map((name) => [name, part()]),
  );

/** The shapes of JSON Schema in zod. The annotation beside a refinement tells Ajv what it checks. */
const ZOD_SCALARS = [
  () => z.string(),
  () => z.string().min(2),
  () => z.string().regex(/^x/),
  () => z.string().refine((text) => text !== "").meta({ minLength: 1 }),
  () => z.string().refine((text) => Promise.resolve(text === "")).meta({ maxLength: 0 }),
  () => z.iso.date(),
  () => z.number(),
  () => z.int().positive(),
  () => z.boolean(),
  () => z.literal("x"),
  () => z.enum(["", "xy"]),
  () => z.unknown(),
];
const ZOD_COMPOSITES = [
  ({ object }) => object(),
  ({ object }) => object().strict(),
  ({ object }) => object().loose(),
  ({ object, part }) => object().catchall(part()),
  ({ object }) => object().partial(),
  ({ object, shape }) => {
    const base = object();
    return z.union([base, base.extend(shape())]);
  },
  ({ object }) => z.union([object(), object(), object()]),
  ({ object }) => z.xor([z.string(), z.number()].map((a) => object().extend({ a }))),
  ({ object }) =>
    z.discriminatedUnion("a", ["x", "xy"].map((tag) => object().extend({ a: z.literal(tag) }))),
  ({ object }) => object().and(object()),
  ({ object, part }) => {
    const refined = object().extend({ a: z.string() }).refine(({ a }) => a === "x")
      .meta({ allOf: [{ properties: { a: { const: "x" } } }] });
    return z.union([refined, z.object({ b: part().optional() })]);
  },
  ({ part }) => z.union([part(), part()]),
  ({ part }) => z.array(part()),
  ({ part }) => z.array(part()).min(2),
  ({ part }) => z.tuple([part(), part()]),
  ({ part }) => z.record(z.string(), part()),
  ({ shape }) => {
    const members = shape();
    const node = z.lazy(() => z.object({ ...members, c: node.optional() }));
    return node;
  },
];
const ZOD_WRAPPERS = [
  (schema) => schema.meta({ writeOnly: true }),
  (schema) => schema.nullable(),
  (schema) => schema.nullish(),
  (schema) => schema.optional(),
  (schema) => schema.readonly(),
  (schema) => z.lazy(() => schema),
  (schema, random) => schema.meta({ id: `Part${random.below(1e9)}` }),
];

function drawZod(random, depth) {
  const part = () => {
    let schema = depth > 0 && random.chance(0.5)
      ? drawZod(random, depth - 1)
      : random.pick(ZOD_SCALARS)();
    for (const wrap of ZOD_WRAPPERS) if (random.chance(0.15)) schema = wrap(schema, random);
    return schema;
  };
  const shape = () => pickShape(random, part);
  return random.pick(ZOD_COMPOSITES)({ part, shape, object: () => z.object(shape()) });
}

ifAllowed.test("A strict route sends what a schema of zod declares, and nothing that is `writeOnly` (seeded)", () =>
  runCases({ library: "zod", refusedPercent: { schemas: 0, responses: 3.5 } }, (random) => {
    const schema = drawZod(random, 2);
    const { $schema: _, ...source } = z.toJSONSchema(schema);
    return { schema, source, judged: relaxed(source), isLibrary: true };
  }));

ifAllowed.test("A later alternative of zod does not open an object inside the first", async () => {
  const value = { user: { name: "Ada", hash: "secret" }, all: [{ name: "Ada", hash: "secret" }] };
  const user = z.object({ name: z.string() });
  for (const open of [z.unknown(), user.loose(), z.record(z.string(), z.string())]) {
    const schema = z.union(
      [user, open].map((part) => z.object({ user: part, all: z.array(part) })),
    );
    assertEquals(await routeOf(schema)(value), { sent: schema.parse(value) });
  }
});

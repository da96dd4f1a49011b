// @ts-nocheck: tests need no type annotations
/** Schemas drawn from the keywords of Ajv's meta-schemas, with Ajv as the judge. */
import { assert, assertEquals } from "@std/assert";
import { Ajv } from "npm:ajv@8.21.0";
import { Ajv2020 } from "npm:ajv@8.21.0/dist/2020.js";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { Applicable, pathsOf } from "./_test_applicable.ts";
import { compilingAt } from "./_test_both_ways.ts";
import {
  AJV_OPTIONS,
  DRAWN_KEYWORDS,
  drawSchema,
  drawValue,
  judgedKeywords,
} from "./_test_schemas.ts";
import { JsonSchema } from "./mod.ts";

const CASES = 20;
const VALUES_PER_CASE = 12;
const DRAFT_07 = "http://json-schema.org/draft-07/schema#";

/** The keywords of the meta-schemas that describe a value or name a schema, and check nothing. */
const ANNOTATIONS = [
  ...["$comment", "$defs", "$id", "$schema", "$vocabulary", "definitions"],
  ...["title", "description", "deprecated", "readOnly", "examples"],
  ...["contentEncoding", "contentMediaType", "contentSchema"],
];
/** The published suite has the cases of these. */
const ANCHORS = ["$anchor", "$dynamicAnchor", "$dynamicRef"];

function keywordsOf(ajv, parts) {
  return parts.flatMap((uri) => Object.keys(ajv.getSchema(uri).schema.properties));
}

const meta = new Ajv2020();
const KEYWORDS_2020 = keywordsOf(
  meta,
  meta.getSchema(meta.defaultMeta()).schema.allOf
    .map(({ $ref }) => new URL($ref, meta.defaultMeta()).href),
);
const KEYWORDS_07 = keywordsOf(new Ajv(), [DRAFT_07]);

/** Runs the cases of a seed, and returns how often each of them said that it saw something. */
function runCases(check) {
  const seen = {};
  for (const seed of drawSeeds(CASES)) {
    const see = (name) => seen[name] = (seen[name] ?? 0) + 1;
    compilingAt(Infinity, () => check(new Random(seed), `seed ${seed}`, see));
    compilingAt(1, () => check(new Random(seed), `seed ${seed}, compiled`, () => {}));
  }
  return seen;
}

/** A default that breaks its own schema would make most values invalid. */
function dropBrokenDefaults(schema, judge, pointer = "#") {
  if (typeof schema !== "object" || schema === null) return;
  if ("default" in schema && !judge.isValid(schema.default, pointer)) delete schema.default;
  for (const [step, inner] of Object.entries(schema)) {
    dropBrokenDefaults(inner, judge, `${pointer}/${encodeURIComponent(step)}`);
  }
}

ifAllowed.test("The generator draws every keyword of the meta-schemas that checks something", () => {
  const known = [...DRAWN_KEYWORDS, ...ANNOTATIONS, ...ANCHORS];
  assertEquals([...KEYWORDS_2020, ...KEYWORDS_07].filter((name) => !known.includes(name)), []);
});

ifAllowed.test("`JsonSchema` agrees with Ajv on draft-07, also once rewritten for 2020-12 (seeded)", () => {
  const ajv = new Ajv(AJV_OPTIONS);
  const seen = runCases((random, name, see) => {
    const source = { $schema: DRAFT_07, ...drawSchema(random, KEYWORDS_07) };
    const judge = new Applicable(ajv, source);
    const schema = new JsonSchema(source, { checkFormats: true });
    const upgraded = schema["~standard"].jsonSchema.input({ target: "draft-2020-12" });
    const rewritten = new JsonSchema(upgraded, { checkFormats: true });

    for (let count = 0; count < VALUES_PER_CASE; count++) {
      const value = drawValue(random, source);
      const isValid = judge.isValid(value);
      const context = `${name}: ${JSON.stringify({ source, value })}`;
      assertEquals([schema.isValid(value), rewritten.isValid(value)], [isValid, isValid], context);
      see(isValid ? "valid" : "invalid");
    }
  });
  if (IS_SHORT_FORM) assert(seen.valid > CASES && seen.invalid > CASES, JSON.stringify(seen));
});

ifAllowed.test("`JsonSchema` reads a schema without `$schema` as Ajv does (seeded)", () => {
  const ajv = new Ajv(AJV_OPTIONS);
  runCases((random, name) => {
    const source = drawSchema(random, KEYWORDS_07, { dependencies: 0.4 });
    const judge = new Applicable(ajv, source);
    const schema = new JsonSchema(source, { checkFormats: true });

    for (let count = 0; count < VALUES_PER_CASE; count++) {
      const value = drawValue(random, source);
      const context = `${name}: ${JSON.stringify({ source, value })}`;
      assertEquals(schema.isValid(value), judge.isValid(value), context);
    }
  });
});

ifAllowed.test("`JsonSchema.strict()` removes exactly what no applicable schema declares or leaves open (seeded)", () => {
  const refusals = new RefusalCounter("valid values that a strict schema reduces");
  const ajv = new Ajv2020(AJV_OPTIONS);
  const seen = runCases((random, name, see) => {
    const source = drawSchema(random, judgedKeywords(random, KEYWORDS_2020), { default: 0 });
    const judge = new Applicable(ajv, source);
    const { validate } = JsonSchema.strict(source)["~standard"];

    for (let count = 0; count < VALUES_PER_CASE; count++) {
      const value = drawValue(random, source);
      let expected = value;
      while (judge.isValid(expected) && !judge.losesKey(expected)) {
        const reduced = judge.reduce(expected);
        if (pathsOf(reduced).length === pathsOf(expected).length) break;
        expected = reduced;
      }

      const context = `${name}: ${JSON.stringify({ source, value })}`;
      const isAccepted = judge.isValid(expected) && !judge.losesKey(expected);
      assertEquals(validate(value).value, isAccepted ? expected : undefined, context);
      if (isAccepted) see(expected === value ? "whole" : "reduced");
      if (judge.isValid(value)) refusals.count({ isRefused: !isAccepted });
    }
  });
  refusals.check(21.2);
  if (IS_SHORT_FORM) {
    assert(seen.whole > CASES / 2 && seen.reduced > CASES / 2, JSON.stringify(seen));
  }
});

ifAllowed.test("`JsonSchema.strict()` returns a valid value, which a second pass does not change (seeded)", () => {
  const refusals = new RefusalCounter("valid values that a strict schema completes");
  const ajv = new Ajv2020(AJV_OPTIONS);
  const seen = runCases((random, name, see) => {
    const source = drawSchema(random, judgedKeywords(random, KEYWORDS_2020), { default: 0.7 });
    const judge = new Applicable(ajv, source);
    dropBrokenDefaults(source, judge);
    const { validate } = JsonSchema.strict(source)["~standard"];

    for (let count = 0; count < VALUES_PER_CASE; count++) {
      const value = drawValue(random, source);
      const before = structuredClone(value);
      const context = `${name}: ${JSON.stringify({ source, value })}`;
      const result = validate(value);
      assertEquals(value, before, context);
      if (judge.isValid(value)) refusals.count({ isRefused: result.issues !== undefined });
      if (result.issues !== undefined) continue;

      assert(judge.isValid(result.value), context);
      assertEquals(validate(result.value), result, context);
      const { kept } = judge.survey(result.value);
      assertEquals(pathsOf(result.value).filter((path) => !kept.has(path)), [], context);
      if (pathsOf(result.value).some((path) => !pathsOf(value).includes(path))) see("filled");
    }
  });
  refusals.check(0);
  if (IS_SHORT_FORM) assert(seen.filled > CASES / 8, JSON.stringify(seen));
});

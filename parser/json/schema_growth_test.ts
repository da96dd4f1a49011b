// @ts-nocheck: tests need no type annotations
/** The work of a schema, counted as the reads of the value. */
import { assert, assertEquals, assertThrows } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import {
  drawSchema,
  drawValue,
  FILTER,
  KEYWORDS_2020_12,
  nestedFilter,
  withReadLimit,
} from "./_test_schemas.ts";
import { compilingAt, testBothWays } from "./_test_both_ways.ts";
import { JsonSchema, JsonSchemaError, SchemaValidationError } from "./mod.ts";

const CASES = 20;

testBothWays("A recursive union reads each level equally often, at any depth", () => {
  const unions = [FILTER, { oneOf: FILTER.anyOf }];
  for (
    const schema of unions.flatMap((source) => [new JsonSchema(source), JsonSchema.strict(source)])
  ) {
    for (const leaf of [{ field: "a" }, { field: 1 }]) {
      const isValid = leaf.field === "a";
      const filter = withReadLimit(nestedFilter(200, leaf), 100);
      assertEquals(schema["~standard"].validate(filter).issues === undefined, isValid);
    }
  }
});

testBothWays("`uniqueItems` and `enum` read each item a few times", () => {
  const items = Array.from({ length: 2_000 }, (_, id) => ({ id, tags: [id] }));
  const unique = new JsonSchema({ uniqueItems: true });
  assertEquals(unique.isValid(withReadLimit(items, 10)), true);
  assertEquals(unique.isValid([...items, { tags: [7n], id: 7 }]), false);

  const names = items.map(({ id }) => `name ${id}`);
  const listed = (limit) => new JsonSchema({ items: { enum: withReadLimit(names, limit) } });
  assertEquals(listed(10).isValid(names), true);
  // Only the issues that are reported get a message, which reads the list again.
  assertEquals(listed(110).validate(names.map((name) => `${name}!`)).length, 100);

  let nested = [];
  for (let level = 0; level < 200; level++) nested = [nested, level];
  const atEachLevel = new JsonSchema({ uniqueItems: true, items: { $ref: "#" } });
  assertEquals(atEachLevel.isValid(withReadLimit(nested, 10)), true);
});

testBothWays("A value that is too deep is invalid, and a circular schema is an error", () => {
  for (const levels of [340, 100_000]) {
    const parse = () => JsonSchema.strict(FILTER).parse(nestedFilter(levels));
    assertThrows(parse, SchemaValidationError, "it is nested too deeply");
  }
  assertThrows(() => JsonSchema.strict({ $ref: "#" }).parse({}), JsonSchemaError, "more than 1000");
});

Deno.test("No drawn schema reads a part more often because the part is deep (seeded)", () => {
  let parsed = 0;
  for (const seed of drawSeeds(CASES)) {
    const random = new Random(seed);
    // Two alternatives and the drawn schema lead to the same child, which would triple the work.
    const drawn = drawSchema(random, KEYWORDS_2020_12, { recursion: 0.3, default: 0 });
    const link = () => ({ properties: { next: { $ref: "#" }, size: { default: 1 } } });
    const { $defs, ...alternative } = drawn;
    const source = { $defs, [random.pick(["anyOf", "allOf"])]: [link(), link(), alternative] };

    const level = drawValue(random, source, [alternative], 2);
    let value = {};
    for (let depth = 0; depth < 60; depth++) value = { ...structuredClone(level), next: value };

    // The limit depends on the schema alone: a few reads for each of its objects.
    const limit = 4 * JSON.stringify(source).split("{").length;
    for (const calls of [Infinity, 1]) {
      const schema = compilingAt(calls, () => JsonSchema.strict(source));
      const limited = () => withReadLimit(value, limit, `seed ${seed}`);
      schema.isValid(limited());
      if (schema["~standard"].validate(limited()).issues === undefined) parsed++;
    }
  }
  if (IS_SHORT_FORM) assert(parsed > CASES / 2, `${parsed} values were valid`);
});

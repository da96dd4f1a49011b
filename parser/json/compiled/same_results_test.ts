// @ts-nocheck: tests need no type annotations
/** The generated code either gives the result of the evaluation, or leaves the value to it. */
import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { Random } from "../../../_internal/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { Evaluation } from "../_schema_evaluation.ts";
import { compilingAt } from "../_test_both_ways.ts";
import { JsonSchema } from "../mod.ts";
import { CALLS_BEFORE_COMPILING, CASES, drawCases } from "./_test_cases.ts";
import { compileChecker } from "./checker.ts";
import { compileLister } from "./lister.ts";
import { compileValidator } from "./validator.ts";
import { compileWriter, MIN_COPIED_ITEMS } from "./writer.ts";

const STRICT = { checksFormats: true, isStrict: true };

/** The order of the members, which `assertEquals()` ignores, and the parts that were not copied. */
function layoutOf(output, input) {
  if (typeof output !== "object" || output === null) return null;
  if (output === input) return "same";
  return Object.keys(output).map((name) => [name, layoutOf(output[name], input?.[name])]);
}

Deno.test("A compiled schema returns what the evaluation returns (seeded)", () => {
  const seen = { same: 0, changed: 0 };
  for (const { source, values, name } of drawCases()) {
    for (const isStrict of [true, false]) {
      const judge = compilingAt(Infinity, () => JsonSchema[isStrict ? "strict" : "typed"](source));
      const check = compileChecker(judge["~judge"]().reader, { ...STRICT, isStrict });
      for (const [at, value] of values.entries()) {
        const output = check(value);
        if (output === undefined) continue;

        const expected = judge["~standard"].validate(value);
        const context = `value ${at} of ${name}, strict: ${isStrict}`;
        assertEquals({ value: output }, expected, context);
        assertEquals(layoutOf(output, value), layoutOf(expected.value, value), context);
        seen[output === value ? "same" : "changed"]++;
      }
    }
  }
  if (IS_SHORT_FORM) {
    assert(seen.same > CASES / 4 && seen.changed > CASES / 4, JSON.stringify(seen));
  }
});

Deno.test("A compiled schema has the evaluation's verdict for every value (seeded)", () => {
  const seen = { true: 0, false: 0 };
  for (const { source, values, name } of drawCases()) {
    const judges = compilingAt(Infinity, () => [
      [new JsonSchema(source), { checksFormats: false, isStrict: false }],
      [JsonSchema.strict(source), STRICT],
    ]);
    for (const [judge, strictness] of judges) {
      const isValid = compileValidator(judge["~judge"]().reader, strictness);
      for (const [at, value] of values.entries()) {
        assertEquals(isValid(value), judge.isValid(value), `value ${at} of ${name}`);
        seen[isValid(value)]++;
      }
    }
  }
  if (IS_SHORT_FORM) assert(seen.true > CASES && seen.false > CASES, JSON.stringify(seen));
});

Deno.test("A compiled schema lists the evaluation's issues (seeded)", () => {
  let listed = 0;
  for (const { source, values, name } of drawCases()) {
    const judges = compilingAt(Infinity, () => [
      [new JsonSchema(source), { checksFormats: false, isStrict: false }],
      [JsonSchema.strict(source), STRICT],
    ]);
    for (const [judge, strictness] of judges) {
      const list = compileLister(judge["~judge"]().reader, strictness);
      for (const [at, value] of values.entries()) {
        const issues = list(value);
        if (issues === undefined) continue;
        assertEquals(issues, judge.validate(value), `value ${at} of ${name}`);
        listed += issues.length;
      }
    }
  }
  if (IS_SHORT_FORM) assert(listed > CASES, `${listed} issues were listed`);
});

Deno.test("The issues of plain keywords are listed without the evaluation, up to 100", () => {
  const properties = { "a/b": { type: "string" }, n: { minimum: 1, multipleOf: 2 } };
  const items = { properties, required: ["id"], additionalProperties: false };
  const value = Array(30).fill({ n: -1, "a/b": 1, "~": 2 });
  const [judge, compiled] = [Infinity, 1]
    .map((calls) => compilingAt(calls, () => new JsonSchema({ items })));
  const expected = judge.validate(value);

  using evaluated = stub(Evaluation.prototype, "problemsOf", () => []);
  assertEquals(compiled.validate(value), expected);
  assertEquals([expected.length, evaluated.calls.length], [100, 0]);
});

Deno.test("No keyword sends a valid value of JSON to the evaluation", () => {
  const point = { type: "object", properties: { x: { type: "number" } }, required: ["x"] };
  const variants = [
    { ...point, minProperties: 1 },
    { ...point, not: { required: ["y"] } },
    { allOf: [point, { properties: { y: { type: "number", multipleOf: 0.01, default: 0.07 } } }] },
    { $ref: "#/$defs/point", properties: { y: { type: "number" } } },
  ];
  const loaded = [
    { ...point, patternProperties: { "^x": { minimum: 0 } }, propertyNames: { maxLength: 1 } },
    { if: point, then: { dependentRequired: { y: ["x"] } }, unevaluatedProperties: false },
    { $dynamicRef: "#/$defs/point" },
  ];
  const listOf = (items) => ({ type: "array", items, uniqueItems: false, $defs: { point } });
  const schemas = compilingAt(1, () => [
    ...variants.flatMap((items) =>
      [JsonSchema.strict, JsonSchema.typed].map((of) => of(listOf(items)))
    ),
    ...[...variants, ...loaded].map((items) => new JsonSchema(listOf(items))),
  ]);

  using evaluated = stub(Evaluation.prototype, "problemsOf", () => []);
  for (const schema of schemas) {
    assertEquals([schema.validate([{ x: 1 }]), schema.parse([{ x: 1 }])[0].x], [[], 1]);
    assertEquals(schema.isValid([{ x: "1" }]), false);
  }
  assertEquals(evaluated.calls.length, 0);
});

Deno.test("The first call compiles a schema if its list is long", () => {
  const schema = new JsonSchema({ properties: { rows: { items: { type: "integer" } } } });
  using evaluated = stub(Evaluation.prototype, "problemsOf", () => []);
  assertEquals(schema.isValid({ rows: Array(10_000).fill(1) }), true);
  assertEquals(evaluated.calls.length, 0);
});

Deno.test("A compiled schema does not take a member from a polluted prototype", () => {
  const schema = compilingAt(1, () => new JsonSchema({ required: ["isPolluted"] }));
  assertEquals(schema.isValid({ isPolluted: 1 }), true);
  Object.prototype.isPolluted = 1;
  try {
    assertEquals(schema.isValid({}), false);
  } finally {
    delete Object.prototype.isPolluted;
  }
});

Deno.test("A compiled `multipleOf` divides decimals as the evaluation does (seeded)", () => {
  for (const seed of drawSeeds(20)) {
    const random = new Random(seed);
    const decimal = (digits) =>
      Number(`${1 + random.below(10 ** digits)}e${random.below(24) - 18}`);
    const multipleOf = random.pick([0.01, 0.25, 3, decimal(2)]);
    const [judge, compiled] = [Infinity, 1]
      .map((calls) => compilingAt(calls, () => new JsonSchema({ multipleOf })));
    for (let count = 0; count < 50; count++) {
      const value = random.pick([decimal(2), -decimal(9), multipleOf * random.below(1e6)]);
      assertEquals(compiled.isValid(value), judge.isValid(value), `seed ${seed}: ${value}`);
    }
  }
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
  const check = compileChecker(schema["~judge"]().reader, STRICT);
  const parent = { email: "a@b.example", parent: null, tags: ["a"] };

  const reduced = check({ email: "c@d.example", payment: { kind: "cash", pin: 1 }, parent });
  assertEquals(reduced, { email: "c@d.example", payment: { kind: "cash" }, parent, tags: [] });
  assertStrictEquals(reduced.parent, parent);
});

Deno.test("A symbol stays beside a default, however often the schema is used", () => {
  const tag = Symbol("tag");
  const schema = JsonSchema.strict({ type: "object", properties: { page: { default: 1 } } });
  for (let call = 0; call <= CALLS_BEFORE_COMPILING; call++) {
    assertEquals(schema.parse({ [tag]: "kept" })[tag], "kept");
  }
});

Deno.test("A compiled writer escapes every code unit as `JSON.stringify()` does", () => {
  const { reader } = JsonSchema.strict({ type: "string" })["~judge"]();
  const write = compileWriter(reader, JSON.stringify);

  for (let code = 0; code <= 0xffff; code++) {
    for (const start of ["", "\uffff", "a".repeat(20)]) {
      const text = start + String.fromCharCode(code);
      assertStrictEquals(write(text), JSON.stringify(text));
    }
  }
});

function writerOf(source) {
  return compileWriter(JsonSchema.strict(source)["~judge"]().reader, JSON.stringify);
}

Deno.test("A compiled writer writes dates as `JSON.stringify()` does (seeded)", () => {
  const write = writerOf({ type: "array", items: { type: "string" } });
  const edges = ["1970-01-01", "2000-02-29", "+010000-01-01", "0999-01-01"].map(Date.parse);

  for (const seed of drawSeeds(20)) {
    const random = new Random(seed);
    const times = [
      ...edges.flatMap((time) => [time - 1, time]),
      ...[4e12, 2.6e14, 8.64e15, -1e14, NaN].map((limit) => random.fraction() * limit),
    ];
    const dates = times.map((time) => new Date(time));
    for (const list of [dates, dates.slice(-5, -3)]) {
      assertStrictEquals(write(list), JSON.stringify(list), `seed ${seed}`);
    }
  }
});

Deno.test("A compiled writer keeps a program's own format of dates", () => {
  const source = { type: "array", items: { type: "string" } };
  const earlier = writerOf(source);
  class Day extends Date {
    toJSON = () => "day";
  }
  assertEquals(earlier([new Day(0)]), '["day"]');

  for (const method of ["toJSON", "toISOString"]) {
    using _replaced = stub(Date.prototype, method, () => "local");
    assertEquals([earlier([new Date(0)]), writerOf(source)([new Date(0)])], [
      '["local"]',
      '["local"]',
    ]);
  }
});

Deno.test("A compiled writer sends what it has checked, even if a getter changes its answer", () => {
  const write = writerOf({
    type: "array",
    items: { type: "object", properties: { name: { type: "string" } } },
  });
  let reads = 0;
  const row = {
    get name() {
      return reads++ === 0 ? "Ada" : { secret: 1 };
    },
    secret: 2,
  };
  assertEquals([write([row, {}, {}, {}]), reads], ['[{"name":"Ada"},{},{},{}]', 1]);
});

Deno.test("A compiled writer keeps the members whose names objects inherit", () => {
  const items = { type: "object", properties: { constructor: {} }, additionalProperties: true };
  const text = '[{"constructor":1,"__proto__":{"a":1},"toString":2},{},{},{}]';
  assertEquals(writerOf({ type: "array", items })(JSON.parse(text)), text);
});

Deno.test("A long list, which is copied, has the texts of its items (seeded)", () => {
  let written = 0;
  for (const { source, values, name } of drawCases()) {
    // A reference to the root would mean the list.
    if (JSON.stringify(source).includes('"$ref":"#"')) continue;
    const { $defs = {}, ...keywords } = source;
    const items = typeof source === "object" ? keywords : source;
    const write = writerOf({ $defs, type: "array", items });
    for (const [at, value] of values.entries()) {
      const item = write([value])?.slice(1, -1);
      const expected = item && `[${Array(MIN_COPIED_ITEMS).fill(item)}]`;
      assertStrictEquals(
        write(Array(MIN_COPIED_ITEMS).fill(value)),
        expected,
        `value ${at} of ${name}`,
      );
      if (item !== undefined) written++;
    }
  }
  if (IS_SHORT_FORM) assert(written > CASES, `${written} values were written`);
});

Deno.test("A compiled schema leaves NaN and infinity behind a reference or a union to the evaluation", () => {
  const reference = { $ref: "#/$defs/any", $defs: { any: true } };
  for (const source of [reference, { ...reference, default: 1 }, { anyOf: [true] }]) {
    const check = compileChecker(JsonSchema.strict(source)["~judge"]().reader, STRICT);
    for (const value of [NaN, Infinity, -Infinity]) assertEquals(check(value), undefined);
  }
});

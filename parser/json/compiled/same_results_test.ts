// @ts-nocheck: tests need no type annotations
/** The generated code either gives the result of the evaluation, or leaves the value to it. */
import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import { IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { JsonSchema } from "../mod.ts";
import { CALLS_BEFORE_COMPILING, CASES, drawCases } from "./_test_cases.ts";
import { compileChecker } from "./checker.ts";
import { compileWriter } from "./writer.ts";

/** The order of the members, which `assertEquals()` ignores, and the parts that were not copied. */
function layoutOf(output, input) {
  if (typeof output !== "object" || output === null) return null;
  if (output === input) return "same";
  return Object.keys(output).map((name) => [name, layoutOf(output[name], input?.[name])]);
}

Deno.test("A compiled schema returns what the evaluation returns (seeded)", () => {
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
  if (IS_SHORT_FORM) {
    assert(seen.same > CASES / 8 && seen.changed > CASES / 8, JSON.stringify(seen));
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
  const check = compileChecker(schema["~judge"]().reader);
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

import { assertEquals } from "@std/assert";
import { testContext } from "../functions/_test_context.ts";
import { SAMPLED_TYPES, validSamples } from "../functions/_test_samples.ts";
import { keyOf } from "./identity.ts";

const context = testContext();

Deno.test("hash keys are the same exactly for equal values", () => {
  for (const type of SAMPLED_TYPES.filter(({ compare }) => compare)) {
    const samples = validSamples(type, context);
    for (const a of samples) {
      for (const b of samples) {
        const isSame = new Set([keyOf(type, a.value), keyOf(type, b.value)]).size === 1;
        const isEqual = type.compare!(a.value, b.value) === 0;
        assertEquals(isSame, isEqual, `${type.name}: ${a.text} and ${b.text}`);
      }
    }
  }
});

Deno.test("types read back the binary forms that they write", () => {
  for (const type of SAMPLED_TYPES.filter(({ extension }) => !extension)) {
    for (const { text, value } of validSamples(type, context)) {
      const bytes = type.send!(value, context);
      const again = type.send!(type.receive!(bytes, context), context);
      assertEquals([...again], [...bytes], `${type.name}: ${text}`);
    }
  }
});

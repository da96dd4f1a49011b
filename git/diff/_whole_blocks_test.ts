// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { fromByteString, toByteString } from "../_bytes.ts";
import { mergeFile } from "./merge_file.ts";

const file = (rules) => `${JSON.stringify({ rules }, null, 2)}\n`;

/** Returns the merged text, or `undefined` for a conflict. */
function merged(...lists) {
  const { data, conflicts } = mergeFile(...lists.map(file).map(fromByteString));
  return conflicts > 0 ? undefined : toByteString(data);
}

Deno.test("`mergeFile()` merges a new record of a list with an edit of its neighbor", () => {
  const [staff, eu, beta] = ["staff", "eu", "beta"].map((when) => ({ when, serve: "off" }));
  const on = { ...staff, serve: "on" };

  assertEquals(merged([staff, beta], [on, beta], [staff, eu, beta]), file([on, eu, beta]));
  assertEquals(merged([staff, eu, beta], [staff, beta], [on, eu, beta]), file([on, beta]));
  assertEquals(merged([staff, eu, beta], [eu, beta], [on, eu, beta]), undefined);
});

Deno.test("`mergeFile()` gives lists of records their intended result or a conflict (seeded)", () => {
  for (const seed of drawSeeds(600)) {
    const random = randomIntegers(seed);
    const draw = (when) => {
      const serve = ["on", "off"][random(2)];
      return seed % 2 === 0 ? { when, serve } : { serve, when };
    };
    // Each record has a slot, and so has each gap.
    const slots = Array.from({ length: 2 * (2 + random(5)) + 1 }, (_, at) => at % 2 ? draw(at) : 0);
    const edit = (side) => {
      const at = random(slots.length);
      if (slots[at] === 0) return [at, draw(side)];
      return [at, random(2) ? 0 : { ...slots[at], serve: slots[at].serve === "on" ? "off" : "on" }];
    };
    const edits = [edit("ours"), edit("theirs")];
    if (edits[0][0] === edits[1][0]) continue;

    const after = (...some) => some.reduce((list, e) => list.with(...e), slots).filter(Boolean);
    const result = merged(after(), after(edits[0]), after(edits[1]));
    assert(result === undefined || result === file(after(...edits)), `seed ${seed}`);
  }
});

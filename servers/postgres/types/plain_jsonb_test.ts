import { assert, assertEquals } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { formatJsonb, jsonbObject, parseJsonb } from "./json.ts";
import { readPlainJsonb } from "./plain_jsonb.ts";

const SAMPLE =
  '{"b": [1, -0.50, 0, true, null, {}], "é": "x y", "aa": {"k": false, "k": [], "j": -0}}';
const CHARACTERS = ' \t{}[]",:.-+01eaé\\';

Deno.test("readPlainJsonb() agrees with the full parser, or gives up (seeded)", () => {
  for (const seed of drawSeeds([3])) {
    const random = randomIntegers(seed);
    let read = 0;
    for (let round = 0; round < 3_000; round++) {
      const at = random(SAMPLE.length);
      const text = SAMPLE.slice(0, at) + CHARACTERS.charAt(random(CHARACTERS.length + 2)) +
        SAMPLE.slice(at + random(2));
      const value = readPlainJsonb(text, jsonbObject);
      if (value === undefined) continue;
      read++;
      // An escape sends a text to the full parser.
      const [expected] = parseJsonb(`[${text}, "\\n"]`) as (typeof value)[];
      assertEquals(formatJsonb(value), formatJsonb(expected!), text);
    }
    if (IS_SHORT_FORM) assert(read > 300);
  }
});

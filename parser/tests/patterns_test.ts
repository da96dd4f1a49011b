// @ts-nocheck: tests need no type annotations
/** Token patterns drawn from ECMA-262's grammar, with `RegExp` as the judge. */
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { Lexer, LexerDefinitionError } from "../mod.ts";

const LETTERS = ["a", "b", '"', "\\", "1", " ", "\n", "A", "é", "É", "ſ", "K", "k", "ς", "Σ"];
const ATOMS = [
  ...["a", "b", "a", "b", '"', "\\\\", "1", "é", "s", "k", "σ", ".", "\\x41", "\\u00c9", "\\n"],
  ...["\\d", "\\D", "\\s", "\\S", "\\w", "\\W", "[ab]", '[^"]', "[^a]", "[a-z]", "[^\\W]", "[^]"],
  "[à-ω]",
];
const UNICODE_ATOMS = ["\\p{Lu}", "\\P{Ll}", "\\u{1f600}", "[^\\p{L}]"];
const ASSERTIONS = ["\\b", "\\B", "^", "$", "(?=a)", "(?!b)", "(?<!a)"];
const QUANTIFIERS = ["*", "+", "?", "{2}", "{0,2}", "{1,}", "{1,2}"];

function drawPattern(random, atoms, depth) {
  const term = () => {
    const isGroup = depth > 0 && random.chance(0.35);
    const atom = isGroup ? `(?:${drawPattern(random, atoms, depth - 1)})` : random.pick(atoms);
    if (random.chance(0.55)) return atom;
    return atom + random.pick(QUANTIFIERS) + (random.chance(0.2) ? "?" : "");
  };
  const alternative = () =>
    Array.from({ length: random.pick([0, 1, 1, 1, 2, 2, 3]) }, term).join("");
  return Array.from({ length: random.pick([1, 1, 2, 2, 3]) }, alternative).join("|");
}

Deno.test("A token is the longest of what each rule's `RegExp` matches (seeded)", () => {
  let [accepted, matched] = [0, 0];
  for (const seed of drawSeeds(400)) {
    const random = new Random(seed);
    const isUnicode = random.chance(0.5);
    // A few atoms and letters make alternatives overlap.
    const atoms = random.shuffled([...ATOMS, ...isUnicode ? UNICODE_ATOMS : []]).slice(0, 3);
    const patterns = Array.from({ length: random.pick([1, 1, 2]) }, () => {
      const source = `(?:${drawPattern(random, atoms, 2)})${random.pick(atoms)}${
        random.pick(["", "+"])
      }`;
      const assertion = random.chance(0.2) ? random.pick(ASSERTIONS) : "";
      const flags = ["i", "s"].filter(() => random.chance(0.3)).join("");
      return new RegExp(source + assertion, `my${isUnicode ? "u" : ""}${flags}`);
    });

    let lexer;
    try {
      lexer = new Lexer(patterns.map((pattern, index) => ({ name: `${index}`, pattern })));
    } catch (error) {
      const isExplained = /can never match|over \d+ states/.test(error.message);
      assert(error instanceof LexerDefinitionError && isExplained, `seed ${seed}: ${error}`);
      continue;
    }
    accepted++;

    const all = [...LETTERS, ...isUnicode ? ["😀"] : []];
    const anyAtom = new RegExp(atoms.join("|"), isUnicode ? "iu" : "i");
    const letters = [...all.filter((letter) => anyAtom.test(letter)), random.pick(all)];
    for (let count = 0; count < 30; count++) {
      const text = Array.from({ length: 1 + random.below(7) }, () => random.pick(letters)).join("");
      const ends = patterns.map((pattern) => new RegExp(pattern).exec(text)?.[0].length ?? 0);
      const end = Math.max(...ends);
      const tokens = lexer.tokenize(text);
      const name = lexer.nameOf(tokens.kinds[0]);
      assertEquals(
        name === "error" ? [] : [name, tokens.ends[0]],
        end === 0 ? [] : [`${ends.indexOf(end)}`, end],
        `seed ${seed}: ${patterns.join(" and ")} on ${JSON.stringify(text)}`,
      );
      if (end > 1) matched++;
    }
  }
  if (IS_SHORT_FORM) assert(accepted > 200 && matched > 1_000, `${accepted}, ${matched}`);
});

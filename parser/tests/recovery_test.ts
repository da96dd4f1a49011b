import { assert, assertEquals } from "@std/assert";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { Lexer, TokenStream } from "../mod.ts";
import { type Case, drawCases, GrammarParser, streamsOf } from "./_test_grammar_parser.ts";
import { match, type Rule } from "./_test_grammars.ts";

const BACKTRACKING = ["rewind", "backtracking"] as const;

const streamOf = streamsOf({ Lexer, TokenStream });

const casesOf = (seed: number) => BACKTRACKING.flatMap((call) => drawCases(seed, call));

/** Parses a case without abandoning any attempt, by asking the recogniser first. */
function parseWithForesight(drawn: Case): TokenStream {
  const stream = streamOf(drawn);
  const tokens = Array.from({ length: stream.length }, (_, index) => stream.text(index)).join("");
  class Foreseeing extends GrammarParser {
    protected override tryRule(rule: Rule): boolean {
      return match(rule, tokens, stream.index) !== undefined && super.tryRule(rule);
    }
  }
  new Foreseeing(stream, drawn.grammar).parse();
  return stream;
}

Deno.test("A text has an error exactly if a plain recogniser refuses it (seeded)", () => {
  for (const seed of drawSeeds(500)) {
    for (const drawn of casesOf(seed)) {
      const { grammar, text, isRight } = drawn;
      const label = `seed ${seed}, ${grammar.backtracking}(), ${text}`;
      const stream = streamOf(drawn);
      assertEquals(new GrammarParser(stream, grammar).parse(), isRight, label);

      const hasError = stream.diagnostics.some(({ severity }) => severity === "error");
      if (stream.suppressed === 0) assertEquals(hasError, !isRight, label);

      const foreseen = parseWithForesight(drawn);
      assertEquals(stream.diagnostics, foreseen.diagnostics, label);
      assertEquals(stream.suppressed, foreseen.suppressed, label);
    }
  }
});

Deno.test("The random grammars use all that `TokenStream` has for parsing, on right and wrong texts", () => {
  const cases = Array.from({ length: 50 }, (_, seed) => casesOf(seed)).flat();
  const rightShare = cases.filter(({ isRight }) => isRight).length / cases.length;
  assert(rightShare > 0.2 && rightShare < 0.8, `${rightShare} of the texts are right`);

  const used = new Set<PropertyKey>();
  for (const drawn of cases) {
    const watched = new Proxy(streamOf(drawn), {
      get(stream, name) {
        used.add(name);
        const member = Reflect.get(stream, name);
        return typeof member === "function" ? member.bind(stream) : member;
      },
    });
    new GrammarParser(watched, drawn.grammar).parse();
  }
  const members = Object.getOwnPropertyNames(TokenStream.prototype);
  assertEquals(members.filter((name) => !used.has(name)), [
    "constructor",
    "completions",
    "~offer",
    "commentsBefore",
    "commentsAfter",
    "hasEmptyLineBefore",
  ]);
});

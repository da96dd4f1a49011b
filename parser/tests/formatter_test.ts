// @ts-nocheck: tests need no type annotations
/** A formatter for a small language of rules, with the helpers that the manual shows. */
import { assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { freshLine, group, hardLine, indent, Lexer, line, lineSuffix } from "../mod.ts";
import { printDocument, softLine, suffixBreak, TokenStream } from "../mod.ts";

const LEXER = new Lexer([
  { name: "space", pattern: /\s+/, skip: true },
  { name: "comment", pattern: /#.*|\/\*[^]*?\*\//, skip: true },
  ...["deny", "and", "!=", "(", ")", ";"].map((name) => ({ name, literal: name })),
  { name: "name", pattern: /\w+/ },
]);

function format(source, width = 80) {
  const stream = new TokenStream(LEXER, source, { comments: ["comment"] });

  function before() {
    const comments = stream.commentsBefore();
    return [
      comments.some(({ endsLine }) => endsLine) ? freshLine : suffixBreak,
      comments.map(({ text, endsLine, hasEmptyLineAfter }) => [
        text.replaceAll("\r\n", "\n"),
        endsLine ? hardLine : " ",
        hasEmptyLineAfter ? hardLine : "",
      ]),
    ];
  }
  function after() {
    const texts = stream.commentsAfter().map(({ text }) => text.replaceAll("\r\n", "\n"));
    return texts.length > 0 ? lineSuffix(` ${texts.join(" ")}`) : "";
  }
  const token = (kind) => [before(), stream.expectText(kind), after()];

  function term() {
    if (!stream.at("(")) return [token("name"), " ", token("!="), " ", token("name")];
    return group(token("("), indent(softLine, condition()), softLine, token(")"));
  }
  function condition() {
    const parts = [term()];
    while (stream.at("and")) parts.push(" ", token("and"), line, term());
    return parts;
  }

  const parts = [];
  while (!stream.atEnd) {
    parts.push(stream.hasEmptyLineBefore() ? hardLine : "", token("deny"), " ");
    parts.push(group(indent(condition())), token(";"), hardLine);
  }
  parts.push(stream.hasEmptyLineBefore() ? hardLine : "", before());
  assertEquals(stream.diagnostics, []);
  return printDocument(parts, { width });
}

function drawCondition(random, depth) {
  const isGroup = depth > 0 && random.chance(0.3);
  const term = isGroup ? ["(", ...drawCondition(random, depth - 1), ")"] : ["user", "!=", "guest"];
  return random.chance(0.4) ? [...term, "and", ...drawCondition(random, depth)] : term;
}

function drawGap(random) {
  const space = () => random.pick([" ", " ", " ", "\n", "\r\n", "\n\n", "\n \n\n"]);
  let gap = space();
  while (random.chance(0.25)) gap += random.pick(["# a\n", "/* b */", "/* c\n d */"]) + space();
  return gap;
}

Deno.test("A formatter keeps a comment on its own line, and one empty line between rules", () => {
  const text = "# Rules\n\ndeny a != b and\n  # only for guests\n  c != d;\n\n" +
    "# Two\ndeny e != f; # last\ndeny g != h;\n\n# End\n";
  assertEquals(format(text), text);
  assertEquals(format(`\n\n${text.replaceAll("\n\n", "\n\n \n")}\n\n`), text);
  assertEquals(format("deny a\n# why\n!= b;"), "deny a\n  # why\n  != b;\n");
});

Deno.test("A formatter leaves no carriage return in a block comment", () => {
  const text = "/* a\n b */\ndeny a != b; /* c\n d */\n";
  assertEquals(format(text.replaceAll("\n", "\r\n")), format(text));
});

Deno.test("Formatting twice equals formatting once, and no comment passes a token (seeded)", () => {
  for (const seed of drawSeeds(500)) {
    const random = new Random(seed);
    const drawRule = () => ["deny", ...drawCondition(random, 2), ";"];
    const tokens = Array.from({ length: random.below(4) }, drawRule).flat();
    const text = tokens.map((token) => drawGap(random) + token).join("") + drawGap(random);
    const width = random.pick([20, 40, 80]);

    const once = format(text, width);
    assertEquals(format(once, width), once, `seed ${seed}`);
    assertEquals(once.replace(/\s/g, ""), text.replace(/\s/g, ""), `seed ${seed}`);
  }
});

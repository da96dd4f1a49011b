import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { collectWarnings } from "../_internal/testing/warnings.ts";
import { Lexer, LexerDefinitionError, PrattParser, type TokenRule, TokenStream } from "./mod.ts";

const NAME = { name: "name", pattern: "[a-z]+" };
const TASK = { name: "task", literal: "task" };

const firstKind = (lexer: Lexer, text: string) => lexer.nameOf(lexer.tokenize(text).kinds[0]!);

Deno.test("`PrattParser.parseAll()` gives a result only for a whole text", () => {
  const lexer = new Lexer([
    { name: "space", pattern: "\\s+", skip: true },
    { name: "number", pattern: "\\d+" },
    ...[..."+*()"].map((name) => ({ name, literal: name })),
  ]);
  const calculator = new PrattParser<string, number>(lexer, {
    atoms: { number: (stream) => Number(stream.text(stream.advance())) },
    infix: {
      "+": { power: 10, build: (a, _, b) => a + b },
      "*": { power: 20, build: (a, _, b) => a * b },
    },
    groups: { "(": { close: ")", build: ([inner]) => inner } },
  });
  const run = (text: string) => {
    const stream = new TokenStream(lexer, text);
    return [calculator.parseAll(stream), ...stream.diagnostics.map(({ message }) => message)];
  };

  assertEquals(run("2 * (3 + 4) "), [14]);
  assertEquals(run("2 3"), [undefined, "expected the end of the input, found '3'"]);
  assertEquals(run("2 * (3 + 4))"), [undefined, "expected the end of the input, found ')'"]);
  assertEquals(run("2 + $3"), [undefined, "unexpected '$'"]);
  assertEquals(run("2 +"), [undefined, "expected an expression, found the end of the input"]);
});

Deno.test("`Lexer` warns of a rule that can never match, unless told to accept or refuse it", () => {
  const tables: TokenRule[][] = [
    [NAME, TASK],
    [NAME, { name: "task", pattern: "tasks?" }],
    [{ name: "task", literal: "job" }, NAME, { name: "task", literal: "chore" }],
    [{ ...TASK, modes: ["mian"] }, NAME],
  ];
  for (const rules of tables) {
    using warnings = collectWarnings();
    assertThrows(
      () => new Lexer(rules, { allowUnreachable: false }),
      LexerDefinitionError,
      "'task': it can never match",
    );
    assertEquals(firstKind(new Lexer(rules, { allowUnreachable: true }), "task"), "name");
    assertEquals(warnings.messages, []);

    assertEquals(firstKind(new Lexer(rules), "task"), "name");
    assertEquals(firstKind(new Lexer(rules, { lazy: true }), "task"), "name");
    assertEquals(warnings.messages.length, 1);
    assertStringIncludes(warnings.messages[0]!, "'task' can never match");
  }
});

Deno.test("`Lexer` accepts a rule that is repeated, or hidden only in part", () => {
  using warnings = collectWarnings();
  assertEquals(firstKind(new Lexer([TASK, TASK, NAME]), "task"), "task");
  assertEquals(firstKind(new Lexer([NAME, { ...TASK, ignoreCase: true }]), "Task"), "task");
  const modal = new Lexer([{ ...NAME, push: "inner" }, { ...TASK, modes: ["main", "inner"] }]);
  assertEquals(modal.nameOf(modal.tokenize("a task").kinds[2]!), "task");
  assertEquals(warnings.messages, []);
});

Deno.test("`Lexer` takes a `RegExp` as a pattern", () => {
  assertEquals(firstKind(new Lexer([{ name: "task", pattern: /task/i }]), "TASK"), "task");
  assertEquals(firstKind(new Lexer([{ name: "task", pattern: /task/ }]), "TASK"), "error");
  assertEquals(firstKind(new Lexer([{ name: "note", pattern: /\/\/\p{L}+/u }]), "//é"), "note");
  assertThrows(() => new Lexer([{ name: "any", pattern: /./s }]), LexerDefinitionError, "flag 's'");
  for (const rule of [{ name: "a", literal: /a/ }, { name: "a", pattern: 5 }]) {
    assertThrows(() => new Lexer([rule as never]), LexerDefinitionError, "must be a string");
  }
});

Deno.test("`Lexer` warns of a `RegExp` that needs the halves of a surrogate pair", () => {
  const warningsOf = (pattern: RegExp | string) => {
    using warnings = collectWarnings();
    new Lexer([{ name: "wide", pattern }]);
    return warnings.messages;
  };
  const halves = [/[a-z\u0080-\uFFFF]+/, /[\uD800-\uDBFF][\uDC00-\uDFFF]/, /\uD83D./];
  for (const pattern of halves) {
    assertStringIncludes(warningsOf(pattern).join(), `'wide' reads ${pattern} as if`);
  }

  const whole = [
    /[\u0080-\uFFFF]/u,
    "[\\u0080-\\uFFFF]",
    /\uD83D\uDE42/,
    /[^a]\S./,
    /[\u4E00-\u9FFF]/,
  ];
  assertEquals(whole.flatMap(warningsOf), []);
});

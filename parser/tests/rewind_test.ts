// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Lexer, TokenStream } from "../mod.ts";

const LEXER = new Lexer([
  { name: "space", pattern: "\\s+", skip: true },
  { name: "name", pattern: "[a-z]+" },
  { name: "number", pattern: "\\d+" },
  ...[..."=;()"].map((name) => ({ name, literal: name })),
]);

/** Returns the stream of a text, and a function that expects several tokens. */
function scan(text, options = {}, Stream = TokenStream) {
  const stream = new Stream(LEXER, text, { pairs: [["(", ")"]], ...options });
  return { stream, all: (...kinds) => kinds.every((kind) => stream.expect(kind)) };
}

const ASSIGNMENT = ["name", "=", "number", ";"];
const messagesOf = (stream) => stream.diagnostics.map(({ message }) => message);

Deno.test("`rewind()` keeps the error of an earlier statement", () => {
  const { stream, all } = scan("a = 1 b = 2;");
  const statement = () => {
    const start = stream.index;
    if (all("name", "(", ")", ";")) return;
    stream.rewind(start);
    all(...ASSIGNMENT);
  };
  while (!stream.atEnd) stream.recovering(statement, ["name"], [";"]);
  assertEquals(messagesOf(stream), ["expected ';', found 'b'"]);
});

const AT_BRACKET = ["expected 'name', found ')'"];
Deno.test("A token at which two statements with `rewind()` fail has one error", () => {
  const { stream, all } = scan("f); a = 1;");
  while (!stream.atEnd) {
    const start = stream.index;
    if (all("name", "(", ")", ";")) continue;
    stream.rewind(start);
    if (all("number", ";")) continue;
    stream.rewind(start);
    if (all(...ASSIGNMENT)) continue;
    stream.synchronize([], [";"]);
    if (stream.index === start) stream.advance();
  }
  assertEquals(messagesOf(stream), AT_BRACKET);
});

Deno.test("An earlier statement's error outlasts several attempts that fail at its token", () => {
  const { stream, all } = scan("a = 1 b = 2;");
  const statement = () => {
    const start = stream.index;
    for (const kind of ["(", "number"]) {
      if (all(kind)) return;
      stream.rewind(start);
    }
    all(...ASSIGNMENT);
  };
  while (!stream.atEnd) stream.recovering(statement, ["name"], [";"]);
  assertEquals(messagesOf(stream), ["expected ';', found 'b'"]);
});

Deno.test("`rewind()` discards an error at the first token, also after `index` was read again", () => {
  const { stream } = scan("a 1");
  const backtrack = (start) => {
    stream.expect(";");
    if (stream.index === start) stream.rewind(start);
    return messagesOf(stream);
  };
  const atStart = backtrack(0);
  stream.advance();
  assertEquals([atStart, backtrack(stream.index)], [[], []]);
});

Deno.test("`rewind()` discards an error after a recovery that did not move, and a look at `index`", () => {
  const { stream } = scan("a b");
  const nameAfterNumber = () => {
    const start = stream.index;
    if (!stream.expect("number")) stream.synchronize(["name"]);
    if (stream.index === start) stream.rewind(start);
    stream.expect("name");
    return messagesOf(stream);
  };
  assertEquals([nameAfterNumber(), nameAfterNumber(), stream.expectEnd()], [[], [], true]);
});

const FAILURES = {
  "a failed `expect()`": (stream) => stream.expect("="),
  "a look at the token": (stream) => stream.expect("=") || stream.text(stream.index),
  "`synchronize()`": (stream) => stream.expect("=") || stream.synchronize(["name"]),
  "`recovering()`": (stream) => stream.recovering(() => stream.expect("="), ["name"]),
};

for (const [name, fail] of Object.entries(FAILURES)) {
  Deno.test(`\`rewind(stream.index)\` discards the error at the current token after ${name}`, () => {
    const { stream } = scan("a b");
    stream.advance();
    fail(stream);
    stream.rewind(stream.index);
    stream.expect("name");
    assertEquals([messagesOf(stream), stream.expectEnd()], [[], true]);
  });
}

Deno.test("`rewind()` discards an attempt that recovers at its first token, and goes on", () => {
  const { stream } = scan("a b");
  stream.advance();
  const start = stream.index;
  if (!stream.expect("number")) stream.synchronize(["name"]);
  if (stream.index === start && !stream.accept("=")) stream.rewind(start);
  assertEquals(messagesOf(stream), []);
});

Deno.test("A stray closing bracket has one diagnostic in a parser that rewinds", () => {
  const { stream, all } = scan("a; ) b;");
  const statement = () => {
    const start = stream.index;
    if (all("name", "(", ")", ";")) return;
    stream.rewind(start);
    all("name", ";");
  };
  while (!stream.atEnd) stream.recovering(statement, ["name"], [";"]);
  assertEquals(messagesOf(stream), ["expected 'name', found ')'"]);
});

Deno.test("Recovery reports an error once at a token that it does not skip", () => {
  const { stream, all } = scan("a; ) b;");
  while (!stream.atEnd) stream.recovering(() => all("name", ";"), ["name"], [";"]);
  assertEquals(stream.diagnostics.length, 1);
});

Deno.test("A subclass of `TokenStream` may declare `index` as a field, and assign it", () => {
  const { stream } = scan(
    "a b c",
    {},
    class extends TokenStream {
      index = 0;
    },
  );
  stream.index = 1;
  const assigned = stream.text(stream.advance());
  const advanced = stream.index;
  stream.index = 0;
  assertEquals([assigned, advanced, stream.text(stream.advance()), stream.index], ["b", 2, "a", 1]);
});

Deno.test("After `rewind()`, recovery does not skip a token at which an abandoned attempt stopped", () => {
  const { stream, all } = scan("a b");
  const statement = () => stream.recovering(() => all(...ASSIGNMENT), ["name"]);
  statement();
  stream.rewind(0);
  statement();
  assertEquals(stream.text(), "b");
});

Deno.test("Recovery goes on after a bracket that never closes", () => {
  const { stream, all } = scan("a = = (1; b = 2; c = ; d = 4;");
  const names = [];
  while (!stream.atEnd) {
    const name = stream.text();
    if (stream.recovering(() => all(...ASSIGNMENT), [], [";"])) names.push(name);
  }
  assertEquals([names, stream.diagnostics.length], [["b", "d"], 2]);
});

Deno.test("`expectEnd()` accepts a right text that has more warnings than `maxDiagnostics`", () => {
  const { stream } = scan("", { maxDiagnostics: 1 });
  const warning = { severity: "warning", code: "style", message: "odd", span: stream.span() };
  stream.report(warning);
  stream.report(warning);
  assertEquals(stream.expectEnd(), true);
});

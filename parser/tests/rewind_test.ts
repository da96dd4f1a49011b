// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { Lexer, TokenStream } from "../mod.ts";

const LEXER = new Lexer([
  { name: "space", pattern: "\\s+", skip: true },
  { name: "name", pattern: "[a-z]+" },
  { name: "number", pattern: "\\d+" },
  ...[..."=;()"].map((name) => ({ name, literal: name })),
]);

/** Returns the stream of a text, and a function that expects several tokens. */
function scan(text, options = {}) {
  const stream = new TokenStream(LEXER, text, { pairs: [["(", ")"]], ...options });
  return { stream, all: (...kinds) => kinds.every((kind) => stream.expect(kind)) };
}

const ASSIGNMENT = ["name", "=", "number", ";"];
const messagesOf = (stream) => stream.diagnostics.map(({ message }) => message);

Deno.test("`rewind()` keeps the error of an earlier statement", () => {
  const { stream, all } = scan("a = 1 b = 2;");
  const statement = () => {
    const start = stream.mark();
    if (all("name", "(", ")", ";")) return;
    stream.rewind(start);
    all(...ASSIGNMENT);
  };
  while (!stream.atEnd) stream.recovering(statement, ["name"], [";"]);
  assertEquals(messagesOf(stream), ["expected ';', found 'b'"]);
});

Deno.test("`rewind()` keeps an earlier error, whatever the parser has read in between", () => {
  const { stream, all } = scan("a = 1 b = 2;");
  const spans = [];
  const statement = () => {
    const start = stream.mark();
    if (all("name", "(", ")", ";")) return;
    stream.rewind(start);
    all(...ASSIGNMENT);
    spans.push([start.index, stream.index, stream.kind]);
    if (stream.panicking) stream.synchronize(["name"], [";"]);
  };
  while (!stream.atEnd) statement();
  assertEquals([messagesOf(stream), stream.expectEnd()], [["expected ';', found 'b'"], false]);
});

Deno.test("`rewind()` takes only a mark of its own stream", () => {
  const { stream } = scan("a b");
  for (const wrong of [stream.index, { index: 0 }, scan("a b").stream.mark(), undefined]) {
    assertThrows(() => stream.rewind(wrong), TypeError, "mark()");
  }
});

Deno.test("An earlier statement's error outlasts several attempts that fail at its token", () => {
  const { stream, all } = scan("a = 1 b = 2;");
  const statement = () => {
    const start = stream.mark();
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
    if (stream.index === start.index) stream.rewind(start);
    return messagesOf(stream);
  };
  const atStart = backtrack(stream.mark());
  stream.advance();
  assertEquals([atStart, backtrack(stream.mark())], [[], []]);
});

Deno.test("`rewind()` discards an error after a recovery that did not move, and a look at `index`", () => {
  const { stream } = scan("a b");
  const nameAfterNumber = () => {
    const start = stream.mark();
    if (!stream.expect("number")) stream.synchronize(["name"]);
    if (stream.index === start.index) stream.rewind(start);
    stream.expect("name");
    return messagesOf(stream);
  };
  assertEquals([nameAfterNumber(), nameAfterNumber(), stream.expectEnd()], [[], [], true]);
});

Deno.test("`rewind()` discards an attempt that recovers at its first token, and goes on", () => {
  const { stream } = scan("a b");
  stream.advance();
  const start = stream.mark();
  if (!stream.expect("number")) stream.synchronize(["name"]);
  if (stream.index === start.index && !stream.accept("=")) stream.rewind(start);
  assertEquals(messagesOf(stream), []);
});

Deno.test("A stray closing bracket has one diagnostic in a parser that rewinds", () => {
  const { stream, all } = scan("a; ) b;");
  const statement = () => {
    const start = stream.mark();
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

Deno.test("After `rewind()`, recovery does not skip a token at which an abandoned attempt stopped", () => {
  const { stream, all } = scan("a b");
  const statement = () => stream.recovering(() => all(...ASSIGNMENT), ["name"]);
  const start = stream.mark();
  statement();
  stream.rewind(start);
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

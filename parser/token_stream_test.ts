import { assert, assertEquals, assertThrows } from "@std/assert";
import { Lexer } from "./lexer.ts";
import { TokenStream } from "./token_stream.ts";

const NAMES = ["=", ";", "{", "}", ","] as const;
type Kind = "space" | "word" | (typeof NAMES)[number];
const lexer = new Lexer<Kind>([
  { name: "space", pattern: "\\s+", skip: true },
  { name: "word", pattern: "[a-z]+" },
  ...NAMES.map((name) => ({ name, literal: name })),
]);

/** `word = word ;` or `{ … }`, any number of them. */
function assignments(text: string): { done: string[]; errors: string[]; turns: number } {
  const stream = new TokenStream(lexer, text, { pairs: [["{", "}"]] });
  const done: string[] = [];
  let turns = 0;
  let open = 0;
  while (!stream.atEnd) {
    turns++;
    if (stream.accept("{")) {
      open++;
      continue;
    }
    if (open > 0 && stream.accept("}")) {
      open--;
      continue;
    }
    const name = stream.text();
    if (stream.expect("word") && stream.expect("=") && stream.expect("word")) {
      if (stream.expect(";")) done.push(name);
    }
    if (stream.panicking) stream.synchronize([], [";"]);
  }
  return { done, errors: stream.diagnostics.map((d) => d.message), turns };
}

Deno.test("TokenStream.synchronize() gives several independent errors and no cascade", () => {
  const { done, errors } = assignments("a = b; c d e f; g = h; i = = ; j = k; = ; l = m;");
  assertEquals(done, ["a", "g", "j", "l"]);
  assertEquals(errors, [
    "expected '=', found 'd'",
    "expected 'word', found '='",
    "expected 'word', found '='",
  ]);
});

Deno.test("TokenStream.synchronize() skips brackets as a whole and keeps an outer closing one", () => {
  const { done, errors } = assignments("a b { x ; y ; } ; c = d; { e f } g = h;");
  assertEquals(errors, ["expected '=', found 'b'", "expected '=', found 'f'"]);
  assertEquals(done, ["c", "g"]);
});

Deno.test("TokenStream recovery always makes progress", () => {
  for (const text of ["}}}}", "}", "= = =", "{{{{", ";;;;", "a", "a =", "@@@", "} a = b; } }"]) {
    const { turns } = assignments(text);
    assert(turns <= text.length + 1, `${turns} turns over '${text}'`);
  }
});

Deno.test("TokenStream reports characters of no token once and not their consequences", () => {
  assertEquals(assignments("a = @; b = c; d $ e;").errors, [
    "unexpected '@'",
    "unexpected '$'",
  ]);
});

Deno.test("TokenStream keeps at most maxDiagnostics findings", () => {
  const stream = new TokenStream(lexer, "@ a ".repeat(50), { maxDiagnostics: 10 });
  assertEquals(stream.diagnostics.length, 10);
  assertEquals(stream.suppressed, 40);
});

Deno.test("TokenStream.separated() parses lists with and without a trailing separator", () => {
  const run = (text: string, trailing: boolean) => {
    const stream = new TokenStream(lexer, text);
    const items: string[] = [];
    stream.expect("{");
    const whole = stream.separated(",", "}", () => {
      items.push(stream.text());
      stream.expect("word");
    }, { trailing });
    return [whole, ...items];
  };
  assertEquals(run("{}", false), [true]);
  assertEquals(run("{a, b}", false), [true, "a", "b"]);
  assertEquals(run("{a, b,}", true), [true, "a", "b"]);
  assertEquals(run("{a, b,}", false), [false, "a", "b", "}"]);
  assertEquals(run("{a b}", false), [false, "a"]);
});

Deno.test("TokenStream.recovering() makes one finding of one mistake inside brackets", () => {
  const stream = new TokenStream(lexer, "a = { b c } , d ; e = f ; { g = ; h = i ; } j = k ;", {
    pairs: [["{", "}"]],
  });
  const done: string[] = [];
  const value = () => {
    if (!stream.accept("{")) return stream.expect("word");
    return stream.expect("word") && stream.expect("}");
  };
  const statement = () => {
    const name = stream.text();
    if (stream.expect("word") && stream.expect("=") && value() && stream.expect(";")) {
      done.push(name);
    }
  };
  const block = () => {
    while (!stream.atEnd && !stream.at("}")) {
      if (stream.accept("{")) {
        block();
        stream.expect("}");
      } else stream.recovering(statement, [], [";"]);
    }
  };
  block();
  assertEquals(stream.diagnostics.map((d) => d.message), [
    "expected '}', found 'c'",
    "expected 'word', found ';'",
  ]);
  assertEquals(done, ["e", "h", "j"]);
});

Deno.test("TokenStream.rewind() forgets the panic and the findings of what was tried", () => {
  const stream = new TokenStream(lexer, "a = @ b c", { maxDiagnostics: 2 });
  const start = stream.mark();
  for (const _ of "ab") {
    stream.advance();
    stream.expect(";");
    assertEquals(stream.panicking, true);
    stream.rewind(start);
    assertEquals([stream.panicking, stream.text()], [false, "a"]);
  }
  assertEquals(stream.diagnostics.map((d) => d.message), ["unexpected '@'"]);

  stream.advance();
  const abandoned = stream.mark();
  stream.rewind(start);
  assertThrows(() => stream.rewind(abandoned), RangeError);
});

const messagesOf = (stream: TokenStream<Kind>) => stream.diagnostics.map(({ message }) => message);
const expectAll = (stream: TokenStream<Kind>, ...kinds: Kind[]) =>
  kinds.every((kind) => stream.expect(kind));

/** Tries `word {`, which none of the texts has, and backtracks. */
function tryBlock(stream: TokenStream<Kind>): void {
  const start = stream.mark();
  assertEquals(expectAll(stream, "word", "{"), false);
  stream.rewind(start);
}

Deno.test("`TokenStream.rewind()` keeps the error of the statement before", () => {
  for (const isByHand of [false, true]) {
    const stream = new TokenStream(lexer, "a = b c = d;");
    const statement = () => {
      tryBlock(stream);
      expectAll(stream, "word", "=", "word");
      tryBlock(stream);
      stream.expect(";");
    };
    while (!stream.atEnd) {
      if (isByHand) statement();
      else stream.recovering(statement, ["word"], [";"]);
      if (stream.panicking) stream.synchronize(["word"], [";"]);
    }
    assertEquals([messagesOf(stream), stream.expectEnd()], [["expected ';', found 'c'"], false]);
  }
});

Deno.test("`TokenStream.rewind()` keeps an error that the parser has not recovered from", () => {
  const stream = new TokenStream(lexer, "a b");
  expectAll(stream, "word", "=");
  tryBlock(stream);
  assertEquals(messagesOf(stream), ["expected '=', found 'b'"]);
});

Deno.test("`TokenStream.rewind()` keeps an error if a token was tried after the recovery", () => {
  const attempts: ((stream: TokenStream<Kind>) => unknown)[] = [
    (stream) => stream.accept("{"),
    (stream) => stream.peek(),
    (stream) => stream.kind,
    (stream) => stream.atEnd,
    (stream) => stream.text(),
    (stream) => stream.advance(),
    (stream) => stream.error("abandoned"),
  ];
  const statements: ((stream: TokenStream<Kind>) => unknown)[] = [
    (stream) => stream.expect(";") || stream.synchronize(["word"]),
    (stream) => stream.recovering(() => stream.index > 0 && stream.expect(";"), ["word"]),
    (stream) => {
      const from = stream.index;
      if (!stream.expect(";")) stream.synchronize(["word"], [], from);
    },
  ];
  for (const attempt of attempts) {
    for (const statement of statements) {
      const stream = new TokenStream(lexer, "a b");
      stream.advance();
      statement(stream);

      const start = stream.mark();
      attempt(stream);
      stream.rewind(start);
      assertEquals(messagesOf(stream), ["expected ';', found 'b'"]);
    }
  }
});

Deno.test("`TokenStream.rewind()` keeps a report on the token before", () => {
  const stream = new TokenStream(lexer, "a b");
  stream.advance();
  const span = stream.span(stream.index - 1);
  stream.report({ severity: "warning", code: "unused", message: "unused", span });
  tryBlock(stream);
  assertEquals(messagesOf(stream), ["unused"]);
});

Deno.test("`TokenStream.rewind()` discards an error at the attempt's first token", () => {
  const stream = new TokenStream(lexer, "a b");
  stream.advance();
  const start = stream.mark();
  const attempts = [
    () => stream.expect("="),
    () => stream.recovering(() => stream.expect("="), ["word"]),
  ];
  for (const attempt of attempts) {
    attempt();
    assertEquals([stream.index, stream.diagnostics.length], [start.index, 1]);
    stream.recovering(() => stream.index, []);
    stream.rewind(start);
    assertEquals(stream.diagnostics, []);
  }
});

Deno.test("`TokenStream.rewind()` forgets where the attempt has recovered", () => {
  const stream = new TokenStream(lexer, "a b");
  const start = stream.mark();
  for (const _ of ["abandoned", "kept"]) {
    stream.rewind(start);
    stream.recovering(() => expectAll(stream, "word", ";"), ["word"]);
    assertEquals(stream.text(), "b");
  }
});

Deno.test("`TokenStream.backtracking()` returns the rule's result, or restores the stream", () => {
  const stream = new TokenStream(lexer, "a b ;");
  expectAll(stream, "word", "=");
  const rules = [
    () => stream.accept("word") && stream.accept("="),
    () => void stream.advance(),
    () => stream.recovering(() => [stream.expect("{")], [], [";"]),
  ];
  for (const rule of rules) {
    assertEquals(stream.backtracking<unknown>(rule), undefined);
    assertEquals([stream.text(), stream.panicking], ["b", true]);
    assertEquals(messagesOf(stream), ["expected '=', found 'b'"]);
  }

  assertEquals(stream.backtracking(() => stream.expectText("word")), "b");
  assertEquals([stream.text(), stream.panicking], [";", true]);
});

Deno.test("`TokenStream.synchronize()` loses one statement to a bracket that never closes", () => {
  const { done, errors } = assignments("a = = { x; b = c; d = ; e = = { f; } ; g = h;");
  assertEquals([done, errors.length], [["b", "g"], 3]);
  assertEquals(assignments("a = = {; b = c;".repeat(20_000)).done.length, 20_000);
});

Deno.test("`TokenStream.synchronize()` skips a group with another kind of bracket left open", () => {
  const brackets = new Lexer([..."(){}[];x"].map((name) => ({ name, literal: name })));
  const restOf = (text: string) => {
    const stream = new TokenStream(brackets, text, { pairs: [["(", ")"], ["{", "}"], ["[", "]"]] });
    stream.synchronize([], [";"]);
    return text.slice(stream.start);
  };
  assertEquals(restOf("{(;;};x"), "x");
  assertEquals(restOf("([);]);x"), "x");
  assertEquals(restOf("({;};x"), "x");
  assertEquals(restOf("(x};x"), "x");
});

Deno.test("`TokenStream.expectEnd()` accepts any number of warnings", () => {
  const stream = new TokenStream(lexer, "", { maxDiagnostics: 1 });
  const details = { code: "style", message: "odd", span: stream.span() };
  for (const _ of "abc") stream.report({ severity: "warning", ...details });
  assertEquals(stream.expectEnd(), true);
  stream.report({ severity: "error", ...details });
  assertEquals(stream.expectEnd(), false);
});

Deno.test("TokenStream names a line break, and quotes other tokens on one printable line", () => {
  const lines = new Lexer([
    { name: "newline", pattern: " *\\r?\\n" },
    { name: "string", pattern: '"[^"]*"' },
    { name: "word", pattern: "[a-z]+" },
  ]);
  const message = (text: string, own: Lexer = lines): string => {
    const stream = new TokenStream(own, text);
    stream.expect("word");
    return stream.diagnostics[0]!.message;
  };
  assertEquals(message("\n"), "expected 'word', found the end of the line");
  assertEquals(message(" \r\n"), "expected 'word', found the end of the line");
  assertEquals(message('"a\tb\nc"'), "expected 'word', found '\"a\\tb…'");
  assertEquals(message(`"${"🙂".repeat(30)}"`), `expected 'word', found '"${"🙂".repeat(19)}…'`);
  assertEquals(message("\0\u00a0\u200b"), "unexpected '\\u{0}\\u{A0}\\u{200B}'");
  assertEquals(
    message("\n", new Lexer([{ name: "word", literal: "a" }])),
    "unexpected end of the line",
  );
});

Deno.test("Streams that are alive together keep their own tokens", () => {
  const digits = new Lexer([{ name: "digit", pattern: /\d/ }]);
  const texts = Array.from({ length: 300 }, (_, at) => String(at).repeat(at % 50 === 0 ? 700 : 9));
  const streams = texts.map((text) => new TokenStream(digits, text));

  for (const [at, stream] of streams.entries()) {
    let text = "";
    while (!stream.atEnd) text += stream.text(stream.advance());
    assertEquals([text, stream.text(stream.index + 1)], [texts[at], ""]);
  }
});

Deno.test("A stray closing bracket is reported once", () => {
  const brackets = new Lexer([..."(){};x"].map((name) => ({ name, literal: name })));
  const errorOffsets = (text: string) => {
    const stream = new TokenStream(brackets, text, { pairs: [["(", ")"], ["{", "}"]] });
    const statement = () => {
      if (!stream.accept("{")) return stream.expect("x") && stream.expect(";");
      while (stream.at("x")) stream.recovering(statement, [], [";"]);
      return stream.expect("}");
    };
    while (!stream.atEnd) stream.recovering(statement, [], [";"]);
    return stream.diagnostics.map(({ span }) => span?.start);
  };
  assertEquals(errorOffsets("x);x;"), [1]);
  assertEquals(errorOffsets("{x);x;}x;"), [2]);
  assertEquals(errorOffsets("{x;}x};x);"), [5, 8]);
});

Deno.test("A closing bracket is reported once if recovery has skipped its opening one", () => {
  const stream = new TokenStream(lexer, "a = { b ; c } ; d = e ;", { pairs: [["{", "}"]] });
  const statement = () => expectAll(stream, "word", "=", "{", "word", "}", ";");
  while (stream.text() !== "d") stream.recovering(statement, [], [";"]);
  assertEquals(messagesOf(stream), ["expected '}', found ';'", "expected '=', found '}'"]);
});

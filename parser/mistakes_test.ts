import { assertEquals, assertThrows } from "@std/assert";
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

Deno.test("`Lexer` refuses a rule that can never match", () => {
  const tables: TokenRule[][] = [
    [NAME, TASK],
    [NAME, { name: "task", pattern: "tasks?" }],
    [{ name: "task", literal: "job" }, NAME, { name: "task", literal: "chore" }],
    [{ ...TASK, modes: ["mian"] }, NAME],
  ];
  for (const rules of tables) {
    assertThrows(() => new Lexer(rules), LexerDefinitionError, "'task': it can never match");
  }
});

Deno.test("A pattern takes its first alternative that matches, and is refused if that hides another", () => {
  const textsOf = (pattern: RegExp, text: string) => {
    const rules = [{ name: "t", pattern }, { name: "space", literal: " ", skip: true }];
    const stream = new TokenStream(new Lexer(rules), text);
    return Array.from({ length: stream.length - 1 }, (_, index) => stream.text(index));
  };
  assertEquals(textsOf(/"(?:\\.|[^"])*"/, '"C:\\\\" "x"'), ['"C:\\\\"', '"x"']);
  assertEquals(textsOf(/\/\*[^]*?\*\//, "/* a */ /* b */"), ["/* a */", "/* b */"]);
  assertEquals(textsOf(/[a-z]+|if/, "if iffy"), ["if", "iffy"]);

  for (const pattern of [/\d+|\d+\.\.\d+/, /=|==/]) {
    assertThrows(() => textsOf(pattern, ""), LexerDefinitionError, "put the longer one first");
  }
});

Deno.test("A text that ends inside a mode is an error, unless nothing could leave that mode", () => {
  const lexer = new Lexer([
    { name: "word", pattern: /\w+/ },
    { name: "space", pattern: /\s+/, skip: true },
    { name: "open", literal: "/*", push: "comment", skip: true },
    { name: "text", pattern: /[^*]+|\*/, modes: ["comment"], skip: true },
    { name: "close", literal: "*/", pop: true, modes: ["comment"], skip: true },
    { name: "last", literal: "---", push: "rest", skip: true },
    { name: "text", pattern: /[^]+/, modes: ["rest"], skip: true },
  ]);
  const parse = (text: string, ...kinds: "word"[]) => {
    const stream = new TokenStream(lexer, text);
    for (const kind of kinds) stream.expect(kind);
    return [stream.expectEnd(), ...stream.diagnostics.map(({ message, span }) => [message, span])];
  };

  const unclosed = [false, ["'/*' is never closed", { start: 5, end: 7 }]];
  assertEquals(parse("beta /* for now and staff", "word"), unclosed);
  assertEquals(parse("beta /* for now and staff", "word", "word"), unclosed);
  assertEquals([parse("beta /* now */", "word"), parse("beta --- rest", "word")], [[true], [true]]);
  assertEquals(firstKind(lexer, "/*"), "error");
});

Deno.test("`Lexer` accepts a rule that is repeated, or hidden only in part", () => {
  assertEquals(firstKind(new Lexer([TASK, TASK, NAME]), "task"), "task");
  assertEquals(firstKind(new Lexer([NAME, { ...TASK, ignoreCase: true }]), "Task"), "task");
  const modal = new Lexer([{ ...NAME, push: "inner" }, { ...TASK, modes: ["main", "inner"] }]);
  assertEquals(modal.nameOf(modal.tokenize("a task").kinds[2]!), "task");
});

Deno.test("`Lexer` takes a `RegExp` as a pattern", () => {
  assertEquals(firstKind(new Lexer([{ name: "task", pattern: /task/i }]), "TASK"), "task");
  assertEquals(firstKind(new Lexer([{ name: "task", pattern: /task/ }]), "TASK"), "error");
  assertEquals(firstKind(new Lexer([{ name: "note", pattern: /\/\/\p{L}+/u }]), "//é"), "note");
  for (const rule of [{ name: "a", literal: /a/ }, { name: "a", pattern: 5 }]) {
    assertThrows(() => new Lexer([rule as never]), LexerDefinitionError, "must be a string");
  }
});

Deno.test("`Lexer` refuses a `RegExp` that means something else without the flag `u`", () => {
  const lexerOf = (pattern: RegExp | string) => new Lexer([{ name: "wide", pattern }]);
  for (const pattern of [new RegExp("\\p{L}"), new RegExp("\\b\\p{L}"), new RegExp("\\u{41}")]) {
    assertThrows(() => lexerOf(pattern), LexerDefinitionError, "the flag u");
  }
  assertEquals(firstKind(lexerOf(/\\p{2}/), "\\pp"), "wide");
});

Deno.test("Recovery keeps the statement after one that has reached its terminator", () => {
  const lexer = new Lexer([
    { name: "space", pattern: /\s+/, skip: true },
    { name: "number", pattern: /\d+/ },
    NAME,
    ...[..."=;[],"].map((name) => ({ name, literal: name })),
  ]);
  const cases: [text: string, starts: string, errorCount: number][] = [
    ["a = ; b = 2; c = 3;", "abc", 1],
    ["a = ; b = ; c = 3;", "abc", 2],
    ["a = [1, 2; b = 2; c = 3;", "abc", 1],
    ["a = ; ; b = 2; c = 3;", "a;bc", 2],
    ["a = 1; 2 3; b = 2;", "a2b", 1],
  ];
  for (const [text, starts, errorCount] of cases) {
    for (const returnsEarly of [false, true]) {
      const stream = new TokenStream(lexer, text, { pairs: [["[", "]"]] });
      let seen = "";
      const statement = () => {
        seen += stream.text();
        stream.expect("name");
        stream.expect("=");
        if (stream.accept("[")) stream.separated(",", "]", () => stream.expect("number"));
        else stream.expect("number");
        if (!(returnsEarly && stream.panicking)) stream.expect(";");
      };
      while (!stream.atEnd) stream.recovering(statement, [], [";"]);
      assertEquals(seen, starts, text);
      assertEquals(stream.diagnostics.length, errorCount, text);
    }
  }

  // A terminator before the mistake does not end the statement.
  const stream = new TokenStream(lexer, "a; 1; b");
  stream.recovering(() => ["name", ";", "name"].every((kind) => stream.expect(kind)), [], [";"]);
  assertEquals(stream.text(), "b");
});

Deno.test("`Lexer` skips a leading byte order mark, and `^` matches behind it", () => {
  const lexer = new Lexer([{ name: "bullet", pattern: /^-/ }, NAME]);
  const stream = new TokenStream(lexer, "\ufeff-ab");
  assertEquals(stream.diagnostics, []);
  assertEquals([stream.span(0), stream.span(1)], [{ start: 1, end: 2 }, { start: 2, end: 4 }]);
  assertEquals(new TokenStream(lexer, "a\ufeff").diagnostics.length, 1);
});

Deno.test("`Lexer` leaves a mode by an empty match, also at the end of the text", () => {
  for (const pattern of [/(?=\n|$)/, /$/]) {
    const lexer = new Lexer([
      { name: "space", pattern: /\s+/, skip: true },
      NAME,
      { name: "=", literal: "=", push: "value" },
      { name: "value", pattern: /.+/, modes: ["value"] },
      { name: "stop", pattern, pop: true, modes: ["value"] },
    ]);
    const stream = new TokenStream(lexer, "a=\nb=2");
    const kinds = Array.from({ length: stream.length }, (_, at) => lexer.nameOf(stream.peek(at)));
    assertEquals(kinds, ["name", "=", "stop", "name", "=", "value", "stop", "end"]);
    assertEquals(stream.diagnostics, []);
    assertThrows(() => new Lexer([{ name: "stop", pattern }]), LexerDefinitionError, "empty text");
  }
});

import { assert, assertEquals, assertThrows } from "@std/assert";
import {
  END_TOKEN,
  ERROR_TOKEN,
  Lexer,
  LexerDefinitionError,
  TokenBuffer,
  type TokenRule,
} from "./lexer.ts";
import { TokenStream } from "./token_stream.ts";

function lex<K extends string>(rules: readonly TokenRule<K>[], text: string): string[] {
  const lexer = new Lexer(rules);
  const tokens = lexer.tokenize(text);
  return Array.from(
    { length: tokens.length },
    (_, i) => `${lexer.nameOf(tokens.kinds[i]!)}:${text.slice(tokens.starts[i]!, tokens.ends[i]!)}`,
  );
}

Deno.test("Lexer.tokenize() takes the longest match, then the earlier rule", () => {
  const rules = [
    { name: "if", literal: "if" },
    { name: "name", pattern: "[a-z]+" },
    { name: "<", literal: "<" },
    { name: "<=", literal: "<=" },
    { name: "space", pattern: "\\s+", skip: true },
  ];
  assertEquals(lex(rules, "if iffy <=<"), ["if:if", "name:iffy", "<=:<=", "<:<", "end:"]);
});

Deno.test("Lexer.tokenize() goes back to the last accepted place", () => {
  const rules = [
    { name: "integer", pattern: "\\d+" },
    { name: "float", pattern: "\\d+\\.\\d+" },
    { name: ".", literal: "." },
    { name: "name", pattern: "[a-z]+" },
  ];
  assertEquals(lex(rules, "1.5"), ["float:1.5", "end:"]);
  assertEquals(lex(rules, "1.x"), ["integer:1", ".:.", "name:x", "end:"]);
});

Deno.test("Lexer patterns have the regular part of ECMAScript's notation", () => {
  const cases: [pattern: string, yes: string[], no: string[]][] = [
    ["a{2,3}", ["aa", "aaa"], ["a", "aaaa"]],
    ["a{2}", ["aa"], ["a", "aaa"]],
    ["a{2,}b", ["aab", "aaaaab"], ["ab"]],
    ["(ab|cd)*e?f", ["f", "ababf", "cdef"], ["abe"]],
    ["[^a-c]", ["d", "\n", "é"], ["b"]],
    ["[\\]\\-x]+", ["]-x"], ["y"]],
    ["\\u{1f600}", ["😀"], ["😁", "\ud83d"]],
    ["[\\u{1f600}-\\u{1f64f}a]+", ["😀a😁"], ["🚀"]],
    ["\\p{Lu}\\p{Ll}*", ["Äpfel", "Wort"], ["wort"]],
    ["\\x41\\u0042", ["AB"], ["ab"]],
    [".", ["x", "🙂", "\ud83d"], ["\n", "ab"]],
    ["..", ["ab", "🙂a", "🙂🙂"], ["a", "🙂"]],
    ["[^a]", ["🙂", "b"], ["a"]],
    ["[^🙂-🙄]+", ["🙁🙅x"], ["🙂", "🙃", "🙄"]],
    ["\\W\\D\\S", ["🙂🙂🙂"], ["🙂🙂"]],
    ["\\p{L}+", ["Ä𝒳𠀀"], ["🙂"]],
    ["\\P{L}", ["🙂"], ["𝒳"]],
    ["\\$\\^", ["$^"], ["$"]],
    ["[\\u{10000}-\\u{10ffff}]", ["𐀀", "\u{10ffff}", "🙂"], ["a", "\uffff"]],
    ["[\\u{10400}-\\u{10c02}]", ["\u{10400}", "\u{107ff}", "\u{10800}", "\u{10c02}"], [
      "\u{103ff}",
      "\u{10c03}",
    ]],
    ["\\uD83D\\uDE42+", ["🙂🙂"], ["\ud83d"]],
    ["[\\uD83D\\uDE42-\\uD83D\\uDE44]", ["🙂", "🙄"], ["🙅"]],
    ["[\\u0080-\\uDBFF\\uDFFF]", ["é", "🙂"], ["a"]],
    ["[\\uD800-\\uDBFF\\uDC00-\\uDFFF]", ["\ud83d", "\ude42"], ["🙂", "-"]],
    ["(a*b?)*c", ["c", "aabac"], ["aab"]],
    ["[\\d_]+\\D\\S", ["1_xy"], ["1_1y", "1_x "]],
  ];
  for (const [pattern, yes, no] of cases) {
    const match = (text: string): boolean =>
      lex([{ name: "t", pattern }], text)[0] === `t:${text}` && text !== "";
    for (const text of yes) assert(match(text), `/${pattern}/ should match '${text}'`);
    for (const text of no) assert(!match(text), `/${pattern}/ should not match '${text}'`);
  }
});

Deno.test("Lexer knows the characters of a property as the host's expressions do", () => {
  for (const pattern of ["\\p{L}", "\\P{L}", "\\p{Emoji}", "\\p{Co}"]) {
    const lexer = new Lexer([{ name: "t", pattern }]);
    const expected = new RegExp(`^${pattern}$`, "u");
    for (let point = 0; point < 0x110000; point += point % 2048 === 0 ? 1 : 89) {
      const char = String.fromCodePoint(point);
      if (!char.isWellFormed()) continue;
      assertEquals(
        lexer.tokenize(char).kinds[0] === lexer.kind("t"),
        expected.test(char),
        `${pattern} ${point}`,
      );
    }
  }
});

Deno.test("Lexer.tokenize() makes one error token of a run that no rule matches", () => {
  const rules = [{ name: "a", literal: "a" }];
  assertEquals(lex(rules, "a@😀#a$"), ["a:a", "error:@😀#", "a:a", "error:$", "end:"]);
  assertEquals(lex(rules, ""), ["end:"]);
});

Deno.test("Lexer modes nest: interpolation inside strings inside interpolation", () => {
  const rules: TokenRule[] = [
    { name: "open", literal: '"', push: "string" },
    { name: "chunk", pattern: '[^"$]+', modes: ["string"] },
    { name: "close", literal: '"', modes: ["string"], pop: true },
    { name: "${", literal: "${", modes: ["string"], push: "main" },
    { name: "{", literal: "{", push: "main" },
    { name: "}", literal: "}", pop: true },
    { name: "name", pattern: "[a-z]+" },
  ];
  assertEquals(lex(rules, '"a${b{"c${d}"}}e"'), [
    'open:"',
    "chunk:a",
    "${:${",
    "name:b",
    "{:{",
    'open:"',
    "chunk:c",
    "${:${",
    "name:d",
    "}:}",
    'close:"',
    "}:}",
    "}:}",
    "chunk:e",
    'close:"',
    "end:",
  ]);
});

Deno.test("Lexer.tokenize() is linear where a rule reads ahead and fails again and again", () => {
  const lexer = new Lexer([
    { name: "a", literal: "a" },
    { name: "far", pattern: "a+b" },
  ]);
  const count = 200_000;
  const tokens = lexer.tokenize("a".repeat(count));
  assertEquals(tokens.length, count + 1);
  const open = new Lexer([
    { name: "comment", pattern: "/\\*[^*]*\\*/" },
    { name: "mark", pattern: "[/*]" },
    { name: "x", literal: "x" },
  ]).tokenize("/*x".repeat(100_000));
  assertEquals(open.length, 300_001);
});

Deno.test("Lexer() refuses a wrong table", () => {
  for (
    const pattern of [
      "a**b(",
      "[a",
      "a{3,2}",
      "\\q",
      "(?=a",
      "\\b|$",
      "[b-a]",
      "\\p{Nope}",
      "a*",
    ]
  ) {
    assertThrows(() => new Lexer([{ name: "t", pattern }]), LexerDefinitionError);
  }
  assertThrows(() => new Lexer([{ name: "t" }]), LexerDefinitionError);
  assertThrows(() => new Lexer([{ name: "t", literal: "" }]), LexerDefinitionError);
  assertThrows(() => new Lexer([{ name: "t", literal: "a", push: "x" }]), LexerDefinitionError);
  assertThrows(
    () => new Lexer([{ name: "t", pattern: "((((a{256}){256}){256}){256})" }]),
    LexerDefinitionError,
  );
});

Deno.test("Lexer() refuses what it could not do, with the reason", () => {
  for (const pattern of ["a+??", "[+-\\d]", "a+*"]) {
    assertThrows(() => new Lexer([{ name: "t", pattern }]), LexerDefinitionError, `/${pattern}/`);
  }
  const misspelt = { name: "t", literal: "a", skp: true };
  assertThrows(() => new Lexer([misspelt]), LexerDefinitionError, "'skp'");
  const lexer = new Lexer([{ name: "t", pattern: "(" }], { lazy: true });
  assertThrows(() => lexer.tokenize("a"), LexerDefinitionError);
});

Deno.test("Lexer keeps a rule called `end` or `error` apart from its own kinds, and takes any case", () => {
  const lexer = new Lexer([
    { name: "end", literal: "end", ignoreCase: true },
    { name: "error", pattern: "err[oö]r", ignoreCase: true },
    { name: "comment", pattern: "--[^\\n]*", skip: true },
    { name: "space", pattern: "\\s+", skip: true },
  ]);
  const skipped = new TokenBuffer();
  const tokens = lexer.tokenize("END eRRÖr -- why\n end", skipped);
  const [end, error] = [lexer.kind("end"), lexer.kind("error")];
  assertEquals([...tokens.kinds.slice(0, tokens.length)], [end, error, end, END_TOKEN]);
  assertEquals([END_TOKEN, ERROR_TOKEN].includes(end), false);
  assertEquals(skipped.length, 4);
  const stream = new TokenStream(lexer, "end error end");
  assertEquals([stream.accept("end"), stream.accept("error"), stream.atEnd], [true, true, false]);
  assertThrows(() => stream.at("ende" as "end"), TypeError, "'ende'");
});

Deno.test("Lexer limits how deep modes nest", () => {
  const lexer = new Lexer([{ name: "(", literal: "(", push: "main" }], { maxModeDepth: 3 });
  assertEquals([...lexer.tokenize("(((((").kinds.slice(0, 6)], [2, 2, 2, 0, 0, 1]);
});

Deno.test("Lexer excludes both cases from a negated set that ignores case", () => {
  const rules = [{ name: "t", pattern: "[^a𐐀]+", ignoreCase: true }];
  assertEquals(lex(rules, "bBaAc𐐀𐐨").slice(0, 4), ["t:bB", "error:aA", "t:c", "error:𐐀𐐨"]);
});

Deno.test("Rules in an object, as moo takes them, are refused with the right form", () => {
  const rules = { number: /\d+/ } as never;
  assertThrows(() => new Lexer(rules), TypeError, "an array of { name, pattern }");
});

Deno.test("A pattern may use all that a `RegExp` has", async (test) => {
  const cases: [pattern: RegExp | string, text: string, matches: string[]][] = [
    [/\/\*.*?\*\//s, "/* a\nb */ c /* d */", ["/* a\nb */", "/* d */"]],
    [/(?<whole>\d+)\.(?<part>\d+)/, "1.5 2", ["1.5"]],
    [/\bdeny\b/, "deny denying undeny deny", ["deny", "deny"]],
    ["\\p{Lu}\\b", "A Bc", ["A"]],
    [/-(?=\s)/, "- -1", ["-"]],
    [/(?<!\d)-\d/, "1-2 -3", ["-3"]],
    [/^#.*?$/, "#a\nb #c\n#d", ["#a", "#d"]],
    [/(["']).*?\1/, `"a'b" 'c'`, [`"a'b"`, "'c'"]],
    [/[\p{L}--[a-z]]+/v, "aÉB", ["ÉB"]],
    [/\${|}/, "${a}", ["${", "}"]],
    [/a{300}/, "a".repeat(301), ["a".repeat(300)]],
    [/[a-z\u00A0-\uFFFF]+/, "é🙂a b", ["é🙂a", "b"]],
    [/[\u0080-\uFFFF]/, "🙂é", ["🙂", "é"]],
    [/[\uD800-\uDBFF][\uDC00-\uDFFF]/, "a🙂", ["🙂"]],
  ];
  for (const [pattern, text, matches] of cases) {
    await test.step(String(pattern), () => {
      const tokens = lex([{ name: "t", pattern }], text).filter((token) => token.startsWith("t:"));
      assertEquals(tokens, matches.map((match) => `t:${match}`));
    });
  }
});

Deno.test("A rule with an assertion competes by length and order, in its own modes", () => {
  const rules = [
    { name: "if", literal: "if" },
    { name: "call", pattern: /[a-z]+(?=\()/, ignoreCase: true },
    { name: "name", pattern: /[a-z]+\d?/ },
    { name: "(", literal: "(", push: "inner" },
    { name: "inner", pattern: /\w\b/, modes: ["inner"] },
  ];
  assertEquals(lex(rules, "if("), ["if:if", "(:(", "end:"]);
  assertEquals(lex(rules, "iF(f("), ["call:iF", "(:(", "inner:f", "error:(", "end:"]);
  assertEquals(lex(rules, "f("), ["call:f", "(:(", "end:"]);
  assertEquals(lex(rules, "f1"), ["name:f1", "end:"]);
});

Deno.test("An empty match only changes the mode, and only once in a place", () => {
  const rules = [
    { name: "idle", pattern: /(?=\?)/ },
    { name: "enter", pattern: /(?=[\d!])/, push: "number" },
    { name: "digit", pattern: /\d/, modes: ["number"] },
    { name: "leave", pattern: /(?=\D)/, modes: ["number"], pop: true },
  ];
  assertEquals(lex(rules, "1?"), ["enter:", "digit:1", "leave:", "error:?", "end:"]);
  assertEquals(lex(rules, "?"), ["error:?", "end:"]);
  assertEquals(lex(rules, "!"), ["enter:", "error:!", "end:"]);

  const { diagnostics } = new TokenStream(new Lexer(rules, { maxModeDepth: 0 }), "1");
  assertEquals(diagnostics[0]?.span, { start: 0, end: 0 });
});

Deno.test("The end of the text closes a mode that a line break closes", () => {
  for (const pattern of [/\n/, /\r\n/, /\s+/, /\n\n/, /(?=\n)/]) {
    const lexer = new Lexer([
      { name: "key", pattern: /\w+/ },
      { name: "=", literal: "=", push: "value" },
      { name: "value", pattern: /\w+/, modes: ["value"] },
      { name: "break", pattern, modes: ["value"], pop: true },
      { name: "quote", literal: '"', modes: ["value"], push: "string" },
      { name: "text", pattern: /[^"]+/, modes: ["string"] },
      { name: "quote", literal: '"', modes: ["string"], pop: true },
    ]);
    const messagesOf = (text: string) =>
      new TokenStream(lexer, text).diagnostics.map(({ message }) => message);
    assertEquals(messagesOf("b=2"), [], String(pattern));
    assertEquals(messagesOf('b="2'), [`'"' is never closed`], String(pattern));
  }
});

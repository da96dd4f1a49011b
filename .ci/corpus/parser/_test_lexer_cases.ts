// @ts-nocheck: tests need no type annotations
/** Literals, keywords, positions, modes and errors, beside moo. */
import { Lexer, renderDiagnostic, TokenStream } from "../../../parser/mod.ts";
import type { Case } from "../case.ts";
import { listMooStates, listMooTokens, listTokens, moo, MOO_SPACE, SPACE } from "./_test_lexers.ts";

const peer = "moo";
const NAME = { name: "name", pattern: /[a-z]+/ };

const literals = (name, texts) => texts.map((literal) => ({ name, literal }));
const readWithMoo = (text) => moo.compile({ ...MOO_SPACE, name: /[a-z]+/ }).reset(text);
const read = (text) => new TokenStream(new Lexer([SPACE, NAME]), text);

export const cases: Case[] = [
  {
    task: "Match a list of literals, in any order",
    peer,
    theirs: () => listMooTokens({ operator: ["=", "==", "*", "**"] }, "==**="),
    ours: () => listTokens(literals("operator", ["=", "==", "*", "**"]), "==**="),
    result: ["operator ==", "operator **", "operator ="],
  },
  {
    task: "Tell keywords from names",
    peer,
    theirs() {
      const name = { match: /[a-z]+/, type: moo.keywords({ keyword: ["if", "in"] }) };
      return listMooTokens({ ...MOO_SPACE, name }, "if index in");
    },
    ours: () => listTokens([SPACE, ...literals("keyword", ["if", "in"]), NAME], "if index in"),
    result: ["keyword if", "name index", "keyword in"],
  },
  {
    task: "Match a keyword in any case",
    peer,
    theirs() {
      const kindOf = moo.keywords({ select: "select" });
      const name = { match: /[a-zA-Z]+/, type: (text) => kindOf(text.toLowerCase()) };
      return listMooTokens({ ...MOO_SPACE, name }, "SELECT a");
    },
    ours: () =>
      listTokens(
        [SPACE, { name: "select", literal: "select", ignoreCase: true }, NAME],
        "SELECT a",
      ),
    result: ["select SELECT", "name a"],
  },
  {
    task: "Give one kind several patterns",
    peer,
    theirs: () =>
      listMooTokens({ string: [{ match: /""".*?"""/ }, { match: /".*?"/ }] }, '"""a"b""""c"'),
    ours: () =>
      listTokens(
        [/""".*?"""/, /".*?"/].map((pattern) => ({ name: "string", pattern })),
        '"""a"b""""c"',
      ),
    result: ['string """a"b"""', 'string "c"'],
  },
  {
    task: "Find a token's offset, line and column",
    peer,
    theirs() {
      const { offset, line, col } = Array.from(readWithMoo("a\r\n  b")).at(-1);
      return { offset, line, column: col };
    },
    ours() {
      const stream = read("a\r\n  b");
      stream.advance();
      return { offset: stream.start, ...stream.source.position(stream.start) };
    },
    result: { offset: 5, line: 2, column: 3 },
  },
  {
    task: "Find the column behind an emoji",
    peer,
    theirs: () => Array.from(moo.compile({ face: "🙂", name: /a/ }).reset("🙂a"))[1].col,
    ours() {
      const stream = new TokenStream(new Lexer([{ name: "face", literal: "🙂" }, NAME]), "🙂a");
      return stream.source.position(stream.startOf(1)).column;
    },
    result: 3,
    difference: {
      kind: "harmless",
      reason:
        "`position()` counts code points. `editorPosition()` counts UTF-16 code units, from 0.",
      result: 2,
    },
  },
  {
    task: "Use one lexer for several texts",
    peer,
    theirs() {
      const lexer = readWithMoo("");
      return ["a b", "c"].map((text) => lexer.reset(text).next().text);
    },
    ours() {
      const lexer = new Lexer([SPACE, NAME]);
      return ["a b", "c"].map((text) => new TokenStream(lexer, text).text());
    },
    result: ["a", "c"],
  },
  {
    task: "Read an empty text",
    peer,
    theirs: () => readWithMoo("").next() === undefined,
    ours: () => read("").atEnd,
    result: true,
  },
  {
    task: "Continue with the next chunk of a text",
    peer,
    theirs() {
      const lexer = readWithMoo("a\n");
      Array.from(lexer);
      return lexer.reset("b", lexer.save()).next().line;
    },
    result: 2,
    difference: { kind: "missing", reason: "A lexer reads a whole text. Join the chunks first." },
  },
  {
    task: "Transform a token's value in its rule",
    peer,
    theirs: () => moo.compile({ number: { match: /\d+/, value: Number } }).reset("7").next().value,
    result: 7,
    difference: {
      kind: "missing",
      reason: "A token has no value. Convert `stream.text()` in the parser.",
    },
  },
  {
    task: "Iterate over token objects",
    peer,
    theirs: () => Array.from(readWithMoo("a b"), ({ type }) => type),
    result: ["name", "space", "name"],
    difference: {
      kind: "missing",
      reason:
        "A stream is not iterable. Call `advance()` until `atEnd`, and `peek()` to look ahead.",
    },
  },
  {
    task: "Nest modes for string interpolation",
    peer,
    theirs: () =>
      listMooStates({
        main: {
          quote: { match: "`", push: "string" },
          name: /[a-z]+/,
          close: { match: "}", pop: 1 },
        },
        string: {
          open: { match: "${", push: "main" },
          quote: { match: "`", pop: 1 },
          text: /(?:\$(?!{)|[^$`\n])+/,
        },
      }, "`$1${a}`"),
    ours: () =>
      listTokens([
        { name: "quote", literal: "`", push: "string" },
        NAME,
        { name: "close", literal: "}", pop: true },
        { name: "open", literal: "${", push: "main", modes: ["string"] },
        { name: "quote", literal: "`", pop: true, modes: ["string"] },
        { name: "text", pattern: /(?:\$(?!{)|[^$`\n])+/, modes: ["string"] },
      ], "`$1${a}`"),
    result: ["quote `", "text $1", "open ${", "name a", "close }", "quote `"],
  },
  {
    task: "End a mode at a line break, in a text without a final one",
    peer,
    theirs: () =>
      listMooStates({
        main: { name: /[a-z]+/, is: { match: "=", push: "value" } },
        value: { value: /.+/, space: { match: "\n", pop: 1, lineBreaks: true } },
      }, "a=1\nb=2"),
    ours: () =>
      listTokens([
        NAME,
        { name: "is", literal: "=", push: "value" },
        { name: "value", pattern: /.+/, modes: ["value"] },
        { name: "space", literal: "\n", pop: true, skip: true, modes: ["value"] },
      ], "a=1\nb=2"),
    result: ["name a", "is =", "value 1", "name b", "is =", "value 2"],
  },
  {
    task: "Leave a mode without consuming a character",
    peer,
    theirs: () =>
      listMooStates({
        main: { at: { match: "@", push: "tag" }, comma: "," },
        tag: { tag: /\w+/, space: { match: /(?=,)/, pop: 1 } },
      }, "@a,"),
    ours: () =>
      listTokens([
        { name: "at", literal: "@", push: "tag" },
        { name: "comma", literal: "," },
        { name: "tag", pattern: /\w+/, modes: ["tag"] },
        { name: "space", pattern: /(?=,)/, pop: true, skip: true, modes: ["tag"] },
      ], "@a,"),
    result: ["at @", "tag a", "comma ,"],
  },
  {
    task: "End a text inside a comment's mode",
    peer,
    theirs: () =>
      listMooStates({
        main: { name: /[a-z]+/, space: { match: "(", push: "comment" } },
        comment: { space: [{ match: /[\w ]+/ }, { match: ")", pop: 1 }] },
      }, "allow(staff only"),
    ours: () =>
      listTokens([
        NAME,
        { name: "space", literal: "(", push: "comment", skip: true },
        { name: "space", pattern: /[\w ]+/, skip: true, modes: ["comment"] },
        { name: "space", literal: ")", pop: true, skip: true, modes: ["comment"] },
      ], "allow(staff only"),
    result: ["name allow"],
    difference: {
      kind: "protective",
      reason:
        "A comment or a string that is never closed would swallow the rest of the file without a sign. The stream has all tokens, and also the diagnostic `unclosed`.",
      error: /'\(' is never closed/,
    },
  },
  {
    task: "Define a mode that no rule enters",
    peer,
    theirs: () => listMooStates({ main: { name: /[a-z]+/ }, mian: { if: "if" } }, "if"),
    ours: () => listTokens([{ name: "if", literal: "if", modes: ["mian"] }, NAME], "if"),
    result: ["name if"],
    difference: {
      kind: "protective",
      reason:
        "The rules of a misspelt mode would be lost without a sign, so the lexer refuses the table. Enter the mode with `push`, or remove its rules.",
      error: /no rule enters the mode 'mian'/,
    },
  },
  {
    task: "Switch the mode without a stack",
    peer,
    theirs: () =>
      listMooStates(
        { main: { key: { match: /\w/, next: "value" } }, value: { value: /\w/ } },
        "ab",
      ),
    result: ["key a", "value b"],
    difference: {
      kind: "missing",
      reason:
        "A rule has no `next`. Enter a mode with `push` and return with `pop`; a rule with both replaces the current mode.",
    },
  },
  {
    task: "Get a token for text that no rule matches",
    peer,
    theirs() {
      const lexer = moo.compile({ name: /[a-z]+/, error: moo.error }).reset("a?b");
      return Array.from(lexer, ({ type }) => type);
    },
    ours() {
      const lexer = new Lexer([NAME]);
      const { kinds, length } = lexer.tokenize("a?b");
      return Array.from(kinds.subarray(0, length - 1), (kind) => lexer.nameOf(kind));
    },
    result: ["name", "error"],
    difference: {
      kind: "harmless",
      reason:
        "The error token ends where a rule matches again, and the lexer goes on. Nothing is thrown, so check `stream.diagnostics` or `expectEnd()`.",
      result: ["name", "error", "name"],
    },
  },
  {
    task: "Name a rule `error`",
    peer,
    theirs: () => listMooTokens({ name: /[a-z]+/, error: { match: /[?!]/, error: true } }, "a?"),
    ours: () => listTokens([NAME, { name: "error", pattern: /[?!]/ }], "a?"),
    result: ["name a", "error ?"],
  },
  {
    task: "Show an error with its line and a caret",
    peer,
    theirs() {
      const lexer = readWithMoo("let\nit be");
      const message = lexer.formatError(Array.from(lexer).at(-1), "unknown name");
      return ["unknown name", "line 2 col 4", "it be", "^"].map((part) => message.includes(part));
    },
    ours() {
      const stream = read("let\nit be");
      stream.error("unknown name", { span: stream.span(2) });
      const message = renderDiagnostic(stream.diagnostics[0], stream.source);
      return ["unknown name", "2:4", "it be", "^"].map((part) => message.includes(part));
    },
    result: [true, true, true, true],
  },
];

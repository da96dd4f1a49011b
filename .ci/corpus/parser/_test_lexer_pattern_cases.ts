// @ts-nocheck: tests need no type annotations
/** Tables of regular expressions, which moo and our lexer are given alike. */
import type { Case } from "../case.ts";
import { listMooTokens, listTokens, MOO_SPACE, SPACE } from "./_test_lexers.ts";

/** Makes a case of named patterns, followed by a rule for white space. */
function tokenize({ patterns, text, ...rest }): Case {
  const entries = Object.entries(patterns);
  const mooRules = Object.fromEntries(
    entries.map(([name, match]) => [name, { match, lineBreaks: true }]),
  );
  // moo wants the flag `u` on all patterns or on none.
  const isUnicode = entries.some(([, pattern]) => pattern.unicode);
  const mooSpace = isUnicode ? { space: / +/u } : MOO_SPACE;
  const rules = entries.map(([name, pattern]) => ({ name, pattern }));
  return {
    ...rest,
    peer: "moo",
    theirs: () => listMooTokens({ ...mooRules, ...mooSpace }, text),
    ours: () => listTokens([...rules, SPACE], text),
  };
}

export const cases: Case[] = [
  {
    task: "Match numbers with a fraction and an exponent",
    patterns: { number: /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/ },
    text: "0 -1.5 2e10",
    result: ["number 0", "number -1.5", "number 2e10"],
  },
  {
    task: "Match strings with escapes",
    patterns: { string: /"(?:\\.|[^"\\\n])*"/ },
    text: String.raw`"a\"b" "\\"`,
    result: [String.raw`string "a\"b"`, String.raw`string "\\"`],
  },
  {
    task: "Match as much as possible with a greedy quantifier",
    patterns: { quoted: /'.*'/ },
    text: "'a' 'b'",
    result: ["quoted 'a' 'b'"],
  },
  {
    task: "Stop at the first quote with a lazy quantifier",
    patterns: { quoted: /'.*?'/ },
    text: "'a' 'b'",
    result: ["quoted 'a'", "quoted 'b'"],
  },
  {
    task: "Match a comment over several lines",
    patterns: { comment: /\/\*[^]*?\*\//, name: /\w+/ },
    text: "/* a\nb */ c /**/",
    result: ["comment /* a\nb */", "name c", "comment /**/"],
  },
  {
    task: "End a comment with `$`",
    patterns: { comment: /#.*?$/, name: /\w+/ },
    text: "a # b\nc # d",
    result: ["name a", "comment # b", "name c", "comment # d"],
  },
  {
    task: "Match only at the start of a line",
    patterns: { heading: /^#+/, word: /\S+/ },
    text: "# a #\n## b",
    result: ["heading #", "word a", "word #", "heading ##", "word b"],
  },
  {
    task: "End a keyword with `\\b`",
    patterns: { deny: /deny\b/, name: /\w+/ },
    text: "deny denying",
    result: ["deny deny", "name denying"],
  },
  {
    task: "Tell a dash from a sign by lookahead",
    patterns: { dash: /-(?=\s)/, sign: /-/, number: /\d+/ },
    text: "- -1",
    result: ["dash -", "sign -", "number 1"],
  },
  {
    task: "Keep a range's dots out of a number by negative lookahead",
    patterns: { number: /\d+(?:\.(?!\.)\d*)?/, range: /\.\./ },
    text: "1..2 3.",
    result: ["number 1", "range ..", "number 2", "number 3."],
  },
  {
    task: "Tell a property from a name by lookbehind",
    patterns: { property: /(?<=\.)\w+/, name: /\w+/, dot: /\./ },
    text: "a.b",
    result: ["name a", "dot .", "property b"],
  },
  {
    task: "Allow all characters beyond ASCII in a name",
    patterns: { name: /[a-z\u00A0-\uFFFF]+/ },
    text: "café a🙂",
    result: ["name café", "name a🙂"],
  },
  {
    task: "Match an emoji by its surrogates",
    patterns: { emoji: /[\uD83C-\uD83E][\uDC00-\uDFFF]/ },
    text: "🙂🚀",
    result: ["emoji 🙂", "emoji 🚀"],
  },
  {
    task: "Match letters by a Unicode property",
    patterns: { word: /\p{L}+/u },
    text: "Grüße 世界",
    result: ["word Grüße", "word 世界"],
  },
  {
    task: "Write braces and brackets without a backslash",
    patterns: { open: /{{/, close: /}}|]/, name: /[\w-.]+/ },
    text: "{{a-b.c}}]",
    result: ["open {{", "name a-b.c", "close }}", "close ]"],
  },
  {
    task: "Match control characters by their escapes",
    // deno-lint-ignore no-control-regex
    patterns: { color: /\x1b\[\d+m/, erase: /[\b]/, bell: /\cG/ },
    text: "\x1b[0m\b\x07",
    result: ["color \x1b[0m", "erase \b", "bell \x07"],
  },
  {
    task: "Limit a token's length",
    patterns: { name: /\w{1,1024}/ },
    text: "a bc",
    result: ["name a", "name bc"],
  },
  {
    task: "Prefer the earlier of two rules that match the same text",
    patterns: { number: /\d+/, name: /\w+/ },
    text: "42 a1",
    result: ["number 42", "name a1"],
  },
  {
    task: "List a rule before one that matches more",
    patterns: { class: /class/, name: /\w+/ },
    text: "classes",
    result: ["class class", "name es"],
    difference: {
      kind: "harmless",
      reason:
        "The longest match wins, and the order only breaks a tie. A keyword therefore never splits a name.",
      result: ["name classes"],
    },
  },
  {
    task: "List a rule after one that matches all of its texts",
    patterns: { name: /\w+/, number: /\d+/ },
    text: "42",
    result: ["name 42"],
    difference: {
      kind: "protective",
      reason:
        "The later rule would be lost without a sign, and every number read as a name, so the lexer refuses the table. List the narrower rule first.",
      error: /'number': it can never match/,
    },
  },
  {
    task: "List an alternative after its own prefix",
    patterns: { operator: /=|==/ },
    text: "==",
    result: ["operator =", "operator ="],
    difference: {
      kind: "protective",
      reason:
        "In `/=|==/` the second alternative would be lost, and a comparison read as two assignments, so the lexer refuses it. Put the longer one first.",
      error: /put the longer one first/,
    },
  },
  {
    task: "Write a Unicode property without the flag `u`",
    patterns: { other: new RegExp("[^\\p{L} ]+"), letter: /\S/ },
    text: "ape",
    result: ["other a", "letter p", "other e"],
    difference: {
      kind: "protective",
      reason:
        "The property would be lost: `\\p{L}` would stand for the text `p{L}`, and letters would get the wrong kind. The lexer refuses the pattern, so add the flag.",
      error: /needs the flag u/,
    },
  },
].map(tokenize);

/**
 * The tokenizer cases of html5lib-tests, in each initial state, whole and a character at a time. Tokens
 * are compared, parse errors are not. The 4 `xmlViolationTests` describe another mode and are not run.
 */
import { assertEquals } from "@std/assert";
import { conformanceTest } from "../../_internal/testing/suites.ts";
import { type HtmlTextState, HtmlTokenizer } from "./html_tokenizer.ts";

interface Case {
  description: string;
  input: string;
  output: unknown[];
  initialStates?: string[];
  lastStartTag?: string;
  doubleEscaped?: boolean;
}

function tokenize(chunks: string[], state: HtmlTextState, element: string | undefined): unknown[] {
  const tokens: unknown[][] = [];
  const tokenizer = new HtmlTokenizer({
    startTag: (name, attributes, isSelfClosing) =>
      tokens.push([
        "StartTag",
        name,
        Object.fromEntries(attributes),
        ...isSelfClosing ? [true] : [],
      ]),
    endTag: (name) => tokens.push(["EndTag", name]),
    text: (text) =>
      tokens.at(-1)?.[0] === "Character"
        ? tokens.at(-1)![1] += text
        : tokens.push(["Character", text]),
    comment: (text) => tokens.push(["Comment", text]),
    doctype: ({ name = null, publicId = null, systemId = null, forceQuirks }) =>
      tokens.push(["DOCTYPE", name, publicId, systemId, !forceQuirks]),
  }, { start: { state, element }, textElements: new Map() });
  for (const chunk of chunks) tokenizer.write(chunk);
  tokenizer.end();
  return tokens;
}

function check({ description, input, output, initialStates = ["Data"], lastStartTag }: Case): void {
  for (const name of initialStates) {
    const state = name.split(" ")[0]!.toLowerCase() as HtmlTextState;
    const run = (chunks: string[]) => tokenize(chunks, state, lastStartTag);
    assertEquals(run([input]), output, description);
    assertEquals(run(input.split("")), output, description);
    // Most inputs are shorter than the lookahead: only with more behind them are they really cut.
    const padded = `${input}${" ".repeat(50)}>`;
    assertEquals(run(padded.split("")), run([padded]), description);
  }
}

conformanceTest("`HtmlTokenizer` gives the tokens of html5lib-tests", {
  suite: "html5lib/tokenizer",
}, (folder) => {
  const cases = [...Deno.readDirSync(folder)].filter(({ name }) => name.endsWith(".test"))
    .flatMap(({ name }): Case[] =>
      JSON.parse(Deno.readTextFileSync(`${folder}/${name}`)).tests ?? []
    );
  for (const each of cases) {
    check(each.doubleEscaped ? JSON.parse(JSON.stringify(each).replaceAll("\\\\u", "\\u")) : each);
  }
  assertEquals(cases.length, 6_806);
});

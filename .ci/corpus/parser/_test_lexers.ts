// @ts-nocheck: tests need no type annotations
/** Lists the tokens of a text as "kind text", by moo and by our lexer. Both leave out `space`. */
import moo from "npm:moo@0.5.2";
import { Lexer, TokenStream } from "../../../parser/mod.ts";

export { moo };

/** The rule for white space, in each spelling. */
export const MOO_SPACE = { space: { match: /\s+/, lineBreaks: true } };
export const SPACE = { name: "space", pattern: /\s+/, skip: true };

export function listMooStates(states, text) {
  return Array.from(moo.states(states).reset(text))
    .filter(({ type }) => type !== "space")
    .map((token) => `${token.type} ${token.text}`);
}

export function listMooTokens(rules, text) {
  return listMooStates({ main: rules }, text);
}

/** Throws the first diagnostic, since a program would reject such a text. */
export function listTokens(rules, text) {
  const stream = new TokenStream(new Lexer(rules), text);
  if (stream.diagnostics.length > 0) throw new Error(stream.diagnostics[0].message);

  const tokens = [];
  while (!stream.atEnd) {
    tokens.push(`${stream.lexer.nameOf(stream.kind)} ${stream.text()}`);
    stream.advance();
  }
  return tokens;
}

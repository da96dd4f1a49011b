/** Prints the tokens of a valid query with even spacing, and a long one with a line for each stage. */
import { type Token, Tokens } from "./_tokens.ts";

const MAX_LINE_LENGTH = 100;
const KEYWORD = /^(?:by|without|on|ignoring|group_left|group_right|bool|and|or|unless|offset)$/;
const PARSER = /^(?:json|logfmt|unpack|decolorize)$/;

export function formatQuery(source: string): string {
  const tokens = new Tokens(source), all: Token[] = [];
  while (tokens.peek().kind !== "end") all.push(tokens.next());
  const isLabel = (i: number) => all[i]?.kind === "name" && !KEYWORD.test(all[i].text);
  const isMatch = (i: number) =>
    /^(?:=~?|![=~])$/.test(all[i]!.text) && isLabel(i - 1) && !PARSER.test(all[i - 1]!.text);
  const parts = all.map(({ text }, i) => {
    const isTight = i === 0 || /^[,)[\]}]$/.test(text) || /^[([{]$/.test(all[i - 1]!.text) ||
      (text === "(" && isLabel(i - 1)) || isMatch(i) || isMatch(i - 1);
    return isTight ? text : ` ${text}`;
  });
  const isLong = parts.join("").length > MAX_LINE_LENGTH;
  return parts.map((part) => isLong && part.startsWith(" |") ? `\n ${part}` : part).join("");
}

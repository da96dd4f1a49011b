/** Java's ways with the matches of a regular expression. */
import type { Re2, Re2Match } from "../../../parser/regexp/mod.ts";
import type { Parameters } from "./parameters.ts";

export function* matchesOf(pattern: Re2, text: string): Generator<Re2Match> {
  for (let from = 0; from <= text.length;) {
    const match = pattern.exec(text, from);
    if (match === undefined) return;
    yield match;
    const isPair = text.codePointAt(match.end)! > 0xffff;
    from = match.end > match.start ? match.end : match.end + (isPair ? 2 : 1);
  }
}

/** Unlike RE2, Java also replaces an empty match right after another match. */
export function replaceMatches(
  pattern: Re2,
  text: string,
  replace: (match: Re2Match) => string,
): string {
  let result = "";
  let copied = 0;
  for (const match of matchesOf(pattern, text)) {
    result += text.slice(copied, match.start) + replace(match);
    copied = match.end;
  }
  return result + text.slice(copied);
}

/** Reads the parameter `replacement`, in which `$1` and `${name}` stand for groups. */
export function readReplacement(parameters: Parameters, pattern: Re2): (match: Re2Match) => string {
  const template = parameters.string("replacement", "");
  return replacerOf(template, pattern, (reason) => parameters.error(reason));
}

export function replacerOf(
  template: string,
  pattern: Re2,
  error: (reason: string) => Error,
): (match: Re2Match) => string {
  const pieces = [...template.matchAll(/\\(.)|\$(\d|\{\w+\})?|[^\\$]+/gs)]
    .map(([piece, escaped, group]) => {
      if (piece[0] !== "$") return escaped ?? piece;
      const index = pattern.groupNames.get(group?.slice(1, -1) ?? "") ?? Number(group);
      if (index <= pattern.groupCount) return index;
      throw error(`its pattern has no group for "${piece}"`);
    });
  return ({ captures }) =>
    pieces.map((piece) => typeof piece === "string" ? piece : captures[piece] ?? "").join("");
}

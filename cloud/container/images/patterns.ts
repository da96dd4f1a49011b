/** The wildcards of `COPY` and `.dockerignore`. */
import { posix } from "node:path";

/** The name under which our command line sends the Dockerfile, since it may lie outside the context. */
export const SENT_DOCKERFILE = ".groundwork.dockerfile";

/** Matches one name. It goes back only to the last star, so no pattern takes exponential time. */
export function matchesWildcards(pattern: string, name: string): boolean {
  const tokens = pattern.match(/\\.|\[[^\]]+\]|./gsu) ?? [], letters = [...name];
  const matches = (token: string | undefined, letter: string): boolean => {
    if (token === undefined || token.length < 3) {
      return token === "?" || token?.replace(/^\\(?=.)/, "") === letter;
    }
    const isNegated = token[1] === "^";
    const ranges = [...token.slice(isNegated ? 2 : 1, -1).matchAll(/(.)(?:-(.))?/gsu)];
    return ranges.some(([, first, last = first]) => first! <= letter && letter <= last!) !==
      isNegated;
  };
  return matchesSequence(tokens, letters, "*", matches);
}

function matchesSequence(
  tokens: readonly string[],
  items: readonly string[],
  star: string,
  matches: (token: string | undefined, item: string) => boolean,
): boolean {
  let token = 0, item = 0, lastStar = -1, resume = 0;
  while (item < items.length) {
    if (tokens[token] === star) [lastStar, resume] = [token++, item];
    else if (matches(tokens[token], items[item]!)) [token, item] = [token + 1, item + 1];
    else if (lastStar < 0) return false;
    else [token, item] = [lastStar + 1, ++resume];
  }
  return tokens.slice(token).every((rest) => rest === star);
}

/** Returns the test for `walk()`: the last rule that matches a path or one of its parents decides. */
export function parseIgnore(text: string): (path: string) => boolean | "all" {
  const rules = text.split("\n").filter((line) => !line.startsWith("#"))
    .map((line) => line.trim()).filter((line) => line !== "").map((line) => ({
      isException: line.startsWith("!"),
      parts: [
        ...posix.resolve("/", line.replace(/^!\s*/, "")).slice(1).replace(/\*\*(?=[^/])/g, "**/*")
          .split("/"),
        "**",
      ],
    }));
  const hasExceptions = rules.some(({ isException }) => isException);
  return (path) => {
    const names = path.split("/");
    const rule = rules.findLast(({ parts }) =>
      matchesSequence(
        parts,
        names,
        "**",
        (part, name) => part !== undefined && matchesWildcards(part, name),
      )
    );
    return rule === undefined || rule.isException ? false : hasExceptions || "all";
  };
}

/** The patterns of psql's `\d` commands, such as `public.user*`. */
import { quoteText } from "../../../orm/internal.ts";
import { escapePattern } from "../_patterns.ts";

const WILDCARDS: Readonly<Record<string, string>> = { "*": ".*", "?": ".", $: "\\$" };

/** Returns a regular expression for each part of the name. */
function partsOf(pattern: string): string[] {
  const parts = [""];
  for (const [token] of pattern.matchAll(/"(?:[^"]|"")*"|./gs)) {
    if (token === ".") parts.push("");
    else if (token[0] === '"') {
      parts.push(parts.pop() + escapePattern(token.slice(1, -1).replaceAll('""', '"')));
    } else parts.push(parts.pop() + (WILDCARDS[token] ?? token.toLowerCase()));
  }
  return parts;
}

/**
 * Returns the SQL condition for a pattern.
 *
 * @param visible For an object in the schema `n`, the condition that the search path finds it.
 */
export function conditionOf(pattern: string | undefined, column: string, visible?: string): string {
  const matches = (subject: string, source: string) => `${subject} ~ ${quoteText(`^(${source})$`)}`;
  const [name = ".*", schema] = pattern === undefined ? [] : partsOf(pattern).reverse();
  if (visible === undefined) return matches(column, name);
  return `${matches(column, name)} AND ${
    schema === undefined ? visible : matches("n.nspname", schema)
  }`;
}

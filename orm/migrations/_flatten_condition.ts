import { allTokensOf } from "../sql_text/sql_tokens.ts";

/** The text within a pair of parentheses, and the operator that joins its conditions. */
interface Group {
  readonly parts: (string | { readonly text: string; readonly operator: string | undefined })[];
  operator?: string;
}

function textOf({ parts, operator }: Group): string {
  return parts.map((part) => {
    if (typeof part === "string") return part;
    return operator !== undefined && part.operator === operator ? part.text : `(${part.text})`;
  }).join("");
}

/**
 * Removes the parentheses around an AND within an AND, or an OR within an OR, from an expression that
 * PostgreSQL has printed. It prints them for BETWEEN, but loses them when it reads that text again.
 */
export function flattenCondition(printed: string): string {
  const open: Group[] = [{ parts: [] }];
  for (const token of allTokensOf(printed)) {
    const group = open.at(-1)!;
    if (token === "(") open.push({ parts: [] });
    else if (token === ")" && open.length > 1) {
      open.pop();
      open.at(-1)!.parts.push({ text: textOf(group), operator: group.operator });
    } else {
      if (token === "AND" || token === "OR") group.operator = token;
      group.parts.push(token);
    }
  }
  return open.map(textOf).join("(");
}

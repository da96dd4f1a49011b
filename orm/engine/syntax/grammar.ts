import { expression, operand, primary } from "./expressions.ts";
import { plannable } from "./modifications.ts";
import { Parser } from "./parser.ts";
import type { Grammar } from "./recursion.ts";

export const GRAMMAR: Grammar = { expression, operand, primary, plannable };

/** Parses all of `source` by one rule. */
export function parseWhole<T>(source: string, rule: (p: Parser) => T): T {
  const p = new Parser(source, GRAMMAR);
  const result = rule(p);
  return p.peek().kind === "end" ? result : p.fail();
}

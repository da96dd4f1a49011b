// The places where only some expressions may stand without parentheses.
import type { Expression } from "./ast.ts";
import { type Parser, qualifiedName } from "./parser.ts";
import { expression, primary } from "./recursion.ts";

/** The operators that need parentheses in a column's DEFAULT. */
const NOT_IN_DEFAULT = [
  "all",
  "and",
  "any",
  "at local",
  "at time zone",
  "between",
  "ilike",
  "in",
  "isnull",
  "like",
  "not",
  "notnull",
  "or",
  "overlaps",
  "similar",
  "some",
];
/** The words that may follow IS or IS NOT there. */
const TESTS_IN_DEFAULT = ["distinct", "document"];
const DEPTH_CHANGES = new Map([["(", 1], ["[", 1], ["case", 1], [")", -1], ["]", -1], ["end", -1]]);

/** Whether the name of an operator stands for a function, as in `overlaps(…)`, since no operand precedes it. */
function atCallByKeyword(p: Parser, start: number): boolean {
  const isFirst = p.index === start || p.peek(-1).kind === "operator" || p.at("from", -1);
  return isFirst && p.atFunctionName() && p.at("(", 1);
}

/** The expression after DEFAULT in the definition of a column or a domain. */
export function defaultExpression(p: Parser): Expression {
  const start = p.index;
  const node = expression(p);
  const end = p.index;

  let depth = 0;
  for (p.index = start; p.index < end; p.index++) {
    if (p.at(".", -1)) continue;
    depth += DEPTH_CHANGES.get(p.keyword()) ?? 0;
    if (depth > 0 || atCallByKeyword(p, start)) continue;
    if (p.choose("is not", "is") && !TESTS_IN_DEFAULT.includes(p.keyword())) p.fail();
    if (NOT_IN_DEFAULT.some((phrase) => p.at(phrase))) p.fail();
  }
  return node;
}

/** A key of an index, of partitions or of ON CONFLICT: a column, a call, or anything in parentheses. */
export function keyExpression(p: Parser): Expression {
  const start = p.index;
  const node = expression(p);
  const end = p.index;

  p.index = start;
  const first = p.attempt(primary);
  const isName = p.index === start + 1 && first?.kind !== "literal";
  if (!isName && !p.at(")", -1)) p.failUnlessStored();
  p.optional("collate", qualifiedName);
  if (p.index < end) p.failUnlessStored();

  p.index = end;
  return node;
}

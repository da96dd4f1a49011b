// Expressions and queries contain each other. Their parts reach these rules through the parser.
import type { Expression, Plannable } from "./ast.ts";
import type { Parser } from "./parser.ts";

export interface Grammar {
  expression(p: Parser): Expression;
  operand(p: Parser): Expression;
  primary(p: Parser): Expression;
  plannable(p: Parser): Plannable;
}

export function expression(p: Parser): Expression {
  return p.grammar.expression(p);
}

export function operand(p: Parser): Expression {
  return p.grammar.operand(p);
}

export function primary(p: Parser): Expression {
  return p.grammar.primary(p);
}

export function plannable(p: Parser): Plannable {
  return p.grammar.plannable(p);
}

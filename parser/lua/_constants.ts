/** Constant expressions: which variable an error message names depends on them. */
import type { BinaryOperator, Expression } from "./_ast.ts";
import { calculate } from "./_operators.ts";

const MAX_FOLDED_DEPTH = 16;

/** Names of the arithmetic operators. */
export const OPERATIONS: Partial<Record<BinaryOperator, string>> = {
  "+": "add",
  "-": "sub",
  "*": "mul",
  "/": "div",
  "%": "mod",
  "^": "pow",
};

/** Whether an expression is a literal. */
export function isConstant({ kind }: Expression): boolean {
  return kind === "string" || kind === "number" || kind === "nil" || kind === "true" ||
    kind === "false";
}

/** The truth of an expression that Lua's own compiler reduces to a constant; otherwise undefined. */
export function truthOf(expression: Expression): boolean | undefined {
  const value = fold(expression, 0);
  return value === undefined ? undefined : value !== false;
}

/** The truth with which `and` and `or` are left when every jump is taken, as Lua does in search of a name. */
export function firstExit(expression: Expression, depth = 0): boolean | undefined {
  if (depth++ > MAX_FOLDED_DEPTH) return undefined;
  if (expression.kind === "parentheses") return firstExit(expression.inner, depth);
  if (expression.kind !== "and" && expression.kind !== "or") return undefined;
  const { kind, left, right } = expression;
  const truth = truthOf(left) ?? firstExit(left, depth);
  return truth === (kind === "and") ? firstExit(right, depth) : kind === "or";
}

/** The number that an expression is folded to, or the truth of another constant. */
function fold(expression: Expression, depth: number): number | boolean | undefined {
  if (depth++ > MAX_FOLDED_DEPTH) return undefined;
  switch (expression.kind) {
    case "number":
      return expression.value;
    case "parentheses":
      return fold(expression.inner, depth);
    case "unary": {
      const value = fold(expression.operand, depth);
      if (expression.operator === "not") return value === undefined ? undefined : value === false;
      return expression.operator === "-" && typeof value === "number" ? -value : undefined;
    }
    case "and":
    case "or": {
      const left = fold(expression.left, depth);
      const goesOn = left !== undefined && (left !== false) === (expression.kind === "and");
      return goesOn ? fold(expression.right, depth) : undefined;
    }
    case "binary": {
      const [a, b] = [fold(expression.left, depth), fold(expression.right, depth)];
      const operation = OPERATIONS[expression.operator];
      if (operation === undefined || typeof a !== "number" || typeof b !== "number") {
        return undefined;
      }
      const value = calculate(operation, a, b);
      return Number.isNaN(value) || (operation === "div" && b === 0) ? undefined : value;
    }
  }
  return isConstant(expression)
    ? expression.kind !== "nil" && expression.kind !== "false"
    : undefined;
}

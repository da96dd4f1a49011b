/** Binary operators on two values. */
import type { NativeHistogram } from "../histogram.ts";
import { isCustom } from "../histogram_buckets.ts";
import { add, divide, multiply, sameHistogram, subtract } from "../histogram_math.ts";
import type { Annotations } from "./_annotations.ts";
import { type Binary, COMPARISONS } from "./_ast.ts";
import type { Value } from "./_column.ts";
import { trim } from "./_native_statistics.ts";

/** IEEE 754's `pow`, which unlike `**` gives 1 for 1 to any power and for -1 to an infinite one. */
function power(base: number, exponent: number): number {
  return base === 1 || (base === -1 && Math.abs(exponent) === Infinity) ? 1 : base ** exponent;
}

/** Comparisons give 1 or 0. */
export const FLOAT_OPERATIONS: Readonly<Record<string, (a: number, b: number) => number>> = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
  // LogQL's division.
  "div": (a, b) => b === 0 ? NaN : a / b,
  "%": (a, b) => a % b,
  "^": power,
  "atan2": Math.atan2,
  "==": (a, b) => Number(a === b),
  "!=": (a, b) => Number(a !== b),
  "<": (a, b) => Number(a < b),
  "<=": (a, b) => Number(a <= b),
  ">": (a, b) => Number(a > b),
  ">=": (a, b) => Number(a >= b),
};

/** Whether an operator's result is no longer the metric of its operand. */
export function isArithmetic(operator: string): boolean {
  return operator in FLOAT_OPERATIONS && !COMPARISONS.includes(operator);
}

function addOrSubtract(
  expr: Binary,
  a: NativeHistogram,
  b: NativeHistogram,
  annotations: Annotations,
): Value | undefined {
  const { operator } = expr, operation = operator === "+" ? "addition" : "subtraction";
  if (isCustom(a) !== isCustom(b)) {
    return void annotations.add(
      `warning: incompatible bucket layout encountered for binary operator ${operator}`,
      expr,
    );
  }
  annotations.checkHints([a.resetHint, b.resetHint], operation, expr);
  annotations.checkBounds(a, b, operation, expr);
  return operator === "+" ? add(a, b) : { ...subtract(a, b), resetHint: "gauge" };
}

/** Makes the function of an operator. It gives nothing, and a note, for types that do not go together. */
export function operationOf(
  expr: Binary,
  annotations: Annotations,
): (a: Value, b: Value) => Value | undefined {
  const { operator } = expr, ofFloats = FLOAT_OPERATIONS[operator];
  return (a, b) => {
    if (typeof a === "number") {
      if (typeof b === "number" && ofFloats) return ofFloats(a, b);
      if (typeof b !== "number" && operator === "*") return multiply(b, a);
    } else if (typeof b === "number") {
      if (operator === "*" || operator === "/") return (operator === "*" ? multiply : divide)(a, b);
      if (!ofFloats) return trim(a, b, operator === "</");
    } else if (operator === "+" || operator === "-") return addOrSubtract(expr, a, b, annotations);
    else if (operator === "==" || operator === "!=") {
      return Number(sameHistogram(a, b) === (operator === "=="));
    }
    const [left, right] = [a, b].map((value) => typeof value === "number" ? "float" : "histogram");
    const detail = `"${operator}": ${left} ${operator} ${right}`;
    annotations.add(
      `info: incompatible sample types encountered for binary operator ${detail}`,
      expr,
    );
  };
}

/** The syntax tree of PromQL. */
import type { Span } from "../../../parser/mod.ts";
import type { Matcher } from "../matcher.ts";

export type ValueType = "scalar" | "vector" | "matrix" | "string";

/** The names of the types in messages. */
export const TYPE_NAMES: Readonly<Record<ValueType, string>> = {
  scalar: "scalar",
  vector: "instant vector",
  matrix: "range vector",
  string: "string",
};

interface Node extends Span {
  readonly type: ValueType;
}

export interface NumberLiteral extends Node {
  readonly kind: "number";
  readonly value: number;
  /** Whether it was written like `5m`. Its value is then in seconds. */
  readonly isDuration: boolean;
}

export interface StringLiteral extends Node {
  readonly kind: "string";
  readonly value: string;
}

/** Durations are scalar expressions of numbers, arithmetic, `step()`, `range()`, `min_of()` and `max_of()`. */
export interface Timing {
  readonly range?: Expr;
  readonly offset?: Expr;
  /** Milliseconds, or an end of the query. */
  readonly at?: number | "start" | "end";
  readonly edges?: "anchored" | "smoothed";
}

export interface Selector extends Node, Timing {
  readonly kind: "selector";
  /** The name before the braces, if any. It is also the last matcher. */
  readonly name: string;
  readonly matchers: readonly Matcher[];
}

export interface Subquery extends Node, Timing {
  readonly kind: "subquery";
  readonly operand: Expr;
  readonly range: Expr;
  readonly step: Expr | undefined;
}

export interface Call extends Node {
  readonly kind: "call";
  readonly name: string;
  readonly args: readonly Expr[];
}

export interface Aggregation extends Node {
  readonly kind: "aggregation";
  readonly name: string;
  readonly parameter: Expr | undefined;
  readonly operand: Expr;
  readonly grouping: readonly string[];
  readonly without: boolean;
}

/** The modifiers after a binary operator. */
export interface Matching {
  isBool: boolean;
  /** Whether `labels` came after `on`, and not after `ignoring`. */
  isOn: boolean;
  labels: readonly string[];
  /** The side that may have several series for one of the other. */
  group?: "left" | "right";
  include: readonly string[];
  fillLeft?: number;
  fillRight?: number;
}

export interface Binary extends Node {
  readonly kind: "binary";
  readonly operator: string;
  readonly left: Expr;
  readonly right: Expr;
  readonly matching: Readonly<Matching>;
}

export interface Unary extends Node {
  readonly kind: "unary";
  readonly operator: string;
  readonly operand: Expr;
}

export interface Parentheses extends Node {
  readonly kind: "parentheses";
  readonly operand: Expr;
}

export type Expr =
  | NumberLiteral
  | StringLiteral
  | Selector
  | Subquery
  | Call
  | Aggregation
  | Binary
  | Unary
  | Parentheses;

export const COMPARISONS: readonly string[] = ["==", "!=", "<", "<=", ">", ">="];
export const SET_OPERATORS: readonly string[] = ["and", "or", "unless"];

export function childrenOf(expr: Expr): readonly Expr[] {
  if (expr.kind === "call") return expr.args;
  if (expr.kind === "binary") return [expr.left, expr.right];
  if (expr.kind === "aggregation" && expr.parameter) return [expr.parameter, expr.operand];
  return "operand" in expr ? [expr.operand] : [];
}

export function unwrap(expr: Expr): Expr {
  while (expr.kind === "parentheses") expr = expr.operand;
  return expr;
}

/** The value of an expression of the type `string`, which is always a literal. */
export function stringOf(expr: Expr): string {
  return (unwrap(expr) as StringLiteral).value;
}

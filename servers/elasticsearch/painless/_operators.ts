/** The operators that take two values. */
import { matcherOf } from "./_patterns.ts";
import {
  asDouble,
  asLong,
  type Budget,
  cannotCast,
  equals,
  isNumber,
  ScriptError,
  toText,
  type Value,
} from "./values.ts";

export type Operator = (a: Value, b: Value, budget: Budget) => Value;

function arithmetic(
  integers: (a: bigint, b: bigint) => bigint,
  doubles: (a: number, b: number) => number,
): Operator {
  return (a, b) =>
    typeof a === "bigint" && typeof b === "bigint"
      ? BigInt.asIntN(64, integers(a, b))
      : doubles(asDouble(a), asDouble(b));
}

function bitwise(integers: (a: bigint, b: bigint) => bigint): Operator {
  return (a, b) =>
    typeof a === "boolean" && typeof b === "boolean"
      ? integers(BigInt(a), BigInt(b)) === 1n
      : BigInt.asIntN(64, integers(asLong(a), asLong(b)));
}

function ordering(test: (a: bigint | number, b: bigint | number) => boolean): Operator {
  return (a, b) => {
    if (isNumber(a) && isNumber(b)) return test(a, b);
    throw cannotCast(isNumber(a) ? b : a, "double");
  };
}

function divisor(value: bigint): bigint {
  if (value === 0n) throw new ScriptError("/ by zero", "arithmetic_exception");
  return value;
}

const sum = arithmetic((a, b) => a + b, (a, b) => a + b);

function add(a: Value, b: Value, budget: Budget): Value {
  if (typeof a !== "string" && typeof b !== "string") return sum(a, b, budget);
  const left = toText(a, budget);
  const right = toText(b, budget);
  budget.allocate(left.length + right.length);
  return left + right;
}

function isEqual(a: Value, b: Value, budget: Budget): boolean {
  return isNumber(a) && isNumber(b) ? a >= b && a <= b : equals(a, b, budget);
}

/** Each operator with its binding power. */
export const OPERATORS: Readonly<Record<string, readonly [power: number, apply: Operator]>> = {
  "|": [6, bitwise((a, b) => a | b)],
  "^": [7, bitwise((a, b) => a ^ b)],
  "&": [8, bitwise((a, b) => a & b)],
  "==": [9, isEqual],
  "!=": [9, (a, b, budget) => !isEqual(a, b, budget)],
  "===": [9, (a, b, budget) => budget.scan(a) === b],
  "!==": [9, (a, b, budget) => budget.scan(a) !== b],
  "<": [11, ordering((a, b) => a < b)],
  "<=": [11, ordering((a, b) => a <= b)],
  ">": [11, ordering((a, b) => a > b)],
  ">=": [11, ordering((a, b) => a >= b)],
  "<<": [12, bitwise((a, b) => a << (b & 63n))],
  ">>": [12, bitwise((a, b) => a >> (b & 63n))],
  ">>>": [12, bitwise((a, b) => BigInt.asUintN(64, a) >> (b & 63n))],
  "=~": [13, (text, pattern) => matcherOf(pattern, text).find()],
  "==~": [13, (text, pattern) => matcherOf(pattern, text).find(true)],
  "+": [14, add],
  "-": [14, arithmetic((a, b) => a - b, (a, b) => a - b)],
  "*": [15, arithmetic((a, b) => a * b, (a, b) => a * b)],
  "/": [15, arithmetic((a, b) => a / divisor(b), (a, b) => a / b)],
  "%": [15, arithmetic((a, b) => a % divisor(b), (a, b) => a % b)],
};

import {
  contains,
  type Expr,
  familyOf,
  isNativelyOrdered,
  partOf,
  unchanged,
} from "../plan/expr.ts";
import { evaluate, isConstant } from "../planner/folding.ts";
import { freeSlots, isVolatile } from "../plan/plan.ts";
import { isObservable } from "../plan/observable.ts";
import { withSharedFields } from "../plan/row_comparisons.ts";
import { taskOf } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import type { Compiler } from "./compiler.ts";
import { withDecimalArithmetic } from "./decimal_arithmetic.ts";
import { compileSubquery, membership, ValueSet } from "./subqueries.ts";
import { hasLastingKeys } from "../types/identity.ts";

type Call = Of<Expr, "call">;

/** With more arguments than this, a call does not get a variable for each. */
const MAX_INLINE_ARGUMENTS = 8;
const COMPARISONS = new Map(
  Object.entries({ "=": "===", "<>": "!==", "<": "<", "<=": "<=", ">": ">", ">=": ">=" }),
);

/** A comparison written out, for the commonest types. V8 cannot inline the code that all types share. */
function comparison(c: Compiler, { id, args, run }: Call, [a, b]: Code[]): Code | undefined {
  const symbol = args.length === 2 && COMPARISONS.get(id);
  const family = symbol && familyOf(args[0]!.type);
  if (!family || family !== familyOf(args[1]!.type)) return undefined;
  const isEquality = id === "=" || id === "<>";
  if (isNativelyOrdered(family) || (family === t.text && isEquality)) {
    return `(${a} ${symbol} ${b})`;
  }
  if (family === t.numeric) return c.js`(${family.compare}(${a}, ${b}) ${symbol} 0)`;
  if (family !== t.bpchar || !isEquality) return undefined;
  // Padding matters only between strings of different lengths.
  const [{ typmod = 0 }, right] = args as [Expr, Expr];
  if (right.kind === "const") b = c.constant((right.value as string | null)?.padEnd(typmod - 4));
  return c.js`(${a}.length === ${b}.length ? ${a} ${symbol} ${b} : ${run}(${a}, ${b}))`;
}

/** The call itself, on arguments that have been checked for NULL. */
function application(c: Compiler, expr: Call, values: Code[]): Code {
  const task = taskOf(expr.run);
  if (task && c.canPause) return c.js`(yield* ${task}(${values.join()}))`;
  return (!task && expr.strict && comparison(c, expr, values)) ||
    c.js`${expr.run}(${values.join()})`;
}

function invocation(c: Compiler, expr: Call): Code {
  const { args, strict } = expr;
  if (args.length > MAX_INLINE_ARGUMENTS) {
    const list = c.temporary();
    return `(${list} = ${c.row(args)}, ${strict} && ${list}.includes(null) ? null
      : ${application(c, expr, [`...${list}`])})`;
  }
  if (!strict) return application(c, expr, args.map((arg) => c.expr(arg)));
  let steps = "";
  const values = args.map((arg) => {
    const code = c.expr(arg);
    if (arg.kind === "slot" || arg.kind === "const") return code;
    const value = c.temporary();
    steps += `${value} = ${code}, `;
    return value;
  });
  const nullable = values.filter((_, i) => args[i]!.kind !== "const" || args[i]!.value === null);
  const hasNull = nullable.map((value) => `${value} === null`).join(" || ") || false;
  return `(${steps}${hasNull} ? null : ${application(c, expr, values)})`;
}

/** `= ANY` of an array that is the same for all rows. */
function hashedList(c: Compiler, [left, list]: readonly Expr[]): Code | undefined {
  if (
    !c.canPause || freeSlots(list!).length > 0 || isVolatile(list!) || !left!.type.compare ||
    familyOf(left!.type) !== familyOf(list!.type.element!)
  ) return undefined;
  const setOf = (array: t.SqlArray | null) => {
    const set = new ValueSet([left!]);
    for (const value of array?.values ?? [null]) set.include(value);
    return set;
  };
  const set = list!.kind === "const" && left!.type !== t.record && hasLastingKeys(left!.type)
    ? c.constant(setOf(c.kept(list!.value as t.SqlArray)))
    : c.memoized(() => c.js`return ${setOf}(${c.expr(list!)});`)();
  return membership(c, set, left!);
}

function compileCall(c: Compiler, expr: Call): Code {
  if (expr.run === unchanged) return c.expr(expr.args[0]!);
  if (isConstant(expr) && c.optimizer.enabled("constant_folding")) {
    // Computed on first use, so that a branch that is never taken cannot fail.
    const cell = { compute: () => c.kept(evaluate(expr)), value: null };
    return c.js`(${cell}.value ??= ${cell}.compute())`;
  }
  if (expr.type === t.numeric) return withDecimalArithmetic(c, expr, invocation(c, expr));
  return (expr.id === "= ANY" && hashedList(c, expr.args)) || invocation(c, expr);
}

/** AND, whose deciding value is `false`, or OR. */
function logical(c: Compiler, args: readonly Expr[], deciding: boolean): Code {
  const result = c.temporary();
  const decides = args.map((arg) => `(${c.expr(arg)} ?? (${result} = null)) === ${deciding}`);
  return `(${result} = ${!deciding}, ${decides.join(" || ") || false} ? ${deciding} : ${result})`;
}

/** CASE as a flat chain, which may be far longer than V8 can nest. */
function conditional(c: Compiler, args: readonly Expr[]): Code {
  const result = c.temporary();
  const test = (when: Expr) => isVolatile(when) ? `${c.expr(when)} === true` : compileTest(c, when);
  const branches = args.slice(0, -1).map((arg, i) =>
    i % 2 === 0 ? `${test(arg)} &&` : `(${result} = ${c.expr(arg)}, true) ||`
  );
  return `(${branches.join(" ")} (${result} = ${c.expr(args.at(-1)!)}), ${result})`;
}

/** Whether it is a value such as `(SELECT auth.uid())`, which may fail at its first use. */
function isLazyValue(expr: Expr): boolean {
  return expr.kind === "subquery" && expr.mode === "scalar" && freeSlots(expr.plan).length === 0;
}

/**
 * Whether one can tell that an AND within OR goes on after NULL, as it does in PostgreSQL. A NULL
 * that is known to its planner ends the AND.
 */
function goesOnAfterNull(c: Compiler, arm: Expr, isPolicy: boolean): boolean {
  if (arm.kind !== "and") return false;

  const isNoticed = (test: Expr) => isVolatile(test) || (isPolicy && contains(test, isLazyValue));
  const mayBeKnownNull = (part: Expr) =>
    part.kind === "const"
      ? part.value === null
      : part.kind === "param" && c.optimizer.hasClientParameters;
  return arm.args.slice(1).some(isNoticed) && !contains(arm, mayBeKnownNull);
}

/** Whether a condition is true, where NULL need not be told from false. */
export function compileTest(c: Compiler, expr: Expr): Code {
  if (expr.kind === "and") return c.test(expr.args);
  if (expr.kind === "subquery" && expr.mode === "any" && isObservable(expr.args[0]!)) {
    return `${c.withTemporaries(() => compileSubquery(c, expr, true))} === true`;
  }
  if (expr.kind !== "or" || expr.comparesRows) return `${c.expr(expr)} === true`;

  const arms = expr.args.map((arm) =>
    goesOnAfterNull(c, arm, expr.policyLevel !== undefined)
      ? `${c.expr(arm)} === true`
      : compileTest(c, arm.kind === "or" ? partOf(expr, arm) : arm)
  );
  return `(${arms.join(" || ") || false})`;
}

export function compileExpr(c: Compiler, expr: Expr): Code {
  if (expr.comparesRows) return c.expr(withSharedFields(c.scope, expr));

  const { args } = expr;
  switch (expr.kind) {
    case "const":
      return c.constant(c.kept(expr.value));
    case "slot":
      return c.read(expr.slot);
    case "param":
      return `x.params[${expr.index}]`;
    case "call":
      return compileCall(c, expr);
    case "subquery":
      return compileSubquery(c, expr);
    case "and":
    case "or":
      return logical(c, args, expr.kind === "or");
    case "coalesce":
      return `(${args.map((arg) => c.expr(arg)).join(" ?? ")})`;
    case "let":
      return `(${c.fill(expr.slot)} = ${c.expr(args[0]!)}, ${c.expr(args[1]!)})`;
    case "case":
      return conditional(c, args);
  }
}

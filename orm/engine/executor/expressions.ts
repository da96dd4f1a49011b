import { accumulateArrays } from "../functions/mod.ts";
import { hashKeys } from "../planner/conditions.ts";
import { type Expr, familyOf, isArrayType, unchanged } from "../planner/expr.ts";
import { freeSlots, isVolatile, type Plan } from "../planner/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import { SqlArray, type Value } from "../types/mod.ts";
import type { Compiler } from "./compiler.ts";
import {
  evaluateAll,
  type Evaluator,
  executionOf,
  load,
  type Registers,
  rowHasher,
  save,
} from "./runtime.ts";

export function isConstant(expr: Expr): boolean {
  return expr.kind === "const" ||
    (expr.kind === "call" && !expr.volatility && !expr.type.base && expr.args.every(isConstant));
}

function invocation({ run, strict }: Of<Expr, "call">, args: Evaluator[]): Evaluator {
  const [first, second] = args as [Evaluator, Evaluator];
  if (run === unchanged) return first;
  if (args.length === 1) {
    return (r) => {
      const a = first(r);
      return a === null && strict ? null : run(a);
    };
  }
  if (args.length === 2) {
    return (r) => {
      const a = first(r), b = second(r);
      return (a === null || b === null) && strict ? null : run(a, b);
    };
  }
  return (r) => {
    const values = evaluateAll(args, r);
    return strict && values.includes(null) ? null : run(...values);
  };
}

/** The three-valued answer to whether a set of hash keys has `key`. */
function membership(keys: ReadonlySet<unknown>, key: unknown): boolean | null {
  if (key === null) return keys.size === 0 ? false : null;
  return keys.has(key) || (keys.has(null) ? null : false);
}

/** `= ANY` of an array that is the same for all rows. */
function hashedList(c: Compiler, [left, list]: readonly Expr[]): Evaluator | undefined {
  if (
    freeSlots(list!).length > 0 || isVolatile(list!) || !left!.type.compare ||
    familyOf(left!.type) !== familyOf(list!.type.element!)
  ) return undefined;
  const [probe, array, hash] = [c.row([left!]), c.expr(list!), rowHasher([left!])];
  const keysOf = c.memoized(list!, (r) => {
    const value = array(r) as SqlArray | null;
    return new Set((value?.values ?? [null]).map((one) => hash([one])));
  });
  return (r) => membership(keysOf(r), hash(probe(r)));
}

function compileCall(c: Compiler, expr: Of<Expr, "call">): Evaluator {
  const evaluate = (expr.id === "= ANY" && hashedList(c, expr.args)) ||
    invocation(expr, expr.args.map((arg) => c.expr(arg)));
  if (!isConstant(expr)) return evaluate;
  // Folded on first use, so that a branch that is never taken cannot fail.
  let value: Value = null;
  return (r) => value ??= evaluate(r);
}

/** AND, whose deciding value is `false`, or OR. */
function logical(args: Evaluator[], deciding: boolean): Evaluator {
  return (r) => {
    let result: Value = !deciding;
    for (let i = 0; i < args.length; i++) {
      const value = args[i]!(r);
      if (value === deciding) return value;
      if (value === null) result = null;
    }
    return result;
  };
}

/** As in PostgreSQL, an uncorrelated subquery runs once even if it is volatile. */
function reused<T>(c: Compiler, plan: Plan, compute: (r: Registers) => T): (r: Registers) => T {
  return isVolatile(plan) && freeSlots(plan).length > 0 ? compute : c.memoized(plan, compute);
}

function hashedSubquery(c: Compiler, plan: Plan, test: Expr): Evaluator | undefined {
  const { keys, probes } = hashKeys([test], c.live(plan));
  if (keys.length === 0) return undefined;
  const [collect, probe, hash] = [c.collector(plan, c.row(keys)), c.row(probes), rowHasher(keys)];
  const keysOf = reused(c, plan, (r) => new Set(collect(r).map(hash)));
  return (r) => membership(keysOf(r), hash(probe(r)));
}

function compileSubquery(
  c: Compiler,
  { mode, plan: naive, args }: Of<Expr, "subquery">,
): Evaluator {
  const plan = c.optimizer.optimize(naive);
  const hashed = mode === "any" && hashedSubquery(c, plan, args[0]!);
  if (hashed) return hashed;
  const slots = c.live(plan);
  const rowsOf = reused(
    c,
    plan,
    c.collector(
      plan,
      (r) => save(r, slots),
      mode === "exists" ? 1 : mode === "scalar" ? 2 : Infinity,
    ),
  );
  const each = c.expr(args[0]!);
  const valuesOf = (r: Registers) =>
    rowsOf(r).map((row) => {
      c.backend.tick();
      return load(r, slots, row) && each(r);
    });
  if (mode === "exists") return (r) => rowsOf(r).length > 0;
  if (mode === "array") {
    return isArrayType(args[0]!.type)
      ? (r) => accumulateArrays(valuesOf(r) as SqlArray[])
      : (r) => new SqlArray(valuesOf(r));
  }
  return (r) => {
    const values = valuesOf(r);
    if (mode !== "scalar") {
      return values.includes(mode === "any")
        ? mode === "any"
        : values.includes(null)
        ? null
        : mode === "all";
    }
    if (values.length > 1) {
      throw new SqlError("21000", "more than one row returned by a subquery used as an expression");
    }
    return values[0] ?? null;
  };
}

function compileControl(
  expr: Of<Expr, "and" | "or" | "coalesce" | "case" | "let">,
  args: Evaluator[],
): Evaluator {
  switch (expr.kind) {
    case "and":
    case "or":
      return logical(args, expr.kind === "or");
    case "coalesce":
      return args.reduceRight((rest, first) => (r) => first(r) ?? rest(r));
    case "case":
      return (r) => {
        for (let i = 1; i < args.length; i += 2) if (args[i - 1]!(r)) return args[i]!(r);
        return args[args.length - 1]!(r);
      };
    case "let":
      return (r) => {
        r[expr.slot] = args[0]!(r);
        return args[1]!(r);
      };
  }
}

export function compileExpr(c: Compiler, expr: Expr): Evaluator {
  switch (expr.kind) {
    case "const": {
      const { value } = expr;
      return () => value;
    }
    case "slot": {
      const { slot } = expr;
      return (r) => r[slot]!;
    }
    case "param": {
      const { index } = expr;
      return (r) => executionOf(r).params[index]!;
    }
    case "call":
      return compileCall(c, expr);
    case "subquery":
      return compileSubquery(c, expr);
    default:
      return compileControl(expr, expr.args.map((arg) => c.expr(arg)));
  }
}

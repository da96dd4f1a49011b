import { isVolatile, type Plan, type SetCall } from "../plan/plan.ts";
import { type Task, taskOf } from "../state/wait.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { SqlRow, Value } from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import { nested } from "./combinators.ts";
import type { Compiler, Operator } from "./compiler.ts";
import type { RemainingRows, RoutineBody } from "./context.ts";
import type { Execution } from "./execution.ts";
import type { Row } from "../plan/rows.ts";
import { isDomainCheck, isObservable, isObservableSet } from "../plan/observable.ts";
import { partition, readsAny } from "../planner/conditions.ts";
import { contains } from "../plan/expr.ts";

function outputRow({ expand }: SetCall, value: Value): Row {
  if (!expand || value === null) return [value];
  const { fields, values } = value as SqlRow;
  if (
    fields === expand ||
    (fields.length === expand.length &&
      fields.every(({ type }, i) => type.oid === expand[i]!.type.oid))
  ) return values;
  throw new SqlError("42804", "function return row and query-specified return row do not match", {
    detail: "The list of columns needs the number and the types of the row's fields.",
  });
}

/** The iterable that a call returns for the array of arguments `given`. */
function invocation(c: Compiler, call: SetCall, given: Code): Code {
  const args = c.local();
  const task = taskOf(call.run);
  const values = task ? c.js`yield* ${task}(...${args})` : c.js`${call.run}(...${args})`;
  return `(${args} = ${given}, ${call.strict} && ${args}.includes(null) ? [] : ${values})`;
}

/** A function in FROM keeps its rows until a row that supplies its arguments changes. */
function valuesOf(c: Compiler, plan: Of<Plan, "functions">, call: SetCall): Code {
  const source = { ...plan, inputs: [], calls: [call] };
  const run = () => invocation(c, call, c.row(call.args));
  if (plan.inSelectList || !c.isRepeated || !isObservable(source)) return run();
  if (isObservableSet(call)) return c.memoized(() => `return [...${run()}];`, { source })();

  // The same arguments give the same rows, which may be too many to keep.
  return invocation(c, call, c.memoized(() => `return ${c.row(call.args)};`, { source })());
}

/** In a select list, a volatile SQL function computes each row only when it is needed. */
class StepwiseCall {
  #rest: RemainingRows = {};
  #values: Iterator<Value> = [].values();

  constructor(execution: Execution, readonly body: RoutineBody, readonly isStrict: boolean) {
    execution.onClose(() => this.#rest.close?.());
  }

  *start(args: Row): Task<this> {
    this.#rest.close?.();
    this.#rest = {};
    const values = this.isStrict && args.includes(null) ? [] : yield* this.body(args, this.#rest);
    this.#values = values.values();
    return this;
  }

  *next(): Task<IteratorResult<Value>> {
    const step = this.#values.next();
    if (!step.done || !this.#rest.fetch) return step;
    this.#values = (yield* this.#rest.fetch()).values();
    return this.#values.next();
  }
}

function compileCall(c: Compiler, plan: Of<Plan, "functions">, call: SetCall) {
  const iterator = c.local(), step = c.local();
  const body = plan.inSelectList && (call.run as { stepwise?: RoutineBody }).stepwise;
  const values = body
    ? `yield* ${c.once(c.js`new ${StepwiseCall}(x, ${body}, ${call.strict})`)}.start(${
      c.row(call.args)
    })`
    : `${valuesOf(c, plan, call)}[Symbol.iterator]()`;
  return {
    start: `${iterator} = ${values};`,
    isDone: `(${step} = ${body ? "yield* " : ""}${iterator}.next()).done`,
    load: call.expand
      ? c.js`${step} = ${outputRow}(${call}, ${step}.value ?? null);
        ${c.assign(call.slots, (i) => `${step}[${i}] ?? null`)}`
      : c.assign(call.slots, () => `${step}.value ?? null`),
  };
}

/** Steps through set-returning functions side by side, for each input row. */
export function functionScan(c: Compiler, plan: Of<Plan, "functions">): Operator {
  const calls = plan.calls.map((call) => compileCall(c, plan, call));
  const { before = "", after = "" } = c.besideSets.get(plan) ?? {};
  const ordinality = c.fill(plan.slots[0]!);
  return nested(c, c.plan(plan.inputs[0]!), {
    open: `${before} ${calls.map(({ start }) => start).join("")} ${ordinality} = 0;`,
    next: (end) =>
      `${before && `if (${ordinality} > 0) { ${before} }`}
      if (${calls.map(({ isDone }) => isDone).join(" & ")}) { ${after} ${end} }
      ${ordinality}++; ${c.tick()} ${calls.map(({ load }) => load).join("")} ${after}`,
  });
}

/**
 * Leaves the volatile columns of a select list to the set-returning calls beside them, and returns
 * their slots. They are computed in each step, even in the one that finds the end of the sets.
 */
export function computeBesideSets(
  c: Compiler,
  { inputs, slots, exprs }: Of<Plan, "project">,
): number[] {
  const sets = inputs[0]!;
  if (sets.kind !== "functions" || !sets.inSelectList) return [];
  if (exprs.some((expr) => expr.kind !== "slot" && readsAny(expr, sets.slots))) return [];

  const first = exprs.findIndex((expr) => readsAny(expr, sets.slots));
  const columns = [...exprs.keys()].filter((i) =>
    isVolatile(exprs[i]!) || contains(exprs[i]!, isDomainCheck)
  );
  const [before, after] = partition(columns, (i) => i < first).map((some) =>
    some.map((i) => `${c.fill(slots[i]!)} = ${c.expr(exprs[i]!)};`).join("")
  );
  c.besideSets.set(sets, { before: before!, after: after! });
  return columns.map((i) => slots[i]!);
}

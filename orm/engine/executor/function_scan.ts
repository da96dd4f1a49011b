import type { Plan, SetCall } from "../plan/plan.ts";
import { taskOf } from "../state/wait.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { SqlRow, Value } from "../types/mod.ts";
import type { Code } from "./code_builder.ts";
import { nested } from "./combinators.ts";
import type { Compiler, Operator } from "./compiler.ts";
import type { Row } from "../plan/rows.ts";
import { isObservable, isObservableSet } from "../plan/observable.ts";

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

function compileCall(c: Compiler, plan: Of<Plan, "functions">, call: SetCall) {
  const iterator = c.local(), step = c.local();
  return {
    start: `${iterator} = ${valuesOf(c, plan, call)}[Symbol.iterator]();`,
    isDone: `(${step} = ${iterator}.next()).done`,
    load: call.expand
      ? c.js`${step} = ${outputRow}(${call}, ${step}.value ?? null);
        ${c.assign(call.slots, (i) => `${step}[${i}] ?? null`)}`
      : c.assign(call.slots, () => `${step}.value ?? null`),
  };
}

/** Steps through set-returning functions side by side, for each input row. */
export function functionScan(c: Compiler, plan: Of<Plan, "functions">): Operator {
  const calls = plan.calls.map((call) => compileCall(c, plan, call));
  const atEnd = plan.atEnd?.length ? `${c.row(plan.atEnd)};` : "";
  const ordinality = c.fill(plan.slots[0]!);
  return nested(c, c.plan(plan.inputs[0]!), {
    open: `${calls.map(({ start }) => start).join("")} ${ordinality} = 0;`,
    next: (end) =>
      `if (${calls.map(({ isDone }) => isDone).join(" & ")}) { ${atEnd} ${end} }
      ${ordinality}++; ${c.tick()} ${calls.map(({ load }) => load).join("")}`,
  });
}

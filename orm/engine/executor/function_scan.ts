import type { Plan, SetCall } from "../plan/plan.ts";
import { taskOf } from "../state/wait.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { SqlRow, Value } from "../types/mod.ts";
import { nested } from "./combinators.ts";
import type { Compiler, Operator } from "./compiler.ts";
import type { Row } from "../plan/rows.ts";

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

function compileCall(c: Compiler, call: SetCall) {
  const args = c.local(), iterator = c.local(), step = c.local();
  const task = taskOf(call.run);
  const values = task ? c.js`yield* ${task}(...${args})` : c.js`${call.run}(...${args})`;
  return {
    start: `${args} = ${c.row(call.args)};
      ${iterator} = (${call.strict} && ${args}.includes(null) ? [] : ${values})[Symbol.iterator]();`,
    isDone: `(${step} = ${iterator}.next()).done`,
    load: call.expand
      ? c.js`${step} = ${outputRow}(${call}, ${step}.value ?? null);
        ${c.assign(call.slots, (i) => `${step}[${i}] ?? null`)}`
      : c.assign(call.slots, () => `${step}.value ?? null`),
  };
}

/** Steps through set-returning functions side by side, for each input row. */
export function functionScan(c: Compiler, plan: Of<Plan, "functions">): Operator {
  const calls = plan.calls.map((call) => compileCall(c, call));
  const ordinality = c.fill(plan.slots[0]!);
  return nested(c, c.plan(plan.inputs[0]!), {
    open: `${calls.map(({ start }) => start).join("")} ${ordinality} = 0;`,
    next: (end) =>
      `if (${calls.map(({ isDone }) => isDone).join(" & ")}) { ${end} }
      ${ordinality}++; ${c.tick()} ${calls.map(({ load }) => load).join("")}`,
  });
}

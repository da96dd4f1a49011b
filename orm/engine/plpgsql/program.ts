import { outputsOf, type Routine } from "../catalog/objects.ts";
import type { RoutineBody } from "../executor/context.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { inputCollation } from "../types/collation.ts";
import * as t from "../types/mod.ts";
import type { Step } from "./ast.ts";
import type { PlpgsqlContext } from "./context.ts";
import { Environment, RoutinePlans, type Variable } from "./environment.ts";
import { Interpreter } from "./interpreter.ts";
import { parseProgram } from "./parser.ts";

type Enclosing = Of<Step, "block" | "loop">;

/** The parameters in the order in which `$n` counts them. A trigger has inputs but no parameters. */
function parametersOf(
  routine: Routine,
  inputs: readonly t.Field[],
  result: t.Type,
): { variable: Variable; argument: number }[] {
  const label = routine.name, outputs = outputsOf(routine);
  const all = inputs.map((input, argument) => ({ variable: { ...input, label }, argument }));
  outputs.forEach((output, i) => {
    if (output.mode === "inout") return;
    const type = outputs.length > 1 || routine.kind === "procedure"
      ? result.fields![i]!.type
      : result;
    const variable = { name: output.name, label, type, typmod: -1 };
    all.splice(routine.parameters.indexOf(output), 0, { variable, argument: -1 });
  });
  return all;
}

function checkReturn(
  routine: Routine,
  step: Of<Step, "return" | "returnNext" | "returnQuery">,
): void {
  const hasOutputs = outputsOf(routine).length > 0;
  if (step.kind !== "return" && !routine.returnsSet) {
    const word = step.kind === "returnNext" ? "NEXT" : "QUERY";
    throw new SqlError("42804", `cannot use RETURN ${word} in a non-SETOF function`);
  }
  if (step.kind === "returnQuery") return;
  if (!step.value) {
    const returnsNothing = routine.kind === "procedure" || routine.returnsSet ||
      routine.returns === t.voidType.oid || routine.returns === t.eventTrigger.oid;
    if (hasOutputs || (step.kind === "return" && returnsNothing)) return;
    throw new SqlError("42601", 'missing expression at or near ";"');
  }

  if (step.kind === "returnNext") {
    if (!hasOutputs) return;
    throw new SqlError(
      "42804",
      "RETURN NEXT cannot have a parameter in function with OUT parameters",
    );
  }
  // The routine of a DO block has no OID.
  if (routine.kind === "procedure" && routine.oid !== 0) {
    throw new SqlError("42601", "RETURN cannot have a parameter in a procedure");
  }
  const kind = routine.returnsSet
    ? "returning set"
    : routine.returns === t.voidType.oid
    ? "returning void"
    : hasOutputs && "with OUT parameters";
  if (kind) throw new SqlError("42804", `RETURN cannot have a parameter in function ${kind}`);
}

function checkJump({ kind, label }: Of<Step, "exit" | "continue">, outer: Enclosing[]): void {
  const target = outer.findLast((one) => label ? one.label === label : one.kind === "loop");
  if (target?.kind === "loop" || (target && kind === "exit")) return;
  const message = target
    ? `block label "${label}" cannot be used in CONTINUE`
    : label
    ? `there is no label "${label}" attached to any block or loop enclosing this statement`
    : `${kind.toUpperCase()} cannot be used outside a loop${
      kind === "exit" ? ", unless it has a label" : ""
    }`;
  throw new SqlError("42601", message);
}

function checkStep(routine: Routine, step: Step, outer: Enclosing[]): void {
  switch (step.kind) {
    case "block":
    case "loop": {
      const parts = step.kind === "block" ? [step, ...step.handlers] : [step];
      const enclosing = [...outer, step];
      return parts.flatMap(({ body }) => body).forEach((one) => checkStep(routine, one, enclosing));
    }
    case "branch":
      return [...step.bodies, step.otherwise ?? []].flat().forEach((one) =>
        checkStep(routine, one, outer)
      );
    case "exit":
    case "continue":
      return checkJump(step, outer);
    case "return":
    case "returnNext":
    case "returnQuery":
      return checkReturn(routine, step);
  }
}

/** Checks the body of a new routine. */
export function validateProgram(routine: Routine, version: number): void {
  checkStep(routine, parseProgram(routine.body, version).root, []);
}

export function compileProgram(
  backend: PlpgsqlContext,
  routine: Routine,
  inputs: readonly t.Field[],
  result: t.Type,
): RoutineBody {
  const { root, conflict } = parseProgram(routine.body, backend.version);
  const plans = new RoutinePlans();
  const label = routine.name;
  const parameters = parametersOf(routine, inputs, result);
  const collation = inputCollation(inputs.map(({ type }) => type));
  const outputs = outputsOf(routine).map((output) => routine.parameters.indexOf(output));
  return function* (args) {
    const env = new Environment(backend, plans, conflict);
    for (const { variable, argument } of parameters) env.declare(variable, args[argument]);
    const call = new Interpreter(env, routine, result, outputs, collation);
    const { frames } = env.backend;
    frames.push(() => call.describePlace());
    try {
      const jump = yield* call.run([root]);
      if (jump && jump.kind !== "return") {
        throw new SqlError("42601", `${jump.kind.toUpperCase()} has no enclosing loop or label`);
      }
      if (result === t.voidType && !routine.returnsSet) return [""];
      if (!routine.returnsSet && call.results.length === 0) call.emitOutputs();
      return call.results;
    } catch (error) {
      if (error instanceof SqlError) {
        Object.assign(error.fields, {
          position: undefined,
          where: error.fields.where ?? `PL/pgSQL function ${label}`,
        });
      }
      throw error;
    } finally {
      frames.pop();
    }
  };
}

/** DO. */
export function* runBlock(backend: PlpgsqlContext, body: string): Task {
  const routine: Routine = {
    kind: "procedure",
    oid: 0,
    name: "inline_code_block",
    schema: 0,
    parent: 0,
    language: "plpgsql",
    body,
    strict: false,
    volatility: "volatile",
    securityDefiner: false,
    settings: [],
    parameters: [],
    returns: t.voidType.oid,
    returnsSet: false,
  };
  validateProgram(routine, backend.version);
  yield* backend.inRoutine(routine, () => compileProgram(backend, routine, [], t.voidType)([]));
}

import { outputsOf, type Routine } from "../catalog/objects.ts";
import type { RoutineBody } from "../executor/context.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import * as t from "../types/mod.ts";
import type { Step } from "./ast.ts";
import type { PlpgsqlContext } from "./context.ts";
import { Environment, type PlanCache, type Variable } from "./environment.ts";
import { Interpreter } from "./interpreter.ts";
import { parseProgram } from "./parser.ts";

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

function returnsValue(step: Step): boolean {
  switch (step.kind) {
    case "block":
      return [step, ...step.handlers].some(({ body }) => body.some(returnsValue));
    case "branch":
      return [...step.bodies, step.otherwise ?? []].flat().some(returnsValue);
    case "loop":
      return step.body.some(returnsValue);
    default:
      return step.kind === "return" && step.value !== undefined;
  }
}

/** Checks the body of a new routine. */
export function validateProgram(routine: Routine, version: number): void {
  if (!returnsValue(parseProgram(routine.body, version).root)) return;
  if (routine.kind === "procedure") {
    throw new SqlError("42601", "RETURN cannot have a parameter in a procedure");
  }
  const kind = routine.returnsSet
    ? "returning set"
    : routine.returns === t.voidType.oid
    ? "returning void"
    : outputsOf(routine).length > 0 && "with OUT parameters";
  if (kind) throw new SqlError("42804", `RETURN cannot have a parameter in function ${kind}`);
}

export function compileProgram(
  backend: PlpgsqlContext,
  routine: Routine,
  inputs: readonly t.Field[],
  result: t.Type,
): RoutineBody {
  const { root, conflict } = parseProgram(routine.body, backend.version);
  const plans: PlanCache = new Map();
  const label = routine.name;
  const parameters = parametersOf(routine, inputs, result);
  const outputs = outputsOf(routine).map((output) => routine.parameters.indexOf(output));
  return function* (args) {
    const env = new Environment(backend, plans, conflict);
    for (const { variable, argument } of parameters) env.declare(variable, args[argument]);
    const call = new Interpreter(env, routine, result, outputs);
    backend.frames.push(() => call.describePlace());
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
      backend.frames.pop();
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
  yield* backend.inRoutine(routine, () => compileProgram(backend, routine, [], t.voidType)([]));
}

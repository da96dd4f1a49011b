import { inputsOf, outputsOf, type Routine } from "../catalog/objects.ts";
import type { RoutineBody } from "../executor/routines.ts";
import type { Backend } from "../session/backend.ts";
import type { Task } from "../session/wait.ts";
import { SqlError } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import { Environment, type PlanCache } from "./environment.ts";
import { Interpreter } from "./interpreter.ts";
import { parseProgram } from "./parser.ts";

export function compileProgram(
  backend: Backend,
  routine: Routine,
  inputs: readonly t.Field[],
  result: t.Type,
): RoutineBody {
  const { root, preferColumns } = parseProgram(routine.body);
  const plans: PlanCache = new Map();
  const label = routine.name;
  return function* (args) {
    const env = new Environment(backend, plans, preferColumns);
    inputs.forEach((input, i) => env.declare({ ...input, label }, args[i]));
    const outputs = outputsOf(routine).map((output, i, all) =>
      output.mode === "inout" ? inputsOf(routine).indexOf(output) : env.declare({
        name: output.name,
        label,
        type: all.length > 1 || routine.kind === "procedure" ? result.fields![i]!.type : result,
        typmod: -1,
      })
    );
    const call = new Interpreter(env, result, outputs);
    try {
      const jump = yield* call.run([root]);
      if (jump && jump.kind !== "return") {
        throw new SqlError("42601", `${jump.kind.toUpperCase()} has no enclosing loop or label`);
      }
      if (result === t.voidType) return [""];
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
    }
  };
}

/** DO. */
export function* runBlock(backend: Backend, body: string): Task {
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

import { isPolymorphic } from "../analyzer/overloads.ts";
import type { VariableConflict } from "../analyzer/scope.ts";
import { outputsOf, type Routine } from "../catalog/objects.ts";
import { Basis } from "../executor/basis.ts";
import type { RoutineBody } from "../executor/context.ts";
import { BODY_BYTES_PER_CHARACTER } from "../executor/routines.ts";
import { EVENT_TRIGGER_VARIABLES, triggerVariables } from "../executor/triggers.ts";
import { placeWithin, SqlError } from "../sql_error.ts";
import { sessionOf } from "../state/running_session.ts";
import type { Task } from "../state/wait.ts";
import { withStandardStrings } from "../syntax/lexer.ts";
import { inputCollation } from "../types/collation.ts";
import * as t from "../types/mod.ts";
import type { Program } from "./ast.ts";
import { checkProgram } from "./checks.ts";
import type { PlpgsqlContext } from "./context.ts";
import { Environment, RoutinePlans } from "./environment.ts";
import { Interpreter } from "./interpreter.ts";
import { parseProgram } from "./parser.ts";
import type { Variable } from "./variables.ts";

/** A variable that a call starts with. Its value is an argument, by its index, or `initial`. */
type Predefined = { variable: Variable; argument?: number; initial?: t.Value };

/** First come the parameters, in the order in which `$n` counts them, and last comes FOUND. */
function predefinedVariables(
  routine: Routine,
  inputs: readonly t.Field[],
  result: t.Type,
): Predefined[] {
  const label = routine.name, outputs = outputsOf(routine);
  const all = inputs.map((input, argument): Predefined => ({
    variable: { ...input, label },
    argument,
  }));
  outputs.forEach((output, i) => {
    if (output.mode === "inout") return;
    const type = outputs.length > 1 || routine.kind === "procedure"
      ? result.fields![i]!.type
      : result;
    const variable = { name: output.name, label, type, typmod: -1 };
    all.splice(routine.parameters.indexOf(output), 0, { variable });
  });

  // A trigger has inputs but no parameters.
  routine.parameters.forEach((_, i) => all[i]!.variable.number = `$${i + 1}`);
  if (outputs.length === 0 && result.oid !== routine.returns && routine.parameters.length > 0) {
    all.push({ variable: { name: "$0", label, type: result, typmod: -1 } });
  }
  return [...all, { variable: { name: "found", label, type: t.bool, typmod: -1 }, initial: false }];
}

function sharedProgram({ database, version }: PlpgsqlContext, body: string): Program {
  const { programs } = database.plans;
  const known = programs.get(body)?.use() as Program | undefined;
  if (known) return known;

  const program = parseProgram(body, version, false);
  programs.set(body, program, body.length * BODY_BYTES_PER_CHARACTER);
  return program;
}

/** Parses and checks the body of a routine, whose types may still be polymorphic. */
function readProgram(backend: PlpgsqlContext, routine: Routine, isNew = false): Program {
  const { catalog } = backend, { returns } = routine, label = routine.name;
  const variables: Variable[] = routine.parameters.map(({ name, type }, i) => ({
    ...catalog.field({ name, type, typmod: -1 }),
    number: `$${i + 1}`,
  }));
  if (returns === t.trigger.oid) variables.push(...triggerVariables(t.record));
  if (returns === t.eventTrigger.oid) variables.push(...EVENT_TRIGGER_VARIABLES);
  if (isPolymorphic(catalog.type(returns))) {
    variables.push(catalog.field({ name: "$0", type: returns, typmod: -1 }));
  }
  variables.push({ name: "found", type: t.bool, typmod: -1 });

  const body = withStandardStrings(routine.body, backend);
  // A new routine may never be called, and the body of DO runs once.
  const program = isNew || routine.oid === 0
    ? parseProgram(body, backend.version, backend.setting("check_function_bodies") === "on")
    : sharedProgram(backend, body);
  try {
    checkProgram(
      backend,
      routine,
      program.root,
      variables.map((one) => ({ ...one, label })),
      isNew,
    );
  } catch (error) {
    if (isNew || !routine.isUnchecked || !(error instanceof SqlError)) throw error;
  }
  return program;
}

/** Checks the body of a new routine. */
export function validateProgram(backend: PlpgsqlContext, routine: Routine): void {
  readProgram(backend, routine, true);
}

function bodyOf(
  backend: PlpgsqlContext,
  routine: Routine,
  { root, conflict: given, printsParameters }: Program,
  inputs: readonly t.Field[],
  result: t.Type,
): RoutineBody {
  const plans: Partial<Record<VariableConflict, RoutinePlans>> = {};
  const keeper = Basis.current;
  const predefined = predefinedVariables(routine, inputs, result);
  const collation = inputCollation(inputs.map(({ type }) => type));
  const outputs = outputsOf(routine).map((output) => routine.parameters.indexOf(output));
  return (args) => {
    const conflict = given ??
      sessionOf(backend).setting("plpgsql.variable_conflict") as VariableConflict;
    const env = new Environment(backend, plans[conflict] ??= new RoutinePlans(keeper), {
      conflict,
      printsParameters,
    });

    for (const { variable, argument, initial } of predefined) {
      env.declare(variable, argument === undefined ? initial : args[argument]);
    }
    return new Interpreter(env, routine, result, outputs, collation).call(root);
  };
}

export function compileProgram(
  backend: PlpgsqlContext,
  routine: Routine,
  inputs: readonly t.Field[],
  result: t.Type,
): RoutineBody {
  try {
    return bodyOf(backend, routine, readProgram(sessionOf(backend), routine), inputs, result);
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    const line = routine.body.slice(0, error.fields.position ?? 0).split("\n").length;
    error.fields.where = `compilation of PL/pgSQL function "${routine.name}" near line ${line}`;
    placeWithin(error, routine.body);
    throw error;
  }
}

/** Checks the body of DO, and returns the task that runs it. */
export function compileBlock(backend: PlpgsqlContext, body: string): Task<unknown> {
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
  const run = bodyOf(backend, routine, readProgram(backend, routine), [], t.voidType);
  return backend.inRoutine(routine, () => run([]));
}

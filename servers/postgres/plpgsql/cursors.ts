// A cursor variable holds the name of an SQL cursor (PostgreSQL 15, section 43.7).
import { OpenCursor } from "../executor/cursor.ts";
import { Prepared } from "../executor/prepared.ts";
import type { Result } from "../executor/result.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { int4 } from "../types/mod.ts";
import type { Action, CursorArgument } from "./ast.ts";
import { Environment } from "./environment.ts";
import { notACursor, runAsCursor } from "./statements.ts";
import { lookUp, resolveType } from "./variables.ts";

/** The variables that the query of a bound cursor sees: those declared before it, and its arguments. */
function* boundEnvironment(
  env: Environment,
  index: number,
  args: CursorArgument[],
): Task<Environment> {
  const inner = new Environment(env.backend, env.plans, env.options, env.activity);
  inner.variables.push(...env.variables.slice(0, index));
  inner.values.push(...env.values.slice(0, index));

  for (const [i, { name, type }] of env.variables[index]!.cursor!.parameters.entries()) {
    const given = args.find((arg, at) => arg.name === undefined ? at === i : arg.name === name)!;
    const parameter = inner.declare({ name, ...resolveType(env.backend, inner.variables, type) });
    inner.store(parameter, yield* env.evaluate(given.value));
  }
  return inner;
}

/** Returns the name of the SQL cursor. */
export function* openCursor(env: Environment, step: Of<Action, "open">): Task<string> {
  const { backend } = env, index = lookUp(env.variables, step.name);
  const { cursor, constant } = env.variables[index]!;
  if (constant && env.values[index] === null) {
    throw new SqlError("22005", `variable "${step.name}" is declared CONSTANT`);
  }

  const name = (env.values[index] ??= backend.cursors.newName()) as string;
  const { scroll } = cursor ?? step;
  const declaring = (statement: Statement): Statement => {
    if (statement.kind !== "plannable" || "table" in statement.query) return statement;
    return { kind: "declare", name, hold: false, scroll, query: statement.query };
  };
  const scope = cursor ? yield* boundEnvironment(env, index, step.args) : env;
  if (backend.cursors.has(name)) throw new SqlError("42P03", `cursor "${name}" already in use`);

  const result = yield* runAsCursor(scope, step.source ?? cursor!.query, declaring);
  if (backend.cursors.has(name)) return name;
  if (!result.fields) throw notACursor(result);

  // Any other statement with rows, such as EXECUTE or one with RETURNING, has run to its end.
  backend.cursors.open(name, OpenCursor.ofRows(backend, result.fields, result.rows));
  return name;
}

/** Runs FETCH, MOVE or CLOSE on the cursor that a variable names. */
export function* useCursor(env: Environment, step: Of<Action, "useCursor">): Task<Result> {
  let { statement } = step;
  if (step.count && statement.kind === "fetch") {
    const amount = yield* env.evaluateAs(step.count, int4);
    if (amount === null) {
      throw new SqlError("22004", "relative or absolute cursor position is null");
    }
    const mode = amount === 0 && statement.mode === "scan" ? "relative" : statement.mode;
    statement = { ...statement, mode, count: statement.count * amount };
  }

  const name = env.values[lookUp(env.variables, step.name)] as string | null;
  if (name === null) throw new SqlError("22004", `cursor variable "${step.name}" is null`);
  return yield* new Prepared(env.backend, { ...statement, name }).runNested([]);
}

// A cursor variable holds the name of an SQL cursor (PostgreSQL 15, section 43.7).
import { rootScope } from "../analyzer/stored.ts";
import { OpenCursor } from "../executor/cursor.ts";
import type { Result } from "../executor/result.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { refcursor } from "../types/handles.ts";
import { int4 } from "../types/mod.ts";
import type { CursorArgument, Step } from "./ast.ts";
import { Environment } from "./environment.ts";

/** The variables that the query of a bound cursor sees: those declared before it, and its arguments. */
function* boundEnvironment(
  env: Environment,
  index: number,
  args: CursorArgument[],
): Task<Environment> {
  const { name, cursor } = env.variables[index]!;
  if (args.length !== cursor!.parameters.length) {
    throw syntaxError(`wrong number of arguments for cursor "${name}"`);
  }
  const inner = new Environment(env.backend, env.plans, env.conflict);
  inner.variables.push(...env.variables.slice(0, index));
  inner.values.push(...env.values.slice(0, index));
  for (const [i, { name, type }] of cursor!.parameters.entries()) {
    const given = args.find((arg, at) => arg.name === undefined ? at === i : arg.name === name);
    if (!given) throw syntaxError(`no value for cursor parameter "${name}"`);
    const parameter = inner.declare({ name, ...rootScope(env.backend).type(type) });
    inner.store(parameter, yield* env.evaluate(given.value));
  }
  return inner;
}

function cursorVariable(env: Environment, name: string): number {
  const index = env.indexOf(name);
  if (env.variables[index]!.type === refcursor) return index;
  throw new SqlError("42804", `variable "${name}" must be of type cursor or refcursor`);
}

/** Returns the name of the SQL cursor. */
export function* openCursor(env: Environment, step: Of<Step, "open">): Task<string> {
  const index = cursorVariable(env, step.name);
  const { cursor } = env.variables[index]!;
  if (!cursor === !step.source) throw syntaxError(`cursor "${step.name}" needs exactly one query`);
  const name = (env.values[index] ??= env.backend.cursors.newName()) as string;
  const declaring = (statement: Statement): Statement => {
    if (statement.kind !== "plannable" || "table" in statement.query) return statement;
    return {
      kind: "declare",
      name,
      hold: false,
      scroll: (cursor ?? step).scroll,
      query: statement.query,
    };
  };
  const scope = cursor ? yield* boundEnvironment(env, index, step.args) : env;
  const { backend } = env;
  if (backend.cursors.has(name)) throw new SqlError("42P03", `cursor "${name}" already in use`);
  const { fields, rows, command } = yield* scope.run(
    step.source ?? { statement: cursor!.query },
    declaring,
  );
  if (backend.cursors.has(name)) return name;
  if (!fields) throw new SqlError("42P11", `cannot open ${command} query as cursor`);
  // Any other statement with rows, such as EXECUTE or one with RETURNING, has run to its end.
  backend.cursors.open(name, OpenCursor.ofRows(backend, fields, rows));
  return name;
}

/** Runs FETCH, MOVE or CLOSE on the cursor that a variable names. */
export function* useCursor(
  env: Environment,
  statement: Statement & { name?: string | undefined },
  count?: Statement,
): Task<Result> {
  if (count && statement.kind === "fetch") {
    const amount = yield* env.evaluateAs(count, int4);
    if (amount === null) {
      throw new SqlError("22004", "relative or absolute cursor position is null");
    }
    const mode = amount === 0 && statement.mode === "scan" ? "relative" : statement.mode;
    statement = { ...statement, mode, count: statement.count * amount };
  }
  const name = env.values[cursorVariable(env, statement.name ?? "all")] as string | null;
  if (name === null) throw new SqlError("22004", `cursor variable "${statement.name}" is null`);
  return yield* env.run({ statement }, () => ({ ...statement, name }));
}

// The SQL statements of a routine, both those in its body and those that EXECUTE builds.
import { FIRST_USER_OID } from "../catalog/objects.ts";
import { noteCutNames, Prepared } from "../executor/prepared.ts";
import type { Result } from "../executor/result.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import { withStandardStrings } from "../syntax/lexer.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { parseStatements } from "../syntax/statements.ts";
import * as t from "../types/mod.ts";
import type { Dynamic, QueryText, Source, Step } from "./ast.ts";
import { isPseudoType } from "./checks.ts";
import type { PlpgsqlContext } from "./context.ts";
import type { Environment, RunOptions, Typed } from "./environment.ts";
import { isChecked, reportFinding } from "./extra_checks.ts";

/** The text of a dynamic statement, parsed, and the values of its parameters. */
interface Built {
  query: QueryText;
  statements: Prepared[];
  params: Typed[];
}

/** A result, with the value of ROW_COUNT after it. */
type Counted = Result & { rowCount: number };

function rowCountOf({ kind }: Statement, { count, rows }: Result): number {
  return (kind === "plannable" || kind === "definition" ? count : undefined) ?? rows.length;
}

function notAllowed(message: string, hint?: string): SqlError {
  return new SqlError("0A000", message, { hint });
}

function checkAllowed(statement: Statement, isDynamic: boolean): void {
  if (statement.kind === "transaction") {
    throw notAllowed(
      isDynamic
        ? "EXECUTE of transaction commands is not implemented"
        : "unsupported transaction command in PL/pgSQL",
    );
  }
  if (statement.kind === "copyTo" || (statement.kind === "copyFrom" && !statement.file)) {
    throw notAllowed("cannot COPY to/from client in PL/pgSQL");
  }
  if (isDynamic && statement.kind === "definition" && statement.tag === "SELECT INTO") {
    throw notAllowed(
      "EXECUTE of SELECT ... INTO is not implemented",
      "Put INTO after the string of EXECUTE, or use CREATE TABLE ... AS.",
    );
  }
}

/**
 * A text has the plans that a client's would, unless it depends on transition tables or on users'
 * types.
 */
function prepareAll(backend: PlpgsqlContext, text: string, params: Typed[]): Prepared[] {
  text = withStandardStrings(text, backend);
  // A parameter of EXECUTE has the default collation.
  const types = params.map(([, type]) => type.collation ? backend.catalog.type(type.oid) : type);
  const isShared = !backend.routine?.transitions?.size &&
    types.every((type) => type.oid < FIRST_USER_OID && !isPseudoType(type));
  if (isShared) return backend.statementsOf(text, { types });

  return parseStatements(text, backend.version).map((one) => new Prepared(backend, one, { types }));
}

function* build(env: Environment, { command, using }: Dynamic): Task<Built> {
  const text = yield* env.evaluateAs(command, t.text);
  if (text === null) throw new SqlError("22004", "query string argument of EXECUTE is null");

  const params = [];
  for (const expression of using) params.push(yield* env.evaluate(expression));

  const query: QueryText = { role: "statement", text, shift: 0 };
  env.enter(query);
  const statements = prepareAll(env.backend, text, params);
  for (const { statement } of statements) noteCutNames(env.backend, statement!);
  env.leave();
  return { query, statements, params };
}

function* runBuilt(
  env: Environment,
  { query, params }: Built,
  prepared: Prepared,
  options: RunOptions = {},
): Task<Counted> {
  const statement = prepared.statement!;
  checkAllowed(statement, true);

  const task = env.runPrepared(query, prepared, params.map(([value]) => value), options);
  const result = yield* env.backend.atomically(task);
  return { ...result, rowCount: rowCountOf(statement, result) };
}

/** Runs the statements of a dynamic text, and returns the result of the last. */
function* runAll(env: Environment, built: Built): Task<Counted> {
  let result: Counted = { command: "", rows: [], rowCount: 0 };
  for (const statement of built.statements) result = yield* runBuilt(env, built, statement);
  return result;
}

/**
 * Runs the query of a loop or of OPEN, which has a line in a context only while it is planned.
 * `wrap` transforms the statement first.
 */
export function* runAsCursor(
  env: Environment,
  source: Source,
  wrap?: (statement: Statement) => Statement,
): Task<Result> {
  const options: RunOptions = { isCursor: true, stopsAtFirstRow: wrap ? false : "loop" };
  if (!("command" in source)) {
    return yield* env.query(source, { ...options, statement: wrap?.(env.statementOf(source)) });
  }

  const built = yield* build(env, source), [prepared, other] = built.statements;
  if (!prepared || other) throw new SqlError("42P11", "cannot open multi-query plan as cursor");
  if (!wrap) return yield* runBuilt(env, built, prepared, options);

  // A shared syntax tree may have the literals of another text.
  const query = prepared.source?.query;
  const statement = wrap(query ? { kind: "plannable", query } : prepared.statement!);
  const wrapped = new Prepared(env.backend, statement, prepared.parameters);
  return yield* runBuilt(env, built, wrapped, options);
}

export function notACursor({ command }: Result): SqlError {
  return new SqlError("42P11", `cannot open ${command} query as cursor`);
}

/** The queries of RETURN QUERY, each with its result. A dynamic text may have several. */
export function* returnedQueries(env: Environment, source: Source): Task<[QueryText, Result][]> {
  if (!("command" in source)) return [[source, yield* env.query(source)]];

  const built = yield* build(env, source), results: [QueryText, Result][] = [];
  for (const statement of built.statements) {
    results.push([built.query, yield* runBuilt(env, built, statement)]);
  }
  return results;
}

/** The detail that `plpgsql.print_strict_params` asks for. */
function describeParameters(env: Environment, params: [string, Typed][]): string | undefined {
  const isPrinted = env.options.printsParameters ??
    env.backend.setting("plpgsql.print_strict_params") === "on";
  if (!isPrinted || params.length === 0) return undefined;

  const texts = params.map(([name, [value, type]]) => {
    if (value === null) return `${name} = NULL`;
    return `${name} = '${type.format(value, env.backend).replaceAll("'", "''")}'`;
  });
  return `parameters: ${texts.join(", ")}`;
}

function requireFields({ fields }: Result): readonly t.Field[] {
  if (!fields) throw syntaxError("INTO used with a command that cannot return data");
  return fields;
}

function wrongRowCount(count: number, detail: string | undefined, hint?: string): SqlError {
  if (count === 0) return new SqlError("P0002", "query returned no rows", { detail });
  return new SqlError("P0003", "query returned more than one row", { detail, hint });
}

function* execute(env: Environment, source: Dynamic, { into, strict }: Of<Step, "sql">): Task {
  const built = yield* build(env, source), result = yield* runAll(env, built);
  env.activity.rowCount = result.rowCount;
  if (!into) return;

  const fields = requireFields(result), { rows } = result;
  if (strict && rows.length !== 1) {
    const params = built.params.map((typed, i): [string, Typed] => [`$${i + 1}`, typed]);
    throw wrongRowCount(rows.length, describeParameters(env, params));
  }
  env.assignRow(into, fields, rows[0]);
}

/** Gives the values of a procedure's output parameters to the variables that were its arguments. */
function assignOutputs(env: Environment, { outputs = [], fields, rows }: Result): void {
  outputs.forEach((arg, i) => {
    if (arg?.kind !== "column") return;
    const [name, ...path] = arg.names;
    env.assign({ name: name!, pos: arg.pos, path }, [rows[0]![i]!, fields![i]!.type]);
  });
}

/** Runs an SQL statement, PERFORM or EXECUTE. Returns the new value of FOUND, if it has one. */
export function* runStatement(env: Environment, step: Of<Step, "sql">): Task<boolean | undefined> {
  const { source, into, strict, discard } = step, { backend } = env;
  if ("command" in source) return void (yield* execute(env, source, step));

  const statement = env.statementOf(source);
  checkAllowed(statement, false);
  const needsOneRow = into && !strict && !isChecked(backend, "too_many_rows");
  const result = yield* env.query(source, { stopsAtFirstRow: needsOneRow });
  if (statement.kind === "call" || statement.kind === "do") return void assignOutputs(env, result);

  const { rows, command, count } = result;
  env.activity.rowCount = rowCountOf(statement, result);
  if (result.fields && !into && !discard) {
    const hint = command === "SELECT" ? "To ignore the rows, write PERFORM for SELECT." : undefined;
    throw new SqlError("42601", "query has no destination for result data", { hint });
  }

  if (into) {
    const fields = requireFields(result);
    if (rows.length > 1 || (strict && rows.length === 0)) {
      const mustBeOne = strict || (statement.kind === "plannable" && command !== "SELECT");
      const detail = describeParameters(env, env.variablesUsedBy(source));
      const error = wrongRowCount(
        rows.length,
        detail,
        "Narrow the query to one row, or add LIMIT 1.",
      );
      if (mustBeOne) throw error;
      reportFinding(backend, "too_many_rows", error);
    }
    env.assignRow(into, fields, rows[0]);
  }

  const isCreation = statement.kind === "definition" &&
    statement.definition.kind === "createTableAs";
  return count === undefined || isCreation ? undefined : count > 0;
}

// Statements that are not planned.
import { truncateName } from "../types/text.ts";
import { Buffer } from "node:buffer";
import { namedPrivileges } from "../catalog/acl.ts";
import { buildCall } from "../analyzer/calls.ts";
import { tryCoerce } from "../analyzer/coercion.ts";
import { analyzeExpr } from "../analyzer/expressions.ts";
import { describeCall, resolveProcedure } from "../analyzer/functions.ts";
import { analyzePlannable } from "../analyzer/modifications.ts";
import { Analysis, Scope } from "../analyzer/scope.ts";
import { outputsOf, type Routine } from "../catalog/objects.ts";
import { prepare } from "../executor/prepared.ts";
import { CompiledQuery } from "../executor/query.ts";
import type { Result, ResultField } from "../executor/result.ts";
import type { Expr } from "../plan/expr.ts";
import { SINGLE_ROW } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { compileBlock } from "../plpgsql/program.ts";
import { SqlError } from "../sql_error.ts";
import { displayName, settingNames } from "../state/settings.ts";
import type { Task } from "../state/wait.ts";
import type { Call, Of, Plannable } from "../syntax/ast.ts";
import type { Statement, Utility } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import type { CommandContext } from "./context.ts";
import { copyFrom, copyTo } from "./copy/statements.ts";
import { declareCursor, fetch } from "./cursors.ts";
import { runDefinition } from "./definitions.ts";
import { dropObjects } from "./drop.ts";
import { explain, explainFields, explainPrepared } from "./explain.ts";
import { maintain } from "./maintenance.ts";
import { findPrepared, storePrepared } from "./prepared_statements.ts";
import { inBody } from "./routines/routines.ts";
import {
  changeSettings,
  controlTransaction,
  lockTables,
  refuseInBlock,
  setConstraints,
  warnOutsideBlock,
} from "./transactions.ts";
import { loadLibrary } from "./builtins/libraries.ts";

const MAX_PAYLOAD_BYTES = 7999;

export function notify(backend: CommandContext, channel: string | null, payload: string): void {
  if (!channel) throw new SqlError("22023", "channel name cannot be empty");
  if (truncateName(channel) !== channel) throw new SqlError("22023", "channel name too long");
  if (Buffer.byteLength(payload) > MAX_PAYLOAD_BYTES) {
    throw new SqlError("22023", "payload string too long");
  }
  backend.countWritten([channel, payload]);
  backend.transaction.notifications.push([channel, payload]);
}

function* evaluate(scope: Scope<CommandContext>, exprs: Expr[], params: Row): Task<Row> {
  const [row] = yield* new CompiledQuery(scope, {
    plan: SINGLE_ROW,
    columns: exprs.map((expr) => ({ name: "", expr })),
  }).execute(params);
  return row!;
}

function* bindArguments(
  scope: Scope<CommandContext>,
  { name, args }: Of<Statement, "execute">,
  params: Row,
): Task<Row> {
  const prepared = findPrepared(scope.backend, name);
  const types = prepared.parameterTypes;
  // A statement without parameters ignores any arguments.
  if (types.length === 0) return [];
  if (args.length !== types.length) {
    throw new SqlError("42601", `wrong number of parameters for prepared statement "${name}"`, {
      detail: `It takes ${types.length} parameters, and was given ${args.length}.`,
    });
  }
  const exprs = args.map((arg, i) => {
    const given = analyzeExpr(scope.with({ standalone: "EXECUTE parameter" }), arg);
    const typed = tryCoerce(scope, given, types[i]!, "assignment");
    if (typed) return typed;
    throw new SqlError(
      "42804",
      `parameter $${i + 1} of type ${given.type.sqlName} cannot be coerced to the expected type ${
        types[i]!.sqlName
      }`,
      { position: given.pos, hint: "Cast the expression to the type that is expected." },
    );
  });
  return yield* evaluate(scope, exprs, params);
}

/** A prepared query, and the scope with its parameters. */
function preparedQuery(
  { backend }: Scope<CommandContext>,
  name: string,
): [Scope<CommandContext>, Plannable] {
  const { statement, parameterTypes: types } = findPrepared(backend, name);
  if (statement?.kind !== "plannable") {
    throw new SqlError("42809", "prepared statement is not a query");
  }
  return [new Scope(new Analysis(backend, { types })), statement.query];
}

function* execute(
  scope: Scope<CommandContext>,
  node: Of<Statement, "execute">,
  params: Row,
): Task<Result> {
  const args = yield* bindArguments(scope, node, params);
  const prepared = findPrepared(scope.backend, node.name);
  if (!node.explain) return yield* prepared.execute(args);
  return yield* explainPrepared(scope.backend, prepared, node.explain, args);
}

function* define(
  scope: Scope<CommandContext>,
  statement: Of<Statement, "definition">,
  params: Row,
): Task<Result | undefined> {
  const { definition } = statement;
  if (definition.kind !== "createTableAs" || !definition.execution) {
    return yield* runDefinition(scope, statement, params);
  }
  const [inner, node] = preparedQuery(scope, definition.execution.name);
  if ("table" in node) throw new SqlError("42809", "prepared statement is not a SELECT");
  return yield* runDefinition(inner, {
    ...statement,
    definition: { ...definition, query: { ...definition.query, node } },
  }, yield* bindArguments(scope, definition.execution, params));
}

function procedureCall(
  scope: Scope<CommandContext>,
  node: Call,
): { expr: Expr; routine: Routine; given: Expr[] } {
  const inner = scope.with({ standalone: "CALL argument" });
  const given = node.args.map((arg) => analyzeExpr(inner, arg));
  const resolved = resolveProcedure(scope, node, given);
  const { routine } = resolved.fn;
  if (routine?.kind === "procedure") {
    return { expr: buildCall(scope, node, resolved), routine, given };
  }
  throw new SqlError("42809", `${describeCall(scope, node, resolved.args)} is not a procedure`, {
    position: node.pos,
    hint: "Run it with SELECT.",
  });
}

function* callProcedure(scope: Scope<CommandContext>, node: Call, params: Row): Task<Result> {
  const { expr, routine, given } = procedureCall(scope, node);
  const outputs = outputsOf(routine).map((output) =>
    node.args.find((_, i) =>
      node.argNames?.[i] ? node.argNames[i] === output.name : routine.parameters[i] === output
    )
  );
  // Only PL/pgSQL has a rule for conflicts of names. It assigns the outputs to the arguments.
  const unwritable = outputs.findIndex((arg, at) => {
    if (arg?.kind !== "column") return true;
    // A variable under a cast is no longer a variable.
    const declared = scope.backend.catalog.type(outputsOf(routine)[at]!.type);
    return !t.inCategory(declared, "pseudo") &&
      declared.oid !== given[node.args.indexOf(arg)]!.type.oid;
  });
  if (scope.analysis.parameters.conflict && unwritable >= 0) {
    const { name } = outputsOf(routine)[unwritable]!;
    throw new SqlError(
      "42601",
      `procedure parameter "${name}" is an output parameter but corresponding argument is not writable`,
    );
  }

  const [row] = yield* evaluate(scope, [expr], params);
  if (!(row instanceof t.SqlRow)) return { command: "CALL", rows: [] };
  return { command: "CALL", fields: row.fields, rows: [row.values], outputs };
}

function discard(backend: CommandContext, what: string): void {
  if (what === "all") {
    refuseInBlock(backend, "DISCARD ALL");
    backend.settings.set("session_authorization", undefined, false);
    backend.settings.resetAll();
    backend.prepared.clear();
    backend.cursors.clear();
    backend.transaction.channels = new Set();
    backend.database.locks.release(backend.advisoryLocks.splice(0));
  }
  if (what === "all" || what === "sequences") backend.sequences.discard();
  const schema = backend.names.findSchema("pg_temp");
  if (schema && (what === "all" || what.startsWith("temp"))) {
    dropObjects(backend, [[schema]], "silent");
  }
}

/** The columns of the statement's result, if it has one. It also infers the types of parameters. */
export function describeUtility(
  scope: Scope<CommandContext>,
  statement: Utility,
): readonly ResultField[] | undefined {
  const { backend } = scope;
  if (statement.kind === "explain" || statement.kind === "declare") {
    analyzePlannable(scope, statement.query);
  }
  if (
    statement.kind === "definition" && statement.definition.kind === "createTableAs" &&
    !statement.definition.execution
  ) {
    analyzePlannable(scope, statement.definition.query.node);
  }
  if (
    statement.kind === "definition" &&
    (statement.definition.kind === "changeCatalog" ||
      statement.definition.kind === "insertComments")
  ) {
    analyzePlannable(scope, statement.definition.query);
  }
  switch (statement.kind) {
    case "show":
      return (statement.name === "all"
        ? ["name", "setting", "description"]
        : [displayName(statement.name)]).map((name) => ({ name, type: t.text, typmod: -1 }));
    case "explain":
      return explainFields(statement);
    case "execute":
      if (statement.explain) return explainFields({ options: statement.explain });
      return findPrepared(backend, statement.name).describe();
    case "fetch":
      return statement.move ? undefined : backend.cursors.get(statement.name)?.fields;
    case "call":
      return procedureCall(scope, statement.call).expr.type.fields;
  }
}

/** Returns the result, or just the command tag. */
function* dispatch(
  scope: Scope<CommandContext>,
  statement: Utility,
  params: Row,
): Task<Result | string> {
  const { backend, backend: { transaction } } = scope;
  switch (statement.kind) {
    case "definition":
      return (yield* define(scope, statement, params)) ?? statement.tag;
    case "transaction":
      return yield* controlTransaction(backend, statement.control);
    case "show":
      return {
        command: "SHOW",
        fields: describeUtility(scope, statement),
        rows: statement.name === "all"
          ? settingNames().map((name) => [displayName(name), backend.setting(name), ""])
          : [[backend.setting(statement.name)]],
      };
    case "execute":
      return yield* execute(scope, statement, params);
    case "fetch":
      return yield* fetch(backend, statement);
    case "explain":
      return yield* explain(scope, statement, params);
    case "copyFrom":
      return yield* copyFrom(scope, statement, params[0] as string | undefined);
    case "copyTo":
      return yield* copyTo(scope, statement);
    case "call":
      return yield* callProcedure(scope, statement.call, params);
    case "set":
      if (statement.local) {
        warnOutsideBlock(backend, statement.tag === "SET" ? "SET LOCAL" : statement.tag);
      }
      changeSettings(backend, statement.changes, statement.local);
      return "SET";
    case "setSnapshot":
      transaction.importSnapshot(statement.name);
      return "SET";
    case "reset":
      if (statement.name === undefined) backend.settings.resetAll();
      else changeSettings(backend, [[statement.name, undefined]], false);
      return "RESET";
    case "setConstraints":
      yield* setConstraints(backend, statement);
      return "SET CONSTRAINTS";
    case "lock":
      lockTables(backend, statement);
      return "LOCK TABLE";
    case "discard":
      discard(backend, statement.name);
      return `DISCARD ${statement.name.toUpperCase()}`;
    case "load":
      loadLibrary(backend, statement.name);
      return "LOAD";
    case "listen":
      transaction.channels = new Set(transaction.channels).add(statement.name);
      return "LISTEN";
    case "unlisten":
      transaction.channels = new Set(
        [...transaction.channels].filter((name) => name !== (statement.name ?? name)),
      );
      return "UNLISTEN";
    case "notify":
      notify(backend, statement.name, statement.payload);
      return "NOTIFY";
    case "prepare": {
      const types = statement.types.map((name) => scope.type(name).type);
      const prepared = prepare(
        backend,
        [{
          kind: "plannable",
          query: statement.query,
          source: statement.source ?? statement.sql,
        }],
        statement.sql,
        types,
      );
      prepared.isFromSql = true;
      prepared.lockTables();
      transaction.snapshot();
      storePrepared(backend, statement.name, prepared);
      return "PREPARE";
    }
    case "deallocate":
      if (statement.name === undefined) backend.prepared.clear();
      else if (findPrepared(backend, statement.name)) backend.prepared.delete(statement.name);
      return statement.name === undefined ? "DEALLOCATE ALL" : "DEALLOCATE";
    case "declare":
      yield* declareCursor(scope, statement, params);
      return "DECLARE CURSOR";
    case "close":
      if (statement.name === undefined) backend.cursors.clear();
      else if (backend.cursors.require(statement.name)) backend.cursors.delete(statement.name);
      return statement.name === undefined ? "CLOSE CURSOR ALL" : "CLOSE CURSOR";
    case "do":
      backend.names.rights.require(
        namedPrivileges(backend.catalog, "language", "plpgsql"),
        "usage",
      );
      backend.settings.libraries.add("plpgsql");
      yield* inBody(backend, statement.body, () => compileBlock(backend, statement.body));
      return "DO";
    case "maintain":
      maintain(backend, statement);
      return statement.tag;
  }
}

export function* runUtility(
  scope: Scope<CommandContext>,
  statement: Utility,
  params: Row,
): Task<Result> {
  const result = yield* dispatch(scope, statement, params);
  return typeof result === "string" ? { command: result, rows: [] } : result;
}

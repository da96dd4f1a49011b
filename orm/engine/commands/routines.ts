// CREATE FUNCTION, PROCEDURE and TRIGGER.
import { isPolymorphic } from "../analyzer/overloads.ts";
import { analyzeBoundBody, routineParameters } from "../analyzer/routine_bodies.ts";
import { recordingScope } from "../analyzer/stored.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  inputsOf,
  isRoutine,
  outputsOf,
  type Parameter,
  type Routine,
  type StoredSql,
  type Table,
} from "../catalog/objects.ts";
import { validateSql } from "../executor/routines.ts";
import { aggregateResult } from "../executor/user_aggregates.ts";
import { parseProgram } from "../plpgsql/parser.ts";
import type { Backend } from "../session/backend.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition, ParameterDefinition } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import {
  findObject,
  findTable,
  newPlace,
  placeFor,
  sameInputs,
  saveObject,
} from "./catalog_changes.ts";
import { storeRowCondition } from "./rules.ts";
import { storeDefault } from "./tables.ts";

function invalid(message: string): SqlError {
  return new SqlError("42P13", message);
}

function parameterOf(backend: Backend, node: ParameterDefinition): Parameter {
  const { name, mode } = node;
  const type = backend.names.type(node.type);
  if (mode === "variadic" && !type.element && !type.name.endsWith("array")) {
    throw invalid("VARIADIC parameter must be an array");
  }
  return {
    name,
    mode,
    type: type.oid,
    default: node.default &&
      storeDefault(backend, { name, type: type.oid, typmod: -1 }, node.default),
  };
}

function resultType(
  backend: Backend,
  { procedure, returns }: Of<Definition, "createRoutine">,
  outputs: Parameter[],
): number {
  if (procedure && outputs.some(({ mode }) => mode === "out")) {
    throw unsupported("an OUT parameter of a procedure");
  }
  if (procedure) return (outputs.length > 0 ? t.record : t.voidType).oid;
  const implied = outputs.length > 1 ? t.record.oid : outputs[0]?.type;
  const declared = returns ? backend.names.type(returns).oid : implied;
  if (declared === undefined) throw invalid("function result type must be specified");
  if (implied && implied !== declared) {
    throw invalid(
      `function result type must be ${
        backend.catalog.type(implied).sqlName
      } because of OUT parameters`,
    );
  }
  return declared;
}

function bindBody(backend: Backend, routine: Routine): StoredSql {
  if (routine.language !== "sql") {
    throw invalid("inline SQL function body only valid for language SQL");
  }
  if (inputsOf(routine).some(({ type }) => isPolymorphic(backend.catalog.type(type)))) {
    throw invalid("SQL function with unquoted function body cannot have polymorphic arguments");
  }
  const scope = recordingScope(backend, routine.body, routineParameters(backend, routine));
  analyzeBoundBody(scope, routine);
  return { ...scope.recording, table: routine.name };
}

/** Makes the position of an error in a routine's body refer to the whole statement. */
function inBody<T>(backend: Backend, routine: Routine, work: () => T): T {
  try {
    return work();
  } catch (error) {
    const offset = backend.query.indexOf(routine.body);
    if (error instanceof SqlError) {
      error.fields.position &&= offset < 0 ? undefined : offset + error.fields.position;
    }
    throw error;
  }
}

export function createRoutine(backend: Backend, node: Of<Definition, "createRoutine">): void {
  const { traits, returnsSet } = node;
  if (traits.language === "typescript") {
    backend.names.rights.requireSuperuser("create a TypeScript function");
    if (node.returns?.name === "trigger") throw unsupported("a trigger function in TypeScript");
  } else if (!traits.aggregate && traits.language !== "sql" && traits.language !== "plpgsql") {
    throw unsupported(`language "${traits.language}"`);
  }
  const parameters = node.parameters.map((parameter) => parameterOf(backend, parameter));
  if (inputsOf({ parameters }).some((input, i, all) => !input.default && all[i - 1]?.default)) {
    throw invalid("input parameters after one with a default value must also have defaults");
  }
  const routine: Routine = {
    kind: node.procedure ? "procedure" : "function",
    ...placeFor(backend, node.name),
    ...traits,
    parameters,
    returnsSet,
    returns: traits.aggregate
      ? aggregateResult(
        backend,
        traits.aggregate,
        parameters.map(({ type }) => backend.catalog.type(type)),
      ).oid
      : resultType(backend, node, outputsOf({ parameters })),
  };
  const old = node.replace &&
    backend.catalog.named(routine.name).filter(isRoutine).find((other) =>
      other.schema === routine.schema && sameInputs(other, routine)
    );
  if (old) backend.names.rights.requireOwner(old);
  for (const [name, value] of traits.settings) backend.settings.amend({}, { name, value });
  const shape = (one: Routine) =>
    [one.kind, one.returns, one.returnsSet, outputsOf(one).map(({ type }) => type)].join();
  if (old && shape(old) !== shape(routine)) {
    throw invalid("cannot change return type of existing function");
  }
  routine.boundBody = traits.standardBody &&
    inBody(backend, routine, () => bindBody(backend, routine));
  const saved = saveObject(backend, old ? { ...old, ...routine, oid: old.oid } : routine);
  if (
    !traits.aggregate && traits.language !== "typescript" &&
    backend.setting("check_function_bodies") === "on"
  ) {
    inBody(
      backend,
      saved,
      () => saved.language === "sql" ? validateSql(backend, saved) : parseProgram(saved.body),
    );
  }
}

function storeWhen(
  backend: Backend,
  table: Table,
  { when, traits: { events, forEachRow } }: Of<Definition, "createTrigger">,
): StoredSql | undefined {
  if (!when) return undefined;

  const rows = ["old", "new"].filter((name) =>
    forEachRow && !events.includes(name === "old" ? "insert" : "delete")
  );
  return storeRowCondition(backend, table, rows, when, "trigger WHEN condition");
}

export function createTrigger(backend: Backend, node: Of<Definition, "createTrigger">): void {
  const { name, traits } = node;
  const table = findTable(backend, node.table, "table", "view");
  if (table.kind === "view" || traits.timing === "instead of") {
    throw unsupported("a trigger on a view");
  }
  if (traits.forEachRow && traits.events.includes("truncate")) {
    throw unsupported("TRUNCATE FOR EACH ROW");
  }
  backend.names.rights.require(table, "trigger");
  backend.transaction.lockTable(table, "share row exclusive");
  const routine = findObject(backend, {
    kind: "function",
    name: node.routine,
    args: [],
  }) as Routine;
  backend.names.rights.require(routine, "execute");
  if (routine.returns !== t.trigger.oid) {
    throw new SqlError("42P17", `function ${routine.name} must return type trigger`);
  }
  const old = node.replace &&
    backend.catalog.children(table.oid, "trigger").find((other) => other.name === name);
  saveObject(backend, {
    ...old || newPlace(backend, name, 0, table.oid),
    kind: "trigger",
    ...traits,
    routine: routine.oid,
    enabled: true,
    columns: node.columns.map((column) => columnIndex(table, column)),
    when: storeWhen(backend, table, node),
  });
}

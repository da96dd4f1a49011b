// Calls of user-defined functions and procedures.
import { assignValue, constrain, findConversion, isRow } from "../analyzer/coercion.ts";
import { isPolymorphic } from "../analyzer/overloads.ts";
import { bodyStatements, routineParameters } from "../analyzer/routine_bodies.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { inputsOf, outputsOf, type Routine } from "../catalog/objects.ts";
import type { CallSite, SqlFunction } from "../functions/mod.ts";
import type { Row } from "../plan/rows.ts";
import { placeWithin, SqlError } from "../sql_error.ts";
import { inFrame } from "../state/frames.ts";
import { sessionOf } from "../state/running_session.ts";
import { pausing, type Task } from "../state/wait.ts";
import { inputCollation, withImplicitCollation } from "../types/collation.ts";
import * as t from "../types/mod.ts";
import { Basis, compiledOnce, idOf } from "./basis.ts";
import type { ExecutorContext, RoutineBody } from "./context.ts";
import { compileHostFunction } from "./host_functions.ts";
import { compileNative, isNative } from "./native_routines.ts";
import { Prepared } from "./prepared.ts";
import type { Result } from "./result.ts";
import { bindAggregate } from "./user_aggregates.ts";

/** The memory that the syntax tree of a body takes. Its plans are counted as they are made. */
export const BODY_BYTES_PER_CHARACTER = 20;

function isWholeResult(fields: readonly t.Field[], result: t.Type): boolean {
  return !isRow(result) || (fields.length === 1 && isRow(fields[0]!.type));
}

/** Checks that the rows of a query can be returned as values of `result`. */
function checkResult(
  backend: ExecutorContext,
  fields: readonly t.Field[] | undefined,
  result: t.Type,
): void {
  // Any row is a record. Its fields are checked when it is returned.
  if (fields?.length === 1 && isRow(fields[0]!.type) && result.oid === t.record.oid) return;

  const wanted = fields &&
    (isWholeResult(fields, result) ? [{ type: result }] : result.fields ?? fields);
  if (
    wanted?.length === fields?.length &&
    wanted?.every(({ type }, i) => findConversion(backend, fields![i]!.type, type, "assignment"))
  ) return;
  throw new SqlError(
    "42P13",
    `return type mismatch in function declared to return ${result.sqlName}`,
    {
      detail: !fields
        ? "End the function with a SELECT, or with a change that has RETURNING."
        : isRow(result)
        ? undefined
        : fields.length === 1
        ? `Its body returns ${fields[0]!.type.sqlName}.`
        : "Its last statement has to give a single column.",
    },
  );
}

/** Turns a row of a query into a value of a routine's result type. */
export function resultValue(
  backend: ExecutorContext,
  fields: readonly t.Field[],
  row: Row,
  type: t.Type,
): t.Value {
  const isWhole = isWholeResult(fields, type);
  const value = isWhole ? row[0]! : new t.SqlRow(fields, row);
  if (!(value instanceof t.SqlRow) || !isRow(type)) {
    return assignValue(backend, value, fields[0]!.type, { type, typmod: -1 });
  }
  if (type.base) return constrain(backend, type, resultValue(backend, fields, row, type.base));
  if (!type.fields || type.fields === value.fields) return value;
  if (type.fields.length !== value.fields.length) {
    throw new SqlError("42804", "structure of query does not match function result type");
  }
  return new t.SqlRow(
    type.fields,
    type.fields.map((field, i) =>
      assignValue(backend, value.values[i]!, value.fields[i]!.type, field)
    ),
  );
}

/**
 * Whether PostgreSQL would put the body in the place of the call, as far as its syntax tells. Such
 * a function has no line in a context.
 */
function isInlined(routine: Routine, statements: readonly Prepared[]): boolean {
  const { statement } = statements.length === 1 ? statements[0]! : {};
  if (statement?.kind !== "plannable" || "table" in statement.query) return false;
  if (routine.kind !== "function" || routine.securityDefiner || routine.settings[0]) return false;
  if (routine.returnsSet) return routine.volatility !== "volatile" && !routine.strict;

  const { query } = statement;
  return query.kind === "select" && query.from.length === 0 && !query.where &&
    routine.returns !== t.record.oid && !/\(\s*select\b/i.test(routine.body);
}

function checkCall(call: Prepared): void {
  if (!call.describe()) return;
  const message = "calling procedures with output arguments is not supported in SQL functions";
  throw new SqlError("0A000", message);
}

/** Runs a statement of the function whose text is `body`. */
function runSql(
  prepared: Prepared,
  args: Row,
  body: string,
  needsOneRow: boolean | "resumable",
): Task<Result> {
  const { statement } = prepared;
  if (statement?.kind === "transaction") {
    const { control } = statement;
    const tag = control.kind === "begin"
      ? control.tag
      : control.kind.replace("rollbackTo", "rollback");
    throw new SqlError("0A000", `${tag.toUpperCase()} is not allowed in an SQL function`);
  }
  if (statement?.kind === "call") checkCall(prepared);
  return prepared.runNested(args, body, needsOneRow);
}

function sqlStatements(
  backend: ExecutorContext,
  routine: Routine,
  inputs: readonly t.Field[],
): Prepared[] {
  const parameters = routineParameters(backend, routine, inputs);
  return bodyStatements(backend, routine).map((statement) =>
    new Prepared(backend, statement, parameters)
  );
}

function compileSql(
  backend: ExecutorContext,
  routine: Routine,
  inputs: readonly t.Field[],
  result: t.Type,
): RoutineBody {
  const name = `SQL function "${routine.name}"`;
  let statements: Prepared[] = [];
  try {
    statements = sqlStatements(backend, routine, inputs);
    for (const statement of statements) statement.keeper = Basis.current;
    if (result !== t.voidType) checkResult(backend, statements.at(-1)?.plan(), result);
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    const phase = isInlined(routine, statements) ? "inlining" : "startup";
    const place = phase === "startup" && backend.version >= 18 && statements.length > 0
      ? `statement ${statements.length}`
      : `during ${phase}`;
    error.fields.where ??= `${name} ${place}`;
    placeWithin(error, routine.body);
    throw error;
  }

  const hasFrame = !isInlined(routine, statements);
  const isScalar = !routine.returnsSet && result !== t.voidType;
  let plannedMicros: number | undefined;
  return function* (args, rest) {
    if (plannedMicros !== backend.transactionMicros) {
      plannedMicros = backend.transactionMicros;
      for (const statement of statements) statement.forgetClock();
    }

    let last!: Result;
    for (let i = 0; i < statements.length; i++) {
      const needsOneRow = i === statements.length - 1 &&
        (rest && result !== t.voidType ? "resumable" : isScalar);
      const task = runSql(statements[i]!, args, routine.body, needsOneRow);
      last = yield* hasFrame
        ? inFrame(sessionOf(backend), () => `${name} statement ${i + 1}`, task)
        : task;
    }

    if (result === t.voidType) {
      if (routine.returnsSet) return [];
      return [last?.fields?.[0]?.type === t.voidType ? last.rows[0]?.[0] ?? null : null];
    }

    const valueOf = (row: Row) => resultValue(backend, last.fields!, row, result);
    const { more } = last;
    if (rest && more) {
      const frame = () => `${name} statement ${statements.length}`;
      const step = () => inFrame(sessionOf(backend), frame, more.fetch(1));
      rest.close = () => more.close();
      rest.fetch = function* () {
        return (yield* backend.inRoutine(routine, step)).map(valueOf);
      };
    }
    return last.rows.map(valueOf);
  };
}

/** `key` is the same for the calls that can share a body, which is compiled when one first runs. */
export function compileRoutine(
  backend: ExecutorContext,
  routine: Routine,
  inputs: readonly t.Field[],
  result: t.Type,
  key: string,
): RoutineBody {
  const compile = (shared: ExecutorContext) => {
    Basis.current?.grow(routine.body.length * BODY_BYTES_PER_CHARACTER);
    if (routine.language === "sql") return compileSql(shared, routine, inputs, result);
    if (isNative(routine)) return compileNative(shared, routine, inputs, result);
    return routine.language === "typescript"
      ? compileHostFunction(shared, routine, inputs, result)
      : shared.compileProgram(routine, inputs, result);
  };
  return (args, rest) =>
    backend.inRoutine(routine, () => compiledOnce(backend, key, compile)(args, rest));
}

function inputFields(routine: Routine, types: readonly t.Type[]): t.Field[] {
  const inputs = inputsOf(routine);
  return types.map((type, i) => ({ name: inputs[i]?.name ?? "", type, typmod: -1 }));
}

/** Analyzes the body of a new SQL function, as far as its types are known. */
export function validateSql(backend: ExecutorContext, routine: Routine): void {
  const types = inputsOf(routine).map(({ type }) => backend.catalog.type(type));
  const result = backend.catalog.type(routine.returns);
  const leave = backend.settings.enter({ ...routine, securityDefiner: false });
  try {
    const statements = sqlStatements(backend, routine, inputFields(routine, types));
    if (types.some(isPolymorphic)) return;

    for (const one of statements) {
      if (one.statement?.kind === "plannable") one.describe();
      if (one.statement?.kind === "call") checkCall(one);
    }
    if (result !== t.voidType) checkResult(backend, statements.at(-1)?.describe(), result);
  } finally {
    leave();
  }
}

function bindRoutine(routine: Routine, { args, result, context }: CallSite): RoutineBody {
  const backend = context as ExecutorContext;
  if (result === t.trigger || result === t.eventTrigger) {
    throw new SqlError("0A000", "trigger functions can only be called as triggers");
  }
  const inputs = inputsOf(routine);
  // The arguments for VARIADIC "any" have several types, and so are not made an array.
  const rest = inputs.findIndex(({ mode, type }) => mode === "variadic" && type !== t.any.oid);
  const declared = rest < 0 ? args : [
    ...args.slice(0, rest),
    args[rest] ? t.arrayOf(args[rest]) : backend.catalog.type(inputs[rest]!.type),
  ];
  // All strings in the body have the collation of the call, unless it was analyzed when it was defined.
  const collation = inputCollation(args);
  const types = declared.map((type) =>
    routine.boundBody && type.collation
      ? backend.catalog.type(type.oid)
      : withImplicitCollation(type, routine.boundBody ? undefined : collation)
  );
  const versions = [...types, result, ...result.fields?.map(({ type }) => type) ?? []].map((type) =>
    idOf(backend.catalog.findType(type.oid) ?? type)
  );
  const key = `routine ${idOf(routine)} ${types.map((type) => type.collation?.name)} ${versions}`;
  const body = compileRoutine(backend, routine, inputFields(routine, types), result, key);
  return rest < 0
    ? body
    : (values, remaining) =>
      body([...values.slice(0, rest), new t.SqlArray(values.slice(rest))], remaining);
}

/** A routine as overload resolution sees it. */
export function routineFunction(
  catalog: Catalog,
  routine: Routine,
): SqlFunction & { routine: Routine } {
  const inputs = inputsOf(routine);
  const outputs = outputsOf(routine);
  const elementOf = (type: t.Type) =>
    type === t.anyarray ? t.anyelement : type.element ?? t.anycompatible;
  const signature = {
    routine,
    name: routine.name,
    strict: routine.strict,
    result: catalog.type(routine.returns),
    args: inputs.map(({ type, mode }) =>
      mode === "variadic" && type !== t.any.oid ? elementOf(catalog.type(type)) : catalog.type(type)
    ),
    argNames: inputs.map(({ name }) => name),
    variadic: inputs.at(-1)?.mode === "variadic",
    defaults: inputs.flatMap((input) => input.default?.sql ?? []),
    ...(outputs.length > 0 &&
      {
        columns: outputs.map(({ name, type }, i) =>
          catalog.field({ name: name || `column${i + 1}`, type, typmod: -1 })
        ),
      }),
    ...(routine.volatility !== "immutable" && { volatility: routine.volatility }),
  };
  const { aggregate } = routine;
  if (aggregate) {
    return {
      ...signature,
      kind: "aggregate",
      ...aggregate.directArgs !== undefined && { directArgs: aggregate.directArgs },
      bind: (site) => bindAggregate(routine, site),
    };
  }
  const binder = <T>(pick: (values: t.Value[]) => T) => (site: CallSite) => {
    const body = bindRoutine(routine, site);
    const run = pausing(site.context as ExecutorContext, function* (...args) {
      return pick(yield* body(args));
    });
    const isStepwise = routine.returnsSet && routine.language === "sql" &&
      routine.volatility === "volatile";
    return isStepwise ? Object.assign(run, { stepwise: body }) : run;
  };
  return routine.returnsSet
    ? { ...signature, kind: "set", bind: binder((values) => values) }
    : { ...signature, kind: "scalar", bind: binder((values) => values[0] ?? null) };
}

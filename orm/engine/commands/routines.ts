// CREATE FUNCTION, PROCEDURE and AGGREGATE.
import { isCompatiblePlaceholder, isPolymorphic, rangePlaceholder } from "../analyzer/overloads.ts";
import { analyzeBoundBody, routineParameters } from "../analyzer/routine_bodies.ts";
import { recordingScope } from "../analyzer/stored.ts";
import { namedPrivileges } from "../catalog/acl.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { describePart } from "../catalog/dependencies.ts";
import {
  type Address,
  type CatalogObject,
  inputsOf,
  isRoutine,
  isType,
  outputsOf,
  type Parameter,
  type Routine,
  type StoredAggregate,
  type StoredSql,
} from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { isNative, nativeFunction } from "../executor/native_routines.ts";
import { validateSql } from "../executor/routines.ts";
import { aggregateResult } from "../executor/user_aggregates.ts";
import { validateProgram } from "../plpgsql/program.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { AggregateParts } from "../syntax/aggregates.ts";
import type { Name, Of } from "../syntax/ast.ts";
import type { Alteration, Definition, ParameterDefinition } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { placeFor, sameInputs, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { storeDefault } from "./tables.ts";

function invalid(message: string): SqlError {
  return new SqlError("42P13", message);
}

function parameterOf(backend: CommandContext, node: ParameterDefinition): Parameter {
  const { name, mode } = node;
  const type = backend.names.type(node.type);
  if (mode === "variadic" && !type.element && !type.name.endsWith("array")) {
    throw invalid("VARIADIC parameter must be an array");
  }
  if (node.default && mode === "out") {
    throw invalid("only input parameters can have default values");
  }
  return {
    name,
    mode,
    type: type.oid,
    default: node.default &&
      storeDefault(backend, { name, type: type.oid, typmod: -1 }, node.default),
  };
}

function checkParameters(parameters: Parameter[]): void {
  const inputs = inputsOf({ parameters });
  if (inputs.some((input, i) => !input.default && inputs[i - 1]?.default)) {
    throw invalid("input parameters after one with a default value must also have defaults");
  }
  if (inputs.slice(0, -1).some(({ mode }) => mode === "variadic")) {
    throw invalid("VARIADIC parameter must be the last input parameter");
  }
  for (const side of [inputs, outputsOf({ parameters })]) {
    const twin = side.find(({ name }, i) => name && side.findIndex((one) => one.name === name) < i);
    if (twin) throw invalid(`parameter name "${twin.name}" used more than once`);
  }
}

function checkReplacement({ names }: CatalogContext, old: Routine, routine: Routine): void {
  names.rights.requireOwner(old);
  const shape = (one: Routine) =>
    [
      one.kind,
      !one.aggregate,
      one.returns,
      one.returnsSet,
      outputsOf(one).map(({ name, type }, _, all) => all.length > 1 ? name + type : "").join(""),
    ].join();
  const inputs = inputsOf(routine);
  const renamed = inputsOf(old).find(({ name }, i) => name && name !== inputs[i]!.name);
  const problem = shape(old) !== shape(routine)
    ? "change return type of existing function"
    : renamed
    ? `change name of input parameter "${renamed.name}"`
    : inputsOf(old).some((one, i) => one.default && !inputs[i]!.default) &&
      "remove parameter defaults from existing function";
  if (problem) {
    throw new SqlError("42P13", `cannot ${problem}`, {
      hint: `Run DROP ${describePart(names, [old.oid]).replace(/\w+/, old.kind.toUpperCase())}, ` +
        "and then create it anew.",
    });
  }
}

function resultType(
  backend: CatalogContext,
  { procedure, returns }: Of<Definition, "createRoutine">,
  outputs: Parameter[],
): number {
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

function bindBody(backend: CommandContext, routine: Routine): StoredSql {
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
function inBody<T>(backend: CommandContext, routine: Routine, work: () => T): T {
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

export function withRoutineClauses(
  backend: CommandContext,
  routine: Routine,
  { traits, settings = [] }: Of<Definition, "createRoutine"> | Of<Alteration, "routine">,
): Routine {
  if (traits.leakproof && !backend.names.rights.role.superuser) {
    throw insufficientPrivilege("only superuser can define a leakproof function");
  }
  if (
    routine.kind === "procedure" &&
    (traits.strict || traits.cost || traits.parallel || traits.leakproof ||
      (traits.volatility ?? "volatile") !== "volatile")
  ) throw invalid("invalid attribute in procedure definition");
  if (traits.rows && !routine.returnsSet) {
    throw new SqlError("22023", "ROWS is not applicable when function does not return a set");
  }
  const amended = settings.reduce(
    (old, clause) => backend.settings.amend(old, clause),
    Object.fromEntries(routine.settings),
  );
  return {
    ...routine,
    ...traits,
    ...routine.aggregate && { aggregate: routine.aggregate },
    settings: Object.entries(amended),
  };
}

/** Gives the names in an aggregate their schemas, so that they mean the same on any search path. */
function qualifyParts({ names, catalog }: CatalogContext, parts: AggregateParts): StoredAggregate {
  const uses: Address[] = [];
  const qualify = <T extends Name>(name: T): T => {
    const [object, overload] = names.lookUp<CatalogObject>(
      name,
      "array" in name ? isType : isRoutine,
    );
    if (object && !overload) uses.push([object.oid]);
    return object ? { ...name, schema: catalog.get(object.schema).name } : name;
  };
  return {
    ...parts,
    uses,
    state: qualify(parts.state),
    transition: qualify(parts.transition),
    final: parts.final && qualify(parts.final),
    movingState: parts.movingState && qualify(parts.movingState),
    functions: Object.fromEntries(
      Object.entries(parts.functions ?? {}).map(([role, name]) => [role, qualify(name)]),
    ),
  };
}

/** Several range types may share a subtype, so only a range determines a range. */
function checkRangeResults({ catalog }: CommandContext, routine: Routine): void {
  const ranges = (oids: number[]) => oids.map((oid) => catalog.type(oid)).filter(rangePlaceholder);
  const given = ranges(inputsOf(routine).map(({ type }) => type)).map(isCompatiblePlaceholder);
  const open = ranges([routine.returns, ...routine.parameters.map(({ type }) => type)])
    .find((type) => !given.includes(isCompatiblePlaceholder(type)));
  if (!open) return;
  const prefix = isCompatiblePlaceholder(open) ? "anycompatible" : "any";
  throw new SqlError("42P13", "cannot determine result data type", {
    detail: `To return ${open.name}, take an argument of type ${prefix}range or ` +
      `${prefix}multirange.`,
  });
}

export function createRoutine(
  backend: CommandContext,
  node: Of<Definition, "createRoutine">,
): void {
  const { traits, returnsSet } = node;
  if (traits.language === "typescript") {
    backend.names.rights.requireSuperuser("create a TypeScript function");
    if (node.returns?.name.endsWith("trigger")) {
      throw unsupported("a trigger function in TypeScript");
    }
  } else if (!traits.aggregate && isNative(traits)) {
    if (!backend.names.rights.role.superuser) {
      throw insufficientPrivilege(`permission denied for language ${traits.language}`);
    }
  } else if (!traits.aggregate && traits.language !== "sql" && traits.language !== "plpgsql") {
    throw unsupported(`language "${traits.language}"`);
  } else if (!traits.aggregate) {
    backend.names.rights.require(
      namedPrivileges(backend.catalog, "language", traits.language),
      "usage",
    );
  }
  const parameters = node.parameters.map((parameter) => parameterOf(backend, parameter));
  checkParameters(parameters);
  const routine = withRoutineClauses(backend, {
    kind: node.procedure ? "procedure" : "function",
    ...placeFor(backend, node.name),
    ...traits,
    parameters,
    ...traits.aggregate && { aggregate: qualifyParts(backend, traits.aggregate) },
    returnsSet,
    returns: traits.aggregate
      ? aggregateResult(
        backend,
        traits.aggregate,
        parameters.map(({ type }) => backend.catalog.type(type)),
      ).oid
      : resultType(backend, node, outputsOf({ parameters })),
  }, node);
  const old = node.replace &&
    backend.catalog.named(routine.name).filter(isRoutine).find((other) =>
      other.schema === routine.schema && sameInputs(other, routine)
    );
  if (old) checkReplacement(backend, old, routine);
  if (routine.returns === t.eventTrigger.oid && (routine.language === "sql" || parameters[0])) {
    throw invalid(
      parameters[0]
        ? "event trigger functions cannot have declared arguments"
        : "SQL functions cannot return type event_trigger",
    );
  }
  checkRangeResults(backend, routine);
  const isGeneric = (oid: number) => isPolymorphic(backend.catalog.type(oid));
  if (
    [routine.returns, ...parameters.map(({ type }) => type)].some(isGeneric) &&
    !inputsOf(routine).some(({ type }) => isGeneric(type))
  ) throw invalid("cannot determine result data type");
  routine.boundBody = traits.standardBody &&
    inBody(backend, routine, () => bindBody(backend, routine));
  const saved = saveObject(
    backend,
    old
      ? { ...routine, oid: old.oid, owner: old.owner, acl: old.acl, comment: old.comment }
      : routine,
  );
  if (!traits.aggregate && isNative(traits)) nativeFunction(saved);
  else if (
    !traits.aggregate && traits.language !== "typescript" &&
    backend.setting("check_function_bodies") === "on"
  ) {
    inBody(
      backend,
      saved,
      () =>
        saved.language === "sql"
          ? validateSql(backend, saved)
          : validateProgram(saved, backend.version),
    );
  }
}

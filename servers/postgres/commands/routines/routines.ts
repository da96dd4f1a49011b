// CREATE FUNCTION, PROCEDURE and AGGREGATE.
import {
  isCompatiblePlaceholder,
  isPolymorphic,
  rangePlaceholder,
} from "../../analyzer/overloads.ts";
import { analyzeBoundBody, routineParameters } from "../../analyzer/routine_bodies.ts";
import { recordingScope } from "../../analyzer/stored.ts";
import { namedPrivileges } from "../../catalog/acl.ts";
import type { CatalogContext } from "../../catalog/context.ts";
import { describePart } from "../../catalog/dependencies.ts";
import {
  inputsOf,
  isRoutine,
  outputsOf,
  type Parameter,
  type Routine,
  type StoredSql,
} from "../../catalog/objects.ts";
import { insufficientPrivilege } from "../../catalog/rights.ts";
import {
  isNative,
  nativeFunction,
  typeFunction,
  withSymbol,
} from "../../executor/native_routines.ts";
import { validateSql } from "../../executor/routines.ts";
import { isPseudoType } from "../../plpgsql/checks.ts";
import { validateProgram } from "../../plpgsql/program.ts";
import { placeWithin, SqlError, unsupported } from "../../sql_error.ts";
import { nameText, type Of, type TypeName } from "../../syntax/ast.ts";
import type { Alteration, Definition, ParameterDefinition } from "../../syntax/statement_ast.ts";
import * as t from "../../types/mod.ts";
import { defineAggregate } from "./aggregates.ts";
import {
  isCreatingBundled,
  placeFor,
  requireTypeUsage,
  sameInputs,
  saveObject,
} from "../catalog_changes.ts";
import type { CommandContext } from "../context.ts";
import { storeDefault } from "../tables.ts";
import { checkBuiltinSignature } from "../builtins/clashes.ts";

const MAX_PARAMETERS = 100;
/** The languages that PostgreSQL comes with, besides those that the engine has. */
const MISSING_LANGUAGES = /^pl(?:perl|python3|tcl)u?$/;

function invalid(message: string): SqlError {
  return new SqlError("42P13", message);
}

/**
 * Only the functions that read and write a base type can be declared with its shell, or with
 * `internal`.
 */
function declaredType(
  backend: CommandContext,
  name: TypeName,
  { language }: Pick<Routine, "language">,
  role: "argument" | "return",
): t.Type {
  const { names, catalog } = backend;
  if (language !== "internal") return names.type(name);
  const type = names.findType(name);
  const owner = type && catalog.find(type.oid);
  if (owner?.kind !== "enum" || !owner.isShell || name.array) return names.type(name, true);

  backend.notice("NOTICE", "42809", `${role} type ${nameText(name)} is only a shell`);
  return type!;
}

/** PostgreSQL does not quote the name of a missing type here. */
function parameterType(
  backend: CommandContext,
  name: TypeName,
  traits: Pick<Routine, "language">,
): t.Type {
  try {
    return declaredType(backend, name, traits, "argument");
  } catch (error) {
    const isMissing = error instanceof SqlError && error.code === "42704" &&
      !backend.names.findType(name);
    if (!isMissing) throw error;
    throw new SqlError("42704", `type ${nameText(name)}${name.array ? "[]" : ""} does not exist`);
  }
}

function parameterOf(
  backend: CommandContext,
  node: ParameterDefinition,
  traits: Pick<Routine, "language">,
): Parameter {
  const { name, mode } = node;
  const type = parameterType(backend, node.type, traits);
  if (mode === "variadic" && !type.element && !type.name.endsWith("array") && type !== t.any) {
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
      storeDefault(backend, { name, type: type.oid, typmod: -1 }, node.default, true),
  };
}

function checkDistinctNames(parameters: Parameter[]): void {
  const twin = parameters.find(({ name }, i) =>
    name && parameters.findIndex((one) => one.name === name) < i
  );
  if (twin) throw invalid(`parameter name "${twin.name}" used more than once`);
}

function checkParameters(parameters: Parameter[], isProcedure: boolean): void {
  const inputs = inputsOf({ parameters }), outputs = outputsOf({ parameters });
  if (inputs.length > MAX_PARAMETERS) {
    throw new SqlError("54023", `functions cannot have more than ${MAX_PARAMETERS} arguments`);
  }
  if (inputs.some((input, i) => !input.default && inputs[i - 1]?.default)) {
    throw invalid("input parameters after one with a default value must also have defaults");
  }
  if (inputs.slice(0, -1).some(({ mode }) => mode === "variadic")) {
    throw invalid("VARIADIC parameter must be the last input parameter");
  }
  if (outputs.at(-1)?.mode === "table" && outputs[0]!.mode !== "table") {
    throw new SqlError("42601", "OUT and INOUT arguments aren't allowed in TABLE functions");
  }
  checkDistinctNames(inputs);
  checkDistinctNames(outputs);
  if (!isProcedure) return;

  // CALL has arguments for the OUT parameters too.
  const before = parameters.slice(0, parameters.findLastIndex(({ mode }) => mode === "out") + 1);
  if (before.some(({ mode }) => mode === "variadic")) {
    throw invalid("VARIADIC parameter must be the last parameter");
  }
  if (before.some((parameter) => parameter.default)) {
    throw invalid("procedure OUT parameters cannot appear after one with a default value");
  }
}

/** The facts that a routine's callers rely on, each with the words for breaking it. */
function contractOf(routine: Routine): Map<string, string> {
  const contract = new Map<string, string>();
  inputsOf(routine).forEach((input, at) => {
    if (input.default) {
      contract.set(`optional ${at}`, "remove parameter defaults from existing function");
    }
    if (input.name) {
      contract.set(`name ${at} ${input.name}`, `change name of input parameter "${input.name}"`);
    }
  });

  const outputs = outputsOf(routine).map(({ name, type }) => [name, type]);
  if (routine.kind === "procedure") {
    contract.set(
      `outputs ${outputs.length > 0}`,
      "change whether a procedure has output parameters",
    );
  }
  const result = [routine.returns, Boolean(routine.returnsSet), outputs.length > 1 && outputs];
  return contract.set(JSON.stringify(result), "change return type of existing function");
}

function kindText({ kind, aggregate }: Routine): string {
  if (!aggregate) return `a ${kind}`;
  return aggregate.directArgs === undefined
    ? "an aggregate function"
    : `an aggregate with ${aggregate.directArgs} of its arguments before ORDER BY`;
}

/** A replacement may add to the contract, but takes nothing from it. */
function checkReplacement({ names }: CatalogContext, old: Routine, routine: Routine): void {
  const kept = contractOf(routine);
  const [breach] = [...contractOf(old)].flatMap(([fact, words]) => kept.has(fact) ? [] : words);
  const isSameKind = kindText(old) === kindText(routine);
  if (isSameKind && !breach) return names.rights.requireOwner(old);

  const subject = describePart(names, [old.oid]).replace(
    /\w+/,
    old.aggregate ? "AGGREGATE" : old.kind.toUpperCase(),
  );
  throw isSameKind
    ? new SqlError("42P13", `cannot ${breach}`, {
      hint: `Run DROP ${subject}, and then create it anew.`,
    })
    : new SqlError("42809", "cannot change routine kind", {
      detail: `"${old.name}" is ${kindText(old)}.`,
    });
}

function resultType(
  backend: CommandContext,
  { procedure, returns, traits }: Of<Definition, "createRoutine">,
  outputs: Parameter[],
): number {
  if (procedure) return (outputs.length > 0 ? t.record : t.voidType).oid;
  const implied = outputs.length > 1 ? t.record.oid : outputs[0]?.type;
  const declared = returns ? declaredType(backend, returns, traits, "return").oid : implied;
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

/**
 * Makes the position of an error in a routine's body refer to the whole statement, if that has the
 * body.
 */
export function inBody<T>(backend: CommandContext, body: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof SqlError) || !error.fields.position) throw error;
    const offset = backend.routine ? -1 : backend.query.indexOf(body);
    if (offset < 0) placeWithin(error, body);
    else error.fields.position += offset;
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
    (old, clause) => backend.settings.amendForRoutine(old, clause),
    Object.fromEntries(routine.settings),
  );
  return {
    ...routine,
    ...traits,
    ...routine.aggregate && { aggregate: routine.aggregate },
    settings: Object.entries(amended),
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

/**
 * The arguments must determine a polymorphic result, and each family of types is apart from the
 * other.
 */
function checkResultTypes({ catalog }: CommandContext, routine: Routine): void {
  const inputs = inputsOf(routine).map(({ type }) => catalog.type(type));
  const results = [routine.returns, ...outputsOf(routine).map(({ type }) => type)]
    .map((oid) => catalog.type(oid));

  const families = inputs.filter(isPolymorphic).map(isCompatiblePlaceholder);
  if (
    results.filter(isPolymorphic).some((type) => !families.includes(isCompatiblePlaceholder(type)))
  ) {
    throw new SqlError("42P13", "cannot determine result data type", {
      detail: "A polymorphic result needs an argument of the same family of types.",
    });
  }

  const isInternal = ({ sqlName }: t.Type) => sqlName === "internal";
  if (results.some(isInternal) && !inputs.some(isInternal)) {
    throw new SqlError("42P13", 'unsafe use of pseudo-type "internal"', {
      detail: "To return internal, take an argument of that type.",
    });
  }
}

/** Each language takes and returns only some pseudo-types. */
function checkPseudoTypes({ catalog }: CommandContext, routine: Routine): void {
  const isSql = routine.language === "sql", result = catalog.type(routine.returns);
  const isTrigger = result === t.trigger || result === t.eventTrigger;
  const isRefused = (type: t.Type) => isPseudoType(type) && !isPolymorphic(type);
  const refusal = (problem: string) =>
    isSql
      ? invalid(`SQL functions cannot ${problem}`)
      : new SqlError("0A000", `PL/pgSQL functions cannot ${problem}`);

  const mayReturn = result === t.record || result === t.voidType || (isTrigger && !isSql);
  if (isRefused(result) && !mayReturn) throw refusal(`return type ${result.sqlName}`);

  for (const parameter of isSql ? inputsOf(routine) : routine.parameters) {
    const type = catalog.type(parameter.type);
    if (!isRefused(type) || (type === t.record && !isSql)) continue;
    throw refusal(`${isSql ? "have arguments of" : "accept"} type ${type.sqlName}`);
  }
  if (isTrigger && routine.parameters.length > 0) {
    const kind = result === t.trigger ? "trigger" : "event trigger";
    throw new SqlError("42P13", `${kind} functions cannot have declared arguments`, {
      hint: result === t.trigger ? "Read the trigger's arguments from TG_ARGV." : undefined,
    });
  }
}

function validateBody(backend: CommandContext, routine: Routine): void {
  checkPseudoTypes(backend, routine);
  if (routine.language === "plpgsql") backend.settings.libraries.add("plpgsql");
  if (backend.setting("check_function_bodies") === "off") return;
  if (routine.settings.some(([name, value]) => backend.settings.lacks(name, value))) return;
  if (routine.language === "sql") return validateSql(backend, routine);

  // In PL/pgSQL, all parameters are variables of one block.
  checkDistinctNames(routine.parameters);
  const leave = backend.settings.enter({ ...routine, securityDefiner: false });
  try {
    validateProgram(backend, routine);
  } finally {
    leave();
  }
}

function validateNative(backend: CommandContext, routine: Routine): void {
  const { language, body } = routine;
  if (language === "internal" && withSymbol(body, backend.version).length === 0) {
    throw new SqlError("42883", `there is no built-in function named "${body}"`);
  }
  if (!typeFunction(routine, backend.version)) nativeFunction(backend, routine);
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
    if (!backend.names.rights.role.superuser && !isCreatingBundled(backend)) {
      throw insufficientPrivilege(`permission denied for language ${traits.language}`);
    }
  } else if (!traits.aggregate && traits.language !== "sql" && traits.language !== "plpgsql") {
    if (MISSING_LANGUAGES.test(traits.language)) throw unsupported(`language "${traits.language}"`);
    throw new SqlError("42704", `language "${traits.language}" does not exist`);
  } else if (!traits.aggregate) {
    backend.names.rights.require(
      namedPrivileges(backend.catalog, "language", traits.language),
      "usage",
    );
  }
  const parameters = node.parameters.map((parameter) => parameterOf(backend, parameter, traits));
  checkParameters(parameters, node.procedure);
  const routine = withRoutineClauses(backend, {
    kind: node.procedure ? "procedure" : "function",
    ...placeFor(backend, node.name),
    ...traits,
    parameters,
    returnsSet,
    ...traits.aggregate
      ? defineAggregate(
        backend,
        traits.aggregate,
        parameters.map(({ type }) => backend.catalog.type(type)),
      )
      : { returns: resultType(backend, node, outputsOf({ parameters })) },
  }, node);
  const old = node.replace &&
    backend.catalog.named(routine.name).filter(isRoutine).find((other) =>
      other.schema === routine.schema && sameInputs(other, routine)
    );
  if (old) checkReplacement(backend, old, routine);
  else checkBuiltinSignature(backend, routine, node.replace);
  requireTypeUsage(backend, [...parameters.map(({ type }) => type), routine.returns]);
  checkRangeResults(backend, routine);
  checkResultTypes(backend, routine);
  routine.boundBody = traits.standardBody &&
    inBody(backend, routine.body, () => bindBody(backend, routine));
  const saved = saveObject(
    backend,
    old
      ? { ...routine, oid: old.oid, owner: old.owner, acl: old.acl, comment: old.comment }
      : routine,
  );
  if (!traits.aggregate && isNative(traits)) {
    if (!isCreatingBundled(backend)) validateNative(backend, saved);
  } else if (!traits.aggregate && traits.language !== "typescript") {
    inBody(backend, saved.body, () => validateBody(backend, saved));
  }
}

// Finds the built-in object that GRANT, DROP, ALTER or COMMENT names.
import { bestMatches } from "../../analyzer/overloads.ts";
import { functionKey, routineKey } from "../../catalog/acl.ts";
import { describeObject } from "../../catalog/dependencies.ts";
import { isMissing } from "../../catalog/missing.ts";
import { isOperator, isRoutine, type Routine, type UserOperator } from "../../catalog/objects.ts";
import { builtinFunctions } from "../../commands/builtins/functions.ts";
import type { Builtin } from "../../commands/context.ts";
import { builtins } from "../../functions/mod.ts";
import { SqlError } from "../../sql_error.ts";
import { nameText } from "../../syntax/ast.ts";
import type { ObjectReference } from "../../syntax/statement_ast.ts";
import {
  builtinEntries,
  findBuiltin,
  inputTypesOf,
  overloadsNamed,
  overloadsOnPath,
} from "../builtin_entries.ts";
import { addressOf, PG_TYPE } from "../catalog_rows.ts";
import type { SystemContext } from "../context.ts";
import type { BuiltinEntry, BuiltinRoutine } from "../recorded_entries.ts";
import { recordedFunctions } from "../../catalog/recorded.ts";
import { findNamedRow } from "./listed_rows.ts";
import { systemTypes } from "../../catalog/builtin_types.ts";

/** The names of the functions that read and write types, which no registry lists. */
const TYPE_FUNCTION = /(?:in|out|recv|send)$/;

/** It spares statements about users' objects the list of all built-in ones. */
function mayBeBuiltin(backend: SystemContext, { kind, name }: ObjectReference): boolean {
  if (kind === "operator") {
    return builtins().operators.get(name.name) !== undefined ||
      backend.names.lookUp(name, isOperator).length === 0;
  }
  if (builtinFunctions(backend, name.name).length > 0) return true;
  if (backend.names.lookUp(name, isRoutine).length > 0) return false;
  // The function of a cast has the name of its type.
  return TYPE_FUNCTION.test(name.name) || systemTypes().byName.has(name.name.replace(/^_/, "")) ||
    recordedFunctions(backend.version).has(name.name);
}

/**
 * The OIDs of the types that a reference lists. If one is missing, the search of the catalog
 * reports that.
 */
function typesOf({ names }: SystemContext, { args }: ObjectReference): string | undefined {
  return args?.map((arg) => {
    const isKnown = arg.column || names.findType(arg) || isMissing("type", arg.name);
    return isKnown ? names.type(arg, true).oid : 0;
  }).join();
}

function findOverload(
  backend: SystemContext,
  reference: ObjectReference,
): BuiltinEntry | undefined {
  if (!mayBeBuiltin(backend, reference)) return undefined;
  const { kind, name } = reference;
  const types = typesOf(backend, reference);
  const found = overloadsOnPath<Routine | UserOperator>(
    backend,
    name,
    kind === "operator" ? isOperator : isRoutine,
  ).filter((one) => types === undefined || types === inputTypesOf(one).join());

  const [entry] = found.flatMap(({ oid }) => findBuiltin(backend, oid) ?? []);
  if (!entry || found.length === 1) return entry;
  throw new SqlError("42725", `${kind} name "${nameText(name)}" is not unique`, {
    hint: `Add the types of the arguments to say which ${kind} you mean.`,
  });
}

function findCast(backend: SystemContext, reference: ObjectReference): BuiltinEntry | undefined {
  const types = typesOf(backend, reference);
  return builtinEntries(backend).find((one) => one.kind === "cast" && one.types.join() === types);
}

/**
 * The engine may have several forms for one of PostgreSQL's, such as `lower(int4range)` for
 * `lower(anyrange)`.
 */
function privilegeKeys(backend: SystemContext, routine: BuiltinRoutine): string[] {
  const { catalog } = backend;
  const listed = overloadsNamed(backend, routine.name, isRoutine)
    .filter((one) => "form" in one && one.schema === routine.schema).map((one) => ({
      oid: one.oid,
      key: routineKey(catalog, one),
      args: inputTypesOf(one).map((oid) => catalog.type(oid)),
    }));

  const standIns = builtinFunctions(backend, routine.name).filter((form) => {
    const key = functionKey(form);
    if (form.extension !== routine.extension || listed.some((one) => one.key === key)) return false;
    // A shorter form leaves out arguments that have defaults.
    const sameLength = listed.filter(({ args }) => args.length === form.args.length);
    const candidates = (sameLength.length > 0 ? sameLength : listed)
      .map((one) => ({ ...one, args: one.args.slice(0, form.args.length) }))
      .filter(({ args }) => args.length === form.args.length);
    const [best = candidates[0]] = bestMatches(backend, candidates, form.args);
    return best?.oid === routine.oid;
  });
  return [routineKey(catalog, routine), ...standIns.map(functionKey)];
}

function findType(
  { names, catalog }: SystemContext,
  { name }: ObjectReference,
): Builtin | undefined {
  const type = names.findType(name) ?? names.findListedType(name);
  if (!type || catalog.typeOwner(type.oid)) return undefined;
  return {
    oid: type.oid,
    name: type.name,
    listedIn: PG_TYPE,
    description: `type ${names.printType(type)}`,
    extension: type.extension,
    privilegeKeys: [],
  };
}

export function referencedBuiltin(
  backend: SystemContext,
  reference: ObjectReference,
): Builtin | undefined {
  const { kind } = reference;
  if (kind === "type") return findType(backend, reference);
  if (["collation", "conversion", "operator class", "operator family"].includes(kind)) {
    return findNamedRow(backend, reference);
  }

  const isOverload = kind === "function" || kind === "routine" || kind === "operator";
  const entry = kind === "cast"
    ? findCast(backend, reference)
    : isOverload && findOverload(backend, reference);
  if (!entry) return undefined;

  const { oid, name, extension } = entry;
  const description = entry.kind === "cast"
    ? describeObject(backend.names, entry)
    : `${entry.kind} ${
      backend.objectNames.format(entry.kind === "operator" ? "regoperator" : "regprocedure", oid)
    }`;
  return {
    oid,
    name,
    listedIn: addressOf(backend.catalog, entry)[0],
    description,
    extension,
    privilegeKeys: "form" in entry ? privilegeKeys(backend, entry) : [],
  };
}

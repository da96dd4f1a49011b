// CREATE OPERATOR and CREATE CAST.
import type { CatalogContext } from "../catalog/context.ts";
import { inputsOf, isRoutine, PG_CATALOG, type Routine } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { builtins } from "../functions/mod.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition, ObjectReference } from "../syntax/statement_ast.ts";
import { inCategory } from "../types/categories.ts";
import type * as t from "../types/mod.ts";
import { findObject, newPlace, placeFor, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

function implementation(backend: CatalogContext, reference: ObjectReference): Routine {
  if (
    !backend.names.lookUp(reference.name, isRoutine)[0] &&
    builtins().functions.get(reference.name.name)
  ) throw unsupported("an operator or a cast on a built-in function");
  const routine = findObject(backend, reference) as Routine;
  backend.names.rights.require(routine, "execute");
  if (routine.kind !== "function" || routine.returnsSet || routine.aggregate) {
    throw unsupported("an operator or a cast on anything but a scalar function");
  }
  return routine;
}

export function defineOperator(
  backend: CommandContext,
  { name, left, right, routine, hints }: Of<Definition, "createOperator">,
): void {
  if (!routine || !right) {
    throw new SqlError(
      "42P13",
      `operator ${routine ? "right argument type" : "function"} must be specified`,
    );
  }
  const args = left ? [left, right] : [right];
  saveObject(backend, {
    kind: "operator",
    ...placeFor(backend, name),
    hints,
    types: args.map((one) => backend.names.type(one).oid),
    routine: implementation(backend, { kind: "function", name: routine, args }).oid,
  });
}

export function defineCast(backend: CommandContext, node: Of<Definition, "createCast">): void {
  const { names, catalog } = backend;
  const [source, target] = node.types.map((one) => names.type(one)) as [t.Type, t.Type];
  const [types, routine] = [
    [source.oid, target.oid],
    node.routine && implementation(backend, node.routine),
  ];
  if (!types.some((oid) => names.rights.owns(catalog.typeOwner(oid) ?? catalog.get(PG_CATALOG)))) {
    throw insufficientPrivilege(
      `must be owner of type ${source.sqlName} or type ${target.sqlName}`,
    );
  }
  for (const [side, type] of Object.entries({ source, target })) {
    if (inCategory(type, "pseudo", "unknown")) {
      throw new SqlError("42809", `${side} data type ${type.sqlName} is a pseudo-type`);
    }
  }
  // PostgREST finds such casts in the catalog, and calls their functions itself.
  if (source.base || target.base) {
    backend.notice(
      "WARNING",
      "42809",
      `cast will be ignored because the ${source.base ? "source" : "target"} data type is a domain`,
    );
  }
  if (source.oid === target.oid) {
    throw new SqlError("42P17", "source data type and target data type are the same");
  }
  if (
    routine &&
    [...inputsOf(routine).map(({ type }) => type), routine.returns].join() !== types.join()
  ) throw unsupported("a cast by a function of other types");
  if (builtins().findCast(source, target) ?? catalog.findCast(source, target)) {
    throw new SqlError(
      "42710",
      `cast from type ${source.sqlName} to type ${target.sqlName} already exists`,
    );
  }
  saveObject(backend, {
    kind: "cast",
    ...newPlace(backend, types.join()),
    types,
    routine: routine?.oid,
    context: node.context,
  });
}

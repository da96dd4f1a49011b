// A built-in type or function takes its name in its schema, although the catalog does not hold it.
import type { AnalyzerContext } from "../../analyzer/context.ts";
import { isRestoring } from "../../analyzer/printed_sql.ts";
import { systemTypes } from "../../catalog/builtin_types.ts";
import {
  type CatalogObject,
  inputsOf,
  isRoutine,
  isType,
  PG_CATALOG,
  type Routine,
} from "../../catalog/objects.ts";
import { builtins, type SqlFunction } from "../../functions/mod.ts";
import { SqlError, unsupported } from "../../sql_error.ts";

function functionExists(name: string): SqlError {
  return new SqlError("42723", `function "${name}" already exists with same argument types`);
}

/** The built-in functions with the name and the arguments of a routine, installed or not. */
function twinsOf(backend: AnalyzerContext, routine: Routine): SqlFunction[] {
  const inputs = inputsOf(routine).map(({ type }) => type).join();
  return [builtins(), backend.systemFunctions()]
    .flatMap(({ functions }) => functions.get(routine.name) ?? [])
    .filter(({ args, since = 0 }) =>
      since <= backend.version && args.map(({ oid }) => oid).join() === inputs
    );
}

/** The name of a type that would be in a schema twice, once as a built-in type. */
function repeatedType({ catalog }: AnalyzerContext, object: CatalogObject): string | undefined {
  const { byName } = systemTypes();
  if (object.kind !== "extension") {
    const builtin = isType(object) && byName.get(object.name);
    return builtin && catalog.schemaOf(builtin) === object.schema ? object.name : undefined;
  }
  return [...byName.values()].find(({ name, extension }) =>
    extension === object.name &&
    catalog.named(name).some((other) => isType(other) && other.schema === object.schema)
  )?.name;
}

/** Checks a type or an extension that is new in its schema, or has a new name. */
export function checkBuiltinNames(
  backend: AnalyzerContext,
  object: CatalogObject,
  isMoved: boolean,
): void {
  const { catalog } = backend;
  const type = repeatedType(backend, object);
  // A folder may hold both, and so may its dump.
  if (type && !isRestoring(backend)) {
    const place = isMoved ? ` in schema "${catalog.get(object.schema).name}"` : "";
    throw new SqlError("42710", `type "${type}" already exists${place}`);
  }
  if (object.kind !== "extension") return;

  if (object.name === "pgcrypto" && object.schema === PG_CATALOG) {
    throw functionExists("gen_random_uuid");
  }

  // The built-in names are a fixed number, unlike the user's functions.
  const names = [builtins(), backend.systemFunctions()].flatMap(({ functions }) =>
    functions.names()
  );
  const rival = names.flatMap((name) => catalog.definedAs(name)).filter(isRoutine).find((routine) =>
    routine.schema === object.schema &&
    twinsOf(backend, routine).some(({ extension }) => extension === object.name)
  );
  if (rival) throw functionExists(rival.name);
}

/** Checks a new routine. Scripts may repeat the definition of an extension's function with OR REPLACE. */
export function checkBuiltinSignature(
  backend: AnalyzerContext,
  routine: Routine,
  mayReplace: boolean,
): void {
  const twin = twinsOf(backend, routine).find((fn) =>
    backend.catalog.schemaOf(fn) === routine.schema
  );
  if (!twin || twin.extension && (mayReplace || isRestoring(backend))) return;
  throw mayReplace
    ? unsupported(`replacing the built-in function ${twin.name}`)
    : functionExists(twin.name);
}

// Functions in the languages C and `internal`, which give one of the engine's own functions another name.
import { instantiate, isPolymorphic, servesAs } from "../analyzer/overloads.ts";
import { rootScope } from "../analyzer/stored.ts";
import { inputsOf, type Routine } from "../catalog/objects.ts";
import { functionOid, recorded, type RecordedTables, recordedTypes } from "../catalog/recorded.ts";
import {
  builtins,
  type Implementation,
  type ScalarFunction,
  type SqlFunction,
} from "../functions/mod.ts";
import { unsupported } from "../sql_error.ts";
import { baseType, constant } from "../plan/expr.ts";
import { taskOf } from "../state/wait.ts";
import {
  any,
  BUILTIN_TYPES,
  type Field,
  type SqlArray,
  type Type,
  type Value,
} from "../types/mod.ts";
import type { ExecutorContext, RoutineBody } from "./context.ts";

const INTERNAL_LANGUAGE = 12;

export function isNative({ language }: Pick<Routine, "language">): boolean {
  return language === "c" || language === "internal";
}

/** The job that a function does for a built-in type. */
export interface TypeFunction {
  role: "input" | "output" | "receive" | "send";
  type: Type;
}

/**
 * The built-in type whose values a function in the language `internal` reads or writes, if there is
 * one.
 */
export function typeFunction(
  { language, body }: Routine,
  version: number,
): TypeFunction | undefined {
  if (language !== "internal") return undefined;
  const oid = functionOid(body, version);
  for (const type of BUILTIN_TYPES) {
    const row = oid && !type.element && type.category !== "P" && type.category !== "R" &&
      recordedTypes(version).get(type.oid);
    const role = row &&
      (["input", "output", "receive", "send"] as const).find((one) => row[one] === oid);
    if (role) return { role, type };
  }
}

/** Such a function may be declared with a user's base type in the place of the built-in one. */
function bindTypeFunction(
  backend: ExecutorContext,
  routine: Routine,
  { role, type }: TypeFunction,
): Implementation {
  const isReader = role === "input" || role === "receive";
  const declared = backend.catalog.findType(
    isReader ? routine.returns : inputsOf(routine)[0]?.type ?? 0,
  );
  if ((declared?.like ?? declared?.oid) === type.oid) {
    if (role === "input") return (text) => type.parse(String(text), backend);
    if (role === "output") return (value) => type.format(value, backend);
    if (role === "send" && type.send) return (value) => type.send!(value, backend);
  }
  throw unsupported(`function "${routine.body}" with these types`);
}

/** Makes a variadic function take its last arguments as one array. */
export function spreading(bind: ScalarFunction["bind"]): ScalarFunction["bind"] {
  return (site) => (...values) => {
    const array: SqlArray | null = values.pop();
    if (array === null) return null;
    const rest = array.values.map(() => site.args.at(-1)!.element!);
    return bind({ ...site, args: [...site.args.slice(0, -1), ...rest] })(
      ...values,
      ...array.values,
    );
  };
}

/** The rows of `pg_proc` whose code has this name. */
export function withSymbol(symbol: string, version: number): RecordedTables["functions"][] {
  return recorded("functions", version).filter(({ lang, name, src }) =>
    lang === INTERNAL_LANGUAGE && (src ?? name) === symbol
  );
}

/** The built-in type whose values a type holds. */
function heldType({ catalog }: ExecutorContext, type: Type): Type {
  return type.like ? catalog.type(type.like) : baseType(type);
}

/** PostgreSQL trusts the declaration. Here its types must hold the same values as the function's. */
function internalFunction(backend: ExecutorContext, routine: Routine): SqlFunction | undefined {
  const typeOf = (oid: number) => heldType(backend, backend.catalog.type(oid));
  const types = inputsOf(routine).map(({ type }) => typeOf(type));

  return withSymbol(routine.body, backend.version)
    .filter(({ kind, retset }) => kind === "f" && retset === routine.returnsSet)
    .map(({ oid }) => backend.functionByOid(oid))
    .find(({ args, variadic, result }) => {
      if (variadic ? types.length < args.length : types.length !== args.length) return false;
      const declared = types.map((_, at) => args[at] ?? any);
      if (!types.every((type, at) => servesAs(type, declared[at]!))) return false;
      if (types.some(isPolymorphic)) return routine.returns === result.oid;

      const given = types.map((type) => constant(type, null));
      const { resolve } = instantiate(rootScope(backend), declared, given);
      return servesAs(typeOf(routine.returns), resolve(result));
    });
}

/** A symbol may be the name of its function, perhaps with a suffix for the overload: `unaccent_dict`. */
export function nativeFunction(backend: ExecutorContext, routine: Routine): SqlFunction {
  const { body, library, returns, returnsSet } = routine;
  const internal = routine.language === "internal" && !library &&
    internalFunction(backend, routine);
  if (internal) return internal;

  const extension = library?.replace("$libdir/", "");
  const types = inputsOf(routine).map(({ type }) => type).join();
  const found = [body, body.replace(/_[^_]+$/, "")].flatMap((name) =>
    builtins().functions.get(name) ?? []
  ).find((fn) =>
    fn.extension === extension && fn.result.oid === returns &&
    fn.args.map(({ oid }) => oid).join() === types
  );
  if (found?.kind === "scalar" && !returnsSet && (routine.language === "c") === Boolean(library)) {
    return found;
  }
  if (routine.installed && extension) {
    throw unsupported(`function ${routine.name} of extension "${extension}"`);
  }
  throw unsupported(`function "${body}" in language "${routine.language}"`);
}

export function compileNative(
  backend: ExecutorContext,
  routine: Routine,
  inputs: readonly Field[],
  result: Type,
): RoutineBody {
  const ofType = typeFunction(routine, backend.version);
  const native = ofType ? undefined : nativeFunction(backend, routine);
  const strict = native?.strict ?? true;

  const isPacked = native?.variadic &&
    routine.parameters.some(({ mode, type }) => mode === "variadic" && type !== any.oid);
  const bind = isPacked ? spreading(native.bind) : native?.bind;
  const args = inputs.map(({ type }) => heldType(backend, type));
  const run: Implementation =
    bind?.({ args, result: heldType(backend, result), context: backend }) ??
      bindTypeFunction(backend, routine, ofType!);
  const task = taskOf(run);

  return function* (values) {
    if (strict && values.includes(null)) return [];
    const value = task ? yield* task(...values) : run(...values);
    if (!routine.returnsSet) return [value];

    const rows: Value[] = [];
    for (const row of value as Iterable<Value>) {
      backend.tick();
      rows.push(row);
    }
    return rows;
  };
}

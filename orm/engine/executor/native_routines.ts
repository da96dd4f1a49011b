// Functions in the languages C and `internal`, which give one of the engine's own functions another name.
import { inputsOf, type Routine } from "../catalog/objects.ts";
import { functionOid, recordedTypes } from "../catalog/recorded.ts";
import { builtins, type Implementation, type ScalarFunction } from "../functions/mod.ts";
import { unsupported } from "../sql_error.ts";
import { BUILTIN_TYPES, type Type } from "../types/mod.ts";
import type { ExecutorContext, RoutineBody } from "./context.ts";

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

/** A symbol is the name of its function, perhaps with a suffix for the overload: `unaccent_dict`. */
export function nativeFunction(routine: Routine): ScalarFunction {
  const { body, library, returns, returnsSet } = routine;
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
  result: Type,
): RoutineBody {
  const ofType = typeFunction(routine, backend.version);
  const native = ofType ? undefined : nativeFunction(routine);
  const strict = native?.strict ?? true;
  const run = native?.bind({ args: native.args, result, context: backend }) ??
    bindTypeFunction(backend, routine, ofType!);
  // deno-lint-ignore require-yield
  return function* (values) {
    return [strict && values.includes(null) ? null : run(...values)];
  };
}

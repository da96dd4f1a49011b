// Functions in the languages C and `internal`, which give one of the engine's own functions another name.
import { inputsOf, type Routine } from "../catalog/objects.ts";
import { builtins, type ScalarFunction } from "../functions/mod.ts";
import { unsupported } from "../sql_error.ts";
import type { Type } from "../types/mod.ts";
import type { ExecutorContext, RoutineBody } from "./context.ts";

export function isNative({ language }: Pick<Routine, "language">): boolean {
  return language === "c" || language === "internal";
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
  throw unsupported(`function "${body}" in language "${routine.language}"`);
}

export function compileNative(
  backend: ExecutorContext,
  routine: Routine,
  result: Type,
): RoutineBody {
  const { bind, args, strict = true } = nativeFunction(routine);
  const run = bind({ args, result, context: backend });
  // deno-lint-ignore require-yield
  return function* (values) {
    return [strict && values.includes(null) ? null : run(...values)];
  };
}

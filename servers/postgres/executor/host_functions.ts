// Calls of functions that are written in TypeScript.
import { callSafely } from "../../../_internal/call_safely.ts";
import type { Routine } from "../catalog/objects.ts";
import { toJs } from "../external/js_values.ts";
import { fromHost, hostError } from "../external/objects.ts";
import { SqlError } from "../sql_error.ts";
import { type Task, Wait } from "../state/wait.ts";
import { rowBytes } from "../storage/sizes.ts";
import * as t from "../types/mod.ts";
import type { ExecutorContext, RoutineBody } from "./context.ts";

function* settled<T>(backend: ExecutorContext, value: T | PromiseLike<T>): Task<T> {
  return typeof Object(value).then === "function"
    ? yield* backend.wait(value as PromiseLike<T>)
    : value as T;
}

function* collect(
  backend: ExecutorContext,
  items: unknown,
  convert: (item: unknown) => t.Value,
): Task<t.Value[]> {
  const start = Object(items)[Symbol.asyncIterator] ?? Object(items)[Symbol.iterator];
  if (!start || typeof items === "string") {
    throw new TypeError("a set function must return an iterable");
  }
  const iterator: AsyncIterator<unknown> = start.call(items);
  const values = [];
  try {
    for (let step, bytes = 0; !(step = yield* settled(backend, iterator.next())).done;) {
      const value = convert(step.value);
      backend.checkMemory(bytes += rowBytes([value]));
      values.push(value);
      if (--backend.scheduler.fuel < 0) yield* backend.scheduler.pause();
    }
    return values;
  } catch (error) {
    callSafely(() => iterator.return?.());
    throw error;
  }
}

export function compileHostFunction(
  backend: ExecutorContext,
  routine: Routine,
  inputs: readonly t.Field[],
  type: t.Type,
): RoutineBody {
  const convert = (value: unknown) =>
    type === t.voidType ? "" : fromHost(backend, { type, typmod: -1 }, value);
  return function* (args) {
    const body = backend.database.cluster.functions.get(routine.body);
    if (!body) {
      throw new SqlError("55000", `the code of function ${routine.name} is not registered`, {
        hint: `Give "${routine.body}" in the functions option of Engine.open().`,
      });
    }
    if (routine.volatility === "volatile") backend.replayLog.noteUnrepeatable();
    try {
      const result = yield* settled(
        backend,
        body(...inputs.map(({ type }, i) => toJs(backend, type, args[i]!))),
      );
      return routine.returnsSet ? yield* collect(backend, result, convert) : [convert(result)];
    } catch (error) {
      throw error instanceof Wait ? error : hostError(backend, error);
    }
  };
}

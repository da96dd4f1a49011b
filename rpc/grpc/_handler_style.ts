/** Tells how a handler gives its response. */
import type { MethodHandler } from "./server_call.ts";
import { GrpcError, toGrpcError } from "./status.ts";

/**
 * `return`: it returns the response. `callback`: it calls back. `either`: it passes on any arguments, so it may do both. `grpc-js`: it
 * calls back, and its stream ends only at `call.end()`.
 */
export type HandlerStyle = "return" | "callback" | "either" | "grpc-js";

/** Rest parameters, default values and `arguments` do not count in a function's `length`. */
const HIDDEN_PARAMETERS = /^[^)]*(\.\.\.[\w$]+\s*\)|,\s*[\w$]+\s*=)|\barguments\s*\)/;

/** The style of a handler that was given to `add()`, before it is bound. */
export function styleOf(handler: (...args: never[]) => unknown): HandlerStyle {
  if (handler.length >= 2) return "callback";
  const source = Function.prototype.toString.call(handler);
  // A bound function or a mock does not show its parameters.
  const isHidden = handler.length === 0 && source.includes("[native code]");
  return isHidden || HIDDEN_PARAMETERS.test(source) ? "either" : "return";
}

/** Whether a handler has returned nothing of use: `(call) => setTimeout(…)` returns its timer by accident. */
export function isNothing(result: unknown): boolean {
  return result === undefined ||
    typeof (result as { hasRef?: unknown } | null)?.hasRef === "function";
}

/** Wraps a handler of grpc-js, where the `code` of a thrown error is not a status. A `GrpcError` keeps its own. */
export function withoutThrownCodes(
  handler: MethodHandler<unknown, unknown>,
): MethodHandler<unknown, unknown> {
  return async (call, callback) => {
    try {
      const result = handler(call, callback);
      if (result instanceof Promise) await result;
    } catch (cause) {
      throw cause instanceof GrpcError ? cause : new Error(toGrpcError(cause).details, { cause });
    }
  };
}

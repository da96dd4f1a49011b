import { RemoteError, RpcError, type RpcErrorCode } from "./rpc_error.ts";

/** An error on its way: class name, message, code and causes. */
export interface ErrorData {
  name: string;
  message: string;
  code?: string | number;
  cause?: ErrorData;
  /** Set for an {@linkcode RpcError}: whether the call had not started. */
  notStarted?: boolean;
}

const MAX_CAUSES = 8;
const MAX_TEXT = 10_000;
/** An object that is thrown may contain errors, which are printed with their stacks. */
const STACK_LINES = /\n +at .*/g;

/** Describes what was thrown, without its stack. */
export function describeError(error: unknown, causes = MAX_CAUSES): ErrorData {
  if (!(error instanceof Error)) {
    return {
      name: "Error",
      message: shorten(
        typeof error === "string" ? error : Deno.inspect(error).replace(STACK_LINES, ""),
      ),
    };
  }
  // A subclass that sets no `name` inherits "Error".
  const name = error.name === "Error" && !Object.hasOwn(error, "name")
    ? error.constructor.name || "Error"
    : String(error.name);
  const data: ErrorData = { name: shorten(name), message: shorten(String(error.message)) };
  const { code } = error as { code?: unknown };
  if (typeof code === "string" || typeof code === "number") data.code = code;
  if (error instanceof RpcError) data.notStarted = error.notStarted;
  if (error.cause !== undefined && causes > 0) data.cause = describeError(error.cause, causes - 1);
  return data;
}

function shorten(text: string): string {
  return text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text;
}

/** Makes the error again that the other end described. */
export function restoreError(data: unknown, depth = MAX_CAUSES): Error {
  const { name, message, code, cause, notStarted } = (data ?? {}) as Partial<ErrorData>;
  const inner = cause === undefined || depth <= 0 ? undefined : restoreError(cause, depth - 1);
  if (typeof notStarted === "boolean") {
    return new RpcError(code as RpcErrorCode, String(message), {
      notStarted,
      ...inner === undefined ? {} : { cause: inner },
    });
  }
  const known = typeof code === "string" || typeof code === "number" ? code : undefined;
  return new RemoteError(String(name ?? "Error"), String(message ?? ""), known, inner);
}

import { inspect } from "../_internal/inspect.ts";
import { defineMember } from "../_internal/records.ts";
import { encodeMessagePack } from "./message_pack.ts";
import { RemoteError, RpcError, type RpcErrorCode, type RpcIssue } from "./rpc_error.ts";

/** An error on its way: class name, message, code and causes. */
export interface ErrorData {
  name: string;
  message: string;
  code?: string | number;
  cause?: ErrorData;
  /** Set for an {@linkcode RpcError}: whether the call had not started. */
  notStarted?: boolean;
  /** Set for an {@linkcode RpcError} that the method threw. */
  fromMethod?: boolean;
  /** Set for an {@linkcode RpcError} of a schema. */
  issues?: readonly RpcIssue[];
  /** The properties that the server's `errorFields` name. */
  fields?: Record<string, unknown>;
}

/** The `RpcError`s that a remote method threw: they say nothing about the health of its server. */
export const methodErrors: WeakSet<RpcError> = new WeakSet();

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
        typeof error === "string" ? error : inspect(error).replace(STACK_LINES, ""),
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
  if (error instanceof RpcError && error.issues) data.issues = error.issues;
  if (error.cause !== undefined && causes > 0) data.cause = describeError(error.cause, causes - 1);
  return data;
}

/** The named properties of an error, or all its own but the stack and the cause, without those that have no form in MessagePack. */
export function fieldsOf(error: unknown, names: readonly string[] | true): Record<string, unknown> {
  if (names === true) {
    const own = error instanceof Error ? Object.keys(error) : [];
    return fieldsOf(error, own.filter((name) => name !== "stack" && name !== "cause"));
  }
  const fields: Record<string, unknown> = {};
  for (const name of names) {
    try {
      const value = (error as Record<string, unknown>)[name];
      // Nested as in the frame, which must not fail half written.
      encodeMessagePack([[value]]);
      fields[name] = value;
    } catch {
      // The error matters more than one of its properties.
    }
  }
  return fields;
}

function shorten(text: string): string {
  return text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text;
}

/** Makes the error again that the other end described. */
export function restoreError(data: unknown, depth = MAX_CAUSES): Error {
  const described = (data ?? {}) as Partial<ErrorData>;
  const error = createError(described, depth);
  if (described.fromMethod === true && error instanceof RpcError) methodErrors.add(error);
  for (const [name, value] of Object.entries(described.fields ?? {})) {
    if (!(name in error)) defineMember(error, name, value);
  }
  return error;
}

function createError(data: Partial<ErrorData>, depth: number): Error {
  const { name, message, code, cause, notStarted, issues } = data;
  const inner = cause === undefined || depth <= 0 ? undefined : restoreError(cause, depth - 1);
  if (typeof notStarted === "boolean") {
    return new RpcError(code as RpcErrorCode, String(message), {
      notStarted,
      ...Array.isArray(issues) && { issues },
      ...inner === undefined ? {} : { cause: inner },
    });
  }
  const known = typeof code === "string" || typeof code === "number" ? code : undefined;
  return new RemoteError(String(name ?? "Error"), String(message ?? ""), known, inner);
}

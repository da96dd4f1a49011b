import { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
import { defineMember } from "../../_internal/records.ts";
import { encodeMessagePack } from "../message_pack.ts";
import { RemoteError, RpcError, type RpcErrorCode, type RpcIssue } from "../rpc_error.ts";

/** An error on its way: class name, message, code and causes. */
export interface ErrorData {
  name: string;
  message: string;
  code?: string | number;
  cause?: ErrorData;
  /** Set for an error of a store or its client. */
  kind?: ErrorKind;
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
const ERROR_TAGS = ["[object Error]", "[object DOMException]"];
const NO_FIELDS = ["message", "stack", "cause"];
const NO_MESSAGE = "A value that is not an Error";

/**
 * Describes what was thrown, without its stack or any other field. `textOf` gives the message of an
 * object that is not an `Error`.
 */
export function describeError(
  error: unknown,
  textOf: (value: object) => string = messageField,
  causes = MAX_CAUSES,
): ErrorData {
  if (Object(error) !== error) return { name: "Error", message: shorten(String(error)) };

  const data: ErrorData = isError(error)
    ? { name: shorten(nameOf(error)), message: shorten(String(error.message)) }
    : { name: "Error", message: shorten(textOf(error as object)) };
  const { code, cause } = error as { code?: unknown; cause?: unknown };
  if (typeof code === "string" || typeof code === "number") data.code = code;
  if (error instanceof RpcError) data.notStarted = error.notStarted;
  else if (error instanceof CodedError || error instanceof RemoteError && error.kind) {
    data.kind = error.kind!;
  }
  if (error instanceof RpcError && error.issues) data.issues = error.issues;
  if (cause !== undefined && causes > 0) data.cause = describeError(cause, textOf, causes - 1);
  return data;
}

/** Describes what a server's code threw, with the causes and properties that its `errorFields` name. */
export function describeThrown(error: unknown, errorFields: readonly string[] | true): ErrorData {
  const hasCauses = errorFields !== true && errorFields.includes("cause");
  const data = describeError(error, messageField, hasCauses ? MAX_CAUSES : 0);
  if (errorFields === true) data.fields = fieldsOf(error, true);
  else if (errorFields.length > 0) {
    data.fields = fieldsOf(error, errorFields.filter((name) => name !== "cause"));
  }
  return data;
}

/** Under Jest, the errors of Node.js itself come from another realm, and fail `instanceof`. */
function isError(value: unknown): value is Error {
  return value instanceof Error || ERROR_TAGS.includes(Object.prototype.toString.call(value));
}

function messageField({ message }: { message?: unknown }): string {
  return typeof message === "string" ? message : NO_MESSAGE;
}

function nameOf(error: Error): string {
  // A subclass that sets no `name` inherits "Error".
  return error.name === "Error" && !Object.hasOwn(error, "name")
    ? error.constructor.name || "Error"
    : String(error.name);
}

/** The named properties of an error, or all its own but the message, the stack and the cause, without those that have no form in MessagePack. */
export function fieldsOf(error: unknown, names: readonly string[] | true): Record<string, unknown> {
  if (names === true) {
    const own = isError(error) ? Object.keys(error) : [];
    return fieldsOf(error, own.filter((name) => !NO_FIELDS.includes(name)));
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
  const kind = data.kind ?? (code === "unauthenticated" ? "denied" : undefined);
  const inner = cause === undefined || depth <= 0 ? undefined : restoreError(cause, depth - 1);
  if (typeof notStarted === "boolean") {
    return new RpcError(code as RpcErrorCode, String(message), {
      notStarted,
      ...Array.isArray(issues) && { issues },
      ...inner === undefined ? {} : { cause: inner },
    });
  }
  const known = typeof code === "string" || typeof code === "number" ? code : undefined;
  const error = new RemoteError(String(name ?? "Error"), String(message ?? ""), known, inner);
  return typeof kind === "string" ? Object.assign(error, { kind }) : error;
}

/** Errors of reading a request's body that are the client's fault: they are answered with 400. */
import { messageOf } from "../../_internal/message_of.ts";
import { HttpError } from "../http_error.ts";

const clientFaults = new WeakSet<object>();

/** Remembers that the client sent what the error complains of; the error stays what it is. */
export function invalidBody<Thrown>(error: Thrown): Thrown {
  if (typeof error === "object" && error !== null) clientFaults.add(error);
  return error;
}

/** The 400 for a body that could not be read as it was asked for; `undefined` for other errors. */
export function toBodyError(error: unknown): HttpError | undefined {
  if (typeof error !== "object" || error === null || !clientFaults.has(error)) return undefined;
  const why = error instanceof SyntaxError ? "it is not valid JSON" : messageOf(error);
  return new HttpError(400, `Cannot read the request's body: ${why}`, { cause: error });
}

import { CodecError } from "../codec_error.ts";

/** Returns the error of writing a call's arguments. A `CodecError` then says that nothing was sent. */
export function markUnsent(error: unknown): unknown {
  // Not enumerable, so that `errorFields: true` does not send it on from a method that has run.
  if (error instanceof CodecError) Object.defineProperty(error, "notStarted", { value: true });
  return error;
}

/** Makes public the errors that are about a caller's own call. */
import { CodecError } from "../codec_error.ts";

/** Lets the caller read an error's message. The mark is not enumerable, so `errorFields: true` does not send it. */
export function expose(error: Error): Error {
  return Object.defineProperty(error, "expose", { value: true });
}

/** Exposes the reason why a value could not be written or read. Other errors stay as they are. */
export function exposeCodecError(error: unknown): unknown {
  return error instanceof CodecError ? expose(error) : error;
}

import { isPublicError } from "../internal.ts";
import { GrpcError, isStatusCode } from "./status.ts";

/** Whether a client may read an error's message. A plain object with a gRPC code is a status, as in grpc-js. */
export function isPublicStatus(error: unknown): boolean {
  try {
    if (error instanceof GrpcError || isPublicError(error)) return true;
    return Object.getPrototypeOf(error) === Object.prototype && isStatusCode(Object(error).code);
  } catch {
    // A getter threw, or nothing was thrown but `undefined`.
    return false;
  }
}

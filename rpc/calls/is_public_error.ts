import { RpcError } from "../rpc_error.ts";

/** Whether a caller may read an error's message: it is an `RpcError`, or has `expose: true`. */
export function isPublicError(error: unknown): boolean {
  return error instanceof RpcError || Object(error).expose === true;
}

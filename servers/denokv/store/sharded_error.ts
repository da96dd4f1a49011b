import { commandLine } from "../../../_internal/cli/command_name.ts";
import { CodedError } from "../../../_internal/coded_error.ts";

/** The kinds of {@linkcode ShardedError}. */
export type ShardedErrorCode =
  | "stale_route"
  | "unavailable"
  | "unknown_outcome"
  | "disk_full"
  | "too_large"
  | "too_old"
  | "invalid_argument"
  | "unauthorized"
  | "wrong_cluster"
  | "corrupted"
  | "in_use"
  | "closed";

/** A failure of the sharded store. Only with the code `unknown_outcome` may a write have taken effect. */
export class ShardedError extends CodedError {
  /** Always `"ShardedError"`. */
  override readonly name: string = "ShardedError";
  /** The kind of failure. */
  readonly code: ShardedErrorCode;

  /** Makes an error of a kind. */
  constructor(code: ShardedErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Returns the error for an operation that has failed after its first write. */
export function inDoubt(progress: string, cause: unknown): unknown {
  if (!(cause instanceof ShardedError)) return cause;
  return new ShardedError("unknown_outcome", `${progress}. ${cause.message}`, { cause });
}

/** Returns the error for a store's folder that has lost data, with the way to repair it. */
export function damagedStore(path: string, reason: string, cause?: unknown): ShardedError {
  const message =
    `Cannot open the store in ${path}: ${reason}. Run "${commandLine("denokv repair")} ` +
    `${path}": a store that is alone goes on with what is left, and one of several joins anew`;
  return new ShardedError("corrupted", message, { cause });
}

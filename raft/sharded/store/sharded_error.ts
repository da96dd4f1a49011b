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
export class ShardedError extends Error {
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

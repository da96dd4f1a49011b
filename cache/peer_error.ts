import { CodedError } from "../_internal/coded_error.ts";

/**
 * The kind of a peer's failure:
 *
 * - `unreachable`: it could not be reached, or took too long;
 * - `unauthorized`: it refused the shared secret;
 * - `protocol`: its response was not a valid message;
 * - `load`: it failed to load the value;
 * - `limit`: a key or value is over its limit.
 *
 * @category Peers
 */
export type PeerErrorCode = "unreachable" | "unauthorized" | "protocol" | "load" | "limit";

/**
 * A peer of a distributed cache did not do what it was asked.
 *
 * @example
 * ```ts
 * import { Group, PeerError } from "@groundwork/std/cache";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * const files = new Group({
 *   name: "files",
 *   maxBytes: 1_000,
 *   load: () => Promise.resolve(new Uint8Array()),
 * });
 * const error = await assertRejects(() => files.get("a".repeat(100_000)), PeerError);
 * assertEquals(error.code, "limit");
 * ```
 *
 * @category Peers
 */
export class PeerError extends CodedError {
  /** `PeerError`. */
  override readonly name = "PeerError";
  /** The kind of failure. */
  readonly code: PeerErrorCode;
  /** The status of the peer's response, with the code `load`. It is 500 if the loader has failed. */
  declare readonly status?: number;

  /** Makes an error; `options.cause` holds what it came from, if anything. */
  constructor(
    code: PeerErrorCode,
    message: string,
    options?: ErrorOptions & {
      /** The HTTP status of the response. @default {none} */
      status?: number;
    },
  ) {
    super(message, options);
    this.code = code;
    if (options?.status !== undefined) this.status = options.status;
  }
}

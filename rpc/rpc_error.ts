import { CodedError, type ErrorKind } from "../_internal/coded_error.ts";

/**
 * The reason for a failure that the method itself did not cause:
 *
 * - `canceled`: the caller gave up, or the connection's owner closed it;
 * - `timeout`: the time for connecting, handling or the whole call has passed;
 * - `not_found`: there is no such service, method or extension;
 * - `invalid_argument`: the arguments were refused;
 * - `unavailable`: the connection was lost, or could not be made;
 * - `overloaded`: there are too many calls, connections or streams;
 * - `too_large`: a message is larger than the limit;
 * - `protocol`: the other end does not follow the protocol;
 * - `unsupported`: the codec or version is not supported, or the call needs a connection.
 *
 * @category Errors
 */
export type RpcErrorCode =
  | "canceled"
  | "timeout"
  | "not_found"
  | "invalid_argument"
  | "unavailable"
  | "overloaded"
  | "too_large"
  | "protocol"
  | "unsupported";

/** The codes with which a call can end while or after its method runs. */
const INTERRUPTIONS: readonly RpcErrorCode[] = [
  "canceled",
  "timeout",
  "unavailable",
  "too_large",
  "protocol",
];

/**
 * One thing that a schema found wrong with the arguments of a call.
 *
 * @category Errors
 */
export interface RpcIssue {
  /** The index of the argument, from 0. It is absent if one function checks all arguments. */
  readonly argument?: number;
  /** The place in the checked value, such as `items.0.price`; empty for the value itself. */
  readonly path: string;
  /** The schema's message. */
  readonly message: string;
}

/**
 * A failure of the call itself, such as a timeout. An error that the remote method throws arrives
 * as a {@linkcode RemoteError}.
 *
 * @example
 * ```ts
 * import { RemoteError, RpcClient, RpcError, RpcServer } from "@groundwork/std/rpc";
 * import { assertRejects } from "@std/assert";
 *
 * const Arith = {
 *   root: (): number => {
 *     throw new RangeError("negative");
 *   },
 * };
 * await using server = new RpcServer({ services: { Arith } });
 * await using client = await RpcClient.connect(server);
 *
 * await assertRejects(() => client.call("Arith.root"), RemoteError, "The call failed");
 * await assertRejects(() => client.call("Arith.cube"), RpcError);
 * ```
 *
 * @category Start here
 */
export class RpcError extends CodedError {
  /** `RpcError`. */
  override readonly name = "RpcError";
  /** The kind of failure, as a stable code. */
  readonly code: RpcErrorCode;
  /** Whether the call never reached its method, or got a `NotHereError`, so that calling again does no harm. */
  readonly notStarted: boolean;
  /** The status of the response, if a proxy or middleware answered over HTTP in the server's place. */
  declare readonly status?: number;
  /** The issues, up to 100, if a schema has refused the arguments. The code is then `invalid_argument`. */
  declare readonly issues?: readonly RpcIssue[];

  /** Makes an error. */
  constructor(
    code: RpcErrorCode,
    message: string,
    options: ErrorOptions & {
      /** Whether the method certainly did not run. @default {false} */
      notStarted?: boolean;
      /** The HTTP status of the response. @default {none} */
      status?: number;
      /** The issues that a schema found in the arguments. @default {none} */
      issues?: readonly RpcIssue[];
    } = {},
  ) {
    super(message, options);
    this.code = code;
    this.notStarted = options.notStarted ?? false;
    if (options.status !== undefined) this.status = options.status;
    if (options.issues !== undefined) this.issues = options.issues;
  }

  /** The failure in words that all systems share. It is `outcome_unknown` if the method may have run, and `denied` for the statuses 401 and 403. */
  override get kind(): ErrorKind {
    if (this.status === 401 || this.status === 403) return "denied";
    return !this.notStarted && INTERRUPTIONS.includes(this.code) ? "outcome_unknown" : super.kind;
  }
}

/**
 * An error that a method threw on the server: the name of its class, its `code`, and its message if it has
 * `expose: true`. The stack stays on the server, and so do the causes, unless its `errorFields` name `cause`.
 *
 * @see {@linkcode RpcError} for an example.
 *
 * @category Errors
 */
export class RemoteError extends Error {
  /** The name of the error on the server, such as `RangeError`. */
  override readonly name: string;
  /** The `code` that the error had, if any. */
  declare readonly code?: string | number;
  /** The `kind` that the error had, if it was a {@linkcode CodedError}, or `denied` for the code `unauthenticated`. */
  declare readonly kind?: ErrorKind;

  /** Makes an error as the server described it. */
  constructor(name: string, message: string, code?: string | number, cause?: unknown) {
    super(message, cause === undefined ? {} : { cause });
    this.name = name;
    if (code !== undefined) this.code = code;
  }
}

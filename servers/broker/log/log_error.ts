import { CodedError } from "../../../_internal/coded_error.ts";

/** The kinds of {@linkcode BrokerLogError}. */
export type BrokerLogErrorCode =
  | "closed"
  | "corrupt_batch"
  | "damaged"
  | "disk_full"
  | "in_use"
  | "io_error"
  | "not_leader"
  | "too_large"
  | "unsupported";

/** A failure of the broker's log. `damaged` names the file and the byte in its message. */
export class BrokerLogError extends CodedError {
  /** Always `BrokerLogError`. */
  override readonly name = "BrokerLogError";
  /** The kind of failure. */
  readonly code: BrokerLogErrorCode;

  /** Makes an error of a kind. */
  constructor(code: BrokerLogErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

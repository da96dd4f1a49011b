import { CodedError, UNKNOWN_OUTCOME } from "../../_internal/coded_error.ts";

/** The kinds of failure of the log store, its server and its clients. */
export type LogsErrorCode =
  /** A query, a batch, a configuration or an argument is malformed. */
  | "bad_data"
  /** A batch or a result is larger than a limit allows. */
  | "too_large"
  /** A source sends too fast, or there are too many streams or readers. A later try can succeed. */
  | "rate_limited"
  /** The token or password is missing or wrong. */
  | "unauthorized"
  /** The token or the server's settings do not allow the operation. */
  | "forbidden"
  /** There is no such line, file or path. */
  | "not_found"
  /** The server cannot be reached, or the connection broke before the response was complete. */
  | "unavailable"
  /** A query ran out of time. */
  | "timeout"
  /** The disk, or the space that the store may use, is full. The same write can succeed later. */
  | "full"
  /** Another process has the folder open. */
  | "locked"
  /** A file is damaged; the message names it. */
  | "corrupt"
  /** A folder or a file has a format that this version or this runtime cannot read. */
  | "unsupported"
  /** The store, the server or the client was closed. */
  | "closed";

/** A failure of the log store, its server, its client or its agent. */
export class LogsError extends CodedError {
  /** The name of this class. */
  override readonly name = "LogsError";
  /** The kind of failure. */
  readonly code: LogsErrorCode;
  /** Whether the write that has failed may have been stored all the same. */
  readonly isOutcomeUnknown: boolean;

  /** Makes an error of a kind. */
  constructor(
    code: LogsErrorCode,
    message: string,
    options?: ErrorOptions & { isOutcomeUnknown?: boolean },
  ) {
    super(options?.isOutcomeUnknown ? `${message}. ${UNKNOWN_OUTCOME}` : message, options);
    this.code = code;
    this.isOutcomeUnknown = options?.isOutcomeUnknown ?? false;
  }
}

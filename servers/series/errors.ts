import { CodedError } from "../../_internal/coded_error.ts";

/** The kinds of failure of the time-series database. */
export type TimeSeriesErrorCode =
  /** A query, a selector or an argument is malformed. */
  | "bad_data"
  /** A well-formed query cannot be evaluated, for example because it needs too many samples. */
  | "execution"
  /** A query ran out of time. */
  | "timeout"
  /** A query's signal aborted. */
  | "canceled"
  /** A sample's time is outside the period that can still be written. */
  | "out_of_bounds"
  /** A series already has another value at a sample's time. */
  | "duplicate_sample"
  /** A new series would be one too many, in all or for its metric. */
  | "too_many_series"
  /** The memory for recent samples, or the disk, is full. The same write can succeed later. */
  | "full"
  /** Another process has the folder open. */
  | "locked"
  /** A file is damaged; the message names it and the place. */
  | "corrupt"
  /** A file has a format, or a call needs a feature, that is not available. */
  | "unsupported"
  /** The database was closed. */
  | "closed";

/** A failure of the time-series database. Messages about queries are those of Prometheus. */
export class TimeSeriesError extends CodedError {
  /** The name of this class. */
  override readonly name = "TimeSeriesError";
  /** The kind of failure. */
  readonly code: TimeSeriesErrorCode;

  /** Makes an error of a kind. */
  constructor(code: TimeSeriesErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

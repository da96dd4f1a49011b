import { CodedError, UNKNOWN_OUTCOME } from "../../_internal/coded_error.ts";

/** The kinds of failure of the search engine. */
export type SearchErrorCode =
  /** A schema, an analyzer or another argument is malformed, or does not fit the index. */
  | "invalid_argument"
  /** A document is not a JSON object, or one of its values does not fit its field. */
  | "invalid_document"
  /** A query is malformed, or does not fit the type of its field. */
  | "invalid_query"
  /** A document has a field that a strict schema lacks. */
  | "unknown_field"
  /** A query expands to more clauses than the limit allows. */
  | "too_many_clauses"
  /** The facets of a search have more buckets than the limit allows. */
  | "too_many_buckets"
  /** A search without `timeoutMs` took longer than the limit `searchTimeoutMs`. */
  | "timeout"
  /** The condition of a write does not hold. */
  | "conflict"
  /** The disk, the heap or an index in memory is full. The same call can succeed later. */
  | "full"
  /** The folder was deleted while it was in use, or its disk fails. */
  | "unavailable"
  /** Another process has the folder open. */
  | "locked"
  /** A file is damaged; the message names it and the place. */
  | "corrupt"
  /** A file has a format, or a call needs a feature, that is not available. */
  | "unsupported"
  /** The index or the snapshot was closed. */
  | "closed";

/** A failure of the search engine. */
export class SearchError extends CodedError {
  /** The name of this class. */
  override readonly name = "SearchError";
  /** The kind of failure. */
  readonly code: SearchErrorCode;
  /** Whether the write that has failed may have been stored all the same. */
  readonly isOutcomeUnknown: boolean;

  /** Makes an error of a kind. */
  constructor(
    code: SearchErrorCode,
    message: string,
    options?: ErrorOptions & { isOutcomeUnknown?: boolean },
  ) {
    super(options?.isOutcomeUnknown ? `${message}. ${UNKNOWN_OUTCOME}` : message, options);
    this.code = code;
    this.isOutcomeUnknown = options?.isOutcomeUnknown ?? false;
  }
}
